package script

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
)

// maxStuck is how many checks of one program may hang. Each one blocks a thread.
const maxStuck = 4

// looks counts the checks in progress, by program. It is global, like the threads that they use.
var looks = struct { //nolint:gochecknoglobals // see above
	sync.Mutex // guards at

	at map[string]int
}{at: map[string]int{}}

// begin registers a check of a program. It returns false if too many are in progress.
func begin(name string) bool {
	looks.Lock()
	defer looks.Unlock()
	if looks.at[name] >= maxStuck {
		return false
	}
	looks.at[name]++
	return true
}

func end(name string) {
	looks.Lock()
	defer looks.Unlock()
	if looks.at[name]--; looks.at[name] == 0 {
		delete(looks.at, name)
	}
}

// ErrNoAnswer means that the file system of a program does not answer.
var ErrNoAnswer = errors.New("the file system that holds this program is not responding")

// Find finds a program like [exec.LookPath], and reads the start of its file. While a process is being started,
// every other start in this process has to wait. So a program on a file system that does not answer, for example
// because its server is down, must not even be tried. Find gives up when ctx ends.
func Find(ctx context.Context, name string) (path string, err error) {
	defer func() {
		if err != nil && errors.Is(ctx.Err(), context.Canceled) {
			path, err = "", fmt.Errorf("%s was not started: %w", name, ctx.Err())
		}
	}()
	for pause := time.Millisecond; !begin(name); pause = min(2*pause, time.Second) { // the limit may be reached because many run it at the same time
		if !wait.Pause(ctx, pause) {
			return "", fmt.Errorf("%s: %w, and earlier attempts to access the file are still hanging", name, ErrNoAnswer)
		}
	}
	type found struct {
		path string
		err  error
	}
	ended := make(chan found, 1)
	go func() {
		defer end(name)
		path, err := exec.LookPath(name)
		if err == nil {
			err = look(path)
		}
		ended <- found{path, err}
	}()
	select {
	case f := <-ended:
		return f.path, f.err
	case <-ctx.Done():
		return "", fmt.Errorf("%s: %w: %w", name, ErrNoAnswer, context.Cause(ctx))
	}
}

// look reads the first byte of a program, if this process has the permission.
func look(path string) error {
	f, err := os.Open(path)
	if errors.Is(err, os.ErrPermission) {
		return nil
	}
	if err != nil {
		return err
	}
	_, err = f.Read(make([]byte, 1))
	if errors.Is(err, io.EOF) {
		err = nil // the kernel reports an error for an empty program
	}
	return errors.Join(err, f.Close())
}

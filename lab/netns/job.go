package netns

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/lab/scenario"
	"github.com/solovip/solovip/lab/verify"
)

// Job is one run of a scenario on a system.
type Job struct {
	Scenario scenario.Scenario `json:"scenario"`
	System   scenario.System   `json:"system"`
	Solovip  string            `json:"solovip"` // path of the binary under test
	Lab      string            `json:"lab"`     // path of a binary with the lab command: stage and guarded service
	Seed     uint64            `json:"seed"`    // for the random parts of the scenario
	Dir      string            `json:"dir"`     // for the run's files; empty: a new directory
	Rarer    int               `json:"rarer"`   // where processors are slow: the oracle looks so many times less often
	Keep     bool              `json:"keep"`    // keep the stage running at the end, and keep Dir
	Page     string            `json:"page"`    // a new unix socket for the status page of the last node; empty: none
}

// Result is the result of a run.
type Result struct {
	History verify.History `json:"history"`
	Said    []Said         `json:"said,omitempty"` // in order
	Logs    []Log          `json:"logs"`
	Dir     string         `json:"dir,omitempty"` // the directory with the run's files, if they were kept
	Kept    *Kept          `json:"kept,omitempty"`
}

// Kept is a stage that continues after its run, with everything in it. When its process is killed, it ends and leaves
// only files behind.
type Kept struct {
	Process int            `json:"process"` // the stage's process 1, by its ID outside
	Player  int            `json:"player"`  // the process that has the hosts' namespaces open
	User    bool           `json:"user"`    // the stage has a user namespace
	Hosts   map[string]int `json:"hosts"`   // by name: the player's file descriptor of the host's network namespace
}

// Enter returns the command line that gives the runner's user a shell on a host.
func (k Kept) Enter(host string) []string {
	argv := []string{"nsenter", "-t", strconv.Itoa(k.Player)}
	if k.User {
		argv = append(argv, "-U", "--preserve-credentials")
	}
	return append(argv, "-m", "-p", fmt.Sprintf("--net=/proc/%d/fd/%d", k.Player, k.Hosts[host]))
}

// Log is the end of the output of a host's daemons.
type Log struct {
	Host string   `json:"host"`
	Path string   `json:"path"`
	Tail []string `json:"tail"`
}

// message is one line from the stage to the runner. Exactly one of Mark, Result and Error is set.
type message struct {
	Mark   *verify.Mark `json:"mark,omitempty"`
	Result *Result      `json:"result,omitempty"`
	Error  string       `json:"error,omitempty"`

	Refused bool `json:"refused,omitempty"` // the Error is a refusedError
}

// leaving is how long the stage may take to clean up. After that it is killed.
const leaving = 5 * time.Second

// Run plays a job and returns what was observed. It calls progress with each mark as soon as it is made. An error means
// that the lab itself failed; mistakes of the system under test are in the history. Run returns when everything that it
// started has ended. If the host refuses the namespaces, or their set-up, the error matches os.ErrPermission.
func Run(ctx context.Context, job Job, progress func(verify.Mark)) (_ Result, err error) {
	if err := job.Scenario.Validate(); err != nil {
		return Result{}, err
	}
	if job.Dir == "" {
		if job.Dir, err = os.MkdirTemp("", "solovip-lab-"); err != nil {
			return Result{}, fmt.Errorf("cannot create a directory for the lab: %w", err)
		}
		if !job.Keep {
			defer func() { err = errors.Join(err, os.RemoveAll(job.Dir)) }()
		}
	}
	stage, err := startStage(ctx, job.Lab)
	if err != nil {
		return Result{}, err
	}
	if err := json.NewEncoder(stage.in).Encode(job); err != nil {
		return Result{}, stage.end(fmt.Errorf("cannot send the scenario to the lab's helper process: %w", err))
	}
	result, err := stage.read(progress)
	if err == nil && job.Keep {
		if result.Kept, err = stage.keep(result.Kept); err == nil {
			return result, nil
		}
		_ = stage.cmd.Process.Kill() // otherwise the stage would continue, and nobody would know how to end it
	}
	return result, stage.end(err)
}

// stage is the runner's side of a stage.
type stage struct {
	cmd    *exec.Cmd
	in     io.WriteCloser
	out    io.ReadCloser
	stderr bytes.Buffer
	user   bool        // in a user namespace
	left   func() bool // prevents that the end of the context ends the stage
}

// startStage starts the stage in new namespaces. It uses a user namespace if the caller is not root, or is a root that
// may not create the other namespaces.
func startStage(ctx context.Context, binary string) (*stage, error) {
	private := uintptr(unix.CLONE_NEWNET | unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWIPC)
	if os.Geteuid() == 0 {
		s, err := tryStage(ctx, binary, &syscall.SysProcAttr{Cloneflags: private, Setpgid: true})
		if !errors.Is(err, unix.EPERM) {
			return s, err
		}
	}
	s, err := tryStage(ctx, binary, &syscall.SysProcAttr{
		Cloneflags:  private | unix.CLONE_NEWUSER,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Geteuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getegid(), Size: 1}},
		Setpgid:     true, // Ctrl-C at the terminal reaches only the runner, which ends the stage in order
	})
	if errors.Is(err, os.ErrPermission) || errors.Is(err, unix.ENOSPC) {
		return nil, refusedError{fmt.Errorf("cannot create private namespaces: %w", err)}.withRemedy()
	}
	return s, err
}

func tryStage(ctx context.Context, binary string, attr *syscall.SysProcAttr) (*stage, error) {
	s := &stage{user: attr.Cloneflags&unix.CLONE_NEWUSER != 0}
	s.cmd = exec.Command(binary, "lab", stageName) //nolint:noctx // ends with its input
	s.cmd.SysProcAttr = attr
	s.cmd.Stderr = &s.stderr
	var err error
	if s.in, err = s.cmd.StdinPipe(); err != nil {
		return nil, fmt.Errorf("cannot create a pipe to the lab's helper process: %w", err)
	}
	if s.out, err = s.cmd.StdoutPipe(); err != nil {
		return nil, fmt.Errorf("cannot create a pipe from the lab's helper process: %w", err)
	}
	if err := s.cmd.Start(); err != nil {
		return nil, fmt.Errorf("cannot start the lab's helper process: %w", err)
	}
	s.left = context.AfterFunc(ctx, func() {
		_ = s.in.Close() // the stage then cleans up and exits
		time.AfterFunc(leaving, func() { _ = s.cmd.Process.Kill() })
	})
	return s, nil
}

// keep lets the stage continue without its runner, and completes the data for reaching it. The player has given its ID
// inside the stage, and keep replaces it by the ID outside.
func (s *stage) keep(k *Kept) (*Kept, error) {
	s.left()
	k.Process, k.User = s.cmd.Process.Pid, s.user
	// Each thread has its own list of children, and any thread may have started the player. The others are orphans.
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", k.Process)) // the pattern is well-formed
	for _, list := range lists {
		children, _ := os.ReadFile(list) // a thread that has ended has no children
		for child := range strings.FieldsSeq(string(children)) {
			if ids, err := namespacePIDs("/proc/" + child + "/status"); err == nil && ids[len(ids)-1] == k.Player {
				k.Player = ids[0]
				return k, nil
			}
		}
	}
	return nil, errors.New("cannot keep the test network, because the process that ran the scenario has already exited")
}

// read reads marks until the result or an error arrives.
func (s *stage) read(progress func(verify.Mark)) (Result, error) {
	lines := bufio.NewReader(s.out)
	for {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			return Result{}, fmt.Errorf("the lab's helper process exited without reporting a result: %w", err)
		}
		var m message
		if err := json.Unmarshal(line, &m); err != nil {
			return Result{}, fmt.Errorf("cannot read the output of the lab's helper process: %w", err)
		}
		switch {
		case m.Mark != nil:
			progress(*m.Mark)
		case m.Result != nil:
			return *m.Result, nil
		case m.Refused:
			return Result{}, refusedError{errors.New(m.Error)}.withRemedy()
		default:
			return Result{}, errors.New(m.Error)
		}
	}
}

// end tells the stage to exit, and waits until the stage and everything that it started has ended.
func (s *stage) end(cause error) error {
	_ = s.in.Close() // the stage may have closed its end first
	err := s.cmd.Wait()
	s.left()
	if cause == nil {
		cause = err
	}
	if text := bytes.TrimSpace(s.stderr.Bytes()); cause != nil && len(text) > 0 {
		return fmt.Errorf("%w; the lab's helper process printed: %s", cause, text)
	}
	return cause
}

package launch

import (
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/solovip/solovip/config"
)

// refusalRest is how long a service waits before it ends because of errors in its configuration, if a start with the same files was refused
// just before: the log would get the same errors several times a second.
const refusalRest = 10 * time.Second

// ServiceRests calls restAfterRefusal if this is a service of systemd, which starts it again at once.
func ServiceRests(dir, file string) (changed bool) {
	if os.Getenv("INVOCATION_ID") == "" {
		return false
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	defer signal.Stop(signals)
	return restAfterRefusal(dir, file, signals)
}

// namespaces is the directory of the network namespaces. One that is missing may be made at any time.
const namespaces = "/run/netns"

// restAfterRefusal waits if a start with the same files was refused shortly before. A signal ends the wait, and so does a change of a
// file: then it returns true, and whoever waits for the start sees what comes of the change. In dir it notes the refusal.
func restAfterRefusal(dir, file string, signals <-chan os.Signal) (changed bool) {
	_, report := config.Load(file, config.Options{}) // it gives up early on a hopeless file
	names := append([]string{file, namespaces}, report.Files()...)
	mark, now := filepath.Join(dir, "refused"), stateOf(names)
	before, err := os.ReadFile(mark)
	last, statErr := os.Stat(mark)
	_ = os.WriteFile(mark, []byte(now), 0o600) // without it there is no rest
	if err != nil || statErr != nil || time.Since(last.ModTime()) > 2*refusalRest || string(before) != now {
		return false
	}
	rest, look := time.NewTimer(refusalRest), time.NewTicker(refusalRest/50)
	defer rest.Stop()
	defer look.Stop()
	for {
		select {
		case <-signals:
			return false
		case <-rest.C:
			return false
		case <-look.C:
			if stateOf(names) != now {
				return true
			}
		}
	}
}

// stateOf returns files with their sizes and times. Another text means that one of them has changed.
func stateOf(files []string) string {
	var text strings.Builder
	for _, name := range files {
		if info, err := os.Stat(name); err == nil {
			fmt.Fprintln(&text, name, info.Size(), info.ModTime().UnixNano())
		}
	}
	return text.String()
}

package guarding

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/conftest"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/node"
)

// TestANewStartDropsTheReportOfACrash holds back the monitor's report of a crash, as the queue of a busy daemon does. If the node has
// ordered a start in the meantime, it must not get that report, because it would take it for the result of the start.
func TestANewStartDropsTheReportOfACrash(t *testing.T) {
	for name, startsAgain := range map[string]bool{"no new start": false, "a new start comes first": true} {
		t.Run(name, func(t *testing.T) {
			s := newWatchedService(t)
			// The service already runs, so that only the monitor can notice its crash. If the guard ran the start command, it might
			// still be waiting for that command to exit, and would report the crash as the end of a service in the foreground.
			err := os.WriteFile(s.runningFile, nil, 0o600)
			if err != nil {
				t.Fatal(err)
			}
			s.guards.Start(node.StartGuards{Claim: "VI_1"})
			if _, result := s.nextOutcome(t); result.Err != nil {
				t.Fatalf("the service has not started: %v", result.Err)
			}
			err = os.Remove(s.runningFile)
			if err != nil {
				t.Fatal(err)
			}
			queued, report := s.nextOutcome(t)
			if report.Err == nil {
				t.Fatalf("the monitor does not report the crash: %+v", report)
			}
			if startsAgain {
				s.guards.Start(node.StartGuards{Claim: "VI_1"})
				if _, result := s.nextOutcome(t); result.Err != nil {
					t.Fatalf("the service has not started again: %v", result.Err)
				}
			}
			s.executor.Post(queued)
			delivered := slices.Contains(s.node.Do(s.executor), node.Event(report))
			if want := !startsAgain; delivered != want {
				t.Errorf("the node gets the report of the crash: %t, want %t", delivered, want)
			}
		})
	}
}

// watchedService is a guarded service of the claim VI_1, with real guards and a real executor. The test takes the place of the
// daemon's loop, and so decides when an event reaches the executor.
type watchedService struct {
	runningFile string // the service counts as running while this file exists
	bg          *background.Group
	guards      *Guards
	executor    *executor.Executor
	node        conftest.Node
}

const guardOfAFile = `guard db {
 protects VI_1
 start "/usr/bin/touch %[1]s"
 stop "/bin/rm -f %[1]s"
 status "/bin/sh -c 'test -e %[1]s || exit 3'"
 health_interval 0.1
 health_timeout 20
}
`

func newWatchedService(t *testing.T) *watchedService {
	t.Helper()
	dir := t.TempDir()
	ctx, cancel := context.WithCancel(t.Context())
	s := &watchedService{runningFile: filepath.Join(dir, "running"), bg: background.New(ctx, slog.New(slog.DiscardHandler), nil)}
	claims := conftest.Claims(conftest.Settings(t, fmt.Sprintf(guardOfAFile, s.runningFile), "VI_1"))
	s.guards = New(s.bg, claims, dir, nil)
	s.executor = executor.New(executor.Config{
		Node: &s.node, Claims: claims, Clock: stoppedClock{}, Followers: []executor.Follower{s.guards},
	})
	s.node.Do(s.executor, node.Begin{Claim: "VI_1"})
	t.Cleanup(func() {
		cancel()
		err := s.bg.Work.Wait()
		if err != nil {
			t.Error(err)
		}
		s.guards.Close()
	})
	return s
}

// nextOutcome takes events from the daemon's queue until one says whether the service runs. It returns that event both as it was queued
// and as the node would get it.
func (s *watchedService) nextOutcome(t *testing.T) (node.Event, node.GuardsDone) {
	t.Helper()
	timeout := time.After(await.Patience)
	for {
		select {
		case queued := <-s.bg.Events:
			done, isDone := executor.Unmarked(queued).(node.GuardsDone)
			if isDone && done.On {
				return queued, done
			}
		case <-timeout:
			t.Fatal("the guards have not said whether the service runs")
		}
	}
}

type stoppedClock struct{}

func (stoppedClock) Now() time.Time  { return time.Time{} }
func (stoppedClock) Wake() time.Time { return time.Time{} }
func (stoppedClock) Beat()           {}

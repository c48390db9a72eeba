package lvsd

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

// TestErrorsConcernWhoBalances: errors with which no node starts only concern this worker if the file has a virtual server.
// Otherwise the worker rests until the next reload and logs nothing.
func TestErrorsConcernWhoBalances(t *testing.T) {
	const server = "virtual_server 192.0.2.1 80 {\n\treal_server 192.0.2.2 80 {\n\t}\n}\n"
	for _, c := range []struct {
		name, file string
		rests      bool
	}{{"no virtual server", "", true}, {"a virtual server", server, false}} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			file := filepath.Join(dir, "solovip.conf")
			if err := os.WriteFile(file, []byte(c.file+"fencing {\n\tgate maybe\n}\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			ctx, stop := context.WithTimeout(context.Background(), await.Patience)
			defer stop()
			var log await.Log
			ended := make(chan error, 1)
			go func() {
				ended <- Run(ctx, Options{File: file, RunDir: dir, StateDir: dir, Logger: log.Logger(), Beat: func() {}})
			}()
			told := func() bool { return strings.Contains(log.String(), "load balancing will not start") }
			look := time.NewTicker(5 * time.Millisecond)
			defer look.Stop()
			for !told() {
				select {
				case err := <-ended:
					if !c.rests || !errors.Is(err, ErrRest) || told() {
						t.Errorf("it ended: %v\n%s", err, log.String())
					}
					return
				case <-look.C:
				}
			}
			if stop(); c.rests {
				t.Errorf("it does not rest:\n%s", log.String())
			}
			t.Log("told to end, it ended with", <-ended)
		})
	}
}

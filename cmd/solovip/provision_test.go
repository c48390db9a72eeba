package main

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/cmd/internal/enrol"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/status"
)

// useEmptyConfigDir keeps the commands of a test away from /etc/solovip.
func useEmptyConfigDir(t *testing.T) {
	t.Helper()
	former := configDir
	t.Cleanup(func() { configDir = former })
	configDir = t.TempDir()
}

// TestInitWithAMistake: a mistake in a name or address leaves nothing behind that would be in the way of the next attempt.
func TestInitWithAMistake(t *testing.T) {
	for _, args := range [][]string{
		{"lb#1=192.0.2.11", "lb02=192.0.2.12"},
		{"lb 1=192.0.2.11", "lb02=192.0.2.12"},
		{"lb01=192.0.2.11", "lb02=224.0.0.1"},
		{"--cluster", "my cluster", "lb01=192.0.2.11", "lb02=192.0.2.12"},
		{"--name", "w}", "lb01=192.0.2.11", "lb02=192.0.2.12"},
		{"--address", "192.0.2.13", "lb01=192.0.2.11", "lb02=192.0.2.12"},
	} {
		useEmptyConfigDir(t)
		if args[0] != "--address" {
			args = append([]string{"--address", "127.0.0.1"}, args...)
		}
		code, out, errOut := solovip(t, append([]string{"init"}, args...)...)
		left, err := os.ReadDir(configDir)
		if code != exitUsage || out != "" || errOut == "" || len(left) > 0 || err != nil {
			t.Errorf("%q: exit code %d, %s%s, left: %v, %v", args, code, out, errOut, left, err)
		}
	}
}

// TestTokenFromStandardInput: the token need not stand in the list of processes, and the next line is still the answer to a question.
func TestTokenFromStandardInput(t *testing.T) {
	t.Parallel()
	want := enrol.Token{Server: netip.MustParseAddrPort("192.0.2.13:7947"), Secret: [16]byte{7}}
	app := newApp(io.Discard, io.Discard)
	app.Reader = strings.NewReader(want.String() + "\nyes\n")
	find(app.Commands, "join").Action = func(c *cli.Context) error {
		got, _, err := tokenOf(c)
		if got != want || !agreed(c, "") {
			t.Errorf("the token is %v, or the answer is lost", got)
		}
		return err
	}
	if err := app.RunContext(t.Context(), flagsFirst(app.Commands, []string{"solovip", "join", "-", "--yes"})); err != nil {
		t.Error(err)
	}
}

// TestLeave: a balancer lets go of nothing unless another one is there, and a failure names the next step.
func TestLeave(t *testing.T) {
	lb01, lb02, w1 := status.Member{Name: "lb01", Address: "10.0.0.11"}, status.Member{Name: "lb02", Address: "10.0.0.12"}, status.Member{Name: "w1", Address: "10.0.0.13", Witness: true}
	for _, c := range []struct {
		name  string
		list  []status.Member
		heard bool
		spare string // why it would not take the claim
		says  string
	}{
		{"the last one", []status.Member{lb01, w1}, false, "", "nothing was changed: lb01 is the last node"},
		{"the other one is off", []status.Member{lb01, lb02, w1}, false, "", "Start solovip on lb02 first"},
		{
			"the other one is in standby",
			[]status.Member{lb01, lb02, w1},
			true, "it is in standby",
			"no other node would take web; lb02: it is in standby",
		},
		{"it fails later", []status.Member{lb01, lb02, w1}, true, "", "solovip is still running on this host"},
	} {
		t.Run(c.name, func(t *testing.T) {
			useEmptyConfigDir(t)
			s := status.Snapshot{Node: "lb01", Members: &status.Members{Epoch: 1, List: c.list}, Peers: []status.Peer{{Name: "lb02", Heard: c.heard}, {Name: "w1", Witness: true, Heard: true}}}
			s.Claims = []status.Claim{{Name: "web", Phase: status.Held, Next: []status.Candidate{{Name: "lb02", Barred: c.spare}}}}
			var told atomic.Bool
			dir := t.TempDir()
			serveAs(t, dir, control.Server{
				Snapshot: func() status.Snapshot { return s },
				Standby: func(context.Context, bool) (string, error) {
					told.Store(true)
					return "", errors.New("enough")
				},
			})
			code, _, errOut := solovip(t, "leave", "--yes", "--run-dir", dir)
			if code != exitFailed || told.Load() != (c.heard && c.spare == "") || !strings.Contains(errOut, c.says) || !strings.Contains(errOut, "systemctl disable --now solovip") {
				t.Errorf("exit code %d, standby %v: %s", code, told.Load(), errOut)
			}
		})
	}
}

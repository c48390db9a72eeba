package main

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/lvs"
)

// quietFor is how long a drained server has to get no packet. The kernel calls a half-closed connection inactive, though it may
// still carry data.
const quietFor = 2 * time.Second

func lvsDrainCommand() *cli.Command {
	waitFlag := &cli.DurationFlag{
		Name: "wait", Usage: "wait for up to `DURATION` (such as 10m) until the server gets no more packets",
	}
	return &cli.Command{
		Name:      "drain",
		ArgsUsage: "ADDRESS[:PORT]",
		Flags:     append(lvsFlags(), waitFlag),
		Action: func(c *cli.Context) error {
			if err := sayOf(c, lvs.Override{Kind: lvs.Drain}); err != nil || !c.IsSet(waitFlag.Name) {
				return err
			}
			return awaitDrained(c, time.Now().Add(c.Duration(waitFlag.Name)))
		},
	}
}

// awaitDrained waits until this node sends the real server nothing more. It looks at least twice.
func awaitDrained(c *cli.Context, end time.Time) error {
	word := c.Args().First()
	addr, err := realServerOf(word)
	if err != nil {
		return err
	}
	look := func() (lvs.Connections, error) {
		return drainedLoad(lvsOf(c.Context, c.String("run-dir")), c.String("server"), addr)
	}
	for before, errBefore := look(); wait.Pause(c.Context, quietFor); {
		now, err := look()
		if errors.Is(err, errNotDrained) {
			return fmt.Errorf("%s: %w", word, err)
		}
		switch unknown, left := cmp.Or(err, errBefore), stillThere(before, now); {
		case unknown == nil && left == "":
			_, err := fmt.Fprintf(c.App.Writer, "%s is drained: this node sends it no more packets\n", word)
			return err
		case time.Now().Before(end):
			before, errBefore = now, err
		case unknown != nil:
			return fmt.Errorf("cannot tell whether %s is drained: %w", word, unknown)
		default:
			fmt.Fprintf(c.App.Writer, "NOT drained: %s still has %s\n", word, left)
			return cli.Exit("", exitDegraded)
		}
	}
	return c.Err()
}

var (
	errNotDrained = errors.New("the drain was cancelled, or the real server was removed from the configuration")
	errNoCounters = errors.New("the kernel's IPVS connection counters cannot be read")
)

// drainedLoad adds up the connections of a real server in the virtual servers with that name; empty: in all.
func drainedLoad(l lvsStanding, name string, addr netip.AddrPort) (lvs.Connections, error) {
	var sum lvs.Connections
	if l.snap == nil || !l.snap.Known {
		return sum, errors.Join(errNoCounters, l.err)
	}
	all := realsNamed(*l.snap, name, addr)
	if len(all) == 0 {
		return sum, errNotDrained
	}
	for _, r := range all {
		switch {
		case r.Override != lvs.Drain.String() && r.Override != lvs.Disable.String():
			return sum, errNotDrained
		case r.Connections != nil:
			sum.Active += r.Connections.Active
			sum.Flows += r.Connections.Flows
			sum.Persistent += r.Connections.Persistent
			sum.PacketsIn += r.Connections.PacketsIn
		case r.InTable:
			return sum, errNoCounters
		}
	}
	return sum, nil
}

// realsNamed returns the real servers that a command with these arguments concerns.
func realsNamed(s lvs.Snapshot, name string, addr netip.AddrPort) []lvs.RealStatus {
	var all []lvs.RealStatus
	for _, v := range s.Servers {
		for _, r := range v.Reals {
			if (name == "" || v.Name == name) && r.Addr.Addr() == addr.Addr() && (addr.Port() == 0 || r.Addr == addr) {
				all = append(all, r)
			}
		}
	}
	return all
}

// stillThere names what still sends packets to a drained server; empty: nothing does.
func stillThere(before, now lvs.Connections) string {
	var parts []string
	for _, kind := range []struct {
		name string
		n    uint32
	}{{"active connections", now.Active}, {"flows", now.Flows}, {"persistent clients", now.Persistent}} {
		if kind.n > 0 {
			parts = append(parts, fmt.Sprintf("%s (%d)", kind.name, kind.n))
		}
	}
	if now.PacketsIn > before.PacketsIn {
		parts = append(parts, fmt.Sprintf("traffic (%d packets in %s)", now.PacketsIn-before.PacketsIn, quote.Duration(quietFor)))
	}
	return strings.Join(parts, ", ")
}

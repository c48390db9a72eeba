package nftcheck_test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/nftcheck"
	"github.com/solovip/solovip/internal/testing/cable"
)

// steps returns a table and a chain, followed by rules with each of the expressions.
func steps(rules ...expr.Any) []nftcheck.Step {
	chain := &nftables.Chain{Name: "c", Table: &nftables.Table{Name: nftcheck.Table, Family: nftables.TableFamilyINet}}
	all := []nftcheck.Step{{Needs: "chains", Queue: func(c *nftables.Conn) error {
		c.AddTable(chain.Table)
		c.AddChain(chain)
		return nil
	}}}
	for i, e := range rules {
		all = append(all, nftcheck.Step{Needs: "rule " + string(rune('A'+i)), Queue: func(c *nftables.Conn) error {
			c.AddRule(&nftables.Rule{Table: chain.Table, Chain: chain, Exprs: []expr.Any{e}})
			return nil
		}})
	}
	return all
}

// The error names the first step that the kernel refuses, in one line.
func TestRunNamesWhatIsRefused(t *testing.T) {
	cable.New(t)
	known, unknown := &expr.Meta{Key: expr.MetaKeyL4PROTO, Register: 1}, &expr.Meta{Key: 250, Register: 1}
	if err := nftcheck.Run(steps(known)...); err != nil {
		t.Errorf("a rule that every kernel has: %v", err)
	}
	err := nftcheck.Run(steps(known, unknown, unknown)...)
	if !errors.Is(err, nftcheck.ErrRefused) || !strings.HasPrefix(err.Error(), "this kernel refuses rule B: ") || strings.Contains(err.Error(), "\n") {
		t.Errorf("a rule that no kernel has: %v", err)
	}
}

// The kernel keeps nothing of a trial, which matters where no namespace can be created. Elsewhere the trial has its own.
func TestRunLeavesNothing(t *testing.T) {
	cable.New(t)
	host, err := os.Readlink("/proc/self/ns/net")
	if err != nil {
		t.Fatal(err)
	}
	var there *os.File // the namespace of the trial
	note := nftcheck.Step{Queue: func(*nftables.Conn) (err error) {
		there, err = os.Open("/proc/thread-self/ns/net")
		return err
	}}
	if err := nftcheck.Run(append(steps(), note)...); err != nil {
		t.Fatal(err)
	}
	defer there.Close()
	if tables, err := (&nftables.Conn{NetNS: int(there.Fd())}).ListTables(); err != nil || len(tables) > 0 {
		t.Errorf("%d tables are left: %v", len(tables), err)
	}
	var theirs, ours unix.Stat_t
	if err := errors.Join(unix.Fstat(int(there.Fd()), &theirs), unix.Stat("/proc/self/ns/net", &ours)); err != nil || theirs.Ino == ours.Ino {
		t.Errorf("the trial was in the namespace of the process: %v", err)
	}
	if now, err := os.Readlink("/proc/self/ns/net"); err != nil || now != host {
		t.Errorf("the process has moved from %s to %s: %v", host, now, err)
	}
}

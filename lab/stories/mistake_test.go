package stories_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// smallQuorum starts two nodes and a witness in mode quorum, and waits until n1 holds the address.
func smallQuorum(t *testing.T) (n1, w1 *machine) {
	t.Helper()
	b := newBench(t, "10.94.0")
	n1, n2, w1 := b.machine("n1", 11), b.machine("n2", 12), b.machine("w1", 13)
	key := b.meshKey()
	conf := func(m *machine, priority int) string {
		const members = "node n1 10.94.0.11\nnode n2 10.94.0.12\nwitness w1 10.94.0.13"
		return m.write("a.conf", fmt.Sprintf(returnedConf, members, key, priority, "10.94.0.100"), 0o644)
	}
	w1.witness(conf(w1, 100))
	n1.solovip(conf(n1, 150))
	n2.solovip(conf(n2, 100))
	b.await(40*time.Second, "n1 holds the address", func() bool { return n1.has("10.94.0.100", "") }, n1, n2, w1)
	return n1, w1
}

// TestNodeIsStartedOnTheWitness starts the wrong unit on the third host. Both have the same state directory, and the witness must not
// lose its promises and its list of members.
func TestNodeIsStartedOnTheWitness(t *testing.T) {
	t.Parallel()
	_, w1 := smallQuorum(t)
	w1.stop()
	state := func() []byte {
		text, err := os.ReadFile(filepath.Join(w1.dir, "state", "node.json"))
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	before := state()
	w1.solovip(filepath.Join(w1.dir, "a.conf"))
	w1.b.await(20*time.Second, "the node refuses", func() bool { return strings.Contains(w1.tail(), "run `solovip witness` here") }, w1)
	if after := state(); !bytes.Equal(before, after) {
		t.Errorf("the state of the witness was\n%s\nand is\n%s", before, after)
	}
}

// TestHostRoutesAreFlushed removes all routes of a node. Its status names that first, and not the members that it no longer hears.
func TestHostRoutesAreFlushed(t *testing.T) {
	t.Parallel()
	n1, _ := smallQuorum(t)
	b := n1.b
	b.run("ip", "-n", b.ns("n1"), "route", "flush", "table", "main")
	b.await(20*time.Second, "the status begins with the cause", func() bool {
		first, _, _ := strings.Cut(n1.says(), "\n")
		return strings.Contains(first, "the host has no route to n2")
	}, n1)
	b.run("ip", "-n", b.ns("n1"), "route", "add", "10.94.0.0/24", "dev", "eth0")
	if says := n1.says(); strings.Contains(says, "no route") {
		t.Errorf("with the route:\n%s", says)
	}
}

package own_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/own"
	"github.com/solovip/solovip/internal/testing/needs"
)

var favoured = flag.Bool("favoured", false, "be the process that TestFavour starts")

// look is the scheduling that a program sees for itself.
const look = `nice; grep Cpus_allowed_list /proc/self/status`

// TestFavour: the settings apply to all threads of the process, but not to the programs that it starts.
func TestFavour(t *testing.T) {
	if *favoured {
		beFavoured(t)
		return
	}
	needs.Priorities(t)
	usual, err := exec.CommandContext(t.Context(), "sh", "-c", look).Output()
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.run=^TestFavour$", "-favoured").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if !strings.Contains(string(out), "it is\n"+string(usual)) {
		t.Errorf("a program of a favoured process sees\n%swant\n%s", out, usual)
	}
}

func beFavoured(t *testing.T) {
	t.Helper()
	if err := (own.Favour{Nice: -7, CPUs: []int{0}, NoSwap: true}).Apply(); err != nil {
		t.Fatal(err)
	}
	all, err := os.ReadDir("/proc/self/task")
	if err != nil {
		t.Fatal(err)
	}
	for _, thread := range all {
		var id int
		if _, err := fmt.Sscan(thread.Name(), &id); err != nil {
			t.Fatal(err)
		}
		attr, err := unix.SchedGetAttr(id, 0)
		var cpus unix.CPUSet
		if err != nil || attr.Nice != -7 || unix.SchedGetaffinity(id, &cpus) != nil || cpus.Count() != 1 {
			t.Errorf("thread %d: %+v on %d processors, %v", id, attr, cpus.Count(), err)
		}
	}
	fmt.Println("it is")
	cmd := exec.CommandContext(t.Context(), "sh", "-c", look)
	cmd.Stdout = os.Stdout
	if err := own.Start(cmd); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}
	if err := (own.Favour{Realtime: 3}).Apply(); err != nil {
		t.Fatal(err)
	}
	if attr, err := unix.SchedGetAttr(0, 0); err != nil || attr.Policy != unix.SCHED_RR || attr.Priority != 3 {
		t.Errorf("%+v, %v: not in real time", attr, err)
	}
}

package load

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"testing"

	"github.com/solovip/solovip/internal/testing/await"
)

// taken counts the places that somebody has.
func (p pool) taken() (n int) {
	for i := range p.size {
		place, err := p.lock(fmt.Sprint("place", i), syscall.LOCK_EX|syscall.LOCK_NB)
		if errors.Is(err, syscall.EWOULDBLOCK) {
			n++
		}
		unlock(place)
	}
	return n
}

func TestExclusiveWaitsForEveryClass(t *testing.T) {
	for _, class := range []Class{Build, Cluster, BootedHosts, Scenario, Computation, Emulator} {
		m := newMachine(t.TempDir(), 2)
		release, err := m.reserve(class)
		if err != nil {
			t.Fatal(err)
		}
		admitted := make(chan func(), 1)
		go func() {
			release, err := m.reserve(Exclusive)
			if err != nil {
				t.Error(err)
			}
			admitted <- release
		}()
		await.That(t, "the exclusive test has the other places", func() bool { return m.daemons.taken() == m.daemons.size })
		if len(admitted) > 0 {
			t.Errorf("an exclusive test runs beside a %s", class)
		}
		release()
		(<-admitted)()
		if left := m.daemons.taken() + m.cores.taken(); left > 0 {
			t.Errorf("%s: %d places are still taken", class, left)
		}
	}
}

func TestTheFirstTakeCounts(t *testing.T) {
	t.Setenv(ModeEnv, string(All))
	t.Setenv(SharedEnv, t.TempDir())
	t.Setenv("GOFLAGS", "")
	daemons := thisMachine().daemons
	t.Run("story", func(t *testing.T) {
		Take(t, BootedHosts)
		Take(t, Cluster)
		t.Run("part", func(t *testing.T) {
			Take(t, Scenario)
			if got := daemons.taken(); got != 2 {
				t.Errorf("the story has %d places, want 2", got)
			}
		})
	})
	if got := daemons.taken(); got != 0 {
		t.Errorf("%d places are taken after the story", got)
	}
}

func TestSeeds(t *testing.T) {
	t.Setenv(seedEnv, "")
	t.Setenv(ModeEnv, string(All))
	if first, count := Seeds(t, 10, 50); first != 1 || count != 10 {
		t.Errorf("a check plays %d seeds from %d", count, first)
	}
	t.Setenv(ModeEnv, string(Search))
	earlier, _ := Seeds(t, 10, 50)
	if first, count := Seeds(t, 10, 50); first == earlier || count != 50 {
		t.Errorf("the second search plays %d seeds from %d, and the first began at %d", count, first, earlier)
	}
	t.Setenv(seedEnv, "77")
	if first, _ := Seeds(t, 10, 50); first != 77 {
		t.Errorf("the replay begins at %d", first)
	}
}

func TestOnlyAWholeBuildIsKept(t *testing.T) {
	t.Setenv(SharedEnv, t.TempDir())
	fail := func(string) error { return os.ErrInvalid }
	if _, err := Built("program", fail); err == nil {
		t.Fatal("the failure is not reported")
	}
	if _, err := Built("program", func(dir string) error { return os.Mkdir(dir+"/bin", 0o700) }); err != nil {
		t.Fatal(err)
	}
	dir, err := Built("program", fail)
	if err != nil {
		t.Fatalf("it is built again: %v", err)
	}
	if _, err := os.Stat(dir + "/bin"); err != nil {
		t.Error(err)
	}
}

package load

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// ClustersPerCore is how many tests of the class Cluster one core carries.
const ClustersPerCore = 5

// retryEvery is how often the first test of a queue looks for a free place. Linux cannot wait for any one of several locks.
const retryEvery = 20 * time.Millisecond

// machine has two pools. Daemons need the CPU seldom but at once. What has a clock of its own gets the time between.
type machine struct {
	daemons, cores pool
	raced          bool
}

// Raced reports whether the tests, and the programs that they build, run under the race detector.
func Raced() bool { return slices.Contains(strings.Fields(os.Getenv("GOFLAGS")), "-race") }

func thisMachine() machine {
	ofUser := filepath.Join(os.TempDir(), fmt.Sprint("solovip-load-", os.Getuid()))
	m := newMachine(cmp.Or(os.Getenv(SharedEnv), ofUser), runtime.GOMAXPROCS(0))
	m.raced = Raced()
	return m
}

// Only one test of a process waits for each pool, so that the packages take turns.
var daemonsQueue, coresQueue sync.Mutex //nolint:gochecknoglobals // all tests of a process share them

func newMachine(dir string, cores int) machine {
	return machine{
		daemons: pool{dir: filepath.Join(dir, "daemons"), size: cores * ClustersPerCore, queue: &daemonsQueue},
		cores:   pool{dir: filepath.Join(dir, "cores"), size: cores, queue: &coresQueue},
	}
}

// need returns how many places of each pool a class takes.
func (m machine) need(class Class) (daemons, cores int) {
	switch class {
	case Exclusive:
		return m.daemons.size, m.cores.size
	case Build, Computation, Emulator:
		return 0, 1
	case Cluster:
		daemons = 1
	case BootedHosts:
		daemons = 2
	case Scenario:
		daemons = 3
	}
	if m.raced {
		daemons *= 3 // the race detector takes about that much more CPU
	}
	return min(daemons, m.daemons.size), 0
}

// reserve waits for the places of a class.
func (m machine) reserve(class Class) (release func(), err error) {
	daemons, cores := m.need(class)
	first, err := m.daemons.take(daemons)
	if err != nil {
		return nil, err
	}
	second, err := m.cores.take(cores)
	if err != nil {
		unlock(first...)
		return nil, err
	}
	return func() { unlock(slices.Concat(first, second)...) }, nil
}

// pool is a directory with a file for each place. The kernel frees the places of a process that dies.
type pool struct {
	dir   string
	size  int
	queue *sync.Mutex
}

// take waits for n places. Only one test collects places at a time. So two never wait for each other's, and small ones do not
// keep a large one out.
func (p pool) take(n int) (places []*os.File, err error) {
	if n == 0 {
		return nil, nil
	}
	if err := os.MkdirAll(p.dir, 0o700); err != nil {
		return nil, err
	}
	p.queue.Lock()
	defer p.queue.Unlock()
	turn, err := p.lock("queue", syscall.LOCK_EX)
	if err != nil {
		return nil, err
	}
	defer unlock(turn)
	for retry := time.Tick(retryEvery); ; <-retry {
		for i := range p.size {
			place, err := p.lock(fmt.Sprint("place", i), syscall.LOCK_EX|syscall.LOCK_NB)
			if errors.Is(err, syscall.EWOULDBLOCK) {
				continue
			}
			if err != nil {
				unlock(places...)
				return nil, err
			}
			places = append(places, place)
			if len(places) == n {
				return places, nil
			}
		}
	}
}

func (p pool) lock(name string, how int) (*os.File, error) {
	file, err := os.OpenFile(filepath.Join(p.dir, name), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), how); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

func unlock(files ...*os.File) {
	for _, file := range files {
		_ = file.Close() // nothing was written
	}
}

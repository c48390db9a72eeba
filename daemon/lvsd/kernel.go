package lvsd

import (
	"context"
	"net/netip"
	"os"
	"sync"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/own"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/lvs/ipvs"
)

// kernel carries out the balancer's requests to IPVS one after the other. It has its own goroutine, because a
// request without an answer blocks for seconds.
type kernel struct {
	post func(lvs.Event)

	where own.Network // the network namespace of IPVS

	// Only used by run:
	namespace *os.File   // the open file of where; never closed
	conn      *ipvs.Conn // nil: not open
	refused   error      // why the last attempt to open it failed
	again     time.Time  // when to try again

	mu      sync.Mutex // guards the fields below
	steps   []lvs.Step // the waiting steps
	dropped bool       // waiting steps were dropped, because there were too many
	asked   uint64     // ID of the waiting ReadKernel; 0: none
	askers  []chan map[ipvs.Key]ipvs.Connections
	busy    bool // a request is being carried out or is waiting
	idle    *sync.Cond
	pending chan struct{} // holds one value while requests are waiting
}

// openAgain is the delay before the next attempt to connect to IPVS, because each one runs a
// program to load the kernel module.
const openAgain = 5 * time.Second

// maxSteps limits the steps that wait while the kernel does not answer. If there are more, all of them are
// dropped; the table is then read again and corrected.
const maxSteps = 200_000

// manySteps is how many steps leave enough garbage to matter.
const manySteps = 1000

func newKernel(where own.Network, post func(lvs.Event)) *kernel {
	k := &kernel{where: where, post: post, pending: make(chan struct{}, 1)}
	k.idle = sync.NewCond(&k.mu)
	return k
}

// apply requests that the steps are carried out after all earlier ones.
func (k *kernel) apply(steps []lvs.Step) {
	k.want(func() {
		if k.dropped = k.dropped || len(k.steps) > maxSteps; k.dropped {
			k.steps = nil
			return
		}
		k.steps = append(k.steps, steps...)
	})
}

// read requests the kernel's state after all earlier steps. If a previous request is still waiting, it is
// replaced, because only the last answer counts.
func (k *kernel) read(id uint64) {
	k.want(func() { k.asked = id })
}

func (k *kernel) want(add func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	add()
	k.busy = true
	wait.Wake(k.pending)
}

// countLimit is the timeout for reading the numbers of connections.
const countLimit = time.Second

// connections returns the current numbers of connections in the kernel. If that takes too long, none are known.
func (k *kernel) connections(ctx context.Context) lvs.Count {
	reply := make(chan map[ipvs.Key]ipvs.Connections, 1)
	k.want(func() { k.askers = append(k.askers, reply) })
	var all map[ipvs.Key]ipvs.Connections
	late := time.NewTimer(countLimit)
	defer late.Stop()
	select {
	case all = <-reply:
	case <-late.C:
	case <-ctx.Done():
	}
	return func(key lvs.ServiceKey, addr netip.AddrPort) (lvs.Connections, bool) {
		c, there := all[ipvs.Key{Service: key, Addr: addr}]
		return lvs.Connections{Active: c.Active, Inactive: c.Inactive, Persistent: c.Persistent, Traffic: c.Traffic}, there
	}
}

// run carries out requests until ctx ends.
func (k *kernel) run(ctx context.Context) {
	defer k.close()
	for {
		select {
		case <-ctx.Done():
			return
		case <-k.pending:
		}
		k.mu.Lock()
		todo := work{k.steps, k.dropped, k.asked, k.askers}
		k.steps, k.dropped, k.asked, k.askers = nil, false, 0, nil
		k.mu.Unlock()
		k.serve(ctx, todo)
		k.mu.Lock()
		k.busy = len(k.pending) > 0
		k.idle.Broadcast()
		k.mu.Unlock()
	}
}

// work contains the requests that were waiting.
type work struct {
	steps   []lvs.Step
	dropped bool
	id      uint64
	askers  []chan map[ipvs.Key]ipvs.Connections
}

func (k *kernel) serve(ctx context.Context, todo work) {
	err := k.open(ctx)
	if len(todo.steps) > 0 || todo.dropped {
		applied := err
		switch {
		case err != nil:
		case todo.dropped:
			applied = errTooMany
		default:
			applied = k.conn.Apply(todo.steps)
		}
		k.post(lvs.Applied{Err: text(applied)})
		if len(todo.steps) > manySteps {
			own.Thrift() // a large table is most of the heap, and lives long
			own.SpareSoon()
		}
	}
	if todo.id != 0 {
		var state lvs.State
		read := err
		if err == nil {
			state, read = k.conn.Read()
		}
		if read != nil {
			k.close() // if the module was reloaded, its netlink family has a new number
			k.post(lvs.KernelFailed{ID: todo.id, Err: read.Error()})
		} else {
			k.post(lvs.Kernel{ID: todo.id, State: state})
		}
	}
	for _, a := range todo.askers {
		var all map[ipvs.Key]ipvs.Connections
		if k.conn != nil {
			all, _ = k.conn.Traffic() // without an answer the numbers are unknown
		}
		a <- all // never blocks: the channel has room for the only answer
	}
}

// open connects to IPVS unless the last attempt has just failed.
func (k *kernel) open(ctx context.Context) error {
	if k.conn != nil {
		return nil
	}
	if now := time.Now(); k.refused == nil || now.After(k.again) {
		k.conn, k.refused = k.connect(ctx)
		k.again = now.Add(openAgain)
	}
	return k.refused
}

func (k *kernel) connect(ctx context.Context) (*ipvs.Conn, error) {
	if k.where == (own.Network{}) {
		return ipvs.Open(ctx, ipvs.Config{})
	}
	if k.namespace == nil {
		var err error
		if k.namespace, err = k.where.Open(); err != nil {
			return nil, err
		}
	}
	return ipvs.Open(ctx, ipvs.Config{Namespace: int(k.namespace.Fd())})
}

func (k *kernel) close() {
	if k.conn != nil {
		k.conn.Close()
		k.conn = nil
	}
}

// drain waits until all requests are done, but not longer than limit.
func (k *kernel) drain(limit time.Duration) {
	wait.While(k.idle, limit, func() bool { return k.busy })
}

func text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

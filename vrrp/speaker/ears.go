package speaker

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/vrrp/rawip"
)

// Ears lets the instances that listen at the same place share a socket, and all instances of a host share a goroutine that waits
// for adverts and one that looks after their connections.
type Ears struct {
	changed chan struct{} // there are doubtful speakers
	used    rawip.Used

	mu       sync.Mutex // guards the fields below and the ears
	doubtful map[*Speaker]bool
	voices   []*voice
	open     map[rawip.Place]*ear
	last     int32        // number of the ear that was opened last
	queue    *rawip.Queue // nil before the first instance listens
	readers  int          // how many goroutines are taking adverts from the kernel
}

// ear is an open socket.
type ear struct {
	number    int32
	reading   sync.Mutex // held while adverts are taken from listener and passed on
	listener  *rawip.Listener
	listening []*listening // by VRID
}

// listening is one instance at an ear.
type listening struct {
	ears  *Ears
	ear   *ear
	place rawip.Place
	vrid  uint8
	heard func(rawip.Datagram)
}

// NewEars returns the Ears of a host.
func NewEars() *Ears {
	return &Ears{changed: make(chan struct{}, 1), doubtful: map[*Speaker]bool{}, open: map[rawip.Place]*ear{}}
}

// Run keeps the connections of all speakers up until ctx ends.
func (e *Ears) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-e.changed:
		}
		e.mu.Lock()
		doubtful := e.doubtful
		e.doubtful = map[*Speaker]bool{}
		e.mu.Unlock()
		e.rejoin(doubtful)
		voices := checked{} // each speaker of this round was doubted before its voice is checked
		for s := range doubtful {
			if ctx.Err() != nil {
				return
			}
			s.tend(voices)
		}
	}
}

// rejoin renews the multicast memberships that the interfaces of these speakers have lost. It comes before any socket is opened
// anew, because that one's membership would hide the loss.
func (e *Ears) rejoin(speakers map[*Speaker]bool) {
	of, wanted := map[rawip.Membership][]*Speaker{}, map[rawip.Membership]bool{}
	for s := range speakers {
		if m, needs := s.membership(); needs {
			of[m], wanted[m] = append(of[m], s), true
		}
	}
	for m := range rawip.Lost(wanted) {
		if rawip.Rejoin(e.members(m)) != nil {
			continue // the interface is gone, as tend will find; the next look tries again
		}
		for _, s := range of[m] {
			s.Mended("interface " + s.Socket.Interface + " had left the multicast group of the adverts")
		}
	}
}

// members returns the sockets that need a membership.
func (e *Ears) members(m rawip.Membership) []*rawip.Listener {
	e.mu.Lock()
	defer e.mu.Unlock()
	var all []*rawip.Listener
	for place, at := range e.open {
		if its, _ := place.Membership(); its == m {
			all = append(all, at.listener)
		}
	}
	return all
}

// look makes Run look after a speaker.
func (e *Ears) look(s *Speaker) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.doubtful[s] = true
	wait.Wake(e.changed)
}

// listen makes heard get the adverts with this VRID that arrive at the place, until end is called. heard must not keep the
// payload.
func (e *Ears) listen(place rawip.Place, vrid uint8, heard func(rawip.Datagram)) (*listening, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	at := e.open[place]
	if at == nil {
		l, err := place.Listen(rawip.VRIDs{})
		if err != nil {
			return nil, err
		}
		e.last++
		at = &ear{number: e.last, listener: l}
		if err := e.await(at); err != nil {
			_ = l.Close() // report the first error
			return nil, err
		}
		e.open[place] = at
	}
	l := &listening{e, at, place, vrid, heard}
	at.listening = slices.Insert(slices.Clip(at.listening), first(at.listening, vrid), l) // a copy: read may be using the old slice
	if err := at.want(); err != nil {
		e.leave(l)
		return nil, err
	}
	return l, nil
}

// first returns the index of the first one that listens for this VRID or a higher one.
func first(all []*listening, vrid uint8) int {
	i, _ := slices.BinarySearchFunc(all, vrid, func(l *listening, vrid uint8) int { return cmp.Compare(l.vrid, vrid) })
	return i
}

// want makes the kernel pass the adverts of those that listen.
func (a *ear) want() error {
	var vrids rawip.VRIDs
	for _, l := range a.listening {
		vrids.Add(l.vrid)
	}
	return a.listener.Want(vrids)
}

// await makes attend wait for an ear, too. The caller holds the lock.
func (e *Ears) await(at *ear) error {
	if e.queue == nil {
		queue, err := rawip.NewQueue()
		if err != nil {
			return err
		}
		e.queue = queue
		go e.attend(queue)
	}
	return e.queue.Add(at.listener, at.number)
}

const (
	// With more instances than crowd on this host, adverts are collected for as long as pause: they would wake this process for
	// each of them.
	crowd = 16
	pause = 50 * time.Millisecond
	// most is how many adverts are read in a row at one place, so that a flood there does not keep others waiting. The kernel's
	// buffer has room for fewer.
	most = 4096
)

// attend passes on the adverts for as long as the process runs.
func (e *Ears) attend(queue *rawip.Queue) {
	for {
		arrived, err := queue.Wait()
		if err != nil {
			return // the queue is never closed, so this cannot happen
		}
		if e.readThose(func(at *ear) bool { return slices.Contains(arrived, at.number) }) > crowd {
			time.Sleep(pause)
		}
	}
}

// Read passes on all adverts that have arrived at this host. A backup that looks at its clock has to call it first: after a freeze
// adverts may still be in the kernel.
func (e *Ears) Read() { e.readThose(func(*ear) bool { return true }) }

// Idle reports whether all adverts that have arrived were passed on, so that Read would do nothing. It never blocks.
func (e *Ears) Idle() bool {
	if !e.mu.TryLock() {
		return false
	}
	defer e.mu.Unlock()
	return e.readers == 0 && (e.queue == nil || e.queue.Empty())
}

// readThose reads some ears, and returns how many instances listen at any.
func (e *Ears) readThose(wanted func(*ear) bool) (instances int) {
	chosen := make([]*ear, 0, 16)
	e.mu.Lock()
	for _, at := range e.open {
		instances += len(at.listening)
		if wanted(at) {
			chosen = append(chosen, at)
		}
	}
	e.mu.Unlock()
	for _, at := range chosen {
		e.read(at)
	}
	return instances
}

func (e *Ears) read(at *ear) {
	at.reading.Lock()
	defer at.reading.Unlock()
	e.mu.Lock()
	listening := at.listening
	e.readers++
	e.mu.Unlock()
	defer func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.readers--
	}()
	for range most {
		a, ok, _ := at.listener.Next() // after an error the next advert comes, or the socket is closed
		if !ok {
			return
		}
		for i := first(listening, a.VRID()); i < len(listening) && listening[i].vrid == a.VRID(); i++ {
			listening[i].heard(a)
		}
	}
}

// end stops listening. heard may be running, and is not called again afterwards.
func (l *listening) end() {
	l.ears.mu.Lock()
	defer l.ears.mu.Unlock()
	l.ears.leave(l)
	_ = l.ear.want() // if this fails, some adverts come for nothing
}

// leave removes an instance, and closes the socket after the last one. The caller holds the lock.
func (e *Ears) leave(l *listening) {
	var others []*listening
	for _, o := range l.ear.listening {
		if o != l {
			others = append(others, o)
		}
	}
	if l.ear.listening = others; others != nil {
		return
	}
	if e.open[l.place] == l.ear {
		delete(e.open, l.place)
	}
	_ = l.ear.listener.Close() // nothing in it is needed any more
}

package mesh

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node/loss"
)

const (
	// joinEvery is the time between two attempts to join a peer that is not alive. The attempts never end:
	// without them, two halves of a cluster that have declared each other dead would not find together again.
	joinEvery = time.Second

	// probeEvery is how often memberlist probes a peer, and how often it gossips. Its verdict matters only for a peer that sends
	// no reports: see noteAlive.
	probeEvery = 5 * time.Second

	// maxRecent is how many of the latest requests and answers can be sent to a peer again.
	maxRecent = 256

	// maxLetters is how many requests and answers that are too long for a packet may be in progress to one
	// peer: as many as the peer reads at the same time.
	maxLetters = maxStreamsEach
)

// Run binds, joins the peers and runs the mesh until ctx ends. Then it tells the others that this member
// leaves. It may be called once. It waits as long as the host does not have the address, and returns an error
// if it is not allowed to bind. After it has returned, none of its goroutines runs and no event is delivered.
func (m *Mesh) Run(ctx context.Context) error {
	if !m.running.CompareAndSwap(false, true) {
		return errors.New("internal error: the mesh was started twice")
	}
	// Sending and delivering go on after ctx has ended, to announce that this member leaves.
	late, stop := context.WithCancel(context.WithoutCancel(ctx))
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	failed := make(chan error, 1)
	if m.cfg.Port == nil {
		all.Go(func() { failed <- m.port.Run(late) })
	}
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		return nil
	case <-m.port.up:
	}

	next, err := boottime.NewTimer()
	if err != nil {
		return fmt.Errorf("mesh: %w", err)
	}
	defer next.Close()
	m.members = newTransport(m)
	if err := m.port.attach(m); err != nil {
		return err
	}
	defer m.port.detach(m)
	all.Go(func() { m.readLoop(late) }) // memberlist expects its packets to be read from the start
	list, err := memberlist.Create(m.tuned())
	if err != nil {
		return errors.Join(fmt.Errorf("cannot start the mesh's gossip library (memberlist): %w", err), m.members.Shutdown())
	}
	m.carrier.Store(list)
	m.start(list)
	var announcing sync.WaitGroup
	announcing.Go(func() { m.announceLoop(ctx, next) })
	all.Go(func() { m.linkLoop(late) })
	all.Go(func() { m.sendLoop(late) })
	all.Go(func() { m.deliverLoop(late) })
	<-ctx.Done()
	announcing.Wait() // otherwise its last report could be newer than the one which says that this member leaves
	m.leave(list)
	return nil
}

// start allows messages to be sent, and asks each peer how to prove them.
func (m *Mesh) start(list *memberlist.Memberlist) {
	peers := *m.peers.Load()
	m.mu.Lock()
	m.list, m.up = list, true
	m.mu.Unlock()
	m.cfg.Logger.Info("mesh is up", "address", m.cfg.Bind, "cluster", m.cfg.Cluster,
		"peers", len(peers), "encrypted", m.cfg.Keys.Seal != nil)
	m.meet(peers)
}

// tuned returns memberlist's configuration. It suits a cluster of few members, and sends few packets, because a
// silent member is noticed by its missing reports (see silentAfter) long before memberlist declares it dead.
//
// memberlist finds a dead peer as follows. It probes the peer after at most (members-1) x ProbeInterval, or
// nearly twice that when the order is shuffled. The probe fails after another ProbeInterval. Then the peer is
// suspect, and SuspicionMult x ProbeInterval later it is dead. A live peer behind a bad link learns about the
// suspicion by gossip and refutes it: the time of suspicion has three rounds of gossip, and each probe and each answer
// to one carries the message, too. A live peer that is declared dead all the same is joined again with its next report.
func (m *Mesh) tuned() *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.Name = m.cfg.Name
	c.Transport = m.members     // it encrypts, and distinguishes clusters
	c.EnableCompression = false // it saves nothing with messages of this size
	c.UDPBufferSize = maxPacket
	c.Logger = slog.NewLogLogger(m.cfg.Logger.Handler(), slog.LevelDebug)

	c.ProbeInterval = probeEvery
	c.ProbeTimeout = 300 * time.Millisecond // leaves the rest of the interval for the relayed and TCP probes
	c.IndirectChecks = 3
	c.SuspicionMult = 3
	c.SuspicionMaxTimeoutMult = 1 // do not wait until a third member suspects it, too
	c.AwarenessMaxMultiplier = 1  // otherwise an isolated member slows down and notices it last
	c.RetransmitMult = 16
	c.GossipInterval = probeEvery
	c.GossipToTheDeadTime = 30 * time.Second
	c.DeadNodeReclaimTime = time.Millisecond // a dead member's name may get another address: NotifyAlive checks it
	c.PushPullInterval = 30 * time.Second
	c.TCPTimeout = streamTimeout

	c.Delegate = m.shared
	d := (*delegate)(m)
	c.Events, c.Alive = d, d // our own messages do not use memberlist's gossip, which would delay them
	return c
}

// announceLoop sends the reports at each Interval and when a new one is published. It also joins missing peers
// and notices silent ones, to which it insists.
// next is not a timer of package time, because that would wake the process at the old time even after it was put off.
func (m *Mesh) announceLoop(ctx context.Context, next *boottime.Timer) {
	again := time.NewTimer(m.cfg.Interval)
	defer again.Stop()
	after := func(d time.Duration) { _ = next.Set(boottime.Now().Add(d)) } // it fails only when it is closed
	after(m.cfg.Interval)
	for {
		select {
		case <-again.C:
			m.insist(again)
			continue
		case <-ctx.Done():
			return
		case <-m.announce:
			after(m.cfg.Interval * 3 / 2) // a member that publishes at each Interval need not repeat its report in between
		case <-next.C:
			after(m.cfg.Interval)
		}
		for _, p := range *m.peers.Load() {
			m.hail(p)
		}
		m.sendReports(*m.peers.Load(), false)
		m.lookForSilence()
		for _, p := range *m.peers.Load() {
			m.join(p, joinEvery)
		}
		m.insist(again)
	}
}

// sendReports sends these peers this member's report, and those that it has recently heard from the other members
// themselves. It also sends to peers that are not alive: memberlist may be wrong.
func (m *Mesh) sendReports(peers []*peer, leaving bool) {
	now := boottime.Now()
	m.mu.Lock()
	reports := m.reports.fresh(now, relayIntervals*m.cfg.Interval)
	if own, ok := m.nextOwn(leaving); ok {
		reports = slices.Insert(reports, 0, own)
	}
	misses, wanted := m.misses(now), make([]names, len(peers))
	lists := make([][]uint64, len(peers))
	selective := m.selective()
	ownLists := m.series
	received := make([]baseID, len(peers))
	numbered := make([]loss.Head, len(peers))
	yours, known, busy := make([]*stamp, len(peers)), make([]knownLists, len(peers)), make([]bool, len(peers))
	for i, p := range peers {
		yours[i], known[i], busy[i], wanted[i] = m.reports.newest(p.Name), p.lists, p.busy(now), m.wanted(p, now)
		received[i] = p.bases.received.id
		lists[i] = m.reports.lists(p.Name)
		numbered[i] = m.losses.Next(now, p.Name)
	}
	m.mu.Unlock()

	encoded := encodeReports(reports)
	encoded.own = ownLists
	for i, p := range peers {
		head := outgoing{
			From: m.cfg.Name, Base: received[i], Yours: yours[i], Lists: lists[i], Misses: misses, Selective: selective, Bundles: true,
			Patches: len(lists[i]) > 0, Loss: numbered[i],
		}
		packets, streams := packReports(head, encoded.to(p.Name, wanted[i], known[i], busy[i]))
		also := m.detour(letter{to: p})
		if len(packets) > 0 {
			m.usedNumber(p)
		}
		for _, b := range packets {
			form, body := m.shorten(p, also, b)
			m.sendPacket(p, also, m.envelop(p, form, body))
		}
		if len(streams) > 0 {
			m.sendLong(p, also, streams, 1) // at most one: reports that wait for an unfinished stream would be outdated
		}
	}
}

// nextOwn returns this member's next report. The caller holds Mesh.mu.
func (m *Mesh) nextOwn(leaving bool) (passedOn, bool) {
	if m.own == nil || m.cfg.Lasts > 0 && boottime.Now().Sub(m.ownAt) > m.cfg.Lasts {
		return passedOn{}, false
	}
	m.seq++
	r := *m.own
	r.Seq = m.seq
	r.Incarnation = max(r.Incarnation, m.floor)
	r.Leaving = r.Leaving || leaving
	r.MeshKey = m.seal.keys.Load().fingerprint
	return r, true
}

// sendPacket sends an envelope by UDP.
func (m *Mesh) sendPacket(p *peer, also *addedPath, b []byte) {
	if err := m.transmit(p, also, b); err != nil {
		m.counts.unsent.Add(1)
		m.cfg.Logger.Debug("cannot send a UDP packet to a mesh peer", "peer", p.Name, "err", err)
	}
}

// transmit sends a packet by the configured path, and by an added one unless that is nil.
func (m *Mesh) transmit(p *peer, also *addedPath, packet []byte) error {
	if also != nil {
		also.link.send(packet, also.to)
	}
	return m.port.send(packet, p.to)
}

// sendLong sends a peer messages that are too long for a packet, in a goroutine of their own. It uses TCP, and also UDP while TCP may not
// reach the peer. If most transfers to the peer are in progress already, it drops the messages. A stream takes the added path instead of
// the configured one, unless that is nil.
func (m *Mesh) sendLong(p *peer, detour *addedPath, messages [][]byte, most int) {
	now := boottime.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	proof := m.book.Prove(p.Name, now) // made now, even if it arrives later
	inPieces := m.up && p.splitting < most && p.connecting.inDoubt(now) && m.startPieces(p, detour, proof, messages)
	if m.up && p.sending < most {
		p.sending++
		p.connecting.begin(now)
		m.work.Go(func() { m.sendStreams(p, detour, proof, messages) })
	} else if !inPieces {
		m.counts.unsent.Add(uint64(len(messages)))
	}
}

// sendStreams sends each message by a stream, and then ends the transfer that sendLong has begun.
func (m *Mesh) sendStreams(p *peer, instead *addedPath, proof fresh.Proof, messages [][]byte) {
	var refused time.Time
	for _, b := range messages {
		if err := m.writeStream(p, instead, m.seal.close(envelope{word, proof, b})); err != nil {
			refused = boottime.Now()
			m.counts.unsent.Add(1)
			m.cfg.Logger.Debug("cannot send a message to a mesh peer over TCP", "peer", p.Name, "err", err)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	p.sending--
	p.refused = refused
}

func (m *Mesh) writeStream(p *peer, instead *addedPath, b []byte) error {
	dial, to := m.port.dial, p.to
	if instead != nil {
		dial, to = instead.link.dial, instead.to
	}
	conn, err := dial(m.members.ctx, to, streamTimeout)
	m.connected(p, err)
	if err != nil {
		return err
	}
	defer context.AfterFunc(m.members.ctx, func() { _ = conn.Close() })()
	return errors.Join(writeEnvelope(conn, b), conn.Close())
}

// sendLoop sends what send has queued.
func (m *Mesh) sendLoop(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case l := <-m.unsent:
			m.dispatch(*l)
			for range len(m.unsent) { // only this loop takes letters
				m.dispatch(*<-m.unsent)
			}
			for _, p := range *m.peers.Load() {
				m.flush(p)
			}
		}
	}
}

func (m *Mesh) dispatch(l letter) {
	switch {
	case !m.has(l.to): // it was removed
	case l.msg.kind == 0: // from met
		m.sendAgain(l.to)
	default:
		m.post(l)
		l.to.recent = append(l.to.recent, l)
		l.to.recent = l.to.recent[max(0, len(l.to.recent)-maxRecent):]
	}
}

// sendAgain sends a peer the latest messages once more. The peer may have dropped them, because this member
// could not prove yet that they were new.
func (m *Mesh) sendAgain(to *peer) {
	for _, l := range to.recent {
		if boottime.Now().Sub(l.said) <= fresh.Limit {
			m.post(l)
		}
	}
	to.recent = nil
}

// deliverLoop delivers the events.
func (m *Mesh) deliverLoop(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case e := <-m.events:
			m.cfg.Deliver(e)
		}
	}
}

// join makes memberlist join a peer in the background, if the peer is not alive and the last attempt was at
// least a pause ago.
func (m *Mesh) join(p *peer, pause time.Duration) {
	now := boottime.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.list == nil || !m.has(p) || m.listed(p) || p.joining || now.Sub(p.joined) < pause || m.joinsEnough(p, now) {
		return
	}
	p.joining, p.joined = true, now
	list := m.list
	m.work.Go(func() {
		_, err := list.Join([]string{p.to.String()})
		m.mu.Lock()
		p.joining = false
		if err != nil {
			p.failures++
		}
		tell := err != nil && p.failures == 2 && m.list != nil // after the first failure the peer may just be starting
		m.mu.Unlock()
		if tell {
			m.cfg.Logger.Info("cannot connect to a mesh peer; retrying",
				"peer", p.Name, "err", joinError(err))
		}
	})
}

// joinError returns the cause from memberlist's error, which is a list on several lines.
func joinError(err error) string {
	text := strings.TrimSpace(err.Error())
	if i := strings.LastIndex(text, "* "); i >= 0 {
		text = text[i+2:]
	}
	return strings.Join(strings.Fields(text), " ")
}

// leave tells the others that this member leaves, first by a report and then through memberlist, and shuts
// memberlist down.
func (m *Mesh) leave(list *memberlist.Memberlist) {
	m.mu.Lock()
	m.list = nil // no peer is joined any more
	m.mu.Unlock()
	m.sendReports(*m.peers.Load(), true)
	_ = list.Leave(time.Nanosecond) // it does not wait for the next round of gossip: a ping carries the message, too
	var pings sync.WaitGroup
	for _, p := range m.Members() {
		if p.Alive {
			to := net.UDPAddrFromAddrPort(netip.AddrPortFrom(p.Addr, m.cfg.Bind.Port()))
			pings.Go(func() {
				rest := time.After(leaveTimeout) // for the last requests and answers
				_, _ = list.Ping(p.Name, to)     // a peer that misses it will notice by itself
				<-rest
			})
		}
	}
	pings.Wait()
	m.sendReports(*m.peers.Load(), true) // again, because a packet may have been lost
	m.mu.Lock()
	m.up = false
	m.mu.Unlock()
	hurry := time.AfterFunc(leaveTimeout, m.members.stop)
	m.work.Wait()
	hurry.Stop()
	_ = list.Shutdown() // it ends the transport, which returns no error
}

// delegate has the methods that memberlist calls.
type delegate Mesh

// NotifyAlive accepts only configured members at their configured addresses. A peer with another configuration
// may announce others by gossip.
func (d *delegate) NotifyAlive(n *memberlist.Node) error {
	m := (*Mesh)(d)
	want := m.cfg.Bind.Addr()
	if n.Name != m.cfg.Name {
		p := m.peer(n.Name)
		if p == nil {
			m.stranger(cutText(n.Name, maxName))
			return errors.New("the host is not a configured member of the cluster")
		}
		want = p.Addr
	}
	if !n.Addr.Equal(want.AsSlice()) || n.Port != m.cfg.Bind.Port() {
		m.counts.stranger.Add(1)
		m.often.Warn("a mesh member's address differs from the one in this host's cluster block; "+
			"the block must be the same on all members", "member", n.Name, "here", want, "address", n.Address())
		return fmt.Errorf("the cluster block expects this member at address %s, port %d", want, m.cfg.Bind.Port())
	}
	return nil
}

// NotifyJoin says that a member is alive.
func (d *delegate) NotifyJoin(n *memberlist.Node) {
	addr, _ := netip.AddrFromSlice(n.Addr)
	(*Mesh)(d).changed(n.Name, addr.Unmap())
}

// NotifyLeave says that a member is dead or has left.
func (d *delegate) NotifyLeave(n *memberlist.Node) { (*Mesh)(d).changed(n.Name, netip.Addr{}) }

// NotifyUpdate does nothing: there is no metadata.
func (d *delegate) NotifyUpdate(*memberlist.Node) {}

// changed notes the address of a member that memberlist considers alive; an invalid address means that it is
// dead. memberlist holds its own lock during the call.
func (m *Mesh) changed(name string, addr netip.Addr) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if addr.IsValid() {
		m.view[name] = addr
	} else {
		delete(m.view, name)
	}
	if p := m.peer(name); p != nil { // nil: this member itself, or a removed one
		m.noteAlive(p) // it stays dead if it is silent: memberlist may have this from a third member, or from an old stream
	}
}

var (
	_ memberlist.EventDelegate = (*delegate)(nil)
	_ memberlist.AliveDelegate = (*delegate)(nil)
)

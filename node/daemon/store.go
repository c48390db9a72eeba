package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/durable"
	"github.com/solovip/solovip/internal/format"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/permission"
)

// store keeps what has to survive a crash, such as the incarnation and the highest token of each claim. A change
// counts only when it is on disk.
type store struct {
	path   string
	before uint64    // the incarnation found on disk at the start
	opened time.Time // the start of this run

	format1 bool // see stored.ofFormat1

	// disk is held while the file is written, and locked before mu. Readers lock only mu, so they never wait for
	// the disk.
	disk sync.Mutex
	mu   sync.Mutex // guards data
	data stored
}

// owner says whose state a file has. Disks are copied, and machines move to other clusters: what another member has promised,
// or this one in another cluster, says nothing about this one.
type owner struct {
	Cluster string `json:"cluster,omitempty"` // empty: none
	Node    string `json:"node,omitempty"`
	// Key distinguishes clusters of the same name: see recordsID.
	Key string `json:"key,omitempty"`
}

// ownerOn returns the owner of the state of a node on a host with these addresses. It is not known while the host lacks its
// address, as when DHCP is late, or the key cannot be read. Then the start fails, and the state has to stay as it is.
func ownerOn(cfg *config.Config, host []netip.Addr) owner {
	if cfg.Cluster == nil {
		return owner{}
	}
	self, _, member := cfg.Cluster.Host(host)
	key, err := recordsID(cfg.Cluster)
	if !member || err != nil {
		return owner{}
	}
	return owner{Cluster: cfg.Cluster.Name, Node: self.Name, Key: key}
}

// copied says why the data belongs to another node; empty: it does not. Files of earlier versions name no owner.
func (o owner) copied(data stored) string {
	if data.Cluster != "" && o.Cluster != "" && data.Node != "" && data.Node != o.Node {
		return fmt.Sprintf("it is of %s, and this is %s: the disk is a copy, or the node was renamed", data.Node, o.Node)
	}
	return ""
}

// moved says that this node has moved to another cluster since the data was written; empty: it has not.
func (o owner) moved(data stored) string {
	switch {
	case data.Cluster == "" || o.Cluster == "":
		return ""
	case data.Cluster != o.Cluster:
		return fmt.Sprintf("from %s to %s", data.Cluster, o.Cluster)
	case data.Key != "" && data.Key != o.Key:
		return "to a cluster of the same name that has another mesh key"
	}
	return ""
}

// inAnotherCluster returns what is left of the data when the node has moved to another cluster. What the members there have agreed
// on says nothing here, and might seem newer than what the members here have. But promises that were made there still bind this
// node, and tokens have to grow, because storage may check them.
func (s stored) inAnotherCluster() stored {
	return stored{Incarnation: s.Incarnation, Tokens: s.Tokens, Bound: s.Bound, Left: s.Left, Owed: s.Owed, Standby: s.Standby}
}

type stored struct {
	owner
	Incarnation uint64                   `json:"incarnation"`
	Tokens      map[string]arbiter.Token `json:"tokens"`
	// Bound is how long a promise may bind the next start.
	permission.Bound
	// Enrolled is the list of the cluster's members, as far as it has been agreed on.
	Enrolled permission.Enrolled `json:"members"`
	// Left is set if the node stopped while the witness was silent, and so left a promise behind.
	Left bool `json:"left,omitempty"`
	// Owed are the nodes that may rely on that promise.
	Owed []permission.Debt `json:"owed,omitempty"`
	// Witness is the id of the last etcd cluster that was the witness.
	Witness uint64 `json:"witness,omitempty"`
	// Beat is approximately how many renewals by this node that etcd cluster has seen.
	Beat uint64 `json:"beat,omitempty"`
	// Standby is set while an operator has the node in standby.
	Standby bool `json:"standby,omitempty"`
}

// startsApart is the least difference between the incarnations of two starts. It is larger than the number of
// requests in one run.
const startsApart = 1 << 32

// lostWitness stands for the previous witness when its id is lost. No etcd cluster has this id, so the present one
// counts only once the other nodes see it, too.
const lostWitness = ^uint64(0)

// openStore reads the store and begins a new incarnation. A store that cannot be written, for example on a full
// disk, is still used: no token can be stored, so nothing can be taken, but the node can release, vote and report.
//
// A store that is damaged or of another node is set aside, and the worst is assumed about what it contained: this node may have
// left a promise behind, and another etcd may have been the witness.
func openStore(dir string, self owner, log *slog.Logger) *store {
	s := &store{path: filepath.Join(dir, "node.json"), opened: time.Now()}
	var err error
	s.data, err = within(diskAnswers, func() (stored, error) { return readStored(s.path) })
	if why := self.copied(s.data); err == nil && why != "" {
		err, s.data = errors.New(why), stored{}
	}
	if how := self.moved(s.data); err == nil && how != "" {
		log.Info("this node has moved to another cluster: it follows the list of members there", "moved", how)
		s.data = s.data.inAnotherCluster()
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		if !errors.Is(err, errNoAnswer) && !format.Refused(err) {
			aside, asideErr := durable.SetAside(s.path)
			err = errors.Join(fmt.Errorf("kept as %s: %w", cmp.Or(aside, s.path), err), asideErr)
		}
		log.Error("the node's state cannot be used: it counts as lost. In a cluster this node takes nothing until every other node has answered it; whether it was in standby is forgotten", "err", err)
		s.data.Left, s.data.Witness, s.data.Standby, s.data.Bound = true, lostWitness, false, permission.Bound{Longest: permission.LostBind}
	}
	s.before, s.format1 = s.data.Incarnation, err == nil && s.data.ofFormat1()
	if self.Cluster != "" { // else it may return to its cluster
		s.data.owner = self
	}
	s.data.Begin(s.before == 0)
	if s.data.Tokens == nil {
		s.data.Tokens = map[string]arbiter.Token{}
	}
	// The wall clock may have been set back since the last start, but the incarnation must grow, and so must the
	// numbers that count up from it while the daemon runs.
	s.data.Incarnation = max(s.data.Incarnation+startsApart, uint64(time.Now().UnixNano()))
	_, err = within(diskAnswers, func() (struct{}, error) {
		return struct{}{}, errors.Join(os.MkdirAll(dir, 0o750), s.change(func(*stored) {}))
	})
	if err != nil {
		log.Error("in a cluster this node takes nothing until its state can be stored: free the disk, or mend the state directory", "err", err)
	}
	return s
}

// lacksCluster returns an error if the cluster block may be in a file that could not be read. The node would take addresses without
// permission, while the members of its cluster believe that nobody does.
func (s *store) lacksCluster(cfg *config.Config) error {
	if cfg.Cluster != nil || cfg.Missing == "" || s.data.Cluster == "" {
		return nil
	}
	return fmt.Errorf("this node belongs to the cluster %s, and there is no cluster block: it may be in the file that is missing (%s): restore that file, or remove the include",
		s.data.Cluster, cfg.Missing)
}

// readStored reads the file. It may return a part of the data together with an error.
func readStored(path string) (data stored, err error) {
	if err := durable.ReadJSON(path, &data); err != nil {
		return data, err
	}
	if data.Incarnation == 0 {
		return data, errors.New("it has no incarnation")
	}
	return data, nil
}

// diskAnswers is how long a disk may take at the start. It is shorter than the guardian's timeout for a start.
const diskAnswers = 1500 * time.Millisecond

// errNoAnswer is returned when a disk does not answer in time.
var errNoAnswer = errors.New("the disk does not answer")

// within calls do, which uses a disk, and returns errNoAnswer if that takes longer than limit.
func within[T any](limit time.Duration, do func() (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	go func() {
		value, err := do()
		done <- result{value, err}
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case <-time.After(limit):
		var none T
		return none, errNoAnswer
	}
}

// storedCluster returns the cluster that the store in dir belongs to; empty if there is no store or it names none.
func storedCluster(dir string) string {
	data, err := readStored(filepath.Join(dir, "node.json"))
	if err != nil {
		return ""
	}
	return data.Cluster
}

// restored returns the state that a node starts with.
func (s *store) restored() node.Restored {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.data
	return node.Restored{
		Incarnation: d.Incarnation, Before: s.before, Lost: d.Lost, Beat: d.Beat, Enrolled: d.Enrolled, Tokens: maps.Clone(d.Tokens), Bind: d.Next(), Left: d.Left, Owed: slices.Clone(d.Owed), Trusted: d.Witness, Standby: d.Standby,
	}
}

// token returns the claim's highest token that is stored or is being stored.
func (s *store) token(claim string) arbiter.Token {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.data.Tokens[claim]
}

// change makes a change and returns when it is on disk.
func (s *store) change(do func(*stored)) error {
	s.disk.Lock()
	defer s.disk.Unlock()
	s.mu.Lock()
	do(&s.data)
	s.data.Pass(time.Since(s.opened))
	data := s.data // its maps change only while disk is held
	s.mu.Unlock()
	// After a crash there is either the old file or the new one.
	if err := durable.WriteJSON(s.path, data, 0o640); err != nil {
		return fmt.Errorf("write the node's state: %w", err)
	}
	return nil
}

// How often writing is tested: rarely while it works, to spare the disk. A disk that takes longer than
// slowDisk is too slow for a take: the permission would end before the token is stored.
const (
	tryEvery      = 30 * time.Second
	tryAgainEvery = 2 * time.Second
	slowDisk      = 3 * time.Second
)

// try writes the store unchanged. That also restores a file that somebody has deleted.
func (s *store) try() error { return s.change(func(*stored) {}) }

// watchStorage tells the node regularly whether everything that a take writes can be written: the token and the run
// state.
func (d *daemon) watchStorage() {
	try := func() error { return cmp.Or(d.store.try(), keepRoom(d.opt.RunDir)) }
	if d.settings.Node.Mode == arbiter.ModeVRRP { // it needs no token, so the state directory may fail
		try = func() error { return keepRoom(d.opt.RunDir) }
		d.work.Go(func() error { watch(d.workCtx, d.store.try, func(error) {}); return nil })
	}
	d.work.Go(func() error {
		watch(d.workCtx, try, func(err error) { d.post(node.StoreTried{Err: err}) })
		return nil
	})
}

// watch calls try regularly and passes the result to say, so that a failure is known before anything has to be
// written.
func watch(ctx context.Context, try func() error, say func(error)) {
	for {
		done := make(chan error, 1)
		go func() { done <- try() }()
		var err error
		select {
		case err = <-done:
		case <-time.After(slowDisk):
			say(errNoAnswer)
			select {
			case err = <-done:
			case <-ctx.Done():
				return
			}
		}
		say(err)
		wait := tryEvery
		if err != nil {
			wait = tryAgainEvery
		}
		if !pause(ctx, wait) {
			return
		}
	}
}

// setToken stores tokens, unless higher ones are stored already, and for how long a promise may bind the next start.
func (s *store) setToken(all ...permission.StoreToken) error {
	return s.change(func(d *stored) {
		for _, a := range all {
			d.Tokens[a.Claim] = max(d.Tokens[a.Claim], a.Token)
			d.Promise(a.Bind)
		}
	})
}

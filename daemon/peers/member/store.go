package member

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor/restart"
	"github.com/solovip/solovip/internal/disk/durable"
	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/permission"
)

// Store keeps what has to survive a crash, such as the highest fencing token of each claim, and the incarnation. The incarnation is a
// number that grows with each start of the daemon, so that other members can tell its runs apart. A change counts only when it is on disk.
type Store struct {
	file   durable.Twin[Stored] // written only while the mutex disk is locked
	before uint64               // the incarnation that was on disk at the start
	opened time.Time            // when this daemon opened the store

	format1 bool // see Stored.ofFormat1

	// disk is locked while the file is written. A writer locks it before mu. Readers lock only mu, so they never wait for a write.
	disk sync.Mutex
	mu   sync.Mutex // guards data
	data Stored
}

// Owner identifies the member to which a state file belongs. Disks get cloned, and machines move to other clusters. The votes that a
// different member has stored, or that this one has stored in a different cluster, must not be mistaken for current votes of this member.
type Owner struct {
	Cluster string `json:"cluster,omitempty"` // empty if there is none
	Node    string `json:"node,omitempty"`
	// Key distinguishes clusters of the same name: see RecordsID.
	Key string `json:"key,omitempty"`
}

// OwnerOn returns the Owner for a node on a host with these addresses. It returns the zero Owner if the host lacks its address, for example
// because DHCP is late, or if the key cannot be read. The start then fails, and must leave the stored state as it is.
func OwnerOn(cfg *config.Config, host []netip.Addr) Owner {
	if cfg.Cluster == nil {
		return Owner{}
	}
	self, _, member := cfg.Cluster.Host(host)
	key, err := RecordsID(cfg.Cluster)
	if !member || err != nil {
		return Owner{}
	}
	return Owner{Cluster: cfg.Cluster.Name, Node: self.Name, Key: key}
}

// copied returns an explanation if the data belongs to a different node, and "" otherwise. Files of earlier versions name no owner.
func (o Owner) copied(data Stored) string {
	if data.Cluster != "" && o.Cluster != "" && data.Node != "" && data.Node != o.Node {
		return fmt.Sprintf("the state file belongs to %s, but this host is %s: the disk is a copy, "+
			"or the node was renamed", data.Node, o.Node)
	}
	return ""
}

// moved describes the move if this node has changed clusters since the data was written, and returns "" otherwise.
func (o Owner) moved(data Stored) string {
	switch {
	case data.Cluster == "" || o.Cluster == "":
		return ""
	case data.Cluster != o.Cluster:
		return fmt.Sprintf("from %s to %s", data.Cluster, o.Cluster)
	case data.Key != "" && data.Key != o.Key:
		return "to a cluster with the same name but a different mesh key"
	}
	return ""
}

// inAnotherCluster returns the part of the data that stays valid when the node has moved to a different cluster. What the old cluster's
// members have agreed on is dropped, because it might look newer than what the new cluster has. But votes that were given there still bind
// this node, and fencing tokens have to keep growing, because storage may check them.
func (s Stored) inAnotherCluster() Stored {
	return Stored{Disk: restart.Disk{Incarnation: s.Incarnation, Tokens: s.Tokens, Bound: s.Bound, Left: s.Left, Owed: s.Owed, Parting: s.Parting, Standby: s.Standby, Runs: s.Runs}}
}

// Stored is the content of the file node.json.
type Stored struct {
	Owner
	restart.Disk
}

// lostWitness replaces the ID of the previous witness when that ID is lost. No etcd cluster has this ID, so the current witness looks like
// a new one, and is trusted only once the other nodes see it too.
const lostWitness = ^uint64(0)

// OpenStore reads the store and begins a new incarnation. A store that cannot be written, for example on a read-only disk, is still used.
// The node then cannot take a claim, because it cannot store a fencing token, but it can still release claims, vote and report.
//
// A file that is damaged or belongs to a different node is set aside, and the worst is assumed about its contents: this node may have given
// a vote that still binds it, and a different etcd may have been the witness.
func OpenStore(dir string, self Owner, log *slog.Logger) *Store {
	path := filepath.Join(dir, "node.json")
	s := &Store{file: durable.Twin[Stored]{Path: path, Mode: 0o640}, opened: time.Now()}
	var err error
	s.data, err = background.Within(background.DiskAnswers, func() (Stored, error) { return ReadStored(path) })
	if why := self.copied(s.data); err == nil && why != "" {
		err, s.data = errors.New(why), Stored{}
	}
	if how := self.moved(s.data); err == nil && how != "" {
		log.Info("this node has moved to a different cluster, and now uses that cluster's member list", "moved", how)
		s.data = s.data.inAnotherCluster()
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		if !errors.Is(err, background.ErrNoAnswer) && !format.Refused(err) {
			aside, asideErr := durable.SetAside(path)
			err = errors.Join(fmt.Errorf("the unusable state file was kept as %s: %w", cmp.Or(aside, path), err), asideErr)
		}
		log.Error("this node's state file cannot be used, so its saved state is lost, including any standby mode. "+
			"If this node is in a cluster, it takes no VIP until every other node has answered", "err", err)
		s.data.Left, s.data.Witness, s.data.Standby, s.data.Bound = true, lostWitness, false, permission.Bound{Longest: permission.LostBind}
		s.data.Parting = arbiter.PartingVote{}
	}
	s.format1 = err == nil && s.data.ofFormat1()
	if self.Cluster != "" { // otherwise the old owner is kept, because the node may return to its cluster
		s.data.Owner = self
	}
	s.before = s.data.Start(uint64(time.Now().UnixNano()))
	_, err = background.Within(background.DiskAnswers, func() (struct{}, error) {
		return struct{}{}, errors.Join(os.MkdirAll(dir, 0o750), s.Change(func(*Stored) {}))
	})
	if err != nil {
		log.Error("this node's state file cannot be written: free some disk space, or repair the state directory. "+
			"If this node is in a cluster, it takes no VIP until the file can be written", "err", err)
	}
	return s
}

// LacksCluster returns an error if this node has been in a cluster, and its cluster block may be in an included file that is missing.
// Without the block the node would take VIPs without permission, and the other members would not know.
func (s *Store) LacksCluster(cfg *config.Config) error {
	if cfg.Cluster != nil || cfg.Missing == "" || s.data.Cluster == "" {
		return nil
	}
	return fmt.Errorf("this node belongs to the cluster %s, but the configuration has no cluster block. "+
		"The block may be in an included file that is missing (%s): restore that file, or remove the include",
		s.data.Cluster, cfg.Missing)
}

// ReadStored reads the file. It may return a part of the data together with an error.
func ReadStored(path string) (data Stored, err error) {
	if err := durable.ReadJSON(path, &data); err != nil {
		return data, err
	}
	if data.Incarnation == 0 {
		return data, errors.New("the state file is incomplete: the field incarnation, which counts solovip's starts, is missing or 0")
	}
	return data, nil
}

// StoredCluster returns the cluster that the store in dir belongs to; empty if there is no store or it names none.
func StoredCluster(dir string) string {
	data, err := ReadStored(filepath.Join(dir, "node.json"))
	if err != nil {
		return ""
	}
	return data.Cluster
}

// Restored returns the state that a node starts with.
func (s *Store) Restored() node.Restored {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.data.Restored(s.before)
}

// Token returns the claim's highest fencing token that is stored or is being stored.
func (s *Store) Token(claim string) arbiter.Token {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.data.Tokens[claim]
}

// Change makes a change and returns when it is on disk.
func (s *Store) Change(do func(*Stored)) error {
	s.disk.Lock()
	defer s.disk.Unlock()
	s.mu.Lock()
	do(&s.data)
	s.data.Pass(time.Since(s.opened))
	data := s.data // a shallow copy is enough, because the maps change only while s.disk is locked
	s.mu.Unlock()
	// After a crash there is either the old file or the new one.
	if err := s.file.WriteJSON(data); err != nil {
		return fmt.Errorf("cannot write the node's state: %w", err)
	}
	return nil
}

// SetToken stores fencing tokens, unless higher ones are already stored. It also stores how long a vote may bind this node after a restart.
func (s *Store) SetToken(all ...permission.StoreToken) error {
	return s.Change(func(d *Stored) {
		for _, a := range all {
			d.Keep(node.StoreToken(a))
		}
	})
}

// Try writes the store unchanged. That also restores a file that somebody has deleted.
func (s *Store) Try() error { return s.Change(func(*Stored) {}) }

package witness

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/succession"
	"github.com/solovip/solovip/internal/disk/format"
)

// NodeRecord is what a node stores at the witness about itself. Only the node itself writes it, except for Taken.
type NodeRecord struct {
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"` // grows with each start of the daemon
	Beat        uint64 `json:"beat"`        // grows with each renewal
	HoldMS      int64  `json:"hold_ms"`     // how long this renewal permits the node to serve
	LateMS      int64  `json:"late_ms"`     // how late the node may stop after that
	Taken       uint64 `json:"taken"`       // grows when another node takes a claim from this one
	// Epoch is that of the list of members that the node uses and has on its disk.
	Epoch uint64 `json:"epoch,omitempty"`
	// OutlastMS is how long the node would wait for others after a restart, even if the store has lost their records by then.
	OutlastMS int64 `json:"outlast_ms,omitempty"`
	// Runs says who last ran the guarded services, as far as the node has that on its disk.
	Runs succession.List `json:"runs,omitempty"`
}

// ClaimRecord is what the witness stores about a claim.
type ClaimRecord struct {
	Claim       string        `json:"claim"`
	Holder      string        `json:"holder"`                // the present or last holder
	Incarnation uint64        `json:"incarnation,omitempty"` // of the holder when it took the claim
	Token       arbiter.Token `json:"token"`
	Released    bool          `json:"released,omitempty"` // a tombstone: the holder has let go and verified that
	To          string        `json:"to,omitempty"`       // with Released: the claim was released in favour of this node; empty: of any node
	// GuardMS is how long the holder's guarded services take to stop at most.
	GuardMS int64 `json:"guard_ms,omitempty"`
	// Has lists the addresses and guarded services that the holder has by the claim, separated by spaces. They
	// show when claims of different names contain the same. Empty: unknown.
	Has string `json:"has,omitempty"`
	// Unsettled, with Released: the claim had been taken from a holder that had not released it, and guarded
	// services of that holder may still be stopping.
	Unsettled bool `json:"unsettled,omitempty"`
}

// Versioned is a record with the revision in which it was last changed. Version 0 means that there is no such
// record; Record is empty then.
type Versioned[R any] struct {
	Version int64
	Record  R
}

// Observation is what one answer of the witness shows.
type Observation struct {
	ClusterID uint64 // of the etcd cluster: another ID means another witness
	FormerID  uint64 // the ID that the same witness had in format 1, once its records are migrated; else 0
	Revision  int64  // of the store when it answered
	// Term is etcd's raft term. It changes with each restart of the witness on the same disk, and with each new
	// leader. 0: not known.
	Term    uint64
	Members Versioned[arbiter.Members] // the list of members
	Nodes   map[string]Versioned[NodeRecord]
	Claims  map[string]Versioned[ClaimRecord] // nobody may change it: observations that show the same claims may share it
	// Complete says that records which are not listed do not exist.
	Complete bool
}

// Swap is one transaction. If all records named in the If fields still have the given versions, it writes
// Members, Nodes and Claims; otherwise it writes nothing. The answer has all records in both cases.
type Swap struct {
	IfMembers *int64 // nil: any version
	IfNodes   map[string]int64
	IfClaims  map[string]int64
	Members   *arbiter.Members // nil: not written
	Nodes     []NodeRecord
	Claims    []ClaimRecord
	Format    format.Version // of what is written: the newest that all members understand; 0: format 2
}

// Writes reports whether the Swap writes anything. An empty Swap only reads.
func (s Swap) Writes() bool { return s.Members != nil || len(s.Nodes)+len(s.Claims) > 0 }

// maxOperations is etcd's default for --max-txn-ops. It limits the conditions of a transaction, and its writes and reads.
const maxOperations = 128

// full reports whether another claim might take the Swap beyond maxOperations. No record is written without a condition. A claim may bring
// the record of its former holder, and the list of members and the final read need room, too.
func (s Swap) full() bool { return len(s.IfNodes)+len(s.IfClaims)+4 > maxOperations }

// Outcome is the answer to a Swap.
type Outcome struct {
	Done bool // the conditions were true, and the records are written
	Observation
}

// Wait returns how long a candidate must see r unchanged: as long as its writer may serve according to r, but
// at least the candidate's own wait.
func (r NodeRecord) Wait(own time.Duration) time.Duration {
	return max(own, WaitFor(time.Duration(r.HoldMS)*time.Millisecond, time.Duration(r.LateMS)*time.Millisecond))
}

// maxServe limits the times in a record, so that a corrupt one cannot lock a claim for years. The slowest VRRP,
// 100 adverts of 255 s, needs seven hours.
const maxServe = 24 * time.Hour

// maxToken limits the token in a record: each holding adds one, and some room has to be left.
const maxToken = 1 << 62

// Keys of the records below the cluster's prefix.
const (
	nodeKey  = "nodes/"
	claimKey = "claims/"
	// MembersKey is the key of the list of members below Prefix.
	MembersKey = "members"
	// MigratedKey, below Prefix, says that the cluster comes from format 1, and that all its records were migrated.
	MigratedKey = "migrated"
)

// Prefix returns the key prefix of a cluster's records. The ID distinguishes clusters of the same name: see
// etcd.ID. It is empty if the cluster has no key; then only the name counts.
func Prefix(cluster, id string) string {
	if id != "" {
		cluster += ":" + id // no name has a colon
	}
	return "/solovip/" + cluster + "/"
}

// CommonNames returns the common names that a node's certificate may have. The longer one is for a node whose
// name occurs in several clusters on one etcd.
func CommonNames(node, cluster string) []string { return []string{node, node + "." + cluster} }

// HasDomain reports whether a common name is a node's name in a domain of two labels or more, as n1.example.com. One label would
// be the name of a cluster.
func HasDomain(commonName, node string) bool {
	domain, is := strings.CutPrefix(strings.ToLower(commonName), strings.ToLower(node)+".")
	return is && strings.Contains(strings.Trim(domain, "."), ".")
}

// NodeKey returns the key of a node's record below Prefix.
func NodeKey(node string) string { return nodeKey + node }

// ClaimKey returns the key of a claim's record below Prefix.
func ClaimKey(claim string) string { return claimKey + claim }

// Add puts the record with the given key (below Prefix) and value into the observation. It ignores unknown
// keys: they may belong to a newer solovip. If the value does not parse, it returns an error that names the
// key, and the observation stays as it is.
func (o *Observation) Add(key string, value []byte, version int64) error {
	if err := format.Check(value); err != nil && (key == MembersKey || strings.HasPrefix(key, nodeKey) || strings.HasPrefix(key, claimKey)) {
		return fmt.Errorf("cannot read record %s: %w", key, err)
	}
	switch {
	case key == MembersKey:
		var m arbiter.Members
		err := json.Unmarshal(value, &m)
		if err == nil {
			err = m.Check()
		}
		if err != nil {
			return fmt.Errorf("record %s is not a valid list of members: %w: delete the record, and the nodes will write it again",
				key, err)
		}
		o.Members = Versioned[arbiter.Members]{version, m}
	case strings.HasPrefix(key, nodeKey):
		var r NodeRecord
		if err := decode(key, key[len(nodeKey):], value, &r, func() string { return r.Node }); err != nil {
			return err
		}
		if most := maxServe.Milliseconds(); r.HoldMS < 0 || r.HoldMS > most || r.LateMS < 0 || r.LateMS > most {
			return fmt.Errorf("record %s: hold_ms (%d) and late_ms (%d) must be between 0 and one day: "+
				"stop the node that wrote the record, then delete the record", key, r.HoldMS, r.LateMS)
		}
		if o.Nodes == nil {
			o.Nodes = map[string]Versioned[NodeRecord]{}
		}
		o.Nodes[r.Node] = Versioned[NodeRecord]{version, r}
	case strings.HasPrefix(key, claimKey):
		var r ClaimRecord
		if err := decode(key, key[len(claimKey):], value, &r, func() string { return r.Claim }); err != nil {
			return err
		}
		if most := maxServe.Milliseconds(); r.GuardMS < 0 || r.GuardMS > most {
			return fmt.Errorf("record %s: guard_ms (%d) must be between 0 and one day: stop the node that wrote the record, "+
				"then delete the record", key, r.GuardMS)
		}
		if r.Token > maxToken {
			return fmt.Errorf("record %s: fencing token %d is impossibly high: delete the record once all nodes are stopped", key, r.Token)
		}
		if o.Claims == nil {
			o.Claims = map[string]Versioned[ClaimRecord]{}
		}
		o.Claims[r.Claim] = Versioned[ClaimRecord]{version, r}
	}
	return nil
}

func decode(key, name string, value []byte, into any, named func() string) error {
	if err := json.Unmarshal(value, into); err != nil {
		return fmt.Errorf("record %s was not written by solovip: %w: if another program uses these etcd keys, "+
			"choose a different cluster name", key, err)
	}
	if named() != name {
		return fmt.Errorf("record %s contains the name %q, which does not match its key (was it copied by hand?): stop all nodes, "+
			"then delete the record", key, named())
	}
	return nil
}

// Encode returns the value that is stored for a record, or for the list of members.
func Encode(record any) []byte {
	b, err := json.Marshal(record)
	if err != nil {
		// These types hold nothing that JSON cannot express.
		panic("internal error: cannot encode a record for the witness: " + err.Error())
	}
	return b
}

package mesh

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/mesh/fresh"
)

// table has the latest reports of the other members. It holds only configured members, so its size is limited.
type table struct {
	origins map[string]*origin
}

// origin has the latest reports of one member.
type origin struct {
	// newest is the stamp of the newest report by each path; "" is the direct path.
	newest map[string]stamp

	// direct is the newest report that came directly, and directly says how. Only direct reports are passed on:
	// "via w1" means that w1 hears the origin itself.
	direct   arbiter.Report
	directly hearing

	// claims is the long list that came last by any path, and list its number; 0: there was none.
	claims []arbiter.ClaimReport
	list   uint64
}

// hearing says when a report arrived, the instant after which it was made, its stamp, and the number of its claims.
type hearing struct {
	at, said time.Time
	made     fresh.Stamp
	list     uint64
}

func newTable() *table {
	return &table{origins: make(map[string]*origin)}
}

// see stores a report that came by a path; an empty via means directly. It reports whether the report is new by
// that path.
func (t *table) see(r arbiter.Report, via string, h hearing) bool {
	o := t.origins[r.Node]
	if o == nil {
		o = &origin{newest: make(map[string]stamp)}
		t.origins[r.Node] = o
	}
	s := stampOf(r)
	if last, known := o.newest[via]; known && !s.newer(last) {
		return false
	}
	if direct, known := o.newest[""]; via != "" && known && direct.newer(s) {
		return false // a newer one came from the origin itself
	}
	o.newest[via] = s
	if h.list != 0 {
		o.claims, o.list = r.Claims, h.list
	}
	if via == "" {
		o.direct, o.directly = r, h
	}
	return true
}

// fresh returns the reports that came directly in the last age, sorted by the name of their origin.
func (t *table) fresh(now time.Time, age time.Duration) []passedOn {
	var reports []passedOn
	for _, o := range t.origins {
		if h := o.directly; !h.at.IsZero() && now.Sub(h.at) <= age && now.Sub(h.said) <= fresh.Limit {
			reports = append(reports, passedOn{Report: o.direct, Made: h.made, Age: fresh.Age(h.said, now), List: h.list})
		}
	}
	slices.SortFunc(reports, func(a, b passedOn) int {
		if a.Node < b.Node {
			return -1
		}
		return 1
	})
	return reports
}

// newest returns the newest stamp of an origin by any path, or nil.
func (t *table) newest(node string) *stamp {
	o := t.origins[node]
	if o == nil {
		return nil
	}
	var newest *stamp
	for _, s := range o.newest {
		if newest == nil || s.newer(*newest) {
			newest = &s
		}
	}
	return newest
}

// complete adds the claims to a report that came without them. It returns false if this member does not know them. An empty via
// means that the report came directly.
//
// A relay of an older release drops the fields that it does not know, but keeps the number of the list. So a direct report is completed
// only from the previous direct one. Otherwise the dropped fields would stay missing, because a patch has only the claims that change.
func (t *table) complete(r *passedOn, via string) bool {
	o := t.origins[r.Node]
	switch {
	case r.List == 0:
		return true
	case o == nil:
	case o.directly.list == r.List:
		r.Claims = o.direct.Claims
	case len(r.Claims) > 0:
	case via != "" && o.list == r.List:
		r.Claims = o.claims
	case r.Patch != nil:
		r.Claims = r.Patch.apply(o.direct.Claims, o.directly.list, r.List)
	}
	return len(r.Claims) > 0
}

// lists returns the numbers of the long lists of claims that complete can add to the reports which a peer sends.
func (t *table) lists(peer string) []uint64 {
	var all []uint64
	for name, o := range t.origins {
		list := o.list
		if name == peer {
			list = o.directly.list
		}
		if list != 0 {
			all = append(all, list)
		}
	}
	return all
}

// isWitness reports whether a member has said itself that it is a witness.
func (t *table) isWitness(node string) bool {
	o := t.origins[node]
	return o != nil && o.direct.Witness
}

// forget removes an origin.
func (t *table) forget(node string) { delete(t.origins, node) }

// Package tinyetcd is what an etcd does with a swap, for both simulators.
package tinyetcd

import (
	"maps"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
)

// FirstTerm is the term of an etcd that has started with an empty disk.
const FirstTerm = 2

// Records are the data of an etcd. A copy stays as it is, because Write replaces the maps that it changes.
type Records struct{ witness.Observation }

// Empty returns the data of a new etcd with this cluster ID.
func Empty(id uint64) Records {
	return Records{witness.Observation{ClusterID: id, Revision: 1, Term: FirstTerm, Complete: true}}
}

// Fits reports whether the conditions of a swap are true.
func (d *Records) Fits(swap witness.Swap) bool {
	fits := swap.IfMembers == nil || *swap.IfMembers == d.Members.Version
	for name, version := range swap.IfNodes {
		fits = fits && d.Nodes[name].Version == version
	}
	for name, version := range swap.IfClaims {
		fits = fits && d.Claims[name].Version == version
	}
	return fits
}

// Write carries out the writes of a swap, and returns what a watch reports.
func (d *Records) Write(swap witness.Swap) witness.Observation {
	d.Revision++
	news := witness.Observation{ClusterID: d.ClusterID, Revision: d.Revision}
	if swap.Members != nil {
		d.Members = witness.Versioned[arbiter.Members]{Version: d.Revision, Record: *swap.Members}
		news.Members = d.Members
	}
	d.Nodes, news.Nodes = put(d.Nodes, d.Revision, swap.Nodes, func(r witness.NodeRecord) string { return r.Node })
	d.Claims, news.Claims = put(d.Claims, d.Revision, swap.Claims, func(r witness.ClaimRecord) string { return r.Claim })
	return news
}

func put[R any](old map[string]witness.Versioned[R], version int64, records []R, key func(R) string) (all, news map[string]witness.Versioned[R]) {
	if len(records) == 0 {
		return old, nil
	}
	all, news = map[string]witness.Versioned[R]{}, map[string]witness.Versioned[R]{}
	maps.Copy(all, old)
	for _, r := range records {
		news[key(r)] = witness.Versioned[R]{Version: version, Record: r}
	}
	maps.Copy(all, news)
	return all, news
}

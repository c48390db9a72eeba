package mesh

import (
	"maps"
	"slices"

	"github.com/solovip/solovip/arbiter"
)

// While many claims move, each report differs from the last one in a few of them. To send and to read all of them each time would
// take the time that a slow host needs for its renewals. So a member numbers its long lists of claims consecutively, and a peer that
// knows an earlier one gets a patch.

// patch has each claim that has changed in any list after Since. So it also fits the later lists that the peer may have got meanwhile.
type patch struct {
	Since  uint64                      `json:"since"`
	Claims map[int]arbiter.ClaimReport `json:"claims"` // by their index
}

// series is a sequence of this member's lists that have the same length. It is immutable. The zero series has no list.
type series struct {
	first, last uint64
	claims      []arbiter.ClaimReport // of the last list
	changedIn   []uint64              // for each claim: the last list that has changed it; 0: none
}

// next returns the series that ends with these claims.
func (s series) next(claims []arbiter.ClaimReport) series {
	if len(claims) != len(s.claims) {
		first := 1 + randomNumber()%maxNumber
		return series{first: first, last: first, claims: claims, changedIn: make([]uint64, len(claims))}
	}
	next := series{first: s.first, last: s.last + 1, claims: claims, changedIn: slices.Clone(s.changedIn)}
	for i := range claims {
		if claims[i] != s.claims[i] {
			next.changedIn[i] = next.last
		}
	}
	return next
}

// patchFor returns the patch for a peer that knows these lists; nil: it knows no earlier one, or most claims have changed.
func (s series) patchFor(lists []uint64) *patch {
	known := slices.IndexFunc(lists, func(list uint64) bool { return s.first <= list && list < s.last })
	if known < 0 {
		return nil
	}
	p := &patch{Since: lists[known], Claims: map[int]arbiter.ClaimReport{}}
	for i, list := range s.changedIn {
		if list > p.Since {
			p.Claims[i] = s.claims[i]
		}
	}
	if 2*len(p.Claims) > len(s.claims) {
		return nil
	}
	return p
}

// apply turns the claims of one list into those of a later one, given the numbers of both; nil: the patch does not fit.
func (p *patch) apply(claims []arbiter.ClaimReport, from, to uint64) []arbiter.ClaimReport {
	if from < p.Since || from > to {
		return nil
	}
	claims = slices.Clone(claims)
	for i, claim := range p.Claims {
		if i < 0 || i >= len(claims) {
			return nil
		}
		claims[i] = claim
	}
	return claims
}

// check checks a member's patch against the limits, if there is one.
func (p *patch) check(node string) error {
	if p == nil {
		return nil
	}
	return checkReport(arbiter.Report{Node: node, Claims: slices.Collect(maps.Values(p.Claims))})
}

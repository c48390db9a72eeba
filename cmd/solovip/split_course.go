package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/status"
)

// course is what a node has said during a split. The zero course has seen nothing.
type course struct {
	worst   health.Verdict
	tenures map[string][]tenure // by claim, the latest last
}

// tenure is a time in which a claim had one holder; empty: none was known.
type tenure struct {
	holder string
	from   time.Time
}

// note records a status, and returns a line for each claim that has another holder now.
func (c *course) note(now time.Time, s status.Snapshot) string {
	if c.tenures == nil {
		c.tenures = map[string][]tenure{}
	}
	c.worst = max(c.worst, s.Verdict)
	var moved strings.Builder
	for _, claim := range s.Claims {
		claim.Holder = memberAt(s, claim.Holder)
		if all := c.tenures[claim.Name]; len(all) == 0 || all[len(all)-1].holder != claim.Holder {
			c.tenures[claim.Name] = append(all, tenure{claim.Holder, now})
			holder := "held by " + claim.Holder
			if claim.Holder == "" {
				holder = "NO KNOWN HOLDER"
			}
			fmt.Fprintf(&moved, "%s: %s\n", claim.Name, holder)
		}
	}
	return moved.String()
}

// memberAt returns the name of the member with that address, or else the text as it is. A node that only hears a holder's adverts knows it
// by their source.
func memberAt(s status.Snapshot, holder string) string {
	if s.Members != nil {
		if i := slices.IndexFunc(s.Members.List, func(m status.Member) bool { return m.Address == holder }); i >= 0 {
			return s.Members.List[i].Name
		}
	}
	return holder
}

// summary says how each claim has moved, and whether the node is as it was before.
func (c *course) summary(now time.Time, recovered bool) string {
	var b strings.Builder
	b.WriteString("--- summary, as this node saw it\n")
	for _, claim := range slices.Sorted(maps.Keys(c.tenures)) {
		all := append(slices.Clone(c.tenures[claim]), tenure{from: now})
		var steps []string
		for i, t := range all[:len(all)-1] {
			steps = append(steps, cmp.Or(t.holder, fmt.Sprintf("no known holder for %s", quote.Duration(all[i+1].from.Sub(t.from)))))
		}
		if len(steps) == 1 && all[0].holder != "" {
			steps[0] += " all the time"
		}
		fmt.Fprintf(&b, "%s: %s\n", claim, strings.Join(steps, ", then "))
	}
	end := "the cluster is back in its state before the cut"
	if !recovered {
		end = "the cluster has not returned to its state before the cut"
	}
	fmt.Fprintf(&b, "The worst status was %s, and %s.\n", strings.ToUpper(c.worst.String()), end)
	return b.String()
}

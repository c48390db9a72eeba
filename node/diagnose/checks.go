package diagnose

import (
	"strconv"

	"github.com/solovip/solovip/arbiter/readiness"
)

// This file warns of health checks that give a false sense of safety, because their failure would not move the VIP. For example, the holder
// has priority 150 and a script of weight -20, and the backup has 100: even with the script failing, the holder still wins. The texts are
// in table.go.

// FutileChecks says that a holder would keep its claim even if all its checks failed.
type FutileChecks struct {
	Checks         string // as in "script web and process nginx"
	Obstacle       readiness.Obstacle
	Priority       uint8 // the holder's priority if all those checks failed
	Backup         string
	BackupPriority uint8
}

// futileChecks returns a problem for each claim with FutileChecks. The remedy says by how much the weight falls short.
func (n *Node) futileChecks() (all problems) {
	for _, h := range n.Holdings {
		f := h.FutileChecks
		if f == nil || len(all) == maxLocal {
			continue
		}
		row := weightTooSmall
		if f.Obstacle == readiness.NoPreemption {
			row = weightWithoutPreemption
		}
		own := int(f.Priority)
		theirs := int(f.BackupPriority)
		about := subject{member: n.Name, claim: h.Name, about: f.Checks}
		// The last detail is how much further the holder's priority would have to drop to be below the backup's.
		all.add(row, about, strconv.Itoa(own), f.Backup, strconv.Itoa(theirs), strconv.Itoa(own-theirs+1))
	}
	return all
}

// MissingCheck is a health check of this node that another node's file lacks.
type MissingCheck struct{ Guard, Node string }

// missingChecks returns a problem for each health check that another node lacks, once only, however many claims the check protects.
func (n *Node) missingChecks() (all problems) {
	told := map[MissingCheck]bool{}
	for _, h := range n.Holdings {
		for _, missing := range h.MissingChecks {
			if !told[missing] && len(all) < maxLocal {
				told[missing] = true
				all.add(checkMissing, subject{member: missing.Node, claim: h.Name, about: "guard " + missing.Guard}, n.Name)
			}
		}
	}
	return all
}

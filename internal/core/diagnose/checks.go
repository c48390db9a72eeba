package diagnose

import (
	"strconv"

	"github.com/solovip/solovip/internal/core/readiness"
)

// FutileChecks says that a holder would keep its claim even if all its checks failed.
type FutileChecks struct {
	Checks         string // as in "script web and process nginx"
	Obstacle       readiness.Obstacle
	Priority       uint8 // of the holder then
	Backup         string
	BackupPriority uint8
}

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
		all.add(row, about, strconv.Itoa(own), f.Backup, strconv.Itoa(theirs), strconv.Itoa(own-theirs+1))
	}
	return all
}

// MissingCheck is a health check of this node that another node's file lacks.
type MissingCheck struct{ Guard, Node string }

// missingChecks names each one once, however many claims it protects.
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

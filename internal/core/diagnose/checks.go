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

package witness

import (
	"time"

	"github.com/solovip/solovip/arbiter/succession"
)

// TellRuns sets what this node's record says about who last ran the guarded services, from the next renewal on.
func TellRuns(l *Lease, runs succession.List) { l.runs = runs }

// ToldRuns returns what this node's record at the witness was last seen to say about that.
func ToldRuns(l *Lease) succession.List { return l.nodes[l.cfg.Node].Record.Runs }

// ReadSince reports whether the witness has answered a Swap that was sent at that instant or later. Each answer shows all records.
func ReadSince(l *Lease, at time.Time) bool { return !l.read.Before(at) }

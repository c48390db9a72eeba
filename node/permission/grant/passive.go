//nolint:revive // the interfaces have the comments of these methods
package grant

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/status"
)

// Passive implements the optional methods of [Source] and [Permit] as no-ops. A source is one way for a node to get permission to hold
// VIPs, such as the witness's lease or the members' votes, and few sources need every method. The votes, for example, have no external
// store whose State they could report. So a source embeds Passive, and overrides only the methods that it needs.
type Passive struct{}

func (Passive) Update(time.Time)                                  {}
func (Passive) Send(time.Time)                                    {}
func (Passive) Due(time.Time) time.Time                           { return time.Time{} }
func (Passive) State(time.Time) State                             { return State{} }
func (Passive) Show(time.Time, *status.Snapshot)                  {}
func (Passive) Foresee(time.Time) time.Time                       { return time.Time{} }
func (Passive) Retry(time.Time) time.Time                         { return time.Time{} }
func (Passive) Obtain(time.Time, Wish) bool                       { return false }
func (Passive) Drop()                                             {}
func (Passive) Renew(_ time.Time, h Holding) Holding              { return h }
func (Passive) RenewAt(_, _ time.Time) time.Time                  { return time.Time{} }
func (Passive) GiveBack(time.Time, string)                        {}
func (Passive) Unfinished(time.Time) Unfinished                   { return Unfinished{} }
func (Passive) Record(time.Time) Record                           { return Record{} }
func (Passive) Doubtful() bool                                    { return false }
func (Passive) Evidence(time.Time, arbiter.By) []fencing.Evidence { return nil }

package text

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/status"
)

// Status returns the output of `solovip status`: how the cluster stands and what is wrong; the holder of each claim, since when and by which permission; then
// the peers, the witness and the mode. now is the wall clock, width the number of columns.
func Status(s status.Snapshot, now time.Time, width int) string {
	p := newPage(width)
	p.verdict(s)
	for _, alike := range together(s.Claims, kindOfClaim) {
		p.claim(s, alike[0], now)
		p.likewise(alike[1:])
		p.gap()
	}
	if len(s.Claims) == 0 {
		p.line("", "no claims are configured: "+s.Node+" holds nothing")
		p.gap()
	}
	if len(s.Peers) > 0 {
		p.table(peerRows(s.Peers))
		p.gap()
	}
	p.witness(s)
	if s.LedgerError != "" {
		p.line("ledger   ", "NOT WRITTEN: "+s.LedgerError)
	}
	if r := s.Reload; r != nil && r.Done < r.Asked {
		p.line("reload   ", "the configuration is being read, for "+span(r.AgeMS))
	} else if r != nil && r.Error != "" {
		p.line("reload   ", "REFUSED "+span(r.AgeMS)+" ago: "+r.Error)
	}
	if t := s.TakeOver; t != nil {
		p.line("program  ", "the FORMER VERSION goes on: "+t.Error+"; once that is mended: solovip node --take-over")
	}
	if m := s.Members; m != nil {
		p.line("members  ", members(*m))
		if m.Trouble != "" {
			p.line("         ", m.Trouble)
		}
	}
	if note := s.Formats.Note(); note != "" {
		p.line("upgrade  ", note)
	}
	if len(s.Mended) > 0 {
		p.line("mended   ", mended(s.Mended))
	}
	for _, m := range s.Missing {
		whose := "this host"
		if m.Claim != "" {
			whose = m.Claim
		}
		p.line("MISSING  ", fmt.Sprintf("%s lacks %s: %s", whose, m.What, m.Why))
	}
	for _, b := range s.BFD {
		p.line("bfd      ", session(b))
	}
	for _, f := range s.FIFOs {
		p.line("fifo     ", fifo(f))
	}
	for _, at := range []struct {
		what  string
		ports []status.Port
	}{{"metrics  ", s.Metrics}, {"api      ", s.API}} {
		for _, a := range at.ports {
			if a.Error != "" {
				p.line(at.what, "NOT SERVED at "+a.Address+": "+a.Error)
			}
		}
	}
	p.line("mode     ", s.Mode+": "+s.ModeInWords)
	if s.Watchdog != nil {
		p.line("watchdog ", watchdog(*s.Watchdog))
	}
	p.line("node     ", s.Node+version(s.Version)+", up "+span(s.UptimeMS)+doing(s))
	return p.out.String()
}

// version returns the version of a member's program, for use after its name.
func version(v string) string {
	if v == "" {
		return ""
	}
	return " (solovip " + v + ")"
}

// session returns the state of a BFD session.
func session(b status.BFD) string {
	if b.Up {
		return fmt.Sprintf("%s (%s): up for %s", b.Name, b.Neighbor, span(b.SinceMS))
	}
	return fmt.Sprintf("%s (%s): DOWN for %s: %s", b.Name, b.Neighbor, span(b.SinceMS), b.Why)
}

// fifo returns what is wrong with a notify FIFO.
func fifo(f status.FIFO) string {
	text := f.Path
	if f.Waiting > 0 {
		text += fmt.Sprintf(": waiting lines: %d", f.Waiting)
	}
	if f.Lost > 0 {
		text += fmt.Sprintf(": dropped lines: %d", f.Lost)
	}
	if f.Error != "" {
		text += ": " + f.Error
	}
	return text
}

// members returns the names of the cluster's members.
func members(m status.Members) string {
	var names []string
	for _, o := range m.List {
		names = append(names, o.Name)
	}
	return fmt.Sprintf("%s (epoch %d)", strings.Join(names, ", "), m.Epoch)
}

// watchdog returns the state of the watchdog.
func watchdog(w status.Watchdog) string {
	text := w.Mode
	if w.TimeoutMS > 0 {
		text += fmt.Sprintf(": resets this machine if it is not petted for %s; petted %s ago", span(w.TimeoutMS), span(w.PettedMS))
	}
	if w.Trouble != "" {
		text += ": " + w.Trouble
	}
	return text
}

// claim writes one claim: its holder, then the state on this node.
func (p *page) claim(s status.Snapshot, c status.Claim, now time.Time) {
	p.line("", holder(s, c, now))
	if held(c) {
		p.line("  permission  ", permission(c))
	}
	p.line("  this node   ", standing(c, now, equals(s, c)))
	if c.Fenced != nil {
		p.line("  FENCED      ", fencedText(c.Fenced))
	}
	for _, in := range c.Instances {
		if len(c.Instances) > 1 || in.Name != c.Name || in.Fault != "" {
			p.line("  instance    ", instance(in))
		}
	}
	for _, in := range c.Instances {
		if len(in.Weights) > 0 {
			p.line("  priority    ", weights(c, in))
		}
	}
	if !held(c) && c.Why != "" {
		p.line("  because     ", c.Why)
	}
	if c.Holder == "" && !held(c) && c.Needs != "" {
		p.line("  change      ", c.Needs)
	}
	for _, other := range c.Conflicts {
		if held(c) {
			p.line("  conflict    ", conflict(other))
		} else { // it may be the holder, which this node cannot reach
			p.line("  answers     ", fmt.Sprintf("%s has %s, last seen %s ago", other.Station, other.Address, span(other.LastMS)))
		}
	}
	p.ifLost(s, c)
}

// ifLost writes what would happen if the witness or the peers were lost now. If they are lost already, it writes
// the consequence.
func (p *page) ifLost(s status.Snapshot, c status.Claim) {
	witness, peers := lost(s)
	third := "the witness is lost"
	if s.Bucket != nil {
		third, witness = "the bucket is lost", !s.Bucket.Votes
	}
	for _, l := range []struct {
		what, follows string
		lost          bool
	}{{third, c.WitnessLost, witness}, {"the peers are lost", c.PeersLost, peers}} {
		switch {
		case l.follows == "":
		case l.lost:
			p.line(fmt.Sprintf("  %-27s  ", l.what+":"), l.follows)
		default:
			p.line(fmt.Sprintf("  %-27s  ", "if "+l.what+" now:"), l.follows)
		}
	}
}

// lost reports whether no witness, and whether no other node, can be heard.
func lost(s status.Snapshot) (witness, peers bool) {
	voters, nodes, heard, answers := 0, 0, 0, 0
	for _, p := range s.Peers {
		switch {
		case p.Witness && p.Heard:
			answers++
			voters++
		case p.Witness:
			voters++
		case p.Heard:
			heard++
			nodes++
		default:
			nodes++
		}
	}
	witness = s.Mode == arbiter.ModeQuorum.String() && voters > 0 && answers == 0
	if s.Witness != nil {
		witness = s.Witness.Silent
	}
	return witness, nodes > 0 && heard == 0
}

func held(c status.Claim) bool { return c.Phase == status.Held }

func holder(s status.Snapshot, c status.Claim, now time.Time) string {
	switch {
	case held(c):
		return fmt.Sprintf("%s: held by %s, this node, since %s", c.Name, s.Node, since(now, c.SinceMS))
	case c.Holder != "" && c.Holder == s.Node && c.Phase == status.Adding:
		return fmt.Sprintf("%s: being taken by %s, this node; the address is not on yet", c.Name, s.Node)
	case c.Holder != "":
		return fmt.Sprintf("%s: held by %s (%s)", c.Name, c.Holder, c.HolderBy)
	}
	return fmt.Sprintf("%s: held by NOBODY that this node knows of", c.Name)
}

func permission(c status.Claim) string {
	if c.RemainingMS < 0 {
		return "no deadline: " + c.Permission
	}
	return fmt.Sprintf("%d ms left, %s", c.RemainingMS, c.Permission)
}

// equals returns the nodes that have the same priority for the claim as this one.
func equals(s status.Snapshot, c status.Claim) []string {
	var names []string
	for _, p := range s.Peers {
		if p.Heard && slices.ContainsFunc(p.Claims, func(r arbiter.ClaimReport) bool { return r.Claim == c.Name && r.Priority == c.Priority }) {
			names = append(names, p.Name)
		}
	}
	return names
}

func standing(c status.Claim, now time.Time, equals []string) string {
	parts := []string{c.State}
	if !held(c) && c.Phase != status.Idle {
		parts = append(parts, fmt.Sprintf("%s since %s", c.Phase, span(c.SinceMS)))
	} else if !held(c) && len(c.Instances) > 0 {
		parts[0] += " since " + since(now, c.Instances[0].SinceMS)
	}
	parts = append(parts, fmt.Sprintf("priority %d", c.Priority))
	if len(equals) > 0 {
		parts[len(parts)-1] += " (the same as " + strings.Join(equals, " and ") + ": neither takes it from the other)"
	}
	if c.Token > 0 {
		parts = append(parts, fmt.Sprintf("token %d", c.Token))
	}
	if c.Guards != "" {
		parts = append(parts, "guards "+c.Guards)
		if c.Strays > 0 {
			parts = append(parts, "stopped "+times(c.Strays)+" because somebody else had started them")
		}
		if c.PausedMS > 0 {
			parts = append(parts, "paused for another "+span(c.PausedMS))
		}
		if c.Role != "" {
			parts = append(parts, c.Role+" here")
		}
		if c.LastRan != "" && c.Phase != status.Held {
			parts = append(parts, "last run by "+c.LastRan)
		}
		if c.StaysOut {
			parts = append(parts, "this node STAYS OUT")
		}
	}
	return strings.Join(parts, ", ")
}

// weights returns what changes the priority of an instance.
func weights(c status.Claim, in status.Instance) string {
	text := fmt.Sprintf("%d instead of %d: ", in.Priority, in.Configured)
	if in.Priority == in.Configured {
		text = fmt.Sprintf("%d as configured: ", in.Priority)
	}
	if len(c.Instances) > 1 {
		text = in.Name + ": " + text
	}
	return text + strings.Join(in.Weights, ", ")
}

func instance(in status.Instance) string {
	text := fmt.Sprintf("%s (VRID %d): %s, priority %d, for %s", in.Name, in.VRID, in.State, in.Priority, span(in.SinceMS))
	if in.Fault != "" {
		text += ": " + in.Fault
	}
	return text
}

func conflict(c status.Conflict) string {
	return fmt.Sprintf("%s has %s too, last seen %s ago, count %d", c.Station, c.Address, span(c.LastMS), c.Count)
}

// peerRows returns the table of peers. What a peer reports about further claims is in separate rows.
func peerRows(peers []status.Peer) [][]string {
	rows := [][]string{{"PEER", "VERSION", "ALIVE", "HEARD", "WITNESS", "SAYS"}}
	for _, p := range peers {
		beat := "-"
		if p.BeatMS >= 0 {
			beat = span(p.BeatMS)
		}
		says := peerSays(p)
		rows = append(rows, []string{p.Name, cmp.Or(p.Version, "-"), p.Alive, heard(p), beat, says[0]})
		for _, more := range says[1:] {
			rows = append(rows, []string{"", "", "", "", "", more})
		}
	}
	return rows
}

// heard returns the age of the peer's last report and its path. If a relay passed it on, heard adds when the peer
// itself was last heard.
func heard(p status.Peer) string {
	switch {
	case p.AgeMS < 0:
		return "never"
	case p.DirectMS == p.AgeMS, p.Path == "direct":
		return span(p.AgeMS) + " direct"
	case p.DirectMS < 0:
		return fmt.Sprintf("%s %s, never direct", span(p.AgeMS), p.Path)
	}
	return fmt.Sprintf("%s %s, direct %s", span(p.AgeMS), p.Path, span(p.DirectMS))
}

func peerSays(p status.Peer) []string {
	var says []string
	for _, alike := range together(p.Claims, kindOfReport) {
		text := Reported(alike[0])
		if len(alike) > 1 {
			text += fmt.Sprintf(", likewise %d more", len(alike)-1)
		}
		says = append(says, text)
	}
	switch {
	case len(says) > 0:
		return says
	case p.Witness:
		return []string{"mesh witness"}
	case p.AgeMS < 0:
		return []string{"-"}
	}
	return []string{"reports no claims"}
}

// Reported returns what a node says about a claim, as a line.
func Reported(c arbiter.ClaimReport) string {
	text := c.Claim + " " + c.State
	if c.Holds {
		text += " HOLDS"
	}
	text += fmt.Sprintf(" prio %d token %d", c.Priority, c.Token)
	if c.Guards {
		text += " guards"
	}
	if c.Barred != "" {
		text += ", barred: " + c.Barred
	}
	return clean(text)
}

func (p *page) witness(s status.Snapshot) {
	w := s.Witness
	if s.Bucket != nil {
		p.line("bucket   ", bucket(*s.Bucket))
		return
	}
	if w == nil {
		p.line("witness  ", withoutEtcd(s))
		return
	}
	text := fmt.Sprintf("answered %s ago", span(w.AnsweredMS))
	if w.AnsweredMS < 0 {
		text = "never answered"
	}
	if w.Silent {
		text = "SILENT, " + text
	}
	text += fmt.Sprintf(" (renew %d ms, hold %d ms, wait %d ms)", w.RenewMS, w.HoldMS, w.WaitMS)
	p.line("witness  ", text)
	if wrong := cmp.Or(w.Condition, w.Error); wrong != "" {
		p.line("         ", wrong)
	}
}

// bucket returns whether the bucket votes.
func bucket(b status.Bucket) string {
	switch {
	case !b.Votes:
		return "has NO VOTE, because " + b.Why
	case b.Slow:
		return "votes, but is SLOW; answered " + span(b.AnsweredMS) + " ago"
	}
	return "votes; answered " + span(b.AnsweredMS) + " ago"
}

// withoutEtcd describes the witnesses of a cluster without leases.
func withoutEtcd(s status.Snapshot) string {
	var names []string
	for _, p := range s.Peers {
		if p.Witness {
			names = append(names, p.Name)
		}
	}
	does := "relays"
	if s.Mode == arbiter.ModeQuorum.String() {
		does = "votes"
	}
	switch len(names) {
	case 0:
		return "none is configured"
	case 1:
		return "no etcd; " + names[0] + " " + does
	}
	return "no etcd; " + strings.Join(names, " and ") + " " + strings.TrimSuffix(does, "s")
}

// doing returns whether the node is in standby or stopping.
func doing(s status.Snapshot) string {
	text := ""
	if s.Standby {
		text += ", STANDBY: takes nothing until 'solovip standby off'"
	}
	if s.Stopping {
		text += ", STOPPING"
	}
	return text
}

// mended returns what others have changed on this host, and how often.
func mended(all []status.Mended) string {
	var parts []string
	for _, m := range all {
		parts = append(parts, fmt.Sprintf("%s %d x", m.What, m.Count))
	}
	return strings.Join(parts, ", ") + ": changed by others and restored; see the log"
}

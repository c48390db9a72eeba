package text

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/status"
)

// members writes the members of the cluster, and which of them are unreachable.
func (p *page) members(s status.Snapshot) {
	switch m := s.Members; {
	case p.verbose && m != nil:
		p.line("members  ", agreed(*m))
	case !p.verbose && len(s.Peers) > 0:
		p.line("members  ", reachable(s))
	}
	if s.Members != nil && s.Members.Trouble != "" {
		p.line("         ", s.Members.Trouble)
	}
}

// reachable returns the names of this node and its peers, and which peers are unreachable.
func reachable(s status.Snapshot) string {
	nodes := []string{s.Node}
	var witnesses, missing []string
	for _, peer := range s.Peers {
		if peer.Witness {
			witnesses = append(witnesses, peer.Name+" (witness)")
		} else {
			nodes = append(nodes, peer.Name)
		}
		if !peer.Heard {
			missing = append(missing, peer.Name)
		}
	}
	slices.Sort(nodes)
	all := strings.Join(append(nodes, witnesses...), ", ")
	if len(missing) > 0 {
		return all + "; UNREACHABLE: " + strings.Join(missing, ", ")
	}
	return all + "; all are reachable"
}

// peerRows returns the table of peers. What a peer reports about further claims is in separate rows.
func peerRows(peers []status.Peer) [][]string {
	rows := [][]string{{"PEER", "VERSION", "ALIVE", "LAST MESSAGE", "AT WITNESS", "REPORTS"}}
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

// Reports returns what a node says about its claims, as lines. Of many claims, those that stand alike share a line.
func Reports(claims []arbiter.ClaimReport) (says []string) {
	for _, alike := range together(claims, kindOfReport) {
		text := Reported(alike[0])
		if len(alike) > 1 {
			text += fmt.Sprintf(", the same for %d more", len(alike)-1)
		}
		says = append(says, text)
	}
	return says
}

func peerSays(p status.Peer) []string {
	says := Reports(p.Claims)
	switch {
	case len(says) > 0:
		return says
	case p.Witness:
		return []string{"mesh witness"}
	case p.AgeMS < 0:
		return []string{"-"}
	}
	return []string{"has no VRRP instance"}
}

// Reported returns what a node says about a claim, as a line.
func Reported(c arbiter.ClaimReport) string {
	text := c.Claim + " " + c.State
	if c.Holds {
		text += " HOLDS"
	}
	text += fmt.Sprintf(" prio %d token %d", c.Priority, c.Token)
	if c.Guards {
		text += ", guarded services may be running"
	}
	if c.Barred != "" {
		text += ", would not take the VIP: " + c.Barred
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
		if p.verbose {
			p.line("witness  ", withoutEtcd(s))
		}
		return
	}
	text := fmt.Sprintf("answered %s ago", span(w.AnsweredMS))
	if w.AnsweredMS < 0 {
		text = "never answered"
	} else if w.Silent {
		text = "last " + text
	}
	if w.Silent {
		text = "UNREACHABLE, " + text
	}
	if p.verbose {
		text += fmt.Sprintf(" (renew %s, hold %s, wait %s)", span(w.RenewMS), span(w.HoldMS), span(w.WaitMS))
	}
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
	verb := "relay"
	if s.Mode == arbiter.ModeQuorum.String() {
		verb = "vote"
	}
	switch len(names) {
	case 0:
		return "none is configured"
	case 1:
		return "no etcd; " + names[0] + " " + verb + "s"
	}
	return "no etcd; " + strings.Join(names, " and ") + " " + verb
}

// agreed returns the list that the members have agreed on.
func agreed(m status.Members) string {
	var names []string
	for _, o := range m.List {
		names = append(names, o.Name)
	}
	return fmt.Sprintf("%s (epoch %d)", strings.Join(names, ", "), m.Epoch)
}

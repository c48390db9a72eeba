package page

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/status"
)

// maxCards is how many claims, members or virtual servers the page shows. It stays readable, and cheap for the node.
const maxCards = 100

// maxVIPs is how many VIPs a card shows.
const maxVIPs = 10

// view has the data for the template.
type view struct {
	Known    bool   // the daemon has answered
	Verdict  string // in capital letters
	Class    string // of the verdict, for its colour
	Why      string
	Clients  string // whether they are served; empty: the verdict says so
	Failover *status.Failover
	About    string // what the verdict is about, such as "edge, seen by lb01"
	Time     string
	Problems []problem
	History  history
	Events   []line // the latest ones
	Groups   []group
	Notes    []string
}

// title returns the title of the window. It begins with the verdict, because a tab shows little more.
func (v view) title() string { return v.Verdict + ": " + v.About }

// problem is something that is wrong.
type problem struct {
	Verdict, Class, Text string
	Where                string // the member on which to do Next; empty: none in particular
	Next                 string
}

// Outlook returns the line about failover; nil: there is none. "failover ready" would read as a denial of an outage.
func (v view) Outlook() *status.Failover {
	down := v.Verdict == strings.ToUpper(health.Down.String())
	if down && v.Failover != nil && v.Failover.Ready {
		return nil
	}
	return v.Failover
}

// Steps returns the steps of the remedy, which the page shows on a line each.
func (p problem) Steps() []string { return quote.Steps(p.Next) }

// group is a part of the page, with a heading.
type group struct {
	Name    string
	Picture *picture // nil: none
	Cards   []card
	More    int // how many cards are left out
}

// card shows a claim, a member or a virtual server.
type card struct {
	Name  string
	Mark  string // its state in a word or two
	Class string // of the mark: ok, degraded, down, or empty for neither good nor bad
	Lines []line
}

// line is a fact with its label.
type line struct{ Label, Text string }

// newGroup returns a group of cards. If there are too many, it leaves out some that are well.
func newGroup(name string, all []card) group {
	n := min(len(all), maxCards)
	if n < len(all) {
		slices.SortStableFunc(all, func(a, b card) int { return cmp.Compare(rank(a), rank(b)) })
	}
	return group{Name: name, Cards: all[:n], More: len(all) - n}
}

func rank(c card) int {
	if c.Class == "down" {
		return 0
	}
	return 1
}

func newView(j status.Judgement, about string, now time.Time) view {
	v := view{
		Known: true, Verdict: strings.ToUpper(j.Verdict.String()), Class: class(j.Verdict), Why: j.Why, About: about,
		Time: now.Format("2006-01-02 15:04:05 MST"), Clients: clients(j.Verdict),
	}
	for _, p := range j.Problems {
		if p.Secondary {
			continue
		}
		v.Problems = append(v.Problems, problem{
			Verdict: strings.ToUpper(p.Level.String()), Class: class(p.Level), Text: p.String(), Where: p.Member, Next: p.Next,
		})
	}
	return v
}

// class returns the class for a verdict in the style sheet.
func class(v health.Verdict) string {
	switch v {
	case health.OK:
		return "ok"
	case health.Degraded:
		return "degraded"
	case health.Unsafe, health.Down, health.TwoHolders:
	}
	return "down"
}

// silent says that the daemon does not answer. unit is its systemd unit.
func silent(unit string, now time.Time) view {
	v := newView(status.Judgement{}, "this host", now)
	v.Known, v.Verdict, v.Class, v.Why = false, "NO ANSWER", "down", "solovip is running on this host, but does not respond"
	v.Problems = []problem{{Verdict: v.Verdict, Class: v.Class, Text: v.Why, Next: "journalctl -u " + unit + " -n 50"}}
	return v
}

// ofNode shows a cluster as one of its nodes sees it.
func ofNode(s status.Snapshot, cluster string, now time.Time) view {
	about := s.Node
	if cluster != "" {
		about = cluster + ", seen by " + s.Node
	}
	v := newView(s.Judgement, about, now)
	v.Failover = s.Failover
	var claims []card
	for _, c := range s.Claims {
		claims = append(claims, claim(c, s.Node, now).judged(s.Problems, c.Name, c.Holder))
	}
	members := []card{self(s)}
	for _, p := range s.Peers {
		members = append(members, member(p))
	}
	v.Groups = []group{newGroup("VIPs", claims), newGroup("Members", members)}
	v.Groups[1].Picture = draw(s)
	v.Notes = []string{"Mode " + s.Mode + ": " + s.ModeInWords + "."}
	if note := s.Formats.Note(); note != "" {
		v.Notes = append(v.Notes, "Upgrade: "+note+".")
	}
	return v
}

func claim(c status.Claim, here string, now time.Time) card {
	show := card{Name: c.Name}
	add := func(label, text string) {
		if text != "" {
			show.Lines = append(show.Lines, line{label, text})
		}
	}
	add("VIP", c.VIPsInWords(maxVIPs))
	switch {
	case c.Phase == status.Held:
		show.Mark, show.Class = "held by "+here, "ok"
		add("since", since(now, c.HolderMS))
		add("permission", c.Permission)
	case c.Holder != "":
		show.Mark, show.Class = "held by "+c.Holder, "ok"
		add("since", since(now, c.HolderMS))
		add("known by", c.HolderBy)
	default:
		show.Mark, show.Class = "held by nobody", "down"
		add("because", c.Why)
		add("needs", c.Needs)
	}
	for _, check := range c.Checks {
		add("check", check.String())
	}
	add("next in line", next(c.Next))
	if c.Guards != "" {
		add("services", c.Guards+" on "+here)
	}
	if c.Fenced != nil {
		add("fenced", here+" may not take the VIP: "+c.Fenced.Why)
	}
	return show
}

// judged returns the card of a claim with a mark that agrees with the problems: to be held does not mean to be served.
func (c card) judged(problems []health.Problem, claim, holder string) card {
	if c.Class != "ok" {
		return c
	}
	for _, p := range problems { // the worst come first
		switch {
		case p.Level >= health.Unsafe && p.Claim == claim:
			c.Mark, c.Class = p.Level.String()+", "+c.Mark, class(p.Level)
			return c
		case p.Level >= health.Down && p.Kind != health.NoHolder && (p.More > 0 || p.Claim == "") && p.Member == holder:
			c.Class = "" // the problem does not name all claims that it concerns
		case p.Kind == health.Unheard && p.About == "" && p.Member == holder:
			c.Mark, c.Class = "last "+c.Mark, "degraded"
			return c
		}
	}
	return c
}

// next returns who would take the claim from its holder.
func next(all []status.Candidate) string {
	for _, c := range all {
		if c.Refusal() == "" {
			return fmt.Sprintf("%s, priority %d", c.Name, c.Priority)
		}
	}
	if len(all) > 0 {
		return "nobody; " + all[0].Name + " cannot, because " + status.Named(all[0].Refusal(), all[0].Name)
	}
	return ""
}

// self shows the node that serves the page.
func self(s status.Snapshot) card {
	show := card{Name: s.Node, Mark: "this node", Class: "ok"}
	switch {
	case s.Stopping:
		show.Mark, show.Class = "stopping", "degraded"
	case s.Standby:
		show.Mark, show.Class = "standby mode", "degraded"
	}
	var holds []string
	for _, c := range s.Claims {
		if c.Phase == status.Held {
			holds = append(holds, c.Name)
		}
	}
	show.Lines = []line{{"version", cmp.Or(s.Version, "unknown")}, {"up for", span(s.UptimeMS)}, {"holds", held(holds)}}
	return show
}

// contact returns the card of a member with what every member has: whether it is reachable, and its version.
func contact(p status.Peer) card {
	show := card{Name: p.Name, Mark: "unreachable", Class: "down"}
	last := "never"
	switch {
	case p.Heard:
		show.Mark, show.Class, last = "reachable", "ok", strings.TrimSuffix("just now, "+p.Path, ", ")
	case p.AgeMS >= 0:
		last = span(max(p.AgeMS, time.Second.Milliseconds())) + " ago"
	}
	show.Lines = []line{{"version", cmp.Or(p.Version, "unknown")}, {"last message", last}}
	return show
}

func member(p status.Peer) card {
	show := contact(p)
	if p.Witness {
		show.Name += " (witness)"
	}
	if p.Witness || !p.Heard { // what it said last may no longer be so
		return show
	}
	var holds []string
	barred := map[string]int{} // why -> number of claims
	var order []arbiter.ClaimReport
	for _, c := range p.Claims {
		if c.Holds {
			holds = append(holds, c.Claim)
		}
		if c.Barred != "" {
			if barred[c.Barred] == 0 {
				order = append(order, c)
			}
			barred[c.Barred]++
		}
	}
	show.Lines = append(show.Lines, line{"holds", held(holds)})
	for _, c := range order {
		show.Lines = append(show.Lines, line{"would not take", many([]string{c.Claim}, barred[c.Barred]-1) + ": " + c.Barred})
	}
	return show
}

// held returns the names of the claims that a node holds.
func held(claims []string) string {
	const named = 10
	if len(claims) == 0 {
		return "no VIP"
	}
	n := min(len(claims), named)
	return many(claims[:n], len(claims)-n)
}

func many(names []string, more int) string {
	text := strings.Join(names, ", ")
	if more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// ofWitness shows all clusters of a witness.
func ofWitness(s control.WitnessSnapshot, events []status.Event, now time.Time) view {
	var names []string
	for _, c := range s.Clusters {
		names = append(names, c.Name)
	}
	v := newView(s.Sum(), many(names, 0)+", seen by the witness", now)
	v.Notes = []string{"The witness runs solovip " + cmp.Or(s.Version, "of an unknown version") + "."}
	var tracks []track
	for _, cluster := range s.Clusters {
		of := s.Of(cluster)
		v.Failover = v.Failover.Worse(cluster.Failover)
		if note := cluster.Formats.Note(); note != "" {
			v.Notes = append(v.Notes, "Upgrade"+of+": "+note+".")
		}
		var claims, members []card
		for _, c := range cluster.Claims {
			show := card{Name: c.Name, Mark: "held by " + strings.Join(c.Holders, " and "), Class: "ok"}
			if len(c.VIPs) > 0 {
				show.Lines = append(show.Lines, line{"VIP", status.Claim{VIPs: c.VIPs}.VIPsInWords(maxVIPs)})
			}
			switch len(c.Holders) {
			case 0:
				show.Mark, show.Class = "held by nobody", "down"
			case 1:
			default:
				show.Class = "down"
			}
			claims = append(claims, show.judged(cluster.Problems, c.Name, strings.Join(c.Holders, "")))
		}
		for _, m := range cluster.Members {
			show := contact(status.Peer{Name: m.Name, Heard: m.Alive, AgeMS: m.HeardMS, Version: m.Version})
			show.Lines = append(show.Lines, line{"address", m.Address.String()})
			members = append(members, show)
		}
		v.Groups = append(v.Groups, newGroup("VIPs"+of, claims), newGroup("Members"+of, members))
		seen := asNode(cluster, of)
		if p := draw(seen); p != nil {
			p.Holds, v.Groups[len(v.Groups)-1].Picture = "witness", p
		}
		if len(tracks) < maxLanes {
			tracks = append(tracks, tracksOf(seen, events, now)...)
		}
	}
	v.History = historyOf(tracks, now)
	v.Events = latestEvents(events, now)
	return v
}

// asNode returns what the picture and the lanes need of a witness's cluster, in the form in which a node has it. of is
// appended to the names of the claims.
func asNode(c control.WitnessCluster, of string) status.Snapshot {
	s := status.Snapshot{Node: "this host"}
	for _, m := range c.Agreed {
		if m.Address == c.Address.Addr().String() {
			s.Node = m.Name
		}
	}
	for _, m := range c.Members {
		s.Peers = append(s.Peers, status.Peer{Name: m.Name, Heard: m.Alive, Path: "reachable", Claims: m.Claims})
	}
	for _, claim := range c.Claims {
		shown := status.Claim{Name: claim.Name + of}
		if len(claim.Holders) == 1 {
			shown.Holder = claim.Holders[0]
		}
		s.Claims = append(s.Claims, shown)
	}
	return s
}

// servers shows the virtual servers with their real servers. err is why they are not known.
func servers(s lvs.Snapshot, err error) []group {
	const name = "Virtual servers"
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return []group{{Name: name, Cards: []card{{Name: "their process", Mark: "no answer", Class: "down", Lines: []line{{"next", "journalctl -u solovip"}}}}}}
	}
	var all []card
	for _, v := range s.Servers {
		show := card{Name: v.Name, Mark: "quorum", Class: "ok"}
		if !v.Quorum {
			show.Mark, show.Class = "no quorum", "down"
		}
		if v.SorryUsed {
			show.Mark = "sorry server"
		}
		if v.Suspended {
			show.Mark, show.Class = "not checked here", ""
		}
		for _, r := range v.Reals {
			show.Lines = append(show.Lines, line{r.Addr.String(), realServer(r)})
		}
		all = append(all, show)
	}
	if len(all) == 0 {
		return nil
	}
	return []group{newGroup(name, all)}
}

func realServer(r lvs.RealStatus) string {
	text := "down"
	if r.Up {
		text = fmt.Sprintf("up, weight %d", r.Weight)
	}
	if r.Override != "" {
		text += ", " + r.Override + " (set by an operator)"
	}
	if r.Connections != nil {
		text += fmt.Sprintf(", %d connections", r.Connections.Active)
	}
	for _, c := range r.Checks {
		keyword, _, _ := strings.Cut(string(c.ID), " ")
		switch {
		case !c.Known:
			text += ", " + keyword + " has no result yet"
		case c.Up:
			text += ", " + keyword + " passes"
		default:
			text += ", " + keyword + " fails"
		}
	}
	if !r.Up && r.Why != "" {
		text += ": " + r.Why
	}
	return text
}

// since returns when something began, and how long ago that was.
func since(now time.Time, ms int64) string {
	if ms < 0 {
		return ""
	}
	return now.Add(-time.Duration(ms)*time.Millisecond).Format("2006-01-02 15:04") + " (" + span(ms) + ")"
}

// span returns a duration in its largest unit or two, without the milliseconds that nobody can read on a page that changes.
func span(ms int64) string {
	s := ms / 1000
	switch {
	case s < 120:
		return fmt.Sprintf("%d s", s)
	case s < 2*3600:
		return fmt.Sprintf("%d min", s/60)
	}
	return quote.Milliseconds(ms)
}

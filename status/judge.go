package status

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/shellword"
)

// Judgement says how the cluster stands.
type Judgement struct {
	Verdict  health.Verdict   `json:"verdict"`
	Why      string           `json:"why"`      // the worst problem, or why all is well
	Problems []health.Problem `json:"problems"` // everything that is wrong, the worst first
	// Safety says whether two holders are possible: "unsafe", or "degraded" if there is another problem, or "safe".
	Safety    string `json:"safety"`
	SafetyWhy string `json:"safety_why"`
	// Warnings name what may be intended, and so does not change the verdict: for example a unit that would not start at boot,
	// or an edit that has not been loaded.
	Warnings []health.Problem `json:"warnings,omitempty"`
}

func isWarning(p health.Problem) bool {
	kinds := []health.Kind{
		health.Program, health.Certificate, health.Reload, health.Loss, health.FenceAgent, health.Unwatched, health.Guard,
	}
	return p.Level == health.OK && slices.Contains(kinds, p.Kind)
}

// Judge adds problems to the snapshot and derives its verdict from all of them. well says why the verdict is OK if there
// are none.
func (s *Judgement) Judge(more []health.Problem, well string) {
	for _, p := range more {
		if isWarning(p) && !slices.Contains(s.Warnings, p) {
			s.Warnings = append(slices.Clip(s.Warnings), p)
		}
	}
	s.Problems = health.Rank(slices.Concat(s.Problems, more))
	keepOff(s.Problems)
	s.Verdict, s.Why = health.Worst(s.Problems), well
	if len(s.Problems) > 0 {
		s.Why = s.Problems[0].String()
	}
	s.Safety, s.SafetyWhy = "safe", s.Why
	unsafe := slices.IndexFunc(s.Problems, func(p health.Problem) bool { return p.Level == health.Unsafe || p.Level == health.TwoHolders })
	switch {
	case unsafe >= 0:
		s.Safety, s.SafetyWhy = "unsafe", s.Problems[unsafe].String()
	case s.Verdict != health.OK:
		s.Safety = "degraded"
	}
}

// keepOff changes the remedy for absent members during a forced takeover. One that is switched on behind a broken network takes the VIP too.
func keepOff(problems []health.Problem) {
	forced := slices.IndexFunc(problems, func(p health.Problem) bool { return p.Kind == health.Word })
	for i, p := range problems {
		if forced >= 0 && p.MayBeOff {
			problems[i].Next = "do not start this host until its network connection to " + problems[forced].Member +
				" works; if the host is permanently lost, see Members in docs/tasks/cluster.md"
		}
	}
}

// Heard is the last report of a member.
type Heard struct {
	Report arbiter.Report // sorted, see arbiter.Report.Sorted
	AgeMS  int64          // since it arrived
	Fresh  bool           // the member was heard lately
	New    bool           // it was never heard, in a cluster that has agreed on nothing yet
	// Mismatch says that it is not heard because of its release.
	Mismatch Mismatch
}

// HoldsFor returns for how long the member has held a claim, in milliseconds; -1: it does not.
func (h Heard) HoldsFor(c arbiter.ClaimReport) int64 {
	if !c.Holds || c.Since == 0 {
		return -1
	}
	return max(0, h.Report.Clock-c.Since) + h.AgeMS
}

// bothAfterMS is for how long two members have to hold a claim before that counts. It is longer than the age at which a
// report is ignored, so the first holder has said since the second one took the claim that it still holds it.
const bothAfterMS = 3000

// Meet returns what the reports of several members show together: what each one says is wrong with itself, claims that two
// of them hold, and holders that do not serve.
func Meet(all []Heard) []health.Problem {
	var met []health.Problem
	holders := map[string][]string{} // claim -> nodes that hold it
	failing := map[string][]string{} // check -> nodes on which it is down
	var holdings []holding
	nodes := 0
	for _, h := range all {
		if h.Mismatch != NoMismatch {
			met = append(met, h.Mismatch.Problem(h.Report.Node))
		}
		if !h.Fresh {
			continue
		}
		if arbiter.ComesFromTooOld(&h.Report) {
			met = append(met, tooOld(&h.Report))
		}
		if len(h.Report.Claims) > 0 {
			nodes++
		}
		for _, c := range h.Report.Claims {
			if h.HoldsFor(c) >= bothAfterMS {
				holders[c.Claim] = append(holders[c.Claim], h.Report.Node)
				holdings = append(holdings, holding{c.Claim, readiness.JudgeClaim(readiness.Sender(&h.Report, true), c)})
			}
		}
		if h.Report.Disk != "" {
			met = append(met, health.Problem{
				Kind: health.Disk, Level: health.Degraded, Member: h.Report.Node,
				Text: "this node cannot store its state, and neither takes a VIP nor votes until it can (" + h.Report.Disk + ")",
				Next: "df -h; then free up disk space, or repair the state directory",
			})
		}
		for _, p := range h.Report.Problems {
			p.Member = cmp.Or(p.Member, h.Report.Node)
			if p.Kind == health.Check && !slices.Contains(failing[p.About], p.Member) {
				failing[p.About] = append(failing[p.About], p.Member)
			}
			met = append(met, p)
		}
	}
	for i, p := range met {
		if !readiness.WatchesService(p) || !slices.Contains(holders[p.Claim], p.Member) {
			continue
		}
		ranking := rank(all, p.Claim)
		check := failedCheck{problem: p, everywhere: len(failing[p.About]) == nodes}
		backup := healthyBackup(ranking)
		if !slices.Contains(failing[p.About], backup) {
			check.backup = backup
		}
		met[i] = check.on(ranking.Of(p.Member))
	}
	met = append(met, untoldOutages(holdings, met)...)
	for _, claim := range slices.Sorted(maps.Keys(holders)) {
		if names := holders[claim]; len(names) > 1 {
			met = append(met, health.Problem{
				Kind: health.TwoHold, Level: health.TwoHolders, Claim: claim, Text: strings.Join(names,
					" and ") + " hold the VIP at the same time",
				Next: "solovip fence now " + shellword.Quote(claim) + ", on the node that should not have the VIP",
			})
		}
	}
	return once(met)
}

// rank ranks the nodes for a claim.
func rank(all []Heard, claim string) readiness.Ranking {
	members := make([]readiness.Member, len(all))
	for i := range all {
		members[i] = readiness.Sender(&all[i].Report, all[i].Fresh)
	}
	return readiness.RankMembers(members, claim)
}

// healthyBackup returns the best node that could take the claim, and has no finding; empty: there is none.
func healthyBackup(r readiness.Ranking) string {
	for _, n := range r.Nodes {
		if n.Takes() && n.Level == readiness.Ready {
			return n.Name
		}
	}
	return ""
}

// once leaves out what a member says about another one if one of the two says more, or both say the same.
func once(met []health.Problem) []health.Problem {
	var all []health.Problem
	for _, p := range met {
		between := p.Kind == health.Unheard || p.Kind == health.FilesDiffer && p.Claim == "" // About is the other member
		again := between && slices.ContainsFunc(met, func(o health.Problem) bool {
			more := o.Claim != "" && (o.Member == p.Member || o.Member == p.About)
			return o.Kind == p.Kind && (more || o.About == p.Member && p.About == o.Member && o.Member < p.Member)
		})
		if !again {
			all = append(all, p)
		}
	}
	return all
}

// Join is what to do on a balancer that does not take part in the cluster.
const Join = "solovip join TOKEN, with a token of `solovip invite` on the witness"

// AnotherAuthority is what to do when the certificate of the authority ends.
const AnotherAuthority = "add that of another authority to this file on all hosts, and then replace their certificates"

// Rejoin is what to do on a balancer whose configuration has lost the cluster or witness block. After the file was put back, a reload or
// restart has to follow.
const Rejoin = Join + "; or put the former file back, then: systemctl "

// IfBlocksLost stands before Rejoin: a join does not bring back the rest of a file.
const IfBlocksLost = "if only the cluster and witness blocks are lost: "

// Absent returns what is wrong with a member that is not heard. leaving says that it has said goodbye, voters that the
// cluster needs a majority of them.
func Absent(name string, witness, leaving, voters bool) health.Problem {
	p := health.Problem{
		Kind: health.Unheard, Level: health.Degraded, Member: name, Text: name + " is unreachable",
		Next: "power the host on, or if it is already up: systemctl status solovip",
	}
	p.MayBeOff = true
	if leaving {
		p.Text, p.Next = name+" is offline (solovip was stopped)", "systemctl start solovip"
		if !witness {
			p.Next += "; if it is already running: solovip status" // its file may have lost the cluster block
		}
	}
	if witness {
		p.Next += "-witness"
		if voters {
			p.Text += ", so one more failure would leave no majority"
		}
	}
	return p
}

// Apart reports whether the problems say why a member takes no part in the cluster.
func Apart(problems []health.Problem, member string) bool {
	return slices.ContainsFunc(problems, func(p health.Problem) bool {
		unheard := p.Kind == health.Unheard && p.About == ""
		return p.Member == member && (p.Kind == health.Mode || p.Kind == health.Station || excludesByRelease(p) || unheard)
	})
}

// Hinders returns the problem that keeps a member from taking a claim.
func Hinders(problems []health.Problem, member, claim string) (p health.Problem, found bool) {
	kinds := []health.Kind{health.Standby, health.Members, health.Disk, health.Fault, health.Fenced, health.SpareService}
	i := slices.IndexFunc(problems, func(p health.Problem) bool {
		return slices.Contains(kinds, p.Kind) && p.Member == member && (p.Claim == "" || p.Claim == claim)
	})
	if i < 0 {
		i = slices.IndexFunc(problems, func(p health.Problem) bool { return p.Member == member && sharedFault(p) })
	}
	if i < 0 {
		return p, false
	}
	return problems[i], true
}

// sharedFault reports whether the problem is a fault of several claims. It names only the first one.
func sharedFault(p health.Problem) bool {
	return p.Kind == health.Fault && p.Level != health.OK && p.More > 0
}

// WithoutSpare adds to the problems that explain it that nobody would take a claim over from its holder, as one cause should be told
// once. It returns false if there is none. spares are the other nodes.
func WithoutSpare(problems []health.Problem, claim, holder string, spares []string) (told bool) {
	for i, p := range problems {
		if p.Kind == health.Station && slices.Contains(spares, p.Member) {
			told = true
		}
		otherClaim := p.Claim != "" && p.Claim != claim && p.About != OtherName && !sharedFault(p)
		if p.Level != health.Degraded || !slices.Contains(spares, p.Member) || otherClaim || p.Kind == health.Check {
			continue
		}
		if told = true; p.NoSpare {
			continue
		}
		problems[i].Text, problems[i].NoSpare = health.WithConsequence(p.Text, "nobody would take over from "+holder), true
		for j, o := range problems {
			if o.CauseIn(problems) == i {
				problems[j].Cause = health.Cause{} // the quote lacks the addition, so both have to be shown
			}
		}
	}
	return told
}

// reason returns the problem because of which nobody holds the claim, if one explains that. able says that one of the nodes would take
// it; then a witness may refuse its promise.
func reason(problems []health.Problem, nodes []string, claim string, able bool) (p health.Problem, found bool) {
	if p, found := OtherRelease(problems); found {
		return p, true
	}
	i := slices.IndexFunc(problems, func(p health.Problem) bool { return p.Kind == health.Members && !slices.Contains(nodes, p.Member) })
	for _, name := range nodes {
		if p, found := Hinders(problems, name, claim); found && !able {
			return p, true
		}
	}
	if i < 0 {
		return p, false
	}
	return problems[i], true
}

// OtherName is what a problem is About when another node holds the addresses of the claim in a claim of another name.
const OtherName = "name"

// Survey returns how a cluster stands by the reports of its members alone, which is what a witness knows.
func Survey(all []Heard) Judgement {
	problems := Meet(all)
	explained := func(claim string) bool { // a balancer says who holds it, or that nobody does
		return slices.ContainsFunc(problems, func(p health.Problem) bool {
			return (p.Kind == health.Mode || p.Kind == health.NoHolder || p.About == OtherName) && p.Claim != "" && (p.Claim == claim || p.More > 0)
		})
	}
	holders, spares := map[string]string{}, map[string]bool{} // by claim
	var nodes []string
	heard, joined := false, false
	for _, h := range all {
		if !h.Report.Witness {
			nodes = append(nodes, h.Report.Node)
		}
		here := h.Fresh && !h.Report.Leaving
		heard, joined = heard || here && !h.Report.Witness, joined || !h.New && !h.Report.Witness
		switch {
		case here || Apart(problems, h.Report.Node):
		case h.New && !h.Report.Witness:
			problems = append(problems, health.Problem{
				Kind: health.Unheard, Level: health.Degraded, Member: h.Report.Node,
				Text: h.Report.Node + " has not joined yet", Next: Join,
			})
		default:
			problems = append(problems, Absent(h.Report.Node, h.Report.Witness, h.Report.Leaving, h.Report.Mode == arbiter.ModeQuorum))
		}
		for _, c := range h.Report.Claims { // those of a member that is gone, too: clients miss them
			switch holder := holders[c.Claim]; {
			case here && c.Holds:
				holders[c.Claim] = h.Report.Node
			default:
				holders[c.Claim] = holder
				n := readiness.Judge(readiness.Member{Report: &h.Report, Heard: h.Fresh}, c.Claim)
				spares[c.Claim] = spares[c.Claim] || n.Takes() || n.LastResort || n.Follows()
			}
		}
	}
	release, mixed := OtherRelease(problems)
	switch {
	case heard:
	case mixed:
		problems = append(problems, health.Problem{
			Kind: health.NoHolder, Level: health.Down,
			Text: "no node is reachable, so no holder is known", Next: "on " + release.Member + ": " + release.Next,
		})
	case !joined:
		problems = append(problems, health.Problem{
			Kind: health.NoHolder, Level: health.Down, Text: "no node has joined yet",
			Next: "on each node: " + Join,
		})
	default:
		problems = append(problems, health.Problem{
			Kind: health.NoHolder, Level: health.Down, Text: "no node is reachable",
			Next: "power the nodes on; if they are already up, run solovip status on each of them",
		})
	}
	for _, claim := range slices.Sorted(maps.Keys(holders)) {
		others := slices.DeleteFunc(slices.Clone(nodes), func(name string) bool { return name == holders[claim] })
		switch {
		case holders[claim] == "" && explained(claim):
		case holders[claim] == "":
			p := health.Problem{
				Kind: health.NoHolder, Level: health.Down, Claim: claim, Text: "no node is known to hold the VIP",
				Next: "solovip status, on a node",
			}
			if why, found := reason(problems, nodes, claim, spares[claim]); found {
				p = p.Because(why)
				p.Next = "on " + why.Member + ": " + why.Next
			}
			problems = append(problems, p)
		case !spares[claim] && !WithoutSpare(problems, claim, holders[claim], others):
			problems = append(problems, health.Problem{
				Kind: health.NoSpare, Level: health.Degraded, Claim: claim,
				Text: "no node would take over the VIP from " + holders[claim], Next: "solovip status, on a node",
			})
		}
	}
	var j Judgement
	j.Judge(problems, "all members are reachable, and every VIP has one holder")
	return j
}

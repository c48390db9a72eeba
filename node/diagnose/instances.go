package diagnose

import (
	"cmp"
	"strconv"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/shellword"
)

// This file reports VRRP instances that are in FAULT, or whose tracked checks fail. One cause, such as an unplugged cable, can affect a
// thousand instances, and should appear in the status as one line with a count. The texts are in table.go.

// fewInstances is how many instances with the same fault are named one by one.
const fewInstances = 2

// instanceCause is a fault or a failing check. Many instances may share one.
type instanceCause struct {
	fault    arbiter.Reason
	instance string // set only if so few instances have the fault that each is named
	check    Check
}

// lastSeen is the last claim that had a cause, and the index of the last problem about it.
type lastSeen struct {
	claim   string
	problem int
}

// instanceTally gives a shared cause the same text for all claims, so that health.Rank merges those problems into one, with a count.
type instanceTally struct {
	faulty map[arbiter.Reason]int // how many instances have each fault
	last   map[instanceCause]lastSeen
}

func newInstanceTally(claims []Claim) instanceTally {
	t := instanceTally{faulty: map[arbiter.Reason]int{}, last: map[instanceCause]lastSeen{}}
	for i := range claims {
		for _, in := range claims[i].Instances {
			t.faulty[in.Fault]++
		}
	}
	return t
}

// addClaim adds the problems of the claim's instances.
func (t instanceTally) addClaim(all *problems, c *Claim) {
	for _, in := range c.Instances {
		switch {
		case in.Fault.Code == "":
		case t.faulty[in.Fault] > fewInstances:
			t.add(all, c.Name, instanceCause{fault: in.Fault})
		default:
			t.add(all, c.Name, instanceCause{fault: in.Fault, instance: in.Name})
		}
		for _, check := range in.Checks {
			t.add(all, c.Name, instanceCause{check: check})
		}
	}
}

// add adds a problem for the cause, once for each claim. When the list has maxLocal problems, it only increases the count of causes that
// are already listed.
func (t instanceTally) add(all *problems, claim string, cause instanceCause) {
	last, known := t.last[cause]
	switch {
	case known && last.claim == claim: // another instance of this claim has the same cause, and was already counted
	case len(*all) < maxLocal:
		t.last[cause] = lastSeen{claim, len(*all)}
		*all = append(*all, t.problem(claim, cause))
	case known:
		t.last[cause] = lastSeen{claim, last.problem}
		(*all)[last.problem].More++
	}
}

func (t instanceTally) problem(claim string, cause instanceCause) health.Problem {
	f := cause.fault
	if f.Code == "" {
		return cause.check.problem(claim)
	}
	special := map[arbiter.ReasonCode]Row{
		arbiter.ReasonLinkDown:  linkDown,
		arbiter.ReasonInterface: interfaceFault,
		arbiter.ReasonFollower:  follower,
	}
	who := cause.instance + " is"
	if cause.instance == "" {
		who = strconv.Itoa(t.faulty[f]) + " instances are"
	}
	// The remedy searches the journal with this pattern. The log line that says why a check fails does not name the instance, so the
	// pattern has to match the check as well.
	pattern := shellword.Pattern(cmp.Or(cause.instance, "FAULT"), "track", "BFD")
	// Subject is the name of the tracker or the interface that causes the fault, which makes a more precise pattern.
	if f.Subject != "" {
		pattern = shellword.Pattern(f.Subject)
	}
	return cmp.Or(special[f.Code], fault).of(subject{claim: claim}, who, f.Text, f.Subject, pattern)
}

func (c Check) problem(claim string) health.Problem {
	r := checkDown
	if c.Bonus {
		// A check with a positive weight may be meant to pass on one node only, so this is just a warning. status.Meet reports it if it
		// passes nowhere.
		r = r.at(health.OK)
	}
	return r.of(subject{claim: claim, about: c.ID}, c.Effect, c.Name)
}

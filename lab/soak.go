package lab

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/solovip/solovip/lab/scenario"
)

// randomPrefix begins the name of a scenario of random faults. Its seed follows.
const randomPrefix = "random-"

// The shape of a random scenario.
const (
	rounds       = 4                // each ends with everything mended, and with n1 serving
	faultsAtOnce = 3                // in a round, at most
	roundLength  = 8 * time.Second  // faults begin within this time, and last up to this long: more than two leases
	recovery     = 90 * time.Second // for n1 to serve again; a voter with a new disk waits for a minute
	// silentAddress is how long the kernel of a node whose daemon cannot act keeps an address that the gate has silenced.
	// 5 s of it are the pause after an address was added.
	silentAddress = 7 * time.Second
)

// fault is something that goes wrong with a host, as lines of a scenario. HOST stands for that host, PEER for another
// member, and NET for the first three bytes of the hosts' addresses, with LAST for the fourth one of HOST.
type fault struct {
	begin, end string
	nodeOnly   bool // it cannot happen to the witness
	atSwitch   bool // it concerns the way between HOST and PEER, and may go together with faults of these hosts
	disables   bool // the daemon can neither remove its address nor stop its service
}

// faults returns what a random scenario draws from.
func faults() []fault {
	all := []fault{
		{begin: "cut HOST PEER", end: "join HOST PEER", atSwitch: true},
		{begin: "unplug HOST", end: "plug HOST"},
		{begin: "drop HOST 30% of ip", end: "allow HOST"},
		{begin: "power-off HOST", end: "power-on HOST"},
		{begin: "stop HOST", end: "await HOST ended within 20s\nstart HOST"},
		{begin: "freeze HOST", end: "thaw HOST", disables: true},
		{begin: "kill HOST", end: "await HOST ended within 20s\nstart HOST", disables: true},
		{begin: "kill-worker HOST", nodeOnly: true},
		{begin: "freeze-worker HOST", nodeOnly: true, disables: true},
		{begin: "reload HOST", nodeOnly: true},
		{begin: "flush-rules HOST", nodeOnly: true},
		{begin: "link-down HOST", end: "link-up HOST", nodeOnly: true},
		{begin: "delete-interface HOST", end: "make-interface HOST", nodeOnly: true},
		{begin: "rename-interface HOST", end: "regain-name HOST", nodeOnly: true},
		{begin: "lose-addresses HOST", end: "regain-address HOST", nodeOnly: true},
		{begin: "change-address HOST NET.2LAST", end: "change-address HOST NET.LAST", nodeOnly: true},
	}
	for _, traffic := range []string{"vrrp", "mesh", "witness", "all"} {
		for _, arrow := range []string{"->", "<->"} {
			all = append(all, fault{begin: "block " + traffic + " HOST " + arrow + " PEER", end: "unblock HOST PEER", atSwitch: true})
		}
	}
	return all
}

// soak returns random scenarios, from a seed on, whose faults last for at least this long in all.
func soak(seed uint64, length time.Duration) []scenario.Scenario {
	var all []scenario.Scenario
	for ; length > 0; seed++ {
		s := random(seed)
		for _, step := range s.Steps {
			if step.Do == scenario.Hold {
				length -= step.For
			}
		}
		all = append(all, s)
	}
	return all
}

// findRandom returns the random scenario of this name, if it is the name of one.
func findRandom(name string) (scenario.Scenario, bool) {
	number, is := strings.CutPrefix(name, randomPrefix)
	seed, err := strconv.ParseUint(number, 10, 64)
	if !is || err != nil {
		return scenario.Scenario{}, false
	}
	return random(seed), true
}

// random returns the scenario of a seed: rounds of faults that overlap. Two nodes must never answer, and after each round
// the preferred node has to serve again without an operator.
func random(seed uint64) scenario.Scenario {
	dice := rand.New(rand.NewPCG(seed, 0))
	steps, disabled := "begin n1\n", 0
	for range rounds {
		text, n := round(dice)
		steps += text + fmt.Sprintf("await n1 serves for 3s within %v\n", recovery)
		disabled += n
	}
	expect := "two-holders never\nholder n1\n"
	if disabled > 0 {
		expect += fmt.Sprintf("silent-address at-most %v\ntwo-services allowed\n", time.Duration(disabled)*silentAddress)
	}
	name := randomPrefix + strconv.FormatUint(seed, 10)
	indent := func(lines string) string { return strings.ReplaceAll("\n"+strings.TrimSpace(lines), "\n", "\n    ") }
	s, err := scenario.Parse(name, fmt.Sprintf("scenario %s\ntext %d rounds of random faults; n1 must serve again after each round\n"+
		"configure%s\nsteps%s\nexpect lease quorum bucket%s\n",
		name, rounds, indent("fencing clear_after 1"), indent(steps), indent(expect)))
	if err != nil {
		panic("internal error: a randomly generated scenario is invalid: " + err.Error()) // all its lines are part of the program
	}
	return s
}

// round returns the steps of some faults that begin and end at random times, and how many of them disable a node's daemon.
func round(dice *rand.Rand) (steps string, disabled int) {
	type timed struct {
		at    time.Duration
		lines string
	}
	var all []timed
	members := slices.DeleteFunc(scenario.TwoNodes(), func(h scenario.Host) bool { return h.Role == scenario.Client })
	kinds, busy := faults(), map[string]bool{}
	moment := func() time.Duration { return time.Duration(dice.Int64N(int64(roundLength))).Truncate(time.Millisecond) }
	for wanted := 1 + dice.IntN(faultsAtOnce); len(busy) < wanted; {
		order, f := dice.Perm(len(members)), kinds[dice.IntN(len(kinds))]
		host, peer := members[order[0]], members[order[1]]
		place := host.Name
		if f.atSwitch {
			place = min(host.Name, peer.Name) + max(host.Name, peer.Name)
		}
		if busy[place] || f.nodeOnly && host.Role != scenario.Node {
			continue
		}
		busy[place] = true
		if f.disables && host.Role == scenario.Node {
			disabled++
		}
		b := host.Addr.As4()
		words := strings.NewReplacer("HOST", host.Name, "PEER", peer.Name, "NET", fmt.Sprintf("%d.%d.%d", b[0], b[1], b[2]), "LAST", strconv.Itoa(int(b[3])))
		begin := moment()
		all = append(all, timed{begin, words.Replace(f.begin)}, timed{begin + moment(), words.Replace(f.end)})
	}
	slices.SortStableFunc(all, func(a, b timed) int { return cmp.Compare(a.at, b.at) })
	for i, step := range all {
		if i > 0 && step.at > all[i-1].at {
			steps += fmt.Sprintf("hold %v\n", step.at-all[i-1].at)
		}
		steps += step.lines + "\n"
	}
	return steps, disabled
}

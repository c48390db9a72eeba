package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/solovip/solovip/internal/text/quote"
)

// Verdict sums up how a cluster stands, for the person on call. A higher one is worse.
type Verdict uint8

// The verdicts, from the best to the worst.
const (
	OK         Verdict = iota // every claim is served, and any single fault is survived
	Degraded                  // every claim is served, but one more fault may end that
	Unsafe                    // two nodes could hold a claim
	Down                      // nobody holds a claim, or its service does not run
	TwoHolders                // two stations use an address at the same time
)

var verdicts = [...]string{"ok", "degraded", "unsafe", "down", "two holders"} //nolint:gochecknoglobals // a table

// String returns the verdict in lower case, as in JSON.
func (v Verdict) String() string {
	if int(v) < len(verdicts) {
		return verdicts[v]
	}
	return fmt.Sprintf("Verdict(%d)", uint8(v))
}

// MarshalText returns the verdict's String.
func (v Verdict) MarshalText() ([]byte, error) { return []byte(v.String()), nil }

// UnmarshalText reads a verdict. A word that is not known comes from a newer version, and counts as Degraded.
func (v *Verdict) UnmarshalText(text []byte) error {
	*v = Degraded
	if i := slices.Index(verdicts[:], string(text)); i >= 0 {
		*v = Verdict(i)
	}
	return nil
}

// Problem is something that is wrong in a cluster, and what to do about it.
type Problem struct {
	Kind  Kind    `json:"kind"`
	Level Verdict `json:"level"`
	// Member is where the problem is. Empty: no single member is concerned, or in a report the sender.
	Member string `json:"member,omitempty"`
	Claim  string `json:"claim,omitempty"` // empty: it is not about a claim
	More   int    `json:"more,omitempty"`  // how many further claims have the same problem
	About  string `json:"about,omitempty"` // what is broken, by its name in the configuration: a script, a service
	Text   string `json:"text"`            // what is wrong, as a sentence
	Next   string `json:"next,omitempty"`  // the command to type on Member, or what to do
	// Cause identifies another problem that Text quotes as the cause of this one.
	Cause Cause `json:"cause,omitzero"`
	// Explains is the kind of the problems that merely follow from this one, if they are on Member or about it. Rank leaves them out.
	Explains Kind `json:"explains,omitempty"`
	// Secondary is set if the problem follows from another one in the list. The summary for people leaves it out.
	Secondary bool `json:"secondary,omitempty"`
	// NoSpare is set once Text says that nobody would take over because of this problem.
	NoSpare bool `json:"-"`
	// MayBeOff is set if nothing shows that Member runs, so that the remedy is to start it.
	MayBeOff bool `json:"-"`
	// Takeover says whether a takeover by the host that has the problem would fail because of it. Only that host knows this field.
	Takeover Takeover `json:"-"`
}

// Cause identifies a problem by its kind and member.
type Cause struct {
	Kind   Kind   `json:"kind"`
	Member string `json:"member"`
}

// Because returns p with another member's problem as its cause.
func (p Problem) Because(cause Problem) Problem {
	if cause.Kind == Fault || cause.Kind == SpareService { // these give a reason of their own
		p.Text += ". " + quote.Problem("On ", cause.Member, cause.Text)
	} else {
		p.Text += ", because " + quote.Problem("on ", cause.Member, cause.Text)
	}
	p.Cause = Cause{cause.Kind, cause.Member}
	return p
}

// CauseIn returns the index of p's cause among the problems, or -1.
func (p Problem) CauseIn(all []Problem) int {
	return slices.IndexFunc(all, func(o Problem) bool {
		return p.Cause.Member != "" && p.Cause == Cause{o.Kind, o.Member} && (o.Claim == "" || o.Claim == p.Claim || o.More > 0)
	})
}

// String returns the problem for people, without Next.
func (p Problem) String() string {
	claim := p.Claim
	if p.More > 0 {
		claim += fmt.Sprintf(" and %d more", p.More)
	}
	sentence, isSubject := quote.WithSubject(p.Member, p.Text)
	namesMember := p.Member != "" && isSubject
	switch {
	case namesMember && claim != "":
		return claim + ": " + sentence
	case namesMember:
		return sentence
	case claim != "" && p.Member != "":
		return claim + " on " + p.Member + ": " + p.Text
	case claim != "" || p.Member != "":
		return claim + p.Member + ": " + p.Text
	}
	return p.Text
}

// Rank returns the problems sorted, the worst first, else in their order. It leaves out those whose Level is OK or that another one
// explains, and returns equal problems of several claims as one. Each text becomes one line without control characters.
func Rank(all []Problem) []Problem {
	causes := slices.DeleteFunc(slices.Clone(all), func(p Problem) bool { return p.Explains == "" })
	return slices.DeleteFunc(merge(all), func(p Problem) bool {
		return p.Level == OK || slices.ContainsFunc(causes, func(cause Problem) bool { return cause.explains(p) })
	})
}

func (p Problem) explains(o Problem) bool {
	return p.Explains == o.Kind && (p.Member == o.Member || p.Member == o.About || p.Member == "" && o.About != "") // a witness does not name itself
}

func merge(all []Problem) []Problem {
	merged := []Problem{}
	known := map[Problem]int{} // without their claims
	for _, p := range all {
		p.Text, p.Next = oneLine(p.Text), oneLine(p.Next)
		bare := p
		bare.Claim, bare.More, bare.Takeover = "", 0, SparesTakeover
		i, again := known[bare]
		switch {
		case !again:
			known[bare] = len(merged)
			merged = append(merged, p)
		case p.Claim != merged[i].Claim:
			merged[i].More += 1 + p.More
		}
	}
	slices.SortStableFunc(merged, func(a, b Problem) int { return cmp.Compare(b.Level, a.Level) })
	return merged
}

// Worst returns what the problems amount to.
func Worst(all []Problem) Verdict {
	worst := OK
	for _, p := range all {
		worst = max(worst, p.Level)
	}
	return worst
}

// The limits for the problems in a report, which has to fit into one packet with everything else.
const (
	maxTold      = 4
	maxToldBytes = 640
	maxTextBytes = 240
)

// Told returns the problems that a member reports to the others: the worst ones, as far as they fit.
func Told(all []Problem) []Problem {
	if len(all) == 0 {
		return nil
	}
	all = slices.Clone(all)
	for i := range all {
		all[i].Text = cut(oneLine(all[i].Text))
	}
	all = merge(all)
	used := 0
	for i, p := range all {
		used += len(p.Claim) + len(p.About) + len(p.Text) + len(p.Next)
		if i == maxTold || i > 0 && used > maxToldBytes {
			return all[:i]
		}
	}
	return all
}

// cut shortens a text to maxTextBytes. It keeps the characters whole, and the words if it has more than one.
func cut(s string) string {
	if len(s) <= maxTextBytes {
		return s
	}
	end := maxTextBytes - len("...")
	for end > 0 && !utf8.RuneStart(s[end]) {
		end--
	}
	if space := strings.LastIndexByte(s[:end+1], ' '); space > end/2 {
		end = space
	}
	return s[:end] + "..."
}

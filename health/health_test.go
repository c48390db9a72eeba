package health

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestEveryKindHasARemedy: alert rules link to the table, and whoever is woken follows the link.
func TestEveryKindHasARemedy(t *testing.T) {
	doc, err := os.ReadFile("../docs/reference/problems.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range Kinds() {
		if !strings.Contains(string(doc), "\n| `"+string(kind)+"` | ") {
			t.Errorf("kind %s is not in the table of docs/reference/problems.md", kind)
		}
	}
}

// TestRank: a thousand claims with one cause are one problem, and the worst one comes first.
func TestRank(t *testing.T) {
	link := Problem{Kind: Fault, Level: Degraded, Member: "lb01", Text: "eth0 is down"}
	all := []Problem{{Kind: Check, Text: "not worth telling"}}
	for _, claim := range []string{"VI_1", "VI_1", "VI_2", "VI_3"} {
		one := link
		one.Claim = claim
		all = append(all, one)
	}
	down := Problem{Kind: NoHolder, Level: Down, Claim: "VI_4", Text: "nobody holds it"}
	want := []Problem{down, {Kind: Fault, Level: Degraded, Member: "lb01", Claim: "VI_1", More: 2, Text: "eth0 is down"}}
	got := Rank(append(all, down))
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if text := got[1].String(); text != "VI_1 and 2 more on lb01: eth0 is down" {
		t.Errorf("in words: %s", text)
	}
}

// TestTold: what a member tells the others has to fit into a packet, whatever its problems are, and says the worst first.
func TestTold(t *testing.T) {
	all := []Problem{{Kind: Check, Text: "a check that may be up on one node by design"}}
	for i := range 500 {
		all = append(all, Problem{Kind: Fault, Level: Degraded, Claim: "VI_1", Text: strings.Repeat("\u00e4", 200+i)})
	}
	told := Told(append(all, Problem{Kind: Service, Level: Down, Text: "nginx is dead"}))
	text, err := json.Marshal(told)
	if err != nil {
		t.Fatal(err)
	}
	if len(text) > 1000 || len(told) < 2 || told[0].Kind != Service || strings.ContainsRune(string(text), '\ufffd') {
		t.Errorf("%d bytes: %s", len(text), text)
	}
	if diff := cmp.Diff(told, Told(told)); diff != "" {
		t.Errorf("shortened twice (-once +twice):\n%s", diff)
	}
}

// TestVerdictOfANewerVersion: a word that this version does not know must not look like "ok", nor break the message.
func TestVerdictOfANewerVersion(t *testing.T) {
	var p Problem
	if err := json.Unmarshal([]byte(`{"level":"on fire"}`), &p); err != nil || p.Level != Degraded {
		t.Errorf("%v, %v", p.Level, err)
	}
}

func TestLongTextEndsWithAWholeWord(t *testing.T) {
	if got := cut(strings.Repeat("seventeen ", maxTextBytes)); !strings.HasSuffix(got, " seventeen...") || len(got) > maxTextBytes {
		t.Errorf("it is cut to %q", got)
	}
}

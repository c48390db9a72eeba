package diagnose

import (
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
)

// TestRemediesQuoteNames: a remedy is pasted into root's shell.
func TestRemediesQuoteNames(t *testing.T) {
	const name, word = "`a b`", "'`a b`'"
	for want, c := range map[string]Claim{
		"solovip fence clear " + word:          {Fencing: &fencing.Record{Result: fencing.Done}},
		"solovip guard resume " + word:         {Services: Services{Problem: ServicePaused}},
		"if n2 is off: solovip take " + word:   {Services: Services{Problem: ServiceWaiting, Unheard: []string{"n2"}}},
		`systemctl status 'a\x2db.service'`:    {Services: Services{Problem: ServiceDown, IDs: []string{`a\x2db.service`}}},
		"ip address show dev 'a;b'":            {Instances: []Instance{{Fault: arbiter.Reason{Code: arbiter.ReasonInterface, Subject: "a;b"}}}},
		`journalctl -u solovip --grep 'c\+\+'`: {Instances: []Instance{{Checks: []Check{{Name: "c++"}}}}},
	} {
		c.Name = name
		if all := Local(&Node{Claims: []Claim{c}}); len(all) != 1 || all[0].Next != want || all[0].Claim != name {
			t.Errorf("%#v, want the remedy %s", all, want)
		}
	}
	if got, want := withoutMarks("run `solovip take "+word+"`", name), "run solovip take "+word; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

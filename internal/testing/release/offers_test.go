package release

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestARecordIsWrittenOnceAndHeld(t *testing.T) {
	t.Chdir(t.TempDir())
	first, second := strings.Repeat("a", 40)+" 1 0.1.0 2026-01-01\n", strings.Repeat("b", 40)+" 1 0.2.0 2026-01-02\n"
	step := func(releases, record string, o Offers, want string) {
		t.Helper()
		t.Setenv("SOLOVIP_RECORD", record)
		if err := os.WriteFile(list, []byte(releases), 0o644); err != nil {
			t.Fatal(err)
		}
		losses, err := o.check("flags")
		if err != nil {
			losses = append(losses, err.Error())
		}
		if got := strings.Join(losses, "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%v: got %q, want %q", o, got, want)
		}
	}
	released := Offers{"--json": {"bool"}, "--help": nil}
	step(first, "", released, "release aaaaaaaa has no record of flags")
	step(first, "1", Offers{}, "nothing was found")
	step(first, "1", released, "")
	step(first, "", Offers{"--json": {"also -j", "bool"}, "--help": nil, "--new": nil}, "")
	step(first, "", Offers{"--json": {"string"}, "--help": nil}, `"--json" has lost ["bool"], and now has ["string"]`)
	step(first, "1", Offers{"--json": {"bool"}}, `flags of release aaaaaaaa: "--help" is gone`) // recording hides no loss
	step(first+second, "", released, "release bbbbbbbb has no record of flags")
}

func TestTheFieldsOfJSON(t *testing.T) {
	type embedded struct {
		At time.Time
		Or []embedded `json:"or,omitempty"`
	}
	o := Offers{}
	o.AddType("type", struct {
		embedded
		Left   int                `json:"-"`
		Key    []byte             `json:"key,omitempty"`
		Token  uint64             `json:"token,string"`
		Shares map[string]float64 `json:"shares,omitzero"`
		Up     *[]bool            `json:"up"`
	}{})
	if err := o.AddDocument("text", `[{"a": 1, "b": null}, {"c": {"d": 0.5, "e": "", "f": true}}]`); err != nil {
		t.Fatal(err)
	}
	want := Offers{
		"type $": {"object"}, "type $.At": {"always", "time"}, "type $.key": {"base64"}, "type $.token": {"always", "string"},
		"type $.shares": {"object"}, "type $.shares.*": {"number"}, "type $.up": {"array"}, "type $.up[]": {"boolean"},
		"type $.or": {"array"}, "type $.or[]": {"object"},
		"text $": {"array"}, "text $[]": {"object"}, "text $[].a": {"integer"}, "text $[].c": {"object"},
		"text $[].c.d": {"number"}, "text $[].c.e": {"string"}, "text $[].c.f": {"boolean"},
	}
	if diff := cmp.Diff(want, o); diff != "" {
		t.Error(diff)
	}
}

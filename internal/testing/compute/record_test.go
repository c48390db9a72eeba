package compute

import (
	"maps"
	"os"
	"testing"
	"testing/fstest"
)

func TestOnlyAMissIsSearchedAndRecorded(t *testing.T) {
	t.Chdir(t.TempDir())
	files := fstest.MapFS{recordFile: {Data: []byte(`{"kept": "1", "shifted": "2", "removed": "3"}`)}}
	if err := os.CopyFS(".", files); err != nil {
		t.Fatal(err)
	}
	bugs := []string{"kept", "shifted", "new"}
	for _, c := range []struct {
		name    string
		records bool
		want    Record
	}{
		{"a check writes nothing", false, Record{"kept": "1", "shifted": "2"}},
		{"with the flag", true, Record{"kept": "1", "shifted": "9", "new": "9"}},
	} {
		*recording = c.records
		t.Run(c.name, func(t *testing.T) {
			r := OpenRecord(t, bugs)
			for _, bug := range bugs {
				r.Find(t, bug, func(story string) bool { return story != "2" }, func() string { return "9" })
			}
		})
		*recording = false
		if got := OpenRecord(t, bugs); !maps.Equal(got, c.want) {
			t.Errorf("%s: the record is %v, want %v", c.name, got, c.want)
		}
	}
}

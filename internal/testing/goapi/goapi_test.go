package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

// sample is a module whose only documented package is client. A line that ends with .go begins a file.
const sample = `client/client.go
package client
import ("example.com/m/parts"; "example.com/m/internal/clock")
type Status struct { Parts []*parts.Part; At clock.Time; hidden int }
type Store interface { Get(key string) error }
func Dial(dir string) (Status, error) { return Status{}, nil }
parts/parts.go
package parts
type Part struct { Name string; Kind Kind; Shape Shape }
type Shape interface { shape() }
type Round struct { Radius int }
func (Round) shape() {}
func (Part) Size() int { return 0 }
type Kind int
const Small Kind = 1
func Unrelated() {}
internal/clock/clock.go
package clock
type Time struct { Seconds int }
`

func apiOf(t *testing.T, source string) api {
	t.Helper()
	files := fstest.MapFS{"go.mod": {Data: []byte("module example.com/m\ngo 1.26\n")}}
	var file *fstest.MapFile
	for line := range strings.Lines(source) {
		if name := strings.TrimSpace(line); strings.HasSuffix(name, ".go") {
			file = &fstest.MapFile{}
			files[name] = file
		} else {
			file.Data = append(file.Data, line...)
		}
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	found, err := readAPI(t.Context(), dir, "./client")
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestWhatBreaksAProgram(t *testing.T) {
	released := apiOf(t, sample)
	for _, c := range []struct {
		name  string
		edits []string // pairs of old and new text
		want  string   // the name that is reported; empty: the change is compatible
	}{
		{"a parameter is renamed", []string{"dir string", "path string"}, ""},
		{"a field is added", []string{"hidden int", "Shown int"}, ""},
		{"a function of an exposed package is removed", []string{"func Unrelated() {}", ""}, ""},
		{"an internal package moves", []string{"internal/clock", "internal/host/clock"}, ""},
		{"an exposed package moves", []string{"m/parts", "m/sub/parts", "parts/parts.go", "sub/parts/parts.go"}, "parts"},
		{"a parameter changes", []string{"dir string", "dir ...string"}, "client.Dial"},
		{"an interface grows", []string{"Get(key string) error", "Get(key string) error; Close()"}, "client.Store"},
		{"an exposed field is removed", []string{"Name string;", ""}, "parts.Part.Name"},
		{"an internal type loses a field", []string{"Seconds int", ""}, "clock.Time.Seconds"},
		{"an implementation loses a field", []string{"Radius int", ""}, "parts.Round.Radius"},
		{"a method needs a pointer", []string{"(Part) Size", "(*Part) Size"}, "parts.Part.Size"},
		{"a constant changes", []string{"Kind = 1", "Kind = 2"}, "parts.Small"},
		{"a struct can no longer be compared", []string{"Name string;", "Name string; list []int;"}, "parts.Part =="},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			current := apiOf(t, strings.NewReplacer(c.edits...).Replace(sample))
			mention := "`" + c.want + "`"
			if broken := unannounced(released, current, "# Changes\n## 2.0\n"+mention+"\n## 1.0\n"); len(broken) > 0 {
				t.Errorf("although the changelog mentions %s: %q", mention, broken)
			}
			broken := unannounced(released, current, "# Changes\n## 2.0\n## 1.0\n"+mention)
			if c.want != "" && (len(broken) != 1 || !strings.HasPrefix(broken[0], c.want+" ")) {
				t.Errorf("got %q, want %s", broken, c.want)
			}
		})
	}
}

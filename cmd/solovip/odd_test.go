package main

import (
	"fmt"
	"io"
	"maps"
	"net/netip"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/upgrade"
	lvsdaemon "github.com/solovip/solovip/daemon/lvsd"
	"github.com/solovip/solovip/daemon/settings"
)

// oddities are what stands in files of a wrong structure.
var oddities = []string{
	"{", "}", "{ {", "} }", "{ }", "}\n{", "\"", "'", "\"\"", "''", "\" \"", "\\", "\n", "\r\n", "\t", "#", "!", "=", ":", ";", ",", "/", "-", "0", "-1", "\x00", "\u00a0",
	"@node1 ", "@^node1 ", "@", "@^", "$A=", "$A=x", "$A= \\\n{ \\\n}\n", "$A", "${A}", "${A", "${_RANDOM}", "${_ENV A}", "${_PWD}",
	"~SEQ(A,1,3) ", "~SEQ(A,3,1,2) ", "~LST(A,{,}) ", "~LST({A,B},{1,2},{3}) ", "{{ a }}", "{% a %}", "include ", "include x.conf", "include other.conf", "includea {x,y}.conf", "include *.conf", "include",
	strings.Repeat("x", 300), strings.Repeat("9", 30), strings.Repeat("word ", 300), strings.Repeat("{ ", 70), strings.Repeat("} ", 9),
}

// TestOddFilesAreRead: a file of a wrong structure causes no panic. If a node may start with what is left of it, then it can.
func TestOddFilesAreRead(t *testing.T) {
	s := newScribe(t, "/d")
	from, to := seeds(t, 300, 300)
	started := 0
	for seed := from; seed <= to; seed++ {
		text, other := s.write(seed), s.write(seed+1<<32)
		if seed%2 == 0 {
			text = s.jumbled()
		} else {
			text = s.damaged(text, other)
		}
		starts, wrong := read(text, other)
		if wrong != "" {
			t.Fatalf("seed %d: %s\nreplay: SOLOVIP_SEEDS=%[1]d-%[1]d go test ./cmd/solovip -run %[3]s\n%[4]s", seed, wrong, t.Name(), text)
		}
		if starts {
			started++
		}
	}
	if t.Logf("%d of %d start", started, to-from+1); to-from > 100 && started < int(to-from)/10 {
		t.Error("hardly any starts: this proves little")
	}
}

// damaged returns the text with a few changes to its structure.
func (s *scribe) damaged(text, other string) string {
	lines := strings.SplitAfter(text, "\n")
	others := strings.SplitAfter(other, "\n")
	for range 1 + s.rand.IntN(4)*s.rand.IntN(10) {
		i, j := s.rand.IntN(len(lines)), s.rand.IntN(len(lines))
		i, j = min(i, j), max(i, j)
		words := strings.SplitAfter(lines[i], " ")
		w := s.rand.IntN(len(words))
		odd := oddities[s.rand.IntN(len(oddities))]
		switch s.rand.IntN(10) {
		case 0: // a line is missing
			lines[i] = ""
		case 1: // a word is missing
			words[w] = ""
			lines[i] = strings.Join(words, "")
		case 2: // the end of a line is missing
			lines[i] = strings.TrimRight(lines[i], "\n")
		case 3: // a line is elsewhere
			lines[i], lines[j] = lines[j], lines[i]
		case 4: // some lines are there twice
			lines[j] += strings.Join(lines[i:min(j, i+20)], "")
		case 5: // a line of another file
			lines[i] += others[s.rand.IntN(len(others))]
		case 6: // the rest is missing
			if s.rand.IntN(5) == 0 {
				lines = lines[:j+1]
			}
		default:
			words[w] = odd + words[w]
			if s.rand.IntN(2) == 0 {
				words[w] = odd
			}
			lines[i] = strings.Join(words, "")
		}
	}
	return strings.Join(lines, "")
}

// jumbled returns keywords with their usual values, in any blocks.
func (s *scribe) jumbled() string {
	sections := slices.Sorted(maps.Keys(s.sections))
	var text strings.Builder
	depth := 0
	for range 5 + s.rand.IntN(60) {
		section := sections[s.rand.IntN(len(sections))]
		if s.rand.IntN(3) == 0 || depth == 0 {
			section = "root"
		}
		all := s.sections[section]
		if len(all) == 0 {
			continue // none of them is supported
		}
		k := all[s.rand.IntN(len(all))]
		s.block = 1 + s.rand.IntN(3)
		switch s.rand.IntN(12) {
		case 0:
			text.WriteString(oddities[s.rand.IntN(len(oddities))])
			continue
		case 1, 2, 3:
			text.WriteString("}\n")
			depth = max(0, depth-1)
			continue
		case 4:
			text.WriteString("{\n")
			depth++
			continue
		case 5:
			text.WriteString(k.name + "\n")
			continue
		}
		text.WriteString(k.name + " " + s.filled(s.value(section, k)))
		if k.block != "-" {
			text.WriteString(" {")
			depth++
		}
		text.WriteString("\n")
	}
	return text.String()
}

// read does with a file what a check, a start and an upgrade do. It returns whether a node may start, and what goes wrong.
func read(text, other string) (starts bool, wrong string) {
	defer func() {
		if p := recover(); p != nil {
			wrong = fmt.Sprintf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	opt := config.Options{
		FS:  fstest.MapFS{"x.conf": &fstest.MapFile{Data: []byte(text)}, "other.conf": &fstest.MapFile{Data: []byte(other)}},
		Dir: "/", Hostname: "node1", Random: func(lo, _ int) int { return lo }, Getenv: func(string) (string, bool) { return "{", true },
		Program: func(string, string) error { return nil }, User: func(string, string) (bool, error) { return true, nil }, Safe: func([]string) error { return nil },
		Interface: func(string) bool { return true },
	}
	began := time.Now()
	site, report := config.LoadSite("x.conf", opt)
	if took := time.Since(began); took > 10*time.Second {
		return false, fmt.Sprintf("reading takes %v", took)
	}
	if err := report.Render(io.Discard); err != nil {
		return false, err.Error()
	}
	for _, f := range report.Findings {
		if f.Text == "" || f.Pos.Line < 1 || f.Pos.Col < 1 {
			return false, fmt.Sprintf("a finding without text or place: %+v", f)
		}
	}
	cfg := site.Config
	if !report.HasErrors() && cfg.Cluster == nil {
		if _, err := upgrade.Write(cfg, upgrade.Options{File: "/x.conf", Cluster: "c", Nodes: []config.Member{{Name: "a"}, {Name: "b"}}, Quorum: true, ReadFile: func(string) ([]byte, error) { return []byte(other), nil }}); err != nil {
			return false, "upgrade: " + err.Error()
		}
	}
	if cfg.Start() != nil {
		return false, ""
	}
	if err := lvsdaemon.Check(cfg); err != nil {
		return true, "balancing: " + err.Error()
	}
	plan, err := settings.New(cfg, []netip.Addr{netip.MustParseAddr("192.0.2.1")})
	if err != nil {
		return false, "" // this host is not in the cluster
	}
	if err := plan.Err(); err != nil && report.HasErrors() {
		return true, fmt.Sprintf("a node may start and cannot: %v", err)
	}
	return true, ""
}

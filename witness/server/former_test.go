package server

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/internal/testing/await"
)

func TestNamesOfOtherAuthorities(t *testing.T) {
	const former, present, lb01 = "/solovip/edge/", "/solovip/edge:1/", "10.0.0.11"
	unmigrated, migrated := prefixes{former: {}}, prefixes{former: {}, present: {members: true, migrated: true}}
	for _, c := range []struct {
		found            prefixes
		name, from, want string
	}{
		{nil, "lb01.example.com", lb01, present},
		{nil, "LB01.Example.com", lb01, present},
		{nil, "lb01.example.com", "10.0.0.12", ""},
		{nil, "lb01.example.com", "10.9.9.9", ""},
		{nil, "lb01.lan", lb01, ""}, // that is the name of lb01 in a cluster lan
		{nil, "lb011.example.com", lb01, ""},
		{unmigrated, "lb01", lb01, present + " " + former},
		{unmigrated, "balancer", lb01, present + " " + former},
		{unmigrated, "balancer", "10.9.9.9", ""},
		{unmigrated, "db1", lb01, "/solovip/core:2/"},
		{migrated, "lb01.lan", lb01, present},
		{migrated, "lb01.lan", "10.9.9.9", ""},
		{prefixes{former: {}, present: {members: true}}, "lb01", lb01, present}, // it has begun anew: format 1 stays out
		{prefixes{former: {members: true}}, "lb01", lb01, present},              // the records of a cluster without a key
	} {
		s := &Server{found: c.found}
		s.Admit([]Corner{
			{"edge", present, []Node{node("lb01", lb01), node("lb02", "10.0.0.12")}},
			{"core", "/solovip/core:2/", []Node{node("db1", "10.0.0.31")}},
		})
		var got []string
		for _, corner := range s.open(c.name, netip.MustParseAddr(c.from)) {
			got = append(got, corner.Prefix)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("with %v, CN=%s from %s opens %v, want %q", c.found, c.name, c.from, got, c.want)
		}
	}
}

func TestNewerDirectoryIsRefused(t *testing.T) {
	cfg := config(t, &await.Log{})
	const newer = "format=99 10.0.0.13:2379\n"
	mark := filepath.Join(cfg.DataDir, markFile)
	write(t, mark, newer)
	err := run(t, cfg).end(t)
	if text, _ := os.ReadFile(mark); !format.Refused(err) || string(text) != newer {
		t.Errorf("%v; the mark is %q", err, text)
	}
}

package confdiff

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/syntax"
)

// This file compares two versions of one node's configuration statement by statement, for the preview of a reload.

// nameWords returns how many of the words after a keyword are the statement's name. For example, a virtual_server is named by two words,
// its address and its port.
func nameWords(keyword string) int {
	switch keyword {
	case "virtual_server", "real_server":
		return 2
	case "vrrp_instance", "vrrp_sync_group", "vrrp_script", "vrrp_track_process", "vrrp_track_file", "track_file", "bfd_instance",
		"virtual_server_group", "guard", "cluster", "node", "witness":
		return 1
	}
	return 0
}

// isHarmless reports whether the value of a keyword cannot be a secret.
func isHarmless(keyword string) bool {
	return slices.Contains([]string{
		"priority", "state", "interface", "virtual_router_id", "advert_int", "version", "preempt_delay", "unicast_src_ip", "weight",
		"interval", "timeout", "rise", "fall", "delay_loop", "lb_algo", "lb_kind", "lvs_sched", "lvs_method", "persistence_timeout",
	}, keyword)
}

// isOpened reports whether Changes looks inside a block and compares its statements one by one. For any other block, Changes only says that
// the block has changed.
func isOpened(n *syntax.Node) bool {
	unnamed := []string{"global_defs", "virtual_ipaddress", "virtual_ipaddress_excluded", "static_ipaddress", "unicast_peer"}
	return n.Block && (nameWords(n.Keyword()) > 0 || slices.Contains(unnamed, n.Keyword()))
}

// Changes returns a line for each statement that was added, removed or changed. A different order of the statements is no change.
func Changes(before, after []*syntax.Node) (lines []string) {
	old := byLabel(before)
	next := byLabel(after)
	for _, label := range keysOfBoth(old, next) {
		was, is := old[label], next[label]
		switch {
		case was == nil:
			lines = append(lines, strings.TrimSpace(label+" "+is.value())+" is added")
		case is == nil:
			lines = append(lines, strings.TrimSpace(label+" "+was.value())+" is removed")
		case isOpened(was[0]) && isOpened(is[0]):
			for _, line := range Changes(was.children(), is.children()) {
				lines = append(lines, label+": "+line)
			}
		case was.value() != is.value():
			lines = append(lines, fmt.Sprintf("%s changes from %s to %s", label, was.value(), is.value()))
		case !slices.Equal(was.words(), is.words()):
			lines = append(lines, label+" changes")
		}
	}
	return lines
}

// ChangedPools returns the names of the virtual servers that are in both versions, but with different contents.
func ChangedPools(before, after []*syntax.Node) map[string]bool {
	old := byLabel(before)
	names := map[string]bool{}
	for label, is := range byLabel(after) {
		name, isPool := strings.CutPrefix(label, "virtual_server ")
		if isPool && old[label] != nil && !slices.Equal(old[label].words(), is.words()) {
			names[name] = true
		}
	}
	return names
}

// statements are the statements of one block that have the same label: see labelOf.
type statements []*syntax.Node

func byLabel(nodes []*syntax.Node) map[string]statements {
	all := map[string]statements{}
	for _, n := range nodes {
		label := labelOf(n)
		all[label] = append(all[label], n)
	}
	return all
}

// labelOf returns the name under which a statement is compared and shown, such as "vrrp_instance VI_1". If the first word is neither a
// keyword nor an address, it is not shown, because it may be a password that has slipped into the wrong line.
func labelOf(n *syntax.Node) string {
	label := n.Keyword()
	address, _, _ := strings.Cut(label, "/")
	if _, err := netip.ParseAddr(address); err != nil && !config.IsKeyword(label) {
		return "a line without a known keyword"
	}
	args := n.Args()
	for _, word := range args[:min(len(args), nameWords(label))] {
		label += " " + word.Text
	}
	return label
}

// value returns the value of the last statement, which is the one that takes effect. It returns "" if the value might be a secret.
func (s statements) value() string {
	last := s[len(s)-1]
	if !isHarmless(last.Keyword()) || len(last.Args()) == 0 {
		return ""
	}
	return last.Args()[0].Text
}

func (s statements) children() (all []*syntax.Node) {
	for _, n := range s {
		all = append(all, n.Children...)
	}
	return all
}

// words flattens the statements into a list of words, so that they can be compared regardless of layout and comments.
func (s statements) words() (all []string) {
	for _, n := range s {
		for _, word := range n.Words {
			all = append(all, word.Text)
		}
		all = append(all, "{")
		all = append(all, statements(n.Children).words()...)
		all = append(all, "}")
	}
	return all
}

package config

import (
	"cmp"
	_ "embed"
	"slices"
	"strings"
	"sync"
)

//go:embed keywords.md
var keywordsText string

// row is one keyword of a section of keywords.md.
type row struct {
	keyword string
	args    string // "0", "1", "+" or "?"
	inside  string // section of its block; "*": entries; "-": no block
	state   string // "yes", "no", "same" or "old"
	note    string
}

// block reports whether the keyword has a block.
func (r row) block() bool { return r.inside != "-" }

// sections returns keywords.md as a map from section names to rows, in order.
var sections = sync.OnceValue(func() map[string][]row { //nolint:gochecknoglobals // a table
	out := make(map[string][]row)
	section := ""
	for line := range strings.Lines(keywordsText) {
		line = strings.TrimSpace(line)
		if name, ok := strings.CutPrefix(line, "## "); ok {
			name, parent, _ := strings.Cut(name, ":")
			section = strings.TrimSpace(name)
			out[section] = slices.Clone(out[strings.TrimSpace(parent)])
			continue
		}
		if !strings.HasPrefix(line, "| ") || strings.HasPrefix(line, "| keyword ") {
			continue
		}
		f := strings.Split(strings.Trim(line, "|"), "|")
		if len(f) != 5 || section == "" {
			panic("internal error: the built-in keyword table (config/keywords.md) has a bad row: " + line)
		}
		for i := range f {
			f[i] = strings.TrimSpace(f[i])
		}
		out[section] = append(out[section], row{f[0], f[1], f[2], f[3], f[4]})
	}
	return out
})

// find returns the row of a keyword in a section.
func find(section, keyword string) (row, bool) {
	rows := sections()[section]
	for i := range rows {
		if rows[i].keyword == keyword {
			return rows[i], true
		}
	}
	return row{}, false
}

// homes returns the sections that have the keyword, the most common ones first.
func homes(keyword string) []string {
	used := []string{"vrrp_instance", "vrrp_script", "global_defs", "authentication"}
	var out []string
	for name := range sections() {
		if _, ok := find(name, keyword); ok {
			out = append(out, name)
		}
	}
	slices.SortFunc(out, func(a, b string) int {
		i, j := slices.Index(used, a), slices.Index(used, b)
		return cmp.Or(cmp.Compare(uint(i), uint(j)), cmp.Compare(a, b)) // -1, not in the list, becomes the largest
	})
	return out
}

// addressLists are the blocks whose entries are addresses, so that a keyword cannot be an entry.
var addressLists = []string{"virtual_ipaddress", "virtual_ipaddress_excluded", "unicast_peer"} //nolint:gochecknoglobals // a table

// agreed are the keywords that all nodes must read alike. Otherwise they do not accept each other's adverts, and each takes
// the addresses.
//
//nolint:gochecknoglobals // a table
var agreed = []string{
	"version", "vrrp_version", "advert_int", "authentication", "auth_type", "auth_pass", "auth_hmac", "virtual_router_id", "strict_mode", "vrrp_strict",
	"unicast_src_ip", "unicast_peer", "mcast_src_ip", "mcast_dst_ip", "vrrp_mcast_group4", "vrrp_mcast_group6",
	"old_unicast_checksum", "skip_check_adv_addr", "vrrp_skip_check_adv_addr",
}

// harmless reports whether no address, peer or server is lost if keepalived ignores a statement with that keyword.
func harmless(keyword string) bool {
	in := homes(keyword)
	if len(in) == 0 || keyword == "auth_hmac" || slices.Contains(addressLists, keyword) || isCommand(keyword) && !strings.HasPrefix(keyword, "notify") {
		return false
	}
	if in[0] != "vrrp_instance" && slices.ContainsFunc(in, func(section string) bool {
		return slices.Contains([]string{"root", "virtual_server", "real_server"}, section)
	}) {
		return false
	}
	return keyword == "url" || // that of a checker, although a bucket has one, too
		keyword != "interface" && keyword != "virtual_router_id" && !slices.ContainsFunc(in, func(section string) bool { return slices.Contains(ours, section) })
}

// nowhere is the level of a keyword that none of the open blocks knows.
const nowhere = -1

// level tells the parser to which of the open blocks a statement belongs, so that a missing } is reported at
// the right place. A statement belongs to an outer block if only that one knows the keyword, or if it opens a
// block inside a list of entries.
func level(path []string, keyword string, block bool) int {
	const usualDepth = 8                                   // up to which nothing is allocated
	chain := append(make([]string, 0, usualDepth), "root") // the section inside each block of path
	for _, k := range path {
		r, ok := find(chain[len(chain)-1], k)
		if !ok || !r.block() {
			return nowhere
		}
		chain = append(chain, r.inside)
	}
	entries := chain[len(chain)-1] == "*"
	if _, known := find(chain[len(chain)-1], keyword); known {
		return len(path)
	}
	if entries && !block && !slices.Contains(addressLists, path[len(path)-1]) {
		return len(path)
	}
	for i := len(chain) - 2; i >= 0; i-- {
		r, known := find(chain[i], keyword)
		if known && (i > 0 || r.block()) && (!entries || !block || r.block()) {
			return i
		}
	}
	isEntry := entries && !block && isAddress(keyword)
	if isEntry {
		return len(path)
	}
	if !block {
		return nowhere
	}
	for i, section := range slices.Backward(chain) { // the keyword of a block may be misspelled
		if meantBlock(section, keyword) {
			return i
		}
	}
	return nowhere
}

// needsBlock tells the parser whether a statement needs a block.
func needsBlock(path []string, keyword string) bool {
	section := "root"
	for _, k := range path {
		r, ok := find(section, k)
		if !ok || !r.block() {
			return false
		}
		section = r.inside
	}
	r, ok := find(section, keyword)
	return ok && r.block()
}

// meantBlock reports whether a misspelled keyword probably stands for a block of the section.
func meantBlock(section, keyword string) bool {
	r, _ := guess(section, keyword, nil)
	return r.block()
}

package config

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/solovip/solovip/config/syntax"
)

// loopback is the interface that leads to no other host.
const loopback = "lo"

// builtin are the names that iproute2 knows without its tables.
var builtin = map[string]map[string]int{ //nolint:gochecknoglobals // a table
	"rt_tables": {"default": 253, "main": 254, "local": 255},
	"rt_protos": {"redirect": 1, "kernel": 2, "boot": 3, "static": 4, "ra": 9, "bird": 12, "dhcp": 16, "keepalived": 18, "bgp": 186, "ospf": 188},
	"rt_scopes": {"global": 0, "universe": 0, "site": 200, "link": 253, "host": 254, "nowhere": 255},
}

// iproute2 returns the directories with its tables of names. The first one has precedence.
func iproute2() []string { return []string{"etc/iproute2", "usr/share/iproute2", "usr/lib/iproute2"} }

// readIproute2 reads a keyword about these directories. It returns false for any other keyword.
func (l *loader) readIproute2(n *syntax.Node) bool {
	switch n.Keyword() {
	case "iproute_etc_dir":
		l.iproute2[0] = strings.Trim(n.Args()[0].Text, "/")
	case "iproute_usr_dir":
		l.iproute2 = []string{l.iproute2[0], strings.Trim(n.Args()[0].Text, "/")}
	default:
		return false
	}
	return true
}

// named reads a decimal, octal or hexadecimal number up to most, or a name from one of iproute2's tables.
func (l *loader) named(table string, w syntax.Word, most uint32) (int, bool) {
	if n, err := strconv.ParseUint(w.Text, 0, 32); err == nil {
		return int(n), n <= uint64(most)
	}
	if l.names[table] == nil {
		if l.names == nil {
			l.names = map[string]map[string]int{}
		}
		l.names[table] = l.readNames(table)
	}
	n, known := l.names[table][w.Text]
	return n, known
}

// readNames reads a table of names, for example rt_tables. If it does not exist, only the built-in names are known.
func (l *loader) readNames(table string) map[string]int {
	from := l.opt.FS
	if from == nil {
		from = os.DirFS("/")
	}
	names := map[string]int{}
	maps.Copy(names, builtin[table])
	for _, dir := range slices.Backward(l.iproute2) {
		files := []string{path.Join(dir, table)}
		if more, err := fs.ReadDir(from, files[0]+".d"); err == nil {
			for _, f := range more {
				files = append(files, path.Join(files[0]+".d", f.Name()))
			}
		}
		for _, f := range files {
			text, err := fs.ReadFile(from, f)
			if err != nil {
				continue
			}
			for line := range strings.Lines(string(text)) {
				line, _, _ = strings.Cut(line, "#")
				if f := strings.Fields(line); len(f) >= 2 {
					if n, err := strconv.ParseUint(f[0], 0, 32); err == nil {
						names[f[1]] = int(n)
					}
				}
			}
		}
	}
	return names
}

// interfaceName reads the name of an interface. As in keepalived, a name that is too long is ignored.
func (l *loader) interfaceName(keyword string, w syntax.Word, to *string) {
	if w.Text = l.InterfaceName(w.Text); len(w.Text) > maxLabel {
		l.Warn(w, "use a name of at most 15 characters",
			"%s is not a valid interface name: the %s line is ignored", quote(w.Text), keyword)
		return
	}
	l.noLabel(w)
	*to = w.Text
}

// noLabel warns if the name is the label of an address, which ifconfig shows like an interface.
func (l *loader) noLabel(iface syntax.Word) {
	if name, _, is := strings.Cut(iface.Text, ":"); is {
		l.Warn(iface, "use "+name+" as the interface, and add label "+iface.Text+" after the address",
			"%s is an address label, not an interface: any instance that depends on this name stays in FAULT", quote(iface.Text))
	}
}

package upgrade

import (
	"path"
	"slices"
	"strconv"
	"strings"
)

// longestName is the limit for the name of a guard, in bytes. Claims may have longer names.
const longestName = 63

// freeName returns a name that is valid for a guard and for a claim, resembles the wanted one, and is not taken.
func freeName(wanted string, taken []string) string {
	base := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '_' || r == '.' {
			return r
		}
		return '-'
	}, wanted)
	if base = strings.Trim(base, ".-"); base == "" {
		base = "service"
	}
	for i, suffix := 2, ""; ; i++ {
		if name := base[:min(len(base), longestName-len(suffix))] + suffix; !slices.Contains(taken, name) {
			return name
		}
		suffix = "-" + strconv.Itoa(i)
	}
}

// unitName returns the unit that systemctl means by a name.
func unitName(name string) string {
	if slices.Contains([]string{".target", ".socket", ".timer", ".mount", ".automount", ".path", ".swap", ".slice"}, path.Ext(name)) {
		return name
	}
	return name + ".service"
}

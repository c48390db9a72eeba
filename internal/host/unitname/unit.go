package unitname

import (
	"os"
	"path/filepath"
	"strings"
)

// The units of a node.
const (
	OwnUnit        = "solovip.service"
	KeepalivedUnit = "keepalived.service"
)

// Unit returns the unit that runs the node on this host. Where solovip stands in for keepalived, whatever drives keepalived goes on doing so.
func Unit() string {
	program, err := filepath.EvalSymlinks("/usr/sbin/keepalived")
	if _, missing := os.Lstat("/etc/systemd/system/multi-user.target.wants/" + OwnUnit); err == nil && missing != nil && filepath.Base(program) == "solovip" {
		return KeepalivedUnit
	}
	return OwnUnit
}

// Remedy returns a remedy as it is on a host that runs solovip under the name keepalived.
func Remedy(text string) string {
	pairs := []string{
		"solovip config check;", "keepalived -t;",
		"solovip reload --", "solovip reload --", // the unit has nothing like these flags
		"solovip reload", "systemctl reload keepalived",
	}
	for _, verb := range []string{"systemctl start", "systemctl stop", "systemctl restart", "systemctl reload", "systemctl status", "journalctl -u"} {
		pairs = append(pairs, verb+" solovip-", verb+" solovip-", verb+" solovip", verb+" keepalived") // the other units keep their names
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

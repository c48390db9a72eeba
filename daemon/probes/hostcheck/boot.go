package hostcheck

import (
	"crypto/x509"
	"encoding/pem"
	"io/fs"
	"strings"

	"github.com/solovip/solovip/internal/host/unitname"
	"github.com/solovip/solovip/node/diagnose"
)

// This file checks that solovip's daemon, and the timer that renews its certificate, would start again after a reboot.

const renewTimer = "solovip-renew.timer"

// Boot finds solovip's own systemd units that this member needs, but that are not enabled. It reads systemd's symbolic links instead of
// asking systemd, which may hang.
type Boot struct {
	root fs.FS
	unit string // the unit that runs this process; empty if it is not one of solovip's own
}

// NewBoot returns a Boot for this process. root is the host's file system.
func NewBoot(root fs.FS) Boot {
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // without it no unit is known
	for _, unit := range []string{unitname.OwnUnit, "solovip-witness.service"} {
		if strings.Contains(string(groups), "/"+unit+"\n") {
			return Boot{root, unit}
		}
	}
	return Boot{}
}

// Disabled returns the units that have to be enabled.
func (b Boot) Disabled() (off diagnose.Disabled) {
	if b.unit == "" {
		return off
	}
	if !b.enabled(b.unit, "multi-user.target") {
		off.Daemon = b.unit
	}
	if !b.enabled(renewTimer, "timers.target") && b.renewable() {
		off.Timer = renewTimer
	}
	return off
}

// enabled reports whether the unit is wanted by its usual target, or by any other unit.
func (b Boot) enabled(unit, target string) bool {
	for _, dir := range []string{"etc", "usr/lib"} {
		if _, err := fs.Lstat(b.root, dir+"/systemd/system/"+target+".wants/"+unit); err == nil {
			return true
		}
	}
	links, _ := fs.Glob(b.root, "etc/systemd/system/*.*s/"+unit) // wants, requires, upholds; the pattern is valid
	return len(links) > 0
}

// renewable reports whether the host's certificate is from the CA that `solovip init` created. The timer can renew no other.
func (b Boot) renewable() bool {
	text, _ := fs.ReadFile(b.root, "etc/solovip/tls/host.pem") // a host may have none
	block, _ := pem.Decode(text)
	if block == nil {
		return false
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return false
	}
	const madeByHand = "solovip CA" // as in deploy/README.md
	return strings.HasPrefix(cert.Issuer.CommonName, "solovip ") && cert.Issuer.CommonName != madeByHand
}

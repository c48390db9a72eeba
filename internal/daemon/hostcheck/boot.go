package hostcheck

import (
	"crypto/x509"
	"encoding/pem"
	"io/fs"
	"strings"

	"github.com/solovip/solovip/internal/core/diagnose"
	"github.com/solovip/solovip/internal/host/unitname"
)

const renewTimer = "solovip-renew.timer"

// Boot finds the shipped units that this member needs, and that would not start at boot. It reads systemd's links, so a systemd that
// hangs does not delay it.
type Boot struct {
	root fs.FS
	unit string // the shipped unit that runs this process; empty: none does
}

// NewBoot returns the Boot of this process. root is the host's file system.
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

// enabled reports whether the usual target wants the unit, or else some other unit.
func (b Boot) enabled(unit, target string) bool {
	for _, dir := range []string{"etc", "usr/lib"} {
		if _, err := fs.Lstat(b.root, dir+"/systemd/system/"+target+".wants/"+unit); err == nil {
			return true
		}
	}
	links, _ := fs.Glob(b.root, "etc/systemd/system/*.*s/"+unit) // wants, requires, upholds; the pattern is valid
	return len(links) > 0
}

// renewable reports whether the host's certificate is from the CA of `solovip init`. The timer renews no other.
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

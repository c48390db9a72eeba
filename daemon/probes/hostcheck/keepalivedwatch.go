package hostcheck

import (
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/solovip/solovip/node/diagnose"
)

// keepalivedWatch notices a keepalived that runs beside the daemon. Searching all processes is expensive on a busy host, so the watch
// searches only when the set of VRRP sockets in this network namespace has changed.
type keepalivedWatch struct {
	vips    []netip.Addr // of this daemon
	sockets []string     // the inodes of the VRRP sockets at the last search
	found   []diagnose.Keepalived
}

func (w *keepalivedWatch) look() []diagnose.Keepalived {
	sockets := vrrpSockets()
	if len(w.found) == 0 && slices.Equal(sockets, w.sockets) {
		return nil
	}
	w.sockets = sockets
	before := w.found
	w.found = nil
	for _, k := range FindKeepalived() {
		if i := slices.IndexFunc(before, func(known diagnose.Keepalived) bool { return known.PID == k.PID }); i >= 0 {
			w.found = append(w.found, before[i])
			continue
		}
		w.found = append(w.found, diagnose.Keepalived{PID: k.PID, InUnit: k.InUnit, SharesVIP: k.MayShareVIP(w.vips)})
	}
	return w.found
}

// vrrpSockets returns the inodes of the raw sockets for VRRP, and for VRRP in AH.
func vrrpSockets() (inodes []string) {
	const inodeField = 9
	for _, table := range []string{"raw", "raw6"} {
		text, _ := os.ReadFile("/proc/self/net/" + table) // IPv6 may be switched off
		for line := range strings.Lines(string(text)) {
			fields := strings.Fields(line)
			if len(fields) > inodeField && (strings.HasSuffix(fields[1], ":0070") || strings.HasSuffix(fields[1], ":0033")) {
				inodes = append(inodes, fields[inodeField])
			}
		}
	}
	return inodes
}

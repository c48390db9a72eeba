package text

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/solovip/solovip/status"
)

// Summary returns the output of `solovip status`: the verdict and the problems, then each claim with its holder and its VIPs, and
// the members. It has a dozen lines for a healthy cluster with one claim. now is the wall clock, width the number of columns.
func Summary(s status.Snapshot, now time.Time, width int) string {
	return newPage(width).status(s, now)
}

// Status returns the output of `solovip status --verbose`. It adds the protocol's details to the [Summary]: permissions, fencing
// tokens, forecasts, and what each peer reports.
func Status(s status.Snapshot, now time.Time, width int) string {
	p := newPage(width)
	p.verbose = true
	return p.status(s, now)
}

func (p *page) status(s status.Snapshot, now time.Time) string {
	p.verdict(s)
	for _, alike := range together(s.Claims, kindOfClaim) {
		p.claim(s, alike[0], alike[1:], now)
		p.gap()
	}
	if len(s.Claims) == 0 {
		p.line("", "no vrrp_instance is configured: "+s.Node+" holds no VIP")
		p.gap()
	}
	if len(s.Peers) > 0 && p.verbose {
		p.table(peerRows(s.Peers))
		p.gap()
	}
	p.witness(s)
	p.members(s)
	p.daemon(s)
	p.host(s)
	if p.verbose || s.Members == nil { // without agreed members the mode may allow split brain, and its words say so
		p.line("mode     ", s.Mode+": "+s.ModeInWords)
	} else {
		p.line("mode     ", s.Mode)
	}
	if w := s.Watchdog; w != nil && (p.verbose || w.Trouble != "") {
		p.line("watchdog ", watchdog(*w))
	}
	p.line("node     ", s.Node+version(s.Version)+", up "+span(s.UptimeMS)+doing(s))
	return p.out.String()
}

// daemon writes what is unusual about the daemon's files, reloads and upgrades.
func (p *page) daemon(s status.Snapshot) {
	p.ledger(s)
	if r := s.Reload; r != nil && r.Done < r.Asked {
		p.line("reload   ", "reading the configuration has taken "+span(r.AgeMS))
	} else if r != nil && r.Error != "" {
		p.line("reload   ", "REFUSED "+span(r.AgeMS)+" ago: "+r.Error)
	} else if s.EditedFile != "" {
		p.line("reload   ", s.EditedFile+" was edited and is not loaded yet. To preview the change: solovip reload --dry-run")
	}
	if t := s.TakeOver; t != nil {
		p.line("program  ", "the PREVIOUS VERSION is still running: "+t.Error+"; once that is fixed: solovip node --take-over")
	}
	if note := s.Formats.Note(); note != "" {
		p.line("upgrade  ", note)
	}
}

func (p *page) ledger(s status.Snapshot) {
	if s.LedgerError != "" {
		p.line("fencings ", "NOT RECORDED: "+s.LedgerError)
	}
}

// host writes what the daemon has found on this host: repairs, missing routes, BFD sessions, FIFOs and ports.
func (p *page) host(s status.Snapshot) {
	if len(s.Mended) > 0 {
		p.line("repaired ", mended(s.Mended))
	}
	for _, m := range s.Missing {
		p.line("MISSING  ", fmt.Sprintf("%s is missing %s: %s", cmp.Or(m.Claim, "this host"), m.What, m.Why))
	}
	for _, b := range s.BFD {
		p.line("bfd      ", session(b))
	}
	for _, f := range s.FIFOs {
		p.line("fifo     ", fifo(f))
	}
	for _, at := range []struct {
		what  string
		ports []status.Port
	}{{"metrics  ", s.Metrics}, {"api      ", s.API}} {
		for _, a := range at.ports {
			if a.Error != "" {
				p.line(at.what, "NOT SERVED at "+a.Address+": "+a.Error)
			}
		}
	}
}

// version returns the version of a member's program, for use after its name.
func version(v string) string {
	if v == "" {
		return ""
	}
	return " (solovip " + v + ")"
}

// session returns the state of a BFD session.
func session(b status.BFD) string {
	if b.Up {
		return fmt.Sprintf("%s (%s): up for %s", b.Name, b.Neighbor, span(b.SinceMS))
	}
	return fmt.Sprintf("%s (%s): DOWN for %s: %s", b.Name, b.Neighbor, span(b.SinceMS), b.Why)
}

// fifo returns what is wrong with a notify FIFO.
func fifo(f status.FIFO) string {
	text := f.Path
	if f.Waiting > 0 {
		text += fmt.Sprintf(": waiting lines: %d", f.Waiting)
	}
	if f.Lost > 0 {
		text += fmt.Sprintf(": dropped lines: %d", f.Lost)
	}
	if f.Error != "" {
		text += ": " + f.Error
	}
	return text
}

// watchdog returns the state of the watchdog.
func watchdog(w status.Watchdog) string {
	text := w.Mode
	if w.TimeoutMS > 0 {
		text += fmt.Sprintf(": resets this machine after %s without a keepalive; the last one was %s ago", span(w.TimeoutMS), span(w.PettedMS))
	}
	if w.Trouble != "" {
		text += ": " + w.Trouble
	}
	return text
}

// doing returns whether the node is in standby or stopping.
func doing(s status.Snapshot) string {
	text := ""
	if s.Standby {
		text += ", STANDBY MODE: takes no VIP until 'solovip standby off'"
	}
	if s.Stopping {
		text += ", STOPPING"
	}
	return text
}

// mended returns what others have changed on this host, and how often.
func mended(all []status.Mended) string {
	var parts []string
	for _, m := range all {
		parts = append(parts, fmt.Sprintf("%s %d x", m.What, m.Count))
	}
	return strings.Join(parts, ", ") + ": changed by other programs and restored by solovip; see the log"
}

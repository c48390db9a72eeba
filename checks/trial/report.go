package trial

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"strings"
	"text/tabwriter"
	"unicode"
)

// This file has the results of the checks, and formats them for the operator.

// Verdict is the combined result of a real server's checks. A worse verdict has a lower value.
type Verdict uint8

// The verdicts.
const (
	Down      Verdict = iota // the server would get no connections
	Unchecked                // no check has failed, but one could not be run
	Up
)

// String returns the verdict as the table shows it.
func (v Verdict) String() string { return [...]string{"DOWN", "not checked", "up"}[v] }

// Report has the verdicts for a whole configuration.
type Report struct {
	Pools    []Pool
	HasTable bool  // the kernel's table was read
	Unread   error // why the table could not be read; nil if it was read, or if the kernel has none
}

// Pool is a virtual server.
type Pool struct {
	Name    string
	Servers []Server
}

// Server is a real server, as the checks and the kernel see it.
type Server struct {
	Addr    netip.AddrPort
	Verdict Verdict
	Why     []string // a reason for each check that has not succeeded
	InTable bool     // the kernel's table has this server
	Weight  int      // the weight in the kernel's table
}

// dropped reports whether the server gets new connections now, and would get none from solovip.
func (s Server) dropped() bool { return s.Verdict == Down && s.Weight > 0 }

// Dropped returns the part of the report about the servers that get new connections now, and would get none from solovip.
func (r Report) Dropped() Report {
	pools := r.Pools
	r.Pools = nil
	for _, p := range pools {
		lost := Pool{Name: p.Name}
		for _, s := range p.Servers {
			if s.dropped() {
				lost.Servers = append(lost.Servers, s)
			}
		}
		if len(lost.Servers) > 0 {
			r.Pools = append(r.Pools, lost)
		}
	}
	return r
}

// Count returns how many real servers have the verdict v.
func (r Report) Count(v Verdict) (n int) {
	for _, p := range r.Pools {
		for _, s := range p.Servers {
			if s.Verdict == v {
				n++
			}
		}
	}
	return n
}

// Table returns a table for each virtual server.
func (r Report) Table() string {
	var text strings.Builder
	for _, p := range r.Pools {
		fmt.Fprintln(&text, printable(p.Name))
		var rows strings.Builder
		w := tabwriter.NewWriter(&rows, 0, 0, 2, ' ', 0)
		row := func(addr, verdict, now, why string) {
			if r.HasTable {
				verdict += "\t" + now
			}
			_, _ = fmt.Fprintf(w, "  %s\t%s\t%s\n", addr, verdict, printable(why)) // writing to memory cannot fail
		}
		row("REAL SERVER", "CHECKS", "IPVS NOW", "WHY")
		for _, s := range p.Servers {
			row(s.Addr.String(), s.Verdict.String(), s.now(), strings.Join(s.Why, "; "))
		}
		_ = w.Flush() // this also writes only to memory
		for line := range strings.Lines(rows.String()) {
			fmt.Fprintln(&text, strings.TrimRight(line, " \n"))
		}
		text.WriteByte('\n')
	}
	return text.String()
}

// now returns the text for the column "IPVS NOW", which shows the server's state in the kernel's table.
func (s Server) now() string {
	switch {
	case s.dropped():
		return fmt.Sprintf("weight %d, WOULD BE DROPPED", s.Weight)
	case s.InTable:
		return fmt.Sprintf("weight %d", s.Weight)
	}
	return "out"
}

// Summary returns a line that counts the verdicts, and one about the kernel's table.
func (r Report) Summary() string {
	text := fmt.Sprintf("real servers: %d up, %d down, %d not checked\n", r.Count(Up), r.Count(Down), r.Count(Unchecked))
	switch {
	case errors.Is(r.Unread, fs.ErrPermission):
		return text + fmt.Sprintf("the IPVS table cannot be read (reading it requires root): %v\n", r.Unread)
	case r.Unread != nil:
		return text + fmt.Sprintf("the IPVS table cannot be read: %v\n", r.Unread)
	case !r.HasTable:
		return text + "this host has no IPVS table to compare with\n"
	}
	return text + fmt.Sprintf("of the real servers that get traffic now, solovip would drop %d\n", r.Dropped().Count(Down))
}

// printable replaces the characters with which a server's answer could move the cursor or break the table.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return '?'
		}
		return r
	}, s)
}

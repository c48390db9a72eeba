package split

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/text/quote"
)

// ErrInForce says that a cut is already in force.
var ErrInForce = errors.New("an earlier `solovip split` is still dropping traffic")

// Apply adds the cut's rules to the kernel, in the network namespace of the calling thread. The cut ends by itself when
// its time is over. Apply removes the rules of an earlier cut that has ended. If an earlier cut is still in force, it
// returns ErrInForce.
func (c Cut) Apply() error {
	if err := c.Validate(); err != nil {
		return err
	}
	left, err := InForce()
	switch {
	case err != nil:
		return err
	case left > 0:
		return fmt.Errorf("%w for another %v", ErrInForce, quote.Duration(left))
	}
	if err := End(); err != nil {
		return err
	}
	conn, err := nftables.New()
	if err != nil {
		return fmt.Errorf("cannot connect to nftables: %w", hint(err))
	}
	for _, t := range c.tables() {
		conn.CreateTable(t.Table) // fails if another process was faster
		for _, s := range t.sets {
			if err := conn.AddSet(s.Set, nil); err != nil {
				return fmt.Errorf("cannot add the nftables set %s: %w", s.Name, err)
			}
			var elements []nftables.SetElement
			for _, a := range s.addrs {
				elements = append(elements, nftables.SetElement{Key: a.key, Timeout: c.For})
			}
			if err := conn.SetAddElements(s.Set, elements); err != nil {
				return fmt.Errorf("cannot add addresses to the nftables set %s: %w", s.Name, err)
			}
		}
		for _, ch := range t.chains {
			conn.AddChain(ch.Chain)
			for _, r := range ch.rules {
				conn.AddRule(&nftables.Rule{Table: t.Table, Chain: ch.Chain, Exprs: r.exprs})
			}
		}
	}
	if err := conn.Flush(); errors.Is(err, fs.ErrExist) {
		return ErrInForce
	} else if err != nil {
		return fmt.Errorf("cannot install the nftables rules: %w", hint(err))
	}
	return nil
}

// ours returns our tables in the kernel.
func ours(conn *nftables.Conn) ([]*nftables.Table, error) {
	var found []*nftables.Table
	for _, family := range []nftables.TableFamily{nftables.TableFamilyINet, nftables.TableFamilyNetdev} {
		t, err := conn.ListTableOfFamily(tableName, family)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return nil, fmt.Errorf("cannot look up the nftables table %s: %w", tableName, hint(err))
		default:
			found = append(found, t)
		}
	}
	return found, nil
}

// InForce returns how long the present cut will still drop traffic; 0: there is none, or it has ended.
func InForce() (time.Duration, error) {
	conn, err := nftables.New()
	if err != nil {
		return 0, fmt.Errorf("cannot connect to nftables: %w", hint(err))
	}
	tables, err := ours(conn)
	if err != nil {
		return 0, err
	}
	var left time.Duration
	for _, t := range tables {
		sets, err := conn.GetSets(t)
		if err != nil {
			return 0, fmt.Errorf("cannot list the sets of the nftables table %s: %w", tableName, err)
		}
		for _, s := range sets {
			elements, err := conn.GetSetElements(s)
			if err != nil {
				return 0, fmt.Errorf("cannot list the nftables set %s: %w", s.Name, err)
			}
			for _, e := range elements {
				left = max(left, e.Expires)
			}
		}
	}
	return left, nil
}

// End removes our tables. A cut that is in force ends at once.
func End() error {
	conn, err := nftables.New()
	if err != nil {
		return fmt.Errorf("cannot connect to nftables: %w", hint(err))
	}
	tables, err := ours(conn)
	if err != nil || len(tables) == 0 {
		return err
	}
	for _, t := range tables {
		conn.DelTable(t)
	}
	if err := conn.Flush(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot remove the nftables table %s: %w", tableName, hint(err))
	}
	return nil
}

// hint adds the remedy to the errors that have one.
func hint(err error) error {
	switch {
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w: run this as root", err)
	case errors.Is(err, unix.EOPNOTSUPP), errors.Is(err, unix.EAFNOSUPPORT):
		return fmt.Errorf("%w: this kernel is missing a required nf_tables feature (dropping ARP needs Linux 5.16 or later)", err)
	}
	return err
}

// span formats a duration as nft does.
func span(d time.Duration) string {
	var text strings.Builder
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{24 * time.Hour, "d"}, {time.Hour, "h"}, {time.Minute, "m"}, {time.Second, "s"}, {time.Millisecond, "ms"}} {
		if n := d / unit.length; n > 0 {
			fmt.Fprintf(&text, "%d%s", n, unit.name)
			d %= unit.length
		}
	}
	return text.String()
}

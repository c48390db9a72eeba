package settings

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp"
)

// Error says why a node cannot run with a configuration, and at which position the cause is.
type Error struct {
	Pos config.Pos // zero: no single position
	Err error
}

// Error returns the position and the reason.
func (e *Error) Error() string {
	if e.Pos.IsZero() {
		return e.Err.Error()
	}
	return fmt.Sprintf("%v: %v", e.Pos, e.Err)
}

// Unwrap returns the reason.
func (e *Error) Unwrap() error { return e.Err }

// Finding returns the error as a finding of the configuration. remedy may be empty.
func (e *Error) Finding(remedy string) config.Finding {
	return config.Finding{Pos: e.Pos, Severity: config.Error, Text: e.Err.Error(), Remedy: remedy}
}

// Check returns everything that would keep a node from running with the settings. It creates the node as the start
// does. Before that it tries each instance on its own, so that errors have the position of the instance.
func (s *Settings) Check() []*Error {
	var found []*Error
	add := func(at config.Pos, err error) {
		if err != nil {
			found = append(found, &Error{at, err})
		}
	}
	at := map[string]config.Pos{} // by instance
	for _, in := range s.Config.Instances {
		at[in.Name] = in.Pos
	}
	cfg := s.Node
	cfg.Claims = slices.Clone(cfg.Claims)
	for i := range cfg.Claims {
		c := &cfg.Claims[i]
		c.Instances = slices.Clone(c.Instances)
		for j := range c.Instances {
			in := &c.Instances[j]
			source := anywhere
			if slices.ContainsFunc(in.VRRP.Addresses, netip.Addr.Is6) {
				source = anywhere6
			}
			in.VRRP.Source, in.Address = source, source
			_, err := vrrp.New(in.VRRP)
			add(at[in.VRRP.Name], err)
			for _, a := range s.Instances[in.VRRP.Name].Addresses {
				add(at[in.VRRP.Name], a.Check())
			}
		}
	}
	if len(found) == 0 {
		_, err := node.New(cfg, node.Restored{})
		add(s.clusterPos(), err)
	}
	for _, g := range s.Config.Guards {
		for _, c := range slices.Concat(s.Claims[g.Protects].Guards, s.Claims[g.Protects].Always) {
			if c.Name == g.Name {
				add(g.Pos, guard.Check(c))
				break // a service with roles is in both lists
			}
		}
	}
	return append(found, s.checksOfOtherNodes()...)
}

// Err returns the result of Check as one error; nil: a node can run with the settings.
func (s *Settings) Err() error {
	var all []error
	for _, e := range s.Check() {
		all = append(all, e)
	}
	return errors.Join(all...)
}

// These addresses stand for the source of adverts, as an interface may get its address later (RFC 5737 section 3, RFC
// 3849).
var (
	anywhere  = netip.AddrFrom4([4]byte{192, 0, 2, 1})                    //nolint:gochecknoglobals // a constant
	anywhere6 = netip.AddrFrom16([16]byte{0x20, 0x01, 0x0d, 0xb8, 15: 1}) //nolint:gochecknoglobals // a constant
)

func (s *Settings) clusterPos() config.Pos {
	if c := s.Config.Cluster; c != nil {
		return c.Pos
	}
	return config.Pos{}
}

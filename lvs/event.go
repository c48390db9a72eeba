package lvs

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Event is something that has happened.
//
//sumtype:decl
type Event interface{ event() }

type (
	// Start is the first event.
	Start struct{}
	// Tick means that the time returned by Balancer.Deadline has come.
	Tick struct{}
	// Stop requests an orderly shutdown. It ends with Stopped.
	Stop struct{}
	// Reconfigure replaces the configuration. Everything that is the same keeps its state. The overrides in
	// the new configuration are ignored. An invalid configuration is reported and not applied.
	Reconfigure struct{ Config Config }

	// Checked brings results of checks. All available results should be in one event: if a server with ten
	// thousand real servers changes, a Step takes a millisecond, however many of them have changed.
	Checked struct{ Results []Result }

	// Kernel is the answer to the ReadKernel with the same ID.
	Kernel struct {
		ID    uint64
		State State
	}
	// KernelFailed means that the ReadKernel with the same ID has failed.
	KernelFailed struct {
		ID  uint64
		Err string
	}
	// Applied means that the steps of an Apply have been carried out. Err contains the errors of all failed steps.
	Applied struct{ Err string }

	// Address says whether an address is on this host. Until then it counts as absent.
	Address struct {
		Addr netip.Addr
		Here bool
	}
	// Instance says whether a VRRP instance is in state MASTER on this host. Until then it counts as not.
	Instance struct {
		Name   string
		Master bool
	}

	// Operate is an operator's command for a real server. The answer is Respond.
	Operate struct {
		ID       uint64
		Server   string         // the virtual server; empty: all that have the real server
		Real     netip.AddrPort // port 0: all ports
		Override Override
	}
)

func (Start) event()        {}
func (Tick) event()         {}
func (Stop) event()         {}
func (Reconfigure) event()  {}
func (Checked) event()      {}
func (Kernel) event()       {}
func (KernelFailed) event() {}
func (Applied) event()      {}
func (Address) event()      {}
func (Instance) event()     {}
func (Operate) event()      {}

// Result is the state of a check. Retries have been applied: it is not the outcome of a single attempt.
type Result struct {
	Check CheckID
	Up    bool
	// Unknown means that the check could not be made, and Why says why. The last result stays valid.
	Unknown bool
	// Adjust changes the weight of the real servers that have the check.
	Adjust Adjust
	Why    string // the reason, for people
}

// Adjust is a change of a weight by a check.
type Adjust struct {
	Kind  AdjustKind
	Value int
}

// AdjustKind says what the Value of an Adjust means.
type AdjustKind uint8

// The kinds of an Adjust.
const (
	Keep AdjustKind = iota // the previous change stays in effect
	Set                    // the new weight, from MISC_CHECK with misc_dynamic
	Add                    // to be added to the weight, from FILE_CHECK
)

// Override is an operator's setting for a real server. It has precedence over checks and
// configured weights until it is cleared.
type Override struct {
	Kind   OverrideKind `json:"do"`
	Weight int          `json:"weight,omitempty"` // only with OverrideWeight: 0 to 65535
}

// OverrideKind is the type of an override.
type OverrideKind uint8

// The kinds of an Override.
const (
	NoOverride     OverrideKind = iota // enable: clear the override
	Drain                              // weight 0: no new connections
	OverrideWeight                     // a fixed weight while the server is up
	Disable                            // remove the server from the table
)

var overrideKinds = [...]string{"enable", "drain", "weight", "disable"} //nolint:gochecknoglobals // a table

// String returns "enable", "drain", "weight" or "disable".
func (k OverrideKind) String() string { return overrideKinds[k] }

// MarshalText returns the same word as String.
func (k OverrideKind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText accepts the words returned by String.
func (k *OverrideKind) UnmarshalText(text []byte) error {
	i := slices.Index(overrideKinds[:], string(text))
	if i < 0 {
		return fmt.Errorf("%q is not a valid override: expected one of %s", text, strings.Join(overrideKinds[:], ", "))
	}
	*k = OverrideKind(i)
	return nil
}

// StoredOverride is an override with its server, as stored on disk.
type StoredOverride struct {
	Server   string         `json:"server"`
	Real     netip.AddrPort `json:"real"`
	Override                // in JSON its fields are next to these
}

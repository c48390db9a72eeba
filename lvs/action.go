package lvs

import "net/netip"

// Action is an effect that the daemon has to carry out. Actions have to be carried out in order.
//
//sumtype:decl
type Action interface{ action() }

type (
	// ReadKernel requests the kernel's state, after all earlier steps have been carried out.
	// The answer is Kernel or KernelFailed.
	ReadKernel struct{ ID uint64 }
	// Apply changes the kernel's state step by step. If a step for one service fails, the steps for other
	// services are still carried out. The answer is Applied.
	Apply struct{ Steps []Step }
	// StartCheck starts a check. Its results arrive as Checked.
	StartCheck struct {
		Check CheckID
		// Resumes says that a real server keeps an earlier verdict until this check has a result. So it should not wait for a warm-up.
		Resumes bool
	}
	// StopCheck stops a check. Later results are ignored.
	StopCheck struct{ Check CheckID }
	// Notify runs a script. The scripts of one virtual server run one after the other, in order.
	Notify struct {
		What   Notification
		Server string
		Real   netip.AddrPort // only with RealUp and RealDown
		Why    string         // the reason, for people; empty: the initial state, or the balancer is shutting down
	}
	// StoreOverrides replaces the overrides on disk.
	StoreOverrides struct{ All []StoredOverride }
	// Respond answers an operator. If the command was rejected, Err says why.
	Respond struct {
		ID        uint64
		Text, Err string
	}
	// Tell is a message for the log about a change and its reason.
	Tell struct {
		Warning   bool
		Again     bool   // it is no change of state, and may come again and again
		Name      string // the server that it is about; may be empty
		Text, Why string
	}
	// Stopped is the last action, when the shutdown is complete.
	Stopped struct{}
)

func (ReadKernel) action()     {}
func (Apply) action()          {}
func (StartCheck) action()     {}
func (StopCheck) action()      {}
func (Notify) action()         {}
func (StoreOverrides) action() {}
func (Respond) action()        {}
func (Tell) action()           {}
func (Stopped) action()        {}

// Notification is the type of event that a script is notified of.
type Notification uint8

// The notifications, with the keywords of their scripts.
const (
	RealUp     Notification = iota // notify_up
	RealDown                       // notify_down
	QuorumUp                       // quorum_up
	QuorumDown                     // quorum_down
)

// String returns the keyword of the script.
func (n Notification) String() string {
	return [...]string{"notify_up", "notify_down", "quorum_up", "quorum_down"}[n]
}

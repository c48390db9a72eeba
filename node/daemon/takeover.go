package daemon

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"time"

	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/script"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
)

// ErrLeft is returned by Run when it has left everything it held in place for a successor. The process has to end
// at once and must not tell the peers: they have to see an unchanged holder until the successor takes over, or
// until the permission recorded in the run state ends.
var ErrLeft = errors.New("what is held was left in place for a successor")

// leftBehind is what a run has left in place. Its successor holds it as soon as this run is dead.
type leftBehind struct {
	Mode      string               `json:"mode"`
	Claims    map[string]leftClaim `json:"claims"`
	Scripts   map[string]bool      `json:"scripts,omitempty"`   // whether each tracked script is up
	BFD       map[string]bool      `json:"bfd,omitempty"`       // the same for BFD sessions
	Processes map[string]bool      `json:"processes,omitempty"` // and for tracked processes
	Files     map[string]int       `json:"files,omitempty"`     // by path: the last number of each tracked file
}

// leftClaim is the permission for one claim. Times are counted from the boot.
type leftClaim struct {
	Leased   time.Duration `json:"leased_ns,omitempty"`
	Promised time.Duration `json:"promised_ns,omitempty"`
	Lasts    time.Duration `json:"lasts_ns,omitempty"` // how long the promises bind
	// Until is the latest time at which the claim may be adopted: the end of the permission or, in the modes
	// without one, well before a backup misses the third advert.
	Until time.Duration `json:"until_ns"`
}

func sinceBoot(t time.Time) time.Duration {
	if t.IsZero() {
		return 0
	}
	return time.Duration(t.UnixNano())
}

func atBoot(d time.Duration) time.Time {
	if d == 0 {
		return time.Time{}
	}
	return boottime.At(d)
}

// programStarts is how long a program may take to print its version.
const programStarts = 5 * time.Second

// notifiedWithin is how long a take-over waits for notify scripts that have not begun yet. Those that run go on by themselves.
const notifiedWithin = 3 * time.Second

// tryHeirs runs the program's file once for each request of a take-over, and tells the loop the result. The file may be
// damaged, for example by a full disk: then nothing would run afterwards, and nobody would stop the guarded services.
func (d *daemon) tryHeirs(ctx context.Context) {
	for {
		select {
		case <-d.opt.TakeOver:
		case <-ctx.Done():
			return
		}
		for end := time.Now().Add(notifiedWithin); d.lanes.Waiting(notifyLanes) && time.Now().Before(end) && pause(ctx, cleanUpEvery); {
		}
		d.post(node.Busy{})                // the next program has to start within one permission
		err := tryProgram(ctx, os.Args[0]) // the guardian has passed on its own name
		select {
		case d.heirs <- err:
		case <-ctx.Done():
			return
		}
	}
}

func tryProgram(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, programStarts)
	defer cancel()
	path, err := script.Find(ctx, name)
	if err != nil {
		return err
	}
	if err := exec.CommandContext(ctx, path, "version").Run(); err != nil {
		return fmt.Errorf("%s does not run: %w: install it again", path, err)
	}
	return nil
}

// leaveInPlace records what is held, for a successor with the next settings. After an error nothing has changed.
func (d *daemon) leaveInPlace(next *settings.Settings) error {
	if len(d.retired) > 0 {
		return errors.New("a reload is under way")
	}
	if d.lanes.Waiting(notifyLanes) {
		return errors.New("notify scripts wait for one that still runs, and would be lost: try again when it has ended")
	}
	now := boottime.Now()
	claims := d.node.Snapshot(now).Claims
	for _, c := range claims {
		if c.PausedMS > 0 { // a successor would start the services on which somebody is working
			return fmt.Errorf("the guarded services of %s are paused by an operator: `solovip guard resume %[1]s` ends that", c.Name)
		}
	}
	kept, err := d.node.Keep(now)
	if err != nil {
		return err
	}
	left := &leftBehind{
		Mode: d.settings.Node.Mode.String(), Claims: map[string]leftClaim{}, Scripts: d.up[node.Script], BFD: d.up[node.BFD],
		Processes: d.up[node.Process], Files: d.files.Numbers(),
	}
	for name, k := range kept {
		until := k.Until()
		if until.IsZero() {
			until = now.Add(d.settings.Claims[name].Patience)
		}
		left.Claims[name] = leftClaim{Leased: sinceBoot(k.Leased), Promised: sinceBoot(k.Promised), Lasts: k.Lasts, Until: sinceBoot(until)}
	}
	if err := d.run.leave(left, kept); err != nil {
		return err
	}
	d.leaveTold(claims, next)
	if err := guard.Linger(d.opt.RunDir); err != nil {
		d.log.Warn("a guarded service that writes to its standard output may get SIGPIPE", "err", err)
	}
	d.log.Info("leaving what is held in place for a successor", "claims", sortedKeys(kept))
	return nil
}

// inPlace returns the claims that the previous run left in place and that may still be adopted.
func (d *daemon) inPlace() []string {
	if d.left == nil {
		return nil
	}
	var names []string
	for _, name := range sortedKeys(d.left.Claims) {
		if _, known := d.run.data.Claims[name]; known && boottime.Now().Before(atBoot(d.left.Claims[name].Until)) {
			names = append(names, name)
		}
	}
	return names
}

// adoptable returns the claims of inPlace that are unchanged in the present configuration.
func (d *daemon) adoptable() map[string]node.Kept {
	kept := map[string]node.Kept{}
	for _, name := range d.inPlace() {
		set, ok := d.settings.Claims[name]
		c := d.run.data.Claims[name]
		if !ok || d.left.Mode != d.settings.Node.Mode.String() || !slices.Equal(c.Addresses, d.placer.Wanted(name, set.Addresses)) || !slices.Equal(c.Guards, set.GuardNames()) || d.guardsChanged(set) {
			continue
		}
		l := d.left.Claims[name]
		kept[name] = node.Kept{Token: c.Token, Leased: atBoot(l.Leased), Promised: atBoot(l.Promised), Lasts: l.Lasts}
	}
	return kept
}

// guardsChanged reports whether the claim's guarded services were started in another way than the configuration has now.
// Then they are stopped as they were started, and the claim is released.
func (d *daemon) guardsChanged(set settings.Claim) bool {
	return slices.ContainsFunc(slices.Concat(set.Guards, set.Always), func(g guard.Config) bool {
		g.RunDir = d.opt.RunDir
		return guard.Changed(g)
	})
}

// armAdopted arms the gate for the adopted claims: opening the gate has shut it for all addresses.
func (d *daemon) armAdopted() {
	byDeadline := map[int64][]string{} // a lease ends at the same instant for all claims
	for _, name := range sortedKeys(d.restored.Kept) {
		until := d.restored.Kept[name].Until().UnixNano()
		byDeadline[until] = append(byDeadline[until], name)
	}
	arm := func(names ...string) error {
		var addrs []netip.Addr
		for _, name := range names {
			addrs = append(addrs, gated(d.settings.Claims[name].Addresses)...)
		}
		return d.gate.Arm(d.restored.Kept[names[0]].Until(), addrs)
	}
	for _, until := range sortedKeys(byDeadline) {
		for some := range slices.Chunk(byDeadline[until], armTogether) {
			if len(some) > 1 && arm(some...) == nil {
				continue
			}
			for _, name := range some {
				if err := arm(name); err != nil {
					d.log.Warn("arming the gate for what is adopted", "claim", name, "err", err) // the node tries again
				}
			}
		}
	}
}

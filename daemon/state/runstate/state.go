package runstate

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/executor/restart"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/disk/durable"
	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/holding/routing"
	"github.com/solovip/solovip/vrrp/holding/vmac"
)

// State is the run state: a file in the run directory that lists, for each claim, what may be on this host. If this process dies, its
// successor learns from the file what to clean up. It needs no configuration for that, which may have changed by then.
//
// A claim is added before taking it has any effect, and is removed after releasing it is complete. So the file may list too much, but never
// too little.
//
// The file is not synced to disk. It does not have to survive a reboot, because nothing that it lists does.
type State struct {
	path  string
	Data  Data
	stale bool // the file still lists something that Data no longer has
	// rested is the earliest time for the next optional write. After a write begins, the pause lasts ten times as long as that write took.
	rested time.Time

	encoded encoded
	foreign []byte // the file's last text, kept only if it has fields of a newer release, which writes preserve

	// Damage is nil unless the previous run's file was unusable. It then says why, and under which name the file was kept. After such
	// damage, anything that the configuration names may be on this host, and any guarded service with a run file may be running.
	Damage error
}

// Data is the content of the file. It has no format number, and must not get new fields, because an earlier release would treat a file with
// any unknown field as damaged (see docs/reference/formats.md).
type Data struct {
	Boot   string           `json:"boot"` // the host's boot ID; the file is ignored after a reboot
	Claims map[string]Claim `json:"claims,omitzero"`
	Left   *Left            `json:"left,omitempty"` // what the successor may adopt; if nil, it cleans everything up
	// Extras has the routes and rules that may be on this host, by claim. The static ones are under the key routing.Host.
	Extras map[string]holding.Extras `json:"extras,omitempty"`
	Links  vmac.State                `json:"links,omitzero"`
}

// Claim is what may be on this host for one claim.
type Claim = restart.Claim

// Open reads the run state of the previous run. It ignores a file from an earlier boot. It moves a damaged file aside, and sets Damage. If
// the file, or the run file of a guard, has a newer format, Open leaves it alone and returns an error.
func Open(dir string) (*State, error) {
	boot, err := boottime.ID()
	if err != nil {
		return nil, fmt.Errorf("cannot read solovip's state file in the run directory: %w", err)
	}
	if err := guard.CheckFormats(dir); err != nil {
		return nil, member.NewerError{Err: err}
	}
	r := &State{path: control.RunStateFile(dir), Data: Data{Boot: boot, Claims: map[string]Claim{}}}
	r.encoded = encoded{claims: map[string]encodedClaim{}, extras: map[string][]byte{}}
	old, text, err := readRunData(r.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case format.Refused(err):
		return nil, member.NewerError{Err: fmt.Errorf("cannot read %s: %w", r.path, err)}
	case err != nil:
		aside, asideErr := durable.SetAside(r.path)
		r.Damage = errors.Join(fmt.Errorf("solovip's state file in the run directory is damaged, and was kept as %s: %w",
			cmp.Or(aside, r.path), err), asideErr)
	case old.Boot == boot:
		r.Data = *old
		if format.HasUnknown[Data](text) {
			r.foreign = text
		}
	}
	if r.Data.Extras == nil {
		r.Data.Extras = map[string]holding.Extras{}
	}
	return r, nil
}

// readRunData reads and decodes the file, and also returns its text. A file that lacks a required field is an error.
func readRunData(path string) (*Data, []byte, error) {
	text, err := durable.ReadFile(path)
	if err != nil {
		return nil, nil, err
	}
	var data Data
	if err := format.Decode(text, &data); err != nil {
		return nil, nil, err
	}
	if data.Boot == "" || data.Claims == nil {
		return nil, nil, errors.New("the state file is incomplete: the boot ID or the list of resource groups is missing")
	}
	return &data, text, nil
}

// Remember adds claims to the file. Call it before anything of those claims takes effect. It accepts many claims at once, because each
// write replaces the whole file.
func (r *State) Remember(claims map[string]Claim) error {
	if len(claims) == 0 {
		return nil
	}
	maps.Copy(r.Data.Claims, claims)
	err := r.Write()
	if err != nil {
		for name := range claims {
			delete(r.Data.Claims, name)
		}
	}
	return err
}

// Knows reports whether the claim is recorded.
func (r *State) Knows(name string) bool {
	_, known := r.Data.Claims[name]
	return known
}

// Settle records that the wait for the claim's previous holder is over, because that node's guarded services can no longer be running.
func (r *State) Settle(name string) error {
	c, known := r.Data.Claims[name]
	if !known || c.Settled {
		return nil
	}
	c.Settled = true
	r.Data.Claims[name] = c
	return r.Write()
}

// SetGuards records the guards of a claim that is on this host.
func (r *State) SetGuards(name string, guards []string) error {
	c, known := r.Data.Claims[name]
	if !known || slices.Equal(c.Guards, guards) {
		return nil
	}
	c.Guards = guards
	r.Data.Claims[name] = c
	return r.Write()
}

// Forget removes claims from Data, once nothing of them is left on the host. The file is updated later, by Tidy.
func (r *State) Forget(names ...string) {
	for _, name := range names {
		r.stale = r.stale || r.Knows(name)
		delete(r.Data.Claims, name)
	}
}

// Tidy writes the file if it still lists something that has been removed from the host.
func (r *State) Tidy() error {
	if !r.stale {
		return nil
	}
	return r.Write()
}

// Restore writes the file again if somebody has removed it, for example with the whole run directory.
func (r *State) Restore() {
	if _, err := os.Lstat(r.path); r.encoded.size > 0 && errors.Is(err, fs.ErrNotExist) {
		// This fails while the directory is missing. The control socket recreates the directory, and logs that.
		_ = r.Write()
	}
}

// Write replaces the file. After a crash there is either the old file or the new one.
func (r *State) Write() error {
	defer func(begin time.Time) { r.rested = begin.Add(10 * time.Since(begin)) }(time.Now())
	text, err := r.encode()
	if err != nil {
		return fmt.Errorf("internal error: cannot encode solovip's state file for the run directory: %w", err)
	}
	if r.foreign != nil {
		text = format.Keep[Data](r.foreign, text)
		r.foreign = text
	}
	err = durable.Replace(r.path, text, 0o600)
	if err != nil && os.Remove(filepath.Join(filepath.Dir(r.path), roomFile)) == nil {
		err = durable.Replace(r.path, text, 0o600) // try again with the space that roomFile had reserved
	}
	if err != nil {
		return fmt.Errorf("cannot write solovip's state file in the run directory, "+
			"which is needed to remove the VIPs after a crash: %w", err)
	}
	r.stale = false
	return nil
}

// SetAddresses records which addresses of a known claim may be on this host.
func (r *State) SetAddresses(name string, addrs []holding.Address) error {
	c, known := r.Data.Claims[name]
	if !known || slices.Equal(c.Addresses, addrs) {
		return nil
	}
	before := c
	c.Addresses = addrs
	r.Data.Claims[name] = c
	if err := r.Write(); err != nil {
		r.Data.Claims[name] = before
		return fmt.Errorf("cannot record the VIPs of resource group %s: %w", name, err)
	}
	return nil
}

// SetExtras records which routes and rules of a claim may be on this host.
//
// If the file already lists all of them, it is not written now. The daemon's loop calls Tidy after it has handled an event, and that
// removes any surplus. The static routes and rules (routing.Host) are always written at once, because they also change at other times.
func (r *State) SetExtras(claim string, e holding.Extras) error {
	before := r.Data.Extras[claim]
	r.ListExtras(claim, e)
	if claim != routing.Host && e.Without(before).Empty() {
		r.stale = r.stale || !before.Without(e).Empty()
		return nil
	}
	err := r.Write()
	if err != nil {
		r.ListExtras(claim, before)
	}
	return err
}

// ListExtras sets a claim's routes and rules in Data, without writing the file.
func (r *State) ListExtras(claim string, e holding.Extras) {
	delete(r.encoded.extras, claim)
	if r.Data.Extras[claim] = e; e.Empty() {
		delete(r.Data.Extras, claim)
	}
}

// SetLinks records which interfaces with virtual MACs may be on this host.
func (r *State) SetLinks(s vmac.State) error {
	r.Data.Links, r.encoded.links = s, nil
	return r.Write()
}

// Due reports whether Tidy should be called now: it has something to write, and the last write was not too recent. Without that pause,
// releasing a thousand claims would spend seconds on writes.
func (r *State) Due() bool { return r.stale && !time.Now().Before(r.rested) }

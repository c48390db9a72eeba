package daemon

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/holding/vmac"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/durable"
	"github.com/solovip/solovip/internal/format"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// runState tells a successor what to clean up if this process dies: what of each claim may be on this host. It is a
// file in the run directory, written before a take has its first effect and after a release has had its last. So it
// may list too much, but never too little. It needs no configuration, which may have changed by then.
//
// The file is not synced. It does not have to survive the kernel, because nothing that it lists does.
type runState struct {
	path  string
	data  runData
	stale bool // the file lists more than data
	// rested is when ten times as long as the last write took has passed.
	rested time.Time

	encoded encoded
	foreign []byte // the last text of the file, if it has fields of a newer release

	// damage is the error that made the previous run's file unusable, and the name under which it is kept; nil:
	// none. After damage, everything that the configuration names may be on this host, and every guarded service
	// with a run file may be running.
	damage error
}

// runData is the file. It has no number and gets no new field, because the release of format 2 would take either for damage.
type runData struct {
	Boot   string              `json:"boot"` // boot ID of the host; after another boot the file is void
	Claims map[string]runClaim `json:"claims,omitzero"`
	Left   *leftBehind         `json:"left,omitempty"` // for the successor to adopt; nil: it has to clean up
	// Extras are routes and rules that may be on this host, by claim; those of the host itself are under routing.Host.
	Extras map[string]holding.Extras `json:"extras,omitempty"`
	Links  vmac.State                `json:"links,omitzero"`
}

// runClaim is what may be on this host for one claim.
type runClaim struct {
	Token     arbiter.Token `json:"token"`
	Gated     bool          `json:"gated,omitempty"`
	Addresses []vip.Address `json:"addresses"`
	Guards    []string      `json:"guards,omitempty"`  // only those with run_on master
	Settled   bool          `json:"settled,omitempty"` // guarded services of the previous holder can no longer run
}

// openRunState reads the run state of the previous run. A file of an earlier boot is ignored. A damaged file is set
// aside. One of a newer format stays as it is, and is an error. So is a guard's run file of a newer format.
func openRunState(dir string) (*runState, error) {
	boot, err := boottime.ID()
	if err != nil {
		return nil, fmt.Errorf("read the run state: %w", err)
	}
	if err := guard.CheckFormats(dir); err != nil {
		return nil, newerState{err}
	}
	r := &runState{path: control.RunStateFile(dir), data: runData{Boot: boot, Claims: map[string]runClaim{}}}
	r.encoded = encoded{claims: map[string]encodedClaim{}, extras: map[string][]byte{}}
	old, text, err := readRunData(r.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case format.Refused(err):
		return nil, newerState{fmt.Errorf("read %s: %w", r.path, err)}
	case err != nil:
		aside, asideErr := durable.SetAside(r.path)
		r.damage = errors.Join(fmt.Errorf("the run state is damaged, and kept as %s: %w", cmp.Or(aside, r.path), err), asideErr)
	case old.Boot == boot:
		r.data = *old
		if format.HasUnknown[runData](text) {
			r.foreign = text
		}
	}
	if r.data.Extras == nil {
		r.data.Extras = map[string]holding.Extras{}
	}
	return r, nil
}

// readRunData reads a complete run state, and returns its text, too.
func readRunData(path string) (*runData, []byte, error) {
	text, err := durable.ReadFile(path)
	if err != nil {
		return nil, nil, err
	}
	var data runData
	if err := format.Decode(text, &data); err != nil {
		return nil, nil, err
	}
	if data.Boot == "" || data.Claims == nil {
		return nil, nil, errors.New("it has no boot ID or no claims")
	}
	return &data, text, nil
}

// remember records claims before anything of them takes effect. It takes them together, because each write replaces
// the whole file.
func (r *runState) remember(claims map[string]runClaim) error {
	if len(claims) == 0 {
		return nil
	}
	maps.Copy(r.data.Claims, claims)
	err := r.write()
	if err != nil {
		for name := range claims {
			delete(r.data.Claims, name)
		}
	}
	return err
}

// knows reports whether the claim is recorded.
func (r *runState) knows(name string) bool {
	_, known := r.data.Claims[name]
	return known
}

// settle records that the guarded services of the previous holder can no longer run.
func (r *runState) settle(name string) error {
	c, known := r.data.Claims[name]
	if !known || c.Settled {
		return nil
	}
	c.Settled = true
	r.data.Claims[name] = c
	return r.write()
}

// setGuards records the guards of a claim that is on this host.
func (r *runState) setGuards(name string, guards []string) error {
	c, known := r.data.Claims[name]
	if !known || slices.Equal(c.Guards, guards) {
		return nil
	}
	c.Guards = guards
	r.data.Claims[name] = c
	return r.write()
}

// forget drops claims of which nothing is left. tidy then updates the file.
func (r *runState) forget(names ...string) {
	for _, name := range names {
		r.stale = r.stale || r.knows(name)
		delete(r.data.Claims, name)
	}
}

// tidy writes the file if it lists more than there is.
func (r *runState) tidy() error {
	if !r.stale {
		return nil
	}
	return r.write()
}

// restore writes the file again if somebody has removed it, for example with the whole run directory.
func (r *runState) restore() {
	if _, err := os.Stat(r.path); r.encoded.size > 0 && errors.Is(err, fs.ErrNotExist) {
		_ = r.write() // the control socket makes the directory anew, and logs it
	}
}

// leave records that a successor may adopt what is held, and with which tokens.
func (r *runState) leave(left *leftBehind, kept map[string]node.Kept) error {
	for name, k := range kept {
		c := r.data.Claims[name]
		c.Token = k.Token
		r.data.Claims[name] = c
	}
	r.data.Left = left
	err := r.write()
	if err != nil {
		r.data.Left = nil
	}
	return err
}

// take returns what the previous run left in place, and deletes that note so that no later run adopts it again.
func (r *runState) take() (*leftBehind, error) {
	left := r.data.Left
	if left == nil {
		return nil, nil
	}
	r.data.Left = nil
	return left, r.write()
}

// roomFile is a file in the run directory that only takes space, runRoom bytes. When /run fills up, a take still has that
// much for the run state of some hundred claims and the run files of their guarded services.
const (
	roomFile = "room"
	runRoom  = 64 << 10
)

// keepRoom creates the room, or writes it again in place, which needs no further space. So an error means that a take
// might fail.
func keepRoom(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	path := filepath.Join(dir, roomFile)
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|syscall.O_NONBLOCK, 0o600)
	if err == nil {
		_, err = f.Write(make([]byte, runRoom))
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		_ = os.RemoveAll(path) // a part of it, or something else in its place: the next attempt begins anew
	}
	return err
}

// encoded has the parts of the file as they were last written. When a thousand claims move, the file is written for each of them.
type encoded struct {
	claims map[string]encodedClaim
	extras map[string][]byte // by claim; none: they have changed
	links  []byte            // nil: they have changed
	size   int               // of the last text, in bytes
}

// encodedClaim is a claim of the run state, and its line in the file.
type encodedClaim struct {
	runClaim
	line []byte
}

// equal reports whether both say the same.
func (c runClaim) equal(o runClaim) bool {
	return c.Token == o.Token && c.Gated == o.Gated && c.Settled == o.Settled && slices.Equal(c.Addresses, o.Addresses) && slices.Equal(c.Guards, o.Guards)
}

// encode returns the text of the file, with one line for each claim. It encodes only the parts that have changed.
func (r *runState) encode() ([]byte, error) {
	text, err := json.MarshalIndent(runData{Boot: r.data.Boot, Left: r.data.Left}, "", "\t")
	if err != nil {
		return nil, err
	}
	text = slices.Grow(bytes.TrimSuffix(text, []byte("\n}")), r.encoded.size)
	if len(r.data.Links.Links)+len(r.data.Links.Before) > 0 {
		if r.encoded.links == nil {
			if r.encoded.links, err = member("links", r.data.Links); err != nil {
				return nil, err
			}
		}
		text = append(append(text, ",\n\t"...), r.encoded.links...)
	}
	if len(r.data.Extras) > 0 {
		if text, err = appendObject(text, "extras", sortedKeys(r.data.Extras), r.extrasLine); err != nil {
			return nil, err
		}
	}
	maps.DeleteFunc(r.encoded.claims, func(name string, _ encodedClaim) bool { return !r.knows(name) })
	if text, err = appendObject(text, "claims", sortedKeys(r.data.Claims), r.claimLine); err != nil {
		return nil, err
	}
	r.encoded.size = len(text)
	return append(text, "\n}\n"...), nil
}

// appendObject appends a member to the text of the file. Its value is an object with a line for each name.
func appendObject(text []byte, key string, names []string, line func(name string) ([]byte, error)) ([]byte, error) {
	text = fmt.Appendf(text, ",\n\t%q: {", key)
	for _, name := range names {
		l, err := line(name)
		if err != nil {
			return nil, err
		}
		text = append(append(append(text, "\n\t\t"...), l...), ',')
	}
	return append(bytes.TrimSuffix(text, []byte(",")), "\n\t}"...), nil
}

// member returns a member of a JSON object.
func member(name string, value any) ([]byte, error) {
	object, err := json.Marshal(map[string]any{name: value})
	if err != nil {
		return nil, err
	}
	return object[1 : len(object)-1], nil // without the braces
}

func (r *runState) extrasLine(name string) (line []byte, err error) {
	if line = r.encoded.extras[name]; line == nil {
		line, err = member(name, r.data.Extras[name])
		r.encoded.extras[name] = line
	}
	return line, err
}

func (r *runState) claimLine(name string) ([]byte, error) {
	c := r.data.Claims[name]
	if e, known := r.encoded.claims[name]; known && e.equal(c) {
		return e.line, nil
	}
	line, err := member(name, c)
	if err == nil {
		c.Addresses, c.Guards = slices.Clone(c.Addresses), slices.Clone(c.Guards)
		r.encoded.claims[name] = encodedClaim{c, line}
	}
	return line, err
}

// write replaces the file. After a crash there is either the old file or the new one.
func (r *runState) write() error {
	defer func(begin time.Time) { r.rested = begin.Add(10 * time.Since(begin)) }(time.Now())
	text, err := r.encode()
	if err != nil {
		return fmt.Errorf("encode the run state: %w", err)
	}
	if r.foreign != nil {
		text = format.Keep[runData](r.foreign, text)
		r.foreign = text
	}
	err = durable.Replace(r.path, text, 0o600)
	if err != nil && os.Remove(filepath.Join(filepath.Dir(r.path), roomFile)) == nil {
		err = durable.Replace(r.path, text, 0o600) // now there is room
	}
	if err != nil {
		return fmt.Errorf("write the run state: %w: without it a crash would leave addresses behind", err)
	}
	r.stale = false
	return nil
}

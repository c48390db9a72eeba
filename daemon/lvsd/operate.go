package lvsd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/internal/disk/durable"
	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/lvs"
)

// operation is an operator's command for the loop.
type operation struct {
	said  control.OperateRequest
	reply chan response // has room for one answer
}

// response is the balancer's answer.
type response struct {
	text string
	err  error
}

// operate passes an operator's command to the loop and waits for the answer.
func (d *daemon) operate(ctx context.Context, said control.OperateRequest) (string, error) {
	op := operation{said, make(chan response, 1)}
	select {
	case d.operations <- op:
	case <-ctx.Done():
		return "", fmt.Errorf("the process that manages the virtual servers is not accepting commands: %w", context.Cause(ctx))
	}
	select {
	case r := <-op.reply:
		return r.text, r.err
	case <-ctx.Done():
		return "", fmt.Errorf("the process that manages the virtual servers did not answer: %w", context.Cause(ctx))
	case <-d.workCtx.Done():
		return "", errStopping
	}
}

// operation passes an operator's command to the balancer.
func (d *daemon) operation(op operation) {
	d.lastID++
	d.waiting[d.lastID] = op.reply
	d.step(lvs.Operate{ID: d.lastID, Server: op.said.Server, Real: op.said.Real, Override: op.said.Override})
}

// storeLane makes an answer to an operator wait until the change is stored.
const storeLane = "store"

// storeOverrides stores the overrides without blocking the loop.
func (d *daemon) storeOverrides(all []lvs.StoredOverride) {
	const forgotten = "overrides of real servers cannot be stored, and will be lost at the next start"
	if !d.lanes.Run(storeLane, func(context.Context) {
		if err := writeOverrides(d.opt.StateDir, all); err != nil {
			d.log.Error(forgotten, "err", err)
		}
	}) {
		d.log.Error(forgotten, "err", errDiskHangs)
	}
}

// respond sends the balancer's answer to the operator, after the change has been stored.
func (d *daemon) respond(a lvs.Respond) {
	reply := d.waiting[a.ID]
	delete(d.waiting, a.ID)
	r := response{text: a.Text}
	if a.Err != "" {
		r.err = errors.New(a.Err)
	}
	if !d.lanes.Run(storeLane, func(context.Context) { reply <- r }) {
		reply <- r
	}
}

// overridesFile returns the path of the overrides in the state directory.
func overridesFile(dir string) string { return filepath.Join(dir, "overrides.json") }

func writeOverrides(dir string, all []lvs.StoredOverride) error {
	if all == nil {
		all = []lvs.StoredOverride{}
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	return durable.WriteJSON(overridesFile(dir), all, 0o640)
}

// readOverrides returns the overrides stored by earlier runs.
func readOverrides(dir string) ([]lvs.StoredOverride, error) {
	var all []lvs.StoredOverride
	switch err := durable.ReadJSON(overridesFile(dir), &all); {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case format.Refused(err):
		return nil, err
	case err != nil:
		aside, asideErr := durable.SetAside(overridesFile(dir))
		return nil, errors.Join(fmt.Errorf("the file with the manual overrides of real servers is damaged, and has been moved to "+
			"%s: %w: set the overrides again with `solovip lvs`", aside, err), asideErr)
	}
	return all, nil
}

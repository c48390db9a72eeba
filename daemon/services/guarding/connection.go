package guarding

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"

	"github.com/solovip/solovip/internal/text/quote"
)

// This file wraps the connection to systemd, so that no call waits forever if systemd hangs.

// callLimit is how long systemd may take to answer a call. It has to be generous, because systemd answers nothing during a daemon-reload.
const callLimit = 10 * time.Second

var errNoAnswer = fmt.Errorf("the request to systemd timed out after %s", quote.Duration(callLimit))

// systemd is a connection to systemd on which no call waits for longer than callLimit.
type systemd struct {
	*dbus.Conn
	ctx context.Context //nolint:containedctx // that of the connection
	end context.CancelCauseFunc
}

// limit starts the timeout for one call. The connection is closed unless the returned function is called within callLimit. If the call has
// failed because of that, the function replaces *err with errNoAnswer.
func (c *systemd) limit(err *error) func() {
	timer := time.AfterFunc(callLimit, func() { c.end(errNoAnswer) })
	return func() {
		if timer.Stop(); *err != nil && errors.Is(context.Cause(c.ctx), errNoAnswer) {
			*err = errNoAnswer
		}
	}
}

func (c *systemd) Close() {
	c.Conn.Close()
	c.end(nil)
}

func (c *systemd) StartUnitContext(ctx context.Context, unit, mode string, result chan<- string) (job int, err error) {
	defer c.limit(&err)()
	return c.Conn.StartUnitContext(ctx, unit, mode, result)
}

func (c *systemd) StartTransientUnitContext(ctx context.Context, unit, mode string, with []dbus.Property, result chan<- string) (job int, err error) {
	defer c.limit(&err)()
	return c.Conn.StartTransientUnitContext(ctx, unit, mode, with, result)
}

func (c *systemd) StopUnitContext(ctx context.Context, unit, mode string, result chan<- string) (job int, err error) {
	defer c.limit(&err)()
	return c.Conn.StopUnitContext(ctx, unit, mode, result)
}

func (c *systemd) KillUnitContext(ctx context.Context, unit string, signal int32) {
	defer c.limit(new(error))()
	_ = c.KillUnitWithTarget(ctx, unit, dbus.All, signal) // the caller checks the effect
}

func (c *systemd) ResetFailedUnitContext(ctx context.Context, unit string) (err error) {
	defer c.limit(&err)()
	return c.Conn.ResetFailedUnitContext(ctx, unit)
}

func (c *systemd) ListUnitsByNamesContext(ctx context.Context, units []string) (all []dbus.UnitStatus, err error) {
	defer c.limit(&err)()
	return c.Conn.ListUnitsByNamesContext(ctx, units)
}

func (c *systemd) ListUnitsByPatternsContext(ctx context.Context, states, patterns []string) (all []dbus.UnitStatus, err error) {
	defer c.limit(&err)()
	return c.Conn.ListUnitsByPatternsContext(ctx, states, patterns)
}

func (c *systemd) GetAllPropertiesContext(ctx context.Context, unit string) (all map[string]any, err error) {
	defer c.limit(&err)()
	return c.Conn.GetAllPropertiesContext(ctx, unit)
}

func (c *systemd) GetUnitNameByPID(ctx context.Context, pid uint32) (unit string, err error) {
	defer c.limit(&err)()
	return c.Conn.GetUnitNameByPID(ctx, pid)
}

package probe

import (
	"context"
	"io"

	"github.com/solovip/solovip/config/virtual"
)

// tcpProber implements TCP_CHECK: a connection has to succeed.
type tcpProber struct{ c virtual.Checker }

func (p *tcpProber) polled() (*virtual.Checker, func(io.ReadWriter) Outcome, bool) { //nolint:unparam // see Polled
	return &p.c, nil, true
}

func (p *tcpProber) Probe(ctx context.Context) Outcome {
	conn, err := dial(ctx, p.c, "tcp")
	if err != nil {
		return failed(err)
	}
	_ = conn.Close() // nothing was sent that could be lost
	return Outcome{OK: true}
}

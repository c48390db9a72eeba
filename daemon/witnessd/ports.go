package witnessd

import (
	"context"
	"log/slog"
	"net/netip"

	"github.com/solovip/solovip/daemon/mesh"
)

// sharedPorts holds the witness's mesh ports by address. Several clusters may use the same address and port, so their meshes share one
// socket. Only the site's loop uses the map.
type sharedPorts map[netip.AddrPort]*sharedPort

// sharedPort is one mesh port, with the goroutine that reads from it.
type sharedPort struct {
	port   *mesh.Port
	cancel context.CancelFunc
	ended  chan struct{}
	err    error // why the port has stopped on its own; valid once ended is closed
}

// open returns the port at an address, and opens it if it is not open yet.
func (p sharedPorts) open(at netip.AddrPort, log *slog.Logger) (*sharedPort, error) {
	if known := p[at]; known != nil {
		return known, nil
	}
	port, err := mesh.NewPort(at, log)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	shared := &sharedPort{port: port, cancel: cancel, ended: make(chan struct{})}
	go func() {
		defer close(shared.ended)
		if shared.err = port.Run(ctx); shared.err != nil {
			log.Error("the witness no longer listens on its mesh port: the clusters that use this port see it as unreachable, and get no vote from it", "address", at, "err", shared.err)
		}
	}()
	p[at] = shared
	return shared, nil
}

// keep closes the ports that none of the given clusters uses. The meshes that have used those ports must have ended.
func (p sharedPorts) keep(clusters map[string]*cluster) {
	used := map[*sharedPort]bool{}
	for _, c := range clusters {
		used[c.port] = true
	}
	for at, shared := range p {
		if !used[shared] {
			shared.cancel()
			<-shared.ended
			delete(p, at)
		}
	}
}

package provision

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/solovip/solovip/checks/listeners"
	"github.com/solovip/solovip/daemon/probes/hostcheck"
	"github.com/solovip/solovip/health/healthcheck"
)

// Before a join writes the health check from `init --check` into the configuration, this file tests whether the local service listens where
// that check will connect.

// checkServiceListens returns an error if the check could never pass on this host, because the service listens on a VIP and not at the
// check's address. Such a check fails on all nodes alike, so the status would say DOWN, and a real failure would not move the VIP.
//
// Any other refused connection only gets a warning: the service may not have been started yet, or a DNAT rule for it may still be missing.
func (j joiner) checkServiceListens(ctx context.Context) error {
	endpoint, _ := checkedEndpoint(j.got.Offer.Preset) // draftPreset has validated it
	at := endpoint.Address
	if !at.Addr().IsLoopback() || !refuses(ctx, transportOf(endpoint), at) {
		return nil
	}
	listening := listeners.On(transportOf(endpoint), at.Port())
	vips := slices.Concat(j.got.Offer.Addrs(), hostcheck.VIPsOf(j.cfg))
	if i := slices.IndexFunc(listening, func(a netip.Addr) bool { return slices.Contains(vips, a) }); i >= 0 {
		return j.wrongPreset(fmt.Errorf("the check %s could never pass, because port %d on this host listens on the VIP %v, but not "+
			"on %v. Make the service listen on %v too, on each node, and run this again",
			endpoint.Shown, at.Port(), listening[i], at.Addr(), at))
	}
	if len(listening) > 0 {
		j.progress("Warning: the check %s fails now, because port %d on this host listens on %v, but not on %v. "+
			"Make the service listen on %v too.", endpoint.Shown, at.Port(), listening[0], at.Addr(), at)
		return nil
	}
	j.progress("Warning: the check %s fails now, because nothing on this host listens on port %d. Start and enable the service.",
		endpoint.Shown, at.Port())
	return nil
}

func transportOf(endpoint healthcheck.Endpoint) listeners.Transport {
	if endpoint.Protocol == healthcheck.DNS {
		return listeners.UDP
	}
	return listeners.TCP
}

// refuses reports whether this host refuses a connection to one of its own addresses. For UDP it sends an empty datagram, which a server
// ignores, and which the kernel refuses at once if there is no server.
func refuses(ctx context.Context, transport listeners.Transport, at netip.AddrPort) bool {
	const refusedWithin = 200 * time.Millisecond
	conn, err := (&net.Dialer{Timeout: probeTimeout}).DialContext(ctx, string(transport), at.String())
	if err != nil {
		return errors.Is(err, syscall.ECONNREFUSED)
	}
	defer conn.Close()
	if transport == listeners.TCP {
		return false
	}
	_ = conn.SetDeadline(time.Now().Add(refusedWithin)) // this fails only on a closed socket
	_, writeErr := conn.Write(nil)
	_, readErr := conn.Read(make([]byte, 1))
	return errors.Is(errors.Join(writeErr, readErr), syscall.ECONNREFUSED)
}

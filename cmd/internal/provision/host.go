package provision

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/internal/host/source"
	"github.com/solovip/solovip/status"
)

// This file has the type Host, and the helpers that the commands share: printing messages, querying the local daemons, enabling units, and
// looking up this host's addresses.

// Host is the machine on which a command runs.
type Host struct {
	Dir
	RunDir      string    // the directory with the control sockets of the local daemons
	Out, ErrOut io.Writer // receive the messages and the warnings for the operator
}

// UsageError means that a command's options are wrong, or that the command was run on the wrong host.
type UsageError struct{ error }

// Unwrap returns the cause.
func (e UsageError) Unwrap() error { return e.error }

// progress prints an intermediate message. It ignores a write error, which must not interrupt a half-finished change.
func (h Host) progress(format string, args ...any) { _ = h.report(format, args...) }

// report prints the result of a command.
func (h Host) report(format string, args ...any) error {
	_, err := fmt.Fprintf(h.Out, format+"\n", args...)
	return err
}

func (h Host) witnessStatus(ctx context.Context) (control.WitnessSnapshot, error) {
	client, err := control.DialWitness(h.RunDir)
	if err != nil {
		return control.WitnessSnapshot{}, err
	}
	return client.Witness(ctx)
}

func (h Host) nodeStatus(ctx context.Context) (status.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	client, err := control.Dial(h.RunDir)
	if err != nil {
		return status.Snapshot{}, err
	}
	return client.Snapshot(ctx)
}

// enable starts units now and at each boot. Without systemd, as in a container, it prints what to run.
func (h Host) enable(ctx context.Context, units ...string) error {
	if !hasSystemd() {
		var commands strings.Builder
		for _, unit := range units {
			fmt.Fprintf(&commands, "\n  %s", commandOf(unit))
		}
		return h.report("There is no systemd here, so nothing was started. Have your init system run this, now and after each boot:\n%s\n",
			&commands)
	}
	return systemctl(ctx, append([]string{"enable", "--now"}, units...)...)
}

// commandOf returns the command that one of solovip's systemd units runs, for the instructions on a host without systemd.
func commandOf(unit string) string {
	switch unit {
	case "solovip-witness.service":
		return "solovip witness"
	case "solovip-enrolment.service":
		return "solovip enrolment"
	case "solovip-renew.timer":
		return "solovip renew        # once an hour, for example from cron; otherwise the certificate expires in a year"
	}
	return "solovip node"
}

// reloadWitness makes the local witness reload its configuration, if it is running.
func (h Host) reloadWitness(ctx context.Context) error {
	if !hasSystemd() {
		return h.report("There is no systemd here. Send SIGHUP to `solovip witness`, so that it reloads its configuration.")
	}
	return systemctl(ctx, "try-reload-or-restart", "solovip-witness.service")
}

// Probe returns an error unless the TCP address accepts a connection in time.
func Probe(ctx context.Context, addr string, timeout time.Duration) error {
	return probeWith(ctx, &net.Dialer{Timeout: timeout}, addr)
}

func probeWith(ctx context.Context, dialer *net.Dialer, addr string) error {
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	return conn.Close()
}

// memberDialer returns a dialer that connects to the witness or a bucket in the same way as the daemon: with small packets, and never with
// one of the VIPs as its source address.
func memberDialer(own netip.Addr, vips []netip.Addr) *net.Dialer {
	chooser := source.New(own)
	chooser.Avoid(vips)
	return chooser.Dialer()
}

// isLocal reports whether this host has the address.
func isLocal(addr netip.Addr) bool {
	addrs, _ := net.InterfaceAddrs() // after an error the list is empty, and the address counts as not local
	return hasAddress(addrs, addr)
}

// interfaceOf returns the name of the interface that has the address, or "" if there is none.
func interfaceOf(addr netip.Addr) string {
	links, _ := net.Interfaces() // after an error the list is empty
	for _, link := range links {
		addrs, _ := link.Addrs()
		if hasAddress(addrs, addr) {
			return link.Name
		}
	}
	return ""
}

func hasAddress(addrs []net.Addr, addr netip.Addr) bool {
	return slices.ContainsFunc(addrs, func(a net.Addr) bool {
		p, err := netip.ParsePrefix(a.String())
		return err == nil && p.Addr() == addr
	})
}

// Hostname returns the name of this host without its domain.
func Hostname() (string, error) {
	name, err := os.Hostname()
	name, _, _ = strings.Cut(name, ".")
	return name, err
}

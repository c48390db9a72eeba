package netns

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/boottime"
)

// ServicePort is the port on which the guarded service answers, by UDP and by HTTP.
const ServicePort = 8077

// Service is the lab's guarded service. It answers with the name of its node. It may run on only one node, and it tells
// the oracle when it runs.
type Service struct {
	Node   string
	Dir    string // for its pid and log files
	Report string // path of the oracle's unix socket
	Lab    string // path of the lab's binary
}

// report is a message from the service to the oracle, one per line. The connection stays open as long as the service
// runs, so the oracle notices its end in any case.
type report struct {
	Node  string        `json:"node"`
	Event string        `json:"event"` // start, stop
	Boot  time.Duration `json:"boot_ns"`
}

// The scripts that stop the service and check its status. A guard waits for them while nobody answers for the VIP. So
// they do not use this binary, which takes 10 ms just to start. The service keeps its PID file locked until it has
// ended, whatever the cause. Without the lock the number in the file means nothing.
const (
	stopScript = `#!/bin/sh
flock --shared --nonblock %[1]s true && exit 0
read -r pid < %[1]s && kill -TERM "$pid"
exec flock --shared --timeout 5 %[1]s true
`
	statusScript = `#!/bin/sh
# Exits with 0 if the service is running (it holds the lock), and with 1 if it is not running.
exec flock --shared --nonblock --conflict-exit-code 0 %[1]s false
`
)

// Install writes the scripts.
func (s Service) Install() error {
	if _, err := exec.LookPath("flock"); err != nil {
		return fmt.Errorf("cannot find flock: %w (install the package util-linux)", err)
	}
	for name, text := range map[string]string{"stop": stopScript, "status": statusScript} {
		if err := os.WriteFile(filepath.Join(s.Dir, name), fmt.Appendf(nil, text, s.pidFile()), 0o755); err != nil { //nolint:gosec // a program
			return fmt.Errorf("cannot write a script for the lab's test service: %w", err)
		}
	}
	return nil
}

// Command returns the command for start, stop or status. The exit code of status is 0 while the service runs.
func (s Service) Command(verb string) []string {
	if verb == "start" {
		return append([]string{s.Lab}, s.args(verb)...)
	}
	return []string{filepath.Join(s.Dir, verb)}
}

// args returns the arguments that make the lab's binary do this.
func (s Service) args(verb string) []string {
	return []string{"lab", serviceName, "--do=" + verb, "--node=" + s.Node, "--dir=" + s.Dir, "--report=" + s.Report}
}

func (s Service) pidFile() string { return filepath.Join(s.Dir, "service.pid") }

// Start starts the service in the background, as an init script would, and returns when it answers. If the service runs
// already, Start does nothing.
func (s Service) Start() error {
	f, err := s.lock(unix.LOCK_SH, 0)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return nil
	}
	if err != nil {
		return err
	}
	_ = f.Close() // it was not written
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("cannot find the binary of the lab's test service: %w", err)
	}
	ready, child, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("cannot create a pipe to the lab's test service: %w", err)
	}
	defer ready.Close()
	log, err := os.OpenFile(filepath.Join(s.Dir, "service.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("cannot open the service's log: %w", err)
	}
	defer log.Close()
	// It stays in the caller's process group, so that a guard can kill both together.
	cmd := exec.Command(self, s.args("run")...) //nolint:noctx // outlives this process
	cmd.Stderr = log
	cmd.ExtraFiles = []*os.File{child}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("cannot start the service: %w", err)
	}
	_ = child.Close() // the service has its own copy
	if answer, _ := io.ReadAll(ready); string(answer) != "ready" {
		return fmt.Errorf("the lab's test service exited immediately after it was started: %w", cmd.Wait())
	}
	return nil
}

// lock opens the PID file and locks it in this way. If others have locked it, lock tries again until patience is over,
// and then returns EWOULDBLOCK.
func (s Service) lock(how int, patience time.Duration) (*os.File, error) {
	f, err := os.OpenFile(s.pidFile(), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, fmt.Errorf("cannot open the service's pid file: %w", err)
	}
	const pause = 2 * time.Millisecond
	for {
		err := unix.Flock(int(f.Fd()), how|unix.LOCK_NB)
		switch {
		case err == nil:
			return f, nil
		case patience <= 0:
			_ = f.Close() // it was not written
			return nil, fmt.Errorf("cannot lock %s: %w", f.Name(), err)
		}
		patience -= pause
		time.Sleep(pause) // there is no event when a script releases the lock
	}
}

// Run is the service itself. It answers until ctx is done. When it is ready, it writes "ready" to started and closes
// it.
func (s Service) Run(ctx context.Context, started io.WriteCloser) error {
	const scripts = 500 * time.Millisecond // the scripts for status and stop lock the file for a moment, too
	f, err := s.lock(unix.LOCK_EX, scripts)
	if err != nil {
		return fmt.Errorf("the lab's test service may already be running: %w", err)
	}
	defer f.Close() // this releases the lock, so it has to come last
	if err := f.Truncate(0); err != nil {
		return fmt.Errorf("cannot truncate the service's pid file: %w", err)
	}
	if _, err := fmt.Fprintln(f, os.Getpid()); err != nil {
		return fmt.Errorf("cannot write the service's pid file: %w", err)
	}
	oracle, err := net.Dial("unix", s.Report) //nolint:noctx // a local socket answers or refuses at once
	if err != nil {
		return fmt.Errorf("cannot connect to the lab to report that the test service is running: %w", err)
	}
	defer oracle.Close()
	tell := func(event string) error {
		return json.NewEncoder(oracle).Encode(report{s.Node, event, time.Duration(boottime.Now().UnixNano())})
	}
	// "start" is sent before the first answer, "stop" after the last one. The oracle must not think that the service
	// ran for a shorter time than it did.
	if err := tell("start"); err != nil {
		return fmt.Errorf("cannot report the start of the test service to the lab: %w", err)
	}
	if err := s.serve(ctx, started); err != nil {
		return err
	}
	return tell("stop")
}

func (s Service) serve(ctx context.Context, started io.WriteCloser) error {
	datagrams, err := net.ListenPacket("udp4", fmt.Sprintf(":%d", ServicePort)) //nolint:noctx // local
	if err != nil {
		return fmt.Errorf("cannot open the service's UDP socket: %w", err)
	}
	defer datagrams.Close()
	listener, err := net.Listen("tcp4", fmt.Sprintf(":%d", ServicePort)) //nolint:noctx // local
	if err != nil {
		return fmt.Errorf("cannot open the service's TCP listener: %w", err)
	}
	server := &http.Server{
		ReadHeaderTimeout: time.Second,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = fmt.Fprintln(w, s.Node) // the client may have gone
		}),
	}
	defer server.Close()
	failed := make(chan error, 2)
	go func() { failed <- server.Serve(listener) }()
	go func() { failed <- s.echo(ipv4.NewPacketConn(datagrams)) }()
	if _, err := io.WriteString(started, "ready"); err != nil {
		return fmt.Errorf("cannot report that the test service is ready: %w", err)
	}
	if err := started.Close(); err != nil {
		return fmt.Errorf("cannot report that the test service is ready: %w", err)
	}
	select {
	case <-ctx.Done():
		return nil
	case err := <-failed:
		return err
	}
}

// echo answers each datagram with its content and the node's name, from the address to which the datagram was sent.
func (s Service) echo(conn *ipv4.PacketConn) error {
	if err := conn.SetControlMessage(ipv4.FlagDst, true); err != nil {
		return fmt.Errorf("cannot enable IP_PKTINFO on the service's UDP socket: %w", err)
	}
	buf := make([]byte, 64)
	for {
		n, to, from, err := conn.ReadFrom(buf)
		if err != nil {
			return err
		}
		// If the VIP is gone by now, the answer cannot be sent, as it should be.
		_, _ = conn.WriteTo(append(buf[:n:n], s.Node...), &ipv4.ControlMessage{Src: to.Dst}, from)
	}
}

package netns

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/lab/scenario"
)

// KeepalivedPath returns the path of keepalived. Ordinary users often do not have it in their PATH.
func KeepalivedPath() (string, error) {
	for _, path := range []string{"keepalived", "/usr/sbin/keepalived", "/usr/local/sbin/keepalived", "/sbin/keepalived"} {
		if found, err := exec.LookPath(path); err == nil {
			return found, nil
		}
	}
	return "", fmt.Errorf("cannot find keepalived: %w (install the package keepalived, or run the lab without keepalived)",
		exec.ErrNotFound)
}

// setup writes the files of a system under test, and returns the commands for its daemons.
type setup struct {
	job        Job
	dir        string // the run's directory
	report     string // the oracle's socket
	keepalived string // path; only if keepalived is under test
	hasBFD     bool   // that keepalived was built with BFD
	etcd       string // path; only if an etcd is the witness
	nginx      string // path; only if nginx is the guarded service
}

// prepare finds and creates what all hosts share.
func (s *setup) prepare() error {
	if s.job.Scenario.Web {
		var err error
		if s.nginx, err = NginxPath(); err != nil {
			return err
		}
	}
	if s.plays(scenario.Keepalived) {
		var err error
		if s.keepalived, err = KeepalivedPath(); err != nil {
			return err
		}
		s.hasBFD, err = keepalivedHasBFD(s.keepalived)
		if err != nil {
			return err
		}
	}
	if s.job.System == scenario.Keepalived || s.job.System == scenario.VRRP {
		return nil
	}
	if s.job.System == scenario.Lease && len(s.job.Scenario.Named(scenario.Etcd)) > 0 {
		var err error
		if s.etcd, err = EtcdPath(); err != nil {
			return err
		}
	}
	if err := s.writeBucketKeys(); err != nil {
		return err
	}
	out, err := exec.Command(s.job.Solovip, "keygen", "-o", s.keyFile()).CombinedOutput() //nolint:noctx // writes a file
	if err != nil {
		return fmt.Errorf("cannot generate a mesh key: %w: %s", err, out)
	}
	return nil
}

// plays reports whether any node runs this system at some time.
func (s *setup) plays(system scenario.System) bool {
	return s.job.System == system || s.job.Scenario.Begin == system ||
		slices.ContainsFunc(s.job.Scenario.Steps, func(step scenario.Step) bool { return step.System == system })
}

// install makes a node run this system from its next start; empty: the system under test.
func (s *setup) install(h *host, system scenario.System) error {
	h.system = cmp.Or(system, s.job.System)
	return os.WriteFile(s.configFile(h), []byte(s.config(h, h.system)), 0o644)
}

func (s *setup) edit(h *host, from, to string) error {
	text, err := os.ReadFile(s.configFile(h))
	if err != nil {
		return fmt.Errorf("cannot edit the configuration of %s: %w", h.Name, err)
	}
	edited := strings.ReplaceAll(string(text), from, to)
	if edited == string(text) {
		return fmt.Errorf("cannot edit the configuration of %s, because it does not contain the text %q", h.Name, from)
	}
	return os.WriteFile(s.configFile(h), []byte(edited), 0o644)
}

// write writes the configuration of a node, and the scripts of its service.
func (s *setup) write(h *host) error {
	if err := s.guarded(h).Install(); err != nil {
		return err
	}
	if s.job.Scenario.Web {
		if err := h.writeNginx(); err != nil {
			return err
		}
	}
	if s.job.Scenario.Plain {
		if err := h.writeHealth(); err != nil {
			return err
		}
	}
	if s.shoots() {
		if err := s.writeAgent(h); err != nil {
			return err
		}
	}
	// The nodes' files differ only in parts that a witness ignores.
	if err := os.WriteFile(s.witnessFile(), []byte(s.config(h, s.job.System)), 0o644); err != nil {
		return err
	}
	return s.install(h, s.job.Scenario.Begin)
}

// command returns the command line of the host's daemon, or nil if it has none.
func (s *setup) command(h *host) []string {
	switch {
	case h.Role == scenario.Node && h.system == scenario.Keepalived:
		argv := []string{
			s.keepalived, "--use-file", s.configFile(h), "--dont-fork", "--log-console", "--no-syslog",
			"--vrrp", "--pid", filepath.Join(h.dir, "keepalived.pid"), "--vrrp_pid", filepath.Join(h.dir, "vrrp.pid"),
		}
		if s.hasBFD { // keepalived 2.3 says "daemon is already running" if it cannot create this file in /run, even without BFD
			argv = append(argv, "--bfd_pid", filepath.Join(h.dir, "bfd.pid"))
		}
		return argv
	case h.Role == scenario.Node:
		return s.solovip("node", h, s.configFile(h))
	case h.Role == scenario.Witness && s.votes():
		return s.solovip("witness", h, s.witnessFile())
	case h.Role == scenario.Witness && s.job.System == scenario.Bucket:
		return []string{s.job.Lab, "lab", storeName, h.stateDir()}
	case h.Role == scenario.Etcd && s.job.System == scenario.Lease:
		return s.member(h)
	case h.Role == scenario.Server:
		return []string{s.job.Lab, "lab", serverName, h.Name}
	}
	return nil
}

// order returns the command line for an operator's command on a host.
func (s *setup) order(h *host, step scenario.Step) []string {
	argv := slices.Concat([]string{s.job.Solovip}, step.Order(), []string{"--run-dir", h.runDir()})
	if step.Do != scenario.FenceClear && step.Do != scenario.TakeOver {
		argv = append(argv, "--yes")
	}
	switch do := step.Do; { //nolint:staticcheck // a tagged one would have to name all the others
	case do == scenario.MemberAdd:
		peer := slices.IndexFunc(s.job.Scenario.Hosts, func(o scenario.Host) bool { return o.Name == step.Peer })
		return append(argv, step.Peer, s.job.Scenario.Hosts[peer].Addr.String())
	case do == scenario.MemberRemove:
		return append(argv, step.Peer)
	case do == scenario.Handover || do == scenario.FenceNow || do == scenario.Take:
		if step.Peer != "" {
			argv = append(argv, "--to", step.Peer)
		}
		argv = append(argv, s.claim(cmp.Or(step.Claim, s.job.Scenario.Claims[0].Name)))
	}
	return argv
}

func (s *setup) solovip(command string, h *host, file string) []string {
	return []string{
		s.job.Solovip, command, "-f", file,
		"--run-dir", h.runDir(), "--state-dir", h.stateDir(),
	}
}

func (s *setup) keyFile() string { return filepath.Join(s.dir, "mesh.key") }

func (s *setup) configFile(h *host) string {
	if h.system == scenario.Keepalived {
		return filepath.Join(h.dir, "keepalived.conf")
	}
	return filepath.Join(h.dir, "solovip.conf")
}

// service returns the command line that controls the guarded service on a host.
func (s *setup) service(verb string, h *host) string {
	return strings.Join(s.guarded(h).Command(verb), " ")
}

// guarded returns the host's guarded service.
func (s *setup) guarded(h *host) Service {
	return Service{Node: h.Name, Dir: h.dir, Report: s.report, Lab: s.job.Lab}
}

// onDisk returns the command line for a program whose disk can be slow.
func (s *setup) onDisk(h *host, argv []string) []string {
	if h.disk == nil {
		return argv
	}
	return append([]string{s.job.Lab, "lab", diskName, "--socket=" + s.diskSocket(h)}, argv...)
}

func (s *setup) diskSocket(h *host) string { return filepath.Join(h.dir, "disk.sock") }

func (s *setup) fifo(h *host) string { return filepath.Join(h.dir, "notify") }

// minister does for keepalived what a guard does for solovip: it starts and stops the service when the node's state
// changes. It reads the states from a FIFO, and passes them to says, until the FIFO is closed. keepalived's scripts
// would not work here: in an ordinary user's namespace keepalived cannot start them, because it may not set groups.
func (s *setup) minister(h *host, states io.Reader, says func(instance, state string)) error {
	lines := bufio.NewScanner(states)
	for lines.Scan() {
		instance, now := state(lines.Text())
		if now == "" {
			continue
		}
		says(instance, now)
		if instance != s.job.Scenario.Claims[0].Name || s.job.Scenario.Plain {
			continue
		}
		verb := "stop"
		if now == "MASTER" {
			verb = "start"
		}
		if err := s.serve(h, verb); err != nil {
			return err
		}
	}
	return nil
}

// serve starts or stops the host's service.
func (s *setup) serve(h *host, verb string) error {
	argv := s.guarded(h).Command(verb)
	cmd := exec.Command(argv[0], argv[1:]...) //nolint:noctx // has its own limits, and ends with the stage
	if err := h.inside(cmd.Run); err != nil {
		return fmt.Errorf("cannot %s the service on %s: %w", verb, h.Name, err)
	}
	return nil
}

// openFIFO creates and opens the FIFO to which a host's keepalived writes its states.
func (s *setup) openFIFO(h *host) (*os.File, error) {
	if err := unix.Mkfifo(s.fifo(h), 0o600); err != nil {
		return nil, fmt.Errorf("cannot create the FIFO %s: %w", s.fifo(h), err)
	}
	// Open it for writing, too, so that it does not end when keepalived restarts.
	return os.OpenFile(s.fifo(h), os.O_RDWR, 0)
}

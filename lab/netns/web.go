package netns

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/google/nftables"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// NginxPath returns the path of nginx. Ordinary users often do not have it in their PATH.
func NginxPath() (string, error) {
	for _, path := range []string{"nginx", "/usr/sbin/nginx", "/usr/local/sbin/nginx", "/sbin/nginx"} {
		if found, err := exec.LookPath(path); err == nil {
			return found, nil
		}
	}
	return "", fmt.Errorf("cannot find nginx: %w (install the package nginx-light, or skip the scenarios that use nginx)",
		exec.ErrNotFound)
}

// nginxConfig makes nginx answer every request with the node's name. root is the only user in an ordinary user's
// namespace.
const nginxConfig = `user root;
worker_processes 1;
pid nginx.pid;
error_log nginx.err;
events {}
http {
    access_log off;
    client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
    server { listen 0.0.0.0:%d; location / { return 200 "%s\n"; } }
}
`

func (h *host) nginxFile() string  { return filepath.Join(h.dir, "nginx.conf") }
func (h *host) healthFile() string { return filepath.Join(h.dir, "check_web.sh") }

// healthScript is a typical check_web.sh: it checks that the service answers, and with status 200.
const healthScript = `#!/bin/bash
exec 3<>/dev/tcp/%v/%d || exit 1
printf 'GET / HTTP/1.0\r\n\r\n' >&3
read -r -t 1 line <&3 && [[ $line == *' 200 '* ]]
`

func (h *host) writeHealth() error {
	return os.WriteFile(h.healthFile(), fmt.Appendf(nil, healthScript, h.Addr, ServicePort), 0o755) //nolint:gosec // a program
}

// writeNginx writes the configuration of the host's nginx, and its health check.
func (h *host) writeNginx() error {
	if err := h.writeHealth(); err != nil {
		return err
	}
	return os.WriteFile(h.nginxFile(), fmt.Appendf(nil, nginxConfig, ServicePort, h.Name), 0o644)
}

// webGuard returns the guard block for a host's nginx, as an operator would write it.
func (h *host) webGuard(nginx, claim string) string {
	start := strings.Join([]string{nginx, "-p", h.dir, "-e", "nginx.err", "-c", h.nginxFile()}, " ")
	return fmt.Sprintf(`guard web {
    protects %s
    start %q
    pid_file %s
    stop_timeout 0.5
    health %s
    health_interval 0.2
    health_timeout 1.5
    restart 2
}
`, claim, start, filepath.Join(h.dir, "nginx.pid"), h.healthFile())
}

// signalWeb sends a signal to every process of the host's service.
func (h *host) signalWeb(sig syscall.Signal) error {
	pids, err := h.processes(true)
	if err != nil {
		return err
	}
	found := 0
	for _, pid := range pids {
		if !isService(fmt.Sprintf("/proc/%d", pid)) {
			continue
		}
		if err := unix.Kill(pid, sig); err != nil && !errors.Is(err, unix.ESRCH) {
			return fmt.Errorf("cannot send %s to the service on %s: %w", unix.SignalName(sig), h.Name, err)
		}
		found++
	}
	if found == 0 {
		return fmt.Errorf("cannot send %s to the service on %s, because it is not running", unix.SignalName(sig), h.Name)
	}
	return nil
}

// breakService breaks the configuration of the host's nginx, so that it does not start.
func (h *host) breakService() error {
	return os.WriteFile(h.nginxFile(), []byte("http {\n"), 0o644)
}

// flushRules removes all nftables rules on the host, as nft flush ruleset does.
func (h *host) flushRules() error {
	conn, err := nftables.New(nftables.WithNetNSFd(h.ns))
	if err != nil {
		return fmt.Errorf("cannot connect to nftables on %s: %w", h.Name, err)
	}
	conn.FlushRuleset()
	if err := conn.Flush(); err != nil {
		return fmt.Errorf("cannot flush the nftables rules on %s: %w", h.Name, err)
	}
	return nil
}

// assign adds the address to the host, as an operator would by hand.
func (h *host) assign(ip net.IP, mask net.IPMask) error {
	return h.inside(func() error {
		link, err := netlink.LinkByName(iface)
		if err != nil {
			return fmt.Errorf("cannot find the interface %s on %s: %w", iface, h.Name, err)
		}
		if err := netlink.AddrAdd(link, &netlink.Addr{IPNet: &net.IPNet{IP: ip, Mask: mask}}); err != nil {
			return fmt.Errorf("cannot add the address %v on %s: %w", ip, h.Name, err)
		}
		return nil
	})
}

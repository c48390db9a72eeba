package stories_test

import (
	"crypto/tls"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/needs"
)

// containerScript runs the program as a container does that deploy/kubernetes/solovip.yaml describes: alone in its root, which it
// cannot write to, with two capabilities. (It needs the third one to enter its root.)
const containerScript = `set -e
mkdir -p $2/run $2/state
mount --bind $1 $1
mount -t proc proc $1/proc
mount --bind /dev $1/dev
mount --bind $2/run $1/run/solovip
mount --bind $2/state $1/var/lib/solovip
mount -o remount,ro,bind $1
exec setpriv --no-new-privs --bounding-set=-all,+net_admin,+net_raw,+sys_chroot chroot $1 /usr/bin/solovip node
`

// TestControlPlane runs the configuration for a Kubernetes control plane on its three hosts, in containers. The address is on one host
// whose API server answers. Each probe of the manifest is about its own host: a kubelet would start all three anew otherwise.
func TestControlPlane(t *testing.T) {
	t.Parallel()
	needs.Programs(t, "setpriv", "unshare", "nsenter")
	b := newBench(t, "10.0.0")
	image, probes := b.image(t)
	all := []*machine{b.machine("cp1", 11), b.machine("cp2", 12), b.machine("cp3", 13)}
	servers := map[*machine]net.Listener{}
	for _, m := range all {
		servers[m] = m.apiServer()
		m.start("unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-c", containerScript, "container", image, m.dir)
	}
	holder := func() (one *machine) {
		for _, m := range all {
			if m.has("10.0.0.100", "") {
				if one != nil && one.has("10.0.0.100", "") { // it may have moved between the two looks
					t.Errorf("%s and %s have the address", one.name, m.name)
				}
				one = m
			}
		}
		return one
	}
	ready := func() bool {
		for _, m := range all {
			for _, probe := range probes {
				if _, code := m.inContainer(probe...); code != 0 {
					return false
				}
			}
		}
		return holder() != nil
	}
	b.await(30*time.Second, "all pods are ready", ready, all...)
	first := holder()
	if err := servers[first].Close(); err != nil {
		t.Fatal(err)
	}
	b.await(30*time.Second, "the address moves away from a dead API server", func() bool { now := holder(); return now != nil && now != first }, all...)
	first.kill()
	second := holder()
	b.await(await.Patience, "the others miss it", func() bool { _, code := second.inContainer("status"); return code == 3 }, second)
	for _, probe := range probes {
		if out, code := second.inContainer(probe...); code != 0 {
			t.Errorf("one host is down, and the holder's probe %v says %d: %s", probe, code, out)
		}
	}
	for _, m := range all {
		if m != second && m != first {
			m.kill()
		}
	}
	b.await(await.Patience, "the remedy names the sample's mesh port", func() bool {
		out, _ := second.inContainer("status")
		return strings.Contains(oneLine(out), "mesh_port (7950)")
	}, second)
}

// image returns a directory with the files of the container, which are the program and the configuration from the manifest, and the
// commands of its probes.
func (b *bench) image(t *testing.T) (image string, probes [][]string) {
	t.Helper()
	program, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	image = filepath.Join(b.dir, "image")
	for _, sub := range []string{"usr/bin", "etc/solovip", "run/solovip", "var/lib/solovip", "proc", "dev"} {
		if err := os.MkdirAll(filepath.Join(image, sub), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	b.run("cp", program, filepath.Join(image, "usr/bin/solovip"))
	b.run("cp", b.meshKey(), filepath.Join(image, "etc/solovip/mesh.key"))
	manifest, err := os.ReadFile("../../deploy/kubernetes/solovip.yaml")
	if err != nil {
		t.Fatal(err)
	}
	_, conf, _ := strings.Cut(string(manifest), "solovip.conf: |\n")
	conf, _, found := strings.Cut(conf, "---\n")
	if err := os.WriteFile(filepath.Join(image, "etc/solovip/solovip.conf"), []byte(conf), 0o400); err != nil || !found {
		t.Fatal(err, found)
	}
	for _, m := range regexp.MustCompile(`exec: {command: \[/usr/bin/solovip, (.*)\]}`).FindAllStringSubmatch(string(manifest), -1) {
		probes = append(probes, strings.Split(m[1], ", "))
	}
	if len(probes) != 2 {
		t.Fatalf("probes %v", probes)
	}
	return image, probes
}

// apiServer starts what answers on a host of the control plane. It answers as one with --anonymous-auth=false does.
func (m *machine) apiServer() (l net.Listener) {
	m.b.t.Helper()
	var err error
	m.inside(func() {
		l, err = tls.Listen("tcp", "127.0.0.1:6443", &tls.Config{Certificates: []tls.Certificate{certificate(m.b.t)}, MinVersion: tls.VersionTLS12})
	})
	if err != nil {
		m.b.t.Fatal(err)
	}
	m.b.t.Cleanup(func() { _ = l.Close() })
	wantLogin := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }
	go func() { // it ends with the listener
		_ = http.Serve(l, http.HandlerFunc(wantLogin)) //nolint:gosec // only this test asks
	}()
	return l
}

// inContainer runs a command of the program in the machine's container, as a probe does, and returns its output and exit code.
func (m *machine) inContainer(args ...string) (string, int) {
	pid := strconv.Itoa(m.cmd.Process.Pid)
	child, err := os.ReadFile("/proc/" + pid + "/task/" + pid + "/children")
	if err != nil || len(child) == 0 {
		return "there is no container yet", -1
	}
	cmd := exec.Command("nsenter", append([]string{"-t", strings.TrimSpace(string(child)), "-m", "-n", "-p", "-r", "/usr/bin/solovip"}, args...)...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		return err.Error(), -1
	}
	return string(out), cmd.ProcessState.ExitCode()
}

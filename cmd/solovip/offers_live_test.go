package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/cmd/internal/enrol"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/cable"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/internal/testing/release"
)

// liveNode has each kind of script. Nobody holds VI_2, which is worth an alert.
const liveNode = `
global_defs {
	script_user root
	startup_script "DIR/note startup_script"
	shutdown_script "DIR/note shutdown_script"
}
cluster edge {
	node n1 192.0.2.11
	node n2 192.0.2.12
	insecure on
	metrics 9650
	alert "DIR/note alert"
}
api {
	cert_file DIR/cert
	cert_key_file DIR/key
	write_token_file DIR/token
}
vrrp_script works {
	script "DIR/note vrrp_script"
}
vrrp_script fails {
	script /bin/false
}
vrrp_sync_group G {
	group {
		VI_1
	}
	notify "DIR/note group-notify"
	notify_master "DIR/note group-notify_master"
}
vrrp_instance VI_1 {
	interface eth0
	virtual_router_id 1
	priority 150
	advert_int 0.2
	version 3
	virtual_ipaddress {
		192.0.2.101
	}
	track_script {
		works
	}
	notify "DIR/note notify"
	notify_master "DIR/note notify_master"
	notify_backup "DIR/note notify_backup"
	notify_stop "DIR/note notify_stop"
}
vrrp_instance VI_2 {
	interface eth0
	virtual_router_id 2
	virtual_ipaddress {
		192.0.2.102
	}
	track_script {
		fails
	}
	notify_fault "DIR/note notify_fault"
}
guard web {
	protects G
	start "DIR/note guard-start"
	stop "DIR/note guard-stop"
	status "DIR/note guard-status"
	health "DIR/note guard-health"
	may_overlap
}
virtual_server 192.0.2.101 80 {
	protocol TCP
	real_server 192.0.2.11 80 {
	}
}
`

// liveWitness belongs to another cluster, so that the node does not wait for it.
const liveWitness = `
cluster core {
	node n3 192.0.2.21
	node n4 192.0.2.22
	witness w 192.0.2.13
	insecure on
	metrics 9650
}
api {
	cert_file DIR/cert
	cert_key_file DIR/key
	write_token_file DIR/token
}
`

// noteScript writes a file for each of its runs, with its name, arguments and environment. It also plays the guarded service.
const noteScript = `#!/bin/sh
{ printf '%s\0' "$@" --; env -0; } >DIR/$$ && mv DIR/$$ DIR/$1.$$.run
case $1 in
guard-start) touch DIR/started ;;
guard-stop) rm -f DIR/started ;;
guard-status) test -e DIR/started ;;
esac
`

const liveToken = "a-token-for-the-test"

// TestOffersOfDaemons runs a node, a witness and the enrolment. It asks them for their routes, and sees what scripts are given.
func TestOffersOfDaemons(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	dir := t.TempDir()
	here := netip.MustParseAddr("192.0.2.13")
	a, err := enrol.NewAuthority(filepath.Join(dir, "ca"), "core", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	cert, key, err := a.Issue("w", here, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"node.conf": liveNode, "witness.conf": liveWitness, "note": noteScript, "token": liveToken, "cert": string(cert), "key": string(key),
	} {
		if !strings.HasPrefix(text, "-----") {
			text = strings.ReplaceAll(text, "DIR", dir)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	stopNode := startLive(t, dir, "node")
	startLive(t, dir, "witness")
	service := enrol.Service{Dir: filepath.Join(dir, "ca"), Addr: netip.AddrPortFrom(here, enrol.Port), Logger: new(await.Log).Logger()}
	go func() { _ = service.Run(t.Context()) }() // if it fails, nobody answers below

	awaitRuns := func(script string, more int) {
		count := func() int {
			runs, _ := filepath.Glob(filepath.Join(dir, script+".*.run")) // the pattern is valid
			return len(runs)
		}
		before := count()
		await.That(t, "a run of "+script, func() bool { return await.Seen(t, count()) >= max(1, before+more) })
	}
	awaitRuns("guard-health", 0)
	awaitRuns("vrrp_script", 2) // the second one has begun while the claim was held
	awaitRuns("alert", 0)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(a.Certificate())
	routes, paths := release.Offers{}, servedPaths(t)
	for _, s := range []liveServer{
		{"control socket", "http", "unix", control.SocketPath(filepath.Join(dir, "node"))},
		{"lvs socket", "http", "unix", control.SocketPath(control.LVSDir(filepath.Join(dir, "node")))},
		{"witness socket", "http", "unix", control.SocketPath(control.WitnessDir(filepath.Join(dir, "witness")))},
		{"API of a node", "https", "tcp", "192.0.2.11:9651"},
		{"API of a witness", "https", "tcp", "192.0.2.13:9651"},
		{"page of a node", "http", "tcp", "192.0.2.11:9650"},
		{"page of a witness", "http", "tcp", "192.0.2.13:9650"},
		{"enrolment", "https", "tcp", "192.0.2.13:7947"},
	} {
		s.offerRoutes(t, routes, paths, &tls.Config{RootCAs: roots, ServerName: here.String()})
	}
	routes.Check(t, "routes")
	stopNode()
	scriptOffers(t, dir).Check(t, "scripts")
}

// inOwnNetwork runs the test again, in a process with its own network, and returns false. In that process it returns true.
func inOwnNetwork(t *testing.T) bool {
	t.Helper()
	const inside = "TEST_IN_OWN_NETWORK"
	if os.Getenv(inside) != "" {
		ip := exec.Command("ip", "-batch", "-")
		ip.Stdin = strings.NewReader("link set lo up\nlink add eth0 type veth peer name eth1\nlink set eth0 up\nlink set eth1 up\n" +
			"address add 192.0.2.11/24 dev eth0\naddress add 192.0.2.13/32 dev lo\n")
		if out, err := ip.CombinedOutput(); err != nil {
			t.Fatalf("make the network: %v: %s", err, out)
		}
		return true
	}
	if _, err := exec.LookPath("ip"); err != nil {
		cable.Missing(t, "needs ip, of the package iproute2")
	}
	t.Parallel()
	runtime.LockOSThread() // Pdeathsig follows the thread that started the process
	defer runtime.UnlockOSThread()
	cmd := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$", "-test.timeout=3m")
	cmd.Env = append(os.Environ(), inside+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if os.Geteuid() != 0 {
		needs.OwnNamespaces(t)
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	if out, err := cmd.CombinedOutput(); errors.Is(err, syscall.EPERM) {
		cable.Missing(t, "needs root or user namespaces: %v", err)
	} else if err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
	return false
}

// startLive starts the program as a node or a witness, and returns what stops it in order.
func startLive(t *testing.T, dir, role string) (stop func()) {
	t.Helper()
	at := filepath.Join(dir, role)
	cmd := child(t, "main", role, "-f", at+".conf", "--run-dir", at, "--state-dir", at+"-state")
	var log await.Log
	cmd.Stderr, cmd.WaitDelay = &log, await.Patience
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	stop = func() {
		_ = cmd.Cancel() // it may have ended
		_ = cmd.Wait()   // the log says how
	}
	t.Cleanup(func() {
		if stop(); t.Failed() {
			t.Logf("the %s has logged:\n%s", role, log.String())
		}
	})
	return stop
}

// servedPaths returns the paths that a daemon may serve: those of the API, and the patterns for a ServeMux in the source.
func servedPaths(t *testing.T) (paths []string) {
	t.Helper()
	for _, r := range control.Routes() {
		paths = append(paths, r.Path)
	}
	pattern := regexp.MustCompile(`"(?:GET|POST|PUT|PATCH|DELETE) (/[^" ]*)"`)
	err := filepath.WalkDir("../..", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go") {
			return err
		}
		text, err := os.ReadFile(file)
		for _, m := range pattern.FindAllStringSubmatch(string(text), -1) {
			paths = append(paths, strings.TrimSuffix(m[1], "{$}"))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// liveServer is a place where a daemon speaks HTTP.
type liveServer struct{ name, scheme, network, address string }

// offerRoutes asks which methods each path has, which changes nothing, and how a GET is answered.
func (s liveServer) offerRoutes(t *testing.T, o release.Offers, paths []string, secure *tls.Config) {
	t.Helper()
	client := http.Client{Timeout: await.Patience, Transport: &http.Transport{
		TLSClientConfig: secure, DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, s.network, s.address)
		},
	}}
	ask := func(method, path string) (answer *http.Response) {
		r, err := http.NewRequest(method, s.scheme+"://solovip"+strings.ReplaceAll(path, "{claim}", "G"), nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Authorization", "Bearer "+liveToken)
		await.That(t, "an answer of the "+s.name, func() bool {
			answer, err = client.Do(r)
			return await.Seen(t, err) == nil
		})
		_ = answer.Body.Close() // the header says all
		return answer
	}
	for _, path := range paths {
		for method := range strings.SplitSeq(ask(http.MethodOptions, path).Header.Get("Allow"), ", ") {
			switch name := s.name + ": " + method + " " + path; method {
			case "", http.MethodHead:
			case http.MethodGet:
				answer := ask(method, path)
				kind, _, _ := strings.Cut(answer.Header.Get("Content-Type"), ";")
				o.Add(name, fmt.Sprint("answers ", answer.StatusCode), kind)
			default:
				o.Add(name)
			}
		}
	}
}

// scriptOffers reads what noteScript has written.
func scriptOffers(t *testing.T, dir string) release.Offers {
	t.Helper()
	runs, err := filepath.Glob(filepath.Join(dir, "*.run"))
	if err != nil {
		t.Fatal(err)
	}
	o := release.Offers{}
	for _, file := range runs {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		arguments, environment, _ := strings.Cut(string(text), "\x00--\x00")
		args := strings.Split(arguments, "\x00")
		script := args[0]
		o.Add(script, "runs")
		for i, value := range args[1:] {
			o.Add(fmt.Sprintf("%s argument %d", script, i+1), value)
		}
		for variable := range strings.SplitSeq(environment, "\x00") {
			name, value, _ := strings.Cut(variable, "=")
			_, inherited := os.LookupEnv(name)
			switch item := script + " $" + name; {
			case !strings.HasPrefix(name, "SOLOVIP_"), inherited, name == asSolovip, name == "SOLOVIP_GUARD_MARK": // the mark is solovip's own
			case name == "SOLOVIP_JSON":
				if err := o.AddDocument(item, value); err != nil {
					t.Error(err)
				}
			case name == "SOLOVIP_TEXT": // for people
				o.Add(item)
			default:
				o.Add(item, value)
			}
		}
	}
	return o
}

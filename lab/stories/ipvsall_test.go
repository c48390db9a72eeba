package stories_test

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/load"
)

// facts has, for each keyword of servedGlobally, what it changes.
type facts map[string]string

// live runs a daemon with servedGlobally, and returns what the keywords change.
func (w *watcher) live(m *machine, start starter, pid string, with bool) facts {
	t := m.b.t
	t.Helper()
	_ = os.Remove(filepath.Join(m.dir, "log")) // of the daemon before this one
	ran := filepath.Join(m.dir, "ran")
	if err := errors.Join(os.RemoveAll(ran), os.Mkdir(ran, 0o755)); err != nil {
		t.Fatal(err)
	}
	w.enter("")
	start(m, m.write("all.conf", piece{of: "root/all", text: strings.TrimSpace(servedGlobally), number: 1}.conf(with, m.dir), 0o644))
	m.b.await(60*time.Second, "checks", w.begun, m)
	m.b.await(60*time.Second, "the address", func() bool { return m.has("10.2.0.100", "") }, m)
	<-time.After(lookingOn / 2)
	is := facts{}
	for keyword, option := range map[string]string{"lvs_timeouts": "--timeout", "lvs_sync_daemon": "--daemon"} {
		out, err := exec.Command("ip", "netns", "exec", m.b.ns(m.name), "ipvsadm", "-Ln", option).CombinedOutput()
		if err != nil {
			t.Fatalf("ipvsadm: %v: %s", err, out)
		}
		is[keyword] = string(out)
	}
	id := m.number(pid)
	attr, err := unix.SchedGetAttr(id, 0)
	if err != nil {
		t.Fatalf("process %d of %s: %v", id, pid, err)
	}
	is["checker_rt_priority"] = fmt.Sprint(attr.Policy&^unix.SCHED_RESET_ON_FORK, attr.Priority)
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", id))
	if err != nil {
		t.Fatal(err)
	}
	is["checker_no_swap"] = fmt.Sprint(!strings.Contains(string(status), "VmLck:\t       0 kB"))
	is["checker_log_all_failures"] = "false"
	for line := range m.repeated() {
		if strings.Contains(line, "10.10.0.2") {
			is["checker_log_all_failures"] = "true"
		}
	}
	is["BFD_CHECK"] = fmt.Sprint(strings.Contains(strings.Join(m.table(), "\n"), "10.8.0.2"))
	seen := w.enter("")[1]
	is["SSL"] = fmt.Sprint(len(seen[`HTTP/1.0 / "10.8.0.2:443" as "" with 1 certificates`]) > 0)
	is["rs_init_notifies"] = fmt.Sprint(len(seen["scripts: 10.5.0.2 server up"]))
	is["lvs_notify_fifo"] = fmt.Sprint(len(seen["scripts: 10.5.0.2 RS [10.7.0.2]:tcp:9 [10.5.0.2]:tcp:80 DOWN"]))
	is["lvs_notify_fifo_script"] = fmt.Sprint(len(seen["scripts: 10.5.0.2 "+filepath.Join(m.dir, "lines")]))
	m.stop()
	return is
}

// TestVMKeywordsOfAllServers takes the keywords for all virtual servers together, and then none of them. Each changes
// something of its own, which is the same as in keepalived.
func TestVMKeywordsOfAllServers(t *testing.T) {
	load.SearchOnly(t, load.Emulator)
	balanced(t, &keywordsOfServers, func(t *testing.T) {
		w, m, _ := staged(t)
		pair := certificate(t)
		key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
		if err != nil {
			t.Fatal(err)
		}
		m.write("client.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]})), 0o644)
		m.write("client.key", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})), 0o600)
		m.write("reader", "#!/bin/sh\necho $* >@DIR@/scripts\nwhile read line; do echo $1 $line >@DIR@/scripts; done <$2\n", 0o755)
		theirs := w.live(m, func(m *machine, conf string) {
			m.start("/usr/sbin/keepalived", "-n", "-l", "-D", "-f", conf, "-p", m.dir+"/k.pid", "-c", m.dir+"/c.pid", "-r", m.dir+"/v.pid", "-b", m.dir+"/b.pid")
		}, "c.pid", true)
		ours, without := w.live(m, (*machine).solovip, "run/lvs/control.lock", true), w.live(m, (*machine).solovip, "run/lvs/control.lock", false)
		for keyword, is := range ours {
			if is != theirs[keyword] {
				t.Errorf("%s: %q, in keepalived %q", keyword, is, theirs[keyword])
			}
			if is == without[keyword] {
				t.Errorf("%s has no effect: %q", keyword, is)
			}
		}
	})
}

// TestKeywordsOfServersAreShown checks that each keyword of load balancing is in one of the tables, or that another test
// is named for it.
func TestKeywordsOfServersAreShown(t *testing.T) {
	t.Parallel()
	shown := map[string]bool{}
	for _, p := range pieces() {
		shown[p.of] = true
	}
	for line := range strings.Lines(servedGlobally) {
		if keyword, ok := strings.CutPrefix(line, "+"); ok && !strings.HasSuffix(line, " | +}\n") {
			shown["global_defs/"+strings.Fields(keyword)[0]] = true
		}
	}
	for keyword := range strings.FieldsSeq(servedGloballyToo) {
		shown[keyword] = true
	}
	for line := range strings.Lines(strings.TrimSpace(servedElsewhere)) {
		test, keywords, _ := strings.Cut(line, " = ")
		dir, name, _ := strings.Cut(test, " ")
		if !hasTest(t, "../../"+dir, name) {
			t.Errorf("there is no %s in %s", name, dir)
		}
		for keyword := range strings.FieldsSeq(keywords) {
			if shown[keyword] {
				t.Errorf("%s: one test is enough", keyword)
			}
			shown[keyword] = true
		}
	}
	for _, keyword := range keywordsOfLoadBalancing(t) {
		if !shown[keyword] {
			t.Errorf("%s is supported: show its effect in served, or name the test that does in servedElsewhere", keyword)
		}
		delete(shown, keyword)
	}
	for keyword := range shown {
		t.Errorf("%s is no supported keyword of load balancing", keyword)
	}
}

// hasTest reports whether a directory has a test with that name.
func hasTest(t *testing.T, dir, name string) bool {
	t.Helper()
	files, err := filepath.Glob(dir + "/*_test.go")
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(files, func(file string) bool {
		text, err := os.ReadFile(file)
		return err == nil && strings.Contains(string(text), "\nfunc "+name+"(")
	})
}

// keywordsOfLoadBalancing returns the supported ones as section/keyword.
func keywordsOfLoadBalancing(t *testing.T) (all []string) {
	t.Helper()
	text, err := os.ReadFile("../../config/keywords.md")
	if err != nil {
		t.Fatal(err)
	}
	bySection, section := map[string][]string{}, ""
	for line := range strings.Lines(string(text)) {
		if name, ok := strings.CutPrefix(line, "## "); ok {
			name, parent, _ := strings.Cut(strings.TrimSpace(name), ": ")
			section = name
			bySection[section] = slices.Clone(bySection[parent])
		}
		if f := strings.Fields(line); len(f) > 8 && f[7] == "yes" {
			bySection[section] = append(bySection[section], f[1])
		}
	}
	for section, keywords := range bySection {
		for _, keyword := range keywords {
			ours := keyword == "SSL" || keyword == "rs_init_notifies" || keyword == "smtp_alert_checker" || keyword == "net_namespace_ipvs" ||
				strings.HasPrefix(keyword, "virtual_server") || strings.HasPrefix(keyword, "lvs_") || strings.HasPrefix(keyword, "checker_")
			switch section {
			case "root", "global_defs":
			case "virtual_server", "real_server", "url", "host", "SSL":
				ours = true
			default:
				ours = strings.HasSuffix(section, "_CHECK") || strings.HasSuffix(section, "_GET")
			}
			if ours {
				all = append(all, section+"/"+keyword)
			}
		}
	}
	return all
}

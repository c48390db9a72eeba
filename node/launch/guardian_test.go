package launch

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/solovip/solovip/control"
)

// TestWhenVRRPMayWait: only with virtual servers, if it has no work of its own and nothing to clean up.
func TestWhenVRRPMayWait(t *testing.T) {
	const server = "virtual_server 192.0.2.1 80 {\n}\n"
	const instance = "vrrp_instance a {\n}\n"
	for _, c := range []struct {
		name, file, included string
		left                 func(runDir string) string
		waits                bool
	}{
		{name: "virtual servers", file: "global_defs {\nvrrp_strict\n}\n" + server, waits: true},
		{name: "included ones", file: "include more.conf\n", included: server + "# no vrrp_instance\n", waits: true},
		{name: "an empty file"},
		{name: "an instance", file: server + instance},
		{name: "an included instance", file: server + "include more.conf\n", included: instance},
		{name: "an instance by a definition", file: server + "$A=instance\nvrrp_${A} a {\n}\n"},
		{name: "static addresses", file: server + "static_ipaddress {\n}\n"},
		{name: "a script for the start", file: "global_defs {\nstartup_script /bin/true\n}\ninclude more.conf\n", included: server},
		{name: "a run state", file: server, left: control.RunStateFile},
		{name: "the configuration of a dead run", file: server, left: control.ConfigCopy},
	} {
		dir := t.TempDir()
		opt := Options{File: filepath.Join(dir, "solovip.conf"), RunDir: dir}
		files := map[string]string{opt.File: c.file, filepath.Join(dir, "more.conf"): c.included}
		if c.left != nil {
			files[filepath.Join(c.left(dir), opt.File)] = server
		}
		for name, text := range files {
			if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		if waits, err := EnterNetwork(opt); waits != c.waits || err != nil {
			t.Errorf("%s: it may wait: %t, %v", c.name, waits, err)
		}
	}
}

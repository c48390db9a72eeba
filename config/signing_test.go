package config

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/solovip/solovip/vrrp"
)

const (
	madeUpKey = "Tr0ub4dor-Tr0ub4dor-Tr0ub4dor-Tr0ub4dor"
	oneKey    = "key 1 " + madeUpKey + "\nactive_key 1\n"
)

// signed returns an instance with these lines in auth_hmac, and those after it.
func signed(block, after string) string {
	return "vrrp_instance V {\ninterface eth0\nvirtual_router_id 5\nauth_hmac {\n" + block + "\n}\n" + after + "\nvirtual_ipaddress {\n10.0.0.3\n}\n}\n"
}

// loadSigned loads a configuration beside some files, and returns its findings as they are printed.
func loadSigned(t *testing.T, text string, files fstest.MapFS) (*Config, string) {
	t.Helper()
	opt := testOptions()
	files["x.conf"] = &fstest.MapFile{Data: []byte(text)}
	opt.FS, opt.Getenv = files, nil
	cfg, report := Load("x.conf", opt)
	var out strings.Builder
	if err := report.Render(&out); err != nil {
		t.Fatal(err)
	}
	return cfg, out.String()
}

func TestSigning(t *testing.T) {
	for _, c := range []struct {
		block, after, warning string
		change                func(*vrrp.Signing)
	}{
		{"", "", "", func(*vrrp.Signing) {}},
		{"mode permissive", "", "", func(s *vrrp.Signing) { s.Mode = vrrp.Permissive }},
		{"mode receive-only", "", "", func(s *vrrp.Signing) { s.Mode = vrrp.ReceiveOnly }},
		{"mode lax", "", `unknown mode "lax"`, func(*vrrp.Signing) {}},
		{"mode permissive", "strict_mode", "does not allow mode permissive", func(*vrrp.Signing) {}},
		{"anti_replay monotonic", "", "", func(s *vrrp.Signing) { s.Monotonic = true }},
		{"anti_replay off", "", `unknown value "off" for anti_replay`, func(*vrrp.Signing) {}},
		{"time_window 1", "", "", func(s *vrrp.Signing) { s.Window = time.Second }},
		{"time_window 301", "", "time_window", func(*vrrp.Signing) {}},
		{"", "version 3\nadvert_int 2.9", "", func(s *vrrp.Signing) { s.Window = 6 * time.Second }},
		{"", "advert_int 200", "", func(s *vrrp.Signing) { s.Window = 300 * time.Second }},
		{"key 255 2" + madeUpKey + "\nactive_key 255", "", "", func(s *vrrp.Signing) { s.Keys[255], s.Active = "2"+madeUpKey, 255 }},
		{"key 1 2" + madeUpKey, "", "key 1 is given twice", func(*vrrp.Signing) {}},
		{"", "unicast_peer {\n10.0.0.2\n}", "", func(s *vrrp.Signing) { s.Peers = []netip.Addr{addr("10.0.0.2")} }},
		{"", "authentication {\nauth_type PASS\nauth_pass x\n}", "authentication is ignored", func(*vrrp.Signing) {}},
	} {
		cfg, out := loadSigned(t, signed(oneKey+c.block, c.after), fstest.MapFS{})
		if cfg.Flaw != "" || !strings.Contains(out, c.warning) || c.warning == "" && out != "" {
			t.Errorf("%q, %q: want the warning %q:\n%s", c.block, c.after, c.warning, out)
			continue
		}
		want := &vrrp.Signing{Keys: map[uint8]vrrp.Key{1: madeUpKey}, Active: 1, Window: 5 * time.Second}
		c.change(want)
		if diff := cmp.Diff(want, cfg.Instances[0].Signing, ignoring); diff != "" || cfg.Instances[0].AuthPass != "" {
			t.Errorf("%q, %q: password %q, -want +got:\n%s", c.block, c.after, cfg.Instances[0].AuthPass, diff)
		}
	}
}

// TestKeysAsKeepalived: each way to write a key gives the bytes that keepalived 2.4.3 has signed with.
func TestKeysAsKeepalived(t *testing.T) {
	var captured struct {
		Adverts []struct{ Name, Value, File, Key string }
	}
	text, err := os.ReadFile("../vrrp/testdata/signed.json")
	if err == nil {
		err = json.Unmarshal(text, &captured)
	}
	if err != nil || len(captured.Adverts) == 0 {
		t.Fatal(len(captured.Adverts), err)
	}
	for _, a := range captured.Adverts {
		if a.File != "" {
			a.Value = "file:/k"
		}
		cfg, out := loadSigned(t, signed("key 1 \""+strings.Trim(a.Value, `"`)+"\"\nactive_key 1", ""), fstest.MapFS{"k": {Data: []byte(a.File)}})
		if out != "" || hex.EncodeToString([]byte(cfg.Instances[0].Signing.Keys[1])) != a.Key {
			t.Errorf("%s: another key\n%s", a.Name, out)
		}
	}
}

// TestUnusableKey: the instance is left out, others run, and the error says why without showing the key.
func TestUnusableKey(t *testing.T) {
	const other = "vrrp_instance W {\ninterface eth0\nvirtual_router_id 6\nvirtual_ipaddress {\n10.0.0.4\n}\n}\n"
	for block, want := range map[string]string{
		"":                                        "has no active_key",
		"key 1 " + madeUpKey:                      "has no active_key",
		oneKey + "active_key 2":                   "there is no key 2",
		oneKey + "active_key " + madeUpKey:        "numbered from 1 to 255",
		oneKey + "key 0 " + madeUpKey:             "numbered from 1 to 255",
		oneKey + "key " + madeUpKey:               "numbered from 1 to 255",
		oneKey + "key 2":                          "key 2 has no value",
		oneKey + "key 2 " + madeUpKey[:31]:        "key 2 is 31 bytes",
		oneKey + "key 2 " + madeUpKey + madeUpKey: "key 2 is 78 bytes",
		oneKey + "key 2 hex:" + madeUpKey:         "characters that are not hexadecimal digits",
		oneKey + "key 2 file:/short":              "key 2 is 9 bytes",
		oneKey + "key 2 file:/none":               "does not exist",
		oneKey + "key 2 file:/pipe":               "must be a regular file",
		oneKey + "key 2 file:/":                   "cannot be used",
		oneKey + "key 2 file:" + madeUpKey:        "not absolute",
	} {
		cfg, out := loadSigned(t, signed(block, "")+other, fstest.MapFS{"short": {Data: []byte(madeUpKey[:9])}, "pipe": {Mode: fs.ModeNamedPipe}})
		if !strings.Contains(cfg.Flaw, want) || strings.Contains(out+cfg.Flaw, madeUpKey[:8]) || !slices.Equal(cfg.LeftOut, []string{"V"}) || len(cfg.Instances) != 1 {
			t.Errorf("%q: %q is left out; want %q:\n%s", block, cfg.LeftOut, want, out)
		}
	}
}

// TestKeyInCredentials: a command in a shell reads the key that systemd has given to the running unit.
func TestKeyInCredentials(t *testing.T) {
	const variable = "CREDENTIALS_DIRECTORY"
	text := signed("key 1 file:${_ENV "+variable+"}/vrrp\nactive_key 1", "")
	in := func(dir string) fstest.MapFS {
		return fstest.MapFS{dir + "/vrrp": {Data: []byte(madeUpKey), Mode: 0o440}}
	}
	t.Setenv(variable, "/elsewhere")
	if cfg, out := loadSigned(t, text, in("elsewhere")); !slices.Equal(cfg.KeyFiles, []string{"/elsewhere/vrrp"}) || !strings.Contains(out, "chmod 600 /elsewhere/vrrp") {
		t.Errorf("with the variable: %q\n%s", cfg.KeyFiles, out)
	}
	if err := os.Unsetenv(variable); err != nil {
		t.Fatal(err)
	}
	unit := in("run/credentials/solovip.service")
	if cfg, out := loadSigned(t, text, unit); out != "" || cfg.Instances[0].Signing.Keys[1] != madeUpKey {
		t.Errorf("beside the unit:\n%s", out)
	}
	if _, out := loadSigned(t, strings.Replace(text, "file:", "", 1), unit); !strings.Contains(out, "put file: before the path") {
		t.Errorf("without file:\n%s", out)
	}
	if _, out := loadSigned(t, text, in("run/credentials/keepalived.service")); !strings.Contains(out, `"`+variable+`" is not set`) || !strings.Contains(out, "LoadCredential=") {
		t.Errorf("beside another unit:\n%s", out)
	}
}

// TestSignatureNeedsRoom: a signed advert over IPv6 has one address less.
func TestSignatureNeedsRoom(t *testing.T) {
	var list strings.Builder
	for i := range maxAdvertised6 {
		fmt.Fprintf(&list, "fd00::1:%x\n", i)
	}
	cfg, out := loadSigned(t, strings.Replace(signed(oneKey, ""), "10.0.0.3\n", list.String(), 1), fstest.MapFS{})
	if in := cfg.Instances[0]; len(in.Addresses) != 88 || len(in.Excluded) != 1 || !strings.Contains(out, "room for 88") {
		t.Errorf("%d addresses and %d excluded ones:\n%s", len(in.Addresses), len(in.Excluded), out)
	}
}

// TestNoKeyAfterATypingError puts each kind of character at each place before the key, and deletes each character that is there. No
// finding shows the key, and the instance never runs unsigned without a finding.
func TestNoKeyAfterATypingError(t *testing.T) {
	text := signed(oneKey, "")
	for i := strings.Index(text, "auth_hmac"); i <= strings.Index(text, madeUpKey); i++ {
		for _, typed := range []string{"", "{", "}", `"`, " ", "\n", "=", ":", "x", "#", `\`, "'", "-", "\x00", "\u00a0"} {
			after := text[i:]
			if typed == "" && !strings.HasPrefix(after, madeUpKey) {
				after = after[1:]
			}
			cfg, out := loadSigned(t, text[:i]+typed+after, fstest.MapFS{})
			told := cfg.Flaw != "" || typed == "{" && out != "" // a brace leaves no word that is like auth_hmac
			if strings.Contains(out+cfg.Flaw, madeUpKey[:8]) || !told && cfg.Instances[0].Signing == nil {
				t.Errorf("%q:\n%s", text[:i]+typed+after, out)
			}
		}
	}
}

package trial

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/lvs"
)

// TestVerdicts: each kind of check is made, each page of one too. Only a server that is down and has a weight counts as dropped.
func TestVerdicts(t *testing.T) {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer web.Close()
	at, file := netip.MustParseAddrPort(web.Listener.Addr().String()), filepath.Join(t.TempDir(), "weight")
	get := func(urls string) string {
		return fmt.Sprintf("HTTP_GET {\nconnect_ip %s\nconnect_port %d\nconnect_timeout 60\n%s\n}", at.Addr(), at.Port(), urls)
	}
	const good, ill, missing = "url {\npath /\n}\n", "url {\npath /ill\n}\n", "MISC_CHECK {\nmisc_path /no/such\n"
	text := "track_file f {\nfile " + file + "\ninit_file 1\n}\nvirtual_server 10.0.0.1 80 {\nprotocol TCP\nlb_kind NAT\nsorry_server 10.9.0.99 80\n"
	for i, check := range []string{
		get(good), get(good + ill), get(ill), get(ill), get("url {\npath /\nregex (\n}"), missing + "}", missing + "alpha\n}",
		"FILE_CHECK {\ntrack_file f\nweight 0\n}", "lvs_method DR\nMISC_CHECK {\nmisc_path /bin/false\n}",
	} {
		text += fmt.Sprintf("real_server 10.9.0.%d 8080 {\n%s\n}\n", i+1, check)
	}
	cfg, _ := config.Load("x.conf", config.Options{FS: fstest.MapFS{"x.conf": {Data: []byte(text + "}\n")}}, Dir: "/"})
	var entry lvs.Entry
	for addr, weight := range map[string]int{"1:8080": 1, "2:8080": 2, "3:8080": 0, "5:8080": 1, "6:8080": 1, "7:8080": 1, "9:80": 4, "99:80": 1, "4:81": 3} {
		entry.Destinations = append(entry.Destinations, lvs.Destination{Addr: netip.MustParseAddrPort("10.9.0." + addr), Weight: weight})
	}
	report := against(t.Context(), cfg, lvs.Table{lvs.AddressKey(lvs.TCP, netip.MustParseAddrPort("10.0.0.1:80")): entry})

	var got []string
	for _, s := range report.Pools[0].Servers {
		got = append(got, fmt.Sprint(s.Addr, " ", s.Verdict, ": ", s.now()))
	}
	if diff := cmp.Diff([]string{
		"10.9.0.1:8080 up: weight 1",
		"10.9.0.2:8080 DOWN: weight 2, WOULD BE DROPPED",
		"10.9.0.3:8080 DOWN: weight 0",
		"10.9.0.4:8080 DOWN: out",
		"10.9.0.5:8080 DOWN: weight 1, WOULD BE DROPPED",
		"10.9.0.6:8080 not checked: weight 1",
		"10.9.0.7:8080 DOWN: weight 1, WOULD BE DROPPED",
		"10.9.0.8:8080 up: out",
		"10.9.0.9:80 DOWN: weight 4, WOULD BE DROPPED",
		"10.9.0.4:81 DOWN: weight 3, WOULD BE DROPPED",
	}, got); diff != "" {
		t.Error(diff)
	}
	if got, want := report.Summary(),
		"real servers: 2 up, 7 down, 1 not checked\nof the real servers that get traffic now, solovip would drop 5\n"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	for _, why := range []string{
		"/ill: status 503", "the regex is not valid: missing closing )", "this real server is not in the configuration",
	} {
		if table := report.Dropped().Table(); !strings.Contains(table, why) || strings.Contains(table, "10.9.0.3") {
			t.Errorf("want %q, and only those that are dropped:\n%s", why, table)
		}
	}
	if _, err := os.Stat(file); err == nil {
		t.Error("the track_file was created")
	}
}

func TestSummaryAsksForRootOnlyAfterAPermissionError(t *testing.T) {
	for cause, wantRoot := range map[error]bool{syscall.EPERM: true, syscall.EACCES: true, os.ErrDeadlineExceeded: false} {
		got := Report{Unread: fmt.Errorf("list the IPVS services: %w", cause)}.Summary()
		if !strings.Contains(got, cause.Error()) || strings.Contains(got, "requires root") != wantRoot {
			t.Errorf("%v: %s", cause, got)
		}
	}
}

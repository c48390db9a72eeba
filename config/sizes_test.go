package config

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/solovip/solovip/internal/testing/compute"
)

// withFiles returns options that read these files.
func withFiles(texts map[string]string) Options {
	files := fstest.MapFS{}
	for name, text := range texts {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return Options{FS: files, Dir: "/"}
}

// numbered repeats a format n times. Its arguments are the number from 1 on, and the next one.
func numbered(n int, format string) string {
	var text strings.Builder
	for i := 1; i <= n; i++ {
		fmt.Fprintf(&text, format, i, i+1)
	}
	return text.String()
}

const ordinaryCheck = `        # The application answers here as soon as it has warmed its caches.
        # Ask the team that runs it before you change one of these timeouts.
        HTTP_GET {
            url {
                path /healthz
                status_code 200
            }
            connect_port 8080
            connect_timeout 3
            retry 3
            delay_before_retry 2
        }
`

// largeTable returns 2313 virtual servers with 16 real servers each.
func largeTable(check string) []string {
	var all []string
	for i := range 2313 {
		end := fmt.Sprintf("%d.%d", i/250, i%250+1)
		servers := numbered(16, "    real_server 10.%[2]d."+end+" 80 {\n        weight 1\n        inhibit_on_failure\n"+check+"    }\n\n")
		all = append(all, "virtual_server 10.1."+end+" 80 {\nprotocol TCP\nlb_algo rr\nlb_kind DR\n"+servers+"}\n")
	}
	return all
}

func TestLargeTableLoads(t *testing.T) {
	compute.Take(t)
	spread := map[string]string{"x.conf": "include d/*.conf\n", "check.inc": ordinaryCheck}
	for i, text := range largeTable("include ../check.inc\n") {
		spread[fmt.Sprintf("d/%d.conf", i)] = text
	}
	definition := "$CHECK= \\\n" + strings.ReplaceAll(ordinaryCheck, "\n", " \\\n") + "\n"
	for name, files := range map[string]map[string]string{
		"one file":     {"x.conf": strings.Join(largeTable(ordinaryCheck), "")},
		"a definition": {"x.conf": definition + strings.Join(largeTable("$CHECK\n"), "")},
		"includes":     spread,
	} {
		cfg, report := Load("x.conf", withFiles(files))
		checks := 0
		for _, v := range cfg.Virtual.Servers {
			for _, r := range v.RealServers {
				checks += len(r.Checkers)
			}
		}
		whole := checks == 37008 && len(report.Findings) == 0
		if !whole {
			t.Errorf("%s: %d checks, and %.300s", name, checks, fmt.Sprint(report.Findings))
		}
	}
}

// openServer begins a block in which an ordinary error does not prevent the start.
const openServer = "virtual_server 10.0.0.1 80 {\nprotocol TCP\nreal_server 10.0.0.2 80 {\n}\n"

// expectRefusal checks that no node starts, and that the only error has the words, a place and a remedy.
func expectRefusal(t *testing.T, files map[string]string, want string) {
	t.Helper()
	cfg, report := Load("x.conf", withFiles(files))
	errs := report.Errors()
	if cfg.Start() == nil {
		t.Errorf("%s: a node starts", want)
	}
	right := len(errs) == 1 && strings.Contains(errs[0].Text, want) && !errs[0].Pos.IsZero() && errs[0].Remedy != ""
	if !right {
		t.Errorf("want %q, got %.300s", want, fmt.Sprint(errs))
	}
}

func TestLargeInputIsRefused(t *testing.T) {
	compute.Take(t)
	const often = "~SEQ(i,1,2000000000) "
	files := map[string]string{"empty": "", "comment": "#" + strings.Repeat("a", 1<<20)}
	for i := range 200 {
		files[fmt.Sprint("d/", i)] = ""
	}
	for _, c := range []struct{ text, want string }{
		{often + "@nobody a", "2097152 lines"},
		{strings.Repeat("alpha\n", 1<<20), "1048576 statements"},
		{strings.Repeat(strings.Repeat("a ", 64)+"\n", 1<<15), "2097152 words"},
		{often + "include comment", "256 MiB"},
		{"~SEQ(i,1,1000) a " + strings.Repeat("${i}-", 99), "256 MiB"},
		{often + "include empty", "262144 look-ups"},
		{often + "include d/x*", "file names to match"},
		{often + "}", "131072 errors and warnings"},
		{"}\n" + strings.Repeat("zzz {\n}\n", 1<<18), "20000 unknown keywords"},
	} {
		files["x.conf"] = openServer + c.text
		expectRefusal(t, files, c.want)
	}
}

func TestAMillionUnknownKeywordsAreRefusedCheaply(t *testing.T) {
	compute.Take(t)
	const (
		million   = 1_000_000
		mostBytes = 256 << 20 // with all garbage
	)
	same := strings.Repeat("unknown 1\n", million)
	for name, text := range map[string]string{
		"the same":            same,
		"different":           numbered(million, "k%[1]d\n"),
		"in an open block":    openServer + same,
		"in an unknown block": "zzz {\n" + same + "}\n",
		"included in blocks":  strings.Repeat("global_defs {\ninclude part\n}\n", 1000),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		expectRefusal(t, map[string]string{"x.conf": text, "part": same[:len(same)/1000]}, "unknown keywords")
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; used > mostBytes {
			t.Errorf("%s: %d MiB were allocated", name, used>>20)
		}
	}
}

func TestWhatFollowsManyUnknownKeywordsIsRead(t *testing.T) {
	text := strings.Repeat("unknown\n", 150_000) + "include rest\n"
	cfg, report := Load("x.conf", withFiles(map[string]string{"x.conf": text, "rest": openServer + "}\n"}))
	loaded := !report.HasErrors() && len(cfg.Virtual.Servers) == 1
	if !loaded {
		t.Errorf("%d virtual servers, and the errors %v", len(cfg.Virtual.Servers), report.Errors())
	}
}

// TestSizesAreExact: a size loads, and with one more no node starts.
func TestSizesAreExact(t *testing.T) {
	members := func(n int) map[string]string {
		return map[string]string{"x.conf": "cluster c {\ninsecure on\nwitness w 10.0.1.1\n" + numbered(n-1, "node n%d 10.0.0.%d\n") + "}\n"}
	}
	files := func(n int) map[string]string {
		all := map[string]string{"x.conf": openServer + "include d/*\ninclude d/0\n}\n"}
		for i := range n - 1 {
			all[fmt.Sprint("d/", i)] = ""
		}
		return all
	}
	includes := func(n int) map[string]string {
		all := map[string]string{"x.conf": openServer + "include 1\n}\n", fmt.Sprint(n): ""}
		for i := 1; i < n; i++ {
			all[fmt.Sprint(i)] = fmt.Sprint("delay_loop 5\ninclude ", i+1)
		}
		return all
	}
	blocks := func(n int) map[string]string {
		return map[string]string{"x.conf": openServer + strings.Repeat("zzz {\n", n-1) + strings.Repeat("}\n", n)}
	}
	for _, c := range []struct {
		size  int
		files func(int) map[string]string
		unit  string
	}{{64, members, "members"}, {4096, files, "files"}, {32, includes, "files deep"}, {64, blocks, "deep"}} {
		_, report := Load("x.conf", withFiles(c.files(c.size)))
		if report.HasErrors() {
			t.Errorf("%d %s: %v", c.size, c.unit, report.Errors())
		}
		expectRefusal(t, c.files(c.size+1), fmt.Sprint(c.size, " ", c.unit))
	}
}

func TestAddressesThatTheMeshRefuses(t *testing.T) {
	for address, want := range map[string]string{"fd00::2%eth0": "a zone", "::ffff:0.0.0.0": "not the address of a host"} {
		expectRefusal(t, map[string]string{"x.conf": "cluster c {\ninsecure on\nnode a fd00::1\nnode b " + address + "\n}\n"}, want)
	}
}

func TestAFileBeyondALimitCostsAWitnessNoOtherCluster(t *testing.T) {
	site, _ := LoadSite("x.conf", withFiles(map[string]string{
		"x.conf": "include d/*\n",
		"d/a":    strings.Repeat("a {\n", 65),
		"d/b":    "cluster b {\ninsecure on\nnode a 10.0.0.1\nnode b 10.0.0.2\n}\n",
	}))
	served := site.Sound && len(site.Clusters) == 1 && len(site.LeftOut) > 0
	if !served {
		t.Errorf("sound %t, %d clusters, left out %v", site.Sound, len(site.Clusters), site.LeftOut)
	}
}

func TestManyMissingBracesAreNoDeepNesting(t *testing.T) {
	text := openServer + numbered(70, "real_server 10.1.%d.%d 80 {\n") + "}\n"
	_, report := Load("x.conf", withFiles(map[string]string{"x.conf": text}))
	got := fmt.Sprint(report.Findings)
	if !strings.Contains(got, `} is missing before "real_server"`) {
		t.Errorf("got %.300s", got)
	}
}

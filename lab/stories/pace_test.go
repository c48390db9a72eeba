package stories_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
)

// TestTimingFollows: with `timing auto` real nodes get faster than the timing with which they start. When the witness stands still
// they slow down again, and the holder keeps its address. It runs alone: on a busy machine the timing is meant to stay slow.
func TestTimingFollows(t *testing.T) {
	load.Take(t, load.Exclusive)
	lan := newBench(t, "10.97.0")
	// All three hosts share a disk here. If it stalled for half a second, neither lease nor promise could be stored.
	lan.run("mount", "-t", "tmpfs", "tmpfs", lan.dir)
	t.Cleanup(func() { _ = exec.Command("umount", "-l", lan.dir).Run() })
	n1, n2, w1, vip := lan.machine("n1", 11), lan.machine("n2", 12), lan.machine("w1", 13), lan.net+".100"
	startAll("lease", w1, []*machine{n1, n2}, func(m *machine) string {
		return "global_defs {\nvrrp_version 3\n}\n" + oneInstance(vip, map[*machine]int{n1: 150, n2: 100}[m], 200*time.Millisecond)
	})
	const start = 715 // in milliseconds
	lan.await(time.Minute, "n1 holds", func() bool { return n1.has(vip, "") }, n1, n2, w1)
	lan.await(2*time.Minute, "n1 gets faster", func() bool { return n1.waitMS() < start }, n1, w1)
	if said, _ := n1.command("status"); strings.Contains(said, "timing (advert_int, timing) differs") {
		t.Errorf("the files are the same, and the status is:\n%s", said)
	}
	w1.signal(syscall.SIGSTOP)
	lan.await(time.Minute, "n1 slows down", func() bool { return n1.waitMS() == start }, n1)
	lan.never(2*time.Second, "n1 lets go", func() bool { return !n1.has(vip, "") }, n1, n2)
	w1.signal(syscall.SIGCONT)
}

// waitMS returns the wait of the node's present timing, in milliseconds.
func (m *machine) waitMS() int {
	m.b.t.Helper()
	bin, err := binary()
	if err != nil {
		m.b.t.Fatal(err)
	}
	var s struct {
		Witness struct {
			WaitMS int `json:"wait_ms"`
		}
	}
	out, _ := exec.Command(bin, "status", "--json", "--run-dir", filepath.Join(m.dir, "run")).Output() // the exit code is the verdict
	if err := json.Unmarshal(out, &s); err != nil || s.Witness.WaitMS == 0 {
		m.b.t.Fatalf("the status of %s: %v: %s", m.name, err, out)
	}
	<-time.After(100 * time.Millisecond) // each look starts a program, which would keep the timing slow
	return s.Witness.WaitMS
}

var powerOffs = flag.Int("power-offs", 20, "how often BenchmarkPowerOff switches the holder of each system off")

// powerOff is a scenario for an advertisement interval. The pause is for `timing auto`, which is slow for a moment after a take.
const powerOff = `scenario power-off
text n1 loses power

configure
    instance advert_int %s

steps
    begin n1
    hold 1500ms
    power-off n1
    await n2 serves for 100ms within 10s

expect lease bucket
    two-holders never
    holder n2

expect vrrp keepalived
    two-holders at-most 1s
    holder n2
`

// BenchmarkPowerOff measures in the lab how long it takes from a power failure of the holder until the other node answers.
// The systems take turns, and the ratios are to keepalived.
//
//	go test ./lab/stories -run - -bench PowerOff/0.1 -power-offs 50
func BenchmarkPowerOff(b *testing.B) {
	for _, advert := range []string{"1", "0.1", "0.02"} {
		b.Run(advert, func(b *testing.B) {
			jobs := 3
			if advert == "0.02" {
				jobs = 1 // the start of another run delays the holder enough for a false failover
			}
			took := takeovers(b, jobs, fmt.Sprintf(powerOff, advert), "keepalived", "vrrp", "lease")
			for _, system := range []string{"keepalived", "vrrp", "lease"} {
				b.Run(system, func(b *testing.B) {
					for name, share := range map[string]float64{"median": 0.5, "p99": 0.99} {
						own := quantile(took[system], share)
						b.ReportMetric(milliseconds(own), name+"-ms")
						b.ReportMetric(float64(own)/float64(quantile(took["keepalived"], share)), name+"-ratio")
					}
					b.ReportMetric(0, "ns/op")
				})
			}
		})
	}
}

// takeovers plays a scenario again and again, jobs runs at a time, and returns the sorted times of each system's take-overs.
func takeovers(b *testing.B, jobs int, scenario string, systems ...string) map[string][]time.Duration {
	b.Helper()
	needs.Programs(b, "keepalived")
	bin, err := binary()
	if err != nil {
		b.Fatal(err)
	}
	file := filepath.Join(b.TempDir(), "a.scenario")
	if err := os.WriteFile(file, []byte(scenario), 0o644); err != nil {
		b.Fatal(err)
	}
	args := []string{"lab", "run", "--json", "--jobs", strconv.Itoa(jobs), "--repeat", strconv.Itoa(*powerOffs)}
	for _, system := range systems {
		args = append(args, "--system", system)
	}
	out, failed := exec.Command(bin, append(args, file)...).Output()
	var runs []struct {
		System  string
		Error   string
		Result  struct{ Dir string }
		Verdict struct {
			Failures []string
			Figures  struct {
				Takeovers []struct {
					ARP time.Duration `json:"arp_ns"`
				}
			}
		}
	}
	if err := json.Unmarshal(out, &runs); err != nil {
		b.Fatalf("the lab: %v, %v", failed, err)
	}
	took := map[string][]time.Duration{}
	for _, r := range runs {
		if v := r.Verdict; len(v.Failures) > 0 || len(v.Figures.Takeovers) == 0 {
			b.Errorf("%s: %d takeovers, failures %q, error %q, logs in %q",
				r.System, len(v.Figures.Takeovers), v.Failures, r.Error, r.Result.Dir)
			continue
		}
		took[r.System] = append(took[r.System], r.Verdict.Figures.Takeovers[0].ARP)
		slices.Sort(took[r.System])
	}
	if len(took) < len(systems) {
		b.Fatal("a system has never taken over")
	}
	return took
}

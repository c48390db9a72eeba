package settings

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/host/own"
	"github.com/solovip/solovip/lvs"
)

// BenchmarkReload takes a running balancer through a reload of the same file, up to the steps for the kernel. It is for profiles.
func BenchmarkReload(b *testing.B) {
	for _, size := range []struct{ services, servers int }{{50, 10}, {2300, 16}} {
		b.Run(fmt.Sprint(size.services*size.servers), func(b *testing.B) {
			file := siteFile(b, size.services, size.servers)
			read := func() lvs.Config {
				defer own.Spree()()
				cfg, report := config.Load(file, config.Options{})
				if report.HasErrors() {
					b.Fatal(report)
				}
				return New(cfg).LVS
			}
			balancer, err := lvs.New(read())
			if err != nil {
				b.Fatal(err)
			}
			now := time.Unix(1, 0)
			balancer.Step(now, lvs.Start{})
			balancer.Step(now, lvs.Kernel{ID: 1})
			b.ReportAllocs()
			for b.Loop() {
				balancer.Step(now, lvs.Reconfigure{Config: read()})
			}
		})
	}
}

func siteFile(b *testing.B, services, servers int) string {
	b.Helper()
	var text strings.Builder
	for v := range services {
		fmt.Fprintf(&text, "virtual_server 10.5.%d.%d 80 {\nprotocol TCP\nlb_algo wrr\ndelay_loop 1\n", v/250, v%250+1)
		for r := v * servers; r < (v+1)*servers; r++ {
			fmt.Fprintf(&text, "real_server 10.6.%d.%d 80 {\nweight 3\n", r/250, r%250+1)
			text.WriteString("TCP_CHECK {\nconnect_timeout 3\nconnect_port 80\n}\n}\n")
		}
		text.WriteString("}\n")
	}
	file := filepath.Join(b.TempDir(), "a.conf")
	if err := os.WriteFile(file, []byte(text.String()), 0o600); err != nil {
		b.Fatal(err)
	}
	return file
}

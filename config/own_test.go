package config

import (
	"reflect"
	"testing"
	"testing/fstest"

	"github.com/solovip/solovip/internal/host/own"
)

// TestProcess checks the settings for the daemon's own processes, and reading only the namespace.
func TestProcess(t *testing.T) {
	const text = `net_namespace_ipvs
global_defs {
    net_namespace blue
    umask IWGRP|IRWXO
    config_save_dir /var/tmp/saved
    vrrp_priority -5
    vrrp_cpu_affinity 0 1
    checker_rt_priority 10
    checker_no_swap
}
`
	opt := Options{FS: fstest.MapFS{"a.conf": {Data: []byte(text)}}, Dir: "/", Hostname: "n1"}
	cfg, report := Load("/a.conf", opt)
	if len(report.Findings) > 0 {
		t.Errorf("findings: %v", report.Findings)
	}
	mask := 0o027
	want := Process{
		Network: own.Network{Name: "blue"}, Pos: cfg.Process.Pos, IPVS: own.Network{Host: true}, IPVSPos: cfg.Process.IPVSPos, Umask: &mask, SaveDir: "/var/tmp/saved",
		VRRP: own.Favour{Nice: -5, CPUs: []int{0, 1}}, Checks: own.Favour{Realtime: 10, NoSwap: true},
	}
	if !reflect.DeepEqual(cfg.Process, want) {
		t.Errorf("read %+v, want %+v", cfg.Process, want)
	}
	if ns := ReadOutline("/a.conf", opt).Network; ns != want.Network {
		t.Errorf("the namespace is %+v", ns)
	}
	for _, bad := range []string{"umask 01000", "umask IWALL", "net_namespace a/b", "vrrp_priority 20", "checker_rt_priority 0", "config_save_dir saved"} {
		opt.FS = fstest.MapFS{"a.conf": {Data: []byte("global_defs {\n" + bad + "\n}\n")}}
		cfg, report := Load("/a.conf", opt)
		cfg.Process.Pos = want.Pos
		if len(report.Warnings()) != 1 || !reflect.DeepEqual(cfg.Process, Process{Pos: want.Pos}) {
			t.Errorf("%s: %v, %+v", bad, report.Findings, cfg.Process)
		}
	}
}

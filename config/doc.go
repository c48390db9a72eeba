// Package config reads a configuration file into typed settings. The file is a keepalived.conf, optionally
// with the blocks that solovip adds (cluster, witness, bucket, guard, fencing).
//
// Every keyword of keepalived is known; keywords.md has the table. What keepalived tolerates is tolerated
// with the same effect, and a warning says so. Two kinds of mistakes are errors: those that would make
// keepalived drop a virtual address or a block, and all mistakes in solovip's own blocks. With errors the
// daemon does not start, and on a reload it keeps its running configuration.
//
// The package only reads files and never uses the network. Whether an interface or an address exists is checked by the
// daemon. The programs and users that are named in the configuration are looked up by the functions in [Options].
//
// Start reading at [Load] in load.go. grammar.go checks keywords, blocks and missing values against the
// table. The readers (global.go, script.go, instance.go, blocks.go ...) turn the valid statements into
// settings. cross.go checks what depends on several blocks. Two parts are packages of their own: virtual reads everything
// about virtual servers, and reading has what the readers of both packages use, for example for numbers and commands.
//
//	cfg, report := config.Load("/etc/solovip/solovip.conf", config.Options{})
//	if report.HasErrors() {
//		report.Render(os.Stderr)
//	}
package config

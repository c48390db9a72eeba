package loader

import (
	"os"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/upgrade"
	"github.com/solovip/solovip/daemon/peers/member"
)

// Many check scripts that were written for keepalived give up the VIP by stopping keepalived. That has no effect on solovip, so this file
// finds such scripts for the status.

// stoppingChecks returns the tracked scripts that try to stop keepalived. Scripts that are marked as advisory are not meant to move a VIP,
// and are skipped.
func stoppingChecks(cfg *config.Config) (all []config.IdleCheck) {
	var files scriptFiles
	for _, s := range cfg.Scripts {
		if cfg.Advisory(s.Name) {
			continue
		}
		alone := config.Config{Scripts: []config.Script{s}, Instances: cfg.Instances}
		if found := upgrade.CheckScripts(&alone, files.read); len(found) > 0 {
			const why = "stops keepalived rather than solovip"
			all = append(all, config.IdleCheck{Kind: "script", Name: s.Name, Pos: found[0].Pos, Why: why, Remedy: found[0].Remedy})
		}
	}
	return all
}

// scriptAnswers is how long reading a script's file may take. A check may name a file on the very mount that it tests, and a start must not
// wait if that mount hangs.
const scriptAnswers = 300 * time.Millisecond

// scriptFiles reads the files that scripts name. After one read has hung, it attempts no more.
type scriptFiles struct{ hangs bool }

func (f *scriptFiles) read(path string) ([]byte, error) {
	if f.hangs {
		return nil, os.ErrDeadlineExceeded
	}
	type result struct {
		text []byte
		err  error
	}
	done := make(chan result, 1)
	go func() {
		text, err := member.ReadScript(path)
		done <- result{text, err}
	}()
	select {
	case r := <-done:
		return r.text, r.err
	case <-time.After(scriptAnswers):
		f.hangs = true
		return nil, os.ErrDeadlineExceeded
	}
}

package loader

import (
	"context"
	"fmt"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/host/script"
)

// This file refuses a reload that would give a guard a health command that cannot be run.

// healthProgram returns the program of a guard's health check, or "" if it has none.
func healthProgram(g config.Guard) string {
	if len(g.Health.Args) == 0 {
		return ""
	}
	return g.Health.Args[0]
}

// unusableHealth returns the health programs that cannot be run, with the reason. It reads files, so the loop must not call it.
func unusableHealth(ctx context.Context, cfg *config.Config) map[string]error {
	all := map[string]error{}
	for _, g := range cfg.Guards {
		if program := healthProgram(g); program != "" {
			if _, err := script.Find(ctx, program); err != nil {
				all[program] = err
			}
		}
	}
	return all
}

// newUnusableHealth returns an error if the reload would give an existing guard a health program that cannot be run. A typo would otherwise
// stop a healthy service. A program that the guard already uses is no reason to refuse the reload.
func (c Configuration) newUnusableHealth(running *config.Config) error {
	for _, g := range c.Config.Guards {
		program := healthProgram(g)
		changes := func(old config.Guard) bool { return old.Name == g.Name && healthProgram(old) != program }
		if err := c.unusable[program]; err != nil && slices.ContainsFunc(running.Guards, changes) {
			return fmt.Errorf("the new health command of guard %[2]s at %[1]v cannot be run (%[3]w); correct it, or install the program; nothing was changed", g.Pos, g.Name, err)
		}
	}
	return nil
}

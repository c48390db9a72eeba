package diagnose

import (
	"strings"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/shellword"
)

// A guarded service does not run on a backup, so it can break there without anybody noticing. This file reports what the daemon has found
// out about such services without starting them. Other members see these texts, so they have no arguments and no output of any command.

// GuardProgram is a program of a guard that could not be started now.
type GuardProgram struct {
	Claim, Guard string
	Keyword      string // of the line that names the program
	Program, Why string
	OnTakeover   bool // a takeover runs the program
}

// FailedTest is a guard whose test command has failed on this backup.
type FailedTest struct {
	Claim, Guard, Program string
	Outcome               string // as in "exit status 1"
}

// RefusingAgent is a guard whose OCF agent says that the resource cannot work on this backup.
type RefusingAgent struct{ Claim, Guard, Action, Answer string }

// BootUnit is a guarded unit that should run only on the holder, and that systemd would start at boot.
type BootUnit struct {
	Unit    string
	Enabled []string // the units to disable
}

//nolint:gochecknoglobals // a table
var (
	guardUnrunnable = Row{
		health.Guard, health.Degraded,
		"the {1} command of guard {about} ({2}) cannot be run, because {3}",
		"repair or reinstall the program, or correct the guard and reload",
	}
	testFails = Row{
		health.Guard, health.Degraded,
		"the test of guard {about} ({1}) fails ({2})",
		"journalctl -u solovip --grep 'test of a guarded service'; repair the fault that the output of the test names",
	}
	agentRefuses = Row{
		health.Guard, health.Degraded,
		"the OCF agent of guard {about} cannot work: its {1} action returns {2}",
		"solovip config check; install or repair what the agent says is wrong",
	}
	startsAtBoot = Row{
		health.Guard, health.OK,
		"systemd starts {about} at boot, so the guarded service also runs on a backup until solovip stops it",
		"systemctl disable {1}",
	}
)

func (all *hostProblems) addGuards(c Causes) {
	for _, p := range c.GuardPrograms {
		takeover := spares
		if p.OnTakeover {
			takeover = spoils
		}
		all.add(takeover, guardUnrunnable, subject{claim: p.Claim, about: p.Guard}, p.Keyword, p.Program, p.Why)
	}
	for _, t := range c.FailedTests {
		all.add(spoils, testFails, subject{claim: t.Claim, about: t.Guard}, t.Program, t.Outcome)
	}
	for _, a := range c.RefusingAgents {
		all.add(spoils, agentRefuses, subject{claim: a.Claim, about: a.Guard}, a.Action, a.Answer)
	}
	all.addBootUnits(c.BootUnits)
}

// addBootUnits adds one warning for all the units. Its remedy covers only those that the text names, so that it fits into a report.
func (all *hostProblems) addBootUnits(units []BootUnit) {
	var names, words []string
	for i, u := range units {
		names = append(names, u.Unit)
		if i >= fewNames {
			continue
		}
		for _, enabled := range u.Enabled {
			words = append(words, shellword.Quote(enabled))
		}
	}
	if len(names) > 0 {
		all.add(spares, startsAtBoot, subject{about: firstFew(names)}, strings.Join(words, " "))
	}
}

package hostcheck

import (
	"cmp"
	"iter"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/host/script"
)

// This file lists the programs of the configuration that programs.go has to watch, and says for each whether a takeover needs it.

// programUse is a line of the configuration that runs a program only now and then: a notify script, or a command of a guard.
type programUse struct {
	target         script.Target
	claim          string // empty for a notify script that no takeover runs
	guard, keyword string // empty for a notify script
	onTakeover     bool
	afterStart     bool // the program runs only after a guard has started, which may have mounted the disk with the program
}

// notifySets returns the notify scripts of each instance and sync group, with its claim.
func notifySets(s *settings.Settings) iter.Seq2[string, config.Notify] {
	return func(yield func(string, config.Notify) bool) {
		for _, in := range s.Config.Instances {
			if !yield(s.Instances[in.Name].Claim, in.Notify) {
				return
			}
		}
		for _, g := range s.Config.SyncGroups {
			if !yield(g.Name, g.Notify) {
				return
			}
		}
	}
}

// programUses returns the uses in the settings, each once.
func programUses(s *settings.Settings) (all []programUse) {
	known := map[programUse]bool{}
	add := func(use programUse, commands ...reading.Command) {
		for _, c := range commands {
			if len(c.Args) == 0 {
				continue
			}
			use.target = script.TargetOf(c.Args, cmp.Or(c.User, s.Config.Global.ScriptUser))
			if !known[use] {
				known[use] = true
				all = append(all, use)
			}
		}
	}
	for claim, n := range notifySets(s) {
		hasEarlyGuard := slices.ContainsFunc(s.Claims[claim].Guards, func(g guard.Config) bool { return g.Stateful.Early })
		add(programUse{claim: claim, onTakeover: true, afterStart: hasEarlyGuard}, n.Master, n.Any)
		add(programUse{}, n.Backup, n.Fault, n.Stop, n.Lower, n.Deleted)
	}
	for _, v := range s.Config.Virtual.Servers {
		add(programUse{}, v.QuorumUp, v.QuorumDown)
		for _, r := range v.RealServers {
			add(programUse{}, r.NotifyUp, r.NotifyDown)
		}
	}
	for _, g := range s.Config.Guards {
		all = append(all, usesOfGuard(g, guarding.StartsFirst(s.Claims[g.Protects], g.Name))...)
	}
	return all
}

// usesOfGuard returns the uses of a guard's commands. The test command is left out, because the status reports its failures separately.
// startsFirst says that no other guard of the claim is started before this one.
func usesOfGuard(g config.Guard, startsFirst bool) (all []programUse) {
	add := func(keyword string, args []string, onTakeover bool) {
		if len(args) == 0 {
			return
		}
		use := programUse{target: script.TargetOf(args, ""), claim: g.Protects, guard: g.Name, keyword: keyword, onTakeover: onTakeover}
		use.target.ByShell = keyword == "start"
		// The guard's own start may mount the disk with its other programs.
		beginsTakeover := slices.Contains([]string{"start", "ocf", "promote"}, keyword)
		use.afterStart = !startsFirst || !beginsTakeover
		all = append(all, use)
	}
	startsOnTakeover := !g.Always && !g.HasRoles() // otherwise the service is already running on a backup
	if g.OCF.Type != "" {
		add("ocf", []string{g.OCF.Path()}, !g.Always)
	}
	add("start", g.Start.Args, startsOnTakeover)
	add("status", g.Status.Args, startsOnTakeover)
	add("health", g.Health.Args, !g.Always)
	add("promote", g.Stateful.Promote.Args, true)
	add("role", g.Stateful.Role.Args, true)
	add("stop", g.StopCmd.Args, false)
	add("demote", g.Stateful.Demote.Args, false)
	add("rejoin", g.Stateful.Rejoin.Args, false)
	return all
}

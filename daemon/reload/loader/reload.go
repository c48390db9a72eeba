package loader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	sd "github.com/coreos/go-systemd/v22/daemon"

	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/probes/hostcheck"
	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/async/latest"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/text/shellword"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file has the steps of a reload. [Loader.Ask] starts reading the files in the background, [Loader.Verify] checks the result, and
// [Loader.Finish] accepts or refuses it.

// planReload reads the configuration again, and makes the settings from it. It runs in the background, so it must not use anything that the
// loop changes.
func (l *Loader) planReload(ctx context.Context) (Configuration, error) {
	l.reloads.Add(1)
	context.AfterFunc(ctx, func() { l.reloads.Add(-1) }) // ctx ends when the reading finishes or times out
	return l.plan(ctx, l.bg.Log)
}

// plan does the work of planReload, and writes the findings to the given log.
func (l *Loader) plan(ctx context.Context, log *slog.Logger) (Configuration, error) {
	r := Configuration{read: member.NewFiles()}
	cfg, report := l.load(r.read)
	hostcheck.WarnOfNodeNameCondition(cfg, report, l.opt.ConfigID)
	member.LogFindings(log, report)
	r.findings = report.Findings
	r.digests = digestsOf(r.read, cfg.Cluster)
	var err error
	r.Config, err = l.usable(cfg, report)
	if err != nil {
		return r, err
	}
	if err := r.Config.Whole(); err != nil {
		return r, err
	}
	if c := r.Config.Cluster; c != nil && l.parts.Cluster.Mesh != nil {
		if id, err := member.RecordsID(c); err != nil || id != l.parts.Cluster.ID {
			return r, cmp.Or[error](err, refusalError{errKey, restart})
		}
	}
	host, err := vip.LocalAddresses()
	if err != nil {
		return r, err
	}
	guarding.NameUnits(l.bg.Ctx, r.Config, log)
	if r.Next, err = settings.New(r.Config, host); err != nil {
		return r, err
	}
	l.parts.Sockets.SetSources(r.Next)
	r.unusable, r.misfits = unusableHealth(ctx, r.Config), misfitAgents(ctx, r.Next)
	return r, r.Next.Err() // the same checks as at a start
}

// Ask starts a reload. The files are read in the background, and the result arrives from l.Reader.
func (l *Loader) Ask() {
	l.opt.Notify(sd.SdNotifyReloading)
	l.Asked, l.At = l.Reader.Ask(), boottime.Now()
}

// refusalError is the error of a reload for which there is a better remedy than checkFile.
type refusalError struct {
	error
	remedy string // what the operator should run
}

// Verify returns an error if neither this process nor its successor in a live upgrade could continue with the configuration that was read.
func (l *Loader) Verify(r latest.Result[Configuration]) error {
	s := l.claims.Settings()
	if r.Err != nil {
		return r.Err
	}
	if s.SameCluster(r.Value.Next) {
		return l.parts.Host.TakesOwnAddress(r.Value.Next)
	}
	if next := r.Value.Config; next.Cluster == nil && len(next.Instances)+len(next.Virtual.Servers) == 0 {
		return refusalError{errEmpty, putBack}
	}
	if from, to := s.Node.Mode, r.Value.Next.Node.Mode; from != to && s.Config.Permits() {
		return refusalError{
			fmt.Errorf("the file selects mode %v, but the cluster is running in mode %v, so after a restart this node would take no "+
				"VIP; %s; nothing was changed",
				to, from, permission.ModeBack(from, to)),
			putBack + "; or, " + status.IfBlocksLost + status.Join,
		}
	}
	return refusalError{errCluster, restart}
}

// Awaited reports whether a reload is waiting for this result. If not, the files were read only for a live upgrade, or a newer request is
// about to read them again.
func (l *Loader) Awaited(r latest.Result[Configuration]) bool {
	return r.Asked >= l.Asked && l.Done < l.Asked
}

// Finish records the result of a reload, and reports whether the node should use the new configuration. err is the result of Verify.
func (l *Loader) Finish(r latest.Result[Configuration], err error, running *node.Node) (accepted bool) {
	if err == nil {
		err = l.hindrance(r.Value, running)
	}
	err = l.offer.judge(r.Value.digests, err)
	l.Done, l.At, l.Why = r.Asked, boottime.Now(), ""
	if err != nil {
		l.Why, l.Next = err.Error(), remedyOf(err)
		l.bg.Log.Error("reload refused; the running configuration stays", "err", err)
		l.opt.Notify("STATUS=reload refused, keeping the previous configuration: " + strings.ReplaceAll(l.Why, "\n", "; "))
		return false
	}
	l.bg.Log.Info("configuration reloaded", "file", l.opt.File)
	l.opt.Notify("STATUS=")
	l.KeepCopy(r.Value)
	return true
}

// hindrance returns an error if the running node cannot switch to a configuration now, although it has passed Verify.
func (l *Loader) hindrance(c Configuration, running *node.Node) error {
	old := l.claims.Settings().Config
	early := tooEarly(l.claims.Settings().Node.Claims, c.Next.Node.Claims, node.Lagging(running))
	return cmp.Or(c.newUnusableHealth(old), c.newMisfitAgent(old), l.endsPause(c.Next, running), early)
}

// remedyOf returns what the operator should do after a reload was refused.
func remedyOf(err error) string {
	if refused, is := errors.AsType[refusalError](err); is {
		return refused.remedy
	}
	return checkFile
}

// tooEarly returns an error if the next settings give a claim a guard with roles or stay_out while some members cannot keep the record of
// who last ran a service. The holder would release the changed claim, and no node could take it. lagging names those members.
func tooEarly(current, next []node.ClaimConfig, lagging string) error {
	for _, c := range next {
		had := func(old node.ClaimConfig) bool { return old.Name == c.Name && old.Stateful == c.Stateful }
		if lagging != "" && c.Stateful.Guard != "" && !slices.ContainsFunc(current, had) {
			return refusalError{
				fmt.Errorf("the guards of %s cannot use roles or stay_out while %s runs a release of solovip that is too old; "+
					"nothing was changed", c.Name, lagging),
				"upgrade " + lagging + "; then repeat the reload",
			}
		}
	}
	return nil
}

// endsPause returns an error if the next settings would release a claim whose guarded services are paused.
func (l *Loader) endsPause(next *settings.Settings, running *node.Node) error {
	var changed []string
	for _, old := range l.claims.Settings().Node.Claims {
		goesOn := func(c node.ClaimConfig) bool { return c.Name == old.Name && old.Same(c) }
		if len(old.Guards) > 0 && !slices.ContainsFunc(next.Node.Claims, goesOn) {
			changed = append(changed, old.Name)
		}
	}
	if len(changed) == 0 {
		return nil
	}
	for _, c := range running.Snapshot(boottime.Now()).Claims {
		if c.PausedMS > 0 && slices.Contains(changed, c.Name) {
			return refusalError{
				fmt.Errorf("the guarded services of %s are paused by an operator, and the new configuration would end the pause; run "+
					"`solovip guard resume %s` first; nothing was changed",
					c.Name, shellword.Quote(c.Name)),
				"solovip guard resume " + shellword.Quote(c.Name) + "; then repeat the reload",
			}
		}
	}
	return nil
}

// The remedies for a refused reload.
const (
	checkFile = "solovip config check; correct the configuration, then: solovip reload"
	putBack   = "restore the previous file, then: solovip reload"
	restart   = "systemctl restart solovip"
)

// errCluster refuses a reload that changes what only a restart can change.
var errCluster = errors.New("a reload cannot apply changes to net_namespace or to the cluster, witness, " +
	"bucket or fencing block: they need a restart of solovip; nothing was changed")

// errEmpty refuses a reload after the file was emptied.
var errEmpty = errors.New("the file has no vrrp_instance, no virtual_server and no cluster block; nothing was changed")

// errKey refuses a reload after the file with the mesh key was replaced.
var errKey = errors.New("the mesh key has changed since solovip started; restart solovip to use the new key, or restore the previous " +
	"one; nothing was changed")

package daemon

import (
	"context"
	"log/slog"

	"github.com/solovip/solovip/daemon/network/neighbour"
	"github.com/solovip/solovip/daemon/operator"
	"github.com/solovip/solovip/node"
)

// effects passes the actions that the executor leaves to others to the parts that carry them out.
type effects struct {
	*daemon
	announcer *neighbour.Announcer
	commands  *operator.Commands
}

// Probe implements [executor.Effects].
func (d effects) Probe(all []node.ProbeAddresses) { d.prober.Probe(all) }

// Do implements [executor.Effects].
func (d effects) Do(a node.Action) node.Event {
	switch a := a.(type) {
	case node.SendAdvert:
		d.sockets.Send(a)
	case node.Announce:
		d.announcer.Announce(a)
	case node.AskReference:
		d.prober.AskReference()
	case node.RunCheck:
		d.trackers.RunCheck(a)
	case node.StoreToken:
		d.records.StoreToken(a)
	case node.StoreMembers, node.StoreLeft, node.StoreStandby, node.StoreChecks, node.StoreWitness:
		d.cluster.Do(a)
		d.records.Keep(a)
	case node.StoreRuns:
		d.records.Keep(a)
	case node.StoreTrial:
		d.storeTrial(a)
	case node.WriteFencing:
		d.records.WriteFencing(a)
	case node.ShootPeer:
		d.agents.Shoot(a)
	case node.AskPower:
		d.agents.AskPower(a.Peer)
	case node.OpenWatchdog:
		return d.watchdog.Open(a)
	case node.PetWatchdog:
		return d.watchdog.Pet(a)
	case node.Notify:
		d.notifier.Notify(a)
	case node.Respond:
		d.commands.Respond(a)
	case node.Publish:
		d.trackers.Tokens.Note(a.Report)
		d.agents.Note(a.Report)
		if d.timers.reported = d.cluster.Mesh != nil; d.timers.reported {
			d.monitor.Complete(&a.Report)
			d.cluster.Do(a)
		}
	case node.UseMembers, node.Question, node.Reply:
		d.cluster.Do(a)
	case node.AskWitness:
		a.Operation.Swap.Format = node.Formats(d.node).InUse
		d.cluster.AskWitness(a.Operation)
	case node.AskBucket:
		d.cluster.AskBucket(a.Operation)
	case node.Tell:
		d.tell(a)
	case node.Begin, node.End, node.Moved, node.Stopped, node.ArmGate, node.ShutGate, node.AddAddresses, node.RemoveAddresses, node.ProbeAddresses:
		// The executor has carried these out.
	}
	return nil
}

// tell logs a message of the node.
func (d *daemon) tell(t node.Tell) {
	level := [...]slog.Level{node.Debug: slog.LevelDebug, node.Info: slog.LevelInfo, node.Warning: slog.LevelWarn}[t.Level]
	var attrs []slog.Attr
	if t.Claim != "" {
		attrs = append(attrs, slog.String("claim", t.Claim))
	}
	if t.Member != "" {
		attrs = append(attrs, slog.String("member", t.Member))
	}
	if t.Why != "" {
		attrs = append(attrs, slog.String("why", t.Why))
	}
	log := d.bg.Log
	if t.Often {
		log = d.bg.Limited
	}
	log.LogAttrs(context.Background(), level, t.Text, attrs...) //nolint:sloglint // the text is the node's
}

func (d effects) storeTrial(a node.StoreTrial) {
	if err := d.host.Run.StoreTrial(a.Claim, a.Trial); err != nil {
		d.bg.Log.Warn("the result of starting a guarded service cannot be saved: "+
			"it will be lost when solovip restarts", "claim", a.Claim, "err", err)
	}
}

package notify

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/daemon/member"
	"github.com/solovip/solovip/internal/durable"
	"github.com/solovip/solovip/internal/format"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
	"github.com/solovip/solovip/status"
)

// toldFile is the file in the run directory in which a program leaves a told for the one that takes over. It is not a part of the
// run state, because nothing is unsafe without it.
const toldFile = "told.json"

// told is what the notify scripts know at a take-over.
type told struct {
	States     map[string]string        `json:"states"`     // by the lane of the scripts: their last state, unless it is MASTER
	Priorities map[string]uint8         `json:"priorities"` // by instance: the last one that was told
	Removed    map[string]config.Notify `json:"removed"`    // the scripts of the instances that are no longer in the configuration
}

// Leave writes the file for a successor that will run with the next settings.
func (n *Notifier) Leave(claims []status.Claim, next *settings.Settings) {
	t := told{States: map[string]string{}, Priorities: n.notified, Removed: map[string]config.Notify{}}
	for _, c := range claims {
		for _, a := range lastStates(c) {
			if a.State != "MASTER" { // a successor that has to take the claim anew says so
				t.States[notifyLane(a)] = a.State
			}
		}
	}
	for name, in := range n.claims.Settings().Instances {
		if _, stays := next.Instances[name]; !stays {
			t.Removed[name] = in.Scripts.Notify()
		}
	}
	if err := durable.ReplaceJSON(filepath.Join(n.runDir, toldFile), t, 0o600); err != nil {
		n.bg.Log.Warn("cannot record which states the notify scripts were last run for: "+
			"the next solovip process may run notify scripts again for the same state", "err", err)
	}
}

// Resume continues with what the previous program has told, and reports the instances that are no longer in the configuration.
// adopts says that the previous program has left its claims in place.
func (n *Notifier) Resume(adopts bool) {
	var t told
	path := filepath.Join(n.runDir, toldFile)
	err := durable.ReadJSON(path, &t)
	if format.Refused(err) {
		member.LogUnread(n.bg.Log, err)
		return
	}
	if errors.Join(err, os.Remove(path)) != nil || !adopts {
		return // every state is told, as at a start
	}
	n.told = t.States
	maps.Copy(n.notified, t.Priorities)
	for _, name := range slices.Sorted(maps.Keys(t.Removed)) {
		if _, back := n.claims.Settings().Instances[name]; !back {
			n.deleted(n.claims.Claim(name), name, t.Removed[name])
		}
	}
}

// toldBefore reports whether this is the first state of an instance or a group in this run, and the previous program has told it.
func (n *Notifier) toldBefore(a node.Notify) bool {
	state := n.told[notifyLane(a)]
	delete(n.told, notifyLane(a))
	return state == a.State
}

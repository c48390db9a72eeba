package track

import (
	"sync/atomic"

	"github.com/solovip/solovip/node"
)

// weightedScripts has the scripts of which the node hears each successful run. A reload may change a weight while the script runs on.
type weightedScripts struct {
	all atomic.Pointer[map[node.Tracker]bool]
}

// follow finds the scripts that have a weight in any instance. Without a cluster no move waits for their runs.
func (w *weightedScripts) follow(cfg node.Config) {
	all := map[node.Tracker]bool{}
	for _, c := range cfg.Claims {
		for _, in := range c.Instances {
			for _, t := range in.Tracks {
				if t.Kind == node.Script && t.Weight != 0 && cfg.Mode.Consults() {
					all[t.Tracker] = true
				}
			}
		}
	}
	w.all.Store(&all)
}

func (w *weightedScripts) has(t node.Tracker) bool {
	all := w.all.Load()
	return all != nil && (*all)[t]
}

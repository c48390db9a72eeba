package keepalived

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/daemon/member"
)

// Host has the files that tell whether the real keepalived may start.
type Host struct {
	Program  string // what keepalived's unit runs
	File     string // keepalived's configuration
	Own      string // the directory of solovip's configuration
	StateDir string
}

// MayStart returns an error with the reason and the remedy if the program is the real keepalived, and the host is a node of a cluster.
// keepalived asks for no permission, so it would hold an address beside another node.
//
// A host is a node from its first start in the cluster until its mesh key or its cluster block is removed. The files alone do not
// count: `solovip join` and roles write them while keepalived still serves, and may leave it at that.
func (h Host) MayStart() error {
	if program, err := filepath.EvalSymlinks(h.Program); err == nil && filepath.Base(program) == "solovip" {
		return nil
	}
	state, err := member.ReadStored(filepath.Join(h.StateDir, "node.json"))
	if errors.Is(err, fs.ErrNotExist) || err == nil && state.Cluster == "" {
		return nil
	}
	opt := config.Options{Keepalived: &config.Keepalived{Own: h.Own}}
	file := config.ReadOutline(h.File, opt).Cluster // also if the block has errors
	if file == "" {
		return nil
	}
	remedy := "the cluster block from " + file
	if cfg, _ := config.Load(h.File, opt); cfg.Cluster != nil {
		if slices.ContainsFunc(cfg.Cluster.Witnesses, func(m config.Member) bool { return m.Name == state.Node }) {
			return nil // it holds nothing for the cluster
		}
		if key := cfg.Cluster.KeyFile; key != "" {
			if _, err := os.Stat(key); errors.Is(err, fs.ErrNotExist) {
				return nil // as after `solovip leave`
			}
			remedy = key
		}
	}
	return fmt.Errorf("keepalived does not start: this host is a member of the cluster that is defined in %s, "+
		"and keepalived could hold a VIP at the same time as another member. To stay in the cluster, start solovip.service, "+
		"or install solovip-keepalived. To go back to keepalived, run `solovip leave --to-keepalived` on each node. "+
		"To do that by hand, first stop solovip on all nodes, then remove %s on each, and start keepalived", file, remedy)
}

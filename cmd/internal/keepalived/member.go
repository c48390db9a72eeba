package keepalived

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/peers/member"
)

// Host has the paths from which [Host.MayStart] decides whether the real keepalived may start on this host.
type Host struct {
	Program  string // the program that keepalived's systemd unit runs
	File     string // keepalived's configuration
	Own      string // the directory of solovip's configuration
	StateDir string
}

// MayStart returns an error, with the reason and the remedy, if Program is the real keepalived and this host is a node of a cluster.
// keepalived does not ask for permission, so it could hold a VIP at the same time as another node.
//
// A host counts as a node from the first time that solovip has started in the cluster, until the mesh key or the cluster block is removed.
// The configuration files alone are not enough: `solovip join` and Ansible roles write them while keepalived is still serving, and the
// switch to solovip may never follow.
func (h Host) MayStart() error {
	if program, err := filepath.EvalSymlinks(h.Program); err == nil && filepath.Base(program) == "solovip" {
		return nil
	}
	state, err := member.ReadStored(filepath.Join(h.StateDir, "node.json"))
	if errors.Is(err, fs.ErrNotExist) || err == nil && state.Cluster == "" {
		return nil
	}
	opt := config.Options{Keepalived: &config.Keepalived{Own: h.Own}}
	file := config.ReadOutline(h.File, opt).Cluster // ReadOutline finds the block even if it has errors
	if file == "" {
		return nil
	}
	remedy := "the cluster block from " + file
	if cfg, _ := config.Load(h.File, opt); cfg.Cluster != nil {
		if slices.ContainsFunc(cfg.Cluster.Witnesses, func(m config.Member) bool { return m.Name == state.Node }) {
			return nil // this host is a witness, which holds no VIP of the cluster
		}
		if key := cfg.Cluster.KeyFile; key != "" {
			if _, err := os.Stat(key); errors.Is(err, fs.ErrNotExist) {
				return nil // the mesh key is gone, as it is after `solovip leave`
			}
			remedy = key
		}
	}
	return fmt.Errorf("keepalived does not start: this host is a member of the cluster that is defined in %s, "+
		"and keepalived could hold a VIP at the same time as another member. To stay in the cluster, start solovip.service, "+
		"or install solovip-keepalived. To go back to keepalived, run `solovip leave --to-keepalived` on each node. "+
		"To do that by hand, first stop solovip on all nodes, then remove %s on each, and start keepalived", file, remedy)
}

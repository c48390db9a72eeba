package settings

import (
	"fmt"
	"reflect"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/witness"
)

// SameCluster reports whether a reload from s to next is possible without a restart. Claims, members and the timing
// of permission can change while the node runs.
func (s *Settings) SameCluster(next *Settings) bool {
	return reflect.DeepEqual(s.fixed(), next.fixed()) && s.Config.Process.Network == next.Config.Process.Network && s.Config.Fencing.Watchdog == next.Config.Fencing.Watchdog && s.Self.Addr == next.Self.Addr &&
		reflect.DeepEqual(endpoints(s.Config.Witness), endpoints(next.Config.Witness)) && meshOf(s.Config.Cluster) == meshOf(next.Config.Cluster) &&
		storeOf(s.Config.Bucket) == storeOf(next.Config.Bucket)
}

// fixed returns the part of the node's configuration that a reload cannot change.
func (s *Settings) fixed() node.Config {
	cfg := s.Node
	cfg.Claims, cfg.Members, cfg.Timing, cfg.ShotJitter = nil, arbiter.Members{}, witness.Timing{}, 0
	return cfg
}

// endpoints returns the settings that a running client of the witness cannot change.
func endpoints(w *config.Witness) []string {
	if w == nil {
		return nil
	}
	return append([]string{w.CAFile, w.CertFile, w.CertKeyFile}, w.Endpoints...)
}

// meshOf returns the settings that a running mesh cannot change.
func meshOf(c *config.Cluster) string {
	if c == nil {
		return ""
	}
	return fmt.Sprint(c.Name, c.MeshPort, c.Insecure, c.KeyFile)
}

// storeOf returns the settings that a running client of the bucket cannot change.
func storeOf(b *config.Bucket) config.Bucket {
	if b == nil {
		return config.Bucket{}
	}
	return config.Bucket{URL: b.URL, Region: b.Region, CredentialsFile: b.CredentialsFile, CAFile: b.CAFile}
}

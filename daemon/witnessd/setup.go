package witnessd

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/vrrp/vip"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/etcd"
)

// This file prepares an etcd that the operator runs, so that a cluster can use it as its witness.

// setupPatience is the timeout of each attempt to connect, and of the final check.
const setupPatience = 5 * time.Second

// Setup configures the access rights in the etcd that the witness block names, so that the cluster's nodes can use their records and nobody
// else can. If it runs on a node, it then checks that the node's own certificate gives access.
//
// The connection settings come from cfg. s.Config is used only if it names a certificate, which is then taken as the administrator's.
func Setup(ctx context.Context, cfg *config.Config, s etcd.Setup) error {
	id, err := member.RecordsID(cfg.Cluster)
	if err != nil {
		return err
	}
	own := etcd.Config{
		Endpoints: cfg.Witness.Endpoints, CAFile: cfg.Witness.CAFile, CertFile: cfg.Witness.CertFile, KeyFile: cfg.Witness.CertKeyFile,
		Cluster: cfg.Cluster.Name, ClusterID: id, Timeout: setupPatience, Logger: slog.New(slog.DiscardHandler),
	}
	admin := s.Config
	s.Compacts = cfg.Witness.Compact
	s.Config, s.Members = own, etcd.Members{Cluster: own.Cluster, ClusterID: id}
	for _, n := range cfg.Cluster.Nodes {
		s.Nodes = append(s.Nodes, n.Name)
	}
	if admin.CertFile != "" {
		s.CertFile, s.KeyFile = admin.CertFile, admin.KeyFile
	}
	if err := s.Run(ctx); err != nil || s.DryRun {
		return err
	}
	host, err := vip.LocalAddresses()
	if err != nil {
		return err
	}
	self, isWitness, ok := cfg.Cluster.Host(host)
	if !ok || isWitness {
		return nil
	}
	own.Node = self.Name
	c, err := etcd.New(own)
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := c.Do(ctx, witness.Swap{}); err != nil {
		return fmt.Errorf("this host (%s) has no access to etcd: %w", self.Name, err)
	}
	s.Say("ok: this host (" + self.Name + ") has access to etcd")
	return nil
}

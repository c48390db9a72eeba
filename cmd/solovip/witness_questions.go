package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/status"
)

func clusterFlag() cli.Flag {
	return &cli.StringFlag{Name: "cluster", Usage: "on a witness that serves several clusters: the `NAME` of the cluster, as shown by " +
		"status"}
}

// clusterLabel returns what the status of a witness calls a cluster.
func clusterLabel(all []control.WitnessCluster, c control.WitnessCluster) string {
	hasNamesake := slices.ContainsFunc(all, func(o control.WitnessCluster) bool { return o.Name == c.Name && o.ID != c.ID })
	if hasNamesake && c.ID != "" {
		return c.Name + ":" + c.ID
	}
	return c.Name
}

// chosenCluster returns the cluster of a witness that the command line means: the only one that fits --cluster and has the GROUP.
func chosenCluster(c *cli.Context, witness *control.Client) (control.WitnessCluster, error) {
	s, err := witness.Witness(c.Context)
	if err != nil {
		return control.WitnessCluster{}, err
	}
	var labels []string
	var fitting []control.WitnessCluster
	for _, cluster := range s.Clusters {
		label := clusterLabel(s.Clusters, cluster)
		labels = append(labels, label)
		if !c.IsSet("cluster") || c.String("cluster") == label {
			fitting = append(fitting, cluster)
		}
	}
	if len(fitting) > 1 {
		isNamed := func(claim control.WitnessClaim) bool { return claim.Name == c.Args().First() }
		fitting = slices.DeleteFunc(fitting, func(o control.WitnessCluster) bool { return !slices.ContainsFunc(o.Claims, isNamed) })
	}
	if len(fitting) != 1 {
		return control.WitnessCluster{}, cli.Exit("specify a cluster with --cluster: "+strings.Join(labels, ", "), exitUsage)
	}
	return fitting[0], nil
}

// snapshotOfClaim returns a node's status with the claim that the command line names. A witness fetches it from a node.
func snapshotOfClaim(c *cli.Context) (status.Snapshot, error) {
	witness := witnessOf(c.String("run-dir"))
	if witness == nil {
		return snapshot(c)
	}
	var s status.Snapshot
	cluster, err := chosenCluster(c, witness)
	if err != nil {
		return s, err
	}
	if len(cluster.Claims) == 0 {
		return s, errors.New("no node has reported a vrrp_instance to this witness: see 'solovip status'")
	}
	for _, claim := range cluster.Claims {
		s.Claims = append(s.Claims, status.Claim{Name: claim.Name})
	}
	claim, err := claimOf(c, s)
	if err != nil {
		return s, err
	}
	s, err = witness.Explain(c.Context, cluster, claim.Name)
	if err == nil && !c.Bool("json") {
		_, err = fmt.Fprintf(c.App.Writer, "This host is a witness, so the following answer comes from the node %s:\n\n", s.Node)
	}
	return s, err
}

// snapshotOfMembers returns a status with the members, as the node or the witness here knows them.
func snapshotOfMembers(c *cli.Context) (status.Snapshot, error) {
	witness := witnessOf(c.String("run-dir"))
	if witness == nil {
		return snapshot(c)
	}
	cluster, err := chosenCluster(c, witness)
	if err != nil {
		return status.Snapshot{}, err
	}
	if len(cluster.Agreed) == 0 {
		return status.Snapshot{}, errors.New("the members have not agreed on a member list yet: 'solovip status' shows the members " +
			"from the cluster block")
	}
	s := status.Snapshot{Mode: cluster.Mode, Members: &status.Members{Epoch: cluster.Epoch, List: cluster.Agreed, Trouble: cluster.Trouble}}
	for _, m := range cluster.Agreed {
		if m.Address == cluster.Address.Addr().String() {
			s.Node = m.Name
		}
	}
	for _, m := range cluster.Members {
		s.Peers = append(s.Peers, status.Peer{Name: m.Name, Heard: m.Alive})
	}
	return s, nil
}

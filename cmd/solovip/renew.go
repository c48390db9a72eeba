package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/enrol"
	"github.com/solovip/solovip/mesh"
	"github.com/solovip/solovip/node/launch"
	"github.com/solovip/solovip/status"
)

func renewCommand() *cli.Command {
	return &cli.Command{
		Name:  "renew",
		Usage: "renew this host's certificate if it is old, and change the mesh key once a year; solovip-renew.timer does this every hour",
		Description: "On the witness's host it changes the mesh key in three steps. Each step waits until all balancers have fetched the keys of\n" +
			"the one before, which they do by the same command. So the addresses stay where they are.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "force", Usage: "renew the certificate in any case"},
			&cli.BoolFlag{Name: "mesh-key", Usage: "on the witness's host: begin to change the mesh key now"},
		},
		Action: renew,
	}
}

func renew(c *cli.Context) error {
	id, err := identity()
	if err != nil {
		return err
	}
	site, _ := config.LoadSite(here.conf(), config.Options{})
	if len(site.Clusters) == 0 || len(site.Clusters[0].Witnesses) == 0 {
		return fmt.Errorf("%s does not name the witness that renews the certificate: 'solovip config check' shows why", here.conf())
	}
	ctx, cancel := context.WithTimeout(c.Context, time.Minute)
	defer cancel()
	if err := renewCertificate(ctx, site, id, c.Bool("force")); err != nil {
		return err
	}
	if enrol.Exists(here.enrolment()) {
		if err := endToken(c); err != nil {
			return err
		}
		if site, err = keepUp(ctx, c, site); err != nil {
			return err
		}
		return turnKeys(ctx, c, site)
	}
	if c.Bool("mesh-key") {
		return cli.Exit("the mesh key is changed on the witness's host: run `solovip renew --mesh-key` there", exitUsage)
	}
	return fetchKeys(ctx, c, site, id)
}

// endToken ends the present token if an operator asks for another mesh key. Else whoever has the token would get the new key, and so
// would a guest that was let in and removed again.
func endToken(c *cli.Context) error {
	if !c.Bool("mesh-key") {
		return nil
	}
	a, err := enrol.OpenAuthority(here.enrolment())
	if err != nil {
		return err
	}
	ended, err := a.Withdraw(time.Now())
	if ended {
		_, _ = fmt.Fprintln(c.App.Writer, "The last token has ended. If a host still has to join, `solovip invite` makes another.")
	}
	return err
}

// keepUp brings the cluster blocks of the witness's host up to date, and returns the configuration as it is then.
func keepUp(ctx context.Context, c *cli.Context, site *config.Site) (*config.Site, error) {
	said, changed, err := catchUp(ctx)
	for _, line := range said {
		_, _ = fmt.Fprintln(c.App.Writer, line)
	}
	if err != nil || !changed {
		return site, err
	}
	site, _ = config.LoadSite(here.conf(), config.Options{})
	return site, reloadWitness(c) // its etcd lets removed nodes in no more
}

// identity returns what this host got when it joined.
func identity() (id enrol.Identity, err error) {
	for _, f := range []struct {
		path string
		text *[]byte
	}{{here.cert(), &id.Cert}, {here.ca(), &id.CA}, {here.key(), &id.Key}} {
		if *f.text, err = os.ReadFile(f.path); err != nil {
			return id, fmt.Errorf("this host has not joined by `solovip join`: %w", err)
		}
	}
	return id, nil
}

func renewCertificate(ctx context.Context, site *config.Site, id enrol.Identity, force bool) error {
	due, err := enrol.Due(id.Cert, time.Now())
	if err != nil || !due && !force {
		return err
	}
	next, err := enrol.Renew(ctx, enrolmentAt(site), id)
	if err != nil {
		return fmt.Errorf("the certificate %s cannot be renewed: %w", here.cert(), err)
	}
	return keep(map[string][]byte{here.cert(): next})
}

// fetchKeys gets the mesh key from the witness's host if it is being changed. A witness that does not answer is no error: the key
// does not change without it.
func fetchKeys(ctx context.Context, c *cli.Context, site *config.Site, id enrol.Identity) error {
	cluster := site.Clusters[0]
	if cluster.Insecure || cluster.KeyFile != here.meshKey() {
		return nil // it is not from `solovip join`
	}
	text, err := enrol.MeshKey(ctx, enrolmentAt(site), id)
	if err != nil {
		_, err = fmt.Fprintln(c.App.ErrWriter, "the mesh key was not looked up:", err)
		return err
	}
	present, err := mesh.LoadKeys(cluster.KeyFile)
	if err != nil {
		return err
	}
	next, err := mesh.ParseKeys(text)
	switch {
	case err != nil:
		return fmt.Errorf("the mesh key from %v cannot be used: %w", enrolmentAt(site), err)
	case !bytes.Equal(next.First, present.First):
		return errors.New("the witness's host has the mesh key of another cluster: run `solovip join` here, with a token from `solovip invite` there")
	case next.Step < present.Step: // it might be the key that got lost
		return fmt.Errorf("the witness's host has an older mesh key than this one, as after a restore: copy %s from here to %v, and run `solovip renew` on all hosts", cluster.KeyFile, enrolmentAt(site).Addr())
	case next.Fingerprint() == present.Fingerprint():
		return nil
	}
	return keep(map[string][]byte{cluster.KeyFile: text})
}

// The age of a mesh key at which it is changed, and the age of a step that still waits for a balancer after which this is an error.
const (
	meshKeyLasts = 365 * 24 * time.Hour
	stepLasts    = 7 * 24 * time.Hour
)

// turnKeys changes the mesh keys of the clusters whose witness is on this host.
func turnKeys(ctx context.Context, c *cli.Context, site *config.Site) error {
	said, err := turnAll(site.Clusters, c.Bool("mesh-key"), fetched, func() (control.WitnessSnapshot, error) { return witnessNow(ctx) })
	for _, line := range said {
		_, _ = fmt.Fprintln(c.App.Writer, line)
	}
	return err
}

// turnAll calls turnKey for each cluster that has a key. They share the patience: a missing balancer of one does not hold up the others.
func turnAll(clusters []*config.Cluster, begin bool, patience time.Duration, witness func() (control.WitnessSnapshot, error)) (said []string, err error) {
	until := time.Now().Add(patience)
	for _, cluster := range clusters {
		if cluster.Insecure {
			continue
		}
		line, failed := turnKey(cluster, time.Now(), begin, time.Until(until), witness)
		if line != "" {
			said = append(said, cluster.Name+": "+line)
		}
		err = errors.Join(err, failed)
	}
	return said, err
}

// witnessNow returns the status of the witness on this host.
func witnessNow(ctx context.Context) (control.WitnessSnapshot, error) {
	client, err := control.DialWitness(launch.DefaultRunDir)
	if err != nil {
		return control.WitnessSnapshot{}, err
	}
	return client.Witness(ctx)
}

// turnKey begins to change a cluster's mesh key if it is old or begin is set, or takes the next step of a change. It says what it did. patience is how
// long it waits for balancers that may have fetched the present one just now.
func turnKey(cluster *config.Cluster, now time.Time, begin bool, patience time.Duration, witness func() (control.WitnessSnapshot, error)) (said string, err error) {
	keys, err := mesh.LoadKeys(cluster.KeyFile)
	if err != nil {
		return "", err
	}
	info, err := os.Stat(cluster.KeyFile)
	if err != nil {
		return "", err
	}
	// A change may not be able to begin now, and one that is under way may have a key that got lost. So the wish is kept until it begins.
	wish := cluster.KeyFile + ".change"
	if begin {
		if err := keep(map[string][]byte{wish: []byte("`solovip renew` changes the mesh key as soon as it can, and removes this file.\n")}); err != nil {
			return "", err
		}
	}
	age := now.Sub(info.ModTime())
	wished, err := os.Stat(wish)
	wanted := err == nil
	if !keys.Turning() && !wanted && age < meshKeyLasts {
		return "", nil
	}
	missing, err := without(witness, patience, cluster, keys.Fingerprint())
	if err != nil {
		return "", fmt.Errorf("the mesh key of %s is not changed yet: who has it is not known: %w", cluster.Name, err)
	}
	again := ""
	if wanted && keys.Turning() {
		again = ". Another change follows this one, because --mesh-key was given meanwhile"
	}
	if len(missing) > 0 {
		said = "the mesh key is not changed yet. That goes on by itself once the present key has been fetched by " + strings.Join(missing, " and ") + ": run `solovip renew` there, and then here" + again
		if keys.Turning() && age > stepLasts || wanted && now.Sub(wished.ModTime()) > stepLasts {
			return "", errors.New(cluster.Name + ": " + said)
		}
		return said, nil
	}
	next, err := keys.Turn(rand.Reader)
	if err != nil {
		return "", err
	}
	if err := keep(map[string][]byte{cluster.KeyFile: next.Text()}); err != nil {
		return "", err
	}
	if !next.Turning() {
		return "the mesh key is changed" + again, nil
	}
	if wanted && !keys.Turning() {
		err = os.Remove(wish)
	}
	return "the mesh key is being changed: `solovip renew` on the balancers and then here takes the next step, and does so by itself within two hours" + again, err
}

// fetched is how long after `solovip renew` on a balancer the witness knows at the latest that it uses the new keys.
const fetched = 4 * time.Second

// without returns the balancers of a cluster that do not use the mesh keys with the fingerprint, as far as the witness hears.
func without(witness func() (control.WitnessSnapshot, error), patience time.Duration, cluster *config.Cluster, fingerprint string) (names []string, err error) {
	for until := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
		all, err := witness()
		if err != nil {
			return nil, err
		}
		if names = lacking(all, cluster, fingerprint); len(names) == 0 || time.Now().After(until) {
			return names, nil
		}
	}
}

func lacking(all control.WitnessSnapshot, cluster *config.Cluster, fingerprint string) (names []string) {
	has := map[string]bool{}
	for _, c := range all.Clusters {
		for _, m := range cluster.Nodes { // the block may still have one that was removed
			has[m.Name] = has[m.Name] || c.Name == cluster.Name && len(c.Agreed) > 0 && !slices.ContainsFunc(c.Agreed, func(o status.Member) bool { return o.Name == m.Name })
		}
		for _, m := range c.Members {
			has[m.Name] = has[m.Name] || c.Name == cluster.Name && m.Alive && m.MeshKey == fingerprint
		}
	}
	for _, m := range cluster.Nodes {
		if !has[m.Name] {
			names = append(names, m.Name)
		}
	}
	return names
}

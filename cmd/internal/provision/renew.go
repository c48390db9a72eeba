package provision

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/cmd/internal/enrol"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/daemon/probes/hostcheck"
	"github.com/solovip/solovip/status"
)

// This file implements `solovip renew`, which renews this host's certificate, and changes the mesh key once a year or on request.

// RenewOptions says what to renew even though it is not due yet.
type RenewOptions struct {
	Certificate bool
	MeshKey     bool // start changing the mesh key; allowed only on the witness's host
}

// Renew renews this host's certificate if that is due. A timer runs it regularly on every member.
//
// On the witness's host, it also updates the cluster blocks, and takes the next step in changing the mesh keys. On a node, it fetches the
// current mesh key from the witness's host.
func (h Host) Renew(ctx context.Context, opt RenewOptions) (err error) {
	if h.pair() != nil && opt == (RenewOptions{}) {
		return h.report("A pair with a bucket has no certificate to renew.")
	} else if h.pair() != nil {
		return UsageError{errors.New("a pair with a bucket has no certificate, and its mesh key is changed by hand: " +
			"see docs/reference/bucket.md")}
	}
	if h.vetoCluster() != nil {
		return UsageError{errors.New("a pair without a witness has no certificate, and its mesh key is changed by hand: " +
			"see docs/reference/members.md")}
	}
	if err := checkClock(time.Now()); err != nil {
		return err
	}
	cert, certErr := os.ReadFile(h.cert())
	ca, caErr := os.ReadFile(h.ca())
	key, keyErr := os.ReadFile(h.key())
	if err := cmp.Or(certErr, caErr, keyErr); errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("this host was not set up with `solovip join`: %w", err)
	} else if err != nil {
		return fmt.Errorf("the certificate files of this host cannot be read: %w", err)
	}
	id := enrol.Identity{Cert: cert, CA: ca, Key: key}
	site, _ := h.site(nil)
	if len(site.Clusters) == 0 || len(site.Clusters[0].Witnesses) == 0 {
		return fmt.Errorf("%s does not name the witness that renews the certificate: 'solovip config check' shows why", h.conf())
	}
	limited, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	witness := enrolmentAddr(site).Addr()
	if enrol.Exists(h.enrolment()) && lacksAddress(id, witness) {
		id.Cert, err = h.readdress(limited, id, witness)
	} else {
		id.Cert, err = h.renewCertificate(limited, site, id, opt.Certificate)
	}
	if err != nil {
		return err
	}
	switch onWitness := enrol.Exists(h.enrolment()); {
	case !onWitness && opt.MeshKey:
		return UsageError{errors.New("the mesh key can only be changed from the witness: run `solovip renew --mesh-key` there")}
	case !onWitness:
		return h.fetchMeshKey(limited, site, id)
	case opt.MeshKey:
		if err := h.revokeToken(); err != nil {
			return err
		}
	}
	if site, err = h.syncMembers(ctx, site); err != nil {
		return err
	}
	return h.rotateKeys(site.Clusters, opt.MeshKey, keyReportDelay, func() (control.WitnessSnapshot, error) { return h.witnessStatus(limited) })
}

// revokeToken revokes the current join token before the mesh key is changed. Otherwise anybody who has the token could fetch the new key,
// and so could a guest that was removed.
func (h Host) revokeToken() error {
	a, err := enrol.OpenAuthority(h.enrolment())
	if err != nil {
		return err
	}
	ended, err := a.Withdraw(time.Now())
	if ended {
		h.progress("The last join token has been revoked. If a host still has to join, run `solovip invite` for a new one.")
	}
	return err
}

// renewCertificate renews the certificate if it is due, if it is not valid, or if force is set. It prints what it has done, and returns the
// certificate that the host has afterwards.
func (h Host) renewCertificate(ctx context.Context, site *config.Site, id enrol.Identity, force bool) ([]byte, error) {
	now := time.Now()
	from, until, err := enrol.Validity(id.Cert)
	due, dueErr := enrol.Due(id.Cert, now)
	if err := cmp.Or(err, dueErr); err != nil {
		return nil, err
	}
	const join = "run `solovip invite` on the witness, and then run the printed join command on this host"
	var next []byte
	switch onWitness := enrol.Exists(h.enrolment()); {
	case now.Before(from) && (!force || !onWitness): // this host's clock may be wrong, which is no reason to replace a good certificate
		other := join
		if onWitness {
			other = "run `solovip renew --force`"
		}
		return nil, fmt.Errorf("the certificate %s is not valid before %s: correct the clock of this host; "+
			"if the clock is already right, %s", h.cert(), from.UTC().Format("2006-01-02 15:04 MST"), other)
	case now.After(until) && !onWitness:
		return nil, fmt.Errorf("the certificate %s expired on %s, and only a valid one can be renewed: %s", h.cert(), until.UTC().Format(time.DateOnly), join)
	case now.Before(from) || now.After(until):
		next, err = h.signOwn(id, now)
	case !due && !force:
		return id.Cert, h.report("The certificate %s is valid until %s, and needs no renewal yet.", h.cert(), until.UTC().Format(time.DateOnly))
	default:
		next, err = enrol.Client{VIPs: hostcheck.VIPsOf(site.Config)}.Renew(ctx, enrolmentAddr(site), id)
	}
	if err == nil {
		_, until, err = enrol.Validity(next)
	}
	if err != nil {
		return nil, fmt.Errorf("the certificate %s cannot be renewed: %w", h.cert(), err)
	}
	if err := writeSecrets(map[string][]byte{h.cert(): next}); err != nil {
		return nil, err
	}
	return next, h.report("The certificate %s has been renewed, and is valid until %s.", h.cert(), until.UTC().Format(time.DateOnly))
}

// lacksAddress reports whether this host has the address, but its certificate is only valid for other addresses.
func lacksAddress(id enrol.Identity, addr netip.Addr) bool {
	pair, err := tls.X509KeyPair(id.Cert, id.Key)
	return err == nil && isLocal(addr) && len(pair.Leaf.IPAddresses) > 0 && pair.Leaf.VerifyHostname(addr.String()) != nil
}

// readdress gives the witness's host a certificate for its new address, and returns it.
func (h Host) readdress(ctx context.Context, id enrol.Identity, addr netip.Addr) ([]byte, error) {
	a, err := enrol.OpenAuthority(h.enrolment())
	if err != nil {
		return nil, err
	}
	next, err := a.Readdress(id, addr, time.Now())
	if err != nil {
		return nil, fmt.Errorf("the certificate %s is not valid for the address %v, and cannot be renewed: %w", h.cert(), addr, err)
	}
	if err := writeSecrets(map[string][]byte{h.cert(): next}); err != nil {
		return nil, err
	}
	h.progress("The certificate %s has been renewed for the new address %v.", h.cert(), addr)
	if !hasSystemd() {
		return next, nil
	}
	return next, systemctl(ctx, "try-restart", "solovip-enrolment.service") // the service may still be listening at the previous address
}

// signOwn issues a new certificate for the witness's host directly from the CA, which is on that host. Unlike a renewal through the
// enrolment service, that also works if the current certificate is not valid.
func (d Dir) signOwn(id enrol.Identity, now time.Time) ([]byte, error) {
	a, err := enrol.OpenAuthority(d.enrolment())
	if err != nil {
		return nil, err
	}
	return a.Renew(id, now)
}

// fetchMeshKey fetches the current mesh key from the witness's host, and stores it. If that host does not answer, it only prints a warning,
// because a change of the key does not advance until this node has fetched it.
func (h Host) fetchMeshKey(ctx context.Context, site *config.Site, id enrol.Identity) error {
	cluster := site.Clusters[0]
	if cluster.Insecure || cluster.KeyFile != h.meshKey() {
		return nil // this host's key was not installed by `solovip join`
	}
	text, err := enrol.Client{VIPs: hostcheck.VIPsOf(site.Config)}.MeshKey(ctx, enrolmentAddr(site), id)
	if err != nil {
		_, err = fmt.Fprintln(h.ErrOut, "could not check for a new mesh key:", err)
		return err
	}
	present, err := mesh.LoadKeys(cluster.KeyFile)
	if err != nil {
		return err
	}
	next, err := mesh.ParseKeys(text)
	switch {
	case err != nil:
		return fmt.Errorf("the mesh key from %v cannot be used: %w", enrolmentAddr(site), err)
	case !bytes.Equal(next.First, present.First):
		return errors.New("the witness has the mesh key of a different cluster: run `solovip invite` on the witness, and then `solovip " +
			"join` on this host with the new token")
	case next.Step < present.Step: // the older key may be the very one that was compromised
		return fmt.Errorf("the witness has an older mesh key than this host, perhaps after a restore: copy %s from this host to %v, "+
			"and run `solovip renew` on all hosts",
			cluster.KeyFile, enrolmentAddr(site).Addr())
	case next.Fingerprint() == present.Fingerprint():
		return nil
	}
	return writeSecrets(map[string][]byte{cluster.KeyFile: text})
}

const (
	meshKeyLifetime = 365 * 24 * time.Hour // the age at which a mesh key is changed
	stepTimeout     = 7 * 24 * time.Hour   // how long a step of that change may wait for a node before that is an error
	keyReportDelay  = 4 * time.Second      // how long the witness may take to learn that a node has fetched a key
)

// witnessQuery returns the current status of the local witness.
type witnessQuery func() (control.WitnessSnapshot, error)

// rotateKeys calls rotateKey for each cluster that has a mesh key. The argument wait limits the total time that is spent waiting for nodes.
// With a limit for each cluster, many clusters with a missing node would add up to a long delay.
func (h Host) rotateKeys(clusters []*config.Cluster, begin bool, wait time.Duration, witness witnessQuery) (err error) {
	until := time.Now().Add(wait)
	for _, cluster := range clusters {
		if cluster.Insecure {
			continue
		}
		message, failed := rotateKey(cluster, time.Now(), begin, time.Until(until), witness)
		if message != "" {
			h.progress("%s: %s", cluster.Name, message)
		}
		err = errors.Join(err, failed)
	}
	return err
}

// rotateKey takes the next step in changing a cluster's mesh key. It starts a change if the key is older than meshKeyLifetime, or if begin
// is set.
//
// A change has three steps (see mesh.Keys.Turn), and each step needs all nodes to have the keys of the previous one. A node may have
// fetched those keys a moment ago, so rotateKey gives the witness the time wait to learn of that.
func rotateKey(cluster *config.Cluster, now time.Time, begin bool, wait time.Duration, witness witnessQuery) (message string, err error) {
	keys, err := mesh.LoadKeys(cluster.KeyFile)
	if err != nil {
		return "", err
	}
	info, err := os.Stat(cluster.KeyFile)
	if err != nil {
		return "", err
	}
	// If a change is already under way, its new key may be compromised too. So a marker file remembers the operator's request until a new
	// change can begin.
	marker := cluster.KeyFile + ".change"
	if begin {
		if err := writeSecrets(map[string][]byte{marker: []byte("`solovip renew` changes the mesh key as soon as it can, and removes this file.\n")}); err != nil {
			return "", err
		}
	}
	age := now.Sub(info.ModTime())
	requested, err := os.Stat(marker)
	wanted := err == nil
	if !keys.Turning() && !wanted && age < meshKeyLifetime {
		return "", nil
	}
	missing, err := awaitKey(witness, wait, cluster, keys.Fingerprint())
	if err != nil {
		return "", fmt.Errorf("the mesh key of %s has not been changed yet, because the witness did not report which "+
			"nodes have the current key: %w",
			cluster.Name, err)
	}
	again := ""
	if wanted && keys.Turning() {
		again = ". A second change will follow, because --mesh-key was given while the first change was in progress"
	}
	if len(missing) > 0 {
		message = "the mesh key has not been changed yet. The change continues automatically once the current key has been " +
			"fetched by " + strings.Join(missing, " and ") + ". To speed it up, run `solovip renew` " +
			"on each node that has not fetched the key, and then on this host" + again
		if keys.Turning() && age > stepTimeout || wanted && now.Sub(requested.ModTime()) > stepTimeout {
			return "", errors.New(cluster.Name + ": " + message)
		}
		return message, nil
	}
	next, err := keys.Turn(rand.Reader)
	if err != nil {
		return "", err
	}
	if err := writeSecrets(map[string][]byte{cluster.KeyFile: next.Text()}); err != nil {
		return "", err
	}
	if !next.Turning() {
		return "the mesh key has been changed" + again, nil
	}
	if wanted && !keys.Turning() {
		err = os.Remove(marker)
	}
	return "the mesh key is being changed. The next step happens automatically within two hours; to speed it up, run `solovip renew` " +
		"on the nodes and then on this host" + again, err
}

// awaitKey waits up to wait until all nodes use the mesh key with the given fingerprint, and returns those that still do not.
func awaitKey(witness witnessQuery, wait time.Duration, cluster *config.Cluster, fingerprint string) ([]string, error) {
	for until := time.Now().Add(wait); ; time.Sleep(100 * time.Millisecond) {
		now, err := witness()
		var missing []string
		for _, n := range cluster.Nodes {
			if !slices.ContainsFunc(now.Clusters, func(c control.WitnessCluster) bool {
				return c.Name == cluster.Name && !needsKey(c, n.Name, fingerprint)
			}) {
				missing = append(missing, n.Name)
			}
		}
		if err != nil || len(missing) == 0 || time.Now().After(until) {
			return missing, err
		}
	}
}

// needsKey reports whether a node still has to fetch the key. A node that was removed from the cluster does not, even if the block still
// names it.
func needsKey(c control.WitnessCluster, node, fingerprint string) bool {
	removed := len(c.Agreed) > 0 && !slices.ContainsFunc(c.Agreed, func(m status.Member) bool { return m.Name == node })
	return !removed && !slices.ContainsFunc(c.Members, func(m control.WitnessMember) bool { return m.Name == node && m.Alive && m.MeshKey == fingerprint })
}

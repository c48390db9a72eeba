package provision

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/cmd/internal/enrol"
	"github.com/solovip/solovip/cmd/internal/preset"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/witness/bucket"
	"github.com/solovip/solovip/witness/s3store"
)

// This file sets up a pair of nodes that uses a bucket in an object store as its tie-breaker, instead of a witness.

// InitPair creates a cluster of two nodes with a bucket, and prints the token with which they join. It changes nothing on this host, so it
// can run on any host that reaches the store.
func (h Host) InitPair(ctx context.Context, opt InitOptions, b config.Bucket) (err error) {
	name, nodes := opt.Cluster, opt.Nodes
	if len(nodes) != 2 {
		return UsageError{errors.New("a bucket works only with two nodes: with three or more nodes, use `mode quorum`, " +
			"in which the nodes vote among themselves")}
	}
	if b.URL, err = config.BucketURL(b.URL); err != nil {
		return UsageError{fmt.Errorf("--bucket: %w", err)}
	}
	b.URL += "/solovip-" + name + "-" + strings.ToLower(rand.Text()[:8]) // the random suffix keeps pairs with the same name apart
	cluster := &config.Cluster{Name: name, Nodes: nodes, MeshPort: opt.MeshPort}
	if _, report := h.site(drafts{h.conf(): h.pairConf(cluster, &b)}); report.HasErrors() {
		return UsageError{errors.New(report.Errors()[0].Text)}
	}
	opt.Preset, err = opt.completePreset(ctx)
	if err != nil {
		return err
	}
	if err := h.TestBucket(ctx, &b); err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	key, err := mesh.NewKey(rand.Reader)
	if err != nil {
		return err
	}
	h.progress("\n%s", balancersAdvice(opt.meshPort()))
	return h.invitePair(ctx, cluster, &b, invitation{MeshKey: mesh.OneKey(key).Text(), Preset: opt.Preset})
}

// TestBucket checks that an object store enforces conditional writes and is fast enough, and prints the result. It also warns about
// settings that may cause trouble later. An error includes the remedy, if one is known.
func (h Host) TestBucket(ctx context.Context, b *config.Bucket) error {
	store, err := s3store.Open(b, memberDialer(netip.Addr{}, nil))
	if err != nil {
		return err
	}
	defer store.Close()
	tester := "setup-" + strings.ToLower(rand.Text()[:8])
	if err := store.Race(ctx, tester); err != nil {
		return withRemedy(err)
	}
	habits, err := store.Measure(ctx, tester)
	switch took := habits.Write.Round(10 * time.Millisecond); {
	case err != nil:
		return withRemedy(err)
	case took >= bucket.Timeout:
		return fmt.Errorf("the object store is too slow: a write takes %v, and a node times out after %v.\n"+
			"next: use a store that answers within %v",
			took, bucket.Timeout, bucket.Slow)
	case took > bucket.Slow:
		h.progress("The object store is slow: a write takes %v. If writes take longer than %v, the holder may lose its VIPs while "+
			"the other node is down. Use a store that is closer.", took, bucket.Slow)
	}
	if habits.Versions {
		h.progress("The bucket keeps old versions of objects, and the holder writes 86,400 versions a day while the other node is " +
			"down. Some stores refuse writes after 50,000 versions. Turn versioning off, or add a lifecycle rule that deletes " +
			"noncurrent versions after a day.")
	}
	if strings.HasPrefix(b.URL, "http://") {
		h.progress("The connection to the bucket is not encrypted: anyone who impersonates the store could cause a split brain. Use " +
			"https:// if the store supports it.")
	}
	return h.report("The store supports conditional writes, so %s can act as the tie-breaker.", b.URL)
}

func withRemedy(err error) error {
	if known, is := errors.AsType[bucket.Trouble](err); is {
		return fmt.Errorf("%w.\nnext: %s", err, known.Next)
	}
	return err
}

// pairConf returns the cluster.conf for both nodes of a pair. If b is nil, the pair has no bucket and runs in mode veto.
func (d Dir) pairConf(c *config.Cluster, b *config.Bucket) []byte {
	text := fmt.Appendf(nil, "%s\n\ncluster %s {\n", joinedLine, c.Name)
	for _, n := range c.Nodes {
		text = fmt.Appendf(text, "    node %s %v\n", n.Name, n.Addr)
	}
	if c.MeshPort != 0 && c.MeshPort != usualMeshPort {
		text = fmt.Appendf(text, "    mesh_port %d\n", c.MeshPort)
	}
	if b == nil {
		return config.Keep(fmt.Appendf(text, "    key_file %s\n    mode veto\n}\n", d.meshKey()))
	}
	text = fmt.Appendf(text, "    key_file %s\n}\n\nbucket {\n    url %s\n    credentials_file %s\n", d.meshKey(), b.URL, d.bucketKeys())
	if b.Region != "" {
		text = fmt.Appendf(text, "    region %s\n", b.Region)
	}
	if b.CAFile != "" {
		text = fmt.Appendf(text, "    ca_file %s\n", d.bucketCA())
	}
	return config.Keep(append(text, "}\n"...))
}

// pair returns this host's configuration if the host is a node of a pair with a bucket, and nil otherwise.
func (d Dir) pair() *config.Config {
	if site, _ := d.site(nil); site.Config != nil && site.Cluster != nil && site.Bucket != nil {
		return site.Config
	}
	return nil
}

// reinvitePair prints a new token for the pair that this host belongs to.
func (h Host) reinvitePair(ctx context.Context, cfg *config.Config) error {
	key, err := os.ReadFile(cfg.Cluster.KeyFile)
	if err != nil {
		return fmt.Errorf("cannot read the mesh key: %w", err)
	}
	return h.invitePair(ctx, cfg.Cluster, cfg.Bucket, invitation{MeshKey: key})
}

// invitePair stores an encrypted invitation in the bucket, replacing the previous one, and prints the token with which to fetch it.
func (h Host) invitePair(ctx context.Context, c *config.Cluster, b *config.Bucket, i invitation) (err error) {
	i.Conf = h.pairConf(c, b)
	if i.Credentials, err = s3store.Keys(b.CredentialsFile); err != nil {
		return withRemedy(err)
	}
	if b.CAFile != "" {
		if i.CA, err = os.ReadFile(b.CAFile); err != nil {
			return err
		}
	}
	t := newTicket()
	sealed, err := t.seal(i)
	if err != nil {
		return err
	}
	store, err := s3store.Open(b, memberDialer(netip.Addr{}, nil))
	if err != nil {
		return err
	}
	defer store.Close()
	at, err := store.Share(ctx, "invitation", sealed, tokenLifetime)
	if err != nil {
		return withRemedy(err)
	}
	t.url = at.String()
	return h.report("Within an hour, run this on each node, starting with the one that does not hold the VIP:\n\n  solovip join %s", t)
}

// fetch uses the token to get this host's configuration and keys, either from the host that has issued the token or from the bucket.
// secrets has the key and certificate files to write, by path. The mesh key is not among them, because Join may prefer the local one.
func (j joiner) fetch(ctx context.Context) (got enrol.Host, secrets map[string][]byte, err error) {
	if j.opt.Ticket == nil {
		got, err = enrol.Client{VIPs: j.presentVIPs()}.Join(ctx, j.opt.Token)
		err = withAllTraffic(ctx, j.opt.Token.Server, err)
		return got, map[string][]byte{j.ca(): got.CA, j.cert(): got.Cert, j.key(): got.Key}, err
	}
	i, err := j.opt.Ticket.redeem(ctx)
	if err != nil {
		return got, nil, err
	}
	sent, _ := config.Load(j.cluster(), config.Options{FS: drafts{j.cluster(): i.Conf}})
	if sent.Cluster == nil {
		return got, nil, errors.New("the configuration that was fetched with this join token has no cluster block: " + anotherTicket)
	}
	nodes := sent.Cluster.Nodes
	self := slices.IndexFunc(nodes, func(m config.Member) bool { return isLocal(m.Addr) })
	if self < 0 {
		var names []string
		for _, m := range nodes {
			names = append(names, fmt.Sprintf("%s at %v", m.Name, m.Addr))
		}
		return got, nil, fmt.Errorf("this host's addresses do not match any node of the cluster %s: the token is for %s",
			sent.Cluster.Name, strings.Join(names, " and "))
	}
	if secrets = map[string][]byte{j.bucketKeys(): i.Credentials}; len(i.CA) > 0 {
		secrets[j.bucketCA()] = i.CA
	}
	return enrol.Host{Name: nodes[self].Name, Conf: i.Conf, MeshKey: i.MeshKey, Offer: preset.Offer{Preset: i.Preset}}, secrets, nil
}

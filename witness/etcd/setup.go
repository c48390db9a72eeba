package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/solovip/solovip/witness"
)

// Members is a cluster whose nodes get access to an etcd.
type Members struct {
	Cluster, ClusterID string   // as in Config
	Nodes              []string // their names
}

// Step is one change to the users and roles of an etcd.
type Step struct {
	Text string // what it does, for the operator
	Do   func(context.Context) error
}

// roleMark is the prefix of all roles that Plan creates.
const roleMark = "solovip/"

// Plan returns the steps that are missing until the nodes of a cluster, and nobody else except root, can read
// and write its records. No steps: nothing is missing. It leaves the users and roles of others alone.
//
// An etcd user is identified by the common name of its certificate. If another cluster already has a node of
// the same name, the name stays with that cluster, and the remarks say that this cluster's node needs the
// longer name: see witness.CommonNames.
func Plan(ctx context.Context, auth clientv3.Auth, m Members) (steps []Step, remarks []string, err error) {
	prefix := witness.Prefix(m.Cluster, m.ClusterID)
	role := strings.Trim(prefix, "/")
	p := &plan{auth: auth, role: role}
	if err := p.grant(ctx, prefix); err != nil {
		return nil, nil, err
	}
	var names []string
	for _, n := range m.Nodes {
		names = append(names, witness.CommonNames(n, m.Cluster)...)
	}
	list, err := auth.UserList(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot list the users of etcd: %w", err)
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(append(names, list.Users...)))) {
		if !slices.Contains(names, name) && slices.ContainsFunc(m.Nodes, func(n string) bool { return witness.HasDomain(name, n) }) {
			continue // it may be that node, or a host of its name in another domain: the operator gives it the role, or does not
		}
		if err := p.user(ctx, name, slices.Contains(list.Users, name), slices.Contains(names, name)); err != nil {
			return nil, nil, err
		}
	}
	return p.steps, p.remarks, nil
}

type plan struct {
	auth    clientv3.Auth
	role    string
	steps   []Step
	remarks []string
}

func (p *plan) add(text string, do func(context.Context) error) {
	p.steps = append(p.steps, Step{text, do})
}

// grant plans a role that covers only the prefix.
func (p *plan) grant(ctx context.Context, prefix string) error {
	end := clientv3.GetPrefixRangeEnd(prefix)
	has, err := p.auth.RoleGet(ctx, p.role)
	switch {
	case errors.Is(err, rpctypes.ErrRoleNotFound):
		p.add("create the role "+p.role, func(ctx context.Context) error {
			_, err := p.auth.RoleAdd(ctx, p.role)
			return err
		})
		has = &clientv3.AuthRoleGetResponse{}
	case err != nil:
		return fmt.Errorf("cannot read the role %s: %w", p.role, err)
	}
	granted := false
	for _, perm := range has.Perm {
		if string(perm.Key) == prefix && string(perm.RangeEnd) == end && perm.PermType == authpb.READWRITE {
			granted = true
			continue
		}
		p.add(fmt.Sprintf("revoke the access of the role %s to %s", p.role, perm.Key), func(ctx context.Context) error {
			_, err := p.auth.RoleRevokePermission(ctx, p.role, string(perm.Key), string(perm.RangeEnd))
			return err
		})
	}
	if !granted {
		text := fmt.Sprintf("grant the role %s read and write access to the keys under %s", p.role, prefix)
		p.add(text, func(ctx context.Context) error {
			_, err := p.auth.RoleGrantPermission(ctx, p.role, prefix, end, clientv3.PermissionType(clientv3.PermReadWrite))
			return err
		})
	}
	return nil
}

// user plans the steps after which the user has the role, or does not have it. exists says that etcd has the
// user; member says that it is the name of one of the cluster's nodes.
func (p *plan) user(ctx context.Context, name string, exists, member bool) error {
	var roles []string
	if exists {
		u, err := p.auth.UserGet(ctx, name)
		if err != nil {
			return fmt.Errorf("cannot read the user %s: %w", name, err)
		}
		roles = u.Roles
	}
	has := slices.Contains(roles, p.role)
	if !member {
		if has {
			text := fmt.Sprintf("revoke the role %s from the user %s, which is not a node of the cluster", p.role, name)
			p.add(text, func(ctx context.Context) error {
				_, err := p.auth.UserRevokeRole(ctx, name, p.role)
				return err
			})
		}
		return nil
	}
	if i := slices.IndexFunc(roles, func(r string) bool { return strings.HasPrefix(r, roleMark) && r != p.role }); i >= 0 && !has {
		p.remarks = append(p.remarks, fmt.Sprintf("the etcd user %s already belongs to a different cluster (role %s): for this "+
			"cluster, the node needs a certificate with a CN of the form NODE.CLUSTER", name, roles[i]))
		return nil
	}
	if !exists {
		p.add("create the user "+name+", which authenticates with a certificate and has no password", func(ctx context.Context) error {
			_, err := p.auth.UserAddWithOptions(ctx, name, "", &clientv3.UserAddOptions{NoPassword: true})
			return err
		})
	}
	if !has {
		p.add(fmt.Sprintf("grant the role %s to the user %s", p.role, name), func(ctx context.Context) error {
			_, err := p.auth.UserGrantRole(ctx, name, p.role)
			return err
		})
	}
	return nil
}

// Setup prepares an operator's own etcd for a cluster.
type Setup struct {
	Config // endpoints, and the certificate of root, who may change users
	// User and Password replace the certificate.
	User, Password string
	Members             // who gets access
	Enable         bool // turn authentication on
	DryRun         bool // only say what would be done
	Say            func(string)
	Compacts       bool // the nodes are told to compact the etcd
}

// Compaction is what to do about an etcd that nobody compacts.
const Compaction = "start etcd with --auto-compaction-retention=1h, or write \"compact on\" into the witness block and reload"

// Run carries out the missing steps and reports each one. It may be run again at any time.
func (s Setup) Run(ctx context.Context) error {
	tlsConfig, err := loadTLS(s.Config)
	if err != nil {
		return err
	}
	c, err := clientv3.New(clientv3.Config{
		Endpoints: s.Endpoints, TLS: tlsConfig, Username: s.User, Password: s.Password, DialTimeout: s.Timeout, Logger: zap.NewNop(),
	})
	if err != nil {
		return fmt.Errorf("cannot connect to %s: %s%s", strings.Join(s.Endpoints, " "), plain(err), remedy(plain(err)))
	}
	defer func() { _ = c.Close() }()
	steps, remarks, err := Plan(ctx, c.Auth, s.Members)
	if err != nil {
		return s.hint(err)
	}
	_, err = c.Authenticate(ctx, "solovip", "solovip") // always fails; the error shows whether authentication is on
	off := errors.Is(err, rpctypes.ErrAuthNotEnabled)
	if off && s.Enable {
		const text = "turn authentication on: every client of this etcd then has to authenticate as an etcd user"
		steps = append(steps, Step{text, func(ctx context.Context) error {
			_, err := c.AuthEnable(ctx)
			return err
		}})
	}
	for _, r := range remarks {
		s.Say("NOTE: " + r)
	}
	if len(steps) == 0 {
		s.Say("nothing to do: no etcd role or user needs to be changed")
	}
	for _, step := range steps {
		if s.DryRun {
			s.Say("would " + step.Text)
			continue
		}
		if err := step.Do(ctx); err != nil {
			return s.hint(fmt.Errorf("cannot %s: %w", step.Text, err))
		}
		s.Say("done: " + step.Text)
	}
	if h, err := historyOf(ctx, c.ActiveConnection(), witness.Prefix(s.Members.Cluster, s.Members.ClusterID)); err != nil {
		s.Say("NOTE: cannot tell whether this etcd is being compacted: " + plain(err))
	} else if (h.Whole || h.Long) && !s.Compacts {
		s.Say("NOTE: this etcd has kept its old revisions so far. Without compaction, one " +
			"pair of nodes fills it in five weeks: " + Compaction)
	}
	if s.Compacts && (s.Enable || !off) {
		s.Say("NOTE: when authentication is on, etcd releases since March 2026 allow only root to compact, so `compact on` has no " +
			"effect with them: start etcd with --auto-compaction-retention=1h")
	}
	if off && !s.Enable {
		s.Say("NOTE: authentication is off: anyone who can reach this etcd can take every VIP. --enable-auth turns authentication " +
			"on, for all clients of this etcd")
	}
	return nil
}

// hint adds what to do about an error of etcd.
func (s Setup) hint(err error) error {
	switch {
	case errors.Is(err, rpctypes.ErrRootUserNotExist), errors.Is(err, rpctypes.ErrRootRoleNotExist):
		return fmt.Errorf("%w: first create etcd's root user, which is needed to manage users later: "+
			"etcdctl user add root && etcdctl user grant-role root root", err)
	case errors.Is(err, rpctypes.ErrPermissionDenied), errors.Is(err, rpctypes.ErrUserEmpty):
		return fmt.Errorf("%w: only etcd's root user may manage users: use --user root, "+
			"or use --cert and --key with a certificate for CN=root", err)
	}
	return err
}

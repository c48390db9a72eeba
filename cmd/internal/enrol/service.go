package enrol

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/cmd/internal/preset"
	"github.com/solovip/solovip/internal/async/fair"
	"github.com/solovip/solovip/internal/host/urgent"
	"github.com/solovip/solovip/internal/log/repeats"
)

// Port is the TCP port of the Service.
const Port = 7947

// Limits against hosts that do not belong to the cluster.
const (
	maxConnections = 256
	maxBody        = 16 << 10
	patience       = 10 * time.Second
)

// Member is a host that belongs to the cluster.
type Member struct {
	Name    string
	Addr    netip.Addr
	Witness bool // it has everything already, and only renews its certificate
	Guest   bool // it was invited, and the members have not agreed on it yet
	// Doubt says why its certificate alone gets it nothing, for instance because it was removed. With a token it can join.
	Doubt error
}

// Cluster is what a host has to know to take part in it.
type Cluster struct {
	Members []Member
	Conf    []byte   // the cluster block, and the witness block if there is one
	MeshKey []byte   // text of the mesh key's file
	Flaw    error    // why nobody can join; its members can still renew their certificates
	Closed  error    // why nobody may join now, although the members can still fetch the mesh key
	Present []string // the members that the witness hears, and the guests; nil: not known
	// VIPs are those that the witness knows of. It does not advise making one of them a member's address.
	VIPs []netip.Addr
	// Offer returns what Host.Offer has. It may ask a node, so it is called only for a host that joins. It may be nil.
	Offer func(context.Context) (preset.Offer, error)
}

// Service answers hosts that join, and renews their certificates.
type Service struct {
	Dir      string                    // of the Authority
	Addr     netip.AddrPort            // to listen on
	Clusters func() ([]Cluster, error) // the clusters of the witness, as they are now
	Logger   *slog.Logger
}

// joinRequest asks for everything that a new host needs.
type joinRequest struct {
	Secret  []byte `json:"secret"`
	Request []byte `json:"request"` // PKCS #10, DER
}

// renewRequest asks for another certificate. The present one identifies the host.
type renewRequest struct {
	Request []byte `json:"request"`
}

// Host is what a host gets when it joins.
type Host struct {
	Name    string `json:"name"`
	Conf    []byte `json:"conf"`
	MeshKey []byte `json:"mesh_key"`
	CA      []byte `json:"ca"`   // PEM
	Cert    []byte `json:"cert"` // PEM
	Key     []byte `json:"-"`    // PEM; it never leaves the host
	// Present has the members that take part in the cluster already, and its guests; nil: not known.
	Present []string `json:"present"`
	// Guest means that a member has to let this host in: the cluster is older than it.
	Guest bool `json:"guest,omitempty"`
	// Offer has the VIPs and the check of `solovip init`, if it was given any.
	Offer preset.Offer `json:"offer,omitzero"`
}

// Run answers until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	a, err := OpenAuthority(s.Dir)
	if err != nil {
		return err
	}
	listen := urgent.ListenConfig(limitSegments)
	l, err := listen.Listen(ctx, "tcp", s.Addr.String())
	if err != nil {
		return fmt.Errorf("cannot start the enrolment service: %w", err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(a.cert)
	refused := repeats.New(s.Logger, "host")
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/join", s.answer(refused, a, s.join))
	mux.HandleFunc("POST /v1/renew", s.answer(refused, a, s.renew))
	mux.HandleFunc("POST /v1/mesh-key", s.answer(refused, a, s.meshKey))
	mux.HandleFunc("POST /v1/call-back", s.answer(refused, a, s.callBack))
	server := &http.Server{
		Handler: mux, ReadTimeout: patience, WriteTimeout: patience, IdleTimeout: patience, MaxHeaderBytes: maxBody,
		ErrorLog: slog.NewLogLogger(s.Logger.Handler(), slog.LevelDebug),
		TLSConfig: &tls.Config{
			MinVersion: tls.VersionTLS13, ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: roots,
			GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return s.own(a) },
		},
	}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	s.Logger.Info("the enrolment service is listening, so hosts can join", "address", s.Addr)
	if err := server.ServeTLS(fair.Limit(l, maxConnections), "", ""); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("the enrolment service has failed: %w", err)
	}
	return nil
}

// own returns a new certificate of the service itself, with that of the authority: a host that joins knows only the
// latter's fingerprint.
func (s *Service) own(a *Authority) (*tls.Certificate, error) {
	cert, key, err := a.Issue("enrolment", s.Addr.Addr(), time.Now())
	if err != nil {
		return nil, err
	}
	pair, err := parsePair(append(cert, a.pem...), key)
	return &pair, err
}

// answer reads a request, and writes the result of do as JSON, or its error as text for the operator.
func (s *Service) answer(refused *slog.Logger, a *Authority, do func(*Authority, *http.Request) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, maxBody)
		result, err := do(a, r)
		if err != nil {
			host, _, _ := net.SplitHostPort(r.RemoteAddr)
			refused.Warn("the enrolment service refused a request from a host", "host", host, "why", err)
			w.Header().Set(refusalHeader, refusedRequest)
			if _, is := errors.AsType[unknownSourceError](err); is {
				w.Header().Set(refusalHeader, refusedSource)
			}
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		if err := json.NewEncoder(w).Encode(result); err != nil {
			s.Logger.Debug("could not send the response to a host", "host", r.RemoteAddr, "err", err)
		}
	}
}

func (s *Service) join(a *Authority, r *http.Request) (any, error) {
	var q joinRequest
	if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
		return nil, fmt.Errorf("the join request cannot be read: %w", err)
	}
	if err := a.invited(q.Secret, time.Now()); err != nil {
		return nil, err
	}
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return nil, fmt.Errorf("internal error: the source address of the join request cannot be parsed: %w", err)
	}
	if from.Port() >= firstUnprivileged { // every user of a balancer has its address, and may have seen the token
		return nil, fmt.Errorf("the request came from port %d, but only root may join, from a port below %d: run `solovip join` as "+
			"root, and make sure that no NAT changes the source port",
			from.Port(), firstUnprivileged)
	}
	all, err := s.Clusters()
	if err != nil {
		return nil, err
	}
	c, m, ok := find(all, func(m Member) bool { return m.Addr == from.Addr().Unmap() })
	if !ok {
		return nil, unknownSourceError{notAMember(all, from.Addr().Unmap())}
	}
	if m.Witness {
		return nil, errors.New("this host is the cluster's witness: run `solovip join` on the nodes instead")
	}
	if err := cmp.Or(c.Flaw, c.Closed); err != nil {
		return nil, err
	}
	cert, err := s.sign(a, q.Request, hostTemplate(m.Name, m.Addr, time.Now()))
	if err != nil {
		return nil, err
	}
	host := Host{Name: m.Name, Conf: c.Conf, MeshKey: c.MeshKey, CA: a.pem, Cert: cert, Present: c.Present, Guest: m.Guest}
	if c.Offer != nil {
		host.Offer, err = c.Offer(r.Context())
		if err != nil {
			return nil, err
		}
	}
	s.Logger.Info("a host has joined", "host", m.Name, "address", m.Addr)
	return host, nil
}

// notAMember says what to do about a join request from an address that no member has.
func notAMember(all []Cluster, from netip.Addr) error {
	if slices.ContainsFunc(all, func(c Cluster) bool { return slices.Contains(c.VIPs, from) }) {
		return fmt.Errorf("the request came from %v, which is a VIP, and not the address of any cluster member.\n"+
			"Move the VIP to another node, and run this again", from)
	}
	return fmt.Errorf("the request came from %v, which is not the address of any cluster member.\n"+
		"If `solovip init` was given a wrong address for this host, and another node has already joined the witness, "+
		"run `solovip member replace NAME NAME %[1]v` on that node, with the joining host's node name as NAME both times. "+
		"Then run `solovip invite` on the witness.\n"+
		"If the address was wrong, but there is no witness or no node has joined it yet, run `solovip init` again with the "+
		"right address, and follow its advice.\n"+
		"To add this host as a further node, run `solovip invite NAME=%[1]v` on the witness",
		from)
}

func (s *Service) renew(a *Authority, r *http.Request) (any, error) {
	_, m, err := s.identify(r)
	if err != nil {
		return nil, err
	}
	var q renewRequest
	if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
		return nil, fmt.Errorf("the request to renew a certificate cannot be read: %w", err)
	}
	cert, err := s.sign(a, q.Request, renewal(r.TLS.VerifiedChains[0][0], m.Addr, time.Now()))
	if err != nil {
		return nil, err
	}
	s.Logger.Info("a certificate was renewed", "host", m.Name)
	return Host{Name: m.Name, Cert: cert}, nil
}

// meshKey answers a member that asks for the mesh key as it is now.
func (s *Service) meshKey(_ *Authority, r *http.Request) (any, error) {
	c, m, err := s.identify(r)
	return Host{Name: m.Name, MeshKey: c.MeshKey}, errors.Join(err, c.Flaw)
}

// identify returns the member that a request comes from, by its certificate, and its cluster.
func (s *Service) identify(r *http.Request) (Cluster, Member, error) {
	if len(r.TLS.VerifiedChains) == 0 {
		return Cluster{}, Member{}, errors.New("this host has no valid certificate for the cluster: run `solovip invite` on the " +
			"witness to get a join token, and join again")
	}
	all, err := s.Clusters()
	if err != nil {
		return Cluster{}, Member{}, err
	}
	present := r.TLS.VerifiedChains[0][0]
	name := present.Subject.CommonName
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // without an address only the certificate counts
	// The name is not enough: a node of another cluster may have it too, or the machine that has replaced this one. A node that has moved
	// still has a certificate for its former address.
	is := func(m Member) bool {
		return m.Name == name && (slices.ContainsFunc(present.IPAddresses, net.IP(m.Addr.AsSlice()).Equal) || len(all) == 1 && m.Addr == from.Addr().Unmap())
	}
	if c, m, ok := find(all, func(m Member) bool { return is(m) && m.Doubt == nil }); ok {
		return c, m, nil
	}
	if _, m, ok := find(all, is); ok {
		return Cluster{}, Member{}, m.Doubt
	}
	return Cluster{}, Member{}, unknownSourceError{fmt.Errorf("%s is no longer a member of the cluster", name)}
}

// find returns the first member that matches, and its cluster.
func find(all []Cluster, matches func(Member) bool) (Cluster, Member, bool) {
	for _, c := range all {
		if i := slices.IndexFunc(c.Members, matches); i >= 0 {
			return c, c.Members[i], true
		}
	}
	return Cluster{}, Member{}, false
}

// sign checks that the host has the key of its request, and signs a certificate for it.
func (s *Service) sign(a *Authority, request []byte, template *x509.Certificate) ([]byte, error) {
	q, err := x509.ParseCertificateRequest(request)
	if err == nil {
		err = q.CheckSignature()
	}
	if err != nil {
		return nil, fmt.Errorf("the request for a certificate is not valid: %w", err)
	}
	return a.sign(q.PublicKey, template)
}

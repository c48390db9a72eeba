package server

import (
	"bytes"
	"context"
	"net/netip"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/solovip/solovip/witness"
)

// Corner is the part of the store that belongs to one cluster. With TLS only the cluster's nodes can read and
// write there.
type Corner struct {
	Cluster string // name of the cluster block
	Prefix  string // of all its keys, with a slash at the end
	Nodes   []Node
}

// Node is a node as the cluster block lists it.
type Node struct {
	Name string
	Addr netip.Addr
}

// access says which certificate gives access to which corners. It is never changed, only replaced.
type access struct {
	byName map[string][]right // by the common name of the certificate
	byAddr map[netip.Addr][]right
}

// right is one meaning of a common name: a node at an address, and the corner that it can access.
type right struct {
	name   string
	addr   netip.Addr
	corner *Corner
}

func newAccess(corners []Corner) *access {
	a := &access{byName: map[string][]right{}, byAddr: map[netip.Addr][]right{}}
	for i := range corners {
		c := &corners[i]
		for _, n := range c.Nodes {
			r := right{n.Name, n.Addr, c}
			a.byAddr[n.Addr] = append(a.byAddr[n.Addr], r)
			for _, name := range witness.CommonNames(n.Name, c.Cluster) {
				a.byName[name] = append(a.byName[name], r)
			}
		}
	}
	return a
}

// open returns the corners that a certificate with the given common name can access from an address. If only
// one cluster has a node of that name, the address does not matter. If several clusters have one, the address
// says which node it is.
func (a *access) open(name string, from netip.Addr) []*Corner {
	rights := a.byName[name]
	several := false
	for _, r := range rights {
		several = several || r.corner != rights[0].corner
	}
	var open []*Corner
	for _, r := range rights {
		if !several || r.addr == from {
			open = append(open, r.corner)
		}
	}
	return open
}

// covers reports whether a range of keys, given as in etcd's requests, is inside the corner.
func (c *Corner) covers(key, end []byte) bool {
	if !bytes.HasPrefix(key, []byte(c.Prefix)) {
		return false
	}
	// An end that is a single zero byte means all keys from key on.
	return len(end) == 0 || end[0] != 0 && bytes.Compare(end, []byte(clientv3.GetPrefixRangeEnd(c.Prefix))) <= 0
}

// keys calls f for each range of keys that a request reads or writes, until f returns false. It reports whether
// f always returned true. It returns false for kinds of requests that no node makes.
func keys(req any, f func(key, end []byte) bool) bool {
	switch r := req.(type) {
	case *pb.RangeRequest:
		return f(r.Key, r.RangeEnd)
	case *pb.PutRequest:
		return f(r.Key, nil)
	case *pb.DeleteRangeRequest:
		return f(r.Key, r.RangeEnd)
	case *pb.WatchCreateRequest:
		return f(r.Key, r.RangeEnd)
	case *pb.TxnRequest:
		for _, c := range r.Compare {
			if !f(c.Key, c.RangeEnd) {
				return false
			}
		}
		for _, ops := range [][]*pb.RequestOp{r.Success, r.Failure} {
			for _, op := range ops {
				if !keys(operation(op), f) {
					return false
				}
			}
		}
		return true
	}
	return false
}

// operation returns the request inside one operation of a transaction.
func operation(op *pb.RequestOp) any {
	switch r := op.GetRequest().(type) {
	case *pb.RequestOp_RequestRange:
		return r.RequestRange
	case *pb.RequestOp_RequestPut:
		return r.RequestPut
	case *pb.RequestOp_RequestDeleteRange:
		return r.RequestDeleteRange
	case *pb.RequestOp_RequestTxn:
		return r.RequestTxn
	}
	return nil
}

// who returns the common name in the caller's certificate, and the caller's address.
func who(ctx context.Context) (name string, from netip.Addr) {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return "", netip.Addr{}
	}
	if info, ok := p.AuthInfo.(credentials.TLSInfo); ok && len(info.State.VerifiedChains) > 0 {
		name = info.State.VerifiedChains[0][0].Subject.CommonName
	}
	if a, err := netip.ParseAddrPort(p.Addr.String()); err == nil {
		from = a.Addr().Unmap()
	}
	return name, from
}

// check returns an error unless the caller has access to everything in the request.
func (s *Server) check(ctx context.Context, method string, req any) error {
	name, from := who(ctx)
	open := s.open(name, from)
	refused := method
	if keys(req, func(key, end []byte) bool {
		refused = firstParts(string(key))
		return slices.ContainsFunc(open, func(c *Corner) bool { return c.covers(key, end) })
	}) {
		return nil
	}
	s.door.note("certificates refused: they do not belong to a node of the requested cluster", from, "CN="+name+" asked for "+refused)
	return status.Errorf(codes.PermissionDenied, "permission denied: the certificate CN=%s, presented from %v, "+
		"does not grant access to %s", name, from, refused)
}

// firstParts returns the part of a key that names the cluster: /solovip/NAME.
func firstParts(key string) string {
	parts := strings.SplitN(key, "/", 4)
	return strings.Join(parts[:min(len(parts), 3)], "/")
}

// usersAside rejects requests that manage users. On an etcd of one's own they are useful; here they would lock
// out the nodes.
func usersAside(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	if strings.HasPrefix(info.FullMethod, "/"+pb.Auth_ServiceDesc.ServiceName+"/") {
		return nil, status.Error(codes.FailedPrecondition, "this etcd is a solovip witness, which has no etcd users: it identifies "+
			"the nodes by the cluster blocks in its configuration")
	}
	return next(ctx, req)
}

// checkCall is check for calls with one request and one answer.
func (s *Server) checkCall(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	if err := s.check(ctx, info.FullMethod, req); err != nil {
		return nil, err
	}
	return next(ctx, req)
}

// checkStream is check for each request of a stream. Nodes only need streams for watching.
func (s *Server) checkStream(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	if info.FullMethod != pb.Watch_Watch_FullMethodName {
		return s.check(stream.Context(), info.FullMethod, nil)
	}
	return next(srv, checkedStream{stream, s})
}

// checkedStream is a stream of watch requests.
type checkedStream struct {
	grpc.ServerStream
	s *Server
}

// RecvMsg implements grpc.ServerStream.
func (c checkedStream) RecvMsg(m any) error {
	if err := c.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	if r, ok := m.(*pb.WatchRequest); ok && r.GetCreateRequest() != nil {
		return c.s.check(c.Context(), pb.Watch_Watch_FullMethodName, r.GetCreateRequest())
	}
	return nil
}

package server

import (
	"context"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3rpc"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/urgent"
)

const (
	// pingEvery and pingTimeout detect a node that has vanished without closing its connection and its watch.
	pingEvery, pingTimeout = 10 * time.Second, 5 * time.Second
	// pingsApart is the shortest time between two pings from a client. A client that pings more often is
	// disconnected.
	pingsApart = 5 * time.Second
	// window is that of flow control. Unless it is fixed, gRPC measures the path by a ping after each request.
	window = 1 << 20
)

// front accepts the clients. It is ours and not etcd's, so that our limits apply before a stranger reaches etcd.
type front struct {
	listeners []net.Listener // in the order of Server.urls
	grpc      []*grpc.Server
	ended     sync.WaitGroup
}

// listen opens the listeners. It tries again while an address is missing on this host or in use. If ctx ends
// before, it returns nil and no error.
func (s *Server) listen(ctx context.Context) (*front, error) {
	f := &front{}
	config := urgent.ListenConfig(urgent.Control(urgent.Routed)) // it cannot know who will connect
	for _, u := range s.urls {
		for told := ""; ; {
			l, err := config.Listen(ctx, "tcp", u.Host)
			if err == nil {
				f.listeners = append(f.listeners, listener{l, s.door})
				break
			}
			if ctx.Err() != nil {
				f.stop()
				return nil, nil //nolint:nilerr // the caller has ended ctx
			}
			if !errors.Is(err, syscall.EADDRNOTAVAIL) && !errors.Is(err, syscall.EADDRINUSE) {
				f.stop()
				return nil, err
			}
			if err.Error() != told {
				told = err.Error()
				s.log.WarnContext(ctx, "witness cannot listen yet; retrying until the address exists on this host and the port is free",
					"err", err, "retry", bindRetry)
			}
			wait.Pause(ctx, bindRetry)
		}
	}
	return f, nil
}

// serve starts to answer requests. Its errors are about certificates.
func (f *front) serve(s *Server, e *embed.Etcd) error {
	for i, l := range f.listeners {
		opts := []grpc.ServerOption{
			grpc.ConnectionTimeout(handshakeLimit),
			grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: pingsApart}),
			grpc.KeepaliveParams(keepalive.ServerParameters{Time: pingEvery, Timeout: pingTimeout}),
			grpc.StaticStreamWindowSize(window), grpc.StaticConnWindowSize(window),
			grpc.ChainUnaryInterceptor(usersAside),
		}
		if s.urls[i].Scheme == "https" {
			files := transport.TLSInfo{CertFile: s.cfg.CertFile, KeyFile: s.cfg.KeyFile, TrustedCAFile: s.cfg.CAFile, ClientCertAuth: true}
			config, err := files.ServerConfig()
			if err != nil {
				return err
			}
			opts = append(opts, grpc.Creds(proof{credentials.NewTLS(config), s}),
				grpc.ChainUnaryInterceptor(s.checkCall), grpc.ChainStreamInterceptor(s.checkStream))
		}
		g := v3rpc.Server(e.Server, nil, nil, opts...)
		f.grpc = append(f.grpc, g)
		f.ended.Go(func() {
			if err := g.Serve(l); err != nil && !errors.Is(err, grpc.ErrServerStopped) {
				s.end(err)
			}
		})
	}
	return nil
}

// stop closes all connections without waiting for the clients.
func (f *front) stop() {
	for _, l := range f.listeners {
		_ = l.Close() // it may be closed already
	}
	for _, g := range f.grpc {
		g.Stop()
	}
	f.ended.Wait()
}

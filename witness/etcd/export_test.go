package etcd

import "net"

// WithResolver returns a Config that asks r for names.
func (c Config) WithResolver(r *net.Resolver) Config {
	c.resolver = r
	return c
}

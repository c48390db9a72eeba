// Package probe makes single attempts of checks: it connects, sends a request and evaluates the answer. Package checks
// decides when attempts are made, how many have to fail, and what a failure means for a server.
//
// The package does not follow redirects, does not reuse connections, and runs no shell. It
// does not trust the answers: they are limited in size, and in time by the context. If an
// attempt is not possible, for example because a certificate cannot be read or an interface
// does not exist, it fails with the reason, and the next attempt tries again.
//
// Start reading at [New], which returns the probers for checkers that make attempts, and at [NewWatcher], for
// checkers that report changes by themselves:
//
//	p, err := probe.New(checker)
//	...
//	ctx, cancel := context.WithTimeout(ctx, probe.Limit(checker))
//	defer cancel()
//	outcome := p.Probe(ctx)
//
// The two most common checks need no goroutine: see [Poller].
package probe

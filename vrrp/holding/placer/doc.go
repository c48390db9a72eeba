// Package placer keeps the addresses of claims on this host as they are wanted.
//
// The holder of a claim calls Hold repeatedly, each time with the lifetime that its permission allows; Drop removes
// the addresses. In between, the Placer looks at the kernel only after a reload, or when Changed reports that
// others have changed something on the host's interfaces. It knows which addresses of the configuration are the
// host's own, and never adds or removes those.
//
// The package does not decide who may hold a claim. Start at Placer.
package placer

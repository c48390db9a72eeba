// Package loader reads a node's configuration in the background, so that the daemon's loop never waits for a file. It does so at the start,
// for a reload, and before a live upgrade, and decides whether the running node can use the result. It also previews reloads, and watches
// for edits that have not been loaded.
//
// In a "live upgrade", this process exits and leaves its VIPs and services in place, and its "successor", which runs the newly installed
// program, adopts them. A "finding" is an error or a warning about the configuration.
//
// A claim is a resource group: VIPs and services that move together. Start reading at [Loader.First] for the start, at [Loader.Ask] for a
// reload, and at [Loader.TrySuccessors] for a live upgrade.
package loader

// Package settings turns a configuration into what a node and its daemon need: a node.Config, and the socket,
// addresses, guarded services and scripts of each instance and claim.
//
// A claim is a resource group: VIPs and services that move together.
//
// `config check`, the start and each reload all use it, so they accept the same files. It opens nothing and reads no
// clock. Start reading at [New], then [Settings.Check].
package settings

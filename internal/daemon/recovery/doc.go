// Package recovery removes or adopts what the previous run of the daemon has left on this host.
//
// A run that died leaves addresses, routes and guarded services, which have to go before its claims can be released. A run that is replaced
// by a live upgrade leaves them on purpose, and its successor adopts them. Package restart decides what is which.
package recovery

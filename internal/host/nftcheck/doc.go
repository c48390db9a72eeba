// Package nftcheck finds out whether this kernel accepts nftables tables, without making them.
//
// A trial is a transaction whose last command fails on purpose. The kernel builds everything before it, loads the modules that
// this needs, and then takes all of it back. So no packet is affected, and nothing is left even if the process is killed.
//
// It does not show that the rules do what they should: package selftest does that for the gate.
//
// Start reading at [Run].
package nftcheck

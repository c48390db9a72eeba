// Package cable gives tests their own hosts: network namespaces that are joined by a cable.
//
// No program imports it. Start at Pair.
package cable

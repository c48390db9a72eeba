// Package neighbour talks to the other stations on the links. It announces addresses, asks who has them, listens for address conflicts,
// and pings the reference address.
package neighbour

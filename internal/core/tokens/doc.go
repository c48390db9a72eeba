// Package tokens tracks the fencing tokens of each claim. A claim is a group of VIPs and services that move together, and a token is a
// number that grows with each new holding of it. For example, n1 holds with token 7 when its virtual machine is paused, and n2 takes
// over with token 8. When n1 wakes up, its clock has stood still and its permission looks valid, but the higher token shows that it has
// been replaced.
//
// Its rule is S10 of docs/internals/safety.md: each new holding has a token above all that its node has heard of, and the token is on disk
// before anything takes effect. Storage can then refuse a former holder, and of two holders the one with the lower token releases.
//
// A token goes through these states. A [Record] has the highest one in each:
//
//	reserved --------------> held ----------------> spent
//	a node has asked for     a node holds with it   this node's holding has ended
//	votes with it
//
//	known --BeginWrite--> writing --Written--> stored
//	  ^                      |
//	  +-----WriteFailed------+
//
// The stop times of a claim's guarded services (S8) travel with its token, so they are kept here, too.
//
// The package is pure. Start reading at [Record].
package tokens

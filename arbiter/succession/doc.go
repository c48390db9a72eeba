// Package succession has the record of who last ran a guarded service, and says whom that record keeps out.
//
// Tokens count holdings, and a holder may never start its service. So the record is a thing of its own. Each member keeps the newest
// one that it has heard of. Package permission spreads it, and package node acts on it. Rule S26 of docs/internals/safety.md is the
// argument.
package succession

// Package backoff says for how long a node leaves a claim alone after it has failed to serve it.
//
// Each wait grows with the failures. Which one counts depends on what the other nodes offer:
//
//	failure --- retry ------- turn ------------ stay out --- failback --->
//	   |          |             |                   |            |
//	   always     while another node has or would   while another node     it asks no holder
//	              take the claim, and fails too     serves                 for the claim
//
// So a claim that nobody else takes is without a holder only until the next retry. No wait gives or ends a permission.
//
// The package is pure. Start reading at [State].
package backoff

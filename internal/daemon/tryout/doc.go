// Package tryout finds out what a reload would do to this node and its clients. It asks the host about what the next configuration
// names, and runs each new health check once. It changes nothing, so it runs no vrrp_script: many of those restart a service.
//
// Only what is new counts, so a fault that is there already blocks no reload. The sentences travel to other nodes: they quote no
// argument and no output of a command. Start reading at [Change.Try].
package tryout

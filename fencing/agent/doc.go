// Package agent runs fence agents: programs that switch a node off, such as those of ClusterLabs. An agent
// reads key=value lines from its standard input, one of which is action=off for example, and reports the
// result by its exit status.
//
//	action=off, reboot, on   exit status 0: done
//	action=status            0: the node is on; 2: it is off; any other: unknown
//	action=monitor           0: the device can be asked
//	action=metadata          an XML description of the agent on standard output
//
// Only a status of off proves that a node is off; the success of action=off does not. Broken programs exit with 2
// as well. So a 2 counts with the line "Status: OFF", or else after action=off has succeeded and if the agent
// reports no error.
//
// Each call runs in a process group of its own with a timeout, and the whole group is killed at the end.
// Output is limited in size and only ever used as text.
//
// The package does not decide whether a node is switched off: package node does. Agents run
// as the daemon's user. Parameters, which may include passwords, are passed on standard
// input, never as arguments, which every user could read.
//
// Start reading at Agent.Off.
package agent

// Package runlogs keeps the logs of a run of the lab, whose own files end with its stage or its virtual machine.
//
// The lab and its tests decide which runs have failed. Nothing removes what is saved. Start reading at [Save].
package runlogs

// Package runstate keeps the files in the run directory that tell the next run of the daemon what this one may have left on the host.
package runstate

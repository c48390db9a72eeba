// Package track follows the scripts, files, processes, BFD sessions and static items that instances track, and posts their values.
package track

// Package dump writes the state of a node's instances in the format of keepalived's dump files, which exporters of
// metrics read.
//
// The files have keepalived's names and order, and those fields that such exporters use and solovip knows. They have no
// passwords. Programs that read the files of keepalived 2.2.7 can read these. Start reading at [Node].
package dump

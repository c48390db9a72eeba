// Package shellword writes names into the commands that solovip suggests, so that they work when they are typed, and stay text.
//
// It runs nothing. Start reading at [Quote].
package shellword

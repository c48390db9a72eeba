// Package repeats keeps what comes again and again from filling the log: a stranger who is refused each second, or a program
// that keeps undoing what solovip does. The first line is logged at once, and the further ones are summed up:
//
//	level=WARN msg="a host was refused" host=10.0.0.7 err="wrong token"
//	level=WARN msg="a host was refused" host=10.0.0.7 err="wrong token" again="599 more times in the last 10 minutes"
//
// It is not for changes of state: each of those is a line of its own. Start at New.
package repeats

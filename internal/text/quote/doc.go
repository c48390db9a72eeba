// Package quote fits text that was worded elsewhere into a sentence for another reader.
//
// A member sends its problems and reasons as a code and a finished sentence, without the names and values from which the sentence was made.
// An older release's history and a program's output are finished text too. To fit such text into another sentence, for example to replace
// "this node" by a name, code has to inspect the words, and only this package should do that. Its results are only for display. No verdict,
// kind of problem, exit code or move may depend on them, because a rewording would then change the behaviour. TestWordingDecidesNothing in
// lab/sim checks that.
//
// The package is pure. Start reading at [Named].
package quote

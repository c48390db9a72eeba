// Package quote fits text that was worded elsewhere into a sentence for another reader.
//
// A report of another member has the code of a problem or a reason, and its finished words. It lacks the parts that the words were
// made of, and so do an older release's history and a program's output. Quoting them takes a look at the words, and this package is the
// place for that. Each function returns text for people. No verdict, kind of problem, exit code or move may depend on it:
// TestWordingDecidesNothing in lab/sim checks that.
//
// The package is pure. Start reading at [Named].
package quote

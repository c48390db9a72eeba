// Package nearest finds the word that a mistyped one was probably meant to be, for the remedy in an error message.
//
// If no word is close enough, it returns none, because a wrong hint is worse than no hint. The package is pure.
//
// Start at Word: Word("prioirty", keywords) is "priority".
package nearest

package wording

// This file has the catalog of the sentences that a node logs or shows. The other files of the package register each sentence under a code,
// and get a constructor for its Phrase. The values that are filled into a sentence, such as a node's name, are its "subjects". Tests
// compare the codes, so a sentence can be reworded without changing them.

// Entry is a sentence of the catalog.
type Entry struct {
	Code     string // stays when the sentence is reworded
	Format   string // for package fmt
	Subjects int

	sample [4]any // zero values of the subjects, with which a test tries Format
}

// Catalog has all entries. The traces of package node's tests show their codes in place of their words.
var Catalog []*Entry //nolint:gochecknoglobals // a table

func enter(code, format string, sample ...any) *Entry {
	e := &Entry{Code: code, Format: format, Subjects: len(sample)}
	copy(e.sample[:], sample)
	Catalog = append(Catalog, e)
	return e
}

// plain registers a sentence that has no subjects, and returns its Phrase.
func plain(code, text string) Phrase { return Phrase{entry: enter(code, text)} }

// with1 registers a sentence with one subject, and returns its constructor, through which the compiler checks the number and the types of
// the arguments. Subjects must be comparable, so that phrases can be compared with ==.
func with1[A comparable](code, format string) func(A) Phrase {
	e := enter(code, format, *new(A))
	return func(a A) Phrase { return Phrase{e, [4]any{a}} }
}

// with2 is with1 for two subjects.
func with2[A, B comparable](code, format string) func(A, B) Phrase {
	e := enter(code, format, *new(A), *new(B))
	return func(a A, b B) Phrase { return Phrase{e, [4]any{a, b}} }
}

// with3 is with1 for three subjects.
func with3[A, B, C comparable](code, format string) func(A, B, C) Phrase {
	e := enter(code, format, *new(A), *new(B), *new(C))
	return func(a A, b B, c C) Phrase { return Phrase{e, [4]any{a, b, c}} }
}

// with4 is with1 for four subjects.
func with4[A, B, C, D comparable](code, format string) func(A, B, C, D) Phrase {
	e := enter(code, format, *new(A), *new(B), *new(C), *new(D))
	return func(a A, b B, c C, d D) Phrase { return Phrase{e, [4]any{a, b, c, d}} }
}

package diagnose

// Edit is a change of the configuration's files that the node has not loaded. The zero Edit is none.
type Edit struct {
	File  string // one of the files that differ
	Error string // the first one that a start would find; empty: none
	Fatal bool   // the node would take no part. Otherwise it would go on without what is broken
	Harm  string // if there is no error: what clients would lose after a start, were this node the holder; empty: nothing
}

// warnings returns the warning about an edit that a start would accept, although it costs clients their service.
func (e Edit) warnings() (all problems) {
	if e.Harm != "" {
		all.add(editHarms, subject{about: e.File}, e.Harm)
	}
	return all
}

// problems returns the problem of an edit that would harm the next start.
func (e Edit) problems() (all problems) {
	switch {
	case e.Fatal:
		all.add(editRefused, subject{about: e.File}, e.Error)
	case e.Error != "":
		all.add(editBroken, subject{about: e.File}, e.Error)
	}
	return all
}

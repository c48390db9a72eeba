package diagnose

// An operator may edit the configuration and not reload it. The mistake in such an edit would show only at the next restart or reboot,
// perhaps months later. This file reports it in the status now. The texts are in table.go.

// Edit describes a change to the configuration files that the running node has not loaded. The zero Edit means that there is none.
type Edit struct {
	File  string // one of the files that differ
	Error string // the first error that a start would find; empty if there is none
	Fatal bool   // the error would keep the node out entirely; otherwise only the broken part would be skipped
	Harm  string // for a valid edit: what clients would lose if this node loaded it as the holder; may be empty
}

// warnings returns the warning about an edit that a start would accept, although it costs clients their service.
func (e Edit) warnings() (all problems) {
	if e.Harm != "" {
		all.add(editHarms, subject{about: e.File}, e.Harm)
	}
	return all
}

// problems returns a problem if the edit has an error that the next start would run into.
func (e Edit) problems() (all problems) {
	switch {
	case e.Fatal:
		all.add(editRefused, subject{about: e.File}, e.Error)
	case e.Error != "":
		all.add(editBroken, subject{about: e.File}, e.Error)
	}
	return all
}

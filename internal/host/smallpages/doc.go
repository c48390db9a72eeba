// Package smallpages switches transparent huge pages off for the processes of `solovip node`. A Go program touches a little of
// several of them when it starts, and the kernel would take a third of that time to clear them.
//
// The package does this in its init function. It imports little, so that Go initialises it before the libraries that allocate much.
// Scripts and guarded services must not inherit the setting: see [Usual].
package smallpages

// Package format has the version of everything that solovip stores or sends, and the rules by which releases share it.
//
// A JSON object has its version in the field "format". Without that field, and in a JSON array, the version is
// [Unnumbered]. A reader refuses a version that it does not know ([Decode]). A writer keeps the fields that it does not
// know ([Keep]). So a later release may add a field without a new version, if the field stays true while an earlier release
// changes the others. Any other change needs a new version. docs/reference/formats.md lists the formats.
//
// The package opens no file. Start reading at [Version].
package format

package wording

// These fragments are shared by several of the messages for operators. Each is registered under a stable code (see catalog.go). Both and
// Detailed are functions that join two texts.
//
//nolint:gochecknoglobals // a table
var (
	ThisNode    = plain("this-node", "this node")
	AnotherNode = plain("another-node", "another node")
	Both        = with2[string, string]("both", "%s; %s")
	Detailed    = with2[string, string]("detailed", "%s: %s")
)

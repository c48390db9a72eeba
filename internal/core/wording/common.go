package wording

// Parts that several kinds of text share.
//
//nolint:gochecknoglobals // a table
var (
	ThisNode    = plain("this-node", "this node")
	AnotherNode = plain("another-node", "another node")
	Both        = with2[string, string]("both", "%s; %s")
	Detailed    = with2[string, string]("detailed", "%s: %s")
)

// Package stories tests the binary with configurations that people really use: pairs of keepalived.conf files with
// their scripts. Each test follows the steps that the author of the configuration describes, with real daemons in
// network namespaces.
//
// It has only tests, and they need root. A new story uses lab/cluster: start at TestServiceFollowsTheVIP.
package stories

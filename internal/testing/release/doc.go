// Package release gives tests the list of the releases. For the last release it also has the source, the program, and the record of
// what that release offers to other programs.
//
// The file RELEASES at the root of the repository has the list. A release is unpacked from the history and built
// once, into solovip/releases/COMMIT in the user's cache directory. Several processes may ask at the same time.
// That takes git, tar, make, and a clone that has the commit. Without one the error is ErrNoHistory, and a test skips.
//
// # What a release offers
//
// testdata/COMMIT has a file for each kind of thing: commands and flags, exit codes, JSON fields, routes, metrics,
// keywords, and what scripts are given. The tests whose names begin with TestOffers take the same from today's code,
// and fail when something that is recorded is gone or has changed. Additions pass. A record is never edited to make
// a test pass, except to comment out what the changelog announces as removed. The Go API is not recorded: `make api` reads
// it from the release's source.
//
// # To record a release
//
// The commit of a release should have its number, without "~dev", in cmd/solovip/version.go. Check it out, append
// its line to RELEASES, and run as root:
//
//	export SOLOVIP_TESTS=all
//	SOLOVIP_RECORD=1 go test -count=1 -run '^TestOffers' ./...
//	go test -count=1 -run TestStateOfReleases ./lab/stories -freeze
//	SOLOVIP_RECORD=1 go test -count=1 -run TestSimOutageTable ./lab/sim -rewrite
//
// That writes the files that the newest release lacks, and overwrites none. The last command renews the release's figures in the table
// of outages. Remove the rows from lab/sim/testdata/outages-worse.txt before it. Set the version to the next number with
// "~dev". Give the release a heading in CHANGELOG.md and a row in docs/reference/releases.md. Delete the record of the release before it,
// but keep that release's stored state. Raise arbiter.OldestRelease, and the release that the manual's pages on upgrading name.
// Commit all that together.
//
// Start reading at All, and at Offers. Only tests and `make api` import the package.
package release

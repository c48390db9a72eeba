// Command goapi compares the Go API of the working tree with that of the last release. `make api` runs it in the root of the repository.
//
// The API consists of the five packages that docs/reference/go-api.md lists, and of the types from other packages that these expose,
// with their fields, methods, constants and implementations. A name that is gone or has changed fails the comparison, unless the newest
// section of the changelog mentions it in backticks. New names pass.
//
// Start reading at run in main.go.
package main

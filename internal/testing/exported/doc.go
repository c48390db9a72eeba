// Exported prints what other programs can name in the module of the working directory: its public packages, their exported names,
// and the fields and methods of their types. The lines are sorted, and look like ./status.Snapshot.Node.
//
// .ci/apidiff compares the list with that of the newest release. The program does not look at signatures. Start reading at names.
package main

// Package needs skips a test that this host cannot run, and says why. It tries each thing, because being root proves
// nothing in a container.
//
// The runner of `make test` lists the reasons at the end, and fails on them in CI. No program imports the package. Start
// reading at Namespaces.
package needs

// Package port finds ports for tests that have to tell a program on which port to listen, or that need a port where
// nobody listens.
//
// Packages are tested in parallel, so a port that was free a moment ago may be in use now. Therefore the port is
// reserved until the test ends. No program imports the package. Start reading at [Hold].
package port

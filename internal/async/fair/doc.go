// Package fair limits the connections of a server so that one client cannot lock the others out.
//
// A plain limit lets whoever opens idle connections first keep everybody else waiting. Here a new connection is always
// accepted, and the client that has the most connections loses its oldest one.
//
// Start at Limit.
package fair

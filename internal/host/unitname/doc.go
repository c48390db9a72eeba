// Package unitname knows by which unit a host runs solovip: its own, or that of the package solovip-keepalived.
//
// Start reading at [Unit].
package unitname

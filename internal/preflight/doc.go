// Package preflight finds what a configuration needs and this host lacks, for `solovip config check`. It changes nothing.
package preflight

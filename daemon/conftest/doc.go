// Package conftest gives the tests of the daemon's parts their settings and damaged files.
package conftest

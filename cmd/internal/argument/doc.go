// Package argument reads the values that people type on the command line: durations, times, numbers, addresses and names.
//
// Each reader either returns what the person meant, or an error that says why the text was refused and what to write instead.
// All commands use these readers, so a form that works for one flag works for every flag of that kind.
// The package does not read configuration files, which follow keepalived's rules.
package argument

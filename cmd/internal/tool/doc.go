// Package tool runs the outside programs whose answer a command waits for, such as systemctl, nft and `keepalived -t`.
// Every call has a timeout, so that a program that hangs cannot make the command hang too.
//
// It is not for daemons, guarded services or users' scripts, which have limits of their own. Start reading at [Call].
package tool

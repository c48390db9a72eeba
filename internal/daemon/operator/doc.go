// Package operator passes the commands of operators from the control socket to the node, and its answers back.
package operator

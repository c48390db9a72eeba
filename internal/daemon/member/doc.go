// Package member has what the daemons of a node and of a witness share: reading the configuration, the state that survives a
// restart, the mesh with its members and key, the certificate's end, and alerts.
package member

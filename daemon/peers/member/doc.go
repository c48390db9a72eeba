// Package member has the code that the daemons of a node and of a witness share. It reads the configuration files, stores the state that
// has to survive a restart, sets up the mesh with its members and key, watches the certificate's expiry, and sends alerts.
//
// A claim is a resource group: VIPs and services that move together.
package member

// Package joinwait helps to turn a pair of nodes without a witness (mode veto) into a cluster. `solovip join` is run on one node after the
// other, and the node that joins first waits in standby mode, in which it takes no VIP. This package ends that standby mode once the other
// node has joined too.
//
// `solovip join` calls [Mark] to leave a marker file, and the restarted daemon calls [Finish]. If there is no marker, the operator has
// turned standby mode on, and it stays on.
package joinwait

// Package netns plays scenarios on real daemons in network namespaces, and records the effects from outside. It needs
// no root if the kernel allows user namespaces.
//
// Run starts the lab's own binary a second time, as the stage: process 1 of private user, process, mount and network
// namespaces. Everything that a run creates is inside them, so nothing outlives the stage. If the runner is killed, the
// stage's input ends. The stage then exits, and the kernel removes the rest.
//
//	runner ---- job, liveness ---> stage (pid 1, then the player)
//	       <--- marks, result ----   switch: a bridge, one port a host
//	                                  |      |      |      |
//	                                 n1     n2     w1     c1     a network namespace each
//	                               daemons daemons witness oracle
//
// The oracle does not rely on what daemons say. The client asks for the VIP by ARP, UDP and HTTP, the nodes' kernels
// are asked whether they have the VIP, and the guarded service reports when it runs. Package verify turns these
// observations into figures and a verdict.
//
// How some faults are made and seen:
//
//   - The default firewall does what firewalld's default zone does, at the same hook. It accepts answers, loopback, ping, SSH
//     and the service's port, and rejects the rest. Adverts do not get through. The mesh works, because each side asks the
//     other on the same port.
//   - A share of packets is selected by nftables' random numbers, for each packet separately.
//   - The fence agent speaks the protocol of ClusterLabs' agents, and asks the lab to switch a node off.
//   - With use_vmac all nodes answer with the same hardware address, so the lab looks at the port of the switch.
//   - For an IPv6 VIP the client uses neighbour discovery instead of ARP.
//   - Namespaces share the wall clock, so a jump is refused unless the lab has started the kernel itself.
//
// Start at Run, then Stage.
package netns

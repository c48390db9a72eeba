// Package split cuts a real node off from its peers for a given time, so that people can see on their own
// machines how their set-up reacts to a network split.
//
// A Cut consists of nftables rules in solovip's own tables. They drop traffic from and to the addresses in
// certain sets, and the elements of these sets time out in the kernel. So the cut ends by itself when its
// time is over, even if the process that made it is gone. The tables may remain then, but drop nothing;
// End, or the next Apply, removes them.
//
//	Apply                                        the elements time out
//	--|-----------------------------------------------|-------------> time
//	  dropped ........................................ ^ open; here the maker calls End
//
// It refuses a cut without an end, a cut that would end the operator's own SSH session, and a second cut
// while one is in force. It never changes the rules of others, and never drops traffic that this host only
// forwards.
//
// Start at Cut. rules.go has the rules, from which both the kernel's form and the printed text are made.
package split

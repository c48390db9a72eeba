// Package netwatch subscribes to the kernel's notifications about links, addresses, routes and rules: rtnetlink(7). It has the one
// rule for lost notifications: subscribe again, and read the whole state again.
//
// It does not parse messages. Each subscription has its own socket, so the kernel does the filtering and queueing: a flood of
// routes, or a subscriber that blocks, does not delay the news of a link for another one.
//
// Start reading at [Subscription.Follow].
package netwatch

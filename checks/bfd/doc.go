// Package bfd implements the state machine of a BFD session (RFC 5880), which tells whether the path to a
// neighbour carries packets in both directions.
//
// It supports only asynchronous mode, without echo packets and authentication, like keepalived. The package
// opens nothing and reads no clock: a packet or a time goes in, packets to send and changes of the state come
// out, and Deadline says when the session needs the next Tick. Package checks/bfd/speaker has the sockets.
//
// Start reading at Session.
package bfd

// Package pktinfo lets a UDP socket that is bound to all addresses reply from the address that was contacted. By
// default the kernel chooses the source by its routes. On a host with a second or floating address, NATs and firewalls
// then drop the reply.
//
// The package reads and writes the control messages IP_PKTINFO (ip(7)) and IPV6_PKTINFO (RFC 3542 §6). It works on
// Linux only; elsewhere Enable reports false. All functions may be called concurrently.
package pktinfo

// Space is the size of a buffer that holds the control message of one datagram.
const Space = 40

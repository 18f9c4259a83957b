// Package rarp parses RARP frames and decides the replies (RFC 903). A device that knows only its Ethernet
// address asks for its IPv4 address, and the nodes on its link answer from a reservation with rarp: on. There
// is no lease and no expiry, and nothing is committed, because the reservation already is.
//
// Read decide.go first. frame.go has the wire format, and memory.go decides which node answers when a device
// asks again.
//
// The owner of the device's bucket answers first, and nodes without an address on the link are skipped. The
// n-th node answers the n-th unanswered request, if the requests are less than 3 s apart. So an owner that
// cannot receive RARP (no CAP_NET_RAW) delays the first answer by one retry. A node that answered within the
// last second keeps its turn, so a storm of requests does not make further nodes answer.
//
// The time of a device's last request is only in memory and in the debug log, because metric labels never
// name a client.
//
// This package is pure.
package rarp

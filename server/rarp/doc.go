// Package rarp parses RARP frames and decides the replies (RFC 903). A device that knows only its Ethernet
// address asks for its IPv4 address, and the nodes on its link answer from a reservation with rarp: on. There
// is no lease and no expiry, and nothing is committed, because the reservation already is.
//
// Read decide.go first. frame.go has the wire format, and memory.go decides which node answers when a device
// asks again.
//
// This package is pure.
package rarp

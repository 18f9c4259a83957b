// Package answering has what every protocol needs to know about whose turn it is to answer a message, and by
// which way the answer goes.
//
//	turn.go      which nodes answer before this one, and what is on offer to clients
//	handover.go  which clients a busy leader leaves to its followers
//	exchange.go  by which name nodes tell each other of a message
//	kind.go      what kind of message that is
//	glance.go    what a message shows before it is parsed
//	route.go     how a message came, and where its answer goes
//
// This package is pure.
package answering

// Family is a protocol that clients speak.
type Family uint8

// The families. A BOOTP message is one of DHCPv4 without a type.
const (
	DHCPv4 Family = iota
	DHCPv6
	RARP
)

// Kind is the kind of message that an exchange begins with: its type in its protocol. RARP has but one.
type Kind struct {
	Family Family
	Type   uint8
}

// The numbers by which nodes tell each other the kind of a message: a DHCPv4 type is its own number, a DHCPv6
// type has the highest bit beside it, and 255 is RARP.
const (
	numberDHCPv6 = 0x80
	numberRARP   = 0xff
)

// Number returns the number of k between nodes.
func (k Kind) Number() uint8 {
	switch k.Family {
	case DHCPv6:
		return numberDHCPv6 | k.Type
	case RARP:
		return numberRARP
	}
	return k.Type
}

// KindOf returns the kind that has the number n between nodes.
func KindOf(n uint8) Kind {
	switch {
	case n == numberRARP:
		return Kind{Family: RARP}
	case n&numberDHCPv6 != 0:
		return Kind{Family: DHCPv6, Type: n &^ numberDHCPv6}
	}
	return Kind{Type: n}
}

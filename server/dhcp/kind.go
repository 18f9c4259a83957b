package dhcp

// Family is a protocol that clients speak.
type Family uint8

// The families. A BOOTP message is a DHCPv4 message without a type.
const (
	DHCPv4 Family = iota
	DHCPv6
	RARP
)

// Kind is the protocol and type of the message that starts an exchange. RARP has only one kind.
type Kind struct {
	Family Family
	Type   uint8
}

// The encoding of a Kind between nodes: a DHCPv4 type is unchanged, a DHCPv6 type has the highest bit set,
// and 255 is RARP.
const (
	numberDHCPv6 = 0x80
	numberRARP   = 0xff
)

// Number returns the encoding of k that nodes use between each other.
func (k Kind) Number() uint8 {
	switch k.Family {
	case DHCPv6:
		return numberDHCPv6 | k.Type
	case RARP:
		return numberRARP
	}
	return k.Type
}

// KindOf returns the Kind that n encodes. It is the inverse of Number.
func KindOf(n uint8) Kind {
	switch {
	case n == numberRARP:
		return Kind{Family: RARP}
	case n&numberDHCPv6 != 0:
		return Kind{Family: DHCPv6, Type: n &^ numberDHCPv6}
	}
	return Kind{Type: n}
}

// Package ddns builds the dynamic updates (RFC 2136) that add a client's name to a DNS zone and remove
// it again. It decides which message comes next and what the message contains.
//
// Several DHCP servers and administrators may write to one zone. Prerequisites in the messages keep them from
// taking each other's names (RFC 4703), and a DHCID record identifies the owner of a name (RFC 4701). Read
// course.go first. server/dns/ddns/ddnsclient sends the messages, and server/dns/ddns/writer schedules them.
//
// This package is pure.
package ddns

import (
	"net/netip"
	"slices"
	"strings"
)

// Type is the type of a DNS record.
type Type uint16

// The record types that updates use.
const (
	TypeA     Type = 1
	TypeNS    Type = 2
	TypeCNAME Type = 5
	TypePTR   Type = 12
	TypeAAAA  Type = 28
	TypeDHCID Type = 49
	TypeAny   Type = 255
)

// Class is the class of a record. In an update it encodes the record's role.
type Class uint16

// The classes. In a prerequisite (RFC 2136 §2.4), ClassIN requires exactly these records, ClassAny at least
// one record, and ClassNone no record. In a change (§2.5), ClassIN adds the record, ClassNone removes it, and
// ClassAny removes all records of its name and type.
const (
	ClassIN   Class = 1
	ClassNone Class = 254
	ClassAny  Class = 255
)

// RR is a record in an update.
type RR struct {
	Name  string // without a trailing dot
	Type  Type
	Class Class
	TTL   uint32
	Data  string // in wire format
}

// Message is an update of one zone. The server applies all Changes if all Needs (prerequisites) hold, and
// nothing otherwise.
type Message struct{ Needs, Changes []RR }

// Join appends o to m, so that the server applies both or neither.
func (m *Message) Join(o Message) {
	m.Needs = append(m.Needs, o.Needs...)
	m.Changes = append(m.Changes, o.Changes...)
}

// lenMax is the maximum length of the records in a message. The rest of its 65,535 octets (RFC 1035 §4.2.2)
// is for the header, the zone and the signature.
const lenMax = 63_000

// Fits reports whether m fits into a DNS message without name compression.
func (m *Message) Fits() bool {
	const fixed = 2 + 10 // the first and the last length octet of the name; type, class, TTL and length
	n := 0
	for _, r := range slices.Concat(m.Needs, m.Changes) {
		n += len(r.Name) + fixed + len(r.Data)
	}
	return n <= lenMax
}

// typeOf returns the type of the address record for a.
func typeOf(a netip.Addr) Type {
	if a.Is4() {
		return TypeA
	}
	return TypeAAAA
}

// wire returns a name in wire format (RFC 1035 §3.1), in lower case.
func wire(name string) string {
	var b strings.Builder
	for label := range strings.SplitSeq(strings.ToLower(name), ".") {
		if label != "" {
			b.WriteByte(byte(len(label)))
			b.WriteString(label)
		}
	}
	b.WriteByte(0)
	return b.String()
}

package standing

import (
	"slices"

	"port67/storage/lease"
)

// The hardware type of Ethernet, which also begins the usual client identifier, and the length of its
// addresses (RFC 2132 §9.14).
const ethernet, cardLen = 1, 6

// First returns the grantees of a reservation whose device has no lease yet: its first client identifier on
// its first card or, if it lists no client identifier, that card itself.
func First(hardware, clientIDs [][]byte) []lease.Machine {
	var card []byte
	if len(hardware) > 0 {
		card = hardware[0]
	}
	switch {
	case len(clientIDs) > 0:
		return []lease.Machine{{Client: lease.ClientIDKey(clientIDs[0]), CHAddr: string(card)}}
	case card == nil:
		return nil
	}
	return []lease.Machine{
		{Client: lease.ClientIDKey(append([]byte{ethernet}, card...)), CHAddr: string(card)},
		{Client: lease.HardwareKey(ethernet, card), CHAddr: string(card)},
	}
}

// CardIn returns the Ethernet address in k if k consists of nothing else, and otherwise "". Such a client has
// sent no identifier, or the usual one.
func CardIn(k lease.Key) string {
	if id := k.Identifier(); len(id) == 1+cardLen && id[0] == ethernet {
		return string(id[1:])
	}
	return ""
}

// Holder returns the latest grantee, or the zero Machine if there is none.
func (p Promise) Holder() lease.Machine {
	if len(p.Grantees) == 0 {
		return lease.Machine{}
	}
	return p.Grantees[0]
}

// Grants reports whether m is a grantee of p, or is boot firmware that identifies itself only by the card of
// a grantee. A grantee whose card is unknown may use any card.
func (p Promise) Grants(m lease.Machine, firmware bool) bool {
	boots := firmware && m.CHAddr != "" && CardIn(m.Client) == m.CHAddr
	return slices.ContainsFunc(p.Grantees, func(g lease.Machine) bool {
		return g.Client == m.Client && g.CHAddr == "" || g.CHAddr == m.CHAddr && (g.Client == m.Client || boots)
	})
}

// Common returns what both p and a later state's promise allow, and false if that is nothing.
func (p Promise) Common(later Promise) (Promise, bool) {
	later.Grantees = slices.DeleteFunc(slices.Clone(later.Grantees), func(m lease.Machine) bool {
		return !p.Grants(m, false)
	})
	return later, p.Lease == later.Lease && slices.Equal(p.Device, later.Device) && len(later.Grantees) > 0
}

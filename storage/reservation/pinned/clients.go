package pinned

import (
	"slices"
	"strings"

	"port67/storage/lease"
	"port67/storage/reservation"
)

// The hardware type of Ethernet, which also begins the usual client identifier, and the length of its
// addresses (RFC 2132 §9.14).
const ethernet, cardLen = 1, 6

// First returns the pinned clients of a reservation whose device has no lease yet: its first card, or the
// client identifier or the GUID that is its only identifier.
func First(hardware, clientIDs, duids [][]byte) []lease.Machine {
	if len(hardware) == 1 && len(hardware[0]) == lease.GUIDLen && len(clientIDs)+len(duids) == 0 {
		return []lease.Machine{{Client: lease.GUIDKey(string(hardware[0]))}}
	}
	card := slices.IndexFunc(hardware, func(hw []byte) bool { return len(hw) != lease.GUIDLen })
	switch {
	case len(clientIDs) == 1 && len(hardware)+len(duids) == 0:
		return []lease.Machine{{Client: lease.ClientIDKey(clientIDs[0])}}
	case card < 0:
		return nil
	}
	usual, bare := OfCard(string(hardware[card]))
	return []lease.Machine{usual, bare}
}

// OfCard returns the identities of an Ethernet card with the usual client identifier, and without any.
func OfCard(card string) (usual, bare lease.Machine) {
	return lease.Machine{Client: lease.ClientIDKey(append([]byte{ethernet}, card...)), CHAddr: card},
		lease.Machine{Client: lease.HardwareKey(ethernet, []byte(card)), CHAddr: card}
}

// CardIn returns the Ethernet address in k if k consists of nothing else, and otherwise "". Such a client has
// sent no identifier, or the usual one.
func CardIn(k lease.Key) string {
	if id := k.Identifier(); len(id) == 1+cardLen && id[0] == ethernet {
		return string(id[1:])
	}
	return ""
}

// Holder returns the latest pinned client, or the zero Machine if there is none.
func (p Address) Holder() lease.Machine {
	if len(p.Clients) == 0 {
		return lease.Machine{}
	}
	return p.Clients[0]
}

// Showing returns the client that shows only one identity of a reservation. It returns false for a DUID,
// because a client adds an IAID to that.
func Showing(identity string) (lease.Machine, bool) {
	if card, ok := strings.CutPrefix(identity, reservation.HardwareIdentity("")); ok {
		_, bare := OfCard(card)
		return bare, true
	}
	id, ok := strings.CutPrefix(identity, reservation.ClientIDIdentity(""))
	return lease.Machine{Client: lease.ClientIDKey([]byte(id))}, ok
}

// Anchors returns the clients whose loss to another reservation ends p: its holder, and each card and client
// identifier of its reservation. A node may serve any of the latter as a first pinned client or as boot
// firmware.
func (p Address) Anchors() []lease.Machine {
	out := slices.Clone(p.Clients[:min(1, len(p.Clients))])
	for _, id := range p.Device {
		if m, ok := Showing(id); ok {
			out = append(out, m)
		}
	}
	return out
}

// Lists reports whether the reservation of p has any of these identities.
func (p Address) Lists(identities []string) bool {
	return slices.ContainsFunc(p.Device, func(id string) bool { return slices.Contains(identities, id) })
}

// CardsDiffer reports whether two hardware addresses are both known, and are not equal.
func CardsDiffer(a, b string) bool { return a != b && a != "" && b != "" }

// SameMachine reports whether a and b are one identity. It depends on no setting, so it is also right in an
// outdated copy of the state. An unknown hardware address matches any other. varies means that the machine
// omits its identifier at times (design/clients.md#outdated-settings).
func SameMachine(a, b lease.Machine, varies bool) bool {
	if a.Client == b.Client {
		return !CardsDiffer(a.CHAddr, b.CHAddr)
	}
	return varies && a.CHAddr == b.CHAddr && a.Client.IsHardware() != b.Client.IsHardware()
}

// Grants reports whether m is a pinned client of p, or is boot firmware that identifies itself only by the
// card of a pinned client. If the card of a pinned client is known, m must show a card, because a card can
// select a reservation.
func (p Address) Grants(m lease.Machine, firmware bool) bool {
	boots := firmware && m.CHAddr != "" && CardIn(m.Client) == m.CHAddr
	return slices.ContainsFunc(p.Clients, func(g lease.Machine) bool {
		hidesCard := m.CHAddr == "" && g.CHAddr != ""
		return SameMachine(g, m, false) && !hidesCard || boots && g.CHAddr == m.CHAddr
	})
}

// Common returns what both p and a later state's pin allow, and false if that is nothing.
func (p Address) Common(later Address) (Address, bool) {
	later.Clients = slices.DeleteFunc(slices.Clone(later.Clients), func(m lease.Machine) bool {
		return !p.Grants(m, false)
	})
	return later, p.Lease == later.Lease && slices.Equal(p.Device, later.Device) && len(later.Clients) > 0
}

package tap

import (
	"bytes"
	"net/netip"
	"slices"

	"port67/server/dhcp"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// Filter selects the messages that match all of its non-zero fields.
type Filter struct {
	Interface string
	Hardware  []byte     // the client's hardware address
	ClientID  []byte     // option 61, or the DUID
	Address   netip.Addr // an address that the client has, requests, is given, or sends from
}

// match reports whether m passes the filter. It parses as little as possible, because it delays the node.
func (f *Filter) match(m *Message) bool {
	return (f.Interface == "" || f.Interface == m.Interface) &&
		(f.Hardware == nil || f.isCardOf(m)) &&
		(f.ClientID == nil || bytes.Equal(f.ClientID, m.look().Client)) &&
		(!f.Address.IsValid() || f.Address == m.Src.Addr() || f.Address == m.Dst.Addr() || f.named(m))
}

// isCardOf reports whether the client of m has the filter's hardware address or GUID.
func (f *Filter) isCardOf(m *Message) bool {
	if same := bytes.Equal(f.Hardware, m.ClientHardware()); same || len(f.Hardware) != lease.GUIDLen {
		return same
	}
	client := lease.ClientIDKey(m.look().Client)
	if m.six() {
		client = lease.DUIDKey(m.look().Client)
	}
	return lease.GUIDOf(client, "") == string(f.Hardware)
}

// named reports whether a message contains the filter's address.
func (f *Filter) named(m *Message) bool {
	if m.six() {
		q, err := wire6.Parse(m.Payload)
		return err == nil && slices.ContainsFunc(q.IAs, func(ia dhcp6.IA) bool {
			return slices.ContainsFunc(ia.Leases, func(l dhcp6.Lease) bool { return l.Addr == f.Address })
		})
	}
	q, err := wire4.Parse(m.Payload)
	if err != nil {
		if q, err = wire4.ParseReply(m.Payload); err != nil {
			return false
		}
	}
	asked, _ := q.Options.Get(opt4.RequestedAddress)
	return f.Address == q.CIAddr || f.Address == q.YIAddr || bytes.Equal(asked, f.Address.AsSlice())
}

// six reports whether m was carried over IPv6.
func (m *Message) six() bool { return m.Dst.Addr().Is6() }

func (m *Message) look() dhcp.PacketSummary {
	if m.six() {
		return wire6.Look(m.Payload)
	}
	return wire4.Look(m.Payload)
}

// Type returns the name of m's message type as the RFCs spell it.
func (m *Message) Type() string {
	if m.six() {
		return dhcp6.MessageType(m.look().Kind.Type).Word()
	}
	return dhcp4.MessageType(m.look().Kind.Type).Word()
}

// The DUID types that contain a hardware address (RFC 9915 §11), and the length of the header before that
// address.
const (
	duidLLT, duidLLTHeader = 1, 8
	duidLL, duidLLHeader   = 3, 4
)

// ClientHardware returns the client's hardware address as a slice of m, or nothing if it is unknown. For IPv6
// it comes from a relay agent, the frame, or the DUID, which may belong to another interface of the client.
func (m *Message) ClientHardware() []byte {
	if !m.six() {
		return wire4.CHAddr(m.Payload)
	}
	g := m.look()
	switch {
	case len(g.Hardware) > 0:
		return g.Hardware
	case len(m.Hardware) > 0 && !wire6.Relayed(m.Payload):
		return m.Hardware
	case bytes.HasPrefix(g.Client, []byte{0, duidLLT}) && len(g.Client) > duidLLTHeader:
		return g.Client[duidLLTHeader:]
	case bytes.HasPrefix(g.Client, []byte{0, duidLL}) && len(g.Client) > duidLLHeader:
		return g.Client[duidLLHeader:]
	}
	return nil
}

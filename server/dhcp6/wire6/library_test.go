package wire6

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/server/dhcp6"
)

// chance returns n random octets. The tests in this file exchange random messages of clients and relay agents
// with an independent library.

func chance(dice *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(dice.Uint32())
	}
	return b
}

func seconds(dice *rand.Rand) time.Duration { return time.Duration(dice.Uint32()) * time.Second }

// theirs returns a message built by the library, and a description of its content.
func theirs(t *testing.T, dice *rand.Rand) (dhcpv6.DHCPv6, string) {
	t.Helper()
	m, err := dhcpv6.NewMessage(dhcpv6.WithClientID(&dhcpv6.DUIDOpaque{Type: 77, Data: chance(dice, 1+dice.IntN(128))}))
	if err != nil {
		t.Fatal(err)
	}
	m.MessageType = dhcpv6.MessageType(1 + dice.IntN(11))
	said := fmt.Sprintf("%d %x %x", m.MessageType, m.TransactionID[:], m.Options.ClientID().ToBytes())
	for i := range dice.IntN(4) {
		ia := dhcpv6.OptIANA{IaId: [4]byte{0, 0, 0, byte(i)}}
		said += fmt.Sprintf("; na %d", i)
		for range dice.IntN(3) {
			a := &dhcpv6.OptIAAddress{IPv6Addr: chance(dice, 16), PreferredLifetime: seconds(dice), ValidLifetime: seconds(dice)}
			ia.Options.Add(a)
			said += fmt.Sprintf(" %x/0 %v %v", []byte(a.IPv6Addr), a.PreferredLifetime, a.ValidLifetime)
		}
		m.AddOption(&ia)
		pd := dhcpv6.OptIAPD{IaId: [4]byte{0, 0, 0, byte(i)}}
		bits := 1 + dice.IntN(128)
		p := &dhcpv6.OptIAPrefix{
			Prefix:            &net.IPNet{Mask: net.CIDRMask(bits, 128), IP: chance(dice, 16)},
			PreferredLifetime: seconds(dice), ValidLifetime: seconds(dice),
		}
		pd.Options.Add(p)
		m.AddOption(&pd)
		said += fmt.Sprintf("; pd %d %x/%d %v %v", i, []byte(p.Prefix.IP), bits, p.PreferredLifetime, p.ValidLifetime)
	}
	var out dhcpv6.DHCPv6 = m
	for range dice.IntN(5) {
		link, peer, port := chance(dice, 16), chance(dice, 16), chance(dice, dice.IntN(20))
		relay, err := dhcpv6.EncapsulateRelay(out, dhcpv6.MessageTypeRelayForward, link, peer)
		if err != nil {
			t.Fatal(err)
		}
		relay.AddOption(dhcpv6.OptInterfaceID(port))
		out = relay
		said = fmt.Sprintf("%x %x %x > ", link, peer, port) + said
	}
	return out, said
}

// ours describes q in the same format as theirs.
func ours(q *dhcp6.Query) (said string) {
	for i := range q.Relays {
		r := &q.Relays[i]
		port, _ := r.Option(18)
		said += fmt.Sprintf("%x %x %x > ", r.Link.AsSlice(), r.Peer.AsSlice(), port)
	}
	said += fmt.Sprintf("%d %06x %x", q.Type, q.XID, q.ClientID)
	for _, ia := range q.IAs {
		said += fmt.Sprintf("; %s %d", map[dhcp6.Kind]string{dhcp6.IANA: "na", dhcp6.IAPD: "pd"}[ia.Kind], ia.IAID)
		for _, l := range ia.Leases {
			said += fmt.Sprintf(" %x/%d %v %v", l.Addr.AsSlice(), l.Bits, time.Duration(l.Preferred)*time.Second,
				time.Duration(l.Valid)*time.Second)
		}
	}
	return said
}

func TestParse_WhatTheLibraryWrites(t *testing.T) {
	dice := rand.New(rand.NewPCG(67, 6))
	for range 5000 {
		m, want := theirs(t, dice)
		q, err := Parse(m.ToBytes())
		if err != nil || q.Broken > 0 || ours(&q) != want {
			t.Fatalf("%x\nis read as %s (%d broken, %v)\nwant       %s", m.ToBytes(), ours(&q), q.Broken, err, want)
		}
	}
}

func TestEncode_IsWhatTheLibraryReads(t *testing.T) {
	dice := rand.New(rand.NewPCG(67, 7))
	for range 5000 {
		m, _ := theirs(t, dice)
		q, err := Parse(m.ToBytes())
		if err != nil {
			t.Fatal(err)
		}
		reply := dhcp6.Message{
			Type: dhcp6.Reply, XID: q.XID, ClientID: q.ClientID, ServerID: chance(dice, 18), Relays: q.ReplyRelays(new(dhcp6.Scratch)),
			Status: dhcp6.Status{Code: dhcp6.StatusCode(dice.IntN(3)), Text: "some text"},
		}
		for _, ia := range q.IAs {
			reply.IAs = append(reply.IAs, dhcp6.ReplyIA{
				Kind: ia.Kind, IAID: ia.IAID, T1: 1800, T2: 2880, Leases: ia.Leases,
				Status: dhcp6.Status{Code: dhcp6.NoBinding},
			})
		}
		b := Encode(&reply, nil)
		read, err := dhcpv6.FromBytes(b)
		if err != nil {
			t.Fatalf("%x: %v", b, err)
		}
		checkReply(t, &reply, read)
	}
}

// checkReply compares a reply with what the library has read.
func checkReply(t *testing.T, want *dhcp6.Message, read dhcpv6.DHCPv6) {
	t.Helper()
	for _, r := range want.Relays {
		got, ok := read.(*dhcpv6.RelayMessage)
		if !ok || got.HopCount != r.Hops || !got.LinkAddr.Equal(r.Link.AsSlice()) || !got.PeerAddr.Equal(r.Peer.AsSlice()) {
			t.Fatalf("V6-090: %v, want %+v", read, r)
		}
		if port, _ := find(r.Options, 18); !bytes.Equal(got.Options.InterfaceID(), port) {
			t.Fatalf("V6-091: interface-id %x, want %x", got.Options.InterfaceID(), port)
		}
		read = got.Options.RelayMessage()
	}
	m, ok := read.(*dhcpv6.Message)
	if !ok || m.MessageType != dhcpv6.MessageTypeReply || !bytes.Equal(m.Options.ServerID().ToBytes(), want.ServerID) ||
		int(m.Options.Status().StatusCode) != int(want.Status.Code) || m.Options.Status().StatusMessage != want.Status.Text {
		t.Fatalf("%v, want %+v", read, want)
	}
	addresses, prefixes := m.Options.IANA(), m.Options.IAPD()
	for _, ia := range want.IAs {
		var got []netip.Addr
		var status *dhcpv6.OptStatusCode
		if ia.Kind == dhcp6.IANA {
			for _, a := range addresses[0].Options.Addresses() {
				got = append(got, netip.AddrFrom16([16]byte(a.IPv6Addr)))
			}
			status, addresses = addresses[0].Options.Status(), addresses[1:]
		} else {
			for _, p := range prefixes[0].Options.Prefixes() {
				got = append(got, netip.AddrFrom16([16]byte(p.Prefix.IP)))
			}
			status, prefixes = prefixes[0].Options.Status(), prefixes[1:]
		}
		if len(got) != len(ia.Leases) || len(got) > 0 && got[0] != ia.Leases[0].Addr || int(status.StatusCode) != int(ia.Status.Code) {
			t.Fatalf("%v with %v, want %+v", got, status, ia)
		}
	}
}

func find(options []dhcp6.Option, code uint16) ([]byte, bool) {
	for _, o := range options {
		if o.Code == code {
			return o.Data, true
		}
	}
	return nil, false
}

package main

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"port67/test/clients"
)

// machine6 is a DHCPv6 host that requests an address, or a router that also requests a prefix.
type machine6 struct {
	crowd  *crowd6
	way    *clients.Path6
	router bool
	stays  bool // keeps its leases permanently
	dice   *rand.Rand

	number uint32 // part of its DUID
	duid   dhcpv6.DUID
	server dhcpv6.DUID
	t1, t2 time.Duration
	asked  time.Duration // when its latest exchange began
}

// hurry is the longest time until a machine renews. It is short, so that there are many replies to check.
const hurry = 6 * time.Second

// reinstall gives the machine a new identity.
func (m *machine6) reinstall() {
	m.number = m.crowd.next.Add(1)
	// The enterprise number for documentation (RFC 5612).
	id := binary.BigEndian.AppendUint32(nil, m.number)
	m.duid = &dhcpv6.DUIDEN{EnterpriseNumber: 32473, EnterpriseIdentifier: id}
}

// clientOf returns the name of an identity association in the API's notation.
func clientOf(duid dhcpv6.DUID, router bool, iaid [4]byte) string {
	kind := "na"
	if router {
		kind = "pd"
	}
	number := binary.BigEndian.Uint32(iaid[:])
	return fmt.Sprintf("duid:%s/%s:%d", hex.EncodeToString(duid.ToBytes()), kind, number)
}

// clients returns the machine's identity associations: one for an address and, if it is a router, one for a
// prefix.
func (m *machine6) clients() []string {
	out := []string{clientOf(m.duid, false, iaid6)}
	if m.router {
		out = append(out, clientOf(m.duid, true, iaid6))
	}
	return out
}

// iaid6 is the IAID of every identity association. IA_NA 1 and IA_PD 1 are two clients.
var iaid6 = [4]byte{3: 1}

// served reports whether the machine has all its leases.
func (m *machine6) served() bool {
	for _, client := range m.clients() {
		if len(m.crowd.ledger.held(client, m.crowd.now())) == 0 {
			return false
		}
	}
	return true
}

// live runs the machine until ctx ends.
func (m *machine6) live(ctx context.Context) {
	for m.obtain(ctx) && m.keep(ctx) {
	}
}

// obtain requests leases until the machine has all of them. It returns false if ctx has ended.
func (m *machine6) obtain(ctx context.Context) bool {
	for {
		if offer := m.ask(ctx, never6, dhcpv6.MessageTypeSolicit, nil); offer != nil {
			m.server = offer.Options.ServerID()
			offered := map[string][]netip.Prefix{}
			for _, ia := range clients.IAsOf(offer) {
				client := clientOf(m.duid, ia.Router, ia.ID)
				for _, l := range ia.Leases {
					offered[client] = append(offered[client], l.Unit)
				}
			}
			if len(offered) > 0 { // Otherwise it keeps soliciting (RFC 9915 §18.2.9).
				m.take(m.ask(ctx, m.crowd.now()+10*time.Second, dhcpv6.MessageTypeRequest, offered), false)
			}
		}
		if m.served() {
			m.crowd.bound.Add(1)
			return true
		}
		if pass(ctx, time.Second) != nil {
			return false
		}
	}
}

// keep renews the leases, and returns when the machine has to start again. It returns false if ctx has ended.
func (m *machine6) keep(ctx context.Context) bool {
	for m.served() {
		if pass(ctx, min(m.t1, hurry)) != nil {
			return false
		}
		deed := m.dice.IntN(12)
		if m.stays {
			deed = 11
		}
		switch deed {
		case 0:
			return m.leave(ctx, dhcpv6.MessageTypeRelease)
		case 1:
			if !m.router { // A router cannot detect that its prefix is in use.
				return m.leave(ctx, dhcpv6.MessageTypeDecline)
			}
		case 2: // Its power fails, and it forgets its leases.
			m.forget()
			return true
		case 3:
			return m.vanish(ctx)
		case 4:
			m.reboot(ctx)
		case 5: // It may have been moved to another link.
			m.take(m.ask(ctx, m.until(), dhcpv6.MessageTypeRebind, m.has()), true)
		default:
			m.renew(ctx)
		}
	}
	if ctx.Err() == nil {
		m.crowd.ranOut.Add(1)
	}
	return ctx.Err() == nil
}

// renew renews with the machine's server until T2, and then with any server.
func (m *machine6) renew(ctx context.Context) {
	reply := m.ask(ctx, m.crowd.now()+max(time.Second, m.t2-m.t1), dhcpv6.MessageTypeRenew, m.has())
	if reply == nil {
		reply = m.ask(ctx, m.until(), dhcpv6.MessageTypeRebind, m.has())
	}
	m.take(reply, true)
}

// reboot checks whether the machine is still on the same link. A host sends a CONFIRM, which servers need not
// answer, and a router sends a REBIND (RFC 9915 §18.2.12).
func (m *machine6) reboot(ctx context.Context) {
	if m.router {
		m.take(m.ask(ctx, m.until(), dhcpv6.MessageTypeRebind, m.has()), true)
		return
	}
	reply := m.ask(ctx, m.crowd.now()+10*time.Second, dhcpv6.MessageTypeConfirm, m.has())
	if reply == nil {
		return
	}
	if s := reply.Options.Status(); s != nil && s.StatusCode == iana.StatusNotOnLink {
		for _, client := range m.clients() {
			m.crowd.ledger.denied(client, m.crowd.now())
		}
		m.forget()
	}
}

// vanish stays silent until all leases of the machine have expired. Then a new machine replaces it.
func (m *machine6) vanish(ctx context.Context) bool {
	rest := m.until() - m.crowd.now() + time.Duration(m.dice.Int64N(int64(10*time.Second)))
	m.reinstall()
	return pass(ctx, rest) == nil
}

// giveBack releases or declines the machine's leases. The machine stops using them at once, however late the
// message arrives.
func (m *machine6) giveBack(ctx context.Context, kind dhcpv6.MessageType) {
	has := m.has()
	m.forget()
	m.ask(ctx, m.crowd.now()+5*time.Second, kind, has)
}

// leave gives up the machine's leases, and pauses. Sometimes a new machine replaces it.
func (m *machine6) leave(ctx context.Context, kind dhcpv6.MessageType) bool {
	m.giveBack(ctx, kind)
	if m.dice.IntN(2) == 0 {
		m.reinstall()
	}
	return pass(ctx, time.Duration(m.dice.Int64N(int64(5*time.Second)))) == nil
}

func (m *machine6) forget() {
	for _, client := range m.clients() {
		m.crowd.ledger.give(client, m.crowd.now())
	}
}

// has returns the machine's leases, by client.
func (m *machine6) has() map[string][]netip.Prefix {
	out := map[string][]netip.Prefix{}
	for _, client := range m.clients() {
		for _, c := range m.crowd.ledger.held(client, m.crowd.now()) {
			out[client] = append(out[client], c.unit)
		}
	}
	return out
}

// until returns the earliest time at which one of the machine's clients has no lease left.
func (m *machine6) until() time.Duration {
	first := never6
	for _, client := range m.clients() {
		last := time.Duration(0)
		for _, c := range m.crowd.ledger.held(client, m.crowd.now()) {
			last = max(last, c.until)
		}
		first = min(first, last)
	}
	return first
}

// take accepts a REPLY, if there is one. renews means that the machine had asked to keep its leases.
func (m *machine6) take(reply *dhcpv6.Message, renews bool) {
	if reply == nil {
		return
	}
	m.server = reply.Options.ServerID()
	m.t1, m.t2 = hurry, 2*hurry
	for _, ia := range clients.IAsOf(reply) {
		m.crowd.ledger.hear(clientOf(m.duid, ia.Router, ia.ID), ia, m.asked, m.crowd.now(), renews)
		if !ia.Router && ia.T1 > 0 {
			m.t1, m.t2 = ia.T1, ia.T2
		}
	}
}

// message returns a message that names the given addresses and prefixes for each client.
func (m *machine6) message(kind dhcpv6.MessageType, names map[string][]netip.Prefix) *dhcpv6.Message {
	// Random IDs of 24 bits would collide, and a client would get the answer for another client.
	n := m.crowd.lastXID.Add(1)
	xid := dhcpv6.TransactionID{byte(n >> 16), byte(n >> 8), byte(n)}
	out := clients.NewMessage6(kind, xid, m.duid, m.server)
	out.AddOption(clients.OptionIA(false, iaid6, names[clientOf(m.duid, false, iaid6)]...))
	if m.router {
		out.AddOption(clients.OptionIA(true, iaid6, names[clientOf(m.duid, true, iaid6)]...))
	}
	return out
}

// never6 is an unreachable time.
const never6 = time.Duration(1<<63 - 1)

// ask sends a message until it is answered. The retransmission interval starts at a second, and doubles up to
// 8 s. ask returns nil if there is no answer by the time end, or if ctx has ended.
func (m *machine6) ask(ctx context.Context, end time.Duration, kind dhcpv6.MessageType,
	names map[string][]netip.Prefix,
) *dhcpv6.Message {
	out, began := m.message(kind, names), m.crowd.now()
	m.asked = began
	reply := m.crowd.inbox.Ask(ctx, out, func(tries int) time.Duration {
		now := m.crowd.now()
		if now >= end {
			return 0
		}
		out.UpdateOption(dhcpv6.OptElapsedTime(now - began))
		if err := m.way.Send(m.number, out); err != nil {
			m.crowd.unsent.Add(1) // The message is treated as lost.
		}
		return min(time.Second<<min(tries, 3), end-now)
	})
	if reply != nil {
		m.crowd.answered.Add(1)
	}
	return reply
}

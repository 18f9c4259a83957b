package main

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"
)

// machine6 is a host that wants an address by DHCPv6, or a router that wants a prefix for its network, too.
type machine6 struct {
	crowd  *crowd6
	way    *way6
	router bool
	stays  bool // keeps what it has for ever
	dice   *rand.Rand

	number uint32 // stands in its DUID
	duid   dhcpv6.DUID
	server dhcpv6.DUID
	t1, t2 time.Duration
}

// hurry is how long a machine waits at most before it renews, so that there is something to judge.
const hurry = 6 * time.Second

// reinstall makes another client of the machine.
func (m *machine6) reinstall() {
	m.number = m.crowd.next.Add(1)
	// The number that documents use for a vendor (RFC 5612).
	id := binary.BigEndian.AppendUint32(nil, m.number)
	m.duid = &dhcpv6.DUIDEN{EnterpriseNumber: 32473, EnterpriseIdentifier: id}
}

// clientOf is how the API names an identity association.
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

// iaid6 is the number of every identity association. IA_NA 1 and IA_PD 1 are two clients.
var iaid6 = [4]byte{3: 1}

// served says whether the machine has all that it needs.
func (m *machine6) served() bool {
	for _, client := range m.clients() {
		if len(m.crowd.ledger.held(client, m.crowd.now())) == 0 {
			return false
		}
	}
	return true
}

// live is the life of a machine until ctx ends.
func (m *machine6) live(ctx context.Context) {
	for m.obtain(ctx) && m.keep(ctx) {
	}
}

// obtain asks until the machine has all that it needs. It is false if ctx has ended.
func (m *machine6) obtain(ctx context.Context) bool {
	for {
		if offer := m.ask(ctx, never6, dhcpv6.MessageTypeSolicit, nil); offer != nil {
			m.server = offer.Options.ServerID()
			offered := map[string][]netip.Prefix{}
			for _, t := range toldIn(offer, m.duid) {
				for _, l := range t.leases {
					offered[t.client] = append(offered[t.client], l.unit)
				}
			}
			if len(offered) > 0 { // Else it goes on asking (RFC 9915 §18.2.9).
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

// keep renews until the machine does something else, and returns when it is to begin anew. It is false if ctx
// has ended.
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
			if !m.router { // Whose prefix nobody else can be found to use.
				return m.leave(ctx, dhcpv6.MessageTypeDecline)
			}
		case 2: // Its power fails, and it has forgotten all.
			m.forget()
			return true
		case 3:
			return m.vanish(ctx)
		case 4:
			m.reboot(ctx)
		case 5: // It was plugged in somewhere else, for all that it knows.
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

// renew asks the server that the machine knows until T2, and then any.
func (m *machine6) renew(ctx context.Context) {
	reply := m.ask(ctx, m.crowd.now()+max(time.Second, m.t2-m.t1), dhcpv6.MessageTypeRenew, m.has())
	if reply == nil {
		reply = m.ask(ctx, m.until(), dhcpv6.MessageTypeRebind, m.has())
	}
	m.take(reply, true)
}

// reboot asks whether the machine is still where it was: a host by CONFIRM, which nobody need answer, a
// router by REBIND (RFC 9915 §18.2.12).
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

// vanish is silent until all that the machine has is over. Another one comes in its place.
func (m *machine6) vanish(ctx context.Context) bool {
	rest := m.until() - m.crowd.now() + time.Duration(m.dice.Int64N(int64(10*time.Second)))
	m.reinstall()
	return pass(ctx, rest) == nil
}

// giveBack gives back what the machine has, which it does not use from now on, however late the message is.
func (m *machine6) giveBack(ctx context.Context, kind dhcpv6.MessageType) {
	has := m.has()
	m.forget()
	m.ask(ctx, m.crowd.now()+5*time.Second, kind, has)
}

// leave gives back what the machine has, and rests. Perhaps another one comes in its place.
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

// has returns what the machine has, by client.
func (m *machine6) has() map[string][]netip.Prefix {
	out := map[string][]netip.Prefix{}
	for _, client := range m.clients() {
		for _, c := range m.crowd.ledger.held(client, m.crowd.now()) {
			out[client] = append(out[client], c.unit)
		}
	}
	return out
}

// until returns when the first of the machine's clients has nothing any more.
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

// take believes a REPLY, if there is one. renews says that the machine had asked to keep what it has.
func (m *machine6) take(reply *dhcpv6.Message, renews bool) {
	if reply == nil {
		return
	}
	m.server = reply.Options.ServerID()
	for _, t := range toldIn(reply, m.duid) {
		m.crowd.ledger.hear(t, m.crowd.now(), renews)
	}
	m.t1, m.t2 = hurry, 2*hurry
	for _, ia := range reply.Options.IANA() {
		if ia.T1 > 0 {
			m.t1, m.t2 = ia.T1, ia.T2
		}
	}
}

// message returns a message with what it names for each client.
func (m *machine6) message(kind dhcpv6.MessageType, names map[string][]netip.Prefix,
) (*dhcpv6.Message, error) {
	out, err := dhcpv6.NewMessage()
	if err != nil {
		return nil, err
	}
	out.MessageType = kind
	out.AddOption(dhcpv6.OptClientID(m.duid))
	switch kind {
	case dhcpv6.MessageTypeRequest, dhcpv6.MessageTypeRenew, dhcpv6.MessageTypeRelease,
		dhcpv6.MessageTypeDecline:
		out.AddOption(dhcpv6.OptServerID(m.server))
	}
	address := &dhcpv6.OptIANA{IaId: iaid6}
	for _, u := range names[clientOf(m.duid, false, iaid6)] {
		address.Options.Add(&dhcpv6.OptIAAddress{IPv6Addr: u.Addr().AsSlice()})
	}
	out.AddOption(address)
	if m.router {
		prefix := &dhcpv6.OptIAPD{IaId: iaid6}
		for _, u := range names[clientOf(m.duid, true, iaid6)] {
			prefix.Options.Add(&dhcpv6.OptIAPrefix{
				Prefix: &net.IPNet{IP: u.Addr().AsSlice(), Mask: net.CIDRMask(u.Bits(), 128)},
			})
		}
		out.AddOption(prefix)
	}
	return out, nil
}

// never6 is a moment that does not come.
const never6 = time.Duration(1<<63 - 1)

// ask sends a message until it is answered: after a second again, then each time after twice as long, but not
// longer than 8 s. It returns nil if nobody has answered by the moment end, or ctx has ended.
func (m *machine6) ask(ctx context.Context, end time.Duration, kind dhcpv6.MessageType,
	names map[string][]netip.Prefix,
) *dhcpv6.Message {
	out, err := m.message(kind, names)
	if err != nil {
		m.crowd.say("DHCPv6: %v", err)
		return nil
	}
	answer, forget := m.crowd.await(out)
	defer forget()
	began := m.crowd.now()
	for wait := time.Second; ctx.Err() == nil && m.crowd.now() < end; wait = min(2*wait, 8*time.Second) {
		out.UpdateOption(dhcpv6.OptElapsedTime(m.crowd.now() - began))
		if err := m.way.send(m.number, out); err != nil {
			m.crowd.unsent.Add(1) // As if it were lost on the way.
		}
		again := time.NewTimer(min(wait, end-m.crowd.now()))
		select {
		case reply := <-answer:
			again.Stop()
			m.crowd.answered.Add(1)
			return reply
		case <-ctx.Done():
			again.Stop()
		case <-again.C:
		}
	}
	return nil
}

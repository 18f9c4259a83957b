package load

import (
	"net/netip"
	"testing"
	"time"
)

// BenchmarkFleet_Renewal measures the clients' cost of one renewal, without sockets: building the request,
// and parsing and checking the answer.
func BenchmarkFleet_Renewal(b *testing.B) {
	relay := Relay{GIAddr: netip.MustParseAddr("10.70.0.1"), Servers: []netip.Addr{netip.MustParseAddr("10.67.0.2")}}
	f := newFleet(Options{NoUnicast: true, Relays: []Relay{relay}, Checker: NewChecker(time.Time{})})
	g := f.add(0, Group{Clients: 1}, 0)
	now := time.Second
	answer := func(out []outgoing, kind byte) []outgoing {
		p := out[0].payload
		p[0] = bootReply
		copy(p[16:], []byte{10, 70, 1, 1})
		p = append(p[:240], optType, 1, kind, optServer, 4, 10, 67, 0, 2, optLease, 4, 0, 0, 14, 16, 58, 4, 0, 0, 7, 8,
			59, 4, 0, 0, 12, 0x4e, 1, 4, 255, 255, 0, 0, 3, 4, 10, 70, 0, 1, 15, 7, 'e', 'x', 'a', 'm', 'p', 'l', 'e',
			82, 8, 1, 6, 'p', 'o', 'r', 't', '-', '0', optEnd)
		return f.heard(now, relay.Servers[0], p)
	}
	answer(answer(f.step(now), 2), 5)
	b.ReportAllocs()
	for b.Loop() {
		f.renew(now, g, 1)
		answer(f.step(now), 5)
		now += time.Millisecond
		g.tally.renewals = g.tally.renewals[:0]
	}
	if r := f.report(now, f.groups); r.Holding != 1 || r.ACKs <= b.N {
		b.Errorf("not renewed each time:\n%v", r)
	}
}

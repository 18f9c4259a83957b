package exchange

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/storage/config"
)

// datagram is a datagram as a node receives it.
type datagram struct {
	Payload []byte
	Ingress dhcp.Ingress
	Heard   time.Time
}

// knock returns a message of the given client through a relay agent (0 for none) and a circuit.
func knock(kind dhcp4.MessageType, client uint32, relay byte, circuit string, at time.Time) datagram {
	b := make([]byte, 240, 300)
	b[0], b[1], b[2] = 1, 1, 6
	if relay != 0 {
		copy(b[24:], []byte{10, 67, relay, 1})
	}
	binary.BigEndian.PutUint32(b[30:], client)
	copy(b[236:], []byte{0x63, 0x82, 0x53, 0x63})
	b = append(b, 53, 1, byte(kind))
	if circuit != "" {
		b = append(b, 82, byte(2+len(circuit)), 1, byte(len(circuit)))
		b = append(b, circuit...)
	}
	return datagram{Payload: append(b, 255), Heard: at, Ingress: dhcp.Ingress{
		IfIndex: 2, Interface: "eth0", Src: netip.MustParseAddrPort("0.0.0.0:68"),
	}}
}

// limitOf returns the limit that d exceeds.
func limitOf(r *Limits, d *datagram) outcome.Limit {
	g := wire4.Look(d.Payload)
	l, _ := r.Check(&d.Ingress, d.Heard, &g)
	return l
}

// When a whole site is powered on, its clients accept their offers and are served as fast as possible. A
// flood is limited, and so is a site for which a rate is configured.
func TestLimits_HallsAndFloods(t *testing.T) {
	nine := &config.Rate{PerSecond: 9, Burst: 9}
	began := time.Unix(1_000_000, 0)
	for name, c := range map[string]struct {
		limits config.Limits
		relay  byte
		takes  bool // the clients accept their offers
		want   int
	}{
		"a hall":                         {config.Limits{}, 1, true, 60_000},
		"a flood":                        {config.Limits{}, 1, false, 50_000},
		"a hall, direct":                 {config.Limits{}, 0, true, 60_000},
		"a flood, direct":                {config.Limits{}, 0, false, 50_000},
		"a hall, clients without limit":  {config.Limits{PerClient: &config.Rate{}}, 1, true, 60_000},
		"a hall, configured":             {config.Limits{DiscoverPerRelay: nine}, 1, true, 9},
		"a hall, configured for another": {config.Limits{DiscoverPerRelay: nine}, 0, true, 60_000},
	} {
		r, got := limitedTo(t, c.limits), 0
		for i := range uint32(60_000) {
			d := knock(dhcp4.Discover, i+1, c.relay, "", began)
			if limitOf(r, &d) != 0 {
				continue
			}
			got++
			if d = knock(dhcp4.Request, i+1, c.relay, "", began); c.takes && limitOf(r, &d) != 0 {
				t.Fatalf("%s: the REQUEST of client %d is dropped", name, i)
			}
		}
		if got != c.want {
			t.Errorf("%s: %d of 60000 DISCOVERs at once are served, want %d", name, got, c.want)
		}
	}
}

// passed sends n messages, and returns how many passed and the limit that dropped the first message.
func passed(r *Limits, n int, make func(i int) datagram) (got int, first outcome.Limit) {
	for i := range n {
		d := make(i)
		switch l := limitOf(r, &d); {
		case l == 0:
			got++
		case first == 0:
			first = l
		}
	}
	return got, first
}

func limitedTo(t *testing.T, l config.Limits) *Limits {
	t.Helper()
	c, problems := config.Compile(&config.Config{Limits: l})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	r := NewLimits(65_536)
	r.Follow(c)
	return r
}

// A client that renews every few milliseconds is served five times at once, then once per second (W-035). It
// does not affect the same client on another path, or other clients.
func TestRates_W_035_OneClient(t *testing.T) {
	r, began := NewLimits(65_536), time.Unix(1_000_000, 0)
	at := func(i int) time.Time { return began.Add(time.Duration(i) * 10 * time.Millisecond) }
	got, why := passed(r, 1000, func(i int) datagram { return knock(dhcp4.Request, 1, 1, "p1", at(i)) })
	if got != 14 || why != outcome.LimitClient {
		t.Errorf("%d of 1000 in 10 s passed, the first drop by %v; want 5+9 and client", got, why)
	}
	for name, d := range map[string]datagram{
		"another client":  knock(dhcp4.Request, 2, 1, "p1", at(1000)),
		"another circuit": knock(dhcp4.Request, 1, 1, "p2", at(1000)),
		"another relay":   knock(dhcp4.Request, 1, 2, "p1", at(1000)),
		"no relay":        knock(dhcp4.Request, 1, 0, "", at(1000)),
	} {
		if l := limitOf(r, &d); l != 0 {
			t.Errorf("%s: dropped by %v", name, l)
		}
	}
}

// shows adds a client identifier to a message.
func shows(d datagram, id string) datagram {
	b := append(bytes.Clone(d.Payload[:len(d.Payload)-1]), 61, byte(len(id)))
	d.Payload = append(append(b, id...), 255)
	return d
}

// A node that has just started may receive messages before it has a configuration.
func TestRates_NoConfigurationYet(t *testing.T) {
	r := NewLimits(65_536)
	r.Follow(nil)
	if got, want := *r.limits(), config.DefaultLimits(); !reflect.DeepEqual(got, want) {
		t.Errorf("limits without a configuration: %+v, want the defaults %+v", got, want)
	}
}

// Thirty copies of a machine start at once with the same identifier. If the hardware address is part of the
// identity, the limit treats them as thirty clients. If only the hardware address is used, a client that
// changes its identifier is one client.
func TestRates_V4_085_WhoIsOneClient(t *testing.T) {
	at := time.Unix(1_000_000, 0)
	clones := func(i int) datagram { return shows(knock(dhcp4.Discover, uint32(i)+1, 0, "", at), "copied") }
	fickle := func(i int) datagram { return shows(knock(dhcp4.Discover, 1, 0, "", at), fmt.Sprintf("id %d", i)) }
	short := func(i int) datagram { return shows(knock(dhcp4.Discover, uint32(i)+1, 0, "", at), "x") }
	for _, c := range []struct {
		match                 config.Match
		clones, fickle, short int
	}{
		{config.MatchStrict, 5, 30, 30}, {config.MatchHardwareToo, 5, 30, 30},
		{config.MatchBoth, 30, 30, 30}, {config.MatchHardware, 30, 5, 30},
	} {
		for name, of := range map[string]struct {
			make func(int) datagram
			want int
		}{"copies": {clones, c.clones}, "a changing identifier": {fickle, c.fickle}, "too short ones": {short, c.short}} {
			var set config.Config
			set.Identity.Match = c.match
			compiled, problems := config.Compile(&set)
			if len(problems) > 0 {
				t.Fatal(problems)
			}
			r := NewLimits(65_536)
			r.Follow(compiled)
			if got, _ := passed(r, 30, of.make); got != of.want {
				t.Errorf("%v: %d of 30 messages pass, want %d: %s", c.match, got, of.want, name)
			}
		}
	}
}

// The links of one configuration may tell clients apart in different ways.
func TestRates_V4_085_IdentityOfTheLink(t *testing.T) {
	subnet := func(prefix string, m config.Match) config.Subnet {
		s := config.Subnet{Prefix: netip.MustParsePrefix(prefix)}
		s.Identity.Match = m
		return s
	}
	compiled, problems := config.Compile(&config.Config{Subnets: []config.Subnet{
		subnet("10.67.1.0/24", config.MatchStrict), subnet("10.67.2.0/24", config.MatchBoth),
	}})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	r, at := NewLimits(65_536), time.Unix(1_000_000, 0)
	r.Follow(compiled)
	for relay, want := range map[byte]int{1: 5, 2: 30} {
		got, _ := passed(r, 30, func(i int) datagram {
			return shows(knock(dhcp4.Discover, uint32(i)+1, relay, "", at), "copied")
		})
		if got != want {
			t.Errorf("behind relay agent 10.67.%d.1 %d of 30 pass, want %d", relay, got, want)
		}
	}
}

// A client's REQUEST for an offer always passes, however often the client had to ask. Each DISCOVER allows
// one REQUEST.
func TestRates_ADiscoverPaysForItsRequest(t *testing.T) {
	r, at := limitedTo(t, config.Limits{PerClient: &config.Rate{PerSecond: 1, Burst: 3}}), time.Unix(1_000_000, 0)
	for _, step := range []struct {
		kind dhcp4.MessageType
		n    int
		want int
	}{
		{dhcp4.Discover, 9, 3}, {dhcp4.Request, 9, 3}, {dhcp4.Discover, 1, 0}, {dhcp4.Request, 1, 0},
	} {
		got, _ := passed(r, step.n, func(int) datagram { return knock(step.kind, 1, 1, "", at) })
		if got != step.want {
			t.Errorf("%d of %d messages of type %d pass, want %d", got, step.n, step.kind, step.want)
		}
	}
}

// Random clients send 20,000 packets per second through one relay agent for two seconds, and get only that
// agent's allowance. Clients of another relay agent, direct clients, and renewing clients behind the same
// agent lose nothing (W-053).
func TestRates_W_053_FloodThroughOneRelay(t *testing.T) {
	r := limitedTo(t, config.Limits{DiscoverPerRelay: &config.Rate{PerSecond: 1000, Burst: 2000}})
	began, flood, dropped, other := time.Unix(1_000_000, 0), 0, 0, 0
	for i := range 40_000 {
		at := began.Add(time.Duration(i) * 50 * time.Microsecond)
		d := knock(dhcp4.Discover, uint32(i)+1, 1, "", at)
		if limitOf(r, &d) == 0 {
			flood++
		}
		if i%200 != 0 {
			continue
		}
		client := uint32(1_000_000 + i)
		for _, d := range []datagram{
			knock(dhcp4.Discover, client, 2, "", at), knock(dhcp4.Discover, client, 0, "", at),
			knock(dhcp4.Request, client, 1, "", at),
		} {
			other++
			if limitOf(r, &d) != 0 {
				dropped++
			}
		}
	}
	if flood < 3900 || flood > 4000 {
		t.Errorf("%d of the flood passed, want 2000 at once and 1000 a second", flood)
	}
	if dropped > 0 {
		t.Errorf("%d of %d others were dropped, want none", dropped, other)
	}
}

// A drop is attributed to the narrowest limit, and does not count against the wider limits (W-053).
func TestRates_W_053_CircuitBeforeRelay(t *testing.T) {
	r := limitedTo(t, config.Limits{
		DiscoverPerCircuit: &config.Rate{PerSecond: 10, Burst: 10}, DiscoverPerRelay: &config.Rate{PerSecond: 20, Burst: 20},
		DiscoverPerInterface: &config.Rate{PerSecond: 1, Burst: 3},
	})
	at := time.Unix(1_000_000, 0)
	for _, step := range []struct {
		name, circuit string
		relay         byte
		want          int
		why           outcome.Limit
	}{
		{"a circuit", "p1", 1, 10, outcome.LimitCircuit},
		{"its neighbour", "p2", 1, 10, outcome.LimitCircuit},
		{"the relay agent has no more", "p3", 1, 0, outcome.LimitRelay},
		{"another relay agent", "p1", 2, 10, outcome.LimitCircuit},
		{"direct clients", "", 0, 3, outcome.LimitInterface},
	} {
		got, why := passed(r, 50, func(i int) datagram {
			return knock(dhcp4.Discover, uint32(i)+1, step.relay, step.circuit, at)
		})
		if got != step.want || why != step.why {
			t.Errorf("%s: %d of 50 passed, dropped by %v; want %d, %v", step.name, got, why, step.want, step.why)
		}
	}
}

// The sender that exceeds a limit most is logged after a second, and then once per minute (W-035).
func TestTalkers_W_035(t *testing.T) {
	var k TopSenders
	at := time.Unix(1_000_000, 0)
	note := func(client uint32, after time.Duration) []Report {
		d := knock(dhcp4.Request, client, 1, "p1", at.Add(after))
		g := wire4.Look(d.Payload)
		return k.Note(outcome.LimitClient, uint64(client), &d.Ingress, d.Heard, &g)
	}
	for i := range uint32(300) {
		if got := note(i+10, time.Duration(i)*time.Millisecond); got != nil {
			t.Fatalf("reported at once: %v", got)
		}
		if got := note(7, time.Duration(i)*time.Millisecond); got != nil {
			t.Fatalf("reported at once: %v", got)
		}
	}
	got := note(7, time.Second)
	if len(got) != 1 || got[0].Who != "client 000000000007 at relay agent 10.67.1.1" || got[0].All != 601 ||
		got[0].Dropped < 301 || got[0].Dropped > 301+300/(sendersKept-1)+1 {
		t.Errorf("report %+v, want client 7 with a little over 301 of 601", got)
	}
	if got := note(7, 30*time.Second); got != nil {
		t.Errorf("reported again after 29 s: %v", got)
	}
	if got := note(7, 61*time.Second); len(got) != 1 || got[0].All != 2 {
		t.Errorf("report after a minute %+v, want 2 drops", got)
	}
	if got := note(7, 61*time.Second-time.Millisecond); got != nil {
		t.Errorf("reported for a message that was heard before: %v", got)
	}
	if got := note(7, 63*time.Second); got != nil {
		t.Errorf("reported again after 2 s: %v", got)
	}
	if got := note(7, -time.Hour); got != nil {
		t.Errorf("reported when the clock was set back: %v", got)
	}
	if got := note(7, time.Second-time.Hour); len(got) != 1 {
		t.Errorf("not reported a second after the clock was set back: %v", got)
	}
}

// Leasequery requesters may ask about one client as often as they want, because they are not clients.
func TestRates_LeaseQueriesAreNoClients(t *testing.T) {
	at := time.Unix(1_000_000, 0)
	got, _ := passed(NewLimits(65_536), 50, func(int) datagram { return knock(dhcp4.LeaseQuery, 1, 1, "", at) })
	if got != 50 {
		t.Errorf("%d of 50 passed", got)
	}
}

// Messages that are checked out of order get no higher rate than others.
func TestMeter_OutOfOrder(t *testing.T) {
	m, rate, begin := meter{sets: make([]set, 1)}, config.Rate{PerSecond: 100, Burst: 100}, time.Unix(1_000_000, 0)
	passed := 0
	for i := range 10_000 { // Within one second; every other message has waited.
		at := begin.Add(time.Duration(i) * 100 * time.Microsecond)
		if i%2 == 0 {
			at = at.Add(-250 * time.Millisecond)
		}
		if m.take(67, rate, at) {
			passed++
		}
	}
	if passed > 200 {
		t.Errorf("%d messages passed in a second, want 200 at most: %v", passed, rate)
	}
}

// A clock that is set back does not lock any sender out.
func TestMeter_ClockSetBack(t *testing.T) {
	r, rate, now := NewLimits(65_536), config.Rate{PerSecond: 1, Burst: 1}, time.Unix(1_000_000, 0)
	m := &r.meters[outcome.LimitClient]
	if !m.take(7, rate, now) || m.take(7, rate, now) {
		t.Fatal("want one token and no more")
	}
	if !m.take(7, rate, now.Add(-time.Hour)) {
		t.Error("nothing is left an hour earlier")
	}
}

func BenchmarkRates(b *testing.B) {
	r, at := NewLimits(65_536), time.Unix(1_000_000, 0)
	d := knock(dhcp4.Discover, 1, 1, "port-1", at)
	b.ReportAllocs()
	for i := range b.N {
		binary.BigEndian.PutUint32(d.Payload[30:], uint32(i))
		d.Heard = at.Add(time.Duration(i) * 50 * time.Microsecond)
		limitOf(r, &d)
	}
}

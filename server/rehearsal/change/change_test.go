package change

import (
	"fmt"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"port67/server/dhcp"
	"port67/server/diag/lastseen"
	"port67/server/rehearsal"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/lease"
	"port67/storage/storagetest"
)

const (
	siteYAML = `
lease: {default: 1h}
options: {domain-name-servers: [10.67.0.53]}
#classes
subnets:
  - {prefix: 10.67.0.0/16, pools: [{range: 10.67.1.1-10.67.1.4}]}
  - {prefix: "2001:db8:67::/64", pools: [{range: "2001:db8:67::10-2001:db8:67::1f"}]}
`
	cameras = `classes: [{name: cameras, test: "pkt.option('vendor-class-identifier') == 'cam'", lease: {default: 2h}}]`

	discover, request, decline, release, inform = "\x35\x01", "\x35\x03", "\x35\x04", "\x35\x07", "\x35\x08"
	wants, ours                                 = "\x37\x01\x03\x06", "\x36\x0a\x43\x00\x02"
)

// site is a node that answers clients and remembers their messages.
type site struct {
	testing.TB
	text  string
	state *storage.State
	node  *rehearsal.Stage
	last  map[string]*lastseen.Message
	order []string
	seen  *lastseen.Store
	relay string
}

func decode(t testing.TB, text string, edits ...string) *config.Config {
	t.Helper()
	c, problems := configfile.Decode("dhcp.yaml", []byte(strings.NewReplacer(edits...).Replace(text)))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	return c
}

func newSite(t testing.TB, edits ...string) *site {
	t.Helper()
	alone := storagetest.New()
	s := &site{TB: t, text: strings.NewReplacer(edits...).Replace(siteYAML), state: alone.State}
	s.seen, s.relay = lastseen.New(100), here
	err := alone.Found("site", storagetest.Member("n1", "10.67.0.2"))
	if s.last = map[string]*lastseen.Message{}; err == nil {
		s.node, err = rehearsal.StageOn(s.state, decode(t, s.text), time.Unix(1_800_000_000, 0))
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// receive answers a message, and remembers it under a name.
func (s *site) receive(name string, m *rehearsal.Message) rehearsal.Answer {
	s.node.Advance(s.node.Now().Add(time.Millisecond))
	a := s.node.Play(m)
	kept := &lastseen.Message{
		Time: s.node.Now(), Outcome: a.Outcome, Src: m.Ingress.Src, Dst: m.Ingress.Dst, Payload: m.Payload,
	}
	if a.HasAddress() {
		if kept.Leases[0].Addr = a.Leases[0].Addr; a.Kind == rehearsal.Grant {
			kept.Leases[0].Time = a.LeaseTime
		}
	}
	if s.last[name] == nil {
		s.order = append(s.order, name)
	}
	s.last[name] = kept
	s.remember(*kept)
	return a
}

// send sends a DHCPv4 message of client n: by unicast if the client has an address, otherwise through a relay
// agent. Each option consists of its code and its value.
func (s *site) send(n int, has string, options ...string) rehearsal.Answer {
	b := make([]byte, 236, 300)
	copy(b, []byte{1, 1, 6, 0, 0x5e, 0xc2, byte(n >> 8), byte(n)})
	copy(b[28:], []byte{2, 0x67, 0, 0, byte(n >> 8), byte(n)})
	src, at := netip.MustParseAddr(s.relay), 24
	if has != "" {
		src, at = netip.MustParseAddr(has), 12
	}
	copy(b[at:], src.AsSlice())
	b = append(b, 99, 130, 83, 99)
	for _, o := range options {
		b = append(append(b, o[0], byte(len(o)-1)), o[1:]...)
	}
	own := netip.MustParseAddr("10.67.0.2")
	return s.receive(fmt.Sprint(n, options[0] == inform), &rehearsal.Message{
		Payload: append(b, 255), Ingress: dhcp.Ingress{Src: netip.AddrPortFrom(src, 67), Dst: own, Local: own},
	})
}

// bind gives client n the address 10.67.1.0 + n.
func (s *site) bind(n int, options ...string) {
	s.Helper()
	asked := "\x32\x0a\x43" + string([]byte{byte(1 + n>>8), byte(n)})
	if a := s.send(n, "", append([]string{request, wants, ours, asked}, options...)...); a.Kind != rehearsal.Grant {
		s.Fatalf("client %d: %v", n, a.Outcome)
	}
}

// bind6 gives a DHCPv6 client on the node's link the address 2001:db8:67::1f.
func (s *site) bind6() {
	s.Helper()
	a, duid := netip.MustParseAddr("2001:db8:67::1f"), string(s.node.View().ServerDUID())
	if listed := s.node.View().Config().Config.ServerDUIDs; len(listed) > 0 {
		duid = string(listed[0])
	}
	m := s.node.FirstMessage(rehearsal.Client{Key: lease.AddressesKey(1, []byte("\x00\x03\x00\x01device"))}, a)
	m.Payload = []byte("\x03xid\x00\x01\x00\x0a\x00\x03\x00\x01device\x00\x02\x00" + string(rune(len(duid))) + duid +
		"\x00\x06\x00\x02\x00\x17\x00\x03\x00\x28\x00\x00\x00\x01" + strings.Repeat("\x00", 8) + "\x00\x05\x00\x18" +
		string(a.AsSlice()) + strings.Repeat("\x00", 8))
	if got := s.receive("six", &m); got.Kind != rehearsal.Grant {
		s.Fatal(got.Outcome)
	}
}

func (s *site) pass(d time.Duration) { s.node.Advance(s.node.Now().Add(d)) }

func (s *site) options(edits ...string) Options {
	o := Options{
		State: s.state.Freeze(), At: s.node.Now(), Now: s.node.Now(), Config: decode(s, s.text, edits...),
		Continue: func() bool { return true },
	}
	for _, name := range s.order {
		if m := s.last[name]; m != nil {
			o.Messages = append(o.Messages, Message{Message: m})
		}
	}
	return o
}

// forecast returns the result of a rehearsal in one line.
func forecast(t testing.TB, o Options) string {
	t.Helper()
	r, err := Rehearse(o)
	if err != nil {
		t.Fatal(err)
	}
	all, same := r.Clients()
	words := []string{fmt.Sprintf("%d of %d", all-same, all)}
	groups, _ := r.Groups()
	for _, g := range groups {
		words = append(words, strings.TrimSpace(g.Title()+": "+g.Keyword+" "+r.Classes[g]))
	}
	if r.Unserved > 0 || r.NotPlayed != [reasons]int{} {
		words = append(words, fmt.Sprint("unserved ", r.Unserved, ", not played ", r.NotPlayed))
	}
	return strings.Join(words, "; ")
}

func TestRehearse(t *testing.T) {
	dns, classes := []string{"0.53", "0.54"}, []string{"#classes", cameras}
	full := func(s *site) {
		for n := range 4 {
			s.bind(n + 1)
		}
	}
	renewed := func(s *site) {
		s.bind(1)
		s.bind(4)
		s.pass(30 * time.Minute)
		s.send(4, "10.67.1.4", request, wants)
	}
	released := func(s *site) { s.bind(4); s.send(4, "10.67.1.4", release, ours) }
	for _, c := range []struct {
		name       string
		site, edit []string
		clients    func(*site)
		want       string
	}{
		{"an option", nil, dns, renewed, "2 of 2; 2 clients get another DNS server: other_value"},
		{"a longer lease", nil, []string{"1h", "8h"}, renewed, "2 of 2; 2 clients get another lease time: other_value"},
		{"a shorter lease", nil, []string{"1h", "5m"}, renewed, "2 of 2; 2 clients get another lease time: other_value"},
		{"a larger pool", nil, []string{"1.4}", "1.99}"}, renewed, "0 of 2"},
		{"an address runs out", nil, []string{"1.4}", "1.3}"}, renewed, "1 of 2; 1 client gets another address: outside_pools"},
		{"an address runs out in a pool for a class", classes, []string{"1.4}", "1.4, classes: [cameras]}"}, renewed,
			"2 of 2; 2 clients get no address: class_mismatch"},
		{"displaced clients compete", nil, []string{"1.1-10.67.1.4", "1.0-10.67.1.1"}, full,
			"3 of 4; 2 clients get no address: outside_pools; 1 client gets another address: outside_pools"},
		{"no subnet", nil, []string{"10.67.0.0/16", "10.68.0.0/16", "10.67.1.", "10.68.1."}, renewed,
			"2 of 2; 2 clients get no address: unknown_link"},
		{"a denied class", classes, []string{"subnets:", "deny: [cameras]\nsubnets:"},
			func(s *site) { s.bind(1); s.bind(2, "\x3ccam"); s.bind(3, "\x3ccam") },
			"2 of 3; 2 clients get no address: filtered cameras"},
		{"waiting clients compete", nil, []string{"1.4}", "1.5}"},
			func(s *site) { full(s); s.send(5, "", discover, wants); s.send(6, "", discover, wants) },
			"1 of 5; 1 client gets an address for the first time: served; unserved 1, not played [0 0 0 0]"},
		{"clients that are away do not compete, and have no address to lose", nil, []string{"1.1-10.67.1.4", "2.1-10.67.2.1"},
			func(s *site) { full(s); s.pass(61 * time.Minute) }, "0 of 4"},
		{"the lease time of clients that are away", nil, []string{"1h", "8h"},
			func(s *site) { s.bind(1); s.pass(100 * time.Hour) }, "1 of 1; 1 client gets another lease time: other_value"},
		{"a reservation", nil, []string{"/16,", "/16, reservations: [{hardware: '02:67:00:00:00:04', address: 10.67.9.9}],"},
			renewed, "1 of 2; 1 client gets another address: reserved"},
		{"a RELEASE", nil, dns, released, "1 of 1; 1 client gets another DNS server: other_value"},
		{"a RELEASE with classes", classes, dns, released, "0 of 0; unserved 0, not played [0 1 0 0]"},
		{"a DECLINE", nil, dns, func(s *site) { s.bind(1); s.send(1, "", decline, ours, "\x32\x0a\x43\x01\x01") },
			"1 of 1; 1 client gets another DNS server: other_value"},
		{"an INFORM", nil, dns, func(s *site) { s.send(9, "10.67.9.9", inform, wants) },
			"1 of 1; 1 client gets another DNS server: other_value"},
		{"an INFORM hides no REQUEST", nil, []string{"1.4}", "1.3}"},
			func(s *site) { s.bind(4); s.pass(time.Minute); s.send(4, "10.67.1.4", inform, wants) },
			"1 of 1; 1 client gets another address: outside_pools"},
		{"only a holder's INFORM", nil, []string{"1.4}", "1.3}"},
			func(s *site) { s.bind(4); s.last["4 false"] = nil; s.send(4, "10.67.1.4", inform, wants) },
			"0 of 0; unserved 0, not played [1 0 0 0]"},
		{"forgotten and cut messages", nil, dns,
			func(s *site) { renewed(s); s.last["1 false"] = nil; s.last["4 false"].Payload = []byte{1, 1} },
			"0 of 0; unserved 0, not played [2 0 0 0]"},
		{"classes cannot see the transaction ID", nil,
			[]string{"#classes", "classes: [{name: x, test: 'pkt.xid / 65536 == 0x5ec2'}]\ndeny: [x]"},
			func(s *site) { s.bind(1) }, "0 of 1"},
		{"a start through the relay agent", nil, []string{"/16,", "/16, relays: [10.67.0.7],"},
			func(s *site) { s.bind(4); s.pass(time.Minute); s.send(4, "10.67.1.4", request, wants) },
			"1 of 1; 1 client gets no address: unknown_start"},
		{"the server DUID", []string{"#classes", "server-duids: ['00:03:00:01:02:67:00:00:00:09']"},
			[]string{"00:09", "00:0a"}, (*site).bind6, "1 of 1; 1 client gets no answer to a renewal: server_duid"},
		{"a deleted reservation of a client that is away",
			[]string{"/16,", "/16, reservations: [{hardware: '02:67:00:00:00:04', address: 10.67.1.4}],"},
			[]string{"reservations: [{hardware: '02:67:00:00:00:04', address: 10.67.1.4}],", ""},
			func(s *site) { s.bind(4); s.pass(100 * time.Hour) }, "1 of 1; 1 client gets another address: no_lease"},
		{"IPv6 is not affected", nil, dns, (*site).bind6, "0 of 1"},
		{"an IPv6 pool", nil, []string{"::1f", "::1e"}, (*site).bind6, "1 of 1; 1 client gets another address: outside_pools"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newSite(t, c.site...)
			c.clients(s)
			digest := s.state.Digest()
			if got := forecast(t, s.options(c.edit...)); got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
			if s.state.Digest() != digest {
				t.Error("the rehearsal has changed the state")
			}
		})
	}
}

// In a full pool a booking is no longer than its lease, so a local renewal tells less than the lease time.
func TestRehearse_LeaseTimeInAFullPool(t *testing.T) {
	s := newSite(t, "1h", "2h")
	for n := range 4 {
		s.bind(n + 1)
	}
	s.pass(484 * time.Second)
	r, err := Rehearse(s.options("2h", "1h"))
	if err != nil {
		t.Fatal(err)
	}
	if groups, _ := r.Groups(); len(groups) != 1 || groups[0].Before != "2h" || groups[0].After != "1h" {
		t.Errorf("got %d groups, the last %+v; want 1h instead of 2h", len(groups), groups[len(groups)-1].Difference)
	}
}

func TestRehearse_TheFirstConfiguration(t *testing.T) {
	s, empty := newSite(t), storagetest.New()
	s.send(1, "", discover, wants)
	if err := empty.Found("site", storagetest.Member("n1", "10.67.0.2")); err != nil {
		t.Fatal(err)
	}
	o := s.options()
	o.State = empty.State.Freeze()
	if got, want := forecast(t, o), "1 of 1; 1 client gets an address for the first time: served"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestRehearse_Stops(t *testing.T) {
	s := newSite(t, "1.4}", "1.200}")
	for n := range 100 {
		s.bind(n + 1)
	}
	o := s.options("1h", "1h")
	o.everyLink = true
	steps := 0
	o.Continue = func() bool { steps += batch; return steps < 128 }
	if got, want := forecast(t, o), "0 of 27; unserved 0, not played [0 0 0 73]"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// BenchmarkRehearse reports the processor time for 50,000 clients, half of which have renewed.
func BenchmarkRehearse(b *testing.B) {
	s := newSite(b, "1.4}", "250.0}", "#classes", cameras)
	for n := 1; n <= 50_000; n++ {
		s.bind(n, "\x3cMSFT 5.0", fmt.Sprint("\x0cpc-", n))
	}
	s.pass(30 * time.Minute)
	for n := 1; n <= 50_000; n += 2 {
		s.send(n, fmt.Sprintf("10.67.%d.%d", 1+n>>8, n&255), request, wants, "\x3cMSFT 5.0", fmt.Sprint("\x0cpc-", n))
	}
	s.pass(10 * time.Minute)
	for _, edit := range [][]string{
		{"dns", "0.53", "0.54"}, {"lease", "1h", "8h"}, {"pool", "250.0}", "50.0}"}, {"class", "2h", "3h"},
	} {
		b.Run(edit[0], func(b *testing.B) {
			o, began := s.options(edit[1:]...), processorSeconds()
			for b.Loop() {
				b.Log(forecast(b, o))
			}
			b.ReportMetric((processorSeconds()-began)/float64(b.N), "cpu-s/op")
		})
	}
}

// BenchmarkRehearse_Unheard is for 50,000 reserved hosts that no node has heard.
func BenchmarkRehearse_Unheard(b *testing.B) {
	var hosts strings.Builder
	for n := range 50_000 {
		fmt.Fprintf(&hosts, "{hardware: '02:67:00:00:%02x:%02x', address: 10.67.%d.%d},", n>>8, n&255, 2+n>>8, n&255)
	}
	o := newSite(b, "/16,", "/16, reservations: ["+hosts.String()+"],").options("0.53]", "0.54]")
	began := processorSeconds()
	for b.Loop() {
		b.Log(forecast(b, o))
	}
	b.ReportMetric((processorSeconds()-began)/float64(b.N), "cpu-s/op")
}

func processorSeconds() float64 {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()).Seconds()
}

func TestRehearse_SwappedReservations(t *testing.T) {
	reserve := func(first, second string) string {
		return `1.4}], reservations: [{address: 10.67.1.1, hardware: "02:67:00:00:00:0` + first +
			`"}, {address: 10.67.1.2, hardware: "02:67:00:00:00:0` + second + `"}]`
	}
	s := newSite(t, "1.4}]", reserve("1", "2"))
	s.bind(1)
	s.bind(2)
	r, err := Rehearse(s.options(reserve("1", "2"), reserve("2", "1")))
	if err != nil {
		t.Fatal(err)
	}
	groups, _ := r.Groups()
	for _, g := range groups {
		if g.Keyword != rehearsal.CauseReserved || !strings.Contains(g.Remedy, "lease delete") {
			t.Errorf("%s: got %s: %s %s; want the advice for an address that is not free", g.Title(), g.Keyword,
				g.Why, g.Remedy)
		}
	}
	if len(groups) == 0 {
		t.Error("no client notices the swap")
	}
}

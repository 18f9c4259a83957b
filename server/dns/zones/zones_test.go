package zones

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"port67/server/dns/names"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/storagetest"
)

// site is a cluster whose clients have names in lab.example.org, except for those of one subnet.
type site struct {
	*storagetest.NoQuorum
	t *testing.T
}

func newSite(t *testing.T) site {
	domain, off := "lab.example.org", ""
	pool := func(from, to string) []config.Pool {
		return []config.Pool{{Range: config.AddrRange{First: netip.MustParseAddr(from), Last: netip.MustParseAddr(to)}}}
	}
	c := &config.Config{
		Settings: config.Settings{DDNS: config.DDNS{
			Domain: &domain, Transfer: []netip.Prefix{netip.PrefixFrom(secondary, 32)},
		}},
		Subnets: []config.Subnet{
			{
				Prefix: netip.MustParsePrefix("10.67.0.0/22"), Pools: pool("10.67.1.0", "10.67.1.255"),
				Reservations: []config.Reservation{
					{Hardware: [][]byte{{2, 0x67, 0, 0, 0, 9}}, Address: netip.MustParseAddr("10.67.0.9"), Hostname: "db-1"},
				},
			},
			{
				Prefix: netip.MustParsePrefix("10.68.0.0/24"), Pools: pool("10.68.0.10", "10.68.0.99"),
				Settings: config.Settings{DDNS: config.DDNS{Domain: &off}},
			},
			{Prefix: netip.MustParsePrefix("2001:db8:67::/64"), Pools: pool("2001:db8:67::", "2001:db8:67::ffff")},
		},
	}
	s := site{storagetest.New(), t}
	if err := errors.Join(
		s.Found("test", storagetest.Member("n1", "10.67.0.2")),
		s.Own(func(int) storage.NodeID { return "n1" }),
		s.Must(storage.SetConfig{Config: c, Author: "test"}),
	); err != nil {
		t.Fatal(err)
	}
	s.Pass(time.Second)
	return s
}

// bind gives an address to client n, which sends the given name.
func (s site) bind(n byte, a, name string) {
	s.t.Helper()
	s.bindAs(n, a, name, false)
}

// bindAs is like bind, for a client that may decline a name in the DNS.
func (s site) bindAs(n byte, a, name string, unnamed bool) {
	s.t.Helper()
	s.Pass(time.Second)
	addr := netip.MustParseAddr(a)
	c := storage.Client{HType: 1, CHAddr: string([]byte{2, 0x67, 1, 0, 0, n}), Hostname: name, Unnamed: unnamed}
	c.Key = lease.HardwareKey(1, []byte(c.CHAddr))
	if addr.Is6() {
		c.Key = lease.AddressesKey(1, []byte{0, 3, 0, 1, n})
	}
	if err := s.Must(storage.Bind{Client: c, Addr: addr, Mode: storage.Selecting}); err != nil {
		s.t.Fatal(err)
	}
}

// ask returns the reply to a query on one line: the RCODE if it is an error, and the data of the answers.
func (s site) ask(name string, kind dnsmessage.Type) string {
	s.t.Helper()
	q := dnsmessage.Message{
		Header:    dnsmessage.Header{ID: 67},
		Questions: []dnsmessage.Question{{Name: dnsmessage.MustNewName(name + "."), Type: kind, Class: dnsmessage.ClassINET}},
	}
	b, err := q.Pack()
	if err != nil {
		s.t.Fatal(err)
	}
	var m dnsmessage.Message
	if err := m.Unpack(Answer(storage.ViewOf(s.State), b, stranger, true)); err != nil {
		s.t.Fatal(err)
	}
	if m.ID != 67 || !m.Response || !m.Authoritative && m.RCode != dnsmessage.RCodeRefused {
		s.t.Errorf("%s: header %+v", name, m.Header)
	}
	if ended := m.Authoritative && len(m.Answers) == 0; ended != (len(m.Authorities) == 1) {
		s.t.Errorf("%s: %d answers, %d authorities", name, len(m.Answers), len(m.Authorities))
	}
	var out []string
	if m.RCode != 0 {
		out = append(out, strings.TrimPrefix(m.RCode.String(), "RCode"))
	}
	for _, a := range m.Answers {
		out = append(out, dataOf(a.Body))
	}
	return strings.Join(out, " ")
}

// dataOf returns the data of a record as text.
func dataOf(body dnsmessage.ResourceBody) string {
	switch r := body.(type) {
	case *dnsmessage.AResource:
		return netip.AddrFrom4(r.A).String()
	case *dnsmessage.AAAAResource:
		return netip.AddrFrom16(r.AAAA).String()
	case *dnsmessage.PTRResource:
		return r.PTR.String()
	case *dnsmessage.NSResource:
		return r.NS.String()
	case *dnsmessage.SOAResource:
		return fmt.Sprint("serial ", r.Serial)
	}
	return body.GoString()
}

const (
	typeA    = dnsmessage.TypeA
	typeAAAA = dnsmessage.TypeAAAA
	typePTR  = dnsmessage.TypePTR
)

// question is a query with its expected answer, in the format of ask.
type question struct {
	name string
	kind dnsmessage.Type
	want string
}

func (s site) check(all ...question) {
	s.t.Helper()
	for _, q := range all {
		if got := s.ask(q.name, q.kind); got != q.want {
			s.t.Errorf("%v of %s: %q, want %q", q.kind, q.name, got, q.want)
		}
	}
}

func TestAnswer(t *testing.T) {
	s := newSite(t)
	s.bind(1, "10.67.1.1", "Laptop")
	s.bind(2, "10.67.1.2", "printer.somewhere.example")
	s.bind(1, "2001:db8:67::3", "laptop")
	s.bind(4, "10.68.0.10", "nameless")
	s.check(
		question{"laptop.lab.example.org", typeA, "10.67.1.1"},
		question{"LAPTOP.Lab.example.org", typeAAAA, "2001:db8:67::3"},
		question{"laptop.lab.example.org", dnsmessage.TypeALL, "10.67.1.1 2001:db8:67::3"},
		question{"laptop.lab.example.org", dnsmessage.TypeMX, ""}, // The name exists.
		question{"printer.lab.example.org", typeA, "10.67.1.2"},   // Only in the domain of its subnet.
		question{"printer.somewhere.example", typeA, "Refused"},
		question{"nobody.lab.example.org", typeA, "NameError"},
		question{"a.laptop.lab.example.org", typeA, "NameError"},
		question{"nameless.lab.example.org", typeA, "NameError"},
		question{"db-1.lab.example.org", typeA, "10.67.0.9"}, // It was never switched on.
		question{"n1.lab.example.org", typeA, "10.67.0.2"},
		question{"lab.example.org", dnsmessage.TypeNS, "n1.lab.example.org."},
		question{"lab.example.org", typeA, ""},
		question{"example.org", typeA, "Refused"},

		question{"1.1.67.10.in-addr.arpa", typePTR, "laptop.lab.example.org."},
		question{"9.0.67.10.in-addr.arpa", typePTR, "db-1.lab.example.org."},
		question{"2.0.67.10.in-addr.arpa", typePTR, "n1.lab.example.org."},
		question{"77.1.67.10.in-addr.arpa", typePTR, "NameError"},
		question{"10.0.68.10.in-addr.arpa", typePTR, "Refused"}, // That subnet has no names.
		question{"1.67.10.in-addr.arpa", typeA, ""},
		question{"67.10.in-addr.arpa", typeA, ""},
		question{"1.67.10.in-addr.arpa", dnsmessage.TypeNS, "n1.lab.example.org."},
		question{"01.1.67.10.in-addr.arpa", typePTR, "Refused"},
		question{"3." + strings.Repeat("0.", 19) + "7.6.0.0.8.b.d.0.1.0.0.2.ip6.arpa", typePTR, "laptop.lab.example.org."},
		question{"0.0.0.0.7.6.0.0.8.b.d.0.1.0.0.2.ip6.arpa", dnsmessage.TypeNS, "n1.lab.example.org."},
	)
}

// A name belongs to the client that got its address last, and is removed with the lease.
func TestAddresses_LastOneHasTheName(t *testing.T) {
	s := newSite(t)
	s.bind(1, "10.67.1.1", "laptop")
	s.bind(2, "10.67.1.2", "laptop")
	s.check(question{"laptop.lab.example.org", typeA, "10.67.1.2"})
	for a, forward := range map[string]bool{"10.67.1.1": false, "10.67.1.2": true, "10.67.0.9": true} {
		if name, _, got := names.Wanted(storage.ViewOf(s.State), netip.MustParseAddr(a)); name == "" || got != forward {
			t.Errorf("%s is to have the name %q, which leads to it: %t", a, name, got)
		}
	}
	s.bind(1, "10.67.1.1", "laptop") // A renewal does not make it the newest.
	s.check(question{"laptop.lab.example.org", typeA, "10.67.1.2"})
	if err := s.Must(storage.Release{
		Addr: netip.MustParseAddr("10.67.1.2"), Key: lease.HardwareKey(1, []byte{2, 0x67, 1, 0, 0, 2}),
	}); err != nil {
		t.Fatal(err)
	}
	s.check(question{"laptop.lab.example.org", typeA, "10.67.1.1"})
	s.Pass(48 * time.Hour)
	s.bind(3, "10.67.1.3", "")
	s.check(question{"laptop.lab.example.org", typeA, "NameError"})
	s.check(question{"1.1.67.10.in-addr.arpa", typePTR, "NameError"})
}

// A client that declines a name has none, even after a renewal that does not mention names, until it requests
// one.
func TestAddresses_DD_003_Unnamed(t *testing.T) {
	s := newSite(t)
	none := question{"phone.lab.example.org", typeA, "NameError"}
	s.bindAs(1, "10.67.1.1", "phone", true)
	s.check(none)
	s.check(question{"1.1.67.10.in-addr.arpa", typePTR, "NameError"})
	s.bind(1, "10.67.1.1", "")
	s.check(none)
	s.bind(1, "10.67.1.1", "phone")
	s.check(question{"phone.lab.example.org", typeA, "10.67.1.1"})
}

// Clients cannot take reserved names or the names of nodes, in either forward or reverse lookups.
func TestAddresses_NotForTheTaking(t *testing.T) {
	s := newSite(t)
	for i, name := range []string{"db-1", "N1", "wpad", "isatap", "localhost"} {
		a := netip.AddrFrom4([4]byte{10, 67, 1, byte(i)})
		s.bind(byte(i), a.String(), name)
		at := strings.ToLower(name)
		if got := names.Addresses(storage.ViewOf(s.State), at, "lab.example.org"); slices.Contains(got, a) {
			t.Errorf("%s is the client's: %v", name, got)
		}
		if got := names.Of(storage.ViewOf(s.State), a); got != "" {
			t.Errorf("%v is called %s", a, got)
		}
	}
}

// Unsupported or malformed messages get the appropriate DNS error, or no answer.
func TestAnswer_OtherMessages(t *testing.T) {
	s := newSite(t)
	v := storage.ViewOf(s.State)
	name := dnsmessage.MustNewName("laptop.lab.example.org.")
	pack := func(change func(*dnsmessage.Message)) []byte {
		m := dnsmessage.Message{Questions: []dnsmessage.Question{{Name: name, Type: typeA, Class: dnsmessage.ClassINET}}}
		change(&m)
		b, err := m.Pack()
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	for what, tt := range map[string]struct {
		message []byte
		want    dnsmessage.RCode
	}{
		"an update":      {pack(func(m *dnsmessage.Message) { m.OpCode = 5 }), dnsmessage.RCodeNotImplemented},
		"no question":    {pack(func(m *dnsmessage.Message) { m.Questions = nil }), dnsmessage.RCodeFormatError},
		"another class":  {pack(func(m *dnsmessage.Message) { m.Questions[0].Class = 3 }), dnsmessage.RCodeRefused},
		"cut off":        {pack(func(*dnsmessage.Message) {})[:20], dnsmessage.RCodeFormatError},
		"no class":       {bytes.TrimSuffix(pack(func(*dnsmessage.Message) {}), []byte{0, 1}), dnsmessage.RCodeFormatError},
		"EDNS version 1": {pack(withEDNS(1)), 0}, // The upper bits of the RCODE are in the option.
	} {
		var m dnsmessage.Message
		if err := m.Unpack(Answer(v, tt.message, stranger, true)); err != nil || m.RCode != tt.want {
			t.Errorf("%s: %v, %v, want %v", what, m.RCode, err, tt.want)
		}
	}
	var m dnsmessage.Message
	if err := m.Unpack(Answer(v, pack(func(m *dnsmessage.Message) {
		withEDNS(0)(m)
		m.Additionals[0].Body = &dnsmessage.OPTResource{Options: []dnsmessage.Option{{Code: 8, Data: []byte{9}}}}
	}), stranger, true)); err != nil || len(m.Additionals) != 1 {
		t.Errorf("a malformed EDNS option: %v, %v, want a reply with EDNS", m.Additionals, err)
	}
	for what, message := range map[string][]byte{
		"a reply": pack(func(m *dnsmessage.Message) { m.Response = true }), "nothing": nil, "a few octets": {1, 2, 3},
	} {
		if got := Answer(v, message, stranger, true); got != nil {
			t.Errorf("%s is answered", what)
		}
	}
}

func withEDNS(version uint32) func(*dnsmessage.Message) {
	return func(m *dnsmessage.Message) {
		m.Additionals = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{
				Name: dnsmessage.MustNewName("."), Type: dnsmessage.TypeOPT, Class: 1232, TTL: version << 16,
			},
			Body: &dnsmessage.OPTResource{},
		}}
	}
}

func FuzzAnswer(f *testing.F) {
	f.Add([]byte("\x00\x43\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x06laptop\x03lab\x07example\x03org\x00\x00\x01\x00\x01"))
	state := storage.New()
	f.Fuzz(func(t *testing.T, message []byte) {
		if b := Answer(storage.ViewOf(state), message, stranger, true); len(b) > sizeMost {
			t.Errorf("%d octets", len(b))
		}
	})
}

// After a restore, the clients in the backup keep their names until they have had time to renew. After that,
// secondary servers see that the zone has changed.
func TestAnswer_AfterARestore(t *testing.T) {
	s := newSite(t)
	s.bind(1, "10.67.1.1", "gone")
	s.Pass(48 * time.Hour)
	s.bind(2, "10.67.1.2", "laptop")
	if r := s.State.Revive(storage.Found{
		ClusterID: "another", CACert: []byte{1}, CAKey: []byte{2}, Node: storagetest.Member("n1", "10.67.0.2"),
	}, 0); r.Refusal != storage.Granted {
		t.Fatal(r.Detail)
	}
	s.Pass(time.Minute)
	s.Apply(storage.Tick{})
	s.check(
		question{"laptop.lab.example.org", typeA, "10.67.1.2"},
		question{"2.1.67.10.in-addr.arpa", typePTR, "laptop.lab.example.org."},
		question{"gone.lab.example.org", typeA, "NameError"},
	)
	recovering := s.serial("lab.example.org")
	s.Apply(storage.EndRecovery{})
	s.check(question{"laptop.lab.example.org", typeA, "10.67.1.2"}) // Its lease is still valid.
	s.Pass(48 * time.Hour)
	s.Apply(storage.Tick{})
	s.check(question{"laptop.lab.example.org", typeA, "NameError"})
	if got := s.serial("lab.example.org"); got <= recovering {
		t.Errorf("the serial number is %d after %d", got, recovering)
	}
}

package zones

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// The secondary server of newSite, and an unrelated address.
var (
	secondary = netip.MustParseAddr("10.67.0.53")
	stranger  = netip.MustParseAddr("10.67.1.200")
)

// transfer returns the records of a zone transfer, one per line, and the number of messages. With a serial
// number it requests an incremental transfer.
func (s site) transfer(zone string, from netip.Addr, serial uint32) (lines []string, messages int) {
	s.t.Helper()
	apex := dnsmessage.MustNewName(zone + ".")
	q := dnsmessage.Message{Questions: []dnsmessage.Question{{Name: apex, Type: typeAXFR, Class: dnsmessage.ClassINET}}}
	if serial != 0 {
		q.Questions[0].Type = typeIXFR
		q.Authorities = []dnsmessage.Resource{record(apex, 0, &dnsmessage.SOAResource{NS: apex, MBox: apex, Serial: serial})}
	}
	b, err := q.Pack()
	if err != nil {
		s.t.Fatal(err)
	}
	take := func(b []byte) {
		var m dnsmessage.Message
		if err := m.Unpack(b); err != nil {
			s.t.Fatal(err)
		}
		if m.RCode != 0 {
			lines = append(lines, fmt.Sprint("rcode ", uint16(m.RCode)))
		}
		for _, a := range m.Answers {
			lines = append(lines, a.Header.Name.String()+" "+dataOf(a.Body))
		}
		messages++
	}
	t, ok := TransferOf(storage.ViewOf(s.State), b, from)
	if !ok {
		take(Answer(storage.ViewOf(s.State), b, from, false))
		return lines, messages
	}
	for b := range t.Messages(s.State.Freeze().Leases) {
		take(b)
	}
	return lines, messages
}

// serial returns the serial number of a zone.
func (s site) serial(zone string) (n uint32) {
	s.t.Helper()
	if _, err := fmt.Sscanf(s.ask(zone, dnsmessage.TypeSOA), "serial %d", &n); err != nil {
		s.t.Fatal(err)
	}
	return n
}

// A secondary server gets exactly the names with which the nodes answer.
func TestTransfer(t *testing.T) {
	s := newSite(t)
	s.bind(1, "10.67.1.1", "Laptop")
	s.bind(2, "10.67.1.2", "laptop")
	s.bind(3, "10.67.1.3", "printer")
	s.bind(4, "10.68.0.10", "nameless")
	s.bind(5, "10.67.1.5", "N1") // the name of the node
	soa := fmt.Sprint("serial ", s.serial("lab.example.org"))
	for zone, want := range map[string]string{
		"lab.example.org": "lab.example.org. " + soa + ", lab.example.org. n1.lab.example.org., " +
			"db-1.lab.example.org. 10.67.0.9, n1.lab.example.org. 10.67.0.2, laptop.lab.example.org. 10.67.1.2, " +
			"printer.lab.example.org. 10.67.1.3, lab.example.org. " + soa,
		"1.67.10.in-addr.arpa": "1.67.10.in-addr.arpa. " + soa + ", 1.67.10.in-addr.arpa. n1.lab.example.org., " +
			"1.1.67.10.in-addr.arpa. laptop.lab.example.org., 2.1.67.10.in-addr.arpa. laptop.lab.example.org., " +
			"3.1.67.10.in-addr.arpa. printer.lab.example.org., " +
			"1.67.10.in-addr.arpa. " + soa,
		"0.67.10.in-addr.arpa": "0.67.10.in-addr.arpa. " + soa + ", 0.67.10.in-addr.arpa. n1.lab.example.org., " +
			"2.0.67.10.in-addr.arpa. n1.lab.example.org., 9.0.67.10.in-addr.arpa. db-1.lab.example.org., " +
			"0.67.10.in-addr.arpa. " + soa,
		"laptop.lab.example.org": "rcode 9",
		"example.org":            "rcode 9",
		"68.10.in-addr.arpa":     "rcode 9",
	} {
		lines, _ := s.transfer(zone, secondary, 0)
		if got := strings.Join(lines, ", "); got != want {
			t.Errorf("%s:\n%s\nwant\n%s", zone, got, want)
		}
	}
	if got, _ := s.transfer("lab.example.org", stranger, 0); len(got) != 1 || got[0] != "rcode 5" {
		t.Errorf("a stranger gets %v", got)
	}
	if got, _ := s.transfer("lab.example.org", netip.MustParseAddr("10.67.0.2"), 0); len(got) != 7 {
		t.Errorf("the node itself gets %v", got)
	}
}

// An up-to-date secondary server gets no transfer, and an outdated one gets the whole zone.
func TestTransfer_Incremental(t *testing.T) {
	s := newSite(t)
	s.bind(1, "10.67.1.1", "laptop")
	serial := s.serial("lab.example.org")
	s.bind(1, "10.67.1.1", "laptop")
	if got, _ := s.transfer("lab.example.org", secondary, serial); len(got) != 1 || !strings.Contains(got[0], "serial") {
		t.Errorf("nothing changed: %v, want the start of authority alone", got)
	}
	s.bind(2, "2001:db8:67::2", "printer")
	if got, _ := s.transfer("lab.example.org", secondary, serial); len(got) != 7 {
		t.Errorf("a name is new: %v, want the whole zone", got)
	}
}

// A large zone is sent in many messages, with each name once.
func TestTransfer_Large(t *testing.T) {
	s := newSite(t)
	domain := "lab.example.org"
	if err := s.Must(storage.SetConfig{Expected: 1, Author: "test", Config: &config.Config{
		Settings: config.Settings{DDNS: config.DDNS{Domain: &domain, Transfer: []netip.Prefix{netip.PrefixFrom(secondary, 32)}}},
		Subnets: []config.Subnet{{
			Prefix: netip.MustParsePrefix("10.67.0.0/16"),
			Pools: []config.Pool{{Range: config.AddrRange{
				First: netip.MustParseAddr("10.67.4.0"), Last: netip.MustParseAddr("10.67.63.255"),
			}}},
		}},
	}}); err != nil {
		t.Fatal(err)
	}
	const n = 2000
	for i := range n {
		c := storage.Client{HType: 1, CHAddr: fmt.Sprintf("%06d", i), Hostname: fmt.Sprint("host-", i)}
		c.Key = lease.HardwareKey(1, []byte(c.CHAddr))
		a := netip.AddrFrom4([4]byte{10, 67, byte(4 + i/256), byte(i)})
		if err := s.Must(storage.Bind{Client: c, Addr: a, Mode: storage.Selecting}); err != nil {
			t.Fatal(err)
		}
	}
	lines, messages := s.transfer(domain, secondary, 0)
	seen := make(map[string]bool)
	for _, l := range lines[1:] {
		seen[l] = true
	}
	if len(lines) != n+4 || len(seen) != n+3 || messages != (n+4+recordsPerMessage-1)/recordsPerMessage {
		t.Errorf("%d records, %d different ones, in %d messages", len(lines), len(seen), messages)
	}
}

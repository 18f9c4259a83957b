package rehearse

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"port67/ops/capture"
	"port67/ops/importer"
	"port67/storage"
	"port67/storage/configfile"
	"port67/test/bulk"
)

const siteYAML = `
lease: {default: 1h, min: 1h, max: 1h}
options: {domain-name-servers: [10.67.0.53]}
classes:
  - {name: cameras, test: 'pkt.raw("vendor-class-identifier") == b"cam"', boot-file-name: cam.bin}
subnets:
  - prefix: 10.67.0.0/16
    pools:
      - range: 10.67.1.1-10.67.1.4
      - {range: 10.67.2.1-10.67.2.9, classes: [cameras]}
    reservations:
      - {hardware: "02:67:00:00:00:63", address: 10.67.0.99}
  - prefix: 10.68.0.0/16
    pools: [{range: 10.68.1.0-10.68.250.255}]
`

const (
	discover, offer, request, ack, nak, release = 1, 2, 3, 5, 6, 7

	began = 1_800_000_000
)

var addr = netip.MustParseAddr

// site writes the traffic of an old server into a rehearsal.
type site struct {
	t testing.TB
	*Move
	now           time.Time
	xid           uint32
	server, relay string
	seconds       uint32
	sent, told    []byte // further options of clients, and of the server
}

// newSite rehearses siteYAML with replacements, given as pairs of old and new text.
func newSite(t testing.TB, leases []importer.Lease, edits ...string) *site {
	t.Helper()
	imported, problems := configfile.Decode("old", []byte(siteYAML))
	edited, more := configfile.Decode("new", []byte(strings.NewReplacer(edits...).Replace(siteYAML)))
	if len(problems)+len(more) > 0 {
		t.Fatal(problems, more)
	}
	now := time.Unix(began, 0)
	m, err := New(Options{Imported: imported, Config: edited, Leases: leases, Now: now, TellsRemainder: true})
	if err != nil {
		t.Fatal(err)
	}
	return &site{t: t, Move: m, now: now, server: "10.67.0.2", relay: "0.0.0.0", seconds: 3600}
}

func hardware(n int) []byte { return []byte{2, 0x67, 0, byte(n >> 16), byte(n >> 8), byte(n)} }

func opt(code byte, data string) []byte { return append([]byte{code, byte(len(data))}, data...) }

func addrOpt(code byte, a string) []byte { return opt(code, string(addr(a).AsSlice())) }

func leaseOf(n int, a string, heard int64) importer.Lease {
	return importer.Lease{Addr: addr(a), CHAddr: hardware(n), Lifetime: 3600, Expire: began + heard + 3600}
}

// send adds a message of client n, or a reply to it. a is its ciaddr or yiaddr.
func (s *site) send(kind byte, n int, a string, options ...[]byte) {
	b := make([]byte, 240, 320)
	b[0], b[1], b[2] = 1, 1, 6
	binary.BigEndian.PutUint32(b[4:], s.xid)
	copy(b[28:], hardware(n))
	copy(b[236:], "\x63\x82\x53\x63")
	d := capture.Datagram{
		Time: s.now, Src: netip.AddrPortFrom(addr(a), 68), Dst: netip.AddrPortFrom(addr("255.255.255.255"), 67),
	}
	switch {
	case kind == offer || kind == ack || kind == nak:
		b[0], d.Src = 2, netip.AddrPortFrom(addr(s.server), 67)
		copy(b[16:], addr(a).AsSlice())
		options = append(options, addrOpt(54, s.server), opt(51, string(binary.BigEndian.AppendUint32(nil, s.seconds))),
			opt(1, "\xff\xff\x00\x00"), addrOpt(6, "10.67.0.53"), s.told)
	case a != "0.0.0.0":
		copy(b[12:], addr(a).AsSlice())
		d.Dst = netip.AddrPortFrom(addr(s.server), 67)
		options = append(options, opt(55, "\x01\x06\x43"), s.sent)
	default:
		copy(b[24:], addr(s.relay).AsSlice())
		options = append(options, opt(55, "\x01\x06\x43"), s.sent)
	}
	b = append(b, 53, 1, kind)
	for _, o := range options {
		b = append(b, o...)
	}
	d.Payload = append(b, 255)
	if err := s.Add(&d); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) pass(d time.Duration) { s.now, s.xid = s.now.Add(d), s.xid+1 }

func (s *site) boot(n int, a string) {
	s.pass(time.Millisecond)
	s.send(discover, n, "0.0.0.0")
	s.send(offer, n, a)
	s.send(request, n, "0.0.0.0", addrOpt(50, a), addrOpt(54, s.server))
	s.send(ack, n, a)
}

func (s *site) renew(n int, a string) {
	s.pass(time.Millisecond)
	s.send(request, n, a)
	s.send(ack, n, a)
}

func (s *site) camera(n int, a string) {
	s.sent, s.told = opt(60, "cam"), opt(67, "cam.bin\x00")
	s.boot(n, a)
	s.sent, s.told = nil, nil
}

// want ends the rehearsal, and checks its first line and its groups.
func (s *site) want(headline string, groups ...string) *Result {
	s.t.Helper()
	r, err := s.Finish()
	if err != nil {
		s.t.Fatal(err)
	}
	var got []string
	noticed, _ := r.Groups()
	for _, g := range noticed {
		got = append(got, fmt.Sprintf("%d %s %s %s>%s", len(g.Clients), g.Keyword, g.What, g.Before, g.After))
	}
	if r.Headline() != headline || strings.Join(got, "\n") != strings.Join(groups, "\n") {
		s.t.Errorf("got %s %q\nwant %s %q", r.Headline(), got, headline, groups)
	}
	return r
}

func TestMove_TheTimeOfTheLeaseFileDoesNotMatter(t *testing.T) {
	for name, leases := range map[string][]importer.Lease{
		"none":   nil,
		"before": {leaseOf(7, "10.67.1.1", -3000), leaseOf(2, "10.67.1.4", -3000)},
		"during": {leaseOf(1, "10.67.1.1", 0), leaseOf(2, "10.67.1.2", 0)},
		"after":  {leaseOf(3, "10.67.1.1", 60), leaseOf(9, "10.67.1.2", 9000)},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, leases)
			s.renew(1, "10.67.1.1")
			s.boot(2, "10.67.1.2")
			s.pass(time.Minute)
			s.send(release, 1, "10.67.1.1", addrOpt(54, s.server))
			s.boot(3, "10.67.1.1")
			s.renew(2, "10.67.1.2")
			s.want("3 clients: 3 keep their address and settings.")
		})
	}
}

func TestMove_PartnersThirdServersAndRetransmissions(t *testing.T) {
	s := newSite(t, nil)
	s.send(ack, 8, "10.67.1.4") // The capture begins inside an exchange.
	s.pass(time.Second)
	s.send(discover, 1, "0.0.0.0")
	s.send(discover, 1, "0.0.0.0")
	s.server = "192.168.1.1"
	s.send(offer, 1, "192.168.1.7")
	s.server = "10.67.0.3"
	s.send(offer, 1, "10.67.1.3")
	s.pass(time.Second)
	s.send(discover, 2, "0.0.0.0") // The first answer is lost.
	s.pass(8 * time.Second)
	s.boot(2, "10.67.1.2")
	s.pass(time.Second)
	s.send(discover, 3, "0.0.0.0") // The answers of the partner are not in the capture.
	s.send(request, 3, "0.0.0.0", addrOpt(50, "10.67.1.1"), addrOpt(54, "10.67.0.2"))
	s.pass(time.Minute)
	s.send(discover, 4, "0.0.0.0") // The capture ends before the answer.
	r := s.want("3 clients: 2 keep their address and settings, 1 could not be checked.")
	if got := fmt.Sprint(r.Servers, r.Others, r.Unanswered, r.Compared); got != "[10.67.0.2 10.67.0.3] [192.168.1.1] 1 3" {
		t.Errorf("got servers, others, unanswered and compared %s", got)
	}
}

func TestMove_LateAnswerToARetransmission(t *testing.T) {
	s := newSite(t, nil)
	s.send(request, 1, "10.67.1.1")
	s.now = s.now.Add(4 * time.Second)
	s.send(request, 1, "10.67.1.1")
	s.now = s.now.Add(2 * time.Second)
	s.send(ack, 1, "10.67.1.1")
	s.want("1 client: 1 keeps its address and settings.")
}

func TestMove_PoolTooSmall(t *testing.T) {
	s := newSite(t, nil, "10.67.1.1-10.67.1.4", "10.67.1.3-10.67.1.5")
	s.boot(1, "10.67.1.1")
	s.renew(2, "10.67.1.2")
	s.boot(3, "10.67.1.3")
	s.boot(4, "10.67.1.4")
	s.pass(30 * time.Minute)
	s.renew(1, "10.67.1.1")
	s.want("4 clients: 2 keep their address and settings, 1 gets no answer, 1 gets another address.",
		"1 outside_pools answer 10.67.1.2>", "1 outside_pools address 10.67.1.1>10.67.1.5")
}

func TestMove_ReleasedAddressesStayBookedInAFullPool(t *testing.T) {
	s := newSite(t, nil)
	for n := 1; n <= 4; n++ {
		s.boot(n, fmt.Sprint("10.67.1.", n))
	}
	s.send(release, 1, "10.67.1.1", addrOpt(54, s.server))
	s.pass(time.Minute)
	s.boot(5, "10.67.1.1")
	s.want("5 clients: 4 keep their address and settings, 1 gets no answer.", "1 exhausted answer 10.67.1.1>")
}

func TestMove_ClassNoLongerMatches(t *testing.T) {
	s := newSite(t, nil, `b"cam"`, `b"kam"`, "10.67.1.1-10.67.1.4", "10.67.1.1-10.67.1.2")
	s.camera(1, "10.67.1.1")
	s.camera(2, "10.67.2.1")
	s.want("2 clients: 0 keep their address and settings, 1 gets another address, 1 gets no boot file.",
		"2 class_mismatch boot-file-name cam.bin>", "1 class_mismatch address 10.67.2.1>10.67.1.2")
}

func TestMove_MissingOptionAndSubnet(t *testing.T) {
	s := newSite(t, nil, "domain-name-servers", "ntp-servers", "10.68.", "10.69.")
	s.boot(1, "10.67.1.1")
	s.relay = "10.68.0.1"
	s.boot(2, "10.68.1.1")
	s.want("2 clients: 0 keep their address and settings, 1 gets no answer, 1 gets no DNS server.",
		"1 unknown_link answer 10.68.1.1>", "1 not_set domain-name-servers 10.67.0.53>")
}

func TestMove_ClientThatWasNeverServed(t *testing.T) {
	s := newSite(t, nil)
	s.boot(1, "10.67.1.1")
	s.send(discover, 0x63, "0.0.0.0")
	s.pass(time.Minute)
	s.renew(1, "10.67.1.1")
	s.server = "10.67.0.2"
	s.send(discover, 2, "0.0.0.0")
	s.pass(time.Minute)
	s.renew(1, "10.67.1.1")
	r, _ := s.Finish()
	if noticed, _ := r.Groups(); len(noticed) != 1 || noticed[0].Keyword != "served" ||
		noticed[0].Title() != "1 client gets an answer for the first time" {
		t.Errorf("got %s", r.Headline())
	}
}

func TestMove_LeaseTimes(t *testing.T) {
	s := newSite(t, nil)
	s.seconds = 3317 // The remainder of a lease.
	s.renew(1, "10.67.1.1")
	s.seconds = 300 // The first lease of a failover pair.
	s.boot(2, "10.67.1.2")
	s.seconds = 3600
	s.renew(2, "10.67.1.2")
	s.seconds = 1800
	s.boot(3, "10.67.1.3")
	s.want("3 clients: 2 keep their address and settings, 1 gets another lease time.", "1 other_value lease 30m>1h")
}

// A node answers a renewal with the rest of the booking, which is short in a full pool. That is no difference.
func TestMove_RenewalsInAFullPool(t *testing.T) {
	s := newSite(t, nil)
	for n := 1; n <= 4; n++ {
		s.boot(n, fmt.Sprint("10.67.1.", n))
	}
	s.pass(25 * time.Minute)
	s.renew(4, "10.67.1.4")
	s.want("4 clients: 4 keep their address and settings.")
}

func TestMove_Identities(t *testing.T) {
	s := newSite(t, []importer.Lease{leaseOf(2, "10.67.1.2", -5)})
	for range 2 { // Firmware and system share an address.
		s.sent = opt(60, "PXEClient")
		s.boot(1, "10.67.1.1")
		s.sent = opt(61, "system")
		s.boot(1, "10.67.1.1")
	}
	s.sent = opt(61, "not in the lease file")
	s.renew(2, "10.67.1.2")
	r, _ := s.Finish()
	if noticed, _ := r.Groups(); len(noticed) != 1 || noticed[0].Keyword != "held_by_other" ||
		fmt.Sprint(noticed[0].Clients) != "[02:67:00:00:00:02]" {
		t.Errorf("got %s", r.Headline())
	}
}

func TestMove_WithoutCapture(t *testing.T) {
	s := newSite(t, []importer.Lease{
		leaseOf(1, "10.67.1.1", -5), leaseOf(2, "10.67.2.1", -5), leaseOf(3, "10.67.1.3", -9000),
	}, "10.67.0.99", "10.67.0.98")
	r := s.want("3 clients: 1 keeps its address, 1 gets another address, 1 could not be checked.",
		"1 reserved address 10.67.0.99>10.67.0.98")
	if r.Unjudged != 1 {
		t.Errorf("got %d unjudged clients, want the camera", r.Unjudged)
	}
}

func TestMove_OnlyOneDirection(t *testing.T) {
	s := newSite(t, nil)
	s.send(discover, 1, "0.0.0.0")
	if _, err := s.Finish(); !errors.Is(err, ErrNothingCompared) {
		t.Errorf("got %v", err)
	}
}

// day adds n messages of a number of clients: each boots, and renews three times.
func (s *site) day(clients, n int) {
	s.relay = "10.68.0.1"
	for i := 0; s.result.Messages < n; i++ {
		c := i % clients
		a := netip.AddrFrom4([4]byte{10, 68, byte(1 + c>>8), byte(c)}).String()
		if s.pass(30 * time.Minute / time.Duration(clients)); i/clients%4 == 0 {
			s.boot(c+256, a)
		} else {
			s.renew(c+256, a)
		}
	}
}

func heap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

func TestMove_MemoryDoesNotGrowWithTheCapture(t *testing.T) {
	bulk.Postpone(t)
	s := newSite(t, nil)
	s.day(100, 6_000)
	// A state keeps the digests of its last 65,536 log entries, in a ring of 2.6 MB that is allocated on demand.
	for range 1 << 16 {
		s.stage.Apply(storage.Tick{})
	}
	before := heap()
	s.day(100, 26_000)
	if grown := heap() - before; grown >= 20_000 {
		t.Errorf("20,000 more messages took %d bytes, want less than one byte per message", grown)
	} else {
		t.Logf("20,000 more messages took %d bytes", grown)
	}
	s.want("100 clients: 100 keep their address and settings.")
}

// BenchmarkMove includes the time to build the messages. Its rate is per second of processor time.
func BenchmarkMove(b *testing.B) {
	cpu := func() float64 {
		var u syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
		return float64(u.Utime.Nano()+u.Stime.Nano()) / 1e9
	}
	s, start := newSite(b, nil), cpu()
	s.day(5000, b.N)
	b.ReportMetric(float64(b.N)/(cpu()-start), "messages/cpu-s")
	b.ReportMetric(float64(heap())/1e6, "heap-MB")
	runtime.KeepAlive(s)
}

func FuzzMove(f *testing.F) {
	header := "\x01\x06\x00" + strings.Repeat("\x00", 12) + "\x0a\x43\x01\x01" + strings.Repeat("\x00", 216) + "\x63\x82\x53\x63"
	f.Add([]byte("\x01"+header+"\x35\x01\x03\x32\x04\x0a\x43\x01\x01"), []byte("\x02"+header+"\x35\x01\x05"), false)
	ia := "\x00\x00\x01\x00\x01\x00\x03abc\x00\x02\x00\x03def\x00\x03\x00\x28" + strings.Repeat("\x00", 12) +
		"\x00\x05\x00\x18" + strings.Repeat("\x20", 24)
	f.Add([]byte("\x03"+ia), []byte("\x07"+ia), true)
	f.Fuzz(func(t *testing.T, message, answer []byte, ipv6 bool) {
		s, at := newSite(t, nil), netip.MustParseAddrPort("10.67.0.2:67")
		if ipv6 {
			at = netip.MustParseAddrPort("[fe80::1]:547")
			s.Servers = []netip.Addr{at.Addr()}
		}
		for _, b := range [][]byte{message, answer} {
			if err := s.Add(&capture.Datagram{Time: s.now, Src: at, Dst: at, Payload: b}); err != nil {
				t.Fatal(err)
			}
		}
		if r, err := s.Finish(); err == nil && r.Headline() == "" {
			t.Error("no headline")
		}
	})
}

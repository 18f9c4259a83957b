package ddnsclient

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"port67/server/dns/ddns"
	"port67/server/dns/ddns/zonetest"
	"port67/storage/config"
	"port67/storage/zone"
)

const secret = "a secret of thirty-two octets..."

// server is a DNS server on this machine.
type server struct {
	zone  zonetest.Zone
	codes map[string]int // forced response codes, by zone or by queried name
	mute  bool
	plain atomic.Bool // answers are not signed
}

// start starts a server for example.org, and returns its Target with a key that the server knows.
func (s *server) start(t *testing.T) Target {
	t.Helper()
	packets, stream := listenBoth(t)
	at := netip.MustParseAddrPort(stream.Addr().String())
	secrets := map[string]string{"port67.": base64.StdEncoding.EncodeToString([]byte(secret))}
	for _, l := range []*dns.Server{
		{PacketConn: packets, Handler: s, TsigSecret: secrets, MsgAcceptFunc: accept},
		{Listener: stream, Handler: s, TsigSecret: secrets, MsgAcceptFunc: accept},
	} {
		started := make(chan struct{})
		l.NotifyStartedFunc = func() { close(started) }
		go func() { _ = l.ActivateAndServe() }()
		<-started
		t.Cleanup(func() { _ = l.Shutdown() })
	}
	key := zone.Key{Name: "port67", Algorithm: "hmac-sha256", Secret: []byte(secret)}
	return Target{Server: config.ZoneServer{Addr: at}, Zone: "example.org", Key: &key}
}

// listenBoth opens one port for UDP and TCP. The kernel chooses a port that is free for only one of them.
func listenBoth(t *testing.T) (packets net.PacketConn, stream net.Listener) {
	t.Helper()
	var err error
	for range 100 {
		if stream, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			break
		}
		if packets, err = net.ListenPacket("udp", stream.Addr().String()); err == nil {
			return packets, stream
		}
		_ = stream.Close()
	}
	t.Fatal(err)
	return nil, nil
}

func accept(dns.Header) dns.MsgAcceptAction { return dns.MsgAccept }

// ServeDNS implements dns.Handler.
func (s *server) ServeDNS(w dns.ResponseWriter, m *dns.Msg) {
	if s.mute {
		return
	}
	out := new(dns.Msg)
	out.SetReply(m)
	signed := m.IsTsig()
	switch {
	case signed != nil && w.TsigStatus() != nil:
		out.Rcode = dns.RcodeNotAuth
		out.SetTsig(signed.Hdr.Name, signed.Algorithm, fudge, time.Now().Unix())
		out.IsTsig().Error = dns.RcodeBadSig
		if errors.Is(w.TsigStatus(), dns.ErrSecret) {
			out.IsTsig().Error = dns.RcodeBadKey
		}
		_ = w.WriteMsg(out)
		return
	case m.Opcode == dns.OpcodeQuery && s.codes[m.Question[0].Name] == 0:
		for _, r := range s.zone.Query(strings.TrimSuffix(m.Question[0].Name, "."), ddns.Type(m.Question[0].Qtype)) {
			out.Answer = append(out.Answer, record(r))
		}
	case s.codes[m.Question[0].Name] != 0:
		out.Rcode = s.codes[m.Question[0].Name]
	default:
		out.Rcode = int(s.zone.Update(ddns.Message{Needs: read(m.Answer), Changes: read(m.Ns)}))
	}
	if signed != nil && !s.plain.Load() {
		out.SetTsig(signed.Hdr.Name, signed.Algorithm, fudge, time.Now().Unix())
	}
	_ = w.WriteMsg(out)
}

// read converts received records back to ddns.RR.
func read(all []dns.RR) (out []ddns.RR) {
	for _, r := range all {
		var raw dns.RFC3597
		if err := raw.ToRFC3597(r); err != nil {
			panic(err)
		}
		data, err := hex.DecodeString(raw.Rdata)
		if err != nil {
			panic(err)
		}
		out = append(out, ddns.RR{
			Name: strings.TrimSuffix(r.Header().Name, "."), Type: ddns.Type(r.Header().Rrtype),
			Class: ddns.Class(r.Header().Class), TTL: r.Header().Ttl, Data: string(data),
		})
	}
	return out
}

// add returns the message that adds a name to the zone.
func add(name string) ddns.Message {
	c := ddns.Begin(ddns.Change{
		Zone: &config.Zone{Name: "example.org", DHCID: true}, Action: ddns.AddForward, Name: name,
		Addr: netip.MustParseAddr("10.67.1.5"), TTL: 600,
	})
	return c.Update()
}

func TestClient_WritesAndAsks(t *testing.T) {
	var s server
	to, c := s.start(t), New(Options{})
	if code, err := c.Update(t.Context(), to, add("laptop.example.org")); code != 0 || err != nil {
		t.Fatal(code, err)
	}
	if code, err := c.Update(t.Context(), to, add("laptop.example.org")); code != ddns.YXRRSet || err != nil {
		t.Errorf("the same again: %v, %v, want the server's word that the name is there", code, err)
	}
	var many ddns.Message // Too long for a datagram, so it is sent over TCP.
	for _, name := range []string{"a", "b", "c", "d", "e", "f", "g", "h"} {
		many.Join(add(name + ".example.org"))
	}
	if code, err := c.Update(t.Context(), to, many); code != 0 || err != nil {
		t.Fatal(code, err)
	}
	if n := len(s.zone.Lines()); n != 18 {
		t.Errorf("%d records: %q, want an address and a DHCID for 9 names", n, s.zone.Lines())
	}
	got, err := c.Query(t.Context(), to, "laptop.example.org", []ddns.Type{ddns.TypeA, ddns.TypeDHCID})
	if err != nil || len(got.Found) != 2 || got.Found[0].Data != "\x0a\x43\x01\x05" {
		t.Errorf("asked: %v, %v", got, err)
	}
}

func TestClient_SaysWhatIsWrong(t *testing.T) {
	s := server{codes: map[string]int{
		"refused.": dns.RcodeRefused, "notauth.": dns.RcodeNotAuth, "notzone.": dns.RcodeNotZone,
		"notimp.": dns.RcodeNotImplemented, "servfail.": dns.RcodeServerFailure, "formerr.": dns.RcodeFormatError,
		"other.": dns.RcodeStatefulTypeNotImplemented,
	}}
	to, c := s.start(t), New(Options{})
	for name := range s.codes {
		to.Zone = strings.TrimSuffix(name, ".")
		check(t, c, to, to.Zone, "127.0.0.1")
	}
	to.Zone = "example.org"
	unknown, wrong := *to.Key, *to.Key
	unknown.Name, wrong.Secret = "nobody", []byte("another")
	check(t, c, Target{Server: to.Server, Zone: to.Zone, Key: &unknown}, "badkey", "does not know the key nobody")
	check(t, c, Target{Server: to.Server, Zone: to.Zone, Key: &wrong}, "badsig", "a different secret")
	check(t, c, Target{Server: to.Server, Zone: to.Zone, Key: &wrong}, "badsig", "dhcpctl zone key add "+wrong.Name+" < FILE")
	gss := zone.Key{Name: "ad", Algorithm: AlgorithmGSS}
	check(t, c, Target{Server: to.Server, Zone: to.Zone, Key: &gss}, "key", "gss-tsig")
	s.plain.Store(true)
	check(t, c, to, "badsig", "not signed")
}

func check(t *testing.T, c *Client, to Target, result, part string) {
	t.Helper()
	_, err := c.Update(t.Context(), to, add("laptop.example.org"))
	var got *Trouble
	if !errors.As(err, &got) || got.Result != result || !strings.Contains(got.Text, part) || !strings.Contains(got.Text, ":") {
		t.Errorf("%s: %v, want %s with %q and a remedy", to.Zone, err, result, part)
	}
}

func TestClient_ASilentServer(t *testing.T) {
	s := server{mute: true}
	check(t, New(Options{Wait: time.Millisecond}), s.start(t), "silent", "does not answer")
}

// A leader that was paused sends nothing, because another leader may have written in the meantime.
func TestClient_SendsNothingLate(t *testing.T) {
	var s server
	to := s.start(t)
	to.Noted = time.Now().Add(-SentMax - time.Second)
	if _, err := New(Options{}).Update(t.Context(), to, add("laptop.example.org")); !errors.Is(err, ErrLate) {
		t.Errorf("%v, want %v", err, ErrLate)
	}
	if len(s.zone.Lines()) > 0 {
		t.Errorf("written: %q", s.zone.Lines())
	}
}

func TestClient_CheckLeavesTheZoneAlone(t *testing.T) {
	s := server{codes: map[string]int{"refused.": dns.RcodeRefused}}
	to, c := s.start(t), New(Options{})
	s.zone.Add(zonetest.Address("printer.example.org", "10.67.1.7"))
	z := config.Zone{Name: "example.org", DHCID: true, Key: "port67", Servers: []config.ZoneServer{to.Server}}
	if got := c.Check(context.Background(), &z, to.Key); len(got) != 1 || got[0].Err != nil {
		t.Errorf("a zone that can be written: %v", got)
	}
	if got := s.zone.Lines(); !slices.Equal(got, []string{"printer.example.org 10.67.1.7"}) {
		t.Errorf("the zone has %q after the check", got)
	}
	if got := c.Check(context.Background(), &z, nil); got[0].Err == nil || !strings.Contains(got[0].Err.Error(), "zone key add") {
		t.Errorf("without its key: %v", got)
	}
	z.Name = "refused"
	if got := c.Check(context.Background(), &z, to.Key); got[0].Err == nil {
		t.Error("a zone that cannot be written is fine")
	}
}

// A query needs no security context, so it does not depend on the signature of the answer.
func TestQuery_WithKerberos(t *testing.T) {
	var s server
	to := s.start(t)
	to.Key = &zone.Key{Name: "ad", Algorithm: AlgorithmGSS}
	s.zone.Add(zonetest.Address("files.example.org", "10.67.0.10"))
	got, err := New(Options{}).Query(t.Context(), to, "files.example.org", []ddns.Type{ddns.TypeA})
	if err != nil || len(got.Found) != 1 {
		t.Errorf("got %v and %v, want one record", got, err)
	}
}

func TestQuery_Refused(t *testing.T) {
	s := server{codes: map[string]int{"files.example.org.": dns.RcodeRefused}}
	_, err := New(Options{}).Query(t.Context(), s.start(t), "files.example.org", []ddns.Type{ddns.TypeA})
	if err == nil || !strings.Contains(err.Error(), "allow-query") {
		t.Errorf("got %v, want the advice to allow queries", err)
	}
}

// The advice for a missing key is a complete command. Servers with host names may need Kerberos.
func TestNoKey_PrintsTheCompleteCommand(t *testing.T) {
	server := func(name, addr string) config.ZoneServer {
		return config.ZoneServer{Name: name, Addr: netip.MustParseAddrPort(addr)}
	}
	const tsig = "dhcpctl zone key add ad < FILE"
	for _, c := range []struct {
		servers []config.ZoneServer
		want    string // the end of the message
	}{
		{[]config.ZoneServer{server("", "10.67.0.53:53")}, tsig},
		{
			[]config.ZoneServer{server("dc1.ad.example.org", "10.67.0.10:53"), server("dc2.ad.example.org", "[2001:db8::11]:53")},
			"dhcpctl zone key add ad --principal PRINCIPAL --keytab FILE --kdc 10.67.0.10,2001:db8::11",
		},
	} {
		got := NoKey(&config.Zone{Name: "ad.example.org", Key: "ad", Servers: c.servers}).Text
		if !strings.HasSuffix(got, c.want) || !strings.Contains(got, tsig) {
			t.Errorf("%v: got %q, want it to contain %q and to end with %q", c.servers, got, tsig, c.want)
		}
	}
}

// A Kerberos key has no secret that the operator could add again.
func TestRefusal_BadSignatureWithKerberos(t *testing.T) {
	got := refusal(Target{Key: &zone.Key{Name: "ad", Algorithm: AlgorithmGSS}}, dns.RcodeNotAuth, dns.RcodeBadSig)
	if got.Result != "badsig" || strings.Contains(got.Text, "dhcpctl") || !strings.Contains(got.Text, "see the log") {
		t.Errorf("got %s: %q, want badsig and a pointer to the server's log", got.Result, got.Text)
	}
}

// One name with hundreds of addresses is a single update, which fits only with compression.
func TestUpdate_OneLongName(t *testing.T) {
	var s server
	var m ddns.Message
	name := strings.Repeat(strings.Repeat("n", 59)+".", 4) + "example.org"
	for i := range 300 {
		m.Changes = append(m.Changes, zonetest.Address(name, netip.AddrFrom4([4]byte{10, 67, byte(i >> 8), byte(i)}).String()))
	}
	if _, err := New(Options{}).Update(t.Context(), s.start(t), m); err != nil || len(s.zone.Lines()) != 300 {
		t.Errorf("got %v and %d records, want 300", err, len(s.zone.Lines()))
	}
}

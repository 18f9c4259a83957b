package admin_test

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/internal/wallclock"
	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/diag/coverage"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/membership"
)

const campus = `classes: [{name: phones, test: 'pkt.option(60) == "phone"'}]
subnets:
  - {prefix: 10.67.0.0/16, pools: [10.67.1.0-10.67.1.99]}
  - {prefix: 10.70.0.0/24, name: cameras, pools: [10.70.0.10]}
  - {prefix: 10.72.0.0/24, name: voice, pools: [{range: 10.72.0.10-10.72.0.19, classes: [phones]}]}
  - {prefix: 10.73.0.0/25, name: guests, pools: [10.73.0.10-10.73.0.11]}
`

// relaySite is a node that serves real messages from relay agents, with its admin API. It implements the
// ports of the server that admintest lacks. Its clock is behind the real time by ago.
type relaySite struct {
	*admintest.Cluster
	wallclock.System
	server.Observer // nil; these messages cause no other calls than Ended
	t               *testing.T
	server          *server.Server
	ago             time.Duration
	xid             byte
	table           *coverage.Table // nil unless record was called
}

func (s *relaySite) Now() time.Time                                { return time.Now().Add(-s.ago) }
func (*relaySite) Extend(storage.Extend)                           {}
func (*relaySite) InTouch() bool                                   { return true }
func (*relaySite) Leader() storage.NodeID                          { return admintest.Self }
func (*relaySite) Handled(dhcp.Exchange, netip.Addr)               {}
func (*relaySite) Ask(dhcp.Exchange, []storage.NodeID)             {}
func (*relaySite) Send4(context.Context, []byte, dhcp.Dest) error  { return nil }
func (*relaySite) Send6(context.Context, []byte, dhcp.Dest) error  { return nil }
func (*relaySite) Ended(dhcp.Kind, outcome.Outcome, time.Duration) {}

func (s *relaySite) Upper() (now lease.Instant, ok bool) {
	s.Read(func(v storage.View) { now = v.Clock() })
	return now, true
}

func newRelaySite(t *testing.T) *relaySite {
	s := &relaySite{Cluster: admintest.New(t), t: t}
	s.configure(campus)
	s.server = server.New(s.options())
	return s
}

func (s *relaySite) options() server.Options {
	return server.Options{
		Self: admintest.Self, Cluster: admintest.ClusterID, Reader: s, Proposer: s, Timekeeper: s, Notifier: s,
		Sender: s, Sender6: s, Observer: s, Clock: s, Logger: slog.New(slog.DiscardHandler),
	}
}

// record restarts the server with a record of results. The site is then the admin.Sources of its alarms.
func (s *relaySite) record() {
	o := s.options()
	s.table = coverage.NewTable(s.config, s.Now())
	o.Broadcasts = s.table
	s.server = server.New(o)
}

func (s *relaySite) config() (c *config.Compiled) {
	s.Read(func(v storage.View) { c = v.Config() })
	return c
}

func (*relaySite) Forget(*membership.Status, netip.Addr) {}

func (s *relaySite) Reports(*membership.Status, time.Duration) map[storage.NodeID]*coverage.Report {
	if s.table == nil {
		return nil
	}
	h := &coverage.Host{Config: s.config(), Attached: new(admintest.Explainer).Served()}
	h.Addresses = []netip.Addr{h.Attached[0].Local}
	h.Obstacle = func(_, _ netip.Addr, _ int) (string, bool) { return "", false }
	return map[storage.NodeID]*coverage.Report{admintest.Self: s.table.Report(h, s.Now())}
}

// admit passes a message to the record of results, as a listener does.
func (s *relaySite) admit(in server.Datagram) server.Datagram {
	if s.table != nil && !s.server.Admit(in) {
		s.t.Fatal("the message exceeds a limit")
	}
	return in
}

// wantLost checks that the only alarm about clients says that replies do not reach a subnet.
func (s *relaySite) wantLost(subject string) {
	s.t.Helper()
	const want = "its clients get no address: they are answered, but keep asking"
	found, alarms := s.look()
	if len(found) != 1 || found[0].GetVerdict() != adminv1.Verdict_VERDICT_PROBLEM || alarms[subject] != want {
		s.t.Errorf("findings %v, alarms %v, want one problem about %s", found, alarms, subject)
	}
}

func (s *relaySite) configure(source string) {
	s.t.Helper()
	conf, err := admintest.Parse(source)
	if err != nil {
		s.t.Fatal(err)
	}
	if r := s.Configure(conf, source); r.Refusal != storage.Granted {
		s.t.Fatal(r.Detail)
	}
}

// send sends a message of client 02:67:00:00:00:N, and checks its outcome. The options default to a DISCOVER.
func (s *relaySite) send(n byte, relay string, want outcome.Outcome, options ...byte) {
	s.t.Helper()
	if options == nil {
		options = []byte{53, 1, 1}
	}
	s.xid++
	agent, b := netip.MustParseAddr(relay), make([]byte, 236)
	copy(b, []byte{1, 1, 6, 1, 0, 0, 0, s.xid, 0, 9})
	copy(b[24:], append(agent.AsSlice(), 2, 0x67, 0, 0, 0, n))
	in := new(admintest.Explainer).Served()[0]
	in.Src, in.Dst = netip.AddrPortFrom(agent, 67), in.Local
	got := s.server.Serve4(s.t.Context(), s.admit(server.Datagram{
		Payload: slices.Concat(b, []byte{99, 130, 83, 99}, options, []byte{255}), Ingress: in, Heard: s.Now(),
	}))
	if got != want {
		s.t.Fatalf("client %d behind %s: %v, want %v", n, relay, got, want)
	}
}

// look returns the findings about clients, and the alarms.
func (s *relaySite) look() (found []*adminv1.Finding, alarms map[string]string) {
	s.t.Helper()
	opt := admintest.Answers{UnservedClients: s.unservedNow(), WaitingDevices: s.waitingNow()}.Fill(admin.Options{Cluster: s.Cluster, Sources: s})
	resp, err := adminv1.NewDoctorServiceClient(serveWith(s.t, opt)).ListFindings(deadline(s.t), &adminv1.ListFindingsRequest{})
	if err != nil {
		s.t.Fatal(err)
	}
	return slices.DeleteFunc(resp.GetFindings(), func(f *adminv1.Finding) bool {
		return f.GetVerdict() == adminv1.Verdict_VERDICT_OK || f.GetCheck() == "versions"
	}), run(s.t, opt).EventSource().Alarms()
}

func (s *relaySite) wantQuiet(when string) {
	s.t.Helper()
	if found, alarms := s.look(); len(found)+len(alarms) > 0 {
		s.t.Errorf("%s: findings %v, alarms %v, want none", when, found, alarms)
	}
}

// A link whose offers never arrive is reported, although clients on other links accept their offers.
func TestUnserved_OffersThatDoNotArrive(t *testing.T) {
	s := newRelaySite(t)
	s.record()
	for _, s.ago = range []time.Duration{60 * time.Second, 48 * time.Second, 32 * time.Second} {
		for n := range byte(10) {
			s.send(n, "10.67.0.1", outcome.Offered)
		}
	}
	s.send(18, "10.73.0.1", outcome.Acknowledged, 53, 1, 3, 50, 4, 10, 73, 0, 10, 54, 4, 10, 67, 0, 2)
	s.ago -= 10 * time.Second
	s.wantLost("relay agent 10.67.0.1 for 10.67.0.0/16")
	if clients, since := s.server.UntakenOffers(); clients != 10 || since < 30*time.Second {
		t.Errorf("%d clients have been stuck for %v, want 10 for more than 30 s", clients, since)
	}
}

// elsewhere is a REQUEST that accepts 192.168.1.50 from the server 192.168.1.1.
var elsewhere = []byte{53, 1, 3, 50, 4, 192, 168, 1, 50, 54, 4, 192, 168, 1, 1}

// Four devices behind relay agents get no address, each for another reason. Each reason is one finding and one
// alarm that begin with what the device asked, and both end when the cause is removed.
func TestUnserved_FourDevices(t *testing.T) {
	s := newRelaySite(t)
	s.Apply(admintest.Bind(admintest.Client(99, ""), "10.70.0.0/24", "10.70.0.10"))
	for _, s.ago = range []time.Duration{52 * time.Second, 48 * time.Second, 40 * time.Second} {
		s.send(1, "10.70.0.1", outcome.Exhausted)
		s.send(2, "10.71.0.1", outcome.UnknownLink)
		s.send(3, "10.72.0.1", outcome.NoOpenPool)
		s.send(4, "10.73.0.1", outcome.OtherServer, elsewhere...)
	}
	found, alarms := s.look()
	want := []struct{ check, subject, client, rest, alarm string }{
		{"pools", "subnet 10.70.0.0/24", "01", "10.70.0.1 (cameras): no free address; the only address of 10.70.0.0/24 is not free: 1 in use",
			"10.70.0.1 (cameras): no address is free"},
		{"other servers", "DHCP server 192.168.1.1", "04", "10.73.0.1 (guests): it chose the DHCP server 192.168.1.1, which is not part of this cluster",
			"10.73.0.1 (guests): it chose the DHCP server 192.168.1.1"},
		{"clients", "link 10.71.0.1 (unknown_link)", "02", "10.71.0.1: no subnet contains 10.71.0.1", "10.71.0.1: no subnet contains"},
		{"clients", "link 10.72.0.0/24 (no_open_pool)", "03", "10.72.0.1 (voice): no pool is open to its classes; its classes: unknown; free for other clients: 10 of 10",
			"10.72.0.1 (voice): no pool is open to its classes"},
	}
	if len(found) != len(want) || len(alarms) != len(want) {
		t.Fatalf("findings %v, alarms %v, want four of each", found, alarms)
	}
	for i, w := range want {
		begin := "^02:67:00:00:00:" + w.client + " asked "
		if f := found[i]; f.GetCheck() != w.check || f.GetRemedy() == "" ||
			!regexp.MustCompile(begin+`4\d s ago through `+regexp.QuoteMeta(w.rest)+"$").MatchString(f.GetText()) {
			t.Errorf("got %v, want %s: … through %s", f, w.check, w.rest)
		}
		if !regexp.MustCompile(begin + `at \S+ \S+ UTC through ` + regexp.QuoteMeta(w.alarm)).MatchString(alarms[w.subject]) {
			t.Errorf("alarm %s: got %q, want … through %s", w.subject, alarms[w.subject], w.alarm)
		}
	}
	if f := found[2]; f.GetLinkAddress() != "10.71.0.1" || f.GetSuggestedPrefix() != "10.71.0.0/24" {
		t.Errorf("got %v, want the link address and 10.71.0.0/24", f)
	}

	s.ago = 0
	s.send(5, "10.70.0.1", outcome.Exhausted)
	s.send(6, "10.71.0.1", outcome.UnknownLink)
	if _, later := s.look(); !maps.Equal(later, alarms) {
		t.Errorf("more clients changed the alarms, so they are raised again: %v", later)
	}
	s.configure(strings.NewReplacer("[10.70.0.10]", "[10.70.0.10-10.70.0.20]", ", classes: [phones]", "").Replace(campus) +
		"  - {prefix: 10.71.0.0/24, pools: [10.71.0.10]}\nknown-servers: [192.168.1.1]\n")
	s.wantQuiet("after the remedies")
}

// Single messages and their duplicates are not reported, and a cause is forgotten when its clients fall silent.
func TestUnserved_StrayMessages(t *testing.T) {
	s := newRelaySite(t)
	s.ago = 11 * time.Minute
	for n := range byte(3) {
		s.send(n, "10.80.0.1", outcome.UnknownLink)
	}
	if got := s.server.UnservedClients(); len(got) != 1 {
		t.Errorf("three clients: got %v, want one cause", got)
	}
	s.ago = 0
	s.send(1, "10.80.0.1", outcome.UnknownLink)
	for range 4 {
		s.send(2, "10.71.0.1", outcome.UnknownLink)
		s.send(3, "10.72.0.1", outcome.NoOpenPool)
		s.send(4, "10.73.0.1", outcome.OtherServer, elsewhere...)
	}
	s.wantQuiet("after stray messages")
}

// A flood of forged relay addresses does not evict a real link. The link is the one that the agent selects
// (RFC 3527), and the suggested prefix does not overlap a subnet.
func TestUnserved_Flood(t *testing.T) {
	s := newRelaySite(t)
	for n := range byte(3) {
		s.send(n, "10.67.0.1", outcome.UnknownLink, 53, 1, 1, 82, 6, 5, 4, 10, 73, 0, 129)
	}
	for i := range 1500 {
		s.send(9, fmt.Sprintf("172.16.%d.%d", i/250, i%250+1), outcome.UnknownLink)
	}
	if found, _ := s.look(); len(found) != 1 || found[0].GetLinkAddress() != "10.73.0.129" ||
		found[0].GetSuggestedPrefix() != "10.73.0.128/25" {
		t.Errorf("got %v, want only the link 10.73.0.128/25", found)
	}
}

// A pool is full while all of its addresses are on offer, although the log knows nothing of the offers.
func TestUnserved_AllOnOffer(t *testing.T) {
	s := newRelaySite(t)
	var own storage.SetBuckets // With all buckets, the node makes its offers without the log.
	s.Read(func(v storage.View) { _, own.Epoch = v.Buckets() })
	own.Epoch++
	for i := range own.Owners {
		own.Owners[i] = admintest.Self
	}
	if r := s.Apply(own)[0]; r.Refusal != storage.Granted {
		t.Fatal(r)
	}
	s.send(1, "10.73.0.1", outcome.Offered)
	s.send(2, "10.73.0.1", outcome.Offered)
	for n := range byte(3) {
		s.send(3+n, "10.73.0.1", outcome.Exhausted)
	}
	if found, alarms := s.look(); len(found) != 1 || !strings.Contains(found[0].GetText(), "is free: 2 offered") || len(alarms) != 1 {
		t.Errorf("findings %v, alarms %v, want one of each", found, alarms)
	}
}

// An interface that is missing raises an alarm, and is found without examining any machine.
func TestUnserved_Interface(t *testing.T) {
	opt := admintest.Answers{
		Unserved: func() map[string]string { return map[string]string{"eth7": "it is gone"} },
	}.For(sample(t))
	resp, err := adminv1.NewDoctorServiceClient(serveWith(t, opt)).ListFindings(deadline(t), &adminv1.ListFindingsRequest{})
	if err != nil || found(resp, "n1 does not serve clients on eth7: it is gone") == nil {
		t.Errorf("got %v, %v, want a finding about eth7", resp, err)
	}
	if alarms := run(t, opt).EventSource().Alarms(); !strings.Contains(alarms["interface eth7 of n1"], "it is gone") {
		t.Errorf("got %v, want an alarm about eth7", alarms)
	}
}

// RARP books nothing, so only the operator can keep the address of a running device from other clients.
func TestDiffConfig_WarnsIfARARPAnswerEnds(t *testing.T) {
	s := newRelaySite(t)
	text := func(keys string) string { return "subnets: [{prefix: 10.70.0.0/24, reservations: [{" + keys + "}]}]\n" }
	s.configure(text("hardware: '02:67:00:00:00:01', address: 10.70.0.5, rarp: on"))
	client := adminv1.NewConfigServiceClient(serve(t, s.Cluster))
	for keys, warns := range map[string]bool{
		"hardware: '02:67:00:00:00:02', address: 10.70.0.5, rarp: on":                true,
		"hardware: '02:67:00:00:00:01', address: 10.70.0.6, rarp: on":                true,
		"hardware: '02:67:00:00:00:01', address: 10.70.0.5":                          true,
		"hardware: '02:67:00:00:00:01', address: 10.70.0.5, rarp: on, hostname: sun": false,
	} {
		diff, err := client.DiffConfig(deadline(t), &adminv1.DiffConfigRequest{Source: text(keys)})
		got := strings.Join(diff.GetWarnings(), "\n")
		if err != nil || strings.Contains(got, "02:67:00:00:00:01 may still use 10.70.0.5") != warns {
			t.Errorf("%s: got %q, %v, want a warning: %v", keys, got, err, warns)
		}
	}
}

// A diff names the mistakes that a change introduces, with their lines, and the reservations that it removes.
func TestDiffConfig_Warnings(t *testing.T) {
	s := newRelaySite(t)
	const office = "subnets:\n  - {prefix: 10.67.0.0/16, pools: [10.67.0.2-10.67.0.99], options: {log-servers: 10.67.0.9"
	s.configure(office + "}}\n  - {prefix: 10.70.0.0/24, reservations: [{hardware: '02:67:00:00:00:01', address: 10.70.0.5}]}\n")
	diff, err := adminv1.NewConfigServiceClient(serve(t, s.Cluster)).DiffConfig(deadline(t), &adminv1.DiffConfigRequest{
		Name: "new.yaml", Source: office + ",\n     ntp-servers: [10.67.0.2, 10.67.0.50]}}\n", // The first is a node.
	})
	got := diff.GetWarnings()
	if err != nil || len(got) != 2 || !strings.HasPrefix(got[0], "subnet 10.70.0.0/24: is removed together with its reservations (1)") ||
		!regexp.MustCompile(`^new.yaml:3:\d+: subnets.0..options.ntp-servers: 10.67.0.50 lies in the pool`).MatchString(got[1]) {
		t.Errorf("got %q, %v", got, err)
	}
}

package admintest

import (
	"encoding/binary"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/internal/wallclock"
	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin"
	"port67/server/dhcp/outcome"
	"port67/server/diag/coverage"
	"port67/server/diag/waiting"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/membership"
)

// Campus6 has a link without a prefix pool, and a link with only two prefixes.
const Campus6 = Campus + `  - {prefix: 2001:db8:70::/64, name: homes, pools: [2001:db8:70::/64]}
  - {prefix: 2001:db8:71::/64, name: shops, pools: [{range: 2001:db8:2000::/55, length: 56}]}
`

// Solicit6 and Request6 are types of DHCPv6 messages.
const Solicit6, Request6 = 1, 3

// Option6 encodes a DHCPv6 option.
func Option6(code uint16, data string) string {
	head := binary.BigEndian.AppendUint16(nil, code)
	head = binary.BigEndian.AppendUint16(head, uint16(len(data)))
	return string(head) + data
}

// The options of DHCPv6 messages. All IAs have the IAID 0.
const (
	IANA = "\x00\x03\x00\x0c\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	IAPD = "\x00\x19\x00\x0c\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	IATA = "\x00\x04\x00\x04\x00\x00\x00\x00"
)

// Relayed6 returns a DHCPv6 message of client 02:67:00:00:00:N from a relay agent.
func Relayed6(n byte, relay string, kind, xid byte, options string) []byte {
	return []byte("\x0c\x00" + string(netip.MustParseAddr(relay).AsSlice()) +
		string(netip.MustParseAddr("fe80::1").AsSlice()) + Option6(79, "\x00\x01"+Client(n, "").CHAddr) +
		Option6(9, string([]byte{kind, 0, 0, xid})+Option6(1, string(DUID(n)))+options))
}

// ServerID6 returns the option that names the cluster.
func ServerID6(c *Cluster) (option string) {
	c.Read(func(v storage.View) { option = Option6(2, string(v.ServerDUID())) })
	return option
}

// Ask6 sends a DHCPv6 message of client 02:67:00:00:00:N, and checks its outcome.
func (s *RelaySite) Ask6(n byte, relay string, kind byte, options string, want outcome.Outcome) {
	s.T.Helper()
	s.XID++
	in := new(Explainer).Served()[0]
	in.Src, in.Dst = netip.AddrPortFrom(netip.MustParseAddr(relay), 547), netip.MustParseAddr("2001:db8:67::2")
	got := s.Server.Serve6(s.T.Context(), s.admit(server.Datagram{
		Payload: Relayed6(n, relay, kind, s.XID, options), Ingress: in, Heard: s.Now(),
	}))
	if got != want {
		s.T.Fatalf("client %d behind %s: %v, want %v", n, relay, got, want)
	}
}

// WantFinding checks that the only finding contains text, and the number of alarms.
func (s *RelaySite) WantFinding(text string, alarms int) {
	s.T.Helper()
	found, got := s.Look()
	if len(found) != 1 || !strings.Contains(found[0].GetText(), text) || len(got) != alarms {
		s.T.Errorf("findings %v, alarms %v, want one finding with %q, and %d alarms", found, got, text, alarms)
	}
}

// Campus is the first configuration of a RelaySite.
const Campus = `classes: [{name: phones, test: 'pkt.option(60) == "phone"'}]
subnets:
  - {prefix: 10.67.0.0/16, pools: [10.67.1.0-10.67.1.99]}
  - {prefix: 10.70.0.0/24, name: cameras, pools: [10.70.0.10]}
  - {prefix: 10.72.0.0/24, name: voice, pools: [{range: 10.72.0.10-10.72.0.19, classes: [phones]}]}
  - {prefix: 10.73.0.0/25, name: guests, pools: [10.73.0.10-10.73.0.11]}
`

// RelaySite is a node that serves real messages from relay agents, with its admin API. Its clock is
// behind the real time by Ago.
type RelaySite struct {
	*Cluster
	wallclock.System
	T      *testing.T
	Server *server.Server
	Ago    time.Duration
	XID    byte
	table  *coverage.Table // nil unless Record was called
}

// Now returns the time on the clock of the site.
func (s *RelaySite) Now() time.Time { return time.Now().Add(-s.Ago) }

// InTouch implements server.Timekeeper. The server goes on serving if the cluster loses its quorum.
func (*RelaySite) InTouch() bool { return true }

// Leader implements server.Timekeeper.
func (*RelaySite) Leader() storage.NodeID { return Self }

// NewRelaySite returns a site with the configuration Campus.
func NewRelaySite(t *testing.T) *RelaySite {
	s := &RelaySite{Cluster: New(t), T: t}
	s.Reconfigure(Campus)
	s.Server = server.New(s.options())
	return s
}

func (s *RelaySite) options() server.Options {
	quiet := quietPorts{Cluster: s.Cluster}
	return server.Options{
		Self: Self, Cluster: ClusterID, Reader: s, Proposer: quiet, Timekeeper: s, Notifier: quiet,
		Sender: quiet, Sender6: quiet, Observer: quiet, Clock: s, Logger: slog.New(slog.DiscardHandler),
	}
}

// Record restarts the server with a record of results. The site is then the alarms.Sources of its alarms.
func (s *RelaySite) Record() {
	o := s.options()
	s.table = coverage.NewTable(s.config, s.Now())
	o.Broadcasts = s.table
	s.Server = server.New(o)
}

func (s *RelaySite) config() (c *config.Compiled) {
	s.Read(func(v storage.View) { c = v.Config() })
	return c
}

// Forget implements alarms.Sources.
func (*RelaySite) Forget(*membership.Status, netip.Addr) {}

// Reports implements alarms.Sources. It returns nothing before Record.
func (s *RelaySite) Reports(*membership.Status, time.Duration) map[storage.NodeID]*coverage.Report {
	if s.table == nil {
		return nil
	}
	h := &coverage.Host{Config: s.config(), Attached: new(Explainer).Served()}
	h.Addresses = []netip.Addr{h.Attached[0].Local}
	h.Obstacle = func(_, _ netip.Addr, _ int) (string, bool) { return "", false }
	return map[storage.NodeID]*coverage.Report{Self: s.table.Report(h, s.Now())}
}

// admit passes a message to the record of results, as a listener does.
func (s *RelaySite) admit(in server.Datagram) server.Datagram {
	if s.table != nil && !s.Server.Admit(in) {
		s.T.Fatal("the message exceeds a limit")
	}
	return in
}

// WantLost checks that the only alarm about clients says that replies do not reach a subnet.
func (s *RelaySite) WantLost(subject string) {
	s.T.Helper()
	const want = "its clients get no address: they are answered, but keep asking"
	found, alarms := s.Look()
	if len(found) != 1 || found[0].GetVerdict() != adminv1.Verdict_VERDICT_PROBLEM || alarms[subject] != want {
		s.T.Errorf("findings %v, alarms %v, want one problem about %s", found, alarms, subject)
	}
}

// Reconfigure applies a configuration text.
func (s *RelaySite) Reconfigure(source string) {
	s.T.Helper()
	conf, err := Parse(source)
	if err != nil {
		s.T.Fatal(err)
	}
	if r := s.Configure(conf, source); r.Refusal != storage.Granted {
		s.T.Fatal(r.Detail)
	}
}

// Send sends a message of client 02:67:00:00:00:N, and checks its outcome. The options default to a DISCOVER.
func (s *RelaySite) Send(n byte, relay string, want outcome.Outcome, options ...byte) {
	s.T.Helper()
	if options == nil {
		options = []byte{53, 1, 1}
	}
	s.XID++
	agent, b := netip.MustParseAddr(relay), make([]byte, 236)
	copy(b, []byte{1, 1, 6, 1, 0, 0, 0, s.XID, 0, 9})
	copy(b[24:], append(agent.AsSlice(), 2, 0x67, 0, 0, 0, n))
	in := new(Explainer).Served()[0]
	in.Src, in.Dst = netip.AddrPortFrom(agent, 67), in.Local
	got := s.Server.Serve4(s.T.Context(), s.admit(server.Datagram{
		Payload: slices.Concat(b, []byte{99, 130, 83, 99}, options, []byte{255}), Ingress: in, Heard: s.Now(),
	}))
	if got != want {
		s.T.Fatalf("client %d behind %s: %v, want %v", n, relay, got, want)
	}
}

// Answers returns what the site's server knows now. Its interface also has an IPv6 address.
func (s *RelaySite) Answers() Answers {
	e := s.Explainer()
	e.Prefixes6 = []netip.Prefix{netip.MustParsePrefix("2001:db8:67::2/64")}
	return Answers{Explainer: e, UnservedClients: s.UnservedNow(), WaitingDevices: s.WaitingNow()}
}

// Look returns the findings about clients, and the alarms.
func (s *RelaySite) Look() (found []*adminv1.Finding, alarms map[string]string) {
	s.T.Helper()
	opt := s.Answers().Fill(admin.Options{Cluster: s.Cluster, Sources: s})
	doctor := adminv1.NewDoctorServiceClient(ConnectWith(s.T, opt))
	resp, err := doctor.ListFindings(Deadline(s.T), &adminv1.ListFindingsRequest{})
	if err != nil {
		s.T.Fatal(err)
	}
	return slices.DeleteFunc(resp.GetFindings(), func(f *adminv1.Finding) bool {
		return f.GetVerdict() == adminv1.Verdict_VERDICT_OK || f.GetCheck() == "versions"
	}), Serve(s.T, opt).EventSource().Alarms()
}

// WantQuiet checks that there is no finding and no alarm.
func (s *RelaySite) WantQuiet(when string) {
	s.T.Helper()
	if found, alarms := s.Look(); len(found)+len(alarms) > 0 {
		s.T.Errorf("%s: findings %v, alarms %v, want none", when, found, alarms)
	}
}

// WaitingNow is like UnservedNow.
func (s *RelaySite) WaitingNow() func() []waiting.Device {
	list := s.Server.WaitingDevices()
	return func() []waiting.Device { return list }
}

// UnservedNow returns the present unserved clients. The result stays the same while the test goes on.
func (s *RelaySite) UnservedNow() func() []server.UnservedClients {
	list := s.Server.UnservedClients()
	return func() []server.UnservedClients { return list }
}

// FillCameras leases the only address of the subnet cameras.
func (s *RelaySite) FillCameras() {
	s.Apply(Bind(Client(99, ""), "10.70.0.0/24", "10.70.0.10"))
}

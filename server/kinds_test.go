package server

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/history"
	"port67/storage/lease"
)

// The tests of this file state promises that hold for every kind of lease.

// leaseKind is a kind of lease, with a subnet and two pools. Each pool has one unit: an address or a prefix.
type leaseKind struct {
	name   string
	subnet string
	pools  [2]string
	units  [2]string
	ia     func(iaid byte, units ...string) dhcpv6.Option // nil for IPv4
}

func leaseKinds() []leaseKind {
	return []leaseKind{
		{
			name: "IPv4", subnet: "10.67.0.0/24", units: [2]string{"10.67.0.10", "10.67.0.20"},
			pools: [2]string{"range: 10.67.0.10-10.67.0.10", "range: 10.67.0.20-10.67.0.20"},
		},
		{
			name: "IPv6 address", subnet: "2001:db8:67::/64", units: [2]string{"2001:db8:67::a", "2001:db8:67::b"},
			pools: [2]string{`range: "2001:db8:67::a/128"`, `range: "2001:db8:67::b/128"`}, ia: na,
		},
		{
			name: "prefix", subnet: "2001:db8:67::/64", units: [2]string{"2001:db8:a::/56", "2001:db8:b::/56"},
			pools: [2]string{`range: "2001:db8:a::/56", length: 56`, `range: "2001:db8:b::/56", length: 56`}, ia: pd,
		},
	}
}

// kindSite is a site whose clients ask for one kind of lease. It applies extensions, and records events.
type kindSite struct {
	*site6
	leaseKind
	settings string
	xid      uint32
	events   []history.Event
	// uses has the time until which each client may use each unit.
	uses map[byte]map[string]lease.Instant
}

// forEachKind runs test on a site of each kind, which has the global settings and the first pool.
func forEachKind(t *testing.T, settings string, test func(*testing.T, *kindSite)) {
	for _, kind := range leaseKinds() {
		t.Run(kind.name, func(t *testing.T) {
			s := &kindSite{leaseKind: kind, settings: settings, uses: map[byte]map[string]lease.Instant{}}
			s.site6 = newSite6(t, s.text(kind.pools[0]))
			s.replies = map[uint32][]byte{}
			s.server = New(Options{
				Self: "n1", Cluster: "test", Reader: s, Proposer: s, Timekeeper: s, Notifier: s, Sender: s,
				Sender6: s, Observer: s, Clock: s, Logger: slog.New(slog.DiscardHandler), MessagesMax: fewMessages,
			})
			test(t, s)
		})
	}
}

func (s *kindSite) text(pools ...string) string {
	return fmt.Sprintf("%s\nlease: {default: 1h}\nsubnets: [{prefix: %q, pools: [{%s}]}]", s.settings, s.subnet,
		strings.Join(pools, "}, {"))
}

// configure replaces the configuration.
func (s *site6) configure(text string) {
	s.t.Helper()
	c, problems := configfile.Decode("dhcp.yaml", []byte(text))
	if len(problems) > 0 {
		s.t.Fatal(problems)
	}
	revision := storage.ViewOf(s.alone.State).Revision()
	if err := s.alone.Must(storage.SetConfig{Expected: revision, Config: c, Author: "test"}); err != nil {
		s.t.Fatal(err)
	}
}

func (s *kindSite) Propose(ctx context.Context, c storage.Command) (storage.Result, error) {
	r, err := s.site6.Propose(ctx, c)
	body := history.Append(nil, s.alone.At, storage.Entry{Commands: []storage.Command{c}}, []storage.Result{r})
	for len(body) > 0 {
		raw, rest, _ := history.Next(body)
		s.events = append(s.events, raw.Event())
		body = rest
	}
	return r, err
}

func (s *kindSite) Extend(c storage.Extend) { _, _ = s.Propose(s.t.Context(), c) }

// pass advances the cluster time.
func (s *site6) pass(d time.Duration) {
	s.alone.Pass(d)
	s.alone.Apply(storage.Tick{})
}

// has returns the units that client n may still use, in order.
func (s *kindSite) has(n byte) (out []string) {
	for _, unit := range s.units {
		if s.uses[n][unit] > s.alone.At {
			out = append(out, unit)
		}
	}
	return out
}

// note records the lifetime that client n has got for a unit.
func (s *kindSite) note(n byte, unit string, valid time.Duration) {
	if s.uses[n] == nil {
		s.uses[n] = map[string]lease.Instant{}
	}
	s.uses[n][unit] = s.alone.At.Add(lease.Seconds(valid / time.Second))
}

// say4 sends a DHCPv4 message of client n, and returns the address in the reply, or "".
func (s *kindSite) say4(n byte, line string) string {
	s.xid++
	payload, in := parseScript(s.t, strings.Fields(fmt.Sprintf("%s client=%d xid=%d", line, n, s.xid)))
	s.server.Serve4(s.t.Context(), Datagram{Payload: payload, Ingress: in, Heard: s.Now()})
	kind, a := s.reply(s.xid)
	switch kind {
	case dhcp4.OfferMsg:
		return a.String()
	case dhcp4.ACK:
		l, _ := storage.ViewOf(s.alone.State).Lease(a)
		clear(s.uses[n]) // A DHCPv4 client has one address.
		s.note(n, a.String(), time.Duration(l.AckedTime)*time.Second)
		return a.String()
	}
	return ""
}

// say6 sends a DHCPv6 message of client n that names units, and returns the units in the reply.
func (s *kindSite) say6(n byte, kind dhcpv6.MessageType, units []string, more ...dhcpv6.Option) []string {
	m := message(kind, n, append(more, s.ia(1, units...))...)
	if kind == dhcpv6.MessageTypeRequest || kind == dhcpv6.MessageTypeRenew {
		m.AddOption(s.serverID())
	}
	r := s.say(m)
	if r != nil && r.MessageType == dhcpv6.MessageTypeReply {
		for _, ia := range r.Options.IANA() {
			for _, a := range ia.Options.Addresses() {
				s.note(n, a.IPv6Addr.String(), a.ValidLifetime)
			}
		}
		for _, ia := range r.Options.IAPD() {
			for _, p := range ia.Options.Prefixes() {
				s.note(n, p.Prefix.String(), p.ValidLifetime)
			}
		}
	}
	got, _ := gets(r)
	return got
}

func (s *site6) serverID() dhcpv6.Option {
	return &dhcpv6.OptionGeneric{
		OptionCode: dhcpv6.OptionServerID, OptionData: storage.ViewOf(s.alone.State).ServerDUID(),
	}
}

// start lets client n ask for a lease like a new client.
func (s *kindSite) start(n byte) {
	if s.ia == nil {
		if a := s.say4(n, "DISCOVER"); a != "" {
			s.say4(n, "REQUEST sid=10.67.0.2 ip="+a)
		}
	} else if offered := s.say6(n, dhcpv6.MessageTypeSolicit, nil); len(offered) > 0 {
		s.say6(n, dhcpv6.MessageTypeRequest, offered)
	}
}

// renew lets client n renew units, and reports whether it gets a lease.
func (s *kindSite) renew(n byte, units ...string) bool {
	if s.ia == nil {
		return s.say4(n, fmt.Sprintf("REQUEST ciaddr=%s src=%[1]s dst=10.67.0.2", units[0])) != ""
	}
	return len(s.say6(n, dhcpv6.MessageTypeRenew, units)) > 0
}

// rebind is like renew for the third message of a rebinding client.
func (s *kindSite) rebind(n byte, unit string) bool {
	if s.ia == nil {
		return s.say4(n, fmt.Sprintf("REQUEST ciaddr=%s src=%[1]s", unit)) != ""
	}
	return len(s.say6(n, dhcpv6.MessageTypeRebind, []string{unit}, dhcpv6.OptElapsedTime(27*time.Second))) > 0
}

func TestKinds_OneRenewalIsOneEvent(t *testing.T) {
	forEachKind(t, "renewals: committed", func(t *testing.T, s *kindSite) {
		s.start(1)
		s.pass(time.Minute)
		s.renew(1, s.units[0])
		s.pass(time.Minute)
		s.rebind(1, s.units[0])
		var got []history.EventKind
		for _, e := range s.events {
			got = append(got, e.What)
		}
		if want := []history.EventKind{history.Bound, history.Renewed, history.Renewed}; !slices.Equal(got, want) {
			t.Errorf("got the events %v, want %v", got, want)
		}
	})
}

// Client 1 got its lease after the backup. In the backup, the unit is free or has an uncertain lease.
func TestKinds_P1_RebindingAfterARestore(t *testing.T) {
	for name, inBackup := range map[string]byte{"unknown": 0, "own": 1, "of another client": 2} {
		t.Run(name, func(t *testing.T) {
			forEachKind(t, "", func(t *testing.T, s *kindSite) {
				if inBackup != 0 {
					s.start(inBackup)
				}
				s.restoreAfter(t, 3*time.Hour)
				if s.start(3); len(s.has(3)) > 0 {
					t.Errorf("a new client gets %v", s.has(3))
				}
				if !s.rebind(1, s.units[0]) {
					t.Error("the running client loses its lease")
				}
				if s.rebind(2, s.units[0]) {
					t.Error("a second client gets the lease")
				}
			})
		})
	}
}

func TestKinds_P1_CertainLeaseAfterARestore(t *testing.T) {
	forEachKind(t, "", func(t *testing.T, s *kindSite) {
		s.start(1)
		s.restoreAfter(t, time.Minute)
		if s.rebind(2, s.units[0]) || s.renew(2, s.units[0]) {
			t.Error("another client gets the lease")
		}
		clear(s.uses)
		if s.start(1); len(s.has(1)) != 1 {
			t.Error("the client boots, and does not get its lease")
		}
	})
}

// A pool is closed by mistake, and opened again. Two units then serve two clients again.
func TestKinds_V6_065_OneLeaseAfterARollback(t *testing.T) {
	for _, settings := range []string{"", "renewals: committed"} {
		forEachKind(t, settings, func(t *testing.T, s *kindSite) {
			s.start(1)
			s.configure(s.text(s.pools[0]+", classes: [known]", s.pools[1]))
			s.pass(time.Minute)
			s.renew(1, s.units[0])
			s.configure(s.text(s.pools[:]...))
			for range 12 {
				s.pass(15 * time.Minute)
				if len(s.has(1)) == 0 || !s.renew(1, s.has(1)...) {
					t.Fatalf("%q: the client loses its lease", settings)
				}
			}
			s.start(2)
			if len(s.has(1)) != 1 || len(s.has(2)) != 1 || s.has(1)[0] == s.has(2)[0] {
				t.Errorf("%q: the clients have %v and %v, want one lease each", settings, s.has(1), s.has(2))
			}
		})
	}
}

func TestKinds_P12_AClientThatStartsAgainHasOneLease(t *testing.T) {
	forEachKind(t, "", func(t *testing.T, s *kindSite) {
		s.configure(s.text(s.pools[:]...))
		for range 3 {
			s.start(1)
			s.pass(time.Minute)
		}
		s.start(2)
		s.start(3)
		if len(s.has(1)) != 1 || len(s.has(2)) != 1 || len(s.has(3)) != 0 {
			t.Errorf("three clients have %v, %v and %v of two units", s.has(1), s.has(2), s.has(3))
		}
	})
}

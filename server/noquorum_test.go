package server

import (
	"context"
	"io"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/lease"
)

// cutOff is a site whose cluster has lost its quorum, so proposals time out. As in package listen, nothing is
// sent for an exchange that has timed out.
type cutOff struct{ *site }

func (s cutOff) WithTimeout(ctx context.Context, _ time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, 10*time.Millisecond)
}

func (s cutOff) Upper() (lease.Instant, bool) { return s.alone.At, true }

func (s cutOff) Propose(ctx context.Context, _ storage.Command) (storage.Result, error) {
	<-ctx.Done()
	return storage.Result{}, storage.ErrNoLeader
}

func (s cutOff) Send4(ctx context.Context, payload []byte, to dhcp.Dest) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return s.site.Send4(ctx, payload, to)
}

// A client renews late, when less than half of its lease time is still booked. It gets the remaining time,
// although the proposal has failed (HA-012).
func TestServe4_HA_012_RenewalWithoutQuorum(t *testing.T) {
	s, server := newSite(t)
	say := func(server *Server, line string) (dhcp4.MessageType, netip.Addr, outcome.Outcome) {
		payload, in := parseScript(t, strings.Fields(line))
		o := server.Serve4(t.Context(), Datagram{Payload: payload, Ingress: in, Heard: s.Now()})
		kind, a := s.reply(uint32(payload[7]))
		return kind, a, o
	}
	_, a, _ := say(server, "DISCOVER xid=1")
	if kind, _, o := say(server, "REQUEST xid=2 sid=10.67.0.2 ip="+a.String()); kind != dhcp4.ACK {
		t.Fatal(o)
	}
	s.alone.Pass(100 * time.Minute)
	alone := cutOff{s}
	cut := New(Options{
		Self: "n1", Cluster: "test", Reader: s, Proposer: alone, Timekeeper: alone, Notifier: s, Sender: alone,
		Observer: s, Clock: alone, Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
	})
	kind, same, o := say(cut, "REQUEST xid=3 ciaddr="+a.String()+" src="+a.String()+" dst=10.67.0.2")
	if kind != dhcp4.ACK || same != a || o != outcome.RenewedWithoutQuorum {
		t.Errorf("the client hears %v of %v (%v), want an ACK of %v", kind, same, o, a)
	}
}

func (s *site6) loseQuorum() {
	alone := cutOff{s.site}
	s.server = New(Options{
		Self: "n1", Cluster: "test", Reader: s, Proposer: alone, Timekeeper: alone, Notifier: s, Sender: alone,
		Sender6: s, Observer: s, Clock: alone, Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
	})
}

func TestServe6_HA_012_RenewalWithoutQuorum(t *testing.T) {
	for _, lose := range []func(*site6){(*site6).loseQuorum, (*site6).loseLeader} {
		s := newSite6(t, floor6)
		got, server := s.bind(1, na(1), pd(1))
		s.alone.Pass(100 * time.Minute)
		lose(s)
		repeated := message(dhcpv6.MessageTypeRenew, 1, server, na(1, got[0]), pd(1, got[1]))
		repeated.UpdateOption(dhcpv6.OptElapsedTime(10 * time.Second))
		r := s.say(repeated)
		if now, _ := gets(r); !slices.Equal(now, got) || s.ended != outcome.RenewedWithoutQuorum {
			t.Errorf("renewed as %v (%v), want %v", now, s.ended, got)
		}
	}
}

// An IA that names no lease may have released it. With early-reuse, another client may then have that lease.
func TestServe6_P1_AnEmptyIAGetsNoRevocableLeaseWithoutTheLog(t *testing.T) {
	for reuse, want := range map[string]int{"off": 2, "on": 1} {
		s := newSite6(t, strings.Replace(floor6, "    pools:", "    early-reuse: "+reuse+"\n    pools:", 1))
		had, server := s.bind(1, na(1), pd(1))
		s.loseQuorum()
		got, _ := gets(s.say(message(dhcpv6.MessageTypeRenew, 1, server, na(1, had[0]), pd(1))))
		if len(got) != want {
			t.Errorf("early-reuse: %s: got %v (%v), want %d leases", reuse, got, s.ended, want)
		}
	}
}

// With renewals: committed, the operator does not trust the clock of a node without a quorum (safety.md §2).
func TestServe6_P10_CommittedRenewalsNeedAQuorum(t *testing.T) {
	s := newSite6(t, "renewals: committed"+floor6)
	got, server := s.bind(1, na(1))
	s.alone.Pass(100 * time.Minute)
	s.loseQuorum()
	if r := s.say(message(dhcpv6.MessageTypeRenew, 1, server, na(1, got[0]))); r != nil {
		t.Errorf("the client gets %v (%v), want no answer", r, s.ended)
	}
}

// TestServe6_P13_OnlyTheClusterDenies: without a quorum, no client is told that its lease is unknown or that
// its address belongs to another link, because other nodes may know better.
func TestServe6_P13_OnlyTheClusterDenies(t *testing.T) {
	s := newSite6(t, floor6)
	_, server := s.bind(1, na(1))
	s.loseQuorum()
	for _, m := range []*dhcpv6.Message{
		message(dhcpv6.MessageTypeRenew, 2, server, na(1, "2001:db8:67::77")),
		message(dhcpv6.MessageTypeRenew, 2, server, pd(1, "2001:db8:1000:100::/56")),
		message(dhcpv6.MessageTypeRequest, 2, server, na(1, "2001:db8:68::77")),
	} {
		if answer := s.say(m); answer != nil {
			t.Errorf("%v is answered without the cluster: %v", m.MessageType, answer)
		}
	}
}

// outOfTouch is cutOff a few seconds later, when the node has noticed that there is no leader.
type outOfTouch struct{ cutOff }

func (outOfTouch) InTouch() bool { return false }

func (s *site6) loseLeader() {
	alone := outOfTouch{cutOff{s.site}}
	s.server = New(Options{
		Self: "n1", Cluster: "test", Reader: s, Proposer: alone, Timekeeper: alone, Notifier: s, Sender: alone,
		Sender6: s, Observer: s, Clock: alone, Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
	})
}

// A router that boots without a quorum gets its address and its prefix for the rest of their bookings. An IA without a
// booking is left out of the answers, and a new client gets no answer.
func TestServe6_HA_012_BootWithoutQuorum(t *testing.T) {
	for name, lose := range map[string]func(*site6){"just lost": (*site6).loseQuorum, "noticed": (*site6).loseLeader} {
		s := newSite6(t, floor6)
		had, server := s.bind(1, na(1), pd(1))
		s.alone.Pass(100 * time.Minute)
		lose(s)
		if r := s.say(message(dhcpv6.MessageTypeSolicit, 1, na(1), pd(1))); (r == nil) != (name == "noticed") {
			t.Errorf("%s: the first SOLICIT ends as %v; only a node that is out of touch waits for another", name, s.ended)
		}
		if got, _ := gets(s.say(message(dhcpv6.MessageTypeSolicit, 1, na(1), pd(1)))); !slices.Equal(got, had) {
			t.Errorf("%s: advertised %v (%v), want %v", name, got, s.ended, had)
		}
		r := s.say(message(dhcpv6.MessageTypeRequest, 1, server, na(1, had[0]), pd(1, had[1]), na(2)))
		if got, codes := gets(r); !slices.Equal(got, had) || len(codes) > 0 || s.ended != outcome.RenewedWithoutQuorum {
			t.Fatalf("%s: got %v with statuses %v (%v), want %v", name, got, codes, s.ended, had)
		}
		if valid := r.Options.OneIANA().Options.OneAddress().ValidLifetime; valid != 20*time.Minute {
			t.Errorf("%s: valid for %v, want the 20 minutes that are booked", name, valid)
		}
		if r := s.say(message(dhcpv6.MessageTypeRequest, 2, server, na(1, had[0]))); r != nil {
			t.Errorf("%s: another client gets %v", name, r)
		}
	}
}

func TestServe6_P10_NoOfferWithoutABooking(t *testing.T) {
	s := newSite6(t, floor6)
	s.bind(1, na(1))
	s.loseLeader()
	if r := s.say(message(dhcpv6.MessageTypeSolicit, 2, na(1))); r != nil || s.ended != outcome.OutOfTouch {
		t.Errorf("a new client gets %v (%v)", r, s.ended)
	}
	s.alone.Pass(119*time.Minute + 30*time.Second)
	if r := s.say(message(dhcpv6.MessageTypeSolicit, 1, na(1))); r != nil || s.ended != outcome.OutOfTouch {
		t.Errorf("a client with 30 s of its booking left gets %v (%v)", r, s.ended)
	}
}

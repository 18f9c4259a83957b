package server

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/server/dns/names"
	"port67/storage"
	"port67/storage/lease"
)

// laptops is a site whose clients all use one name. It queues extensions, and counts proposals.
type laptops struct {
	*kindSite
	queued    []storage.Extend
	proposals int
	cutOff    bool
	told      string // option 39 of the last reply
}

// withLaptops runs test for IPv4 and IPv6, each with firm leases, revocable leases and committed renewals.
func withLaptops(t *testing.T, test func(*testing.T, *laptops)) {
	for _, settings := range []string{"", "early-reuse: on", "renewals: committed"} {
		for _, kind := range leaseKinds()[:2] {
			t.Run(kind.name+" "+settings, func(t *testing.T) { test(t, newLaptops(t, kind, settings)) })
		}
	}
}

func newLaptops(t *testing.T, kind leaseKind, settings string) *laptops {
	s := &laptops{kindSite: &kindSite{leaseKind: kind, uses: map[byte]map[string]lease.Instant{}}}
	s.settings = "ddns: {domain: example.org}"
	text := s.text(kind.pools[:]...)
	if strings.HasPrefix(settings, "early-reuse") {
		text = strings.Replace(text, "pools:", settings+", pools:", 1)
	} else {
		text += "\n" + settings
	}
	s.site6 = newSite6(t, text)
	s.replies = map[uint32][]byte{}
	s.server = New(Options{
		Self: "n1", Cluster: "test", Reader: s, Proposer: s, Timekeeper: s, Notifier: s, Sender: s,
		Sender6: s, Observer: s, Clock: s, Logger: slog.New(slog.DiscardHandler),
	})
	return s
}

func (s *laptops) InTouch() bool           { return !s.cutOff }
func (s *laptops) Extend(c storage.Extend) { s.queued = append(s.queued, c) }

func (s *laptops) Propose(ctx context.Context, c storage.Command) (storage.Result, error) {
	s.proposals++
	return s.kindSite.Propose(ctx, c)
}

// settle applies the queued commands, and lets ten seconds pass.
func (s *laptops) settle() {
	for _, c := range s.queued {
		s.kindSite.Extend(c)
	}
	s.queued = nil
	s.pass(10 * time.Second)
}

// does lets client n ask for a unit in a way: request, boot or renew.
func (s *laptops) does(n byte, way string, unit int) {
	s.t.Helper()
	a := s.units[unit]
	if s.ia == nil {
		line := map[string]string{
			"request": "sid=10.67.0.2 ip=%s", "boot": "ip=%s", "renew": "ciaddr=%s src=%[1]s dst=10.67.0.2",
		}[way]
		if got := s.say4(n, fmt.Sprintf("REQUEST fqdn=010000%x ", "laptop")+fmt.Sprintf(line, a)); got != a {
			s.t.Fatalf("%s: client %d gets %q, want %s", way, n, got, a)
		}
		return
	}
	m := message(dhcpv6.MessageTypeConfirm, n, na(1, a))
	if way != "boot" {
		kind := map[string]dhcpv6.MessageType{"request": dhcpv6.MessageTypeRequest, "renew": dhcpv6.MessageTypeRenew}
		m = message(kind[way], n, na(1, a), s.serverID(), raw(dhcpv6.OptionFQDN, "\x01\x06laptop"))
	}
	s.told = told(s.say(m), 39)
}

func (s *laptops) wantName(after string, unit int) {
	s.t.Helper()
	s.settle()
	got := names.Addresses(storage.ViewOf(s.alone.State), "laptop", "example.org")
	if len(got) != 1 || got[0].String() != s.units[unit] {
		s.t.Errorf("after %s the name resolves to %v, want %s", after, got, s.units[unit])
	}
}

func (s *laptops) serial() uint64 { return storage.ViewOf(s.alone.State).Serial(0) }

func TestClaims_TheLatestBootOrRequestWins(t *testing.T) {
	withLaptops(t, func(t *testing.T, s *laptops) {
		s.does(1, "request", 0)
		s.wantName("the first lease", 0)
		s.does(2, "request", 1)
		s.wantName("the second lease", 1)
		for i, step := range []struct {
			way        string
			unit, want int
			claims     bool
		}{
			{"renew", 0, 1, false},
			{"boot", 1, 1, true},
			{"boot", 0, 0, true},
			{"renew", 1, 0, false},
			{"request", 0, 0, true},
			{"request", 1, 1, true},
			{"boot", 0, 0, true},
		} {
			before := s.serial()
			s.does(byte(1+step.unit), step.way, step.unit)
			if s.ia != nil && step.way == "request" && s.told != "\x01\x06laptop\x07example\x03org\x00" {
				t.Errorf("step %d: the client is told %q, want its name", i, s.told)
			}
			s.wantName(fmt.Sprint("step ", i), step.want)
			if rose := s.serial() > before; rose != step.claims {
				t.Errorf("step %d: the serial number rose: %t, want %t", i, rose, step.claims)
			}
		}
	})
}

// The holder of a name boots before the claim of its rival is committed, as the two cards of a server do.
func TestClaims_ABootBeforeAnotherClaimIsCommitted(t *testing.T) {
	withLaptops(t, func(t *testing.T, s *laptops) {
		s.does(1, "request", 0)
		s.settle()
		s.does(2, "request", 1)
		s.settle()
		for range 3 {
			s.does(1, "boot", 0)
			s.does(2, "boot", 1)
			s.wantName("boots in the same second", 0)
		}
		s.does(2, "boot", 1)
		s.pass(2 * time.Second)
		s.does(1, "boot", 0)
		s.wantName("a later boot of the holder", 0)
	})
}

func TestClaims_ANameWithoutRivalsCostsNothing(t *testing.T) {
	withLaptops(t, func(t *testing.T, s *laptops) {
		s.does(1, "request", 0)
		s.settle()
		before := s.serial()
		s.does(1, "boot", 0)
		s.wantName("the boot", 0)
		if got := s.serial(); got != before {
			t.Errorf("got the serial number %d, want %d", got, before)
		}
	})
}

// A machine boots from an earlier image, whose address has lost the name to a later lease of the same card.
func TestClaims_OneCardReturns(t *testing.T) {
	withLaptops(t, func(t *testing.T, s *laptops) {
		s.does(1, "request", 0)
		s.settle()
		l, _ := storage.ViewOf(s.alone.State).Lease(netip.MustParseAddr(s.units[0]))
		client := storage.Client{Key: l.Client, HType: l.HType, CHAddr: l.CHAddr, Hostname: "laptop"}
		s.alone.Apply(storage.Bind{Client: client, Addr: netip.MustParseAddr(s.units[1]), Mode: storage.Selecting})
		s.wantName("the move", 1)
		s.does(1, "boot", 0)
		s.wantName("the return", 0)
	})
}

func TestClaims_AFirmBootWaitsForNothing(t *testing.T) {
	for _, kind := range leaseKinds()[:2] {
		s := newLaptops(t, kind, "")
		s.does(1, "request", 0)
		s.settle()
		s.does(2, "request", 1)
		s.settle()
		want, _ := storage.ViewOf(s.alone.State).Lease(netip.MustParseAddr(s.units[0]))
		want.Claimed = s.alone.At
		s.proposals = 0
		s.events = nil
		s.cutOff = kind.ia == nil // A CONFIRM needs contact with the leader.
		s.does(1, "boot", 0)
		s.wantName("the boot", 0)
		got, _ := storage.ViewOf(s.alone.State).Lease(want.Addr)
		if got != want || s.proposals > 0 || len(s.events) > 0 {
			t.Errorf("%s: got %+v after %d proposals and %d events, want %+v", kind.name, got, s.proposals,
				len(s.events), want)
		}
	}
}

// A client that has moved from its first address to its second may still list the first in a CONFIRM.
func TestClaims_AFormerAddressInAConfirm(t *testing.T) {
	s := newLaptops(t, leaseKinds()[1], "")
	s.does(1, "request", 0)
	s.settle()
	former, _ := storage.ViewOf(s.alone.State).Lease(netip.MustParseAddr(s.units[0]))
	client := storage.Client{Key: former.Client, HType: former.HType, CHAddr: former.CHAddr, Hostname: "laptop"}
	s.alone.Apply(storage.Bind{Client: client, Addr: netip.MustParseAddr(s.units[1]), Mode: storage.Selecting})
	s.wantName("the move", 1)
	s.say(message(dhcpv6.MessageTypeConfirm, 1, na(1, s.units[0], s.units[1])))
	s.wantName("a CONFIRM of both addresses", 1)
	for s.alone.At <= former.FreeFrom() {
		s.pass(200 * time.Second)
		s.does(1, "renew", 1)
		s.settle()
	}
	s.does(1, "boot", 0)
	s.wantName("a CONFIRM of the expired address", 1)
}

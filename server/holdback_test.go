package server

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/noquorum"
)

// twoFloors books exactly one lease time. Client 1 has a reservation.
const twoFloors = `
lease: {default: 1h}
booking: {factor: 1}
subnets:
  - prefix: 10.67.0.0/24
    service-address: 10.67.0.67
    reservations: [{hardware: "02:67:00:00:00:01", address: 10.67.0.200}]
    pools: [10.67.0.100-10.67.0.150]
  - prefix: 10.68.0.0/24
    pools: [10.68.0.100-10.68.0.150]
`

// The messages of client 1. Like most real clients, it counts the seconds of a rebind from its first renewal.
const (
	renews   = "REQUEST xid=10 ciaddr=10.67.0.200 src=10.67.0.200 dst=10.67.0.2"
	rebinds  = "REQUEST xid=11 secs=900 ciaddr=10.67.0.200 src=10.67.0.200"
	reboots  = "REQUEST xid=12 ip=10.67.0.200"
	seeksOne = "DISCOVER xid=13"
	selects  = "REQUEST xid=13 ip=10.67.0.200 sid=10.67.0.67"
)

// noQuorumScene is a scene in which client 1 has its address, and the node then loses its peers.
type noQuorumScene struct {
	*scene
	copy *noquorum.Copy
}

func newNoQuorumScene(t *testing.T, text string) *noQuorumScene {
	s := &noQuorumScene{scene: newScene(t, "dhcp.yaml", []byte(text))}
	s.unexplained = true
	s.server.noQuorum = s
	if s.answer(seeksOne) == "none" || s.answer(selects) == "none" {
		t.Fatalf("client 1 gets no lease: %v", s.ended)
	}
	s.touch = false
	s.quorum = storage.ErrNoLeader
	s.copy = noquorum.Build(s.State, "n1", s.Index, func(func(uint64, storage.Entry) bool) {})
	return s
}

func (s *noQuorumScene) NoQuorumCopy() *noquorum.Copy     { return s.copy }
func (s *noQuorumScene) GrantedWithoutQuorum(lease.Lease) {}

// answer delivers a message, and returns the type of the reply, or "none".
func (s *noQuorumScene) answer(line string) string {
	s.hear(strings.Fields(line))
	if s.sent == nil {
		return "none"
	}
	return strings.Fields(describeReply(s.sent))[0]
}

// overhear lets a new client accept an offer of node n2. via is empty for the node's own link.
func (s *noQuorumScene) overhear(client int, via string) {
	s.answer(fmt.Sprint("DISCOVER xid=1 client=", client, via))
	s.answer(fmt.Sprint("REQUEST xid=1 sid=10.67.0.3 ip=10.67.0.120 client=", client, via))
}

// attempts sends the messages with a pause before each, and returns the types of the replies.
func (s *noQuorumScene) attempts(pause time.Duration, lines ...string) string {
	var replies []string
	for _, line := range lines {
		s.pass(pause)
		replies = append(replies, s.answer(line))
	}
	return strings.Join(replies, " ")
}

func TestServe4_P10_ShortAnswersAreHeldBack(t *testing.T) {
	const seconds, minutes = 4 * time.Second, 3 * time.Minute
	for name, c := range map[string]struct {
		pause         time.Duration
		messages      []string
		without, with string
	}{
		"renewals":            {seconds, []string{renews, renews}, "ACK ACK", "none none"},
		"quick rebinds":       {time.Second, []string{rebinds, rebinds}, "none ACK", "none ACK"},
		"slow rebinds":        {minutes, []string{rebinds, rebinds}, "none ACK", "none ACK"},
		"a reboot":            {seconds, []string{reboots, reboots}, "none ACK", "none ACK"},
		"two reboots":         {minutes, []string{reboots, reboots}, "none none", "none none"},
		"a reboot heard late": {seconds, []string{reboots + " secs=4"}, "ACK", "ACK"},
		"the offer of others": {seconds, []string{seeksOne, selects, selects}, "none none ACK", "none none ACK"},
		"its own offer":       {seconds, []string{seeksOne, seeksOne, selects}, "none OFFER ACK", "none OFFER ACK"},
		"it is chosen":        {seconds, []string{"REQUEST ip=10.67.0.200 sid=10.67.0.2"}, "ACK", "ACK"},
	} {
		for sign, want := range map[bool]string{false: c.without, true: c.with} {
			s := newNoQuorumScene(t, twoFloors)
			if sign {
				s.overhear(2, "")
			}
			s.pass(50 * time.Minute)
			if got := s.attempts(c.pause, c.messages...); got != want {
				t.Errorf("%s, sign %v: got %q, want %q", name, sign, got, want)
			}
		}
	}
}

func TestServe4_P10_WhenASignCounts(t *testing.T) {
	long := strings.Replace(twoFloors, "1h", "8h", 1)
	for name, c := range map[string]struct {
		story func(s *noQuorumScene)
		want  string
	}{
		"after 20 s":      {func(s *noQuorumScene) { s.overhear(2, ""); s.pass(20 * time.Second) }, "none"},
		"not sooner":      {func(s *noQuorumScene) { s.overhear(2, ""); s.pass(18 * time.Second) }, "ACK"},
		"for an hour":     {func(s *noQuorumScene) { s.overhear(2, ""); s.pass(59 * time.Minute) }, "none"},
		"not longer":      {func(s *noQuorumScene) { s.overhear(2, ""); s.pass(time.Hour) }, "ACK"},
		"not for another": {func(s *noQuorumScene) { s.overhear(2, " giaddr=10.68.0.1"); s.pass(time.Minute) }, "ACK"},
		"the same client gives a new one": {func(s *noQuorumScene) {
			for range 3 {
				s.overhear(2, "")
				s.pass(40 * time.Minute)
			}
		}, "none"},
		"not after a quorum without clients": {func(s *noQuorumScene) {
			s.overhear(2, "")
			s.pass(time.Minute)
			s.touch = true
			s.server.ForgetOldSigns()
			s.touch = false
		}, "ACK"},
		"while the cut lasts": {func(s *noQuorumScene) {
			s.overhear(2, "")
			s.pass(time.Minute)
			s.server.ForgetOldSigns()
		}, "none"},
		"not after a quorum": {func(s *noQuorumScene) {
			s.overhear(2, "")
			s.pass(time.Minute)
			s.touch = true
			s.answer("DISCOVER client=3")
			s.touch = false
		}, "ACK"},
	} {
		s := newNoQuorumScene(t, long)
		s.pass(5 * time.Hour)
		c.story(s)
		if got := s.answer(renews); got != c.want {
			t.Errorf("%s: the renewal gets %s (%v), want %s", name, got, s.ended, c.want)
		}
	}
}

func TestServe4_P10_ASignHoldsBackNoLongAnswer(t *testing.T) {
	s := newNoQuorumScene(t, twoFloors)
	s.overhear(2, "")
	if got := s.attempts(9*time.Minute, renews, rebinds, seeksOne, renews); got != "ACK ACK none none" {
		t.Errorf("got %q, want answers only in the first half of the booking", got)
	}
	if got := s.explainedOutcome(renews); got != outcome.OutOfTouch {
		t.Errorf("the renewal is explained as %v", got)
	}
}

// The device has booted from this node, and so rebinds long before a usual lease would be renewed.
func TestServe4_P10_ARebindDoesNotRepeatABoot(t *testing.T) {
	s := newNoQuorumScene(t, withoutQuorum("1h", "10m"))
	s.pass(2 * time.Hour)
	s.overhear(2, "")
	if got := s.attempts(4*time.Second, seeksOne, seeksOne, selects, selects); got != "none OFFER ACK ACK" {
		t.Fatalf("the boot gets %q", got)
	}
	s.pass(2 * time.Minute)
	s.attempts(time.Second, seeksOne, seeksOne, selects)
	if got := s.attempts(4*time.Minute, renews, rebinds, rebinds); got != "none none ACK" {
		t.Errorf("got %q", got)
	}
}

// Without the flag of RFC 5010, a renewal through a relay agent looks like a rebind. The majority answers
// each.
func TestServe4_P10_TheNextRelayedRenewalIsNoRepeat(t *testing.T) {
	s := newNoQuorumScene(t, twoFloors)
	s.pass(10 * time.Minute)
	s.overhear(2, "")
	const relayed = "REQUEST xid=20 ciaddr=10.67.0.200 giaddr=10.67.0.1"
	// A client that has got the rest of its booking renews after half of that time.
	if got := s.attempts(16*time.Minute, relayed, relayed); got != "ACK none" {
		t.Errorf("got %q, want only the answer that has more than half of the lease time", got)
	}
}

func (s *noQuorumScene) explainedOutcome(line string) outcome.Outcome {
	payload, in := parseScript(s.t, strings.Fields(line))
	return s.server.Explain4(s.t.Context(), Datagram{Payload: payload, Ingress: in, Heard: s.clock.now}).Outcome
}

// withoutQuorum returns twoFloors with the usual lease time, and with that of without-quorum.
func withoutQuorum(usual, alone string) string {
	setting := "    without-quorum: {reservations: on, lease: " + alone + "}\n"
	return strings.NewReplacer("1h", usual, "    service", setting+"    service").Replace(twoFloors)
}

// A lease under without-quorum is never booked, so it would keep the device away from the majority for good.
func TestServe4_P10_ASignSendsReservedDevicesToTheMajority(t *testing.T) {
	for _, c := range []struct {
		usual, alone string
		pause        time.Duration
		want         string
	}{
		{"1h", "10m", time.Minute, "none none ACK"},
		{"1h", "5m", time.Minute, "none none ACK"},
		{"15m", "10m", time.Minute, "none ACK ACK"},     // A client that counts whole minutes could not repeat its rebind.
		{"4m", "10m", time.Minute, "ACK ACK ACK"},       // It would not even rebind.
		{"8h", "9m", 19 * time.Minute, "none none ACK"}, // The client still has the long lease of the majority.
	} {
		s := newNoQuorumScene(t, withoutQuorum(c.usual, c.alone))
		s.pass(9 * time.Hour)
		if s.answer(renews); s.ended != outcome.ServedAlone {
			t.Fatalf("%+v: without a sign, the renewal ends as %v", c, s.ended)
		}
		s.overhear(2, "")
		if got := s.attempts(c.pause, renews, rebinds, rebinds); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// A client that counts whole minutes, or waits for a minute, must have the time to rebind twice.
func TestServe4_P10_AShortenedLeaseLeavesTimeToRebind(t *testing.T) {
	for _, c := range []struct {
		text   string
		passed time.Duration
		want   []uint32 // T1, T2, lease time
	}{
		{twoFloors, 28 * time.Minute, []uint32{960, 1680, 1920}},
		{twoFloors, 52 * time.Minute, []uint32{240, 360, 480}},
		{twoFloors, 57 * time.Minute, []uint32{45, 90, 180}},
		// T1 must not come just before T2, because clients shift both at random.
		{twoFloors, 58*time.Minute + 3*time.Second, []uint32{29, 59, 117}},
		{twoFloors, 55*time.Minute + 56*time.Second, []uint32{62, 124, 244}},
		{withoutQuorum("1h", "10m"), 2 * time.Hour, []uint32{300, 480, 600}},
		{withoutQuorum("8m", "10m"), 2 * time.Hour, []uint32{240, 420, 480}}, // The usual lease keeps its timers.
	} {
		s := newNoQuorumScene(t, c.text)
		s.pass(c.passed)
		s.answer(renews)
		ack, err := dhcpv4.FromBytes(s.sent)
		if err != nil {
			t.Fatalf("after %v: %v (%v)", c.passed, err, s.ended)
		}
		var got []uint32
		for _, d := range []time.Duration{
			ack.IPAddressRenewalTime(0), ack.IPAddressRebindingTime(0), ack.IPAddressLeaseTime(0),
		} {
			got = append(got, uint32(d.Seconds()))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("after %v: got the times %v, want %v", c.passed, got, c.want)
		}
	}
}

// leaderless is a site whose proposals fail at once.
type leaderless struct{ *site }

func (leaderless) Propose(context.Context, storage.Command) (storage.Result, error) {
	return storage.Result{}, storage.ErrNoLeader
}

// noQuorumSite6 is a site6 on which client 1 has one lease, and whose node then loses its peers.
type noQuorumSite6 struct {
	*site6
	clock    *stubClock
	ia       dhcpv6.Option // with the lease
	serverID dhcpv6.Option
}

// newNoQuorumSite6 returns a site on which booked is left of the booking of an IA of one kind.
func newNoQuorumSite6(t *testing.T, kind func(byte, ...string) dhcpv6.Option, booked time.Duration) *noQuorumSite6 {
	s := &noQuorumSite6{site6: newSite6(t, "unicast: answer"+floor6)}
	had, serverID := s.bind(1, kind(1))
	s.ia = kind(1, had...)
	s.serverID = serverID
	s.alone.Pass(2*time.Hour - booked)
	s.clock = &stubClock{now: s.Now()}
	s.server = New(Options{
		Self: "n1", Cluster: "test", Reader: s, Proposer: leaderless{s.site}, Timekeeper: outOfTouch{cutOff{s.site}},
		Notifier: s, Sender6: s, Observer: s, Clock: s.clock, Logger: slog.New(slog.DiscardHandler),
	})
	return s
}

// attempts sends messages of a client with a pause before each. It returns + for each reply, and - for
// silence.
func (s *noQuorumSite6) attempts(client byte, pause time.Duration, kinds ...dhcpv6.MessageType) (replies string) {
	for _, kind := range kinds {
		m := message(kind, client, s.ia)
		if kind == dhcpv6.MessageTypeRenew || kind == dhcpv6.MessageTypeRequest {
			m.AddOption(s.serverID)
		}
		s.clock.now = s.clock.now.Add(pause)
		s.sent = nil
		s.server.Serve6(s.t.Context(), Datagram{Payload: m.ToBytes(), Ingress: s.in, Heard: s.clock.now})
		replies += map[bool]string{true: "+", false: "-"}[s.sent != nil]
	}
	return replies
}

func TestServe6_P10_ShortAnswersAreHeldBack(t *testing.T) {
	type messages = []dhcpv6.MessageType
	const (
		renew, rebind    = dhcpv6.MessageTypeRenew, dhcpv6.MessageTypeRebind
		solicit, request = dhcpv6.MessageTypeSolicit, dhcpv6.MessageTypeRequest
		short, long      = 20 * time.Minute, 40 * time.Minute
	)
	for name, c := range map[string]struct {
		booked, pause time.Duration
		unicast       bool
		messages      messages
		without, with string
	}{
		"a renewal":           {short, 11 * time.Second, false, messages{renew, renew}, "-+", "-+"},
		"two renewals":        {short, 30 * time.Second, false, messages{renew, renew}, "--", "--"},
		"a unicast renewal":   {short, 11 * time.Second, true, messages{renew, renew}, "++", "--"},
		"a rebind":            {short, 11 * time.Second, false, messages{rebind, rebind}, "-+", "-+"},
		"the offer of others": {short, time.Second, false, messages{solicit, request, request}, "--+", "--+"},
		"its own offer":       {short, time.Second, false, messages{solicit, solicit, request}, "-++", "-++"},
		"a long booking":      {long, time.Second, false, messages{solicit, request}, "-+", "-+"},
	} {
		for kind, ia := range map[string]func(byte, ...string) dhcpv6.Option{"address": na, "prefix": pd} {
			for sign, want := range map[bool]string{false: c.without, true: c.with} {
				s := newNoQuorumSite6(t, ia, c.booked)
				if sign {
					s.attempts(2, 0, solicit, request)
				}
				s.clock.now = s.clock.now.Add(time.Minute)
				if c.unicast {
					s.in.Src = netip.MustParseAddrPort("[2001:db8:67::77]:546")
					s.in.Dst = netip.MustParseAddr("2001:db8:67::2")
				}
				if got := s.attempts(1, c.pause, c.messages...); got != want {
					t.Errorf("%s, %s, sign %v: got %q, want %q", name, kind, sign, got, want)
				}
			}
		}
	}
}

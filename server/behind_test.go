package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/storagetest"
	"port67/test/testenv"
)

// behind is a site whose node proposes to a cluster that is ahead of the node's own copy of the state. The
// test decides when committed entries are applied to that copy.
type behind struct {
	*site
	ahead   *storagetest.NoQuorum
	waiting []storage.Entry
}

// newBehind returns a site with a pool up to last, whose addresses are assigned in order.
func newBehind(t *testing.T, last string, change func(*config.Config)) (*behind, *Server) {
	t.Helper()
	s, _ := newSiteOf(t, "10.67.0.0/16", last)
	b := &behind{site: s, ahead: storagetest.New()}
	var c config.Config
	s.Read(func(v storage.View) { c = *v.Config().Config })
	c.Subnets = slices.Clone(c.Subnets)
	c.Subnets[0].Allocation = config.AllocationLowest
	change(&c)
	set := storage.SetConfig{Expected: 1, Config: &c}
	before := c
	before.Subnets = nil
	first := storage.SetConfig{Config: &before}
	own := func(int) storage.NodeID { return "n1" }
	for _, err := range []error{
		b.ahead.Found("test", storagetest.Member("n1", "10.67.0.2")), b.ahead.Own(own), b.ahead.Must(first, set),
		s.alone.Must(set),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	return b, New(Options{
		Self: "n1", Cluster: "test", Reader: s, Proposer: b, Timekeeper: b, Notifier: s, Sender: s, Observer: s, Clock: s,
		Logger: slog.New(slog.DiscardHandler),
	})
}

func (b *behind) Propose(_ context.Context, c storage.Command) (storage.Result, error) {
	b.waiting = append(b.waiting, storage.Entry{At: b.ahead.At, Commands: []storage.Command{c}})
	return b.ahead.Apply(c), nil
}

func (b *behind) Upper() (lease.Instant, bool) { return b.ahead.At, true }
func (b *behind) Leader() storage.NodeID       { return "n1" }

// catchUp applies the committed entries to the node's copy.
func (b *behind) catchUp() {
	for _, e := range b.waiting {
		b.alone.At = max(b.alone.At, e.At)
		b.alone.Apply(e.Commands[0])
	}
	b.waiting = nil
}

// hear returns the answer to a message of client i.
func (b *behind) hear(t *testing.T, server *Server, i, xid int, line string) (dhcp4.MessageType, netip.Addr) {
	t.Helper()
	payload, in := parseScript(t, strings.Fields(fmt.Sprintf("%s xid=%d cid=%08x", line, xid, i)))
	server.Serve4(t.Context(), Datagram{Payload: payload, Ingress: in, Heard: b.Now()})
	return b.reply(uint32(xid))
}

// An address that the cluster has given to a client is not offered to another client while this node's copy
// of the state is behind. That other client would get a NAK.
func TestServe4_V4_106_OnHoldUntilApplied(t *testing.T) {
	b, server := newBehind(t, "10.67.1.99", func(*config.Config) {})
	for i := range 100 {
		if i%7 == 6 {
			b.catchUp()
		}
		kind, a := b.hear(t, server, i, 2*i+1, "DISCOVER")
		if kind != dhcp4.OfferMsg {
			t.Fatalf("client %d: %v, want an OFFER", i, kind)
		}
		if kind, _ = b.hear(t, server, i, 2*i+2, "REQUEST sid=10.67.0.2 ip="+a.String()); kind != dhcp4.ACK {
			t.Errorf("client %d hears %v for %v, which it was just offered, want an ACK", i, kind, a)
		}
		if i%10 > 0 {
			continue
		}
		if _, again := b.hear(t, server, i, 1000+i, "DISCOVER"); again != a {
			t.Errorf("client %d has %v, and is offered %v", i, a, again)
		}
	}
	b.catchUp()
	b.hear(t, server, 0, 5000, "DISCOVER")
	if held, granted := server.offers.Len(); granted > 0 || held != 10 {
		t.Errorf("%d grants and %d holds are left when all is applied, want those of the last 10 OFFERs",
			granted, held)
	}
}

// An address that another node has offered is offered only to the same client, until that client has an
// address or the hold has ended (design/answering.md#offers).
func TestServe4_V4_106_OnOfferByAnotherNode(t *testing.T) {
	b, server := newBehind(t, "10.67.1.1", func(*config.Config) {})
	first, second := netip.MustParseAddr("10.67.1.0"), netip.MustParseAddr("10.67.1.1")
	elsewhere := func(i int, kind dhcp4.MessageType, offered netip.Addr) {
		payload, _ := parseScript(t, strings.Fields(fmt.Sprintf("DISCOVER xid=%d cid=%08x", 900+i, i)))
		q, err := wire4.Parse(payload)
		if err != nil {
			t.Fatal(err)
		}
		key, _ := q.ClientKey()
		x := exchangeOf("test", &q, key)
		x.Kind = kind.Kind()
		server.HandledBy("n2", x, offered)
	}
	wants := func(step string, i, xid int, want netip.Addr) {
		t.Helper()
		kind, a := b.hear(t, server, i, xid, "DISCOVER")
		if !want.IsValid() && kind != 0 || want.IsValid() && a != want {
			t.Errorf("%s: client %d is offered %v, want %v", step, i, a, want)
		}
	}
	elsewhere(1, dhcp4.Discover, first)
	wants("another client", 2, 1, second)
	wants("a third, and nothing is left", 3, 2, netip.Addr{})
	wants("the client itself", 1, 3, first)
	elsewhere(4, dhcp4.Discover, second)
	wants("told of an address that is on offer here", 2, 4, second)

	b, server = newBehind(t, "10.67.1.0", func(c *config.Config) { c.Subnets[0].EarlyReuse = true })
	elsewhere(1, dhcp4.Discover, first)
	elsewhere(1, dhcp4.Request, netip.Addr{})
	wants("the log has given it away, and this node does not know yet", 2, 1, netip.Addr{})
	client := storage.Client{Key: "c1"}
	for _, c := range []storage.Command{
		storage.Bind{Client: client, Link: "10.67.0.0/16", Addr: first, Mode: storage.Selecting},
		storage.Release{Addr: first, Key: client.Key},
	} {
		b.ahead.Apply(c)
		b.alone.Apply(c)
	}
	wants("given back", 2, 2, first)
}

// With early reuse, a released address is available to the next client at once, however small the pool is.
func TestServe4_EarlyReuse_HoldEndsWithTheLease(t *testing.T) {
	b, server := newBehind(t, "10.67.1.0", func(c *config.Config) { c.Subnets[0].EarlyReuse = true })
	for i := range 5 {
		kind, a := b.hear(t, server, i, 3*i+1, "DISCOVER")
		if kind != dhcp4.OfferMsg {
			t.Fatalf("client %d: %v, want an OFFER of the only address", i, kind)
		}
		b.hear(t, server, i, 3*i+2, "REQUEST sid=10.67.0.2 ip="+a.String())
		b.hear(t, server, i, 3*i+3, "RELEASE sid=10.67.0.2 ciaddr="+a.String())
		b.catchUp()
	}
}

// An immediate RELEASE or DECLINE is accepted, although the copy of the state does not show the client's
// lease yet (V4-170, V4-180).
func TestServe4_V4_180_LeavesAtOnce(t *testing.T) {
	for line, want := range map[string]lease.Status{
		"RELEASE sid=10.67.0.2 ciaddr=": lease.Released,
		"DECLINE sid=10.67.0.2 ip=":     lease.Declined,
	} {
		b, server := newBehind(t, "10.67.1.99", func(*config.Config) {})
		_, a := b.hear(t, server, 1, 1, "DISCOVER")
		b.hear(t, server, 1, 2, "REQUEST sid=10.67.0.2 ip="+a.String())
		b.hear(t, server, 1, 3, line+a.String())
		b.ahead.Read(func(v storage.View) {
			if l, _ := v.Lease(a); l.Status != want {
				t.Errorf("%s%v: the lease is %v, want %v", line, a, l.Status, want)
			}
		})
	}
}

// A busy node reads a DECLINE half a second late. The client sent it right after its ACK, and it is accepted.
func TestServe4_V4_170_ABusyNode(t *testing.T) {
	b, server := newBehind(t, "10.67.1.99", func(*config.Config) {})
	_, a := b.hear(t, server, 1, 1, "DISCOVER")
	b.hear(t, server, 1, 2, "REQUEST sid=10.67.0.2 ip="+a.String())
	b.catchUp()
	payload, in := parseScript(t, strings.Fields("DECLINE xid=3 cid=00000001 sid=10.67.0.2 ip="+a.String()))
	o := server.Serve4(t.Context(), Datagram{Payload: payload, Ingress: in, Heard: b.Now().Add(-time.Second / 2)})
	if o != outcome.Declined {
		t.Errorf("%v, want %v", o, outcome.Declined)
	}
}

// outrun is a Timekeeper whose bound is ten seconds ahead of cluster time, because the node has missed an election
// during which cluster time stood still.
type outrun struct {
	Timekeeper
	inTouch bool
	leader  storage.NodeID
}

func (o outrun) Upper() (lease.Instant, bool) {
	upper, ok := o.Timekeeper.Upper()
	return upper + 10, ok
}
func (o outrun) InTouch() bool          { return o.inTouch }
func (o outrun) Leader() storage.NodeID { return o.leader }

// A client releases its address at a node that has missed an election, and gets the address again from the new leader
// before that node proposes the RELEASE. With early-reuse, a RELEASE that took effect would free the address for others.
func TestServe4_P8_ReleaseAcrossAnElection(t *testing.T) {
	for name, c := range map[string]struct {
		waited time.Duration
		time   outrun
	}{
		"paused":           {time.Second / 2, outrun{inTouch: true, leader: "n1"}},
		"out of touch":     {0, outrun{leader: "n2"}},
		"without a leader": {0, outrun{inTouch: true}},
	} {
		b, server := newBehind(t, "10.67.1.99", func(c *config.Config) { c.Subnets[0].EarlyReuse = true })
		_, a := b.hear(t, server, 1, 1, "DISCOVER")
		b.hear(t, server, 1, 2, "REQUEST sid=10.67.0.2 ip="+a.String())
		b.catchUp()
		bind := storage.Bind{Addr: a, Mode: storage.InitReboot}
		b.Read(func(v storage.View) { l, _ := v.Lease(a); bind.Client.Key = l.Client })
		b.ahead.At++
		if r := b.ahead.Apply(bind); r.Refusal != storage.Granted {
			t.Fatalf("%s: the client does not get its address again: %+v", name, r)
		}
		c.time.Timekeeper = b
		server = New(Options{
			Self: "n1", Cluster: "test", Reader: b, Proposer: b, Timekeeper: c.time, Notifier: b, Sender: b, Observer: b,
			Clock: b, Logger: slog.New(slog.DiscardHandler),
		})
		payload, in := parseScript(t, strings.Fields("RELEASE xid=3 cid=00000001 sid=10.67.0.2 ciaddr="+a.String()))
		o := server.Serve4(t.Context(), Datagram{Payload: payload, Ingress: in, Heard: b.Now().Add(-c.waited)})
		b.ahead.Read(func(v storage.View) {
			if l, _ := v.Lease(a); o != outcome.NotHolder || l.Status != lease.Bound {
				t.Errorf("%s: outcome %v, and the lease is %v; want it bound", name, o, l.Status)
			}
		})
	}
}

// behind6 is a DHCPv6 site whose node reads a copy of the state that is never updated.
type behind6 struct{ *site6 }

func (b behind6) Propose(ctx context.Context, c storage.Command) (storage.Result, error) {
	r, err := b.site6.Propose(ctx, c)
	r.Here = false
	return r, err
}

func TestServe6_V6_081_LeavesAtOnce(t *testing.T) {
	for kind, want := range map[dhcpv6.MessageType]outcome.Outcome{
		dhcpv6.MessageTypeRelease: outcome.Released,
		dhcpv6.MessageTypeDecline: outcome.Declined,
	} {
		s := newSite6(t, floor6)
		s.server = New(Options{
			Self: "n1", Cluster: "test", Reader: newSite6(t, floor6), Proposer: behind6{s}, Timekeeper: s, Notifier: s,
			Sender: s, Sender6: s, Observer: s, Clock: s, Logger: slog.New(slog.DiscardHandler),
		})
		got, server := s.bind(1, na(1))
		if s.say(message(kind, 1, server, na(1, got...))); s.ended != want {
			t.Errorf("%v of what was just bound: %v, want %v", kind, s.ended, want)
		}
	}
}

// slowLog is a Proposer that commits nothing before open is closed.
type slowLog struct {
	*site
	open chan struct{}
}

func (l *slowLog) Propose(ctx context.Context, c storage.Command) (storage.Result, error) {
	<-l.open
	return l.site.Propose(ctx, c)
}

// sharedPool returns a site with 100 addresses, of which the server owns about a third.
func sharedPool(t *testing.T) (*slowLog, *Server) {
	t.Helper()
	s, _ := newSiteOf(t, "10.67.0.0/16", "10.67.1.99")
	if err := errors.Join(
		s.alone.Must(storage.PutNode{Node: storagetest.Member("n2", "10.67.0.3")}),
		s.alone.Own(func(bucket int) storage.NodeID { return []storage.NodeID{"n1", "n2", "n2"}[bucket%3] }),
	); err != nil {
		t.Fatal(err)
	}
	l := &slowLog{s, make(chan struct{})}
	return l, New(Options{
		Self: "n1", Cluster: "test", Reader: s, Proposer: l, Timekeeper: &behind{ahead: s.alone, site: s}, Notifier: s,
		Sender: s, Observer: s, Clock: s, Logger: slog.New(slog.DiscardHandler),
	})
}

// A leader whose own addresses are all on offer proposes further offers. No address is offered twice, because the
// second client would get a NAK, and boot firmware then gives up.
func TestServe4_V4_106_OffersThroughTheLogAtOnce(t *testing.T) {
	testenv.Bubble(t, offersThroughTheLogAtOnce)
}

func offersThroughTheLogAtOnce(t *testing.T) {
	const clients = 80
	l, server := sharedPool(t)
	before := l.alone.Index
	for i := 1; i <= clients; i++ {
		payload, in := parseScript(t, strings.Fields(fmt.Sprintf("DISCOVER xid=%d cid=%08x", i, i)))
		go server.Serve4(t.Context(), Datagram{Payload: payload, Ingress: in, Heard: l.Now()})
	}
	synctest.Wait()
	close(l.open)
	synctest.Wait()
	offered := map[netip.Addr]int{}
	for i := 1; i <= clients; i++ {
		kind, a := l.reply(uint32(i))
		if kind != dhcp4.OfferMsg || offered[a] != 0 {
			t.Errorf("client %d gets %v of %v, want an OFFER of its own; first offered to client %d", i, kind, a, offered[a])
		}
		offered[a] = i
	}
	if l.alone.Index == before {
		t.Error("no offer went through the log")
	}
}

// A DISCOVER that limits.strangers drops leaves no hold.
func TestServe4_W_053_DroppedDiscoversHoldNothing(t *testing.T) {
	l, server := sharedPool(t)
	var c config.Config
	l.Read(func(v storage.View) { c = *v.Config().Config })
	c.Limits.Strangers = &config.Rate{PerSecond: 1, Burst: 3}
	if err := l.alone.Must(storage.SetConfig{Expected: 1, Config: &c}); err != nil {
		t.Fatal(err)
	}
	close(l.open)
	outcomes := map[outcome.Outcome]int{}
	for i := 1; i <= 80; i++ {
		payload, in := parseScript(t, strings.Fields(fmt.Sprintf("DISCOVER xid=%d cid=%08x", i, i)))
		outcomes[server.Serve4(t.Context(), Datagram{Payload: payload, Ingress: in, Heard: l.Now()})]++
	}
	if held, _ := server.offers.Len(); held != outcomes[outcome.Offered] || outcomes[outcome.RateLimited] == 0 {
		t.Errorf("%d holds after %v, want one for each offer, and some dropped DISCOVERs", held, outcomes)
	}
}

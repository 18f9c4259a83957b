package storage

import (
	"encoding/binary"
	"fmt"
	"math/rand"
	"net/netip"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"port67/storage/lease"
	"port67/test/bulk"
)

// routers is the promise model for IPv6, with hosts and routers that trust the server's replies. The
// administrator changes the prefix length and moves pools while clients keep their leases.
type routers struct {
	*world
	r      *rand.Rand
	now    int64
	start  lease.Instant
	claims []claim
	stale  []*State
	late   []Command
	gone   int // number of prefixes that were replaced by overlapping ones
}

func (p *routers) clusterTime() lease.Instant { return p.start + lease.Instant(p.now*1005/1000/1000) }

// edit changes the delegated prefixes and their reservations.
func (p *routers) edit() {
	length := []uint8{56, 57, 58, 60}[p.r.Intn(4)]
	pd := delegated([]string{"2001:db8:1000::/53", "2001:db8:1000:400::/54"}[p.r.Intn(2)], length)
	na := hosts("2001:db8:67::/124")
	if p.r.Intn(3) == 0 {
		pinnedBefore(na, byte(p.r.Intn(6)), "2001:db8:67::5", []string{"", "2001:db8:1000:500::/56", "2001:db8:1000:480::/58"}[p.r.Intn(3)])
	}
	p.serve6(na, pd)
}

// told records that a client uses l, and checks P1: no other client uses an overlapping lease.
func (p *routers) told(l *lease.Lease, d lease.Seconds, how string) {
	p.t.Helper()
	what := plotOf(l)
	for _, c := range p.claims {
		if c.key != l.Client && c.until > p.now && c.what.Overlaps(what) {
			p.t.Fatalf("P1: at %d ms %v is told %d s of %v (%s), and %v uses %v until %d ms", p.now, l.Client, d, what, how,
				c.key, c.what, c.until)
		}
	}
	p.claims = slices.DeleteFunc(p.claims, func(c claim) bool { return c.until <= p.now })
	p.claims = append(p.claims, claim{l.Client, what, p.now + int64(p.r.Intn(2))*int64(p.r.Intn(100_000)) + int64(d)*1005})
}

// propose applies a command, and checks P3 and P6 for all overlapping leases.
func (p *routers) propose(c Command) Result {
	p.t.Helper()
	before := slices.Collect(p.s.leases.All(netip.Addr{}))
	p.n++
	r := p.s.Apply(p.n, Entry{At: p.clusterTime(), Commands: []Command{c}})[0]
	for _, err := range Check(p.s) {
		p.t.Fatalf("after %#v: %v", c, err)
	}
	for i := range before {
		old := &before[i]
		l, ok := p.s.leases.Get(old.Addr)
		same := ok && l.Bits == old.Bits
		switch {
		case same && (l.Booked < old.Booked || l.Reusable < old.Reusable):
			p.t.Fatalf("P3: %#v took %+v to %+v", c, old, l)
		case old.FreeFrom() > p.s.clock && same && l.Client != old.Client, old.Reusable > p.s.clock && !same:
			p.t.Fatalf("P6: at %d %#v took %+v to %+v", p.s.clock, c, old, l)
		case !same:
			p.gone++
		}
	}
	return r
}

func (p *routers) step() {
	n := byte(p.r.Intn(6))
	c := []Client{host(n), router(n), router(n, 2)}[p.r.Intn(3)]
	l := lease.Lease{Addr: netip.IPv6Unspecified(), Client: c.Key}
	if held := p.s.leases.ByClient(c.Key); len(held) > 0 && p.r.Intn(4) > 0 {
		l = held[p.r.Intn(len(held))]
	} else if c.Key.IsForPrefixes() {
		l.Bits = []uint8{56, 57, 58, 60}[p.r.Intn(4)]
		b := addr("2001:db8:1000::").As16()
		binary.BigEndian.PutUint16(b[6:], uint16(p.r.Intn(32))<<6)
		l.Addr = netip.PrefixFrom(netip.AddrFrom16(b), int(l.Bits)).Masked().Addr()
	} else {
		l.Addr = addr(fmt.Sprintf("2001:db8:67::%x", p.r.Intn(16)))
	}
	asked := []lease.Seconds{0, 300, 900, 86400}[p.r.Intn(4)]
	bind := Bind{Client: c, Link: floor, Addr: l.Addr, Bits: l.Bits, Mode: []Mode{1, 2, 3, 4, 6, 6}[p.r.Intn(6)], AskedLease: asked}
	switch k := p.r.Intn(20); {
	case k < 8:
		again := bind
		again.Mode = Rapid
		for _, part := range p.propose(Batch{Commands: []Command{bind, again}}).Parts {
			if part.Refusal == Granted {
				if l, _ := p.s.leases.Get(part.Lease.Addr); l.Client != part.Lease.Client || l.Bits != part.Lease.Bits {
					p.t.Fatalf("%+v was granted, and there is %+v", part.Lease, l)
				}
				p.told(&part.Lease, part.AckedTime, "committed")
			}
		}
	case k < 12:
		p.renewLocally(c, l, asked)
	case k < 13:
		p.propose(Offer{Client: c, Link: floor, Wish: l.Addr, Bits: l.Bits})
	case k < 14:
		p.propose(Release{Addr: l.Addr, Bits: l.Bits, Key: c.Key})
	case k < 15:
		p.propose(Decline{Addr: l.Addr, Key: c.Key, Held: p.r.Intn(2) == 0})
	case k < 17:
		p.edit()
	case k < 18 && len(p.late) > 0:
		p.propose(p.late[0])
		p.late = p.late[1:]
	case k < 19:
		copied := p.restored().s
		copied.config = p.s.config
		if p.stale = append(p.stale, copied); len(p.stale) > 4 {
			p.stale = p.stale[1:]
		}
	default:
		p.propose([]Command{Tick{}, DeleteLease{Addr: l.Addr, Bits: l.Bits}, ClearDeclined{}}[p.r.Intn(3)])
	}
}

// renewLocally asks a node that may be far behind.
func (p *routers) renewLocally(c Client, l lease.Lease, asked lease.Seconds) {
	node := p.s
	if len(p.stale) > 0 && p.r.Intn(3) > 0 {
		node = p.stale[p.r.Intn(len(p.stale))]
	}
	known, _ := node.leases.Get(l.Addr)
	told, extend, ok, remaining := ViewOf(node).Renewal(l.Addr, 0, &c, asked, p.clusterTime()+1)
	if !ok {
		told = remaining
	}
	if ok || remaining >= LeaseTimeMin {
		p.told(&known, told, "renewed locally")
	}
	if extend {
		p.late = append(p.late, Extend{Addr: l.Addr, Bits: known.Bits, Key: c.Key, AskedLease: asked})
	}
}

// No two clients use overlapping leases, however the prefix lengths have changed. Each number is a step, and
// 0 is a no-op.
func TestPromise_V6_P1_P3_P6(t *testing.T) {
	gone := 0
	rapid.Check(t, func(t *rapid.T) {
		p := &routers{world: new6(t), r: rand.New(rand.NewSource(1))}
		p.start = p.s.clock
		p.edit()
		for _, seed := range rapid.SliceOfN(rapid.Int64(), 150, 150).Draw(t, "steps") {
			if p.r.Seed(seed); seed != 0 {
				p.now += int64(p.r.Intn(3)) * int64(p.r.Intn(1_500_000))
				p.step()
			}
		}
		gone += p.gone
	})
	if gone < bulk.Size(100, 1) {
		t.Errorf("%d leases have made room for others: the test is too tame", gone)
	}
}

package sim

import (
	"cmp"
	"fmt"
	"math/bits"
	"net/netip"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/storage/config"
	"port67/storage/lease"
	"port67/test/oracle"
)

// To save time, heartbeats and elections are four times slower than in the quickest other worlds, and nodes
// share buckets and extend bookings five times less often.

// plainAim is the aim of plain worlds.
const plainAim = "plain"

const (
	pauseAllowance = time.Minute          // the default of the product (safety.md §2)
	recoverWithin  = 20 * time.Second     // from the end of the last fault to the last check
	servedWithin   = 10 * time.Second     // safety.md L1
	plainDelay     = 2 * time.Millisecond // the longest delay of a normal message
)

// plainMessages is the size of a node's table of recent messages. No plain world fills it, and a table of the
// usual size takes milliseconds to allocate.
const plainMessages = 2048

// leisure returns the factor by which nodes share their buckets and extend bookings less often than the
// product does. These rounds would otherwise take a third of the time of a plain world.
func (c *cluster) leisure() time.Duration {
	if c.plain != nil {
		return 5
	}
	return 1
}

// plainWorld plays a story with default settings and distinct clients. Its judge sees only the clients, and
// accepts no excuse (design/testing.md#plain-worlds).
type plainWorld struct {
	c       *cluster
	story   *story
	judge   oracle.Judge
	clients []*plainClient // by ID
	cut     oracle.Cut
	cutOff  *node // while it has lost its peers; otherwise nil
}

// plainClient is a device or a machine of a plain world. It renews on time, and otherwise follows the story.
type plainClient struct {
	*actor
	name    string
	restart func(phase)
	release func()
	mislead func(*node)
	leases  func() []heldLease             // including those that have ended
	granted map[netip.Prefix]time.Duration // when it last got each address
}

// play runs the story to its end, or to its first failure.
func (s *story) play(o Options, words bool) (v Verdict) {
	p := s.build(o, words)
	c, end := p.c, time.Duration(0)
	defer func() {
		if cause := recover(); cause != nil {
			c.judge.broken("panic: %v\n%s", cause, debug.Stack())
		}
		v = c.finish()
		v.story, v.ACKs, v.Reuses = s, p.judge.Acks, p.judge.Reuses
		v.Failures = slices.Concat(v.Failures, p.judge.Failures, p.cut.Failures)
		v.Entries = len(c.nodes[0].log)
	}()
	earlier := map[time.Duration]uint64{} // Steps at the same time must not get the same random numbers.
	for _, one := range s.steps {
		end = max(end, one.at+one.lasts)
		source := chanceOfFaults + uint64(one.at) + earlier[one.at]
		earlier[one.at]++
		c.w.withOwnChance(source, func() { c.w.after(one.at, func() { p.take(one) }) })
	}
	c.w.after(end, c.faults.stop)
	c.w.after(end+recoverWithin, p.checkService)
	failed := func() bool { return len(p.judge.Failures)+len(p.cut.Failures)+len(c.judge.failures) > 0 }
	c.w.run(end+recoverWithin+servedWithin, failed)
	return v
}

// build creates the world of the story. Its full judge only counts, and collects the errors of the model.
func (s *story) build(o Options, words bool) *plainWorld {
	w := newWorld(s.chance)
	w.trace.words, w.trace.tell = words, o.Verbose
	o.Aim, o.Nodes, o.Devices, o.TrailingLogs = cmp.Or(o.Aim, plainAim), s.nodes, 0, 8
	c := &cluster{
		o: o, w: w, byHW: map[string]*device{}, pace: 4, stillMax: pauseAllowance,
		sharing: sharing{current: true}, weights: actionWeights{renews: 100},
		net: &net4{
			w: w, slow: plainDelay, slowest: 10 * time.Second,
			cut: map[[2]int]bool{}, blocks: map[[2]int]int{},
		},
	}
	p := &plainWorld{c: c, story: s}
	c.plain, c.uses, c.judge = p, p, newJudge(c)
	c.faults = &faults{c: c, counts: map[string]int{}}
	c.makeSites()
	c.makeNodes()
	c.nodes = c.nodes[:s.nodes] // No host joins.
	c.found(p.config(1))
	for _, name := range cast {
		p.addClient(name, c.sites[s.relays])
	}
	return p
}

// config returns a configuration that has nothing but pools, one reservation, and a multiple of the story's
// lease time. The last link is for the newcomers.
func (p *plainWorld) config(factor int) *config.Config {
	const delegated = 60
	out, last := &config.Config{}, p.story.addresses-1
	out.Lease.Default = new(lease.Seconds(factor * p.story.lease))
	out.Lease.Min = out.Lease.Default
	for _, s := range []*site{p.c.sites[p.story.relays], p.c.sites[2]} {
		area := netip.PrefixFrom(s.area6().Addr(), delegated-bits.Len(uint(last)))
		out.Subnets = append(out.Subnets, config.Subnet{
			Prefix: s.prefix, Pools: []config.Pool{{Range: config.AddrRange{First: s.nth(0), Last: s.nth(last)}}},
		}, config.Subnet{Prefix: s.prefix6(), Pools: []config.Pool{
			{Range: config.AddrRange{First: s.nth6(0), Last: s.nth6(last)}},
			{Range: config.AddrRange{First: area.Addr(), Last: config.LastAddr(area)}, Length: delegated},
		}})
	}
	out.Subnets[0].Reservations = []config.Reservation{{
		Address:  p.c.sites[p.story.relays].nth(last + 1),
		Hardware: [][]byte{hardware(slices.Index(cast, "printer"))},
	}}
	return out
}

// client returns the client with a name. A resident exists from its first step on.
func (p *plainWorld) client(name string) *plainClient {
	if i := slices.IndexFunc(p.clients, func(c *plainClient) bool { return c.name == name }); i >= 0 {
		return p.clients[i]
	}
	added := p.addClient(name, p.c.sites[p.story.relays])
	added.pacing = residents[name]
	return added
}

// addClient creates a client that is switched off. Its name gives its kind, as in cast.
func (p *plainWorld) addClient(name string, at *site) *plainClient {
	c, id := p.c, len(p.clients)
	out := &plainClient{name: name, granted: map[netip.Prefix]time.Duration{}}
	p.clients = append(p.clients, out)
	router := strings.HasPrefix(name, "router") || strings.HasPrefix(name, "gateway")
	if router || strings.HasPrefix(name, "host") {
		m := c.makeMachine(id)
		m.site = at
		if router {
			m.ias = append(m.ias, &ia{m: m, iaid: m.ias[0].iaid, router: true})
		}
		out.actor, out.restart, out.leases = &m.actor, m.restart, m.leases
		out.release = func() { m.giveBack(dhcpv6.MessageTypeRelease) }
		out.mislead = m.mislead
		return out
	}
	d := &device{actor: actor{c: c, site: at, ppm: c.w.ppm()}, id: id, hw: hardware(id)}
	if id%2 == 1 {
		d.cid, d.hasty = clientID(id), true
	}
	c.devices = append(c.devices, d)
	c.byHW[string(d.hw)] = d
	out.actor, out.restart, out.release = &d.actor, d.restart, d.release
	out.mislead = d.mislead
	out.leases = func() []heldLease { return []heldLease{d.lease()} }
	return out
}

func (d *device) lease() heldLease { return heldLease{netip.PrefixFrom(d.addr, 32), d.until} }

func (m *machine) leases() (out []heldLease) {
	for _, a := range m.ias {
		out = append(out, a.has...)
	}
	return out
}

// running returns the leases that the client has, and intends to keep.
func (p *plainClient) running() []heldLease {
	if p.phase != bound && p.phase != renewing && p.phase != rebinding {
		return nil
	}
	return slices.DeleteFunc(p.leases(), func(h heldLease) bool { return h.until <= p.c.w.now })
}

// rebind makes a client with a lease ask all nodes for a renewal.
func (p *plainClient) rebind() {
	if len(p.running()) > 0 {
		p.restart(rebinding)
	}
}

// requestAgain makes a client accept its last offer once more, however old that offer is.
func (p *plainClient) requestAgain() {
	if slices.ContainsFunc(p.leases(), func(h heldLease) bool { return h.unit.IsValid() }) {
		p.restart(requesting)
	}
}

// leave releases the leases of the client, and switches it off.
func (p *plainClient) leave() {
	running := p.running()
	for _, h := range running {
		p.c.plain.judge.Left(p.c.w.now, p.name, h.unit)
	}
	if len(running) > 0 {
		p.release()
	}
	p.become(off)
}

// checkService requires that every running lease is renewed, and that newcomers get all that they ask for.
func (p *plainWorld) checkService() {
	w, began := p.c.w, p.c.w.now
	expect := func(who string, served func() bool) {
		w.after(servedWithin, func() {
			if !served() {
				p.judge.Unserved(w.now, who)
			}
		})
	}
	for _, client := range p.clients {
		for _, h := range client.running() {
			expect(fmt.Sprintf("%s, which renews %v,", client.name, h.unit), func() bool {
				return client.granted[h.unit] > began
			})
		}
		client.rebind()
	}
	pc, router := p.addClient("pc0", p.c.sites[2]), p.addClient("router0", p.c.sites[2])
	pc.restart(selecting)
	router.restart(selecting)
	expect(pc.name, func() bool { return len(pc.granted) == 1 })
	expect(router.name, func() bool { return len(router.granted) == 2 })
}

func (p *plainWorld) granted(id int, h heldLease) {
	p.clients[id].granted[h.unit] = p.c.w.now
	p.judge.Granted(p.c.w.now, p.clients[id].name, h.unit, h.until)
}

func (p *plainWorld) held(d *device) {
	p.granted(d.id, d.lease())
	p.timed4(d)
}

func (p *plainWorld) held6(a *ia, h heldLease) {
	p.granted(a.m.id, h)
	p.timed6(a.m, h)
}

// gaveUp counts as a denial, because leave has already reported a client's own decision.
func (p *plainWorld) gaveUp(d *device) {
	p.judge.Denied(p.c.w.now, p.clients[d.id].name, d.lease().unit)
}

func (p *plainWorld) gaveUp6(a *ia, unit netip.Prefix) {
	units := []netip.Prefix{unit}
	if !unit.IsValid() {
		units = a.units()
	}
	for _, u := range units {
		p.judge.Denied(p.c.w.now, p.clients[a.m.id].name, u)
	}
}

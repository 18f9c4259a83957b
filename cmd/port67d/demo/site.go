package demo

import (
	"context"
	_ "embed"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"port67/internal/humanize"
	"port67/internal/wallclock"
	"port67/ops/load"
	"port67/server/listen"
)

// This file simulates the network that the nodes of port67d dev serve: relay agents, and the devices
// behind them. The devices are clients of package load, so they retransmit like real clients, and check their
// addresses against each other. Messages travel in memory, over one Link for each node.

//go:embed site.yaml
var config string

// SiteConfig returns the configuration of the cluster that serves the site.
func SiteConfig() string { return config }

const (
	// Crowd is the number of devices that the console switches on at once.
	Crowd = 2000
	// crowdMax is the maximum number of devices that SwitchOn ever creates. Their pool is larger.
	crowdMax = 50_000
	// crowdStay is the time after which these devices release their addresses.
	crowdStay = 10 * time.Minute
	// crowdPoll is the interval at which further devices of a larger crowd may start.
	crowdPoll = 250 * time.Millisecond

	relayPort = 67
)

// Site is the simulated network. It is safe for concurrent use.
type Site struct {
	devices  *load.Load
	devices6 []*device6
	relays   []netip.Addr
	nodes    []netip.Addr
	links    []atomic.Pointer[Link] // by node; nil while the node is stopped
	// populated is closed when the residents have their IPv4 addresses, and starts their DHCPv6 clients.
	populated chan struct{}

	mu        sync.Mutex
	served    []*load.Crowd // the devices that should get an address
	residents int           // the first of served, which have one device each
	unserved  []*load.Crowd
	crowds    []*load.Crowd // those of served that SwitchOn has created
	created   int           // the devices in crowds
	pending   int           // the devices that SwitchOn has accepted, and that have not started
}

// NewSite returns a site without devices, whose relay agents forward to all nodes.
func NewSite(nodes int) (s *Site, err error) {
	s = &Site{relays: relayAgents(), links: make([]atomic.Pointer[Link], nodes)}
	s.populated = make(chan struct{})
	for i := range nodes {
		s.nodes = append(s.nodes, netip.AddrFrom4([4]byte{192, 0, 2, byte(1 + i)}))
	}
	s.devices6 = residents6(s.send6)
	o := load.Options{Send: s.send, FirstClient: firstResident}
	for _, a := range s.relays {
		o.Relays = append(o.Relays, load.Relay{GIAddr: a, Servers: s.nodes})
	}
	s.devices, err = load.Open(o)
	return s, err
}

// Run runs the devices until ctx ends.
func (s *Site) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() {
		for wallclock.Sleep(ctx, crowdPoll) {
			s.continueCrowd()
		}
	})
	for _, d := range s.devices6 {
		running.Go(func() {
			select {
			case <-s.populated:
				d.run(ctx)
			case <-ctx.Done():
			}
		})
	}
	return s.devices.Run(ctx)
}

// Attach connects the node with the index i to the site.
func (s *Site) Attach(i int, node listen.Options) (l *Link) {
	l = AttachLink(node, s.nodes[i], func(from netip.Addr, payload []byte) {
		if s.links[i].Load() == l {
			s.devices.Deliver(from, payload)
		}
	})
	l.own6 = netip.AddrFrom16([16]byte{0x20, 0x01, 0x0d, 0xb8, 15: byte(1 + i)})
	l.deliver6 = func(payload []byte) {
		if s.links[i].Load() == l {
			s.deliver6(payload)
		}
	}
	s.links[i].Store(l)
	return l
}

// Detach disconnects a node. Its messages in both directions are lost from now on.
func (s *Site) Detach(i int) { s.links[i].Store(nil) }

// send passes the message of a relay agent, or the unicast of a device, to a node.
func (s *Site) send(from, to netip.Addr, payload []byte) error {
	source := netip.AddrPortFrom(from, clientPort)
	if slices.Contains(s.relays, from) {
		source = netip.AddrPortFrom(from, relayPort)
	}
	if i := slices.Index(s.nodes, to); i >= 0 {
		if l := s.links[i].Load(); l != nil {
			l.Receive(source, to, slices.Clone(payload))
		}
	}
	return nil
}

// Populate switches on the devices of the site, and returns when the residents have their IPv4 addresses.
func (s *Site) Populate(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range residents() {
		for _, h := range m.habits() {
			plan := load.Plan{RenewAfter: residentRenewal + time.Duration(len(s.served))*time.Second, Habits: h}
			s.served = append(s.served, s.devices.Add(load.Group{Clients: 1, Via: []int{m.relay}, Plan: plan}))
		}
	}
	for _, resident := range s.served {
		if err := resident.WaitBound(ctx, 1); err != nil {
			return err
		}
	}
	close(s.populated)
	s.residents = len(s.served)
	s.served = append(s.served, s.devices.Add(visitors(guests, 2, 1)), s.devices.Add(visitors(campus, 1, 501)))
	return nil
}

// PlantFaults switches on the devices that get no address, unless they are on.
func (s *Site) PlantFaults() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range unserved()[len(s.unserved):] {
		g := load.Group{Clients: m.count, Via: []int{m.relay}, Habits: m.habits()}
		s.unserved = append(s.unserved, s.devices.Add(g))
	}
}

// SwitchOn switches on n devices for ten minutes. Crowd of them start at once, and the others as fast as the
// nodes serve them.
func (s *Site) SwitchOn(n int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	off := crowdMax - s.created - s.pending
	for _, c := range s.crowds {
		off += c.Gone()
	}
	if n < 1 || n > off {
		return fmt.Errorf("cannot switch on %d devices: %s of %s are off, and each device stays on for ten minutes",
			n, humanize.Count(off), humanize.Count(crowdMax))
	}
	s.pending += n
	s.startPending(Crowd)
	return nil
}

// startPending starts at most n pending devices. It uses the devices that have left before it creates new
// ones, so their pool never fills up. s.mu is held.
func (s *Site) startPending(n int) {
	n = min(n, s.pending)
	s.pending -= n
	for _, c := range s.crowds {
		n -= c.Return(n)
	}
	if n > 0 {
		g := mobiles(campus, 1001+s.created, n)
		g.Plan.ReleaseAfter = crowdStay
		c := s.devices.Add(g)
		s.crowds, s.served, s.created = append(s.crowds, c), append(s.served, c), s.created+n
	}
}

// continueCrowd starts more pending devices if few devices are waiting.
func (s *Site) continueCrowd() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending == 0 {
		return
	}
	room := Crowd
	for _, c := range s.crowds {
		waiting, _ := c.Waits()
		room -= waiting
	}
	if room >= Crowd/2 {
		s.startPending(room)
	}
}

// Figures are the measurements of the devices themselves.
type Figures struct {
	// Holding is the number of devices that have an address.
	Holding int `json:"with_address"`
	// HeldTwice is the number of addresses that two devices have ever held at the same time.
	HeldTwice int `json:"held_twice"`
	// Waiting is the number of devices that are looking for an address. LongestWait is the longest time from a
	// DISCOVER to an ACK since ForgetWaits, and includes these devices. Both omit the devices that get no
	// address on purpose.
	Waiting     int     `json:"waiting"`
	LongestWait float64 `json:"longest_wait_seconds"`
	// Lost is the number of the permanent devices that have no address.
	Lost int `json:"lost"`
	// Faults reports whether PlantFaults was called.
	Faults bool `json:"faults"`
}

// Figures returns the current measurements.
func (s *Site) Figures() (f Figures) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range slices.Concat(s.served, s.unserved) {
		f.Holding += c.Holding()
	}
	for _, c := range s.served {
		waiting, longest := c.Waits()
		f.Waiting, f.LongestWait = f.Waiting+waiting, max(f.LongestWait, longest.Seconds())
	}
	for _, c := range s.served[:s.residents] {
		f.Lost += 1 - c.Holding()
	}
	f.Faults = len(s.unserved) > 0
	twice := map[netip.Addr]bool{}
	for _, v := range s.devices.Checker().Violations() {
		twice[v.Addr()] = true
	}
	f.HeldTwice = len(twice)
	return f
}

// ForgetWaits restarts the measurement of Figures.LongestWait.
func (s *Site) ForgetWaits() { s.devices.ForgetWaits() }

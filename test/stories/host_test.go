package stories

import (
	"context"
	"net"
	"net/netip"
	"os"
	"time"

	"port67/cluster"
	"port67/cluster/clustertime"
	"port67/cmd/port67d/demo"
	"port67/cmd/port67d/node"
	"port67/server/dhcp"
	"port67/server/listen"
	"port67/storage/disk"
)

const version = "0.0.0"

// process is a running node, with its connections to the world.
type process struct {
	*node.Node
	m           *machine
	peer, admin *port
	link        *link // nil for a witness

	signals chan os.Signal
	cancel  context.CancelFunc
	dead    <-chan struct{} // closed by cancel
	exited  chan struct{}
}

// host returns the machine as the node sees it. The host notes in p the ports and the link that a node opens.
func (p *process) host() node.Host {
	return node.Host{
		Clients: p.attach, Cluster: p.adapt, ListenTCP: p.listenForOperators, Obstacles: node.NoObstacles,
		Version: version,
	}
}

// adapt replaces the clock, the network and the disk, and makes votes and snapshots come sooner.
func (p *process) adapt(o cluster.Options) cluster.Options {
	p.peer = p.m.w.net.listen(o.Node.PeerListen)
	o.Listen = func(_, _ string) (net.Listener, error) { return p.peer, nil }
	o.Dial = p.peer.dial
	o.Clock = virtualClock{}
	o.Node.Level = p.m.w.level
	o.Timing = cluster.Timing{PromoteAfter: 3 * time.Second, DiskTest: -1, RoundTrip: o.Timing.RoundTrip}
	o.LogLimits.Entries = 64
	o.Space = p.m.space
	o.DiskFault = p.m.sync
	if w := p.m.w; w.arbiter != nil && w.level == 0 && !p.m.spare {
		o.Arbiter = caller{w.arbiter, p.m, p.dead}
		servedElsewhere := o.ServedElsewhere
		o.ServedElsewhere = func() bool {
			p.m.stallIfDue()
			return servedElsewhere != nil && servedElsewhere()
		}
	}
	return o
}

func (m *machine) space() (disk.Space, error) {
	if m.diskFull.Load() {
		return disk.Space{Free: 6 << 20, Total: 1 << 37}, nil
	}
	return disk.Space{Free: 1 << 36, Total: 1 << 37}, nil
}

func (p *process) listenForOperators(_, address string) (net.Listener, error) {
	p.admin = p.m.w.net.listen(address)
	return p.admin, nil
}

// virtualClock reads all clocks of a machine from the virtual time.
type virtualClock struct{}

func (virtualClock) CheapNow() time.Time { return time.Now() }

func (virtualClock) Now() clustertime.Reading {
	d := time.Duration(time.Now().UnixNano())
	return clustertime.Reading{Raw: d, Boot: d, Wall: d}
}

// link adds DHCPv6 and faults to the virtual link of the demo.
type link struct {
	*demo.Link
	m *machine
}

func (p *process) attach(o listen.Options) (node.ClientListener, error) {
	l := &link{m: p.m}
	l.Link = demo.AttachLink(o, p.m.address, func(_ netip.Addr, payload []byte) {
		if l.carriesReplies() {
			l.m.w.reply(l.m, payload)
		}
	})
	p.link = l
	return l, nil
}

func (l *link) carriesReplies() bool {
	p := l.m.running.Load()
	return p != nil && p.link == l && !l.m.losesReplies.Load()
}

func (l *link) Send6(_ context.Context, payload []byte, _ dhcp.Dest) error {
	if l.carriesReplies() {
		l.m.w.reply6(l.m, payload)
	}
	return nil
}

func (l *link) Addresses6() []netip.Addr { return []netip.Addr{l.m.address6()} }

// Unheard returns why clients could not reach a service address on this machine, as listen.Listener does.
func (l *link) Unheard(netip.Addr) string {
	if l.m.unplugged.Load() {
		return "the link has no carrier"
	}
	return ""
}

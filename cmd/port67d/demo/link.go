package demo

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"golang.org/x/sync/errgroup"

	"port67/server"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/server/diag/tap"
	"port67/server/listen"
	"port67/storage"
)

const (
	// interfaceName is the name of the virtual link in the console, in captures and in the configuration.
	interfaceName = "virtual0"
	// serverPort and clientPort are the UDP ports of RFC 2131 §4.1.
	serverPort = 67
	clientPort = 68
	// serverPort6 is the UDP port of servers and relay agents in RFC 9915 §7.2.
	serverPort6 = 547
	// queueMax is the maximum number of messages that wait for the node.
	queueMax = 8192
	// exchangesMax is the maximum number of exchanges in progress, including those that wait for the log.
	exchangesMax = 1024
)

var errNotCarried = errors.New("the virtual link of port67d dev does not carry this protocol")

// Link is a virtual link between one node and simulated devices. It has the methods of listen.Listener, but
// opens no socket.
type Link struct {
	node    listen.Options
	own     netip.Addr
	deliver func(from netip.Addr, payload []byte)
	// own6 and deliver6 are own and deliver for DHCPv6. They are zero on a link without IPv6.
	own6     netip.Addr
	deliver6 func(payload []byte)

	received chan server.Datagram
	admitted chan exchange
	// turn is full while an exchange computes. Only one does so at a time, because a crowd of devices would
	// otherwise leave no processor for the heartbeats of the nodes.
	turn chan struct{}
}

// exchange is an admitted message, with the function that reports its outcome to the running captures.
type exchange struct {
	in  server.Datagram
	end func(word, meaning string)
}

// AttachLink returns a virtual link on which the node has the address own in a /24. It
// passes the messages from Receive to node.Admit, node.Standby and node.Serve, and shows them to node.Tap. It
// also needs node.Observer and node.Submit. deliver gets the replies, and must not keep payload.
func AttachLink(node listen.Options, own netip.Addr, deliver func(from netip.Addr, payload []byte)) *Link {
	return &Link{
		node: node, own: own, deliver: deliver, turn: make(chan struct{}, 1),
		received: make(chan server.Datagram, queueMax), admitted: make(chan exchange, queueMax),
	}
}

// ingress returns the part of a datagram's origin that is the same for all devices.
func (l *Link) ingress() dhcp.Ingress {
	in := dhcp.Ingress{
		IfIndex: 1, Interface: interfaceName, MTU: 1500,
		Local: l.own, Prefixes: []netip.Prefix{netip.PrefixFrom(l.own, 24)},
	}
	if l.own6.IsValid() {
		in.Prefixes6 = []netip.Prefix{netip.PrefixFrom(l.own6, 64)}
	}
	return in
}

// Receive queues a message for the node, and keeps payload. If the queue is full, it counts the message as an
// overflow.
func (l *Link) Receive(from netip.AddrPort, to netip.Addr, payload []byte) {
	in := server.Datagram{Payload: payload, Ingress: l.ingress(), Heard: time.Now()}
	in.Ingress.Src, in.Ingress.Dst = from, to
	if to.Is6() {
		in.Ingress.Local = to
		in.Ingress.Prefixes = []netip.Prefix{netip.PrefixFrom(to, 64)}
	}
	select {
	case l.received <- in:
	default:
		l.node.Observer.Overflowed(1)
	}
}

// Run serves the messages until ctx ends. It returns when all exchanges have ended.
func (l *Link) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return l.admit(ctx) })
	var exchanges errgroup.Group
	exchanges.SetLimit(exchangesMax)
	for {
		select {
		case <-ctx.Done():
			return errors.Join(exchanges.Wait(), group.Wait())
		case x := <-l.admitted:
			begun := make(chan struct{}) // So exchanges that resume wait behind at most one new exchange.
			exchanges.Go(func() error {
				l.Resume()
				defer l.Rest()
				close(begun)
				o := l.serve(ctx, x.in)
				x.end(o.String(), o.Meaning())
				return nil
			})
			<-begun
		}
	}
}

// serve runs a whole exchange. The caller has the turn.
func (l *Link) serve(ctx context.Context, in server.Datagram) outcome.Outcome {
	begin := l.node.Serve
	if in.Ingress.Dst.Is6() {
		begin = l.node.Serve6
	}
	o, pending := begin(ctx, in)
	if pending == nil {
		return o
	}
	stored := make(chan struct{})
	c, within := pending.Proposal()
	l.Rest()
	l.node.Submit(ctx, c, within, func(r storage.Result, err error) {
		pending.Store(r, err)
		close(stored)
	})
	<-stored
	l.Resume()
	return pending.Finish(ctx)
}

// admit queues the received messages that this node has to serve, until ctx ends. As in listen.Listener, a
// message that another node should answer waits in node.Standby, unless a capture shows it.
func (l *Link) admit(ctx context.Context) error {
	var sweep <-chan time.Time // nil while no message waits in node.Standby
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-sweep:
			due, more := l.node.Standby.Sweep()
			for _, in := range due {
				l.queue(exchange{in, func(_, _ string) {}})
			}
			if sweep = nil; more {
				sweep = time.After(server.SweepEvery)
			}
		case in := <-l.received:
			at := &in.Ingress
			shown := l.capture(tap.Message{Src: at.Src, Dst: serverAt(at.Dst)}, in.Payload)
			switch {
			case !l.node.Admit(in):
				shown.End(outcome.RateLimited.String(), outcome.RateLimited.Meaning())
			case shown != nil || l.node.Standby == nil || !l.node.Standby.StandBy(in):
				l.queue(exchange{in, shown.End})
			case sweep == nil:
				sweep = time.After(server.SweepEvery)
			}
		}
	}
}

// serverAt returns the socket address of a server that has the address a.
func serverAt(a netip.Addr) netip.AddrPort {
	if a.Is6() {
		return netip.AddrPortFrom(a, serverPort6)
	}
	return netip.AddrPortFrom(a, serverPort)
}

func (l *Link) queue(x exchange) {
	select {
	case l.admitted <- x:
	default:
		l.node.Observer.Overflowed(1)
		x.end(outcome.Overloaded.String(), outcome.Overloaded.Meaning())
	}
}

// Send4 delivers a reply to the devices, which recognize their replies by CHAddr and XID.
func (l *Link) Send4(_ context.Context, payload []byte, to dhcp.Dest) error {
	l.capture(tap.Message{
		Sent: true, Src: netip.AddrPortFrom(l.own, serverPort), Dst: netip.AddrPortFrom(to.Addr, to.Port),
	}, payload).End("", "")
	l.deliver(l.own, payload)
	return nil
}

// capture shows a message to the running captures, and returns nil if none shows it.
func (l *Link) capture(m tap.Message, payload []byte) *tap.Message {
	m.At, m.Interface, m.Payload = time.Now(), interfaceName, payload
	return l.node.Tap.Show(m)
}

// Send6 delivers a reply to the relay agents of the DHCPv6 clients.
func (l *Link) Send6(_ context.Context, payload []byte, to dhcp.Dest) error {
	if l.deliver6 == nil {
		return errNotCarried
	}
	m := tap.Message{Sent: true, Src: serverAt(l.own6), Dst: netip.AddrPortFrom(to.Addr, to.Port)}
	l.capture(m, payload).End("", "")
	l.deliver6(payload)
	return nil
}

// SendRARP returns an error, because no simulated device uses RARP.
func (*Link) SendRARP(context.Context, int, []byte) error { return errNotCarried }

// Probe reports all targets as unused, because a simulated device only uses the address of its lease.
func (*Link) Probe(_ context.Context, targets []dhcp4.Probe) ([]dhcp4.ProbeAnswer, error) {
	answers := make([]dhcp4.ProbeAnswer, len(targets))
	for i := range answers {
		answers[i].Asked = true
	}
	return answers, nil
}

// Contested returns nil, because the virtual link has no service addresses.
func (*Link) Contested() map[netip.Addr]string { return nil }

// HoldAmong refuses service addresses, because the virtual link cannot move an address between nodes.
func (*Link) HoldAmong(wanted []netip.Addr, _ [][]netip.Addr) error {
	if len(wanted) > 0 {
		return errors.New("the virtual link of port67d dev does not support service addresses")
	}
	return nil
}

// HoldWithoutQuorum does nothing, because the virtual link has no service addresses to keep.
func (*Link) HoldWithoutQuorum([]netip.Addr, time.Duration) error { return nil }

// Unheard returns "", because the virtual link is always up.
func (*Link) Unheard(netip.Addr) string { return "" }

// Served returns the virtual link as the only interface.
func (l *Link) Served() []dhcp.Ingress { return []dhcp.Ingress{l.ingress()} }

// Attached returns the same as Served.
func (l *Link) Attached() []dhcp.Ingress { return l.Served() }

// Uplinks returns no interface, because the node is not a routed host.
func (*Link) Uplinks() map[string][]netip.Addr { return nil }

// Routed returns nothing, because the node's addresses belong to the link.
func (*Link) Routed() []netip.Addr { return nil }

// Unserved returns no interface, because the virtual link is always up.
func (*Link) Unserved() map[string]string { return nil }

// Unserved4 returns no interface, like Unserved.
func (*Link) Unserved4() map[string]string { return nil }

// Addresses returns the node's only IPv4 address.
func (l *Link) Addresses() []netip.Addr { return []netip.Addr{l.own} }

// Addresses6 returns the node's IPv6 address, if it has one.
func (l *Link) Addresses6() []netip.Addr {
	if !l.own6.IsValid() {
		return nil
	}
	return []netip.Addr{l.own6}
}

// LastingAddresses6 returns the same as Addresses6.
func (l *Link) LastingAddresses6() []netip.Addr { return l.Addresses6() }

// FurtherAddresses returns nothing, because the node has only the addresses of its link.
func (*Link) FurtherAddresses() map[netip.Addr]listen.FurtherAddress { return nil }

// Reached returns the same as Addresses.
func (l *Link) Reached() []netip.Addr { return l.Addresses() }

// Changed returns a channel that never receives, because the node's address is fixed.
func (*Link) Changed() <-chan struct{} { return nil }

// Rest implements server.Turns.
func (l *Link) Rest() { <-l.turn }

// Resume implements server.Turns.
func (l *Link) Resume() { l.turn <- struct{}{} }

// Behind returns false, because the virtual link costs no processor time worth saving.
func (*Link) Behind() bool { return false }

// Stuck returns nil, because the virtual link has no socket.
func (*Link) Stuck() error { return nil }

// Close does nothing, because the virtual link has no socket.
func (*Link) Close() {}

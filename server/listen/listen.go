package listen

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"port67/internal/fifomap"
	"port67/internal/ratelog"
	"port67/internal/wallclock"
	"port67/server"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/diag/tap"
	"port67/server/listen/routes"
	"port67/storage"
)

const (
	// serverPort is the port to which clients and relay agents send (RFC 2131 §4.1). serverPort6 is its
	// DHCPv6 counterpart (RFC 9915 §7.2).
	serverPort  = 67
	serverPort6 = 547
	// exchangesDefault is the default limit of concurrent exchanges. An exchange that waits costs about 8 KiB.
	exchangesDefault = 4096
	// activePerCPU is the limit of active exchanges per processor. It is high enough to keep the processor
	// busy while an exchange waits for a lock or for the socket.
	activePerCPU = 8
	// idleMax is the maximum number of idle workers. They are kept because growing the stack of a new
	// goroutine costs more than several exchanges.
	idleMax = 1024
	// drainFor is the time that Run waits for exchanges in progress when it stops. It is slightly longer than
	// the cluster may take for a proposal (safety.md §3).
	drainFor = 3 * time.Second
)

// rawRemedy is the remedy for a refused raw socket.
const rawRemedy = "give port67d CAP_NET_RAW, as its systemd unit does"

// Options configure where a Listener listens and how it passes messages on. Serve is required, and so is
// Submit if Serve can return a server.Pending.
type Options struct {
	// Interfaces names the interfaces on which clients are served. Empty means all interfaces, except the
	// loopback, that are up and have an address of the client's protocol. Interfaces that appear later are
	// served from then on. Without names, messages to an address of this machine are also served on interfaces
	// that have no address.
	Interfaces []string
	// Port is the UDP port for requests; 0 means 67.
	Port uint16
	// Serve processes one datagram and sends its reply. It is called from many goroutines and may block; it
	// calls Rest before it waits for other nodes, and Resume afterwards. The datagram's payload is
	// overwritten after the exchange has ended.
	Serve server.Begin
	// Serve6 is like Serve, for DHCPv6. nil disables DHCPv6.
	Serve6 server.Begin
	// Submit proposes the command of a server.Pending, and does not block. It calls store exactly once, at the
	// latest shortly after the time within, or after ctx has ended. store does not block either.
	Submit func(ctx context.Context, c storage.Command, within time.Duration, store func(storage.Result, error))
	// Wanted6 reports whether any DHCPv6 client could be answered. Run polls it every second, and keeps the
	// IPv6 sockets closed while it returns false. nil means always.
	Wanted6 func() bool
	// Admit reports whether a datagram may start an exchange; nil admits all. It is called from one
	// goroutine, before any work is spent on the datagram, and must not block. Admit itself counts the
	// datagrams that it refuses.
	Admit func(server.Datagram) bool
	// Arrived gets a sample of the datagrams that arrive in front of the machine's firewall, each after Admit
	// would have had it. It may be nil, and must not block.
	Arrived func(server.Datagram)
	// Standby takes the datagrams that other nodes should answer; nil: all datagrams are served.
	Standby Standby
	// Congested reports whether an exchange in progress has waited so long for the log that others should stay
	// queued; nil: never. It must not block.
	Congested func() bool
	// Queues reports whether the cluster is busy, and messages wait at any node; nil: never. It must not block.
	Queues func() bool
	// LinksOf returns the names of the interfaces on whose links an address lies, for subnets in which this
	// node has no address. It may be nil.
	LinksOf func(netip.Addr) []string
	// ExchangesMax limits the exchanges in progress, including suspended ones; 0 means 4096.
	ExchangesMax int
	// RARP configures the RARP service. The zero value disables it.
	RARP RARPOptions
	// Overhear receives the replies that other machines' DHCP servers send on the served links; nil disables
	// this. It is called from one goroutine, and the payload is overwritten after it returns.
	Overhear func(server.OverheardReply)
	// Tap gets a copy of each received and sent message. It may be nil.
	Tap      *tap.Tap
	Log      *slog.Logger
	Observer Observer
}

// Observer counts the datagrams that did not complete an exchange. Ended gets those that were shed
// (outcome.Overloaded) or caused a panic (outcome.Panicked); Dropped and Overflowed get those that were
// never parsed. The methods must not block.
type Observer interface {
	server.Observer
	// Dropped counts a datagram that was dropped unparsed; reason is one of the Drop constants.
	Dropped(reason string)
	// Overflowed counts datagrams that the kernel dropped because the reader was behind.
	Overflowed(datagrams uint32)
	// NotSent counts a reply that could not be sent.
	NotSent(outcome.SendFault)
}

// Reasons why the listener drops a datagram. They are used as metric labels.
const (
	DropNotServed = "interface_not_served"
	DropTooLong   = "too_long"
	DropReadError = "read_error"
	DropNotForUs  = "not_for_us"
)

// Listener receives DHCP and BOOTP messages and sends the replies. It implements server.Sender4 and Sender6.
type Listener struct {
	opt     Options
	sockets sockets
	connOut *sendSocket // sends on the request socket, if one socket serves all interfaces
	raw     *os.File    // AF_PACKET socket; nil without CAP_NET_RAW
	replies *os.File    // receives the replies of other servers; may be nil
	rawOut  *sendSocket // sends frames on raw
	events  *os.File    // netlink socket that reports interface changes
	links   *links
	gate    gate
	serve   context.Context // of all exchanges; set by Run
	workers sync.WaitGroup
	pool    workerPool
	buffers sync.Pool // of *packet
	frames  sync.Pool // of *[]byte
	changed chan struct{}
	pending chan struct{} // has an element if Standby has taken a datagram since sweep last looked
	closed  sync.Once

	rawIP    *os.File    // raw IPv4 socket; nil without CAP_NET_RAW
	rawIPOut *sendSocket // sends checksummed datagrams on rawIP

	out6 atomic.Pointer[sendSocket] // raw6, or else the IPv6 socket for all interfaces; may be nil
	raw6 *os.File                   // raw IPv6 socket; nil unless sockets.apart is set

	senders4, senders6 senders // Ethernet addresses of the senders of requests
	hops               nextHops
	unlisted           unlisted

	arrivals   []*os.File   // packet sockets that receive requests
	overflowed atomic.Int64 // when the kernel was last found to have dropped requests, in Unix nanoseconds

	noQuorum  bool                 // the last call was HoldWithoutQuorum
	claims    map[netip.Addr]claim // only hold uses it
	contested atomic.Pointer[map[netip.Addr]string]
	held      atomic.Pointer[map[netip.Addr]bool] // the service addresses that hold assigns

	holdings  map[netip.Addr]*serviceAddress // only hold uses it
	reading   sync.Mutex                     // serializes dispatch, and guards the senders
	panics    ratelog.Limiter                // keyed by the text of the panic
	perMinute *slog.Logger                   // opt.Log for warnings that can repeat

	briefARP arpLimit
}

// Open opens the sockets and reads the interfaces, so that problems with them show up before the node joins
// the cluster. Send4 works from then on, but datagrams are read only after Run is called.
func Open(opt Options) (*Listener, error) {
	opt.Port = cmp.Or(opt.Port, serverPort)
	if opt.ExchangesMax <= 0 {
		opt.ExchangesMax = exchangesDefault
	}
	if opt.Log == nil {
		opt.Log = slog.New(slog.DiscardHandler)
	}
	if opt.Observer == nil {
		opt.Observer = nopObserver{}
	}
	l := &Listener{
		opt: opt, changed: make(chan struct{}, 1), pending: make(chan struct{}, 1),
		holdings: map[netip.Addr]*serviceAddress{}, perMinute: ratelog.Limit(opt.Log, slog.LevelWarn),
		claims: map[netip.Addr]claim{},
	}
	cpus := runtime.GOMAXPROCS(0)
	l.gate = gate{runningMax: opt.ExchangesMax, activeMax: activePerCPU * cpus, congested: opt.Congested}
	l.gate.reserved = l.gate.activeMax - max(1, cpus-1)
	l.hops.failed = fifomap.NewMap[netip.Addr, bool](failedMax)
	if len(opt.Interfaces) > 0 {
		l.unlisted.missed = map[string]*missed{}
	}
	l.buffers.New = func() any { return newPacket() }
	l.frames.New = func() any { b := make([]byte, 0, frameBufferSize); return &b }
	if err := l.open(); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

func (l *Listener) open() (err error) {
	if l.events, err = openEvents(); err != nil { // Subscribe first, so that no change is missed.
		return err
	}
	if l.links, err = openLinks(l.opt.Interfaces); err != nil {
		return err
	}
	if l.hops.kernel, err = routes.Open(); err != nil {
		return err
	}
	if l.raw, l.rawOut, err = openRaw(); err == nil {
		err = l.senders4.open(unix.ETH_P_IP, senders4Only(l.opt.Port))
	}
	if err != nil {
		l.opt.Log.Warn("cannot send raw frames, so clients without an address get broadcast replies",
			"error", err, "remedy", rawRemedy)
	}
	if l.rawIP, l.rawIPOut, err = openRawIP(unix.IPPROTO_RAW); err != nil {
		l.opt.Log.Warn("routed replies have no UDP checksum, and some firewalls drop them", "error", err,
			"remedy", rawRemedy)
	}
	if err = l.openSockets(); err != nil {
		return err
	}
	if l.opt.Arrived != nil {
		l.openArrivals()
	}
	if l.opt.Overhear == nil {
		return nil
	}
	if l.replies, err = openReplies(); err != nil {
		l.opt.Log.Warn("this node cannot detect other DHCP servers", "error", err, "remedy", rawRemedy)
	}
	return nil
}

// Run reads and serves datagrams until ctx ends. Then it stops reading, lets the exchanges in progress
// finish, and closes the sockets. It owns all goroutines of this package.
func (l *Listener) Run(ctx context.Context) error {
	defer l.Close()
	serve, stop := context.WithCancel(context.WithValue(context.WithoutCancel(ctx), inExchange{}, true))
	defer stop()
	l.serve = serve
	var helpers sync.WaitGroup
	defer helpers.Wait()
	watch, stopWatch := context.WithCancel(ctx)
	defer stopWatch()
	helpers.Go(func() { l.sockets.watchReaders(watch) })
	if l.replies != nil {
		helpers.Go(func() { l.overhear(watch) })
	}
	for _, socket := range l.arrivals {
		helpers.Go(func() { l.watchArrivals(watch, socket) })
	}
	if l.opt.RARP.Serve != nil {
		helpers.Go(func() { l.runRARP(watch) })
	}
	helpers.Go(func() {
		<-watch.Done()
		_ = l.events.Close()
	})
	l.opt.Log.Info("listening", "port", l.opt.Port, "interfaces", l.links.now().servedNames())
	heard := make(chan error, 1)
	helpers.Go(func() {
		defer stopWatch()
		heard <- l.hear(ctx)
	})
	var sweeper sync.WaitGroup
	sweeper.Go(func() { l.sweep(serve) })
	l.watchLinks(watch) // In this goroutine, to open sockets in the caller's namespace (setns(2)).
	err := <-heard
	close(l.pending)
	sweeper.Wait()
	l.pool.dismiss()
	l.drain(stop)
	return err
}

// drain waits for the exchanges in progress, and cancels their contexts after drainFor.
func (l *Listener) drain(stop context.CancelFunc) {
	hurry := time.AfterFunc(drainFor, stop)
	defer hurry.Stop()
	l.workers.Wait()
}

// Close closes the sockets of a Listener that was never run. Run closes them itself, and a further call has
// no effect.
func (l *Listener) Close() { l.closed.Do(l.close) }

func (l *Listener) close() {
	l.sockets.close()
	l.senders4.close()
	l.senders6.close()
	l.unlisted.close()
	if l.hops.kernel != nil {
		l.hops.kernel.Close()
	}
	for _, f := range append([]*os.File{l.raw, l.rawIP, l.events, l.replies, l.raw6}, l.arrivals...) {
		if f != nil {
			_ = f.Close()
		}
	}
	if l.links != nil {
		l.links.close()
	}
}

// Addresses returns the IPv4 addresses of the served interfaces in ascending order. They are the server
// identifiers of this node.
func (l *Listener) Addresses() []netip.Addr { return l.links.now().servedAddresses() }

// Addresses6 returns the IPv6 addresses of the interfaces that are served over either protocol, except
// link-local addresses.
func (l *Listener) Addresses6() (out []netip.Addr) {
	for _, on := range l.links.now().sorted {
		for _, p := range on.prefixes6 {
			if on.served || on.served6 {
				out = append(out, p.Addr())
			}
		}
	}
	return out
}

// LastingAddresses6 returns the static addresses among Addresses6, in ascending order. It omits those of
// FurtherAddresses.
func (l *Listener) LastingAddresses6() []netip.Addr { return l.links.now().lastingAddresses6() }

// FurtherAddresses returns the addresses of this machine on served links that may be leases of its own: IPv6
// addresses with the length /128 or with a lifetime, and IPv4 addresses of interfaces that are not served.
func (l *Listener) FurtherAddresses() map[netip.Addr]FurtherAddress {
	return l.links.now().furtherAddresses()
}

// Reached returns the IPv4 addresses on which this node receives requests: Addresses, plus anycast and
// service addresses.
func (l *Listener) Reached() []netip.Addr { return l.links.now().reachedAddresses() }

// Changed returns a channel that receives at least one value after the result of Addresses,
// LastingAddresses6 or FurtherAddresses has changed.
func (l *Listener) Changed() <-chan struct{} { return l.changed }

// watchLinks keeps the table of interfaces up to date until ctx ends.
func (l *Listener) watchLinks(ctx context.Context) {
	octets := make([]byte, 1<<16)
	for ctx.Err() == nil {
		if !l.awaitChange(octets) {
			return
		}
		changed, err := l.links.refresh()
		if errors.Is(err, netlink.ErrDumpInterrupted) {
			continue // The change that interrupted the list has caused another event.
		}
		if err != nil {
			l.perMinute.Warn("cannot read the list of interfaces; port67d keeps using the previous list",
				"error", err, "remedy", "restart port67d if interfaces or addresses have changed")
			continue
		}
		_ = l.updateSockets() // Errors have been logged, and the next round retries.
		if changed {
			t := l.links.now()
			l.opt.Log.Info("interfaces changed",
				"interfaces", t.servedNames(), "addresses", t.servedAddresses())
			select {
			case l.changed <- struct{}{}:
			default:
			}
		}
	}
}

// awaitChange waits until the interfaces, the result of Wanted6 or the unlisted interfaces change, but no
// longer than refreshEvery. It returns false when the listener closes.
func (l *Listener) awaitChange(octets []byte) bool {
	for until := time.Now().Add(refreshEvery); time.Now().Before(until) && !l.pollWanted6(); {
		t := l.links.now()
		if l.unlisted.poll(t) {
			break
		}
		if changed, open := t.awaitEvent(l.events, octets, wallclock.Until(wantedEvery)); changed || !open {
			return open
		}
	}
	return true
}

// nopObserver is an Observer that does nothing.
type nopObserver struct{}

func (nopObserver) Ended(dhcp.Kind, outcome.Outcome, time.Duration) {}
func (nopObserver) Ignored(int)                                     {}
func (nopObserver) Irregular(outcome.Irregularity)                  {}
func (nopObserver) Limited(outcome.Limit)                           {}
func (nopObserver) ClassErrors(int)                                 {}
func (nopObserver) Omitted(int)                                     {}
func (nopObserver) Dropped(string)                                  {}
func (nopObserver) Overflowed(uint32)                               {}
func (nopObserver) NotSent(outcome.SendFault)                       {}

var (
	_ server.Sender4 = (*Listener)(nil)
	_ server.Sender6 = (*Listener)(nil)
	_ server.Turns   = (*Listener)(nil)
)

// wrapError prefixes a system error with the operation that failed.
func wrapError(operation string, err error) error { return fmt.Errorf("%s: %w", operation, err) }

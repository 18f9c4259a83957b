package listen

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"port67/internal/beat"
	"port67/internal/warnings"
	"port67/server"
	"port67/server/answering"
	"port67/server/outcome"
	"port67/server/tap"
)

const (
	// serverPort is where clients and relays send to (RFC 2131 §4.1), and serverPort6 the same for IPv6
	// (RFC 9915 §7.2).
	serverPort  = 67
	serverPort6 = 547
	// exchangesUsual is how many exchanges go on at once if nobody says otherwise. One that waits for the log
	// costs a goroutine and a buffer, some 8 KiB.
	exchangesUsual = 4096
	// activePerCPU is how many exchanges compute at once on a processor: enough that one which waits for a
	// lock or for the socket leaves no gap.
	activePerCPU = 8
	// idleMax is how many workers without work are kept for the next datagrams. The stack of a new one has to
	// grow first, which costs more than some exchanges.
	idleMax = 1024
	// drainFor is how long Run waits for the exchanges in progress when it is told to stop: a little more
	// than the time that the cluster may take for a proposal (safety.md §3).
	drainFor = 3 * time.Second
)

// rawRemedy is the remedy for a refused raw socket.
const rawRemedy = "give port67d CAP_NET_RAW, as its systemd unit does"

// Options say where to listen and what to do with what is heard. Serve is the only one without a default.
type Options struct {
	// Interfaces are the names of those on which clients are served. None means all that are up and have an
	// address of the client's protocol, but for the loopback. Those that come later are served when they do.
	Interfaces []string
	// Port is where requests come in; 0 means 67.
	Port uint16
	// Serve carries one datagram from the wire to its reply. It is called from many goroutines and may block;
	// where it waits for others it says so by Rest and Resume.
	// The datagram's payload is overwritten when it has returned.
	Serve func(context.Context, server.Datagram) outcome.Outcome
	// Serve6 is Serve for what comes over IPv6; nil: nobody is heard there.
	Serve6 func(context.Context, server.Datagram) outcome.Outcome
	// Wanted6 says whether anybody could be answered over IPv6. It is asked every second while Run runs, and
	// there is no socket for IPv6 while it says no; nil: always.
	Wanted6 func() bool
	// Admit says whether a datagram may become an exchange; nil lets all. It is called from one goroutine,
	// before anything is spent on the datagram, and must not block. What it refuses it has counted.
	Admit func(server.Datagram) bool
	// Standby takes the datagrams that other nodes should answer; nil: all datagrams are served.
	Standby Standby
	// LinksOf names interfaces on whose links an address is, for subnets in which this node has no address; nil:
	// there are none.
	LinksOf func(netip.Addr) []string
	// ExchangesMax is how many calls of Serve go on at once, those that rest included; 0 means 4096.
	ExchangesMax int
	// RARP is what is done about devices that ask by RARP; the zero RARPOptions is nothing.
	RARP RARPOptions
	// Overhear is told of the replies of DHCP servers that are heard on the links of served interfaces, and
	// not sent by this machine; nil: nobody listens. It is called from one goroutine, and the payload is
	// overwritten when it has returned.
	Overhear func(server.OverheardReply)
	// Tap is shown what is heard and sent; nil: nobody looks.
	Tap      *tap.Tap
	Log      *slog.Logger
	Observer Observer
}

// Observer is told what did not become an exchange: datagrams that were shed (server.Overloaded) or made the
// server panic (server.Panicked) by Ended, those that nobody looked at by the others. It must not block.
type Observer interface {
	server.Observer
	// Dropped counts a datagram that was not looked at; reason is one of the Drop constants.
	Dropped(reason string)
	// Overflowed counts datagrams that the kernel threw away because nobody read them in time.
	Overflowed(datagrams uint32)
}

// Why a datagram was dropped by the listener. The words are metric labels.
const (
	DropNotServed = "interface_not_served"
	DropTooLong   = "too_long"
	DropReadError = "read_error"
	DropNotForUs  = "not_for_us"
)

// Listener hears clients of DHCP and BOOTP and sends them replies. It implements server.Sender4 and Sender6.
type Listener struct {
	opt     Options
	sockets sockets
	connOut *outlet  // replies by the socket for requests, if there is one for all interfaces
	raw     *os.File // AF_PACKET socket; nil without the right to have one
	replies *os.File // of other servers; nil: nobody listens
	rawOut  *outlet  // frames by raw
	events  *os.File // netlink socket that tells of changes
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

	summed    *os.File // raw IPv4 socket; nil without the right to have one
	summedOut *outlet  // datagrams with a checksum of ours by summed

	out6    atomic.Pointer[outlet6] // replies over IPv6; nil while there is no socket for them
	raw6    *os.File                // raw IPv6 socket; nil unless sockets are apart
	senders senders                 // Ethernet addresses of those who send over IPv6

	holdings  map[netip.Addr]*holding // only Hold uses it
	reading   sync.Mutex              // one reader at a time hands requests on, and uses senders
	panics    warnings.Limiter        // by their text
	perMinute *slog.Logger            // opt.Log for warnings that can repeat
}

// Open opens the sockets and reads the interfaces, so that whatever is wrong with them is known before the
// node takes part in anything. From then on Send4 works; datagrams are read when Run is called.
func Open(opt Options) (*Listener, error) {
	if opt.Port == 0 {
		opt.Port = serverPort
	}
	if opt.ExchangesMax <= 0 {
		opt.ExchangesMax = exchangesUsual
	}
	if opt.Log == nil {
		opt.Log = slog.New(slog.DiscardHandler)
	}
	if opt.Observer == nil {
		opt.Observer = nobody{}
	}
	l := &Listener{
		opt: opt, changed: make(chan struct{}, 1), pending: make(chan struct{}, 1),
		holdings: map[netip.Addr]*holding{}, perMinute: warnings.Limit(opt.Log, slog.LevelWarn),
	}
	l.gate = gate{runningMax: opt.ExchangesMax, activeMax: activePerCPU * runtime.GOMAXPROCS(0)}
	l.buffers.New = func() any { return newPacket() }
	l.frames.New = func() any { b := make([]byte, 0, frameUsual); return &b }
	if err := l.open(); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

func (l *Listener) open() (err error) {
	if l.events, err = openEvents(); err != nil { // Before the first look, so that no change is missed.
		return err
	}
	if l.links, err = openLinks(l.opt.Interfaces); err != nil {
		return err
	}
	if l.raw, l.rawOut, err = openRaw(); err != nil {
		l.opt.Log.Warn("cannot send raw frames, so clients without an address get broadcast replies",
			"error", err, "remedy", rawRemedy)
	}
	if l.summed, l.summedOut, err = openSummed(); err != nil {
		l.opt.Log.Warn("routed replies have no UDP checksum, and some firewalls drop them", "error", err,
			"remedy", rawRemedy)
	}
	if err = l.openSockets(); err != nil || l.opt.Overhear == nil {
		return err
	}
	if l.replies, err = openReplies(); err != nil {
		l.opt.Log.Warn("this node cannot detect other DHCP servers", "error", err, "remedy", rawRemedy)
	}
	return nil
}

// Run reads datagrams and serves them until ctx ends. Then it reads no more, lets the exchanges in progress
// come to their end, and closes the sockets last. It owns all goroutines of this package.
func (l *Listener) Run(ctx context.Context) error {
	defer l.Close()
	serve, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	l.serve = serve
	var helpers sync.WaitGroup
	defer helpers.Wait()
	watch, stopWatch := context.WithCancel(ctx)
	defer stopWatch()
	if l.replies != nil {
		helpers.Go(func() { l.overhear(watch) })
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
	l.watchLinks(watch) // Not in a goroutine of its own: it opens sockets where the caller is (setns(2)).
	err := <-heard
	close(l.pending)
	sweeper.Wait()
	l.pool.dismiss()
	l.drain(stop)
	return err
}

// drain waits for the exchanges in progress, and after drainFor ends their contexts.
func (l *Listener) drain(stop context.CancelFunc) {
	hurry := time.AfterFunc(drainFor, stop)
	defer hurry.Stop()
	l.workers.Wait()
}

// Close closes the sockets. Run does so itself; Close is for a Listener that was never run, and harmless
// afterwards.
func (l *Listener) Close() { l.closed.Do(l.close) }

func (l *Listener) close() {
	l.sockets.close()
	l.senders.close()
	for _, f := range []*os.File{l.raw, l.summed, l.events, l.replies, l.raw6} {
		if f != nil {
			_ = f.Close()
		}
	}
	if l.links != nil {
		l.links.close()
	}
}

// Addresses returns the IPv4 addresses of the interfaces that are served, ascending: the server identifiers
// that this node answers with.
func (l *Listener) Addresses() []netip.Addr { return l.links.now().servedAddresses() }

// Reached returns the IPv4 addresses at which this node may be asked: Addresses, and those that it has with
// others or in turns with them.
func (l *Listener) Reached() []netip.Addr { return l.links.now().reachedAddresses() }

// Changed is told, at least once, after what Addresses returns has changed.
func (l *Listener) Changed() <-chan struct{} { return l.changed }

// watchLinks keeps the table of interfaces true until ctx ends.
func (l *Listener) watchLinks(ctx context.Context) {
	octets := make([]byte, 1<<16)
	for ctx.Err() == nil {
		if !l.awaitChange(octets) {
			return
		}
		changed, err := l.links.refresh()
		if err != nil {
			l.perMinute.Warn("cannot read the list of interfaces; port67d keeps using the previous list",
				"error", err, "remedy", "restart port67d if interfaces or addresses have changed")
			continue
		}
		_ = l.updateSockets() // What cannot be heard was logged, and is tried again.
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

// awaitChange waits until interfaces have changed, or whether IPv6 is wanted has, and for refreshEvery at
// most. It returns false when the listener closes.
func (l *Listener) awaitChange(octets []byte) bool {
	for until := time.Now().Add(refreshEvery); time.Now().Before(until) && !l.turn6(); {
		if changed, open := awaitEvent(l.events, octets, beat.Until(wantedEvery)); changed || !open {
			return open
		}
	}
	return true
}

// nobody is an Observer that forgets.
type nobody struct{}

func (nobody) Ended(answering.Kind, outcome.Outcome, time.Duration) {}
func (nobody) Ignored(int)                                          {}
func (nobody) Irregular(outcome.Irregularity)                       {}
func (nobody) Limited(outcome.Limit)                                {}
func (nobody) ClassErrors(int)                                      {}
func (nobody) Omitted(int)                                          {}
func (nobody) Dropped(string)                                       {}
func (nobody) Overflowed(uint32)                                    {}

var (
	_ server.Sender4 = (*Listener)(nil)
	_ server.Sender6 = (*Listener)(nil)
	_ server.Turns   = (*Listener)(nil)
)

// trouble wraps an error of the operating system in the words of the place where it happened.
func trouble(place string, err error) error { return fmt.Errorf("%s: %w", place, err) }

package server

import (
	"cmp"
	"context"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"port67/internal/recent"
	"port67/internal/warnings"
	"port67/server/answering"
	"port67/server/dhcp4"
	"port67/server/exchange"
	"port67/server/outcome"
	"port67/storage"
	"port67/storage/history"
	"port67/storage/lease"
)

// Datagram is one UDP payload as a listener heard it. Payload is only valid during the call it is passed to.
type Datagram struct {
	Payload []byte
	Ingress answering.Ingress
	// Heard is the kernel's wall-clock time of receipt. It is used for nothing but the packet's age
	// (safety.md P11): the clock may step, and a packet from the future counts as old.
	Heard time.Time

	stoodBy time.Duration // how long the message has already waited for other nodes; set by Sweep
}

// Reader lends a View of the replicated state. f must be short and must not call a port.
type Reader interface {
	Read(f func(storage.View))
}

// Proposer brings commands before the cluster.
type Proposer interface {
	// Propose waits until c is committed and applied. An error means: say nothing to the client.
	Propose(ctx context.Context, c storage.Command) (storage.Result, error)
	// Extend queues the raising of a booking and returns at once. The queue holds one place for an
	// address and may lose what it holds.
	Extend(c storage.Extend)
}

// Timekeeper knows bounds of cluster time without asking anyone.
type Timekeeper interface {
	// Upper returns a moment that cluster time has certainly not passed, and false if this node has no
	// anchor for one: then nothing is answered from its own knowledge.
	Upper() (lease.Instant, bool)
	// InTouch says whether this node has heard from the leader within the last 3 s, so that it may offer.
	InTouch() bool
	// Leader returns the node that leads, as far as this one knows, and nothing if it knows none.
	Leader() storage.NodeID
}

// Notifier is what the nodes tell each other about exchanges.
type Notifier interface {
	// Handled tells the other nodes that this one has answered an exchange, with an OFFER of that address
	// if it is valid. It does not wait.
	Handled(x answering.Exchange, offered netip.Addr)
	// Ask asks other nodes whether they have heard x, as this one has. It does not wait: HeardBy is told.
	Ask(x answering.Exchange, nodes []storage.NodeID)
}

// Changes is what this node knows of the changes of leases that it applies: which addresses changed lately,
// by the numbers of the changes, and what its journal says of longer ago. Only History waits for anything.
type Changes interface {
	// Follow begins to follow and returns the number of the next change; Unfollow ends that.
	Follow() (next uint64)
	Unfollow()
	// After appends the addresses of the changes from number next on, at most so many, and returns the number
	// that is next then. It is false if changes were missed.
	After(dst []netip.Addr, next uint64, most int) ([]netip.Addr, uint64, bool)
	// Grown returns a channel that is closed when there is a change of number next.
	Grown(next uint64) <-chan struct{}
	// Note adds changes that the clock alone made.
	Note(addrs []netip.Addr)
	// History answers from the journal what happened to leases.
	History(ctx context.Context, q history.Query) (history.Page, error)
}

// Clock is the time of this machine. It decides about the age of packets and about waiting for other nodes,
// never about leases.
type Clock interface {
	// Now returns wall time, to be compared with Datagram.Heard.
	Now() time.Time
	// WithTimeout bounds ctx by d; the simulator bounds it by its own time.
	WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc)
	// Wait returns after d, or earlier when done is closed or ctx ends.
	Wait(ctx context.Context, d time.Duration, done <-chan struct{})
}

// Turns is how exchanges share the processor: an exchange that is going to wait for the log or for other
// nodes lets others have its turn. Rest does not wait; Resume does, until it is the exchange's turn again,
// and follows each Rest. committed says that the exchange comes with the result of its proposal.
type Turns interface {
	Rest()
	Resume(committed bool)
}

// Sender4 puts a DHCPv4 reply on the wire.
type Sender4 interface {
	// Send4 keeps nothing of payload.
	Send4(ctx context.Context, payload []byte, to answering.Dest) error
}

// Sender6 puts a DHCPv6 reply on the wire.
type Sender6 interface {
	// Send6 keeps nothing of payload.
	Send6(ctx context.Context, payload []byte, to answering.Dest) error
}

// EndObserver is told how every exchange ended. It must not block.
type EndObserver interface {
	Ended(kind answering.Kind, o outcome.Outcome, took time.Duration)
}

// Observer is told how every exchange ended, and what was left out on the way. It must not block.
type Observer interface {
	EndObserver
	// Ignored counts options of a message that were malformed or cut off (V4-015, V4-016).
	Ignored(options int)
	// Irregular counts a message that is treated as if nothing were wrong with it (V4-114, V4-153), however
	// it ends.
	Irregular(outcome.Irregularity)
	// ClassErrors counts tests of classes that failed and were taken as false.
	ClassErrors(tests int)
	// Limited counts a message that was dropped by a limit; it ends as RateLimited.
	Limited(outcome.Limit)
	// Omitted counts options of a reply that found no room in it (V4-037, V4-055).
	Omitted(options int)
}

// Options is what a Server needs. Ports but Turns and Changes, Self, Cluster and Logger are required; a limit
// of 0 takes its default.
type Options struct {
	Self       storage.NodeID
	Cluster    string // ID of the cluster; the nodes name exchanges by it
	Reader     Reader
	Proposer   Proposer
	Timekeeper Timekeeper
	Notifier   Notifier
	Sender     Sender4
	Sender6    Sender6 // nil: DHCPv6 is not served
	Turns      Turns   // nil: nobody waits for a turn
	Observer   Observer
	Clock      Clock
	Logger     *slog.Logger
	Changes    Changes // nil: active leasequeries are not answered
	// Prober asks whether addresses are in use; nil: nobody is asked.
	Prober Prober

	OffersMax    int // addresses on offer at once; 65 536
	ExchangesMax int // exchanges under way at once; 16 384
	MessagesMax  int // clients' messages remembered to tell retransmissions; 65 536
	WatchedMax   int // clients whose rate of messages is known; 65 536

	BalanceInterval time.Duration // over which the queueing delay is averaged; exchange.BalanceInterval
	BalanceMessages int           // in an interval, below which a node is not busy; exchange.BalanceMessages
}

// Server answers clients. Its methods may be called from any number of goroutines.
type Server struct {
	self     storage.NodeID
	cluster  string
	trace    *dhcp4.Trace // is told how decisions come about; nil but in a dry run
	reader   Reader
	proposer Proposer
	time     Timekeeper
	notifier Notifier
	sender   Sender4
	sender6  Sender6
	turns    Turns
	observer Observer
	clock    Clock
	log      *slog.Logger
	changes  Changes
	scan     leaseScan

	buffers    sync.Pool // of *buffers4
	buffers6   sync.Pool // of *buffers6
	inProgress *exchange.InProgress
	offers     *exchange.Offers
	classes    *classes
	limits     *exchange.Limits
	topSenders exchange.TopSenders
	peers      *exchange.Peers
	standby    standby
	backlog    exchange.Backlog
	balancer   *exchange.Balancer
	warnings   warnings.Limiter
	probes     *probes
	foreign    foreign
	clones     *exchange.Clones

	canHandOver atomic.Bool // answering.CanHandOver at the last decision
}

// New returns a Server on the ports of o.
func New(o Options) *Server {
	limit := func(n, otherwise int) int {
		if n > 0 {
			return n
		}
		return otherwise
	}
	if o.Turns == nil {
		o.Turns = noTurns{}
	}
	watched := limit(o.WatchedMax, 65_536)
	return &Server{
		self: o.Self, cluster: o.Cluster,
		reader: o.Reader, proposer: o.Proposer, time: o.Timekeeper, notifier: o.Notifier,
		sender: o.Sender, sender6: o.Sender6, turns: o.Turns,
		observer: o.Observer, clock: o.Clock, log: o.Logger, changes: o.Changes,
		buffers:    sync.Pool{New: func() any { return &buffers4{} }},
		buffers6:   sync.Pool{New: func() any { return &buffers6{} }},
		inProgress: exchange.NewInProgress(limit(o.ExchangesMax, 16_384)),
		offers:     exchange.NewOffers(limit(o.OffersMax, 65_536)),
		classes:    &classes{log: o.Logger, clock: o.Clock},
		limits:     exchange.NewLimits(watched),
		clones:     exchange.NewClones(watched),
		peers:      exchange.NewPeers(limit(o.MessagesMax, 65_536), o.Clock),
		probes:     newProbes(o.Clock, o.Prober),
		standby: standby{
			paths:  recent.NewMap[origin, answering.Path](originsMax),
			unused: sync.Pool{New: func() any { return &pendingMessage{} }},
		},
		balancer: exchange.NewBalancer(o.Self, cmp.Or(o.BalanceInterval, exchange.BalanceInterval),
			limit(o.BalanceMessages, exchange.BalanceMessages)),
	}
}

// noTurns is for those who serve one message at a time.
type noTurns struct{}

func (noTurns) Rest()       {}
func (noTurns) Resume(bool) {}

// HandledBy takes the word of another node that it has answered x, with an OFFER of that address if it is
// valid.
func (s *Server) HandledBy(from storage.NodeID, x answering.Exchange, offered netip.Addr) {
	s.peers.AnsweredBy(from, x)
	s.OfferedElsewhere(x, offered)
}

// Heard says whether this node has heard x. Another node that may have to wait for this one asks that.
func (s *Server) Heard(x answering.Exchange) bool { return s.peers.Heard(x) }

// HeardBy takes the answer of another node to that question.
func (s *Server) HeardBy(from storage.NodeID, x answering.Exchange, heard bool) {
	s.peers.HeardBy(from, x, heard)
}

// Connected notes that the connection from another node has begun or ended.
func (s *Server) Connected(from storage.NodeID, is bool) { s.peers.Connected(from, is) }

// OfferedElsewhere takes the word of another node that it has the address on offer to the client of x; or, if
// that is invalid, that it has answered x otherwise.
func (s *Server) OfferedElsewhere(x answering.Exchange, offered netip.Addr) {
	switch {
	case offered.IsValid():
		s.offers.OfferedElsewhere(x, offered, s.clock.Now())
	case x.Kind != dhcp4.Discover.Kind():
		latest, _ := s.time.Upper()
		s.offers.AnsweredElsewhere(x, latest, s.clock.Now())
	}
}

// OnOffer calls tell for each address that this node has on offer, with the exchange in which it was offered.
func (s *Server) OnOffer(tell func(x answering.Exchange, offered netip.Addr)) {
	for _, h := range s.offers.Own(s.clock.Now()) {
		q := dhcp4.Query{Type: dhcp4.Discover, XID: h.Transaction.XID, GIAddr: h.Relay}
		tell(exchangeOf(s.cluster, &q, h.Transaction.Key), h.Addr)
	}
}

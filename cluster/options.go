package cluster

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"port67/cluster/arbiter"
	"port67/cluster/clustertime"
	"port67/cluster/transport"
	"port67/cluster/trust"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/disk"
	"port67/storage/membership/condition"
)

// NodeInfo is the description of itself that a node reports to the other nodes.
type NodeInfo struct {
	Name string
	// PeerListen is the host:port on which the peer port listens, and PeerAdvertise is the host:port at which
	// the other nodes reach it. An empty PeerAdvertise means PeerListen.
	PeerListen    string
	PeerAdvertise string
	// AdminAddr is the address of the admin port. It is empty if the port is reachable only on the node itself.
	AdminAddr string
	// Names are further DNS names for the node's certificate.
	Names []string
	// Addresses are the node's own addresses on served links. Only IPv4 addresses are server identifiers.
	Addresses []netip.Addr
	// Version is the software version, for display.
	Version string
	// Level is the highest feature level that the node can read; 0 means storage.Level. Tests set it.
	Level uint32
	// Room and Witness are as in storage.Node.
	Room    string
	Witness bool
}

func (i *NodeInfo) level() uint32 { return cmp.Or(i.Level, storage.Level) }

func (i *NodeInfo) advertise() string { return cmp.Or(i.PeerAdvertise, i.PeerListen) }

// node returns the member record for this description.
func (i *NodeInfo) node(id storage.NodeID) storage.Node {
	n := storage.Node{
		ID: id, Name: i.Name, PeerAddr: i.advertise(), AdminAddr: i.AdminAddr,
		Level: i.level(), Version: i.Version, Room: i.Room, Witness: i.Witness,
	}
	for _, a := range i.Addresses {
		if a.Is6() {
			n.Addresses6 = append(n.Addresses6, a)
		} else {
			n.Addresses = append(n.Addresses, a)
		}
	}
	return n
}

// AnswerNotice identifies one client message that a node has answered.
type AnswerNotice struct {
	Client uint64 // hash of the client's key
	XID    uint32
	Type   uint8   // option 53
	GIAddr [4]byte // zero if not relayed
	// Offered is the address that was offered to the client, or zero if the answer did not offer an address.
	Offered [4]byte
	// Earlier is true if the message was answered before the receiving node connected. Only the offer is used.
	Earlier bool
}

// Load is a node's report about its queue of client messages. It is sent with each batch of Handled.
type Load struct {
	Delay    time.Duration // mean time that messages wait
	Handover uint8         // number of buckets that a leader leaves to its followers
}

// Options holds the settings and callbacks of a Node.
type Options struct {
	// Dir is the data folder, made by Found or Join.
	Dir  string
	Node NodeInfo
	// Logger receives the messages for operators. If it is nil, nothing is logged.
	Logger *slog.Logger
	// OnHandled is called for every exchange that another node reports as answered. It must not block.
	OnHandled func(from storage.NodeID, h AnswerNotice)
	// OnConnected is called when the connection from another node opens or closes. It must not block.
	OnConnected func(from storage.NodeID, is bool)
	// HasHeard reports whether this node has received the client's message of an exchange; nil: never.
	HasHeard func(h AnswerNotice) bool
	// LastMessages answers another node's question about the last messages of clients; nil: none are known.
	LastMessages func(*peerv1.LastMessagesRequest) *peerv1.LastMessagesReply
	// Alarms returns the problems that only this node can see, for another node; nil: none.
	Alarms func() *peerv1.AlarmsReply
	// Report returns data of this node for the admin API of another node; nil: none.
	Report func(context.Context, *peerv1.ReportRequest) (*peerv1.ReportReply, error)
	// Program checks the installed program, and restarts this node; nil: the node cannot be restarted.
	Program Program
	// Sources returns the relay agents and links that this node receives, encoded for another node; nil: none.
	// It first forgets a relay agent, if that address is valid.
	Sources func(forget netip.Addr) []byte
	// OnOffer returns the open offers of this node, each with Earlier set. They are sent to each node that has
	// just connected. nil: nothing.
	OnOffer func() []AnswerNotice
	// OnConfig is called with a configuration that is about to become active, to prepare what is slow. Clients
	// are served meanwhile. nil: nothing.
	OnConfig func(*config.Compiled)
	// Load returns this node's Load, and OnLoad receives the Load of another node. Neither may block; both may
	// be nil.
	Load   func() Load
	OnLoad func(from storage.NodeID, l Load)
	// Busy reports whether the cluster is short of processor time; nil: never. It must not block.
	Busy func() bool
	// Behind reports whether messages of clients wait for a node's processor; nil: never. It must not block.
	Behind func() bool
	// Condition returns the findings about this node's way to its clients; nil: none. It must not block.
	Condition func() condition.Member
	// Detached reports whether all interfaces that serve clients are down; nil: never. It must not block.
	Detached func() bool
	// ServedElsewhere reports whether clients have evidently got new leases from another member since this node
	// lost its quorum; nil: never.
	ServedElsewhere func() bool
	// Answered returns the number of leases that this process has granted or renewed; nil: none.
	Answered func() uint64
	// Arbiter decides which of two nodes takes over by itself; nil: none does.
	Arbiter arbiter.Arbiter
	// Observer receives measurements. It may be nil.
	Observer Observer
	// HistoryMax is the maximum size of the node's lease history in bytes; 0 turns the history off.
	HistoryMax int64
	// AllowSlowDisk lets the node start even if the disk is too slow for the election timeout.
	AllowSlowDisk bool

	// The remaining fields have good defaults. Tests set them.

	// Clock reads the machine's clocks.
	Clock clustertime.Clock
	// Listen opens the peer port; nil: net.Listen.
	Listen func(network, address string) (net.Listener, error)
	// Dial connects to a peer port; nil: over the machine's network.
	Dial trust.DialFunc
	// Via returns the address to dial in order to reach the member at addr; nil: addr itself. It may block
	// until ctx ends.
	Via func(ctx context.Context, addr string) (string, error)
	// Space returns the free space of the data folder.
	Space func() (disk.Space, error)
	// DiskFault injects disk faults.
	DiskFault disk.Fault
	Timing    Timing
	LogLimits LogLimits
}

// LogLimits determines when a snapshot is taken, and how much of the log before the snapshot is kept. The
// zero value is right for a disk of a few GiB.
type LogLimits struct {
	// Entries and Octets are the number and total size of applied entries after which the next snapshot is due.
	// Freezing the state is O(1) (safety.md G12), so snapshots may be frequent.
	Entries, Octets uint64
	// KeepOctets is the maximum size in bytes of the entries that are kept after a snapshot is taken. At most
	// trailingLogs and at least KeepLeast entries are kept.
	KeepOctets, KeepLeast uint64
}

func (l LogLimits) withDefaults() LogLimits {
	return LogLimits{
		Entries: cmp.Or(l.Entries, 32_768), Octets: cmp.Or(l.Octets, 64<<20),
		KeepOctets: cmp.Or(l.KeepOctets, 128<<20), KeepLeast: cmp.Or(l.KeepLeast, 1024),
	}
}

// Observer receives a node's measurements of itself. Its methods must not block.
type Observer interface {
	// Committed is called for every entry that this node, as leader, proposed and applied.
	Committed(commands int, took time.Duration)
	// Synced is called for every write to the log on disk.
	Synced(took time.Duration)
	// LeaderChanged is called when this node learns of a different leader, or loses its leader.
	LeaderChanged()
}

func (o Options) listen(network, address string) (net.Listener, error) {
	if o.Listen == nil {
		return net.Listen(network, address)
	}
	return o.Listen(network, address)
}

// dial connects to the peer port at addr.
func (o Options) dial(ctx context.Context, addr string) (conn net.Conn, err error) {
	if o.Via != nil {
		if addr, err = o.Via(ctx, addr); err != nil {
			return nil, err
		}
	}
	if o.Dial != nil {
		return o.Dial(ctx, addr)
	}
	return trust.DialDirect(ctx, addr)
}

// connect returns the function that connects to members.
func (o Options) connect(next transport.Dialer) transport.Dialer {
	return func(ctx context.Context, addr, want, proto string) (net.Conn, error) {
		return next(trust.WithDialer(ctx, o.dial), addr, want, proto)
	}
}

func (o Options) logger() *slog.Logger {
	if o.Logger == nil {
		return slog.New(slog.DiscardHandler)
	}
	return o.Logger
}

func (o Options) observer() Observer {
	if o.Observer == nil {
		return noObserver{}
	}
	return o.Observer
}

// noObserver is an Observer that does nothing.
type noObserver struct{}

func (noObserver) Committed(int, time.Duration) {}
func (noObserver) Synced(time.Duration)         {}
func (noObserver) LeaderChanged()               {}

// Timing holds the timeouts and intervals of a node. The zero value is right for a LAN with common disks.
type Timing struct {
	// ElectionTimeout is the longest pause of a leader that causes no election.
	ElectionTimeout time.Duration
	// ReportInterval is the interval at which a node reports its health to the leader, and gets cluster time.
	ReportInterval time.Duration
	// ContactTimeout is the time without contact after which a node is considered failed, and its buckets go to
	// the other nodes. StableAfter is the time for which it must be in contact before it gets buckets again.
	ContactTimeout, StableAfter time.Duration
	// PromoteAfter is the time for which a learner must keep up with the log before it becomes a voter
	// (safety.md G10).
	PromoteAfter time.Duration
	// Checkpoint is the maximum time between two comparisons of digests, provided that there are new entries.
	Checkpoint time.Duration
	// DiskSlow is the duration of a write after which this node stops making calls, so that the other nodes
	// elect a new leader. After DiskHung, the node exits (safety.md G3).
	DiskSlow, DiskHung time.Duration
	// DiskTest is the maximum time for which a starting node measures its disk.
	DiskTest time.Duration
	// StartupTimeout is the time that a starting node waits for all members to confirm that it has lost no data.
	// After that, a majority is enough.
	StartupTimeout time.Duration
	// Extend is the time for which booking extensions are collected before they are proposed together.
	Extend time.Duration
	// CertificateLife is the validity period of node certificates.
	CertificateLife time.Duration
	// RoundTrip is the longest usual round trip between two members; 0: they are on one site. It lengthens the
	// defaults of ElectionTimeout and ContactTimeout.
	RoundTrip time.Duration
}

// roundTrips is the number of round trips that the timeouts allow for. It covers a call whose packet TCP has
// to repeat twice.
const roundTrips = 6

// idleHeartbeat returns the interval between two heartbeats while the log does not grow. By default it is a
// little more than half of ReportInterval, so that one heartbeat lies between the rounds that reports cause.
func (t Timing) idleHeartbeat() time.Duration {
	return max(0, t.ElectionTimeout-roundTrips*t.RoundTrip) * 13 / 30
}

// silence returns the time without contact after which followers begin an election, and a leader steps down.
// It counts from the last heartbeat, so it includes the interval between two of them.
func (t Timing) silence() time.Duration { return t.ElectionTimeout + t.idleHeartbeat()*3/2 }

func (t Timing) withDefaults() Timing {
	or := func(d *time.Duration, normal time.Duration) {
		if *d == 0 {
			*d = normal
		}
	}
	or(&t.ElectionTimeout, 300*time.Millisecond+roundTrips*t.RoundTrip)
	or(&t.ReportInterval, 250*time.Millisecond)
	or(&t.ContactTimeout, time.Second+roundTrips*t.RoundTrip)
	or(&t.StableAfter, time.Second)
	or(&t.PromoteAfter, 10*time.Second)
	or(&t.Checkpoint, 30*time.Second)
	or(&t.DiskSlow, time.Second)
	or(&t.DiskHung, 10*time.Second)
	or(&t.DiskTest, 2*time.Second)
	or(&t.StartupTimeout, 500*time.Millisecond)
	or(&t.Extend, 50*time.Millisecond)
	or(&t.CertificateLife, trust.LeafValid)
	return t
}

package cluster

import (
	"cmp"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"time"

	"port67/cluster/ctime"
	"port67/cluster/trust"
	"port67/storage"
	"port67/storage/disk"
)

// NodeInfo is what a node reports about itself to the others.
type NodeInfo struct {
	Name string
	// PeerListen is where the peer port listens, PeerAdvertise where the others reach it; host:port. Empty
	// PeerAdvertise means PeerListen.
	PeerListen    string
	PeerAdvertise string
	// AdminAddr is where the admin port is reached; empty: nowhere but on the node itself.
	AdminAddr string
	// Addresses are the node's own IPv4 addresses on served links.
	Addresses []netip.Addr
	// Version is the software, for people.
	Version string
	// Level is the highest feature level that the node can read; 0: that of this software. Tests set it.
	Level uint32
}

func (i NodeInfo) level() uint32 { return cmp.Or(i.Level, storage.Level) }

func (i NodeInfo) advertise() string { return cmp.Or(i.PeerAdvertise, i.PeerListen) }

// node returns the record of a member that reports this.
func (i NodeInfo) node(id storage.NodeID) storage.Node {
	return storage.Node{
		ID: id, Name: i.Name, PeerAddr: i.advertise(), AdminAddr: i.AdminAddr, Addresses: slices.Clone(i.Addresses),
		Level: i.level(), Version: i.Version,
	}
}

// Handled names one message of one client that a node has answered.
type Handled struct {
	Client uint64 // hash of the client's key
	XID    uint32
	Type   uint8   // option 53
	GIAddr [4]byte // zero if not relayed
	// Offered is the address that the client was offered; zero if the answer was no OFFER of one.
	Offered [4]byte
	// Earlier says that it was answered before the receiving node was connected: only the offer counts.
	Earlier bool
}

// Load is a node's report about its queue of client messages. It is sent with each batch of Handled.
type Load struct {
	Delay    time.Duration // mean time for which messages wait
	Handover uint8         // number of buckets that a leader leaves to its followers
}

// Options is what a Node needs from outside.
type Options struct {
	// Dir is the data folder, made by Found or Join.
	Dir  string
	Node NodeInfo
	// Logger gets what operators should know; nil: nothing is logged.
	Logger *slog.Logger
	// OnHandled is called for every exchange that another node reports as answered. It must not block.
	OnHandled func(from storage.NodeID, h Handled)
	// OnConnected is called when the connection from another node begins or ends. It must not block.
	OnConnected func(from storage.NodeID, is bool)
	// HasHeard says whether this node has heard the client's message of an exchange; nil: nobody knows.
	HasHeard func(h Handled) bool
	// OnOffer returns the open offers of this node, each with Earlier set. They are sent to each node that has
	// just connected. nil: nothing.
	OnOffer func() []Handled
	// Load returns this node's Load, and OnLoad receives the Load of another node. Neither may block; both may
	// be nil.
	Load   func() Load
	OnLoad func(from storage.NodeID, l Load)
	// Busy reports whether the cluster is short of processor time; nil: never. It must not block.
	Busy func() bool
	// Answered returns the number of leases that this process has granted or renewed; nil: none.
	Answered func() uint64
	// Observer gets measurements; nil: nobody does.
	Observer Observer
	// HistoryMax is how many octets of what happened to leases the node keeps; 0: none.
	HistoryMax int64
	// AllowSlowDisk starts even if the disk is too slow for the election timeout.
	AllowSlowDisk bool

	// What follows has good defaults; tests set it.

	// Clock is the machine's clocks.
	Clock ctime.Clock
	// Listener is used instead of listening on Node.PeerListen.
	Listener net.Listener
	// Listen opens the peer port if there is no Listener; nil: net.Listen.
	Listen func(network, address string) (net.Listener, error)
	// Space asks for the free space of the data folder.
	Space func() (disk.Space, error)
	// DiskFault breaks the disk.
	DiskFault disk.Fault
	Timing    Timing
	LogLimits LogLimits
}

// LogLimits is when a snapshot is taken, and how much of the log is kept behind it. The zero value is right
// for a disk of a few GiB.
type LogLimits struct {
	// Entries and Octets applied since the last snapshot make the next one due. Snapshots of the state are
	// O(1) to take (safety.md G12), so they may be frequent.
	Entries, Octets uint64
	// KeepOctets is how much log is kept behind a snapshot, if that is less than trailingLogs entries; but
	// KeepLeast entries always are.
	KeepOctets, KeepLeast uint64
}

func (l LogLimits) withDefaults() LogLimits {
	return LogLimits{
		Entries: cmp.Or(l.Entries, 32_768), Octets: cmp.Or(l.Octets, 64<<20),
		KeepOctets: cmp.Or(l.KeepOctets, 128<<20), KeepLeast: cmp.Or(l.KeepLeast, 1024),
	}
}

// Observer is told what a node measures of itself. Its methods must not block.
type Observer interface {
	// Committed is told of every entry that this node, as leader, proposed and applied.
	Committed(commands int, took time.Duration)
	// Synced is told of every write to the log on the disk.
	Synced(took time.Duration)
	// LeaderChanged is told when this node knows another leader than before, or none.
	LeaderChanged()
}

func (o Options) listen(network, address string) (net.Listener, error) {
	if o.Listen == nil {
		return net.Listen(network, address)
	}
	return o.Listen(network, address)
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

// Timing has the timeouts and intervals of a node. The zero value is right for a LAN with common disks.
type Timing struct {
	// ElectionTimeout is how long a follower waits for its leader before it stands for election, and how long an
	// election may take before the next. The leader's lease is five sixths of it.
	ElectionTimeout time.Duration
	// ReportInterval is how often a node reports its health to the leader, and gets the cluster's time.
	ReportInterval time.Duration
	// ContactTimeout is the silence after which a node counts as failed, and its buckets go to the others.
	// StableAfter is how long it must be heard before it gets buckets again.
	ContactTimeout, StableAfter time.Duration
	// PromoteAfter is how long a new node must keep up with the log before it gets a vote (safety.md G10).
	PromoteAfter time.Duration
	// Checkpoint is the longest time between two comparisons of digests, if there was anything to compare.
	Checkpoint time.Duration
	// DiskSlow is how long a write may take before this node makes no more calls, so that the others elect
	// another leader. After DiskHung it ends (safety.md G3).
	DiskSlow, DiskHung time.Duration
	// StartupTimeout is how long a node that has just started waits for all members to confirm that it has lost
	// nothing. After that a majority is enough.
	StartupTimeout time.Duration
	// Extend is how long extensions of bookings are collected before they are proposed together.
	Extend time.Duration
	// CertificateLife is how long the certificates of nodes are valid.
	CertificateLife time.Duration
}

func (t Timing) withDefaults() Timing {
	or := func(d *time.Duration, normal time.Duration) {
		if *d == 0 {
			*d = normal
		}
	}
	or(&t.ElectionTimeout, 300*time.Millisecond)
	or(&t.ReportInterval, 250*time.Millisecond)
	or(&t.ContactTimeout, time.Second)
	or(&t.StableAfter, time.Second)
	or(&t.PromoteAfter, 10*time.Second)
	or(&t.Checkpoint, 30*time.Second)
	or(&t.DiskSlow, time.Second)
	or(&t.DiskHung, 10*time.Second)
	or(&t.StartupTimeout, 500*time.Millisecond)
	or(&t.Extend, 50*time.Millisecond)
	or(&t.CertificateLife, trust.LeafValid)
	return t
}

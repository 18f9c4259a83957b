package storage

import (
	"errors"
	"net/netip"

	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/zone"
)

// Entry is one entry of the log: commands that were proposed together and the leader's clock when it
// proposed them. A batch means the same as its commands one by one.
type Entry struct {
	At       lease.Instant
	Commands []Command
}

// Command is one thing that can change State. The list is closed: logcodec knows every kind, and a kind is
// written only when the feature level says that every member can read it.
type Command interface{ command() }

// Bare returns the command in an Audited one, and any other as it is.
func Bare(c Command) Command {
	if a, ok := c.(Audited); ok {
		return a.Command
	}
	return c
}

// NodeID is the UUID of a node, made when its data folder was made.
type NodeID string

// Client is what a command knows of the client it is for.
type Client struct {
	Key       lease.Key
	HType     uint8
	CHAddr    string // raw octets
	Hostname  string
	Classes   []string // the classes whose test it passed, in the order of the file
	RelayInfo string   // option 82 as received, raw octets; empty if not relayed
	Firmware  bool     // it says that it is firmware that boots over the network
	// XID is that of the exchange if the client can be told to renew (RFC 6704 §3.1.1), else 0.
	XID uint32
	// Varies says that the client shows Key, its identifier, in some messages and none in others: in a DISCOVER
	// and the REQUEST that followed it, or the other way round.
	Varies bool
	// Unnamed says that the client wants no name in the DNS (RFC 4702 §2.1).
	Unnamed bool
}

// NoLink in a Bind is a link that the configuration does not know. No link can have that name.
const NoLink = "?"

// Mode is the state a client's REQUEST was sent in (RFC 2131 §4.3.2).
type Mode uint8

// The modes. The numbers stand in the log and are never reused.
const (
	Selecting  Mode = 1
	InitReboot Mode = 2
	Renewing   Mode = 3
	Rebinding  Mode = 4
	BOOTP      Mode = 5 // no REQUEST but a BOOTREQUEST (RFC 951); Addr is no more than a wish
	Rapid      Mode = 6 // no REQUEST but a DISCOVER (RFC 4039); Addr is no more than a wish
)

type (
	// Offer holds an address for a client for OfferHold, because the answering node had none of its own
	// left. If Wish is gone, Apply takes the next rung of RFC 2131 §4.3.1 by itself.
	Offer struct {
		Client Client
		Link   string     // config.Link.Name
		Wish   netip.Addr // what the answering node would take; zero: whatever Apply finds
		Asked  netip.Addr // option 50, zero if absent
		// Bits is the length of Wish and Asked if they are prefixes, or that of any prefix that the client would
		// like: then Asked is ::. 0 for addresses, and for a client that does not care.
		Bits uint8
	}

	// Bind books Addr for a client. A compare-and-set on the address: it succeeds if the address is free
	// for the client, or already the client's. Proposing it again is harmless.
	Bind struct {
		Client Client
		Link   string     // the client's, as the answering node sees it, or NoLink; empty: where Addr is
		Addr   netip.Addr // zero: the client names none and gets the one it has, or a free one (V4-124)
		Bits   uint8      // of Addr, if that is a prefix; with :: the length that the client would like
		Mode   Mode
		// AskedLease is option 51; 0 if absent.
		AskedLease lease.Seconds
	}

	// Extend raises the booking of a renewal that was already answered within it. Nobody waits for it.
	Extend struct {
		Addr       netip.Addr
		Bits       uint8 // as in lease.Lease, here and below
		Key        lease.Key
		AskedLease lease.Seconds
		Classes    []string
		RelayInfo  string
		HType      uint8 // this and the next two: as in Client
		CHAddr     string
		XID        uint32
	}

	// Release marks a lease as given back by its holder (RFC 2131 §4.3.4). It lowers no booking.
	Release struct {
		Addr   netip.Addr
		Bits   uint8
		Key    lease.Key
		HType  uint8 // this and the next: as in Client
		CHAddr string
		// XID is the transaction of the client's message. Heard is about when that arrived, earlier if it has
		// waited, and Knew the lease's Last as the node knew it. All are 0 where not all nodes can read them.
		XID         uint32
		Heard, Knew lease.Instant
	}

	// Decline takes an address out of service because its holder found it in use (RFC 2131 §4.3.3).
	Decline struct {
		Addr netip.Addr
		Key  lease.Key
		// Held says that the answering node has Addr on offer to Key; otherwise Key must hold the lease.
		Held        bool
		HType       uint8 // this and the next: as in Client
		CHAddr      string
		Heard, Knew lease.Instant // as in Release
	}

	// Conflict takes an address out of service that nobody holds and that is on offer to nobody through the
	// log, because a node that was about to offer it has heard somebody use it (RFC 2131 §2.2). It is what
	// Decline is, on the word of a probe.
	Conflict struct {
		Addr   netip.Addr
		CHAddr string // hardware address of who answered, raw octets; empty if not known
	}

	// Tick moves the clock and nothing else.
	Tick struct{}

	// SetConfig replaces the configuration if its revision is Expected. Source is the text as the
	// administrator wrote it; Wall is wall time for people, seconds since 1970.
	SetConfig struct {
		Expected uint64
		Config   *config.Config
		Source   string
		Author   string
		Comment  string
		Wall     int64
	}

	// DeleteLease forgets a lease on an operator's word: without Force only when its address is reusable
	// anyway; with Force at once ("the device is off"), the one way in which a booking is lowered.
	DeleteLease struct {
		Addr   netip.Addr
		Bits   uint8
		Force  bool
		Author string
		// Client is whose lease the operator saw; empty: whoever has it. Another's is left alone.
		Client lease.Key
	}

	// ReleaseLease is Release on an operator's word.
	ReleaseLease struct {
		Addr   netip.Addr
		Bits   uint8
		Author string
		// Client is as in DeleteLease.
		Client lease.Key
	}

	// TakeLease takes in a lease that another server granted, on an operator's word: Addr stays its holder's
	// for what Left says, and rests after that as long as any. Proposing it again is harmless.
	TakeLease struct {
		Client Client // the key may be empty for a declined address
		Addr   netip.Addr
		Bits   uint8
		// Left is what is left of the lease, 0 of one that has ended and is only remembered. Told is the lease
		// time that its client was told, Age how long ago that was.
		Left, Told, Age lease.Seconds
		Declined        bool // found in use by somebody: out of service for Left
		Author          string
	}

	// ClearDeclined ends the quarantine of one address, or of all if Addr is zero. No booking is lowered.
	ClearDeclined struct {
		Addr   netip.Addr
		Author string
	}

	// AdvanceTime moves cluster time forward on an operator's word: all devices were off for so long.
	AdvanceTime struct {
		By     lease.Seconds
		Author string
	}

	// EndRecovery opens all pools of a restored cluster. The leases from the backup stay with their clients.
	EndRecovery struct {
		Author string
		// Probe has addresses that this cluster does not know of probed before somebody new gets them, for as long
		// as clients may use them (level 3).
		Probe bool
	}

	// SetBuckets says which node owns which clients and free addresses, if Epoch is one above the present.
	SetBuckets struct {
		Epoch  uint64
		Owners [lease.Buckets]NodeID
	}

	// Found is the first command of a cluster: who it is, and the authority that vouches for its nodes.
	Found struct {
		ClusterID string
		CACert    []byte // DER
		CAKey     []byte // PKCS #8 DER; kept as secret as the data folder
		Node      Node
	}

	// PutNode adds a member or changes what is known of it.
	PutNode struct{ Node Node }

	// RemoveNode ends a membership. The ID never comes back.
	RemoveNode struct{ ID NodeID }

	// ReplaceNode ends the membership Old and begins another for the same host, whose record is Node: the host
	// has lost what made it Old. It is refused if that happened to the node's name less than ReplaceWait ago.
	ReplaceNode struct {
		Old  NodeID
		Node Node
	}

	// DrainNode says whether a node is to be left without clients.
	DrainNode struct {
		ID      NodeID
		Drained bool
	}

	// AddToken admits one new node that shows the secret whose SHA-256 is Hash, until Expires.
	AddToken struct {
		Hash    [32]byte
		Expires lease.Instant
	}

	// UseToken spends a token for a node. It is refused if the token is unknown, spent or too old.
	UseToken struct {
		Hash [32]byte
		Node Node
	}

	// PutAccount makes an account of the admin API what Account says if its version is Expected, 0 for a new
	// one.
	PutAccount struct {
		Expected uint64
		Account  access.Account
	}

	// DeleteAccount forgets an account and its tokens.
	DeleteAccount struct{ Name string }

	// AddAPIToken lets who shows a secret call as an account. Token.Created is when it is applied.
	AddAPIToken struct{ Token access.Token }

	// RevokeAPIToken forgets a token of the admin API; it is the end of a login, too.
	RevokeAPIToken struct{ Hash [32]byte }

	// LeadZones begins a new term in which Node, which leads, writes names into the zones of DNS servers. The
	// Result has its number as its Revision. This and what follows needs feature level 3.
	LeadZones struct{ Node NodeID }

	// NoteRecords notes what stands in the zones of DNS servers, and what is wrong with these; NoteRecordsMax
	// records at most. It is refused if another term than Term has begun. Proposing it again is harmless.
	NoteRecords struct {
		Term     uint64
		Records  []zone.Record
		Troubles []zone.Trouble // those that changed; one without a cause is over
	}

	// PutZoneKey adds a key for DNS servers, or sets it in the place of the one of its name.
	PutZoneKey struct{ Key zone.Key }

	// DeleteZoneKey forgets a key for DNS servers.
	DeleteZoneKey struct{ Name string }

	// RetryNames forgets why DNS servers refused a name, or all names if Name is empty: they are tried again.
	RetryNames struct{ Name string }

	// Audited is a command on the word of a caller of the admin API. What came of it is recorded as it is
	// applied, so that no change can be without its record.
	Audited struct {
		Origin  access.Origin
		Command Command
	}

	// SetLevel raises the feature level.
	SetLevel struct{ Level uint32 }

	// Checkpoint carries the leader's Digest after Index, for all to compare with their own.
	Checkpoint struct {
		Index  uint64
		Digest [32]byte
		Wall   int64 // the leader's wall time in seconds since 1970, for a restore (level 4); 0 if unknown
	}
)

func (Offer) command()          {}
func (Bind) command()           {}
func (Extend) command()         {}
func (Release) command()        {}
func (Decline) command()        {}
func (Conflict) command()       {}
func (Joint) command()          {}
func (Tick) command()           {}
func (SetConfig) command()      {}
func (DeleteLease) command()    {}
func (ReleaseLease) command()   {}
func (TakeLease) command()      {}
func (ClearDeclined) command()  {}
func (AdvanceTime) command()    {}
func (EndRecovery) command()    {}
func (SetBuckets) command()     {}
func (Found) command()          {}
func (PutNode) command()        {}
func (RemoveNode) command()     {}
func (ReplaceNode) command()    {}
func (DrainNode) command()      {}
func (AddToken) command()       {}
func (UseToken) command()       {}
func (PutAccount) command()     {}
func (DeleteAccount) command()  {}
func (AddAPIToken) command()    {}
func (RevokeAPIToken) command() {}
func (LeadZones) command()      {}
func (NoteRecords) command()    {}
func (PutZoneKey) command()     {}
func (DeleteZoneKey) command()  {}
func (RetryNames) command()     {}
func (Audited) command()        {}

func (SetLevel) command()   {}
func (Checkpoint) command() {}

// Node is a member of the cluster as all members know it.
type Node struct {
	ID   NodeID
	Name string
	// PeerAddr is where its peer port is reached, AdminAddr its admin port; host:port. AdminAddr may be empty.
	PeerAddr  string
	AdminAddr string
	// Addresses are its own IPv4 addresses on served links: server identifiers that count as ours.
	Addresses []netip.Addr
	// Level is the highest feature level it can read.
	Level uint32
	// Version is the software it runs, for people.
	Version string
	Drained bool
	Removed bool // kept for ever, so that its certificate stays refused and its identifiers stay ours
	// Was is the membership that this one has replaced, and Replaced when; empty and 0 for all others. Only
	// ReplaceNode sets them.
	Was      NodeID
	Replaced lease.Instant
}

// Result is what came of one command. The zero Refusal means that it was carried out.
type Result struct {
	Refusal Refusal
	// Known says that the client had a lease on the link before, living or past (RFC 2131 §4.3.2).
	Known bool
	// Authoritative says of a refusal whether the link it was judged on is ours to deny on (V4-142 …).
	Authoritative bool
	// Told is the lease time to put into the ACK; never more than Lease.Booked allows at the entry's clock.
	Told lease.Seconds
	// Lease is the lease as it stands after Offer, Bind and the operators' lease commands.
	Lease lease.Lease
	// Cleared are the leases whose quarantine a ClearDeclined of all addresses has ended. They are known where
	// it was applied, and do not travel to other nodes.
	Cleared []lease.Lease
	// Left are the leases that a Bind has marked as released because their client is bound elsewhere now. They
	// are known where it was applied, like Cleared.
	Left []lease.Lease
	// Here says that this node has applied the command: its copy of the state shows what it has done. Of what
	// the leader has said to this node that is not known.
	Here bool
	// Parts are the results of the commands in a Joint.
	Parts []Result
	// Reserved is what came of each change of a ChangeReservations.
	Reserved []ReservationResult
	// Revision is the revision of the configuration after the command; after LeadZones the new term.
	Revision uint64
	// Detail is for people: why a command was refused. It never decides anything.
	Detail string
}

// Refusal is why a command was not carried out. It is a value, not an error: the log has spoken.
type Refusal uint8

// The refusals. The numbers travel between nodes and are never reused.
const (
	Granted        Refusal = 0
	InUse          Refusal = 1  // the address is booked for, or offered to, another client
	Reserved       Refusal = 2  // it is promised to another client
	NotOnLink      Refusal = 3  // it is not an address of the client's link
	NoSuchLink     Refusal = 4  // no subnet is configured for the client's link
	NotInPool      Refusal = 5  // on the link, but in no pool that is open to the client
	UnknownClient  Refusal = 6  // INIT-REBOOT or REBINDING of a client that has no lease here
	NotYours       Refusal = 7  // the client's address on this link is another one
	Exhausted      Refusal = 8  // no address of the link is free for the client
	OutOfService   Refusal = 9  // declined, in quarantine
	NotHolder      Refusal = 10 // release, decline or extend from one who does not hold the address
	TooMany        Refusal = 11 // the client holds as many addresses of the link as one client may
	RateLimited    Refusal = 12 // more declines of a client or pool, or conflicts, than are believed
	HolderWaits    Refusal = 13 // the last holder, before R, is refused for now: silence, never NAK (P13)
	Moved          Refusal = 14 // the client's reservation on this link is another address, and that one is free
	WrongRevision  Refusal = 15 // the configuration changed meanwhile
	InvalidConfig  Refusal = 16
	NoSuchLease    Refusal = 17
	StillBooked    Refusal = 18 // deletion without force of a lease that is still booked
	NoSuchNode     Refusal = 19
	BadToken       Refusal = 20
	WrongEpoch     Refusal = 21
	WrongLevel     Refusal = 22
	AlreadyFounded Refusal = 23
	Internal       Refusal = 24 // a command that cannot be: counted, alarmed, and without effect
	Unfounded      Refusal = 25 // the first command of a log must be Found
	TooSoon        Refusal = 26 // the node was replaced a short while ago
	Filtered       Refusal = 27 // the client is in a class that is not served
	OverLimit      Refusal = 28 // as many addresses as are allowed to the client's circuit or class are held
	BadAccount     Refusal = 29 // an account of the admin API cannot be so, or was changed meanwhile
	BadKey         Refusal = 30 // a key for DNS servers cannot be so
	BadReservation Refusal = 31 // a reservation cannot be so, or was changed meanwhile
	NoSuchReceiver Refusal = 32 // the configuration has no such receiver of events
)

// refusals has the word of each Refusal. It never changes.
var refusals = [...]string{
	Granted:        "granted",
	InUse:          "in_use",
	Reserved:       "reserved",
	NotOnLink:      "not_on_link",
	NoSuchLink:     "no_such_link",
	NotInPool:      "not_in_pool",
	UnknownClient:  "unknown_client",
	NotYours:       "not_yours",
	Exhausted:      "exhausted",
	OutOfService:   "out_of_service",
	NotHolder:      "not_holder",
	TooMany:        "too_many",
	RateLimited:    "rate_limited",
	HolderWaits:    "holder_waits",
	Moved:          "moved",
	WrongRevision:  "wrong_revision",
	InvalidConfig:  "invalid_config",
	NoSuchLease:    "no_such_lease",
	StillBooked:    "still_booked",
	NoSuchNode:     "no_such_node",
	BadToken:       "bad_token",
	WrongEpoch:     "wrong_epoch",
	WrongLevel:     "wrong_level",
	AlreadyFounded: "already_founded",
	Internal:       "internal",
	Unfounded:      "unfounded",
	TooSoon:        "too_soon",
	Filtered:       "filtered",
	OverLimit:      "over_limit",
	BadAccount:     "bad_account",
	BadKey:         "bad_key",
	BadReservation: "bad_reservation",
	NoSuchReceiver: "no_such_receiver",
}

// String returns the word of r.
func (r Refusal) String() string {
	if int(r) < len(refusals) {
		return refusals[r]
	}
	return "unknown"
}

// Refusals returns all refusals in the order of their numbers.
func Refusals() []Refusal {
	out := make([]Refusal, len(refusals))
	for i := range out {
		out[i] = Refusal(i)
	}
	return out
}

// The errors of proposing a command, by what the caller may believe. A DHCP caller stays silent in the
// first three: the client retransmits, and Apply knows the command again.
var (
	// ErrNoLeader means that the command was not proposed; nothing happened.
	ErrNoLeader = errors.New("no leader: the cluster has no quorum, or is electing")
	// ErrOverloaded means that the command was not proposed; a queue is full.
	ErrOverloaded = errors.New("overloaded: the queue of proposals is full")
	// ErrUnknown means that the command may be committed, now, later or never.
	ErrUnknown = errors.New("outcome unknown: the command may or may not have been committed")
	// ErrRefused is wrapped by a clear no to something that is more than one command, as is ending a
	// membership; the text around it names the reason and the remedy. Nothing happened.
	ErrRefused = errors.New("refused")
)

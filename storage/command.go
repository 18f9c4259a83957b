package storage

import (
	"net/netip"

	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/zone"
)

// Entry is one Raft log entry: commands that were proposed together, and the leader's clock at that time. A
// batch has the same effect as its commands applied one by one.
type Entry struct {
	At       lease.Instant
	Commands []Command
}

// Command is a change to State. The set of commands is closed: logcodec knows every kind, and a kind is
// written only if the feature level guarantees that every member can read it.
type Command interface{ command() }

// Bare returns the command inside an Audited command, and any other command unchanged.
func Bare(c Command) Command {
	if a, ok := c.(Audited); ok {
		return a.Command
	}
	return c
}

// NodeID is the UUID of a node. It is generated when the node's data folder is created.
type NodeID string

// Client describes the client that a command is for.
type Client struct {
	Key       lease.Key
	HType     uint8
	CHAddr    string // raw octets
	Hostname  string
	Classes   []string // the classes whose tests it passed, in configuration order
	RelayInfo string   // option 82 as received, raw octets; empty if not relayed
	Firmware  bool     // the client identifies itself as network boot firmware
	// XID is the transaction ID if the client can be told to renew (RFC 6704 §3.1.1), otherwise 0.
	XID uint32
	// Varies is set if the client sends its identifier, Key, in only some messages: in a DISCOVER but not in the
	// following REQUEST, or the other way round.
	Varies   bool
	Unnamed  bool // the client wants no name in the DNS (RFC 4702 §2.1)
	Succeeds bool // an IA that may replace the earlier IAs of its network card (level 4)
	// Clone is set if another card that has the client's Key has answered a ping. The leases of other cards are
	// then not the client's (level 11).
	Clone bool
	// OfferInUse is set if a device has answered a probe of the address that the log has offered to the client,
	// or holds for its move. The client is then not bound to that address (level 11).
	OfferInUse bool
}

// NoLink in a Bind stands for a link that is not in the configuration. No link can have this name.
const NoLink = "?"

// Mode is the state in which a client sent its REQUEST (RFC 2131 §4.3.2).
type Mode uint8

// The modes. The numbers are stored in the log and are never reused.
const (
	Selecting  Mode = 1
	InitReboot Mode = 2
	Renewing   Mode = 3
	Rebinding  Mode = 4
	BOOTP      Mode = 5 // a BOOTREQUEST instead of a REQUEST (RFC 951); Addr is only a preference
	Rapid      Mode = 6 // a DISCOVER instead of a REQUEST (RFC 4039); Addr is only a preference
)

type (
	// Offer holds an address for a client for OfferHold, because the answering node had no free address in its
	// own buckets. If Wish is taken, Apply continues with the next rule of RFC 2131 §4.3.1.
	Offer struct {
		Client Client
		Link   string     // config.Link.Name
		Wish   netip.Addr // the answering node's choice; zero: Apply chooses
		Asked  netip.Addr // option 50, zero if absent
		// Bits is the prefix length of Wish and Asked. If Asked is ::, it is the length that the client prefers for
		// any prefix. It is 0 for addresses, and if the client has no preference.
		Bits uint8
	}

	// Bind books Addr for a client. It is a compare-and-set on the address: it succeeds if the address is free
	// for the client or already belongs to the client. Proposing it again is harmless.
	Bind struct {
		Client Client
		Link   string     // the client's link as the answering node sees it, or NoLink; empty: that of Addr
		Addr   netip.Addr // zero: the client requests none and gets its current or a free address (V4-124)
		Bits   uint8      // prefix length of Addr; if Addr is ::, the length that the client prefers
		Mode   Mode
		// AskedLease is option 51; 0 if absent.
		AskedLease lease.Seconds
		// VendorClass is as in lease.Lease. A renewal without one keeps the stored value (level 11).
		VendorClass string
	}

	// Extend raises the booking after a renewal was answered within the booking. No reply waits for it.
	Extend struct {
		Addr       netip.Addr
		Bits       uint8 // as in lease.Lease, here and in the commands below
		Key        lease.Key
		AskedLease lease.Seconds
		Classes    []string
		RelayInfo  string
		HType      uint8 // HType, CHAddr and XID are as in Client
		CHAddr     string
		XID        uint32
		OnlyEvent  bool          // the lease does not change; see View.NeedsEvent (level 7)
		Booted     lease.Instant // if not 0, nothing is booked: Key claims its DNS name as of this time (level 9)
		// VendorClass is as in Bind.
		VendorClass string
	}

	// Release marks a lease as released by its holder (RFC 2131 §4.3.4). It lowers no booking.
	Release struct {
		Addr   netip.Addr
		Bits   uint8
		Key    lease.Key
		HType  uint8 // HType and CHAddr are as in Client
		CHAddr string
		// XID is the message's transaction ID. Heard is its approximate arrival time, earlier if it was queued.
		// Knew is the lease's Last as the node knew it. All are 0 unless all nodes can read them.
		XID         uint32
		Heard, Knew lease.Instant
	}

	// Decline takes an address out of service because its holder found it in use (RFC 2131 §4.3.3).
	Decline struct {
		Addr netip.Addr
		Key  lease.Key
		// Held is set if the answering node has offered Addr to Key. Otherwise Key must hold the lease.
		Held        bool
		HType       uint8 // HType and CHAddr are as in Client
		CHAddr      string
		Heard, Knew lease.Instant // as in Release
		// ByOperator is set if an operator takes the address from every card that has had it (level 11).
		ByOperator bool
	}

	// Conflict takes an address out of service because a node that was about to offer it found it in use
	// (RFC 2131 §2.2). The address must be neither held nor offered through the log. Conflict is the equivalent
	// of Decline for a probe.
	Conflict struct {
		Addr   netip.Addr
		CHAddr string // hardware address of the device that answered, raw octets; empty if unknown
	}

	// Tick only advances the clock.
	Tick struct{}

	// SetConfig replaces the configuration if the current revision is Expected. Source is the main text as the
	// administrator wrote it. Wall is the wall time for display, in seconds since 1970.
	SetConfig struct {
		Expected uint64
		Config   *config.Config
		Source   string
		Author   string
		Comment  string
		Wall     int64

		// Parts has the new texts of named parts. A part that Config lacks is deleted. With KeepsMain, the main
		// text stays as it is, and Source is empty (level 12).
		Parts     []PartText
		KeepsMain bool

		Ahead *CompiledAhead // nil unless Compiled has set it; never encoded
	}

	// DeleteLease deletes a lease at an operator's request. Without Force, the address must be reusable. Force
	// ("the device is off") deletes the lease at once, and is the only way to lower a booking.
	DeleteLease struct {
		Addr   netip.Addr
		Bits   uint8
		Force  bool
		Author string
		Client lease.Key // the holder that the operator saw; another client's lease is kept. Empty: any holder
		Seen   Stage     // unless it is zero, a lease that is at another stage is kept (level 5)
	}

	// ReleaseLease is Release at an operator's request.
	ReleaseLease struct {
		Addr   netip.Addr
		Bits   uint8
		Author string
		// Client is as in DeleteLease.
		Client lease.Key
	}

	// TakeLease imports a lease from another server at an operator's request. Addr stays with its holder for
	// Left, followed by the usual grace period. Proposing it again is harmless.
	TakeLease struct {
		Client Client // the key may be empty for a declined address
		Addr   netip.Addr
		Bits   uint8
		// Left is the remaining time of the lease, or 0 for an expired lease that is only remembered. AckedTime is
		// the lease time that the client was given, and Age the time since then.
		Left, AckedTime, Age lease.Seconds
		Declined             bool // found in use: out of service for Left
		Author               string
	}

	// ClearDeclined ends the quarantine of one address, or of all if Addr is zero. No booking is lowered.
	ClearDeclined struct {
		Addr   netip.Addr
		Author string
	}

	// AdvanceTime advances cluster time because an operator states that all devices were off for By.
	AdvanceTime struct {
		By     lease.Seconds
		Author string
	}

	// EndRecovery opens all pools of a restored cluster. The leases from the backup stay with their clients.
	EndRecovery struct {
		Author string
		// Probe makes nodes probe addresses that this cluster does not know about before a new client gets them,
		// for as long as clients may still use them (level 3).
		Probe bool
		// TookOver is 0 if an operator ends the recovery. Otherwise all members that were absent at the take-over
		// of this term are back, and only a recovery that has no other cause ends (level 7).
		TookOver uint64
	}

	// SetBuckets assigns clients and free addresses to nodes, if Epoch is the current epoch plus one.
	SetBuckets struct {
		Epoch  uint64
		Owners [lease.Buckets]NodeID
	}

	// Found is the first command of a cluster. It sets the cluster's ID and certificate authority.
	Found struct {
		ClusterID string
		CACert    []byte // DER
		CAKey     []byte // PKCS #8 DER; kept as secret as the data folder
		Node      Node
	}

	// PutNode adds a member or updates its record.
	PutNode struct{ Node Node }

	// RemoveNode removes a member. Its ID can never be used again.
	RemoveNode struct {
		ID NodeID
		// Sought adds the member to View.OldMembers, because it may have taken over on its own side (level 6).
		Sought bool
	}

	// ReplaceNode removes member Old and adds Node for the same host, which has lost its identity as Old. It is
	// refused if a node of that name was replaced less than ReplaceWait ago.
	ReplaceNode struct {
		Old  NodeID
		Node Node
		// Outdone says that Old has lost no data by its own fault, but at a take-over. ReplaceWait does not apply.
		Outdone bool
	}

	// DrainNode sets whether a node is drained, that is, left without clients.
	DrainNode struct {
		ID      NodeID
		Drained bool
		Cause   DrainCause // of the drain that begins or ends (level 7)
	}

	// AddToken adds a join token, which until Expires admits one node whose secret has the SHA-256 Hash.
	AddToken struct {
		Hash    [32]byte
		Expires lease.Instant
		Makers  []string // as in Token (level 11)
	}

	// UseToken spends a token for a node. It is refused if the token is unknown, spent or expired.
	UseToken struct {
		Hash [32]byte
		Node Node
	}

	// PutAccount stores an account of the admin API if the account's current version is Expected, which is 0 for
	// a new account.
	PutAccount struct {
		Expected uint64
		Account  access.Account
	}

	// DeleteAccount deletes an account and its tokens.
	DeleteAccount struct{ Name string }

	// AddAPIToken adds an API token for an account. Token.Created is set when the command is applied.
	AddAPIToken struct{ Token access.Token }

	// RevokeAPIToken deletes an API token. It also ends a login or a join token.
	RevokeAPIToken struct{ Hash [32]byte }

	// LeadZones begins a new term in which Node, the leader, writes names into the zones of DNS servers.
	// Result.Revision is the number of the term. This and the next four commands need feature level 3.
	LeadZones struct{ Node NodeID }

	// NoteRecords stores up to NoteRecordsMax records that are in the zones of DNS servers, and the zones'
	// problems. It is refused if a term other than Term has begun. Proposing it again is harmless.
	NoteRecords struct {
		Term     uint64
		Records  []zone.Record
		Troubles []zone.Trouble // the problems that changed; one without a cause is resolved
	}

	// PutZoneKey adds a key for DNS servers, or replaces the key with the same name.
	PutZoneKey struct{ Key zone.Key }

	// DeleteZoneKey deletes a key for DNS servers.
	DeleteZoneKey struct{ Name string }

	// RetryNames clears the DNS servers' refusal of Name, or of all names if it is empty, for a retry.
	RetryNames struct{ Name string }

	// Audited wraps a command from a caller of the admin API. Its outcome is recorded when it is applied, so
	// that every change has an audit record.
	Audited struct {
		Origin  access.Origin
		Command Command
		Diff    access.Stored // the old and new values, as the proposer has derived them (level 10)
	}

	// Conclude changes nothing. In an Audited with the origin of an earlier Tick, it records the end of that
	// operation (level 5).
	Conclude struct{ Failed bool }

	// SetLevel raises the feature level.
	SetLevel struct{ Level uint32 }

	// Checkpoint carries the leader's Digest after Index, which every node compares with its own.
	// If Index is 0, it carries only Wall.
	Checkpoint struct {
		Index  uint64
		Digest [32]byte
		Wall   int64 // the leader's wall time in seconds since 1970 (level 4); 0 if unknown
	}
)

func (Offer) command()          {}
func (Bind) command()           {}
func (Extend) command()         {}
func (Release) command()        {}
func (Decline) command()        {}
func (Conflict) command()       {}
func (Batch) command()          {}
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

func (Conclude) command()   {}
func (SetLevel) command()   {}
func (Checkpoint) command() {}

// Result is the outcome of one command. The zero Refusal means that the command was carried out.
type Result struct {
	Refusal Refusal
	// Known is set if the client already had a current or past lease on the link (RFC 2131 §4.3.2).
	Known bool
	// Authoritative is set in a refusal if the cluster is authoritative for the link (V4-142 …).
	Authoritative bool
	// AckedTime is the lease time to put into the ACK; never more than Lease.Booked allows at the entry's clock.
	AckedTime lease.Seconds
	// Lease is the resulting lease after Offer, Bind and the operators' lease commands.
	Lease lease.Lease
	// Cleared are the leases whose quarantine was ended by a ClearDeclined of all addresses. The field is set
	// only on the node that applied the command, and is not sent to other nodes.
	Cleared []lease.Lease
	// Left are the leases that a Bind marked as released because their client is now bound elsewhere. Like
	// Cleared, the field is not sent to other nodes.
	Left []lease.Lease
	// Here is set if this node has applied the command, so that its copy of the state shows the effect. That is
	// not guaranteed for a result that was received from the leader.
	Here bool
	// Parts are the results of the commands in a Batch.
	Parts []Result
	// Reserved holds the outcome of each change in a ChangeReservations.
	Reserved []ReservationResult
	// Revision is the revision of the configuration after the command; after LeadZones the new term.
	Revision uint64
	// Detail is a readable reason for a refusal. No decision depends on it.
	Detail string
	// Repeated is set if the command only repeats an earlier grant, release or decline, and so is no event. It
	// stays on this node.
	Repeated bool
	// Imported is set if a TakeLease has stored or extended a running lease, and so is an event. It stays on
	// this node.
	Imported bool
	// Returned is set if a Bind or an Extend has booked a lease again whose booking had ended. Its tenure may go
	// on, but readers of events have seen it expire. The field stays on this node.
	Returned bool
}

// Refusal is the reason why a command was not carried out. It is a committed result, not an error.
type Refusal uint8

// The refusals. The numbers are sent between nodes and are never reused.
const (
	Granted        Refusal = 0
	InUse          Refusal = 1  // the address is booked for, or offered to, another client
	Reserved       Refusal = 2  // the address is reserved for another client
	NotOnLink      Refusal = 3  // the address is not on the client's link
	NoSuchLink     Refusal = 4  // no subnet is configured for the client's link
	NotInPool      Refusal = 5  // on the link, but in no pool that is open to the client
	UnknownClient  Refusal = 6  // INIT-REBOOT or REBINDING of a client that has no lease here
	NotYours       Refusal = 7  // the client has a different address on this link
	Exhausted      Refusal = 8  // no address of the link is free for the client
	OutOfService   Refusal = 9  // declined, in quarantine
	NotHolder      Refusal = 10 // release, decline or extend by a client that does not hold the address
	TooMany        Refusal = 11 // the client holds as many addresses of the link as one client may
	RateLimited    Refusal = 12 // too many declines of a client or pool, or too many conflicts
	HolderWaits    Refusal = 13 // the last holder is refused before R: no answer, never a NAK (P13)
	Moved          Refusal = 14 // another address on this link is reserved for the client and is free
	WrongRevision  Refusal = 15 // the configuration changed meanwhile
	InvalidConfig  Refusal = 16
	NoSuchLease    Refusal = 17
	StillBooked    Refusal = 18 // deletion without force of a lease that is still booked
	NoSuchNode     Refusal = 19
	BadToken       Refusal = 20
	WrongEpoch     Refusal = 21
	WrongLevel     Refusal = 22
	AlreadyFounded Refusal = 23
	Internal       Refusal = 24 // an invalid command: it is counted, raises an alarm and has no effect
	Unfounded      Refusal = 25 // the first command of a log must be Found
	TooSoon        Refusal = 26 // the node was replaced recently
	Filtered       Refusal = 27 // the client is in a class that is not served
	OverLimit      Refusal = 28 // the client's circuit or class has reached its limit of addresses
	BadAccount     Refusal = 29 // an account of the admin API is invalid, or was changed meanwhile
	BadKey         Refusal = 30 // a key for DNS servers is invalid
	BadReservation Refusal = 31 // a reservation is invalid, or was changed meanwhile
	NoSuchReceiver Refusal = 32 // the configuration has no such event receiver
)

// refusals holds the keyword of each Refusal. The keywords never change.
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

// String returns the keyword of r.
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

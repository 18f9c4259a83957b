// Package feature is the table of feature levels: each constant names a feature, and its value is the first
// level at which every member supports that feature (design/cluster.md#feature-levels). The value of a
// released feature never changes, because old logs must replay unchanged.
//
// This package is pure.
package feature

// Latest is the highest level that this release supports.
const Latest = 12

// First is the level of everything in release 0.1.0.
const First = 1

// Level 2.
const (
	// ReservedFirst exempts a reserved address from the limit of addresses per client. During a recovery, no
	// client gets a reserved address that another client still holds according to the backup.
	ReservedFirst = 2
	// Takeovers add nothing to the counts of the previous holder of an address.
	Takeovers = 2
)

// Level 3.
const (
	IPv6      = 3 // subnets, keys and leases of DHCPv6
	Names     = 3 // names in the DNS; a lease keeps its name when its client sends none
	Zones     = 3 // names in the zones of DNS servers
	Records   = 3 // reservations outside the configuration
	Receivers = 3 // event receivers

	// LargeConfigs are texts of more than 4 MiB and more than 1024 classes. Large configurations are compressed
	// in the log, and the history keeps at most 64 MiB of text.
	LargeConfigs = 3
	ByClass      = 3 // settings by class; the values of a template take precedence over the template
	Notes        = 3 // the keys name, note and kea-id
	Interfaces   = 3 // subnets that are chosen by the interface of a node
	OptionValues = 3 // t1 and t2 as durations, sub-option 0, and mobile-ip-home-agent without an address
	Defaults     = 3 // the present default of add-default-to-121

	VaryingIDs     = 3 // a client may omit its identifier in some messages
	Arrivals       = 3 // a release or decline states when it arrived
	Declines       = 3 // a client is not offered an address that it has declined; clients confirm a conflict
	ExpiredImports = 3 // a lease that had already expired when it was imported does not block its address
	RecoveryProbes = 3 // unknown addresses are probed after a recovery, for BOOTP clients too
)

// Level 4.
const (
	// Clients are denied an address that they have no use for, and an IA replaces the earlier IAs of its
	// network card.
	Clients = 4
	// Restore keeps the bookings of a backup, and gives each pool its own recovery. The state has the wall time
	// of a recent entry.
	Restore        = 4
	DeviceNames    = 4 // DNS names follow devices
	HardwareInDUID = 4 // a hardware address is read from a DUID
	Pins           = 4 // the former defaults of a configuration from a lower level are stored
	InterfaceIDs   = 4 // the key interface-ids
	SentPreference = 4 // preference in always-send6
	Chats          = 4 // the key format of an event receiver
)

// Level 5.
const (
	// FirmLeases makes a lease firm or revocable. A forced deletion waits for every member, a lease records that
	// two machines use it, and a restored cluster judges its backup when it first serves.
	FirmLeases = 5
	Rooms      = 5 // the record of a member has its room, and says whether it is a witness
	NAT        = 5 // the key server-identifier

	BootFiles = 5 // the key no-boot-file, and pkt.file and pkt.sname in expressions

	Templates  = 5 // templates as values of options, and labels as classes
	BootServer = 5 // next-server: node, and the key boot-scripts

	Authorities = 5 // the certificate authority can be replaced
	Conclusions = 5 // the audit trail records the end of an action of several steps
	OtherForms  = 5 // a reservation matches the other forms of its client identifier
	Repeats     = 5 // a revision that repeats its predecessor pushes no other revision out of the history
	UserContext = 5 // the key user-context of a reservation
	Sources     = 5 // reservations that an inventory owns
)

// Level 6.
const (
	// Provisional lets a reserved IPv6 lease get the mark of firmware although its first holder had no mark.
	Provisional = 6
	// NodeAsAddress lets a template name the node in an option that holds addresses.
	NodeAsAddress = 6
	// AllSubnets adds the key boot-all-subnets.
	AllSubnets = 6
	// NamedColumns adds the keys columns and start-paused of a source.
	NamedColumns = 6
	// Memory means that every node notes when it runs, so a time without such a note was an outage.
	Memory = 6
	// TakeOverRecovery lets a take-over begin a recovery, and keeps the search for old nodes going until an
	// operator ends it.
	TakeOverRecovery = 6
	// PinnedClients keeps two cards apart whose reservation has no address, and keeps a certain lease for the
	// identity that it was granted to. It also keeps a host apart from a guest with its own reservation.
	PinnedClients = 6
	// RecordOptions are the DHCP options of a reservation outside the configuration.
	RecordOptions = 6
	// WithoutQuorum adds the key without-quorum, and the waits of addresses whose reservation has ended under
	// it.
	WithoutQuorum = 6
)

// Level 7.
const (
	// Together lets a record apply in the subnet that contains its address, and makes the log validate the
	// configuration together with the records.
	Together = 7
	// DrainCauses stores whether a node is drained by an operator, for a stop, or for its removal.
	DrainCauses = 7
	// AddedHosts keeps the reservations that commands and programs add: a record can have the settings of a
	// host in Kea's API, and a reservation in the configuration can have the key keep.
	AddedHosts = 7
	// Recoveries lets a recovery end with its doubt, keeps the addresses of clients that renew after the pools
	// have opened, and records whether a recovering cluster has granted a lease.
	Recoveries = 7
	// ReservedCards keeps the lease of a reserved address from another card that sends the holder's identifier.
	ReservedCards = 7
	// Dates keeps the wall times of past instants, and limits the steps of the zones' serial numbers.
	Dates = 7
	// ExpiredTokens keeps the tokens of programs for some time after their expiry.
	ExpiredTokens = 7
	// ReservedMoves sends a DHCPv4 client to its reserved address also from an address that it must leave.
	ReservedMoves = 7
)

// Level 8.
const (
	// MovedCards extends ReservedCards to a holder whose reservation has moved to another address.
	MovedCards = 8
	// ReturnProbes keeps the probes when the return of the absent members ends a recovery.
	ReturnProbes = 8
	// Tenure books a client of a pool for no longer than it has stayed. A client that returns after its
	// address has become free begins a new tenure.
	Tenure = 8
	// SingleLease adds the form lease: 1h.
	SingleLease = 8
	// BootMoves denies a booting client an address that it must leave, if the client can get another address.
	BootMoves = 8
	// OldDevices adds the key identity.old-device-gone, and marks the leases that a reservation has granted.
	OldDevices = 8
)

// Level 9.
const (
	// LeftPlaces removes the mark of a reserved lease if its holder leaves the reserved place or class.
	LeftPlaces = 9
	// LengthHints lets the length hint of a router take precedence over its earlier prefixes.
	LengthHints = 9
	// NameClaims gives a DNS name to the network card that has booted last, even if it keeps its lease.
	NameClaims = 9
	// SingleEvents records one event for a lease that two commands of a Batch grant, and for the copies of a
	// message that several relay agents or nodes pass on.
	SingleEvents = 9
	// NodeAddresses6 stores the IPv6 addresses of the members, and keeps them from clients.
	NodeAddresses6 = 9
)

// Level 10.
const (
	// Ceilings bounds each grant by the table from which a recovery takes its waits. A recovery also trusts
	// no reservation whose prefix or class has changed, or whose prefix covers a subnet.
	Ceilings = 10
	// AuditDiffs keeps the old and new values of a change in its audit record.
	AuditDiffs = 10
	// SentNames allows client-fqdn in always-send6.
	SentNames = 10
)

// Level 11.
const (
	// Cards prefers and counts the leases of one client by network card, lets a clone get an address of its own,
	// and keeps a lease for the running card if another card declines it.
	Cards = 11
	// HeldMoves holds the address for which a client is sent away from an address that it must leave.
	HeldMoves = 11
	// Substitutes limits the lease time of a pool address to that of its pool, if the client has a reserved
	// address that it cannot get.
	Substitutes = 11
	// ReleasedIAs does not count the released IAs of a machine against its limit while their pool has room.
	ReleasedIAs = 11
	// RoutedNames prefers, among the network cards of one DUID, a subnet with a router for the host's DNS name.
	RoutedNames = 11
	// EdgesLast chooses a free IPv4 address that ends in .0 or .255 only if the link has no other.
	EdgesLast = 11
	// DefaultAsMax gives a client at most its default lease time if no level sets lease.max.
	DefaultAsMax = 11
	// ReplacedConfigs lets a take-over wait for the leases of the configurations of its last minute.
	ReplacedConfigs = 11
	// LaterBOOTP keeps the BOOTP leases that a restore has read after the restored moment.
	LaterBOOTP = 11
	// CautiousRestore keeps a restore from repeating numbers, and from reviving credentials and labels that may
	// have been withdrawn after the backup.
	CautiousRestore = 11
	// Makers stores which token has created a login, and which accounts have created a join token, so that the
	// login and the join token end with them.
	Makers = 11
	// LastFiles remembers the last file of each account beyond the history, also if the file changed nothing.
	LastFiles = 11
	// ImportEvents records an event for an imported lease that is running, and new or extended. It adds the
	// kind import to the events of a receiver.
	ImportEvents = 11
	// Tickets lets one of two nodes take over by itself, if an arbiter decides.
	Tickets = 11
	// GUIDs lets the GUID of an InfiniBand port stand for a hardware address in reservations and classes.
	GUIDs = 11
	// VendorClasses stores the vendor class of a client in its lease and in its events.
	VendorClasses = 11
	// SyncResults stores the result of the last run of dhcpctl sync.
	SyncResults = 11
	// VendorSubOptions lets a level inherit the sub-options of DHCPv6 option 17 that it does not set itself.
	VendorSubOptions = 11
	// SourceCounts keeps the number of a source's reservations when its URL changes.
	SourceCounts = 11
)

// Level 12.
const (
	// PrefixBlocks lets a command block a vendor prefix. Earlier releases enforce such a block, but do not keep
	// it when they apply a file.
	PrefixBlocks = 12
	// BareReservations keeps the identifiers of a card apart if its reservation gives it nothing.
	BareReservations = 12
	// LeasesFirst stores an imported lease although no subnet contains its address yet.
	LeasesFirst = 12
	// VaryingImports stores the mark of an imported lease whose client may omit its identifier.
	VaryingImports = 12
	// Withdrawals lets a restore withhold the credentials of all roles and the options that labels choose, and
	// lets a command revoke a join token.
	Withdrawals = 12
	// SiteOptions lets a site define and set the options that the server does not need in ordinary replies.
	SiteOptions = 12
	// NamedHosts keeps the search for a free address away from the servers and gateways that the configuration
	// names.
	NamedHosts = 12
	// HardyPairs lets a pair take the vote from a node with a full disk, replace its ticket every minute, and
	// ask the arbiter for a minute after the last contact. Earlier releases rely on none of that happening.
	HardyPairs = 12
	// OtherPorts keeps the InfiniBand ports of a machine apart, although they send one DUID.
	OtherPorts = 12
	// Minorities lets any running nodes take over. Earlier releases would follow such survivors with their own
	// logs.
	Minorities = 12
	// ReturnEvents reports a client as bound, not as renewed, if its booking had ended.
	ReturnEvents = 12
	// Parts adds the named parts of the configuration, each with its own history, and the accounts that may
	// write them.
	Parts = 12
	// GeneratedNames adds the key ddns.generate.
	GeneratedNames = 12
)

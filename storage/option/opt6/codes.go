// Package opt6 names the codes of the DHCPv6 options that the programs treat specially. Package option6 has
// the names and formats of all options.
//
// This package is pure.
package opt6

// The codes without a source are from RFC 9915 §21.
const (
	ClientID      = 1
	ServerID      = 2
	IANA          = 3
	IATA          = 4
	IAAddr        = 5
	ORO           = 6
	Preference    = 7
	Elapsed       = 8
	RelayMessage  = 9
	Unicast       = 12
	Status        = 13
	RapidCommit   = 14
	UserClass     = 15
	VendorClass   = 16
	VendorOptions = 17
	InterfaceID   = 18
	ReconfAccept  = 20
	DNSServers    = 23 // RFC 3646
	IAPD          = 25
	IAPrefix      = 26
	NISDomain     = 29 // RFC 3898
	NISPDomain    = 30 // RFC 3898
	SNTPServers   = 31 // RFC 4075
	RefreshTime   = 32
	Civic         = 36 // RFC 4776
	RemoteID      = 37 // RFC 4649
	SubscriberID  = 38 // RFC 4580
	FQDN          = 39 // RFC 4704
	ERO           = 43 // RFC 4994
	RelayID       = 53 // RFC 5460
	NTPServer     = 56 // RFC 5908
	BootFileURL   = 59 // RFC 5970 §3.1
	Architecture  = 61 // RFC 5970 §3.3
	ERPDomain     = 65 // RFC 6440
	RSOO          = 66 // RFC 6422
	PDExclude     = 67 // RFC 6603
	LinkLayer     = 79 // the client's hardware address, as a relay agent saw it (RFC 6939)
	SolMaxRT      = 82
	InfMaxRT      = 83
	RelayPort     = 135 // RFC 8357
)

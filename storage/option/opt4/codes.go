// Package opt4 names the codes of the DHCPv4 options that the programs treat specially. Package option has
// the names and formats of all options.
//
// This package is pure.
package opt4

// The codes without a source are from RFC 2132.
const (
	Pad               = 0
	SubnetMask        = 1
	Routers           = 3
	DNSServers        = 6
	Hostname          = 12
	BootSize          = 13
	DomainName        = 15
	RootPath          = 17
	ExtensionsPath    = 18
	Broadcast         = 28
	VendorOptions     = 43
	RequestedAddress  = 50
	LeaseTime         = 51
	Overload          = 52
	MessageType       = 53
	ServerID          = 54
	ParameterList     = 55
	Message           = 56
	MaxSize           = 57
	T1                = 58
	T2                = 59
	VendorClass       = 60
	ClientID          = 61
	TFTPServer        = 66
	BootFile          = 67
	HomeAgent         = 68
	UserClass         = 77  // RFC 3004
	RapidCommit       = 80  // RFC 4039
	FQDN              = 81  // RFC 4702
	RelayInfo         = 82  // RFC 3046
	ControllerNames   = 88  // RFC 4280 §4.1
	Authentication    = 90  // RFC 3118
	LastTransaction   = 91  // RFC 4388 §6.1
	AssociatedIP      = 92  // RFC 4388 §6.1
	Architecture      = 93  // RFC 4578 §2.1
	MachineID         = 97  // RFC 4578 §2.3
	V6OnlyPreferred   = 108 // RFC 8925
	AutoConfigure     = 116 // RFC 2563
	SubnetSelection   = 118 // RFC 3011
	SearchList        = 119 // RFC 3397 §2
	Routes            = 121 // RFC 3442
	EnterpriseClasses = 124 // RFC 3925 §3
	EnterpriseOptions = 125 // RFC 3925 §4
	ServiceDomains    = 141 // RFC 6011 §4.1
	BootstrapURIs     = 143 // RFC 8572 §8.1
	NonceCapable      = 145 // RFC 6704
	TFTPAddresses     = 150 // RFC 5859 §3
	Status            = 151 // RFC 6926 §6.2
	BaseTime          = 152 // RFC 6926 §6.2
	StateStart        = 153 // RFC 6926 §6.2
	QueryStart        = 154 // RFC 6926 §6.2
	QueryEnd          = 155 // RFC 6926 §6.2
	State             = 156 // RFC 6926 §6.2
	DataSource        = 157 // RFC 6926 §6.2
	Resolvers         = 162 // RFC 9463 §5.1
	Etherboot         = 175 // the options of iPXE
	LoaderConfig      = 209 // RFC 5071 §4
	LoaderPrefix      = 210 // RFC 5071 §5
	VPN               = 221 // RFC 6607
	MSRoutes          = 249 // Microsoft's code for Routes
	End               = 255
)

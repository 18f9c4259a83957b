package config

import (
	"net/netip"

	"port67/storage/lease"
)

// Settings holds the keys that can be set at every level: global, shared network, subnet, pool, class and
// reservation. A nil or zero field is unset and inherited from the level above.
type Settings struct {
	Lease LeaseTimes `json:"lease,omitzero"`
	// T1 and T2 are percentages of the lease time, and T1After and T2After are fixed durations. At most one
	// form of each timer is set. If a duration does not fit into a client's lease, the percentage of the
	// level above applies.
	T1      *Permille      `json:"t1,omitempty"`
	T2      *Permille      `json:"t2,omitempty"`
	T1After *lease.Seconds `json:"t1_after,omitempty"`
	T2After *lease.Seconds `json:"t2_after,omitempty"`
	// TimerSpread is the maximum shift of T1 and T2; each client has its own fixed shift (V4-078).
	TimerSpread *Permille `json:"timer_spread,omitempty"`
	// KeepExpiry gives a client that has a lease and requests no lease time the remaining time of that lease
	// (V4-071).
	KeepExpiry    *bool      `json:"keep_expiry,omitempty"`
	Authoritative *bool      `json:"authoritative,omitempty"`
	EchoClientID  *bool      `json:"echo_client_id,omitempty"`
	NextServer    netip.Addr `json:"next_server,omitzero"`
	NextNode      bool       `json:"next_node,omitempty"` // the next server is the node that answers
	ServerName    string     `json:"server_name,omitempty"`
	BootFile      string     `json:"boot_file,omitempty"`
	NoBootFile    bool       `json:"no_boot_file,omitempty"` // cancels the BootFile of an outer level
	Options       []Option   `json:"options,omitempty"`
	// Guarded holds options for certain classes, sorted by code. The first value that matches a client
	// applies, and takes precedence over Options.
	Guarded    []GuardedOption `json:"guarded_options,omitempty"`
	AlwaysSend []uint8         `json:"always_send,omitempty"`
	NeverSend  []uint8         `json:"never_send,omitempty"`
	// The same four fields for DHCPv6, which has its own option codes.
	Options6    []Option6        `json:"options6,omitempty"`
	Guarded6    []GuardedOption6 `json:"guarded_options6,omitempty"`
	AlwaysSend6 []uint16         `json:"always_send6,omitempty"`
	NeverSend6  []uint16         `json:"never_send6,omitempty"`
	// Preference is the server preference that DHCPv6 clients receive (RFC 9915 §18.3.9).
	Preference *uint8 `json:"preference,omitempty"`
	// Unicast is the policy for messages that clients send to a node's own address.
	Unicast Unicast `json:"unicast,omitempty"`
	DDNS    DDNS    `json:"ddns,omitzero"`
	// BOOTP holds the settings for BOOTP clients.
	BOOTP BOOTPSettings `json:"bootp,omitzero"`
	// AlwaysBroadcast broadcasts OFFER and ACK, for clients that cannot receive unicast (W-003).
	AlwaysBroadcast *bool `json:"always_broadcast,omitempty"`
	// AdoptUnknown binds a free address to an unknown client that rebinds it (V4-163).
	AdoptUnknown *bool `json:"adopt_unknown,omitempty"`
	// NAKOffLinkRenew sends the NAK for a renewal from behind a router to the client's address (V4-151).
	NAKOffLinkRenew *bool `json:"nak_offlink_renew,omitempty"`
	// IPv6Only gives no address to clients that say they can do without one (RFC 8925 §3.3).
	IPv6Only *bool `json:"ipv6_only,omitempty"`
	// RapidCommit binds the address of a client that asks for it in its DISCOVER, without an OFFER (RFC
	// 4039).
	RapidCommit *bool `json:"rapid_commit,omitempty"`
	// MinSecs is the time that a client must have been trying before its DISCOVER is answered (V4-115).
	MinSecs *lease.Seconds `json:"min_secs,omitempty"`
	Probe   Probe          `json:"probe,omitzero"`
	// Identity defines which messages come from the same client. It applies to a whole link, so it cannot be
	// set in a pool, a class, a reservation, or a subnet of a shared network.
	Identity Identity `json:"identity,omitzero"`
	Layout
	// ByClass holds overrides for certain classes, most important first.
	ByClass []ClassSettings `json:"by_class,omitempty"`
}

// Effective holds the settings of one level after inheritance, with nothing unset. It is shared and never
// changed after Compile.
type Effective struct {
	LeaseDefault, LeaseMin, LeaseMax lease.Seconds
	// hasMax is false if no level sets lease.max. LeaseMax then equals LeaseDefault.
	hasMax bool
	// singleLease is true if LeaseMax comes from the form lease: 1h.
	singleLease bool
	// formerMax is true below feature.DefaultAsMax.
	formerMax bool
	// wholeEnterprises is true below feature.VendorSubOptions, where a level replaces all sub-options of the
	// enterprises that it lists in option 17.
	wholeEnterprises bool
	// PressureMax is the longest lease time once pool usage reaches PressureAbove; 0 if there is no such
	// limit.
	PressureAbove       Permille
	PressureMax         lease.Seconds
	T1, T2, TimerSpread Permille
	// T2IPv6 is T2 for IPv6, where the percentages T1 and T2IPv6 refer to the preferred lifetime.
	T2IPv6 Permille
	// T1After and T2After take precedence over T1 and T2 if they fit into the lease time; 0 is unset.
	T1After, T2After lease.Seconds
	KeepExpiry       bool
	Authoritative    bool
	EchoClientID     bool
	AlwaysBroadcast  bool
	AdoptUnknown     bool
	NAKOffLinkRenew  bool
	IPv6Only         bool
	RapidCommit      bool
	MinSecs          lease.Seconds
	NextServer       netip.Addr
	NextNode         bool // Fill sets NextServer
	ServerName       string
	BootFile         string
	NameDomain       string
	NamePrefix       string // of generated names
	Layout           EffectiveLayout
	Identity         EffectiveIdentity
	Probe            EffectiveProbe
	BOOTP            EffectiveBOOTP
	// Options has every configured option once, sorted by code; the innermost level wins.
	Options    []Option
	AlwaysSend [256]bool
	NeverSend  [256]bool
	// LeasePreferred and the three fields below it are for IPv6 only. Options6 is nil if no DHCPv6 option is
	// configured.
	LeasePreferred Permille
	Preference     uint8
	Unicast        Unicast
	Options6       *EffectiveOptions6
	// Skipped lists the templates that Fill could not fill in.
	Skipped []SkippedTemplate

	// guarded holds the options for certain classes, innermost level first. For each code, the first value
	// that matches a client takes precedence over Options.
	guarded   []compiledOption
	overrides *classOverrides // nil unless a level has by-class settings
	unfilled  *Effective      // the input of forClasses, if a template is for the client
}

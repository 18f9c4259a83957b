// Package config is what the administrator wants: lifetimes, options, links, pools, reservations, classes. A
// Config is a value: it is validated whole, replicated whole and never changed in place. Compile turns it
// into the form that packets are answered from.
//
// Marshal uses encoding/json, the one exception to the list of imports of a pure package: it depends on its
// input alone. What has a file of its own has its settings, defaults and checks there.
//
//	config.go keys.go               what can be said for the whole cluster; the tables of all keys of the file
//	settings.go setting.go form.go  the table of what is inherited; how a key is stored, and its value written
//	subnet.go pool.go addrrange.go  shared networks and subnets; pools; ranges of addresses
//	ipv6.go                         subnets of IPv6, and prefixes for routers
//	reservation.go identifier.go    what is promised to whom, and by what clients are known
//	record.go                       the same beside the configuration
//	compiled.go lookup.go           the form that packets are answered from, and how things are found in it
//	inherit.go                      what holds for one client: from its reservation out to the whole cluster
//	class.go byclass.go period.go   who may have a thing, and when
//	about.go keaid.go               what people call a thing, and by which number programs made for Kea know it
//	option.go options6.go           options, and those of DHCPv6
//	bootp.go relay.go               clients that speak BOOTP; relay agents
//	leasetime.go                    for how long a lease is, and when a client renews and rebinds
//	layout.go limits.go             who is one client, what a reply looks like, probes; who sends too much
//	validate.go validateoption.go   what is refused, beside the checks in the files above
//	warning.go                      what works, but hardly as it is meant
//	diff.go flatten.go              what a change means, in words
//	level.go                        what only later releases can read
//	names.go zone.go reverse.go     the names of clients in the DNS; zones of DNS servers; names of addresses
//	receiver.go                     who is told what happens
//
// This package is pure.
package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"strings"

	"port67/storage/lease"
)

// Config is the replicated configuration as the administrator wrote it, parsed but with nothing inherited.
// It goes into log and snapshots as JSON (Marshal, Unmarshal); field names there are never reused.
type Config struct {
	Settings
	Booking  Booking     `json:"booking,omitzero"`
	Renewals RenewalMode `json:"renewals,omitempty"`
	// NAKUnknownLinks denies what clients of links without a subnet say they had (V4-144).
	NAKUnknownLinks bool    `json:"nak_unknown_links,omitempty"`
	Decline         Decline `json:"decline,omitzero"`
	// KnownServers are DHCP servers of others that are meant to be there: no alarm is made of them.
	KnownServers []netip.Addr `json:"known_servers,omitempty"`
	// ServerDUIDs are the DUIDs under which clients know this service, in the place of the cluster's own: the
	// first one is told to new clients.
	ServerDUIDs       [][]byte           `json:"server_duids,omitempty"`
	LeaseQuery        LeaseQuery         `json:"leasequery,omitzero"`
	Zones             []DNSZone          `json:"ddns_zones,omitempty"`
	Receivers         []Receiver         `json:"receivers,omitempty"`
	Limits            Limits             `json:"limits,omitzero"`
	RelayTrust        RelayTrust         `json:"relay_trust,omitzero"`
	Relays            []Relay            `json:"relays,omitempty"`
	OptionDefinitions []OptionDefinition `json:"option_definitions,omitempty"`
	OptionSpaces      []OptionSpace      `json:"option_spaces,omitempty"`
	Classes           []Class            `json:"classes,omitempty"`
	// Deny are classes whose clients are not answered, as if each were set to be ignored (V4-088).
	Deny []string `json:"deny,omitempty"`
	// NakDenied has clients that are not answered told so when they reboot or rebind.
	NakDenied      bool            `json:"nak_denied,omitempty"`
	SharedNetworks []SharedNetwork `json:"shared_networks,omitempty"`
	Subnets        []Subnet        `json:"subnets,omitempty"`
	// Reservations are for clients on any link; their addresses are in any of Subnets.
	Reservations []Reservation `json:"reservations,omitempty"`
	// ReservationIdentifiers is what clients are known by, the foremost first (V4-087); none is Identifiers.
	ReservationIdentifiers []Identifier `json:"reservation_identifiers,omitempty"`
	ReservationScope
}

// LeaseTimes bounds the lease time told to a client (RFC 2131 §4.3.1). A nil field inherits.
type LeaseTimes struct {
	Default *lease.Seconds `json:"default,omitempty"`
	Min     *lease.Seconds `json:"min,omitempty"`
	Max     *lease.Seconds `json:"max,omitempty"`
	// Preferred is the share of the lease time in which new connections use an IPv6 address (RFC 4862 §5.5.4).
	Preferred *Permille `json:"preferred,omitempty"`
	// Pressure is what holds while few addresses of the client's pool are left.
	Pressure Pressure `json:"pressure,omitzero"`
}

// Pressure shortens the lease times of a pool that fills up: no more than Max is told, though not less than
// the least lease time, from that use of the pool on. A nil field inherits; without Max nothing is shortened.
type Pressure struct {
	Above *Permille      `json:"above,omitempty"`
	Max   *lease.Seconds `json:"max,omitempty"`
}

// Permille is a thousandth part: 875 is 87.5 %.
type Permille uint32

// Booking says how far beyond the lease time told to a client the log promises its address (k), and how long
// the address rests after that (grace). FactorPercent is 100 k. A zero field is unset: Compiled.Booking has
// the default in its place.
type Booking struct {
	FactorPercent uint32        `json:"factor_percent,omitempty"`
	Grace         lease.Seconds `json:"grace,omitempty"`
	GracePermille Permille      `json:"grace_permille,omitempty"` // of the span booked
	// Pause is the allowance for machines whose clocks stand still.
	Pause lease.Seconds `json:"pause,omitempty"`
}

// RenewalMode says whether a renewal inside its booking waits for the log.
type RenewalMode string

// The renewal modes. The zero RenewalMode is RenewalsLocal.
const (
	RenewalsLocal     RenewalMode = "local"
	RenewalsCommitted RenewalMode = "committed"
)

// Decline says for how long a declined address is out of service (RFC 2131 §4.3.3). Zero is unset.
type Decline struct {
	Quarantine lease.Seconds `json:"quarantine,omitempty"`
}

// Probe says whether an address that is new to its client is probed before it is offered (RFC 2131 §2.2). A
// nil field, or a zero timeout, inherits.
type Probe struct {
	ICMP          *bool  `json:"icmp,omitempty"`
	ARP           *bool  `json:"arp,omitempty"`
	TimeoutMillis uint32 `json:"timeout_millis,omitempty"`
}

// LeaseQuery says who may ask what is known of leases (RFC 4388, RFC 6926).
type LeaseQuery struct {
	// Requesters are the agents that are answered, by address; none means that nobody is.
	Requesters []netip.Prefix `json:"requesters,omitempty"`
	// TLS says what becomes of connections that ask for it.
	TLS LeaseQueryTLS `json:"tls,omitempty"`
}

// LeaseQueryTLS says whether connections of requesters may, or must, change to TLS (RFC 7724).
type LeaseQueryTLS string

// The modes. The zero LeaseQueryTLS is LeaseQueryTLSOff.
const (
	LeaseQueryTLSOff     LeaseQueryTLS = "off"
	LeaseQueryTLSAllow   LeaseQueryTLS = "allow"
	LeaseQueryTLSRequire LeaseQueryTLS = "require"
)

// Option is one DHCP option with its value as it stands on the wire.
type Option struct {
	Code uint8  `json:"code"`
	Data []byte `json:"data"`
	// Space says that Data is sub-options of this space, or by enterprise. They are inherited one by one;
	// Data without a Space is inherited as a whole (design/configuration.md#sub-options).
	Space string `json:"space,omitempty"`
}

// GuardedOption is an option for clients of some classes; Classes are as in Pool.
type GuardedOption struct {
	Option
	Classes []string `json:"classes"`
}

// OptionDefinition names an option that the registry does not know, or a sub-option. Its value is of a Type
// in the words of the registry, or the sub-options of a Space.
type OptionDefinition struct {
	Name string   `json:"name"`
	Code uint8    `json:"code"`
	Type []string `json:"type,omitempty"`
	// Fields are the names of the fields of a record; none if the fields have no names.
	Fields []string `json:"fields,omitempty"`
	// Repeat says that the record as a whole repeats.
	Repeat bool   `json:"repeat,omitempty"`
	Space  string `json:"space,omitempty"`
}

// OptionSpace is sub-options that the registry does not know (RFC 2132 §8.4, RFC 3925 §4).
type OptionSpace struct {
	Name       string             `json:"name"`
	Enterprise uint32             `json:"enterprise,omitempty"` // of option 125; 0 if of none
	End        bool               `json:"end,omitempty"`        // an End sub-option closes option 43
	Options    []OptionDefinition `json:"options,omitempty"`
}

// withDefaults returns c with the default of every key of the file itself that is not said: nothing in
// Booking, Decline, Limits and RelayTrust is unset then.
func (c *Config) withDefaults() *Config {
	out := *c
	for _, k := range topKeys {
		if k.Default == "" || k.Elements != nil {
			continue
		}
		_ = k.Read(&out, k.Default) // A test reads every default.
		if k.Said(c) {
			_ = k.Read(&out, k.Write(c)) // Over the default: a grace may have one of its two parts.
		}
	}
	return &out
}

// grace is the grace of Booking: its fixed part, its share, or both.
func grace() field[Config] {
	return field[Config]{
		Kind: "span of time, percentage, or both as in 120s + 1%", Bounds: "from 10s to 24h, and from 1% to 100%",
		Said: func(c *Config) bool { return c.Booking.Grace != 0 || c.Booking.GracePermille != 0 },
		Read: func(c *Config, text string) error { return parseGrace(text, &c.Booking) },
		Write: func(c *Config) string {
			var parts []string
			if g := c.Booking.Grace; g != 0 {
				parts = append(parts, FormatSeconds(g))
			}
			if p := c.Booking.GracePermille; p != 0 {
				parts = append(parts, p.String())
			}
			return strings.Join(parts, " + ")
		},
		wrong: func(c *Config) (problems []string) {
			if g := c.Booking.Grace; g != 0 && (g < 10 || g > 86400) {
				problems = append(problems, FormatSeconds(g)+": the fixed part must be between 10s and 24h")
			}
			if p := c.Booking.GracePermille; p != 0 && (p < 10 || p > 1000) {
				problems = append(problems, p.String()+" of the booking: between 1% and 100%; less does not cover the "+
					"error that clocks may have")
			}
			return problems
		},
	}
}

// parseGrace reads a span, a percentage of the booking, or both with a plus between them.
func parseGrace(s string, b *Booking) error {
	fixed, part, both := strings.Cut(s, "+")
	fixed, part = strings.TrimSpace(fixed), strings.TrimSpace(part)
	if !both && strings.HasSuffix(fixed, "%") {
		fixed, part = "", fixed
	}
	if fixed != "" || both {
		v, err := positive(spans).parse(fixed)
		if err != nil {
			return fmt.Errorf("%w, as in 120s + 1%%", err)
		}
		b.Grace = v
	}
	if part != "" || both {
		v, err := positive(shares).parse(part)
		if err != nil {
			return fmt.Errorf("%w, as in 120s + 1%%", err)
		}
		b.GracePermille = v
	}
	return nil
}

// Marshal returns c as it stands in log and snapshots: JSON, the same octets for the same Config.
func (c *Config) Marshal() ([]byte, error) {
	b, err := json.Marshal(c)
	if err != nil {
		return nil, fmt.Errorf("configuration: %w", err)
	}
	return b, nil
}

// Unmarshal reads what Marshal wrote. It refuses fields that it does not know, because a node that left them
// out would answer otherwise than the others. It does not validate.
func Unmarshal(b []byte) (*Config, error) {
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	c := new(Config)
	if err := d.Decode(c); err != nil {
		return nil, fmt.Errorf("configuration: %w", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("configuration: text after its end")
	}
	return c, nil
}

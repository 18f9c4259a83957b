// Package config holds the administrator's configuration: lease times, options, links, pools, reservations
// and classes. A Config is a value: it is validated and replicated as a whole, and never changed in place.
// Compile converts it into the form that is used to answer packets.
//
// Marshal uses encoding/json. That is the only exception to the allowed imports of a pure package, and is
// safe because its output depends only on its input. Each subject has one file with its settings, defaults
// and checks:
//
//	config.go keys.go               cluster-wide settings; the tables of all keys
//	part.go team.go                 named parts; what an account that is restricted to subnets may write
//	aspart.go                       a whole configuration as one part
//	likesubnet.go                   a subnet that copies another one
//	settings.go settingkeys.go      inherited settings, and the table of their keys
//	setting.go form.go              how a key is stored; the syntax of values
//	noquorum.go                     reservations that are served without a quorum
//	subnet.go pool.go addrrange.go  shared networks and subnets; pools; address ranges
//	ipv6.go                         IPv6 subnets and prefix delegation
//	reservation.go identifier.go    reservations, and the identifiers that match clients
//	identifiertext.go               the text of identifiers
//	replysize.go                    the warning about options that do not fit into a reply
//	record.go                       reservations that are stored outside the configuration
//	source.go                       inventories that own reservations
//	column.go                       the meanings of the columns of a table
//	compiled.go lookup.go           the compiled form and its look-ups
//	inherit.go audience.go          the effective settings of one client; the clients of a pool
//	ceilings.go estimates.go        the longest lease times of each address; their estimates below level 10
//	singlepool.go                   pools for one device
//	covering.go                     reserved prefixes that contain a subnet
//	class.go byclass.go period.go   restrictions by class and by time
//	about.go keaid.go               names, notes and Kea's subnet IDs
//	option.go options6.go           DHCPv4 and DHCPv6 options
//	joinednames.go                  several domain names that are written as one
//	bootp.go relay.go serverid.go   BOOTP clients; relay agents; shared server identifiers
//	template.go label.go boot.go    placeholders; labels as classes; boot scripts and next-server: node
//	labeldoubt.go                   the settings that a machine gets while its labels are unconfirmed
//	script.go                       a boot script as one machine gets it
//	bootsource.go                   the boot servers of each subnet, and their files
//	bootfiles.go                    the files that a node needs, including those of each machine
//	leasetime.go                    lease times, T1 and T2
//	layout.go limits.go             client identity, reply layout, probes; rate limits and quotas
//	hosts.go                        the servers and gateways that the settings name
//	validate.go                     validation, in addition to the checks in the files above
//	warning.go mistakes.go          settings that are valid but probably unintended
//	diff.go flatten.go step.go      descriptions of changes
//	level.go                        the feature level that a configuration needs
//	former.go                       the order of classes and the defaults of lower feature levels
//	formermax.go                    an unset lease.max at lower feature levels
//	formeroptions.go                the option codes that lower feature levels refuse
//	names.go zone.go reverse.go     DNS names of clients; zones on DNS servers; reverse names
//	generatedname.go                the names of clients that have none
//	receiver.go secreturl.go        event receivers, and the secrets in URLs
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
	"slices"
	"strings"

	"port67/storage/lease"
)

// Config is the replicated configuration as the administrator wrote it: parsed, but with inheritance
// unresolved. It is stored as JSON in the log and in snapshots (Marshal, Unmarshal), so JSON field names are
// never reused.
type Config struct {
	// Part is set only in the content of a part's text, which Join turns into an element of Parts.
	Part  string `json:"part,omitempty"`
	Parts []Part `json:"parts,omitempty"` // sorted by name
	Settings
	Booking  Booking     `json:"booking,omitzero"`
	Renewals RenewalMode `json:"renewals,omitempty"`
	// NAKUnknownLinks sends a NAK to rebooting clients on links without a subnet (V4-144).
	NAKUnknownLinks bool    `json:"nak_unknown_links,omitempty"`
	Decline         Decline `json:"decline,omitzero"`
	// KnownServers are other DHCP servers that are expected on the network and raise no alarm.
	KnownServers []netip.Addr `json:"known_servers,omitempty"`
	// ServerDUIDs replace the cluster's own DUID as the server identifiers that clients may use. New clients
	// get the first one.
	ServerDUIDs       [][]byte           `json:"server_duids,omitempty"`
	LeaseQuery        LeaseQuery         `json:"leasequery,omitzero"`
	Zones             []DNSZone          `json:"ddns_zones,omitempty"`
	Receivers         []Receiver         `json:"receivers,omitempty"`
	Sources           []Source           `json:"sources,omitempty"`
	Limits            Limits             `json:"limits,omitzero"`
	RelayTrust        RelayTrust         `json:"relay_trust,omitzero"`
	Relays            []Relay            `json:"relays,omitempty"`
	OptionDefinitions []OptionDefinition `json:"option_definitions,omitempty"`
	OptionSpaces      []OptionSpace      `json:"option_spaces,omitempty"`
	BootScripts       []BootScript       `json:"boot_scripts,omitempty"` // sorted by name
	BootAllSubnets    bool               `json:"boot_all_subnets,omitempty"`
	Classes           []Class            `json:"classes,omitempty"`
	// Deny lists classes whose clients are not answered, as if each class had Ignore set (V4-088).
	Deny []string `json:"deny,omitempty"`
	// NakDenied sends a NAK to denied clients when they reboot or rebind.
	NakDenied      bool            `json:"nak_denied,omitempty"`
	SharedNetworks []SharedNetwork `json:"shared_networks,omitempty"`
	Subnets        []Subnet        `json:"subnets,omitempty"`
	// Reservations are for clients on any link; their addresses are in any of Subnets.
	Reservations []Reservation `json:"reservations,omitempty"`
	// ReservationIdentifiers lists the identifiers that match reservations, most important first (V4-087). If
	// it is empty, Identifiers applies.
	ReservationIdentifiers []Identifier `json:"reservation_identifiers,omitempty"`
	ReservationScope
}

// LeaseTimes bounds the lease time that a client gets (RFC 2131 §4.3.1). A nil field is inherited.
type LeaseTimes struct {
	Default *lease.Seconds `json:"default,omitempty"`
	Min     *lease.Seconds `json:"min,omitempty"`
	Max     *lease.Seconds `json:"max,omitempty"`
	// Single marks the form lease: 1h. Default and Max then hold that time, and no other field is set.
	Single bool `json:"single,omitempty"`
	// Preferred is the share of the lease time in which new connections use an IPv6 address (RFC 4862 §5.5.4).
	Preferred *Permille `json:"preferred,omitempty"`
	// Pressure applies while the client's pool is nearly full.
	Pressure Pressure `json:"pressure,omitzero"`
}

// Pressure shortens lease times in a pool that is filling up. Once usage reaches Above, clients get at most
// Max, but never less than the minimum lease time. A nil field is inherited; without Max nothing is
// shortened.
type Pressure struct {
	Above *Permille      `json:"above,omitempty"`
	Max   *lease.Seconds `json:"max,omitempty"`
}

// Permille is a fraction in thousandths: 875 is 87.5 %.
type Permille uint32

// Booking sets the length of a booking as a multiple k of the lease time, and the grace period after it.
// FactorPercent is 100 k. A zero field is unset, and Compiled.Booking has the default instead.
type Booking struct {
	FactorPercent uint32        `json:"factor_percent,omitempty"`
	Grace         lease.Seconds `json:"grace,omitempty"`
	GracePermille Permille      `json:"grace_permille,omitempty"` // of the length of the booking
	// Pause is the allowance for machines that are paused with their clocks stopped.
	Pause lease.Seconds `json:"pause,omitempty"`
}

// RenewalMode selects whether a renewal within its booking waits for the log.
type RenewalMode string

// The renewal modes. The zero RenewalMode is RenewalsLocal.
const (
	RenewalsLocal     RenewalMode = "local"
	RenewalsCommitted RenewalMode = "committed"
)

// Decline sets how long a declined address is out of service (RFC 2131 §4.3.3). Zero is unset.
type Decline struct {
	Quarantine lease.Seconds `json:"quarantine,omitempty"`
}

// Probe selects whether an address is probed before it is offered to a client that did not have it (RFC 2131
// §2.2). A nil field or a zero timeout is inherited.
type Probe struct {
	ICMP          *bool  `json:"icmp,omitempty"`
	ARP           *bool  `json:"arp,omitempty"`
	TimeoutMillis uint32 `json:"timeout_millis,omitempty"`
}

// LeaseQuery controls who may send leasequeries (RFC 4388, RFC 6926).
type LeaseQuery struct {
	// Requesters are the addresses of the agents that are answered. If it is empty, none is answered.
	Requesters []netip.Prefix `json:"requesters,omitempty"`
	// TLS is the policy for connections that request TLS.
	TLS LeaseQueryTLS `json:"tls,omitempty"`
}

// LeaseQueryTLS selects whether connections from requesters may or must switch to TLS (RFC 7724).
type LeaseQueryTLS string

// The modes. The zero LeaseQueryTLS is LeaseQueryTLSOff.
const (
	LeaseQueryTLSOff     LeaseQueryTLS = "off"
	LeaseQueryTLSAllow   LeaseQueryTLS = "allow"
	LeaseQueryTLSRequire LeaseQueryTLS = "require"
)

// Option is one DHCP option with its value in wire format.
type Option struct {
	Code uint8  `json:"code"`
	Data []byte `json:"data"`
	// Space is set if Data consists of sub-options of this space, or of enterprises. Sub-options are
	// inherited one by one; Data without a Space is inherited as a whole (see option.go).
	Space string `json:"space,omitempty"`
}

// GuardedOption is an option for clients of some classes; Classes are as in Pool.
type GuardedOption struct {
	Option
	Classes []string `json:"classes"`
	// Template is true if the texts in Data contain placeholders. A template may have no classes.
	Template bool `json:"template,omitempty"`
}

// OptionDefinition defines an option that is not in the registry, or a sub-option. Its value either has a
// Type, written as in the registry, or consists of the sub-options of a Space.
type OptionDefinition struct {
	Name string   `json:"name"`
	Code uint8    `json:"code"`
	Type []string `json:"type,omitempty"`
	// Fields are the field names of a record; empty if the fields are unnamed.
	Fields []string `json:"fields,omitempty"`
	// Repeat is true if the whole record repeats.
	Repeat bool   `json:"repeat,omitempty"`
	Space  string `json:"space,omitempty"`
	Owner
}

// OptionSpace defines sub-options that are not in the registry (RFC 2132 §8.4, RFC 3925 §4).
type OptionSpace struct {
	Name       string             `json:"name"`
	Enterprise uint32             `json:"enterprise,omitempty"` // for option 125; 0 if unset
	End        bool               `json:"end,omitempty"`        // an End sub-option closes option 43
	Options    []OptionDefinition `json:"options,omitempty"`
	Owner
}

// withDefaults returns a copy of c in which every unset top-level key has its default. Booking, Decline,
// Limits and RelayTrust are then complete.
func (c *Config) withDefaults() *Config {
	out := *c
	if out.Booking.FactorPercent == 0 {
		out.Booking.FactorPercent = unsetFactorPercent
	}
	for _, k := range topKeys {
		if k.Default == "" || k.Elements != nil {
			continue
		}
		_ = k.Read(&out, k.Default) // A test reads every default.
		if k.Said(c) {
			_ = k.Read(&out, k.Write(c)) // On top of the default, because a grace may set only one of its parts.
		}
	}
	return &out
}

// grace returns the field for booking.grace: a duration, a percentage, or both.
func grace() field[Config] {
	return field[Config]{
		Kind: "duration, percentage, or both as in 120s + 1%", Bounds: "from 10s to 24h, and from 1% to 100%",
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
				problems = append(problems, p.String()+" of the booking: must be between 1% and 100%; less does not "+
					"cover clock errors")
			}
			return problems
		},
	}
}

// parseGrace reads a duration, a percentage of the booking, or both joined by a plus sign.
func parseGrace(s string, b *Booking) error {
	fixed, part, both := strings.Cut(s, "+")
	fixed, part = strings.TrimSpace(fixed), strings.TrimSpace(part)
	if !both && strings.HasSuffix(fixed, "%") {
		fixed, part = "", fixed
	}
	if fixed != "" || both {
		v, err := positive(spans, 10).parse(fixed)
		if err != nil {
			return fmt.Errorf("%w, as in 120s + 1%%", err)
		}
		b.Grace = v
	}
	if part != "" || both {
		v, err := positive(shares, 10).parse(part)
		if err != nil {
			return fmt.Errorf("%w, as in 120s + 1%%", err)
		}
		b.GracePermille = v
	}
	return nil
}

// Marshal returns c as it is stored in the log and in snapshots: JSON, with the same bytes for the same
// Config.
func (c *Config) Marshal() ([]byte, error) {
	b, err := json.Marshal(c)
	if err != nil {
		return nil, fmt.Errorf("configuration: %w", err)
	}
	return b, nil
}

// Unmarshal reads the output of Marshal. It refuses unknown fields, because a node that ignored them would
// answer differently from the other nodes. It does not validate.
func Unmarshal(b []byte) (*Config, error) {
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	c := new(Config)
	if err := d.Decode(c); err != nil {
		return nil, fmt.Errorf("configuration: %w", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("configuration: unexpected text after the end")
	}
	for i := range c.Subnets { // The decoder leaves spare capacity, at a kilobyte per element.
		c.Subnets[i].Reservations = slices.Clone(c.Subnets[i].Reservations)
	}
	return c, nil
}

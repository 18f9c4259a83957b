package rehearsal

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"net/netip"
	"slices"

	"port67/internal/humanize"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
	"port67/storage/option6"
)

// Kind is the meaning of an answer for the client, in either protocol.
type Kind uint8

// The kinds of answer.
const (
	Silence     Kind = iota
	Offer            // OFFER or ADVERTISE with an address
	Grant            // ACK, BOOTREPLY or REPLY with an address
	Refusal          // NAK, or a DHCPv6 answer without the requested addresses
	Information      // settings without an address
)

// String returns the kind in words.
func (k Kind) String() string {
	return [...]string{"no answer", "an offer", "a lease", "a refusal", "settings only"}[k]
}

// Lease is an address or a delegated prefix in an answer.
type Lease struct {
	Addr netip.Addr
	Bits uint8  // the length of a delegated prefix; 0 for an address
	IAID uint32 // DHCPv6 only
}

// String returns the address, or the prefix with its length.
func (l Lease) String() string { return lease.FormatUnit(l.Addr, l.Bits) }

// Option is an option of an answer. A DHCPv6 option can occur several times.
type Option struct {
	Code uint16
	Data []byte
}

// Answer holds the content of a reply, whichever server sent the reply and however it is laid out.
// The zero Answer is silence.
type Answer struct {
	Kind   Kind
	IPv6   bool
	Leases []Lease
	// LeaseTime is the shortest valid lifetime of the leases. It is infinite for BOOTP.
	LeaseTime lease.Seconds
	// BootFile and ServerName come from the header, or else from options 67 and 66.
	BootFile, ServerName string
	NextServer           netip.Addr // invalid if there is none
	// Temporary is the first temporary address of a DHCPv6 answer (IA_TA). Only other servers assign one.
	Temporary netip.Addr
	// Options are sorted by code. Options that only serve the protocol, such as T1 and T2, are left out.
	Options []Option

	// XID, Client and Server identify the exchange, and are not compared. Client is the hardware address or the
	// DUID, and Server is the server identifier, both in raw octets.
	XID            uint32
	Client, Server string
	// Outcome is set only in the answers of a Stage.
	Outcome outcome.Outcome
	// RunsOut is an address of the answer that the client gets only for the rest of its booking, because it is
	// no longer entitled to the address. Stage.StartOver shows what the client gets afterwards.
	RunsOut netip.Addr

	// The client's message, and the reply that Options point into. They are set only in the answers of a Stage.
	query, reply []byte
	nextNode     bool // NextServer is the node of the Stage
}

// HasAddress reports whether a offers or grants an address or a prefix.
func (a *Answer) HasAddress() bool { return len(a.Leases) > 0 }

// ErrNoAnswer means that a datagram is not a server's answer to a client.
var ErrNoAnswer = errors.New("not an answer to a client")

// ParseAnswer reads the UDP payload of a reply. The Answer keeps no reference to b.
func ParseAnswer(b []byte, ipv6 bool) (Answer, error) {
	var p parser
	var a Answer
	err := p.parse(&a, bytes.Clone(b), ipv6)
	return a, err
}

// parser holds the memory for parsing one message after another.
type parser struct {
	v4 dhcp4.Query
	v6 dhcp6.Query
}

// parse reads the reply b into the empty Answer a, which then points into b. After an error, a is unchanged.
func (p *parser) parse(a *Answer, b []byte, ipv6 bool) error {
	if ipv6 {
		return a.parse6(&p.v6, b)
	}
	return a.parse4(&p.v4, b)
}

// parse4 reads a DHCPv4 reply.
func (a *Answer) parse4(q *dhcp4.Query, b []byte) error {
	if err := wire4.ParseReplyInto(q, b); err != nil {
		return err
	}
	if q.Type != dhcp4.NAK && q.Type != dhcp4.OfferMsg && q.Type != dhcp4.ACK && q.Type != 0 {
		return ErrNoAnswer
	}
	id, _ := q.Options.Get(opt4.ServerID)
	a.Kind, a.XID, a.Client, a.Server = Information, q.XID, string(q.Hardware()), string(id)
	switch {
	case q.Type == dhcp4.NAK:
		a.Kind = Refusal
		return nil
	case !q.YIAddr.IsUnspecified():
		a.Kind, a.Leases, a.LeaseTime = Grant, append(a.Leases, Lease{Addr: q.YIAddr}), lease.Infinite
		if q.Type == dhcp4.OfferMsg {
			a.Kind = Offer
		}
		if t, _ := q.Options.Get(opt4.LeaseTime); len(t) == 4 {
			a.LeaseTime = lease.Seconds(binary.BigEndian.Uint32(t))
		}
	}
	if !q.SIAddr.IsUnspecified() {
		a.NextServer = q.SIAddr
	}
	a.BootFile, a.ServerName = string(q.File), string(q.SName)
	a.Options = slices.Grow(a.Options, len(q.Options.All()))
	for _, o := range q.Options.All() {
		a.add4(o)
	}
	slices.SortFunc(a.Options, byCode)
	return nil
}

func byCode(a, b Option) int {
	return cmp.Or(cmp.Compare(a.Code, b.Code), bytes.Compare(a.Data, b.Data))
}

// add4 adds a DHCPv4 option in its neutral form.
func (a *Answer) add4(o dhcp4.Option) {
	const dumpFile, nisDomain, nisPlusDomain, proxyURL = 14, 40, 64, 252
	switch o.Code {
	case opt4.RequestedAddress, opt4.LeaseTime, opt4.Overload, opt4.MessageType, opt4.ServerID,
		opt4.ParameterList, opt4.Message, opt4.MaxSize, opt4.T1, opt4.T2, opt4.ClientID, opt4.RapidCommit,
		opt4.RelayInfo, opt4.Authentication, opt4.MachineID, opt4.SubnetSelection, opt4.NonceCapable:
		return
	case opt4.Hostname, dumpFile, opt4.DomainName, opt4.RootPath, opt4.ExtensionsPath, nisDomain,
		opt4.VendorClass, nisPlusDomain, opt4.TFTPServer, opt4.BootFile, proxyURL:
		o.Data = bytes.TrimRight(o.Data, "\x00") // Some servers end a text with a NUL.
	}
	switch {
	case o.Code == opt4.TFTPServer && (a.ServerName == "" || a.ServerName == string(o.Data)):
		a.ServerName = string(o.Data)
	case o.Code == opt4.BootFile && (a.BootFile == "" || a.BootFile == string(o.Data)):
		a.BootFile = string(o.Data)
	default:
		a.Options = append(a.Options, Option{uint16(o.Code), o.Data})
	}
}

// parse6 reads a DHCPv6 reply, which may be inside relay messages.
func (a *Answer) parse6(q *dhcp6.Query, b []byte) error {
	b = wire6.Unwrap(b)
	if err := wire6.ParseInto(q, b); err != nil {
		return err
	}
	if q.Type != dhcp6.Advertise && q.Type != dhcp6.Reply {
		return ErrNoAnswer
	}
	a.Kind, a.IPv6, a.XID, a.Client, a.Server = Information, true, q.XID, string(q.ClientID), string(q.ServerID)
	for _, ia := range q.IAs {
		for _, l := range ia.Leases {
			if t := lease.Seconds(l.Valid); t > 0 {
				a.Leases, a.LeaseTime = append(a.Leases, Lease{l.Addr, l.Bits, ia.IAID}), min(cmp.Or(a.LeaseTime, t), t)
			}
		}
	}
	slices.SortFunc(a.Leases, func(a, b Lease) int { return a.Addr.Compare(b.Addr) })
	status, _ := q.Option(opt6.Status)
	var asked bool
	a.Temporary, asked = temporaryOf(b[4:])
	switch {
	case a.HasAddress() && q.Type == dhcp6.Advertise:
		a.Kind = Offer
	case a.HasAddress():
		a.Kind = Grant
	case len(q.IAs) > 0 || asked && !a.Temporary.IsValid() || q.Type == dhcp6.Advertise ||
		len(status) >= 2 && status[0]|status[1] != 0:
		a.Kind = Refusal
		return nil
	}
	const authentication = 11
	for _, o := range q.Options {
		switch o.Code {
		case opt6.Preference, opt6.Elapsed, authentication, opt6.Unicast, opt6.Status, opt6.RapidCommit,
			opt6.ReconfAccept:
		default:
			a.Options = append(a.Options, Option{o.Code, o.Data})
		}
	}
	slices.SortFunc(a.Options, byCode)
	return nil
}

// temporaryOf returns the first temporary address in the options b, and whether b has an IA_TA. The server's
// parser skips this obsolete option (V6-012).
func temporaryOf(b []byte) (_ netip.Addr, found bool) {
	for code, ia := range wire6.Options(b) {
		if code != opt6.IATA || len(ia) < 4 {
			continue
		}
		found = true
		for code, l := range wire6.Options(ia[4:]) {
			if code == opt6.IAAddr && len(l) >= 24 && binary.BigEndian.Uint32(l[20:]) > 0 {
				return netip.AddrFrom16([16]byte(l)), true
			}
		}
	}
	return netip.Addr{}, found
}

// option returns the first instance of an option, or nil.
func (a *Answer) option(code uint16) []byte {
	for _, o := range a.Options {
		if o.Code == code {
			return o.Data
		}
	}
	return nil
}

// The names of the settings that are not options. Options have their names in the configuration.
const (
	WhatAnswer     = "answer"
	WhatAddress    = "address"
	WhatLeaseTime  = "lease"
	WhatBootFile   = "boot-file-name"
	WhatNextServer = "next-server"
	WhatServerName = "server-name"
	WhatTemporary  = "temporary-address"
)

// Setting is a part of an answer, with its name and value as in the configuration.
type Setting struct{ Name, Value string }

// Settings returns all parts of a that are set, in readable form. d names the DHCPv4 options.
func (a *Answer) Settings(d *option.Definitions) []Setting {
	var out []Setting
	for _, name := range []string{WhatAddress, WhatLeaseTime, WhatBootFile, WhatNextServer, WhatServerName} {
		if v := a.field(name); v != "" {
			out = append(out, Setting{name, v})
		}
	}
	for rest := a.Options; len(rest) > 0; {
		code := rest[0].Code
		var same []Option
		same, rest = take(rest, code)
		out = append(out, Setting{optionName(d, a.IPv6, code), optionValue(d, a.IPv6, same)})
	}
	return out
}

// field returns a setting that is not an option, or "" if it is not set.
func (a *Answer) field(name string) string {
	switch {
	case name == WhatAddress:
		return humanize.Commas(a.Leases, Lease.String)
	case name == WhatLeaseTime && a.HasAddress():
		return config.FormatSeconds(a.LeaseTime)
	case name == WhatBootFile:
		return a.BootFile
	case name == WhatServerName:
		return a.ServerName
	case name == WhatNextServer && a.NextServer.IsValid():
		return a.NextServer.String()
	case name == WhatTemporary && a.Temporary.IsValid():
		return a.Temporary.String()
	}
	return ""
}

// take splits the options with a code off the start of a list.
func take(list []Option, code uint16) (same, rest []Option) {
	n := 0
	for n < len(list) && list[n].Code == code {
		n++
	}
	return list[:n], list[n:]
}

func optionName(d *option.Definitions, ipv6 bool, code uint16) string {
	if ipv6 {
		return option6.Name(code)
	}
	return d.Name(uint8(code))
}

// optionValue returns the value of all instances of one option, or "" if there are none.
func optionValue(d *option.Definitions, ipv6 bool, same []Option) string {
	if len(same) == 0 {
		return ""
	}
	if !ipv6 {
		// Decode also accepts other encodings of a value, such as uncompressed domain names.
		if v, err := d.Decode(d.ByCode(uint8(same[0].Code)), same[0].Data); err == nil {
			return cmp.Or(option.Format(v), `""`)
		}
		return option.Raw(same[0].Data)
	}
	data := make([][]byte, len(same))
	for i, o := range same {
		data[i] = o.Data
	}
	def := option6.ByCode(same[0].Code)
	v, _ := def.Value(data)
	return cmp.Or(option.Format(v), `""`)
}

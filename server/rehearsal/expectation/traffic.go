package expectation

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"net/netip"
	"slices"
	"strconv"

	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/server/rehearsal"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
	"port67/storage/option6"
)

// Traffic remembers one exchange for each client, link and boot stage of a capture.
type Traffic struct {
	// configs are the configuration that is rehearsed, and then the old server's if that is another one.
	configs []*config.Compiled
	samples map[sampleKey]*sample
	order   []*sample
	query4  dhcp4.Query
	query6  dhcp6.Query
}

// sampleKey tells apart the exchanges of a device that can have different answers.
type sampleKey struct {
	client string
	subnet netip.Prefix
	stage  string // the vendor and user class, which differ between firmware and operating system
	inform bool
}

// sample is a message with the old server's answer.
type sample struct {
	sampleKey
	message rehearsal.Message
	answer  rehearsal.Answer
	// rank is higher for exchanges that tell more. A renewal bypasses the relay agent, and an offer is not
	// final.
	rank int
	// served is set if the rehearsed configuration gives the client the same kind of answer.
	served bool
}

// NewTraffic returns an empty Traffic. imported is the old server's configuration, and edited is the
// configuration to rehearse, or nil.
func NewTraffic(imported, edited *config.Config) *Traffic {
	t := &Traffic{samples: make(map[sampleKey]*sample)}
	for _, c := range []*config.Config{edited, imported} {
		if c == nil {
			continue
		}
		if compiled, _ := config.Compile(c); compiled != nil { // Otherwise the rehearsal does not begin.
			t.configs = append(t.configs, compiled)
		}
	}
	return t
}

// Observe adds an exchange that the old server has answered. It keeps no reference to o.
func (t *Traffic) Observe(o *rehearsal.Observation) {
	s := sample{sampleKey: sampleKey{client: o.Client, inform: !o.Before.HasAddress()}, answer: *o.Before}
	at, ok := t.read(&s, o.Message)
	if !ok {
		return
	}
	if o.Before.Kind == rehearsal.Grant {
		s.rank++
	}
	for _, l := range slices.Backward(o.Before.Leases) {
		at = append([]netip.Addr{l.Addr}, at...)
	}
	if s.subnet = t.subnetOf(at, o.Before.IPv6); !s.subnet.IsValid() {
		return
	}
	old := t.samples[s.sampleKey]
	switch {
	case old == nil:
		old = new(sample)
		t.samples[s.sampleKey], t.order = old, append(t.order, old)
	case old.answer.Kind == rehearsal.Grant && o.Before.Kind == rehearsal.Grant:
		// A server may tell a renewing client the remainder of its lease.
		old.answer.LeaseTime = max(old.answer.LeaseTime, o.Before.LeaseTime)
		s.answer.LeaseTime = old.answer.LeaseTime
	}
	if s.rank >= old.rank {
		s.message, s.served = *o.Message, answered(&rehearsal.Trial{Answer: *o.After})
		s.message.Payload, s.answer.Options = bytes.Clone(s.message.Payload), slices.Clone(s.answer.Options)
		*old = s
	}
}

// read fills in the stage and the rank of s, and returns addresses that may be on the client's link. It
// returns false for an exchange that no expectation describes.
func (t *Traffic) read(s *sample, m *rehearsal.Message) (at []netip.Addr, ok bool) {
	if m.IsIPv6() {
		q := &t.query6
		if wire6.ParseInto(q, m.Payload) != nil || s.inform != (q.Type == dhcp6.InformationRequest) {
			return nil, false
		}
		vendor, _ := q.Option(opt6.VendorClass)
		user, _ := q.Option(opt6.UserClass)
		s.stage, at = string(vendor)+"\x00"+string(user), append(at, q.RelayAddress(m.Ingress.Src.Addr()))
		for _, p := range slices.Concat(m.Ingress.Prefixes6, m.Ingress.Prefixes) {
			at = append(at, p.Addr())
		}
		return at, true
	}
	q := &t.query4
	if wire4.ParseInto(q, m.Payload) != nil || s.inform != (q.Type == dhcp4.Inform) {
		return nil, false
	}
	vendor, _ := q.Options.Get(opt4.VendorClass)
	user, _ := q.Options.Get(opt4.UserClass)
	if s.stage = string(vendor) + "\x00" + string(user); q.Relayed() || q.CIAddr.IsUnspecified() {
		s.rank = 2
	}
	return []netip.Addr{q.CIAddr}, true
}

// subnetOf returns the subnet of the first address that has one.
func (t *Traffic) subnetOf(at []netip.Addr, ipv6 bool) netip.Prefix {
	for _, a := range at {
		for _, c := range t.configs {
			sub, ok := c.SubnetOf(a)
			switch {
			case !ok:
			case a.Is6() == ipv6:
				return sub.Home().Prefix
			case sub.Link.Twin != nil:
				return sub.Link.Twin.Subnets[0].Home().Prefix
			}
		}
	}
	return netip.Prefix{}
}

// describe returns everything that the file can say about the sender of s. The keys that identify a device
// come first.
func (s *sample) describe(d *option.Definitions) (out []entry) {
	add := func(key, value string) {
		if value != "" {
			out = append(out, entry{key: key, value: value})
		}
	}
	var hardware, info string
	var relay netip.Addr
	var options []entry
	if s.message.IsIPv6() {
		q, _ := wire6.Parse(s.message.Payload) // Observe has parsed the message before.
		hardware, info = q.Origin(&s.message.Ingress)
		relay, options = q.RelayAddress(s.message.Ingress.Src.Addr()), describe6(&q)
		add("duid", formatDUID(q.ClientID))
	} else {
		q, _ := wire4.Parse(s.message.Payload)
		b, _ := q.Options.Get(opt4.RelayInfo)
		hardware, info, options = string(q.Hardware()), string(b), describe4(d, &q)
		if q.Relayed() {
			relay = q.GIAddr
		}
	}
	if len(hardware) == 6 {
		add("hardware", config.FormatHardware([]byte(hardware)))
	}
	if s.inform {
		add("message", "inform")
	}
	keys := map[uint8]string{
		lease.SubOptionCircuitID: "circuit-id",
		lease.SubOptionRemoteID:  "remote-id",
		lease.SubOptionRelayID:   "relay-id",
	}
	for ; len(info) >= 2 && len(info) >= 2+int(info[1]); info = info[2+int(info[1]):] {
		if key := keys[info[0]]; key != "" {
			add(key, octets([]byte(info[2:2+int(info[1])])))
			delete(keys, info[0])
		}
	}
	if relay.IsValid() {
		add("relay", relay.WithZone("").String())
	}
	return append(out, options...)
}

// formatDUID returns a DUID as ParseDUID reads it.
func formatDUID(duid []byte) string {
	s := config.FormatHardware(duid)
	if _, err := config.ParseDUID(s); err != nil && len(duid) > 0 {
		return option.Raw(duid)
	}
	return s
}

// octets returns a value of a relay agent as in a reservation.
func octets(b []byte) string {
	if printable(b) {
		return "text:" + string(b)
	}
	return hex.EncodeToString(b)
}

// describe4 returns the keys for the type and the options of a DHCPv4 message. The lease time that a client
// asks for is left out, because it differs within a kind of client.
func describe4(d *option.Definitions, q *dhcp4.Query) (out []entry) {
	if q.Type == 0 {
		out = append(out, entry{key: "message", value: "bootp"})
	}
	texts := map[uint8]string{
		opt4.Hostname: "hostname", opt4.VendorClass: "vendor-class", opt4.UserClass: "user-class",
	}
	var others []entry
	for _, o := range q.Options.All() {
		switch {
		case len(o.Data) == 0:
		case o.Code == opt4.ParameterList:
			list := make([]any, len(o.Data))
			for i, code := range o.Data {
				list[i] = strconv.Itoa(int(code))
			}
			others = append(others, entry{key: "request", value: list})
		case o.Code == opt4.ClientID:
			out = append(out, entry{key: "client-id", value: hex.EncodeToString(o.Data)})
		case texts[o.Code] != "" && printable(o.Data):
			out = append(out, entry{key: texts[o.Code], value: string(o.Data)})
		case o.Code == opt4.Architecture && len(o.Data) == 2:
			out = append(out, entry{key: "arch", value: strconv.Itoa(int(binary.BigEndian.Uint16(o.Data)))})
		case !ofExchange(4, uint16(o.Code)) && o.Code != opt4.LeaseTime:
			others = append(others, entry{"options", d.Name(o.Code), d.Value(d.ByCode(o.Code), o.Data, "")})
		}
	}
	return append(out, others...)
}

// describe6 is describe4 for DHCPv6.
func describe6(q *dhcp6.Query) (out []entry) {
	if slices.ContainsFunc(q.IAs, func(ia dhcp6.IA) bool { return ia.Kind == dhcp6.IAPD }) {
		out = append(out, entry{key: "delegation", value: "on"})
	}
	seen := make(map[uint16]bool)
	for _, o := range q.Options {
		switch def := option6.ByCode(o.Code); {
		case len(o.Data) == 0 || seen[o.Code]:
		case o.Code == opt6.ORO:
			var list []any
			for b := o.Data; len(b) >= 2; b = b[2:] {
				list = append(list, strconv.Itoa(int(binary.BigEndian.Uint16(b))))
			}
			out = append(out, entry{key: "request", value: list})
		case !ofExchange(6, o.Code):
			v, _ := def.Value([][]byte{o.Data})
			out = append(out, entry{"options6", option6.Name(o.Code), v})
		}
		seen[o.Code] = true
	}
	return out
}

// settings returns what the old server gave the sender of s, except for the addresses.
func (s *sample) settings(d *option.Definitions) (out []entry) {
	t := &rehearsal.Trial{Answer: s.answer}
	for _, key := range []string{
		keyLength, rehearsal.WhatLeaseTime, rehearsal.WhatBootFile, rehearsal.WhatNextServer,
		rehearsal.WhatServerName,
	} {
		if got, _ := (&value{entry: entry{key: key}}).found(d, t); got != nil {
			out = append(out, entry{key: key, value: got})
		}
	}
	for i, o := range t.Options {
		v := value{entry: entry{"options", d.Name(uint8(o.Code)), nil}, version: 4, code: o.Code}
		if t.IPv6 {
			v.group, v.key, v.version = "options6", option6.Name(o.Code), 6
		}
		if i == 0 || t.Options[i-1].Code != o.Code {
			v.value, _ = v.found(d, t)
			if _, err := encodeOption(d, v.entry); err != nil {
				v.value = option.Raw(o.Data)
			}
			out = append(out, v.entry)
		}
	}
	return slices.DeleteFunc(out, func(e entry) bool {
		return keyword(e.value) != "" // The file would read these texts as words.
	})
}

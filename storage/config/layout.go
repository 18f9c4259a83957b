package config

import (
	"slices"
	"strconv"
)

// Identity says which messages come from one client (design/clients.md#client-keys). An empty field inherits.
type Identity struct {
	Match Match `json:"match,omitempty"`
	// FirmwareHandover lets what a machine boots have the address of its firmware (W-024).
	FirmwareHandover *bool `json:"firmware_handover,omitempty"`
	// OneLease marks the leases of a client as released when it is bound elsewhere (V4-086).
	OneLease *bool `json:"one_lease_per_client,omitempty"`
}

// Match is what two messages must have in common to be of one client.
type Match string

// The ways to match. The zero Match is MatchStrict.
const (
	// MatchStrict is the client identifier or, without one, the hardware address (RFC 2131 §4.2).
	MatchStrict Match = "strict"
	// MatchHardwareToo is MatchStrict, and who shows an identifier is who shows none but has the same hardware
	// address (V4-082).
	MatchHardwareToo Match = "cid-then-mac"
	// MatchHardware is the hardware address alone.
	MatchHardware Match = "mac"
	// MatchBoth is client identifier and hardware address together (V4-085).
	MatchBoth Match = "distinct-by-mac"
)

// Matches are the words for all ways to match, the default first.
func Matches() []string {
	return []string{string(MatchStrict), string(MatchHardwareToo), string(MatchHardware), string(MatchBoth)}
}

// EffectiveIdentity is Identity with nothing unset.
type EffectiveIdentity struct {
	Match                      Match
	FirmwareHandover, OneLease bool
}

// identity checks i.
func (v *validator) identity(path string, i *Identity) {
	if i.Match != "" && !slices.Contains(Matches(), string(i.Match)) {
		v.problem(path+".match", "%q: one of strict, cid-then-mac, mac, distinct-by-mac", string(i.Match))
	}
}

// noIdentity refuses i where a client must be known already, or where others on its link would be told apart
// by another rule.
func (v *validator) noIdentity(path string, i *Identity, where string) {
	if *i != (Identity{}) {
		v.problem(path+".identity", "who is one client cannot differ %s: set it for the shared network, for a "+
			"subnet that is in none, or globally", where)
	}
}

// Layout is how replies are laid out on the wire, for clients that not every reply suits. A nil field
// inherits.
type Layout struct {
	// OptionOverload lets options stand in the fields sname and file (RFC 2132 §9.3).
	OptionOverload *bool `json:"option_overload,omitempty"`
	// NULTerminate puts a NUL behind the texts of options 12, 15, 66 and 67 (W-007).
	NULTerminate *bool `json:"nul_terminate,omitempty"`
	// AddDefaultTo121 puts the router of option 3 into options 121 and 249 as the default route: a client that
	// follows these does not look at option 3 (RFC 3442, V4-066).
	AddDefaultTo121 *bool `json:"add_default_to_121,omitempty"`
	// MinReplySize is the smallest datagram that the client takes, headers included, in octets (W-036).
	MinReplySize *uint16 `json:"min_reply_size,omitempty"`
	// MaxReplySize is the largest datagram that is sent even if option 57 allows more, in octets (W-037).
	MaxReplySize *uint16 `json:"max_reply_size,omitempty"`
}

// EffectiveLayout is Layout with nothing unset.
type EffectiveLayout struct {
	OptionOverload, NULTerminate, AddDefaultTo121 bool
	MinReplySize, MaxReplySize                    uint16
}

// The sizes of a reply: the least is a BOOTP message with its headers (RFC 1542 §2.1), the most is what
// Ethernet carries.
const (
	replySizeMin = 328
	replySizeMax = 1500
)

// layout checks l, as it comes out at this level.
func (v *validator) layout(path string, l *Layout, e EffectiveLayout) {
	outside := func(n *uint16) bool { return n != nil && replySizes.wrong(*n) != "" }
	if outside(l.MinReplySize) || outside(l.MaxReplySize) {
		return // bounds has said so.
	}
	if (l.MinReplySize != nil || l.MaxReplySize != nil) && e.MinReplySize > e.MaxReplySize {
		key := ".min-reply-size"
		if l.MinReplySize == nil {
			key = ".max-reply-size"
		}
		v.problem(path+key, "no datagram has at least %d and at most %d octets: what is unset here comes from "+
			"the level above", e.MinReplySize, e.MaxReplySize)
	}
}

// EffectiveProbe is Probe with nothing unset.
type EffectiveProbe struct {
	ICMP, ARP     bool
	TimeoutMillis uint32
}

// The bounds of the time that is waited for an answer: a client whose OFFER is late goes to another server,
// or asks again.
const (
	probeMillisMin = 10
	probeMillisMax = 500
)

// Wanted says whether anything is asked at all.
func (e EffectiveProbe) Wanted() bool { return e.ICMP || e.ARP }

// InDoubt returns e where clients of a lost cluster may use addresses (storage.View.Doubt): both ways are
// tried, whatever is set. Behind a relay agent a ping alone can ask.
func (e EffectiveProbe) InDoubt(doubt bool) EffectiveProbe {
	e.ICMP, e.ARP = e.ICMP || doubt, e.ARP || doubt
	return e
}

// wanted says whether p turns anything on.
func (p *Probe) wanted() bool { return p.ICMP != nil && *p.ICMP || p.ARP != nil && *p.ARP }

// Probes says whether any address is probed before it is offered.
func (c *Compiled) Probes() bool { return c.probes }

// AllPools returns the pools, in the order of the file.
func (c *Compiled) AllPools() (all []*CompiledPool) {
	for _, l := range c.Links {
		for _, sub := range l.Subnets {
			all = append(all, sub.Pools...)
		}
	}
	return all
}

// ProbedPools returns the pools whose addresses are probed, in the order of the file.
func (c *Compiled) ProbedPools() []*CompiledPool { return c.probed }

// knownServersMax is how many servers of others can be known.
const knownServersMax = 256

// knownServers checks the servers of others that are meant to be there.
func (v *validator) knownServers() {
	list := v.config.KnownServers
	if len(list) > knownServersMax {
		v.problem("known-servers", "%d: at most %d", len(list), knownServersMax)
	}
	for i, a := range list {
		path := "known-servers[" + strconv.Itoa(i) + "]"
		switch {
		case !a.Is4() || a.IsUnspecified() || a.IsMulticast() || a == broadcast:
			v.problem(path, "%s is no server's IPv4 address", a)
		case slices.Contains(list[:i], a):
			v.problem(path, "%s stands twice: keep one", a)
		}
	}
}

package config

import (
	"net/netip"
	"slices"
	"strconv"
)

// RelayTrust controls whose relay agent information (option 82) is trusted (RFC 3046 §5).
type RelayTrust struct {
	// Agents lists the trusted relay agents by giaddr; if it is empty, all are trusted.
	Agents []netip.Prefix `json:"agents,omitempty"`
	// Others is the policy for messages from other relay agents.
	Others RelayPolicy `json:"others,omitempty"`
	// Direct is the policy for messages with option 82 that did not pass a relay agent. They come from
	// switches with DHCP snooping, or from hosts that pose as such a switch (W-045).
	Direct RelayPolicy `json:"direct,omitempty"`
}

// RelayPolicy is the treatment of relay agent information, or of a message that carries it.
type RelayPolicy string

// The policies. The zero RelayPolicy means RelayIgnore for Others and RelayTake for Direct.
const (
	RelayTake   RelayPolicy = "take"
	RelayIgnore RelayPolicy = "ignore" // as if the message had no option 82
	RelayDrop   RelayPolicy = "drop"   // the message is not answered
)

// Relay holds the settings for relay agents that need different treatment than RFC 2131 §4.1 and RFC 3046
// prescribe. The first Relay that matches a message applies. An empty or nil field means standard behaviour.
type Relay struct {
	// Address holds the giaddr of the agents, or the address that they send from.
	Address netip.Prefix `json:"address"`
	// ReplyTo selects the destination address of replies. RelaySource is for agents whose giaddr is
	// unreachable (W-046).
	ReplyTo string `json:"reply_to,omitempty"`
	// ReplyPort selects the destination port of replies. RelaySource is for agents that listen on their
	// source port without announcing it (RFC 8357).
	ReplyPort string `json:"reply_port,omitempty"`
	// ReturnRelayInfo returns option 82 (RFC 3046 §2.2). Off for agents that pass it on to clients.
	ReturnRelayInfo *bool `json:"return_relay_info,omitempty"`
	// LinkSelection follows sub-option 5 (RFC 3527). Off for agents that send it without need.
	LinkSelection *bool `json:"link_selection,omitempty"`
}

// The values of ReplyTo and ReplyPort.
const (
	RelayGIAddr = "giaddr" // the default of ReplyTo
	RelayServer = "server" // the default of ReplyPort: port 67
	RelaySource = "source"
)

const relaysMax = 256

// RelayInfoFrom returns the policy for the relay agent information of a message. giaddr is 0.0.0.0 if the
// message did not pass a relay agent.
func (c *Compiled) RelayInfoFrom(giaddr netip.Addr) RelayPolicy {
	t := &c.RelayTrust
	if giaddr.IsUnspecified() {
		return t.Direct
	}
	believed := func(p netip.Prefix) bool { return p.Contains(giaddr) }
	if len(t.Agents) == 0 || slices.ContainsFunc(t.Agents, believed) {
		return RelayTake
	}
	return t.Others
}

// Relay returns the settings for the relay agent with that giaddr and source address, or nil for standard
// behaviour.
func (c *Compiled) Relay(giaddr, source netip.Addr) *Relay {
	for i := range c.Config.Relays {
		if r := &c.Config.Relays[i]; r.Address.Contains(giaddr) || r.Address.Contains(source) {
			return r
		}
	}
	return nil
}

// relays checks the keys relay-trust and relays.
func (v *validator) relays() {
	t := v.config.RelayTrust
	if t.Others != "" && len(t.Agents) == 0 {
		v.problem("relay-trust.others", "%s has no effect without agents: all relay agents are trusted unless "+
			"you list some",
			string(t.Others))
	}
	if n := max(len(t.Agents), len(v.config.Relays)); n > relaysMax {
		v.problem("relays", "%d relay agents: at most %d; use prefixes", n, relaysMax)
	}
	for i, p := range t.Agents {
		v.relayPrefix("relay-trust.agents["+strconv.Itoa(i)+"]", p, slices.Contains(t.Agents[:i], p))
	}
	for i := range v.config.Relays {
		r, path := &v.config.Relays[i], "relays["+strconv.Itoa(i)+"]"
		v.relayPrefix(path+".address", r.Address, slices.ContainsFunc(v.config.Relays[:i], func(o Relay) bool {
			return o.Address == r.Address
		}))
		checkValues(v, path, relayKeys, r)
		if r.ReplyTo == "" && r.ReplyPort == "" && r.ReturnRelayInfo == nil && r.LinkSelection == nil {
			v.problem(path, "no settings: set reply-to, reply-port, return-relay-info or link-selection")
		}
	}
}

func (v *validator) relayPrefix(path string, p netip.Prefix, twice bool) {
	switch {
	case !p.IsValid() || !p.Addr().Is4():
		v.problem(path, "is not an IPv4 address or prefix")
	case p != p.Masked():
		v.problem(path, "%s has bits set outside its mask: write %s", p, p.Masked())
	case twice:
		v.problem(path, "%s is listed twice: remove one", FormatRequester(p))
	}
}

var relayKeys = []Entry[Relay]{
	{
		Key:   Key{Name: "address", Text: "The `giaddr` or source address of the relay agents. Required."},
		field: plain(agents, func(r *Relay) *netip.Prefix { return &r.Address }), names: true,
	},
	{
		Key: Key{Name: "reply-to", Default: RelayGIAddr, Source: "RFC 2131 §4.1", Text: "The address to which " +
			"replies are sent: `giaddr`, or the `source` address of the request. Use `source` for agents whose " +
			"`giaddr` is unreachable, for example behind NAT."},
		field: plain(oneOf(RelayGIAddr, RelaySource), func(r *Relay) *string { return &r.ReplyTo }),
	},
	{
		Key: Key{Name: "reply-port", Default: RelayServer, Source: "RFC 8357", Text: "The port to which " +
			"replies are sent: `server` is port 67, unless the agent asks for replies to its source port. " +
			"`source` is always the source port of the request. Behind NAT, set both this key and " +
			"`reply-to` to `source`."},
		field: plain(oneOf(RelayServer, RelaySource), func(r *Relay) *string { return &r.ReplyPort }),
	},
	{
		Key: Key{Name: "return-relay-info", Default: "on", Source: "RFC 3046 §2.2", Text: "Return option " +
			"82 in replies. Turn this off for agents that would pass the option on to clients."},
		field: pointer(switches, func(r *Relay) **bool { return &r.ReturnRelayInfo }),
	},
	{
		Key: Key{Name: "link-selection", Default: "on", Source: "RFC 3527", Text: "Follow the link " +
			"selection sub-option (5) of option 82. Turn this off for agents that send the sub-option " +
			"unnecessarily."},
		field: pointer(switches, func(r *Relay) **bool { return &r.LinkSelection }),
	},
}

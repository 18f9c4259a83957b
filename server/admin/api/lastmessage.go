package api

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/diag/lastseen"
	"port67/server/fanout"
	"port67/storage/config"
	"port67/storage/config/blocklist"
	"port67/storage/lease"
	"port67/storage/membership"
)

// The maximum times for which a node waits for the last messages of another node.
const (
	allTimeout    = 5 * time.Second
	searchTimeout = time.Second
	lookupTimeout = 250 * time.Millisecond
)

// LastMessage is a message that a node remembers.
type LastMessage struct {
	lastseen.Message
	lastseen.Details
	Node string // name
	Own  bool   // this node has received the message
}

// nodeMessages are the messages that one node has supplied.
type nodeMessages struct {
	List []lastseen.Message
	node string // name
	Own  bool   // the node is this node
	err  error  // why the node has supplied none
}

// AskLastMessages is like AskLastMessagesOfEach, but returns one list.
func AskLastMessages(ctx context.Context, b Backend, q *lastseen.Query,
) (found []*LastMessage, missing []string) {
	nodes, missing := AskLastMessagesOfEach(ctx, b, q)
	var parser lastseen.Parser
	for _, n := range nodes {
		for i := range n.List {
			m := &LastMessage{Message: n.List[i], Node: n.node, Own: n.Own}
			if len(m.Payload) > 0 {
				m.Details = parser.Details(&m.Message)
			}
			found = append(found, m)
		}
	}
	return found, missing
}

// AskLastMessagesOfEach asks all nodes at the same time. missing lists the nodes that gave no answer, with
// the reasons.
func AskLastMessagesOfEach(ctx context.Context, b Backend, q *lastseen.Query,
) (found []nodeMessages, missing []string) {
	st := b.Cluster.Status()
	members := slices.DeleteFunc(st.Members, func(m membership.Member) bool { return m.Node.Removed })
	found = fanout.Ask(ctx, members, allTimeout, func(ctx context.Context, m membership.Member) nodeMessages {
		list, err := AskLastMessagesOf(ctx, b, &m, q)
		return nodeMessages{List: list, node: m.Node.Name, Own: m.Node.ID == st.Self, err: err}
	})
	for _, n := range found {
		if n.err != nil {
			missing = append(missing, n.node+" "+n.err.Error())
		}
	}
	return found, missing
}

// AskLastMessagesOf asks one node. The text of an error follows the name of the node.
func AskLastMessagesOf(ctx context.Context, b Backend, m *membership.Member, q *lastseen.Query,
) ([]lastseen.Message, error) {
	if !m.Alive && m.Node.ID != b.Cluster.Self() {
		return nil, errors.New("is not responding")
	}
	timeout := searchTimeout
	if len(q.Holders) > 0 {
		timeout = lookupTimeout
	} else if q.All {
		timeout = allTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return b.LastMessages(ctx, m.Node.ID, q)
}

// LatestMessage returns the message that describes a client best among those of one IP version, or nil.
func LatestMessage(list []*LastMessage, ipv6 bool) (best *LastMessage) {
	for _, m := range list {
		if m.IsIPv6() == ipv6 && (best == nil || m.Supersedes(&best.Message)) {
			best = m
		}
	}
	return best
}

// Describe converts m for the API. It returns nil if m is nil. conf may be nil.
func (m *LastMessage) Describe(conf *config.Compiled) *adminv1.LastMessage {
	if m == nil {
		return nil
	}
	circuit, remote := lease.RelayIDs(m.RelayInfo)
	out := &adminv1.LastMessage{
		Time: timestamppb.New(m.Time), Node: m.Node, Interface: m.Interface, Type: m.Type, Link: m.Link,
		Family: adminv1.AddressFamily_ADDRESS_FAMILY_IPV4, Outcome: m.Outcome.String(),
		OutcomeMeaning: m.Outcome.Meaning(), OutcomeRemedy: m.Outcome.Remedy(), Client: m.Client.String(),
		HardwareAddress: config.FormatHardware([]byte(m.Hardware)), Hostname: m.Hostname,
		CircuitId: circuit, RemoteId: remote,
		VendorClass: describeVendorClass(m.VendorClass),
	}
	if m.Turn.Unusual() {
		out.Turn = fmt.Sprintf("%s took the client: %v", m.Node, m.Turn)
	}
	if m.IsIPv6() {
		out.Family = adminv1.AddressFamily_ADDRESS_FAMILY_IPV6
	}
	out.Addresses = m.addresses()
	way := "on " + m.Interface + " of " + m.Node
	switch {
	case m.Relay.IsValid():
		out.Relay = m.Relay.String()
		way = "through " + out.Relay
	case m.Routed():
		way = "from " + m.Src.Addr().String()
	}
	label := m.Link
	if sub := m.Subnet(conf); sub != nil {
		out.Subnet, out.Link = sub.Prefix.String(), sub.Link.Name
		label = cmp.Or(sub.Name, sub.Link.Name)
	}
	if label != "" {
		way += " (" + label + ")"
	}
	result := m.DescribeOutcome()
	if m.Outcome == outcome.Filtered && conf != nil && m.isBlockedIn(conf.Config) {
		result = "no answer, because the device is blocked"
	}
	out.Summary = fmt.Sprintf("Asked %s ago %s: %s", humanize.DurationInOneUnit(time.Since(m.Time)), way, result)
	return out
}

// isBlockedIn reports whether c blocks the sender of m.
func (m *LastMessage) isBlockedIn(c *config.Config) bool {
	ids := blocklist.OfCard(m.Hardware)
	if m.IsIPv6() {
		ids = append(ids, blocklist.Identifier{IsDUID: true, Value: m.Client.DUID()})
	}
	return blocklist.HasAny(c, ids)
}

// addresses returns the addresses and prefixes in the reply.
func (m *LastMessage) addresses() (all []string) {
	for _, l := range m.Leases {
		if l.Addr.IsValid() {
			all = append(all, lease.FormatUnit(l.Addr, l.Bits))
		}
	}
	return all
}

// SentName returns the name as the client has sent it, or "" if a lease stores that name unchanged.
func (m *LastMessage) SentName() string {
	for _, name := range m.SentNames {
		if name != "" && dhcp.CleanHostname(name) != name {
			return name
		}
	}
	return ""
}

// Routed reports whether the client sent m from an address of its own, so that m may have passed routers.
func (m *LastMessage) Routed() bool { return !m.Relay.IsValid() && m.Src.Addr().IsGlobalUnicast() }

// LacksPrefix reports whether a router wanted an address and a prefix, and got only the address.
func (m *LastMessage) LacksPrefix() bool {
	return m.WantsPrefix && m.Leases[0].Addr.IsValid() && m.Leases[0].Bits == 0 && !m.Leases[1].Addr.IsValid()
}

// WantsOnlyTemporary reports whether a DHCPv6 client got no address because it has only an IA_TA.
func (m *LastMessage) WantsOnlyTemporary() bool {
	return m.WantsTemporary && !m.WantsAddress && !m.WantsPrefix &&
		(m.Outcome == outcome.Informed || m.Outcome == outcome.NothingAsked)
}

// ServerDUID returns the DUID of the server that a DHCPv6 client names, with colons.
func (m *LastMessage) ServerDUID() string {
	duid, _ := hex.DecodeString(m.Server) // Details writes only hex digits.
	return config.FormatHardware(duid)
}

// Subnet returns the subnet of the client in the current configuration, or nil if the message had none.
func (m *LastMessage) Subnet(conf *config.Compiled) *config.CompiledSubnet {
	if conf == nil || m.Outcome == outcome.UnknownLink {
		return nil
	}
	link, known := conf.Link(m.Link)
	for _, a := range []netip.Addr{m.Leases[0].Addr, m.Relay} {
		if sub, ok := conf.SubnetOf(a); ok && (m.Link == "" || sub.Home().Link == link) {
			return sub.Home()
		}
	}
	if known && len(link.Subnets) > 0 {
		return link.Subnets[0].Home()
	}
	return nil
}

// DescribeOutcome returns the outcome of m in a few words.
func (m *LastMessage) DescribeOutcome() string {
	if given := strings.Join(m.addresses(), " and "); given != "" {
		if m.LacksPrefix() {
			given += " and no prefix"
		}
		switch m.Outcome {
		case outcome.Offered:
			return "was offered " + given + ", but has not requested it"
		case outcome.Renewed, outcome.RenewedWithoutQuorum:
			return "renewed " + given
		case outcome.ServedAlone:
			return "got " + given + " from a node without a quorum"
		}
		return "got " + given
	}
	address := "its address"
	if m.Address.IsValid() {
		address = m.Address.String()
	}
	switch m.Outcome {
	case 0:
		return "the outcome is known only to the later release on " + m.Node
	case outcome.OtherServer:
		if m.IsIPv6() {
			return "chose another DHCPv6 server, with the DUID " + m.ServerDUID()
		}
		return strings.TrimSuffix("chose another DHCP server, "+m.Server, ", ")
	case outcome.Denied, outcome.DeniedOffLink:
		return "was refused " + address
	case outcome.Released:
		return "released " + address
	case outcome.Declined:
		return "declined " + address + ", because another device uses it"
	case outcome.UnknownClient:
		return "no answer, because the cluster has no lease of " + address
	}
	switch {
	case m.WantsOnlyTemporary():
		return "requested only a temporary address (IA_TA), which the cluster does not assign"
	case m.Outcome == outcome.RecoveringTold:
	case m.Outcome.LacksAddress() && m.WantsPrefix && !m.WantsAddress:
		if m.Outcome == outcome.NoOpenPoolTold {
			return "no prefix pool is open to this router"
		}
		return "no free prefix"
	}
	if text := shortOutcomes[m.Outcome.String()]; text != "" {
		return text
	}
	first, _, _ := strings.Cut(m.Outcome.Meaning(), ". ")
	return strings.ToLower(first[:1]) + strings.TrimSuffix(first[1:], ".")
}

// shortOutcomes holds short forms for the common outcomes without an address, by keyword. It never changes.
var shortOutcomes = map[string]string{
	"exhausted":          "no free address",
	"exhausted_told":     "no free address",
	"no_open_pool":       "no pool is open to this client",
	"no_open_pool_told":  "no pool is open to this client",
	"recovering":         "the pool is closed while the cluster recovers after a restore",
	"recovering_told":    "the pool is closed while the cluster recovers after a restore",
	"addresses_in_use":   "other devices use the free addresses that the node has tried",
	"unknown_link":       "no subnet is configured for this link",
	"unknown_relay":      "the subnet does not list this relay agent",
	"untrusted_relay":    "relay-trust does not list this relay agent",
	"filtered":           "excluded by a class",
	"over_limit":         "the limit of addresses for its circuit, remote ID or class is reached",
	"rate_limited":       "dropped by a rate limit",
	"overloaded":         "dropped, because the node was overloaded",
	"no_quorum":          "no answer, because the cluster could not commit a lease",
	"out_of_touch":       "no answer, because the node had no contact with the leader",
	"new_identity":       "no answer, because a new client identifier or network card needs a quorum",
	"no_config":          "no answer, because the node had no configuration",
	"informed":           "got only options, and requested no address",
	"confirmed":          "was told that its addresses belong to this link",
	"address_not_needed": "needs no IPv4 address, because it prefers IPv6",
}

// describeVendorClass returns a vendor class as text without a final NUL, or else all its octets in hex.
func describeVendorClass(octets string) string {
	if text := strings.TrimRight(octets, "\x00"); lease.OctetsText(text) == text {
		return text
	}
	return lease.OctetsText(octets)
}

package devices

import (
	"encoding/hex"
	"net/netip"
	"slices"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/server/diag/explain"
	"port67/storage/config"
	"port67/storage/lease"
)

// datagram6 returns the described SOLICIT with its ingress.
func (d *messageBuilder) datagram6() (in server.Datagram, err error) {
	duid, err := config.ParseDUID(d.req.GetDuid())
	if err != nil {
		return in, api.ErrField("duid", "%v", err)
	}
	hw, err := hardwareOf(d.req.GetHardware())
	if err != nil {
		return in, err
	}
	in.Ingress.Hardware = string(hw)
	m := dhcp6.Message{Type: dhcp6.Solicit, XID: 0x657870, ClientID: duid, IAs: []dhcp6.ReplyIA{
		{Kind: dhcp6.IANA, IAID: d.iaid},
	}}
	if d.req.GetDelegation() {
		m.IAs = append(m.IAs, dhcp6.ReplyIA{Kind: dhcp6.IAPD, IAID: d.iaid})
	}
	if name := d.req.GetHostname(); name != "" {
		fqdn := append([]byte{0}, dhcp.HostnameLabels(name)...) // No flags (RFC 4704 §4.1).
		m.Options = append(m.Options, dhcp6.Option{Code: 39, Data: fqdn})
	}
	in.Payload = wire6.Encode(&m, nil)
	if d.model != nil && d.repeats6() {
		return d.repeated6()
	}
	return in, d.ingress6(&in)
}

// ingress6 fills in how the message arrives: through the named relay agent, on this node's interface on the
// named link, or on the named interface. If the node has no interface on the link, a relay agent is assumed.
func (d *messageBuilder) ingress6(in *server.Datagram) error {
	hardware := in.Ingress.Hardware
	link, from, err := d.relay6()
	if err != nil {
		return err
	}
	switch {
	case link.IsValid():
	case d.link != "":
		sub, on, err := d.onLink6(d.link)
		if err != nil {
			return err
		}
		if in.Ingress = on; on.Interface == "" {
			link = sub.Prefix.Addr().Next()
			from = link
			d.assumeRelay(link, sub.Link)
		}
	default:
		on, err := d.ingress()
		if err != nil {
			return err
		}
		in.Ingress = on
	}
	in.Ingress.Hardware, in.Ingress.Dst = hardware, netip.MustParseAddr("ff02::1:2")
	in.Ingress.Src = netip.MustParseAddrPort("[fe80::1]:546")
	if !link.IsValid() {
		return nil
	}
	for i := 0; i < len(d.served) && len(in.Ingress.Prefixes6) == 0; i++ { // The node's address, for templates.
		in.Ingress.Prefixes6 = d.served[i].Prefixes6
	}
	agent, err := d.agent()
	in.Ingress.Src = netip.AddrPortFrom(from, 547)
	in.Payload = agent.Forward6(in.Payload, link, []byte(hardware))
	return err
}

// relay6 returns a relay agent's address on the client's link, and its source address. They are the same
// unless the request gives both. Both are invalid if the request names no relay agent.
func (d *messageBuilder) relay6() (link, from netip.Addr, err error) {
	for _, a := range []struct {
		field, text string
		to          *netip.Addr
	}{{"relay", d.relay, &from}, {"link", d.link, &link}} {
		parsed, wrong := netip.ParseAddr(a.text)
		switch {
		case a.text == "", wrong != nil && a.field == "link": // A subnet, or a shared network.
		case wrong != nil || !parsed.Is6() || parsed.Is4In6():
			return link, from, api.ErrField(a.field, "%s: must be an IPv6 address of a relay agent", a.text)
		default:
			*a.to = parsed
		}
	}
	if !link.IsValid() {
		link = from
	}
	if !from.IsValid() {
		from = link
	}
	return link, from, nil
}

// onLink6 returns the named IPv6 subnet, or the first IPv6 subnet of the named shared network, and this
// node's interface on that link. If the node has no interface there, the interface name is empty.
func (d *messageBuilder) onLink6(name string) (*config.CompiledSubnet, dhcp.Ingress, error) {
	for _, l := range d.config.Links {
		for _, s := range l.Subnets {
			if s.Delegates || !s.Prefix.Addr().Is6() ||
				s.Prefix.String() != name && l.Name != name && (l.Twin == nil || l.Twin.Name != name) {
				continue
			}
			i := slices.IndexFunc(d.served, func(in dhcp.Ingress) bool {
				return slices.Contains(s.Interfaces, in.Interface) || l.Twin != nil && l.Twin.Contains(in.Local) ||
					slices.ContainsFunc(in.Prefixes6, func(p netip.Prefix) bool { return l.Contains(p.Addr()) })
			})
			if i < 0 {
				return s, dhcp.Ingress{}, nil
			}
			return s, d.served[i], nil
		}
	}
	return nil, dhcp.Ingress{}, api.ErrField("link",
		"%s: neither an IPv6 subnet nor a shared network that contains one: see dhcpctl subnet list", name)
}

// explanationOf6 converts an explanation for the API.
func explanationOf6(x *explain.OfIPv6) *adminv1.ExplainResponse {
	out := explanationOf(&explain.Explanation{
		Names: x.Names, Self: x.Self, Outcome: x.Outcome, Pools: x.Pools,
	})
	out.Message, out.Revision, out.Reply = x.Message(), x.Revision, ""
	if out.ReplyPacket = hex.EncodeToString(x.Payload); x.Reply.Type != 0 {
		out.Reply, out.Destination = x.Reply.Type.Word(), x.To.Addr.String()
	}
	out.Size, out.SizeMax, out.Steps = uint32(len(x.Payload)), 0, nil
	for _, l := range x.Lines() {
		out.Steps = append(out.Steps, &adminv1.ExplainStep{Topic: l.Topic, Text: l.Text})
	}
	if text := limitOf6(x); text != "" {
		out.Steps = append(out.Steps, &adminv1.ExplainStep{Topic: limitTopic, Text: text})
	}
	out.BootFile = bootFile6(x)
	var told lease.Seconds
	if out.Address, told = x.Lease(); told != 0 && told != lease.Infinite {
		out.LeaseTime = api.SecondsOf(told)
	}
	return out
}

// limitTopic is the topic of the step that names the limits of a refused client.
const limitTopic = "limit"

// limitOf6 returns the text of that step, or "" if no limit refuses the client anything.
func limitOf6(x *explain.OfIPv6) string {
	prefix := x.Reply.Type != 0 && dhcp6.MakeReply(&x.Decision, &x.Result).NoPrefix == outcome.OverLimit
	if !prefix && x.Outcome != outcome.OverLimit {
		return ""
	}
	return alarms.DescribeLimit(x.Decision.Config, x.Decision.Classes, prefix)
}

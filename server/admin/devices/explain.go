package devices

import (
	"cmp"
	"context"
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/boot"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/server/diag/explain"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt6"
)

// Explanations implements ExplainService.
type Explanations struct {
	adminv1.UnimplementedExplainServiceServer
	api.Backend
	Explainer api.Explainer
}

// Explain returns what a client would get, and why. Like a real message, it uses this node's own copy of the
// state without a barrier.
func (s *Explanations) Explain(ctx context.Context, req *adminv1.ExplainRequest,
) (*adminv1.ExplainResponse, error) {
	served := Explanations{Backend: s.Served(), Explainer: s.Explainer}
	return served.explain(ctx, req, nil)
}

// explain implements Explain. If of is not nil, its last messages and leases are not looked up again.
func (s *Explanations) explain(ctx context.Context, req *adminv1.ExplainRequest, of *device,
) (*adminv1.ExplainResponse, error) {
	var conf *config.Compiled
	var own []netip.Addr
	s.Cluster.Read(func(v storage.View) {
		conf = v.Config()
		n, _ := v.Node(s.Cluster.Self())
		own = n.Addresses
	})
	if conf == nil {
		return nil, cmp.Or(s.ErrUnapplied(),
			api.ErrState("CONFIG", "config", "no configuration yet: apply one with dhcpctl config apply FILE"))
	}
	d := messageBuilder{
		req: req, config: conf, own: own, served: s.Explainer.Served(), relay: req.GetRelay(), link: req.GetLink(),
		iface: req.GetInterface(), iaid: req.GetIaid(),
	}
	if err := d.resolveLink(); err != nil {
		return nil, err
	}
	last := s.recall(ctx, &d, of)
	var in server.Datagram
	var resp *adminv1.ExplainResponse
	var err error
	if req.GetDuid() != "" {
		if in, err = d.datagram6(); err == nil {
			x := s.Explainer.Explain6(ctx, in)
			resp = explanationOf6(x)
			s.addScript(resp, req.GetFile(), x.Machine())
		}
	} else if in, err = d.datagram(); err == nil {
		x := s.Explainer.Explain4(ctx, in)
		resp = explanationOf(x)
		s.addScript(resp, req.GetFile(), x.Machine())
	}
	if err != nil {
		return nil, err
	}
	resp.Assumed, resp.Packet = strings.Join(d.assumed, "; "), hex.EncodeToString(in.Payload)
	resp.Classes = withoutOtherBlocks(resp.GetClasses(), conf.Config)
	nameBlock(resp, conf.Config)
	resp.LastMessage = last.Describe(conf)
	if why := s.Explainer.Trouble(); why != "" {
		resp.Steps = slices.Insert(resp.Steps, 0, &adminv1.ExplainStep{
			Topic: "node",
			Text:  "currently answers no clients: " + why + "; the following steps show what it would do otherwise",
		})
	}
	return resp, nil
}

// explanationOf converts an explanation for the API.
func explanationOf(x *explain.Explanation) *adminv1.ExplainResponse {
	octets, most := x.Size()
	out := &adminv1.ExplainResponse{
		Node: x.Names[x.Self], Message: x.Message(), Outcome: x.Outcome.String(),
		OutcomeMeaning: x.Outcome.Meaning(), OutcomeRemedy: x.Remedy(), Reply: x.ReplyWord(),
		Destination: x.Destination(), Size: uint32(octets), SizeMax: uint32(most),
		ReplyPacket: hex.EncodeToString(x.Payload), Revision: x.Revision,
	}
	if out.OutcomeAdvice = new(out.GetOutcomeRemedy()); x.Outcome.NeedsNothing() {
		out.OutcomeAdvice = new(x.Outcome.Advice())
	}
	out.BootFile = bootFile(x)
	if a := x.Address(); a.IsValid() {
		out.Address = a.String()
	}
	if told, ok := x.LeaseTime(); ok && told != lease.Infinite {
		out.LeaseTime = api.SecondsOf(told)
	}
	for _, l := range x.Lines() {
		out.Steps = append(out.Steps, &adminv1.ExplainStep{Topic: l.Topic, Text: l.Text})
	}
	for _, c := range x.Classes() {
		out.Classes = append(out.Classes, &adminv1.ExplainClass{Name: c.Name, Verdict: c.Verdict, Why: c.Why})
	}
	for _, r := range x.Rungs() {
		out.Candidates = append(out.Candidates, &adminv1.ExplainCandidate{
			Source: sourceWord(r.Rung), Place: r.Where, Result: r.Verdict, Reason: r.Why,
		})
	}
	for _, p := range x.Pools {
		u := p.Use
		out.Pools = append(out.Pools, &adminv1.ExplainPool{
			Range: p.Pool.Range.String(), Open: p.Open, Classes: guardsOf(p.Pool), Usage: &adminv1.Usage{
				Size: u.Size, Used: u.Held, Free: u.Size - u.Held, Bound: u.Bound, Declined: u.Declined,
				Released: u.Released,
			},
		})
	}
	for _, o := range x.Options() {
		out.Options = append(out.Options, &adminv1.ExplainReplyOption{
			Code: uint32(o.Code), Name: o.Name, Value: o.Value, Sent: o.Sent, Origin: o.From, Why: o.Why,
			NoRoom: o.NoRoom,
		})
	}
	return out
}

// sourceWord converts a rung to the value of ExplainCandidate.source.
func sourceWord(rung string) string {
	switch rung {
	case "own":
		return "previous"
	case "asked":
		return "requested"
	}
	return rung
}

// guardsOf returns the classes to which a pool and its subnet are restricted.
func guardsOf(p *config.CompiledPool) []string { return slices.Concat(p.Subnet.Classes, p.Classes) }

// messageBuilder builds a client message from the description in an ExplainRequest.
type messageBuilder struct {
	req    *adminv1.ExplainRequest
	config *config.Compiled
	own    []netip.Addr // this node's addresses
	served []dhcp.Ingress
	// relay and link come from the request. If link is an address, it is a relay agent's address on that link.
	relay, link string

	// iface is the interface from the request, or from the client's last message.
	iface string
	// model is the client's last message, if the new message is to resemble it. clientID and agentInfo are
	// options 61 and 82 from that message or from the client's lease, for requests that do not describe them.
	model               *api.LastMessage
	clientID, agentInfo []byte
	// iaid is the IAID from the request or, if that is 0, from the client's lease.
	iaid uint32
	// recalled is true if a message or a lease of the client is known.
	recalled bool

	assumed []string
	giaddr  netip.Addr
}

// resolveLink replaces the name of a subnet in d.link with its prefix. The name of a shared network remains.
func (d *messageBuilder) resolveLink() error {
	if _, shared := d.config.Link(d.link); shared || !api.IsName(d.link) {
		return nil
	}
	family := adminv1.AddressFamily_ADDRESS_FAMILY_IPV4
	if d.req.GetDuid() != "" {
		family = adminv1.AddressFamily_ADDRESS_FAMILY_IPV6
	}
	prefix, err := api.SubnetNamed(d.config, d.link, family)
	if err != nil {
		return api.ErrField("link", "%v, or a shared network", err)
	}
	d.link = prefix.String()
	return nil
}

// datagram returns the message with its ingress.
func (d *messageBuilder) datagram() (server.Datagram, error) {
	var in server.Datagram
	var err error
	if _, wrong := netip.ParseAddr(d.link); wrong == nil && d.relay == "" {
		d.relay, d.link = d.link, ""
	}
	if d.giaddr, err = d.optionalAddr("relay", d.relay); err != nil {
		return in, err
	}
	ciaddr, err := d.optionalAddr("ciaddr", d.req.GetCiaddr())
	if err != nil {
		return in, err
	}
	const ciaddrAt, giaddrAt, packetMin = 12, 24, 240 // The rest of the packet may be malformed (RFC 2131 §2).
	if packet := d.req.GetPacket(); len(packet) >= packetMin {
		if g := netip.AddrFrom4([4]byte(packet[giaddrAt:])); !d.giaddr.IsValid() && !g.IsUnspecified() {
			d.giaddr = g
		}
		if c := netip.AddrFrom4([4]byte(packet[ciaddrAt:])); !c.IsUnspecified() {
			ciaddr = c
		}
	}
	if in.Ingress, err = d.ingress(); err != nil {
		return in, err
	}
	in.Ingress.Dst, in.Ingress.Src = netip.AddrFrom4([4]byte{255, 255, 255, 255}), netip.AddrPortFrom(zero, 68)
	switch {
	case d.giaddr.IsValid():
		in.Ingress.Src, in.Ingress.Dst = netip.AddrPortFrom(d.giaddr, 67), in.Ingress.Local
	case ciaddr.IsValid():
		in.Ingress.Src, in.Ingress.Dst = netip.AddrPortFrom(ciaddr, 68), in.Ingress.Local
	}
	in.Payload = slices.Clone(d.req.GetPacket())
	if len(in.Payload) == 0 {
		in.Payload = d.repeated4()
	}
	if len(in.Payload) == 0 {
		in.Payload, err = d.message(ciaddr)
	}
	return in, err
}

var zero = netip.IPv4Unspecified()

// optionalAddr parses the IPv4 address in a request field that may be empty.
func (d *messageBuilder) optionalAddr(field, text string) (netip.Addr, error) {
	if text == "" {
		return netip.Addr{}, nil
	}
	a, err := api.ParseAddr(field, text)
	if err == nil && !a.Is4() {
		err = api.ErrField(field, "%v: must be an IPv4 address", a)
	}
	return a, err
}

// ingress returns the interface on which the message arrives: the named interface, an interface on the named
// link, any interface for a relayed message, or else the node's only interface.
func (d *messageBuilder) ingress() (dhcp.Ingress, error) {
	switch {
	case d.iface != "":
		i := slices.IndexFunc(d.served, func(in dhcp.Ingress) bool {
			return in.Interface == d.iface
		})
		if i < 0 {
			return dhcp.Ingress{}, api.ErrField("interface", "%s is not served: clients are served on %s",
				d.iface, d.interfaces())
		}
		return d.served[i], nil
	case d.link != "":
		return d.onLink(d.link)
	case d.giaddr.IsValid():
		return d.anyInterface(), nil
	case len(d.served) == 1:
		return d.served[0], nil
	}
	return dhcp.Ingress{}, api.ErrField("link",
		"missing: give the client's location: one of the interfaces %s, a relay agent, or a subnet", d.interfaces())
}

// interfaces returns the names of the served interfaces for an error message.
func (d *messageBuilder) interfaces() string {
	var names []string
	for _, in := range d.served {
		names = append(names, in.Interface)
	}
	if len(names) == 0 {
		return "(none)"
	}
	return strings.Join(names, ", ")
}

// anyInterface returns an interface on which a relayed message could arrive, which is any interface with an
// address of this node.
func (d *messageBuilder) anyInterface() dhcp.Ingress {
	for _, in := range d.served {
		if in.Local.IsValid() {
			return in
		}
	}
	in := dhcp.Ingress{Local: zero}
	if len(d.own) > 0 {
		in.Local = d.own[0]
	}
	return in
}

// onLink returns the interface that this node has on a link. If it has none, a relay agent is assumed there.
func (d *messageBuilder) onLink(name string) (dhcp.Ingress, error) {
	i := slices.IndexFunc(d.config.Links, func(l *config.Link) bool {
		return l.Name == name || slices.ContainsFunc(l.Subnets, func(s *config.CompiledSubnet) bool {
			return s.Prefix.String() == name
		})
	})
	if i < 0 {
		return dhcp.Ingress{}, api.ErrField("link",
			"%s: not a subnet or shared network of the configuration: see dhcpctl subnet list", name)
	}
	link := d.config.Links[i]
	if d.giaddr.IsValid() {
		return d.anyInterface(), nil
	}
	for _, in := range d.served {
		if d.serves(&in, link) {
			return in, nil
		}
	}
	sub := link.Subnets[0]
	for _, s := range link.Subnets {
		if s.Prefix.String() == name {
			sub = s
		}
	}
	d.giaddr = d.likelyRelay(sub)
	d.assumeRelay(d.giaddr, link)
	return d.anyInterface(), nil
}

// likelyRelay returns an address of a relay agent for sub. If the client's lease has a link selection, the
// agent is not on the link, and relay-trust has accepted it.
func (d *messageBuilder) likelyRelay(sub *config.CompiledSubnet) netip.Addr {
	_, selects := lease.RelayOption(string(d.agentInfo), lease.SubOptionLinkSelection)
	_, selectsAsCisco := lease.RelayOption(string(d.agentInfo), lease.SubOptionLinkSelectionCisco)
	trusted := d.config.Config.RelayTrust.Agents
	switch {
	case len(sub.Relays) > 0:
		return sub.Relays[0]
	case len(trusted) > 0 && (selects || selectsAsCisco):
		return trusted[0].Addr()
	}
	return sub.Prefix.Addr().Next()
}

// serves reports whether the clients on an interface belong to link. Subnets that name the interface take
// precedence over the node's address on it.
func (d *messageBuilder) serves(in *dhcp.Ingress, link *config.Link) bool {
	named := d.config.OnInterface(in.Interface)
	if slices.ContainsFunc(named, func(s *config.CompiledSubnet) bool { return s.Prefix.Addr().Is4() }) {
		return slices.ContainsFunc(named, func(s *config.CompiledSubnet) bool { return s.Link == link })
	}
	return in.Local.IsValid() && link.Contains(in.Local)
}

// assumeRelay notes that the message is assumed to come through a relay agent.
func (d *messageBuilder) assumeRelay(relay netip.Addr, link *config.Link) {
	d.assumed = append(d.assumed,
		"relay agent "+relay.String()+", because this node has no interface on link "+link.Name)
}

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
	if len(hw) != lease.GUIDLen { // A port shows its GUID only in its DUID.
		in.Ingress.Hardware = string(hw)
	}
	m := dhcp6.Message{Type: dhcp6.Solicit, XID: 0x657870, ClientID: duid, IAs: []dhcp6.ReplyIA{
		{Kind: dhcp6.IANA, IAID: d.iaid},
	}}
	if d.req.GetDelegation() {
		m.IAs = append(m.IAs, dhcp6.ReplyIA{Kind: dhcp6.IAPD, IAID: d.iaid})
	}
	if name := d.req.GetHostname(); name != "" {
		fqdn := append([]byte{0}, dhcp.HostnameLabels(name)...) // No flags (RFC 4704 §4.1).
		m.Options = append(m.Options, dhcp6.Option{Code: opt6.FQDN, Data: fqdn})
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
	in.Payload = wire6.Agent(agent).Forward(in.Payload, link, []byte(hardware))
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
	address, told := x.Lease(dhcp6.IANA)
	prefix, toldPrefix := x.Lease(dhcp6.IAPD)
	if address == "" {
		address, told, prefix = prefix, toldPrefix, ""
	}
	out.Address, out.Prefix = address, prefix
	if told != 0 && told != lease.Infinite {
		out.LeaseTime = api.SecondsOf(told)
	}
	return out
}

// limitTopic is the topic of the step that names the limits of a refused client.
const limitTopic = "limit"

// limitOf6 returns the text of that step, or "" if no limit refuses the client anything.
func limitOf6(x *explain.OfIPv6) string {
	prefix := x.Reply.Type != 0 &&
		dhcp6.MakeReply(&x.Decision, &x.Result, new(dhcp6.Scratch)).NoPrefix == outcome.OverLimit
	if !prefix && x.Outcome != outcome.OverLimit {
		return ""
	}
	return alarms.DescribeLimit(x.Decision.Config, x.Decision.Classes, prefix)
}

// addScript adds the boot script that the client m would get, if the request names one. m is nil if the
// client would get no reply.
func (s *Explanations) addScript(resp *adminv1.ExplainResponse, file string, m *config.Machine) {
	if file == "" {
		return
	}
	if m == nil || !m.Address.IsValid() {
		resp.ScriptRefusal = "the client would get no address"
		return
	}
	var a boot.Answer
	s.Cluster.Read(func(v storage.View) {
		name := boot.ScriptName(v.Config(), "", config.BootFileName(file))
		a = boot.ForView(v, m, name)
	})
	script, err := a.Script(nil)
	resp.Script = script
	if err != nil {
		resp.ScriptRefusal = err.Error()
	} else if a.Order == nil {
		resp.ScriptRefusal = "boot-scripts has no script of that name, so the node would look in boot.folder"
	}
}

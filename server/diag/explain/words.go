package explain

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"port67/internal/humanize"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp/turn"
	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// Line is one step of an explanation, with its topic.
type Line struct{ Topic, Text string }

// InUseTopic is the topic of the step that describes Explanation.Earlier.
const InUseTopic = "in use"

// describe says which addresses were passed over, and why. It returns "" if there were none.
func (s *Search) describe() string {
	if s.Count == 0 {
		return ""
	}
	text := "at " + s.Time.UTC().Format(time.DateTime) + " UTC, the node passed over an address for the " +
		"client, because " + s.First.Describe()
	if s.Count > 1 {
		text += fmt.Sprintf("; it passed over %d in all", s.Count)
	}
	return text
}

// Reason explains the outcome for this particular client and link.
func (x *Explanation) Reason() string {
	switch {
	case x.Outcome.LacksAddress() && x.Shortage != nil:
		return x.Shortage.What()
	case x.Outcome == outcome.AddressesInUse && len(x.Trace.Decision.PassedOver) > 0:
		return "the free addresses are in use: " + x.Trace.Decision.PassedOver[0].Describe()
	case x.Outcome == outcome.UnknownLink || x.Outcome == outcome.UnknownRelay:
		return x.whereAndWhy()
	}
	return x.Outcome.Meaning()
}

// Remedy returns what an operator should do about the outcome.
func (x *Explanation) Remedy() string {
	switch {
	case x.Outcome.LacksAddress() && x.Shortage != nil:
		return x.Shortage.Remedy()
	case x.Outcome == outcome.UnknownRelay:
		if sub, ok := x.Config.SubnetOf(x.Trace.Where); ok {
			return fmt.Sprintf("Add %v to the relays of subnet %v, or find out which device sends from that address.",
				x.Query.GIAddr,
				sub.Prefix)
		}
	}
	return x.Outcome.Remedy()
}

// Message returns the message type and, for a REQUEST, the state of the client.
func (x *Explanation) Message() string {
	word := x.Query.Type.Word()
	switch {
	case x.Outcome == outcome.Malformed:
		return "not a DHCP message"
	case x.Query.Type != dhcp4.Request || x.Trace.Mode == 0:
		return word
	}
	return word + " (" + modeWord(x.Trace.Mode) + ")"
}

// modeWord returns the name of a client's state as in RFC 2131 §4.3.2.
func modeWord(m storage.Mode) string {
	switch m {
	case storage.Selecting:
		return "selecting"
	case storage.InitReboot:
		return "init-reboot"
	case storage.Renewing:
		return "renewing"
	case storage.Rebinding:
		return "rebinding"
	case storage.BOOTP:
		return "BOOTP"
	}
	return "no state"
}

// Lines returns the steps that led to the outcome.
func (x *Explanation) Lines() []Line {
	var out []Line
	add := func(topic, text string) {
		if text != "" {
			out = append(out, Line{topic, text})
		}
	}
	add("way", x.way())
	if x.Err != nil {
		add("trouble", x.Err.Error())
	}
	if x.Outcome == outcome.Malformed || x.Config == nil || x.Query.Type == dhcp4.LeaseQuery {
		return out
	}
	add("link", x.whereAndWhy())
	add("client", x.who())
	if x.Trace.Denied {
		add("denied", "the client is in a class that is not served: "+strings.Join(x.deniedBy(), ", "))
	}
	add("reservation", x.reservation())
	if x.Recovery != 0 {
		add("recovery", "the cluster was restored from a backup: new clients get no address from a pool "+
			"until the pool has recovered")
	}
	for i := range x.Leases {
		add("lease", x.describeLease(&x.Leases[i]))
	}
	if x.Shortage != nil && x.Shortage.Lacks() && (x.Outcome.LacksAddress() || x.Shortage.Reserved()) {
		add("addresses", x.Shortage.What())
	}
	add(InUseTopic, x.Earlier.describe())
	add("name", x.Name)
	client, _ := x.Query.ClientKey()
	add("turn", x.turn(client))
	add("cluster", x.cluster())
	for _, l := range x.times() {
		add(l.Topic, l.Text)
	}
	for _, l := range x.bootFields() {
		add(l.Topic, l.Text)
	}
	if x.Payload != nil {
		add("server", x.Trace.ServerID.String())
	}
	return out
}

// way describes how the message arrived.
func (x *Explanation) way() string {
	in := &x.Ingress
	at := ""
	if in.Interface != "" {
		at = " on " + in.Interface
	}
	if x.Outcome != outcome.Malformed && x.Query.Relayed() {
		return fmt.Sprintf("relayed by %v%s", x.Query.GIAddr, at)
	}
	return fmt.Sprintf("directly%s, from %v to %v", at, in.Src.Addr(), in.Dst)
}

// whereAndWhy describes the client's link, and how the link was determined.
func (x *Explanation) whereAndWhy() string {
	t := &x.Trace
	var by string
	switch t.By {
	case dhcp4.ByLinkSelection:
		by = fmt.Sprintf("link selection %v of the relay agent", t.Where)
	case dhcp4.BySubnetSelection:
		by = fmt.Sprintf("subnet selection %v of the client (option 118)", t.Where)
	case dhcp4.ByGIAddr:
		by = fmt.Sprintf("giaddr %v", t.Where)
	case dhcp4.ByAddress:
		by = fmt.Sprintf("the client's address %v", t.Where)
	case dhcp4.ByInterface:
		own := humanize.Commas(x.Ingress.Prefixes, netip.Prefix.String)
		by = "the addresses of the interface: " + cmp.Or(own, "none")
		if t.Subnet != nil && slices.Contains(t.Subnet.Interfaces, x.Ingress.Interface) {
			by = "interface " + x.Ingress.Interface + ", which the subnet lists"
		}
	default:
		return ""
	}
	switch {
	case t.Decision.Silence == outcome.UnknownRelay:
		listed := ""
		if sub, ok := x.Config.SubnetOf(t.Where); ok {
			listed = fmt.Sprintf(" (%v: %v)", sub.Prefix, sub.Relays)
		}
		return "the relay agent is not in the subnet's list" + listed + "; the subnet was found by " + by
	case t.Subnet == nil:
		return "no subnet is configured for " + by
	case t.Subnet.Link.Name != t.Subnet.Prefix.String():
		return fmt.Sprintf("%s, by %s in its subnet %v", t.Subnet.Link.Name, by, t.Subnet.Prefix)
	}
	return fmt.Sprintf("%v, by %s", t.Subnet.Prefix, by)
}

// who describes how the client is identified.
func (x *Explanation) who() string {
	key, ok := x.Query.ClientKey()
	hw := lease.HardwareKey(x.Query.HType, x.Query.Hardware()).String()
	if !ok {
		return "unknown: the message has neither client identifier nor hardware address"
	}
	if _, _, is := key.Hardware(); is {
		return key.String() + ", by its hardware address"
	}
	if guid := lease.GUIDOf(key, ""); guid != "" && len(x.Query.Hardware()) == 0 {
		return key.String() + ", by its client identifier; GUID " + lease.FormatHardware([]byte(guid))
	}
	return key.String() + ", by its client identifier; hardware address " + hw
}

// deniedBy returns the classes of the client that are not served.
func (x *Explanation) deniedBy() []string {
	var out []string
	for _, name := range x.Trace.Decision.Classes {
		if x.Trace.Decision.Config.Denies([]string{name}) {
			out = append(out, name)
		}
	}
	return out
}

// reservation describes the client's reservation.
func (x *Explanation) reservation() string {
	r := x.Trace.Reservation
	switch {
	case x.Trace.Subnet == nil:
		return ""
	case r == nil:
		return "none on this link"
	}
	what := "settings, but no address"
	if r.Address.IsValid() {
		what = r.Address.String()
	}
	if names := r.AllHostnames(); len(names) > 0 {
		what += ", host name " + strings.Join(names, " or ")
	}
	if r.Subnet == nil {
		return fmt.Sprintf("%s, global, matched by %s", what, x.Trace.ReservedBy)
	}
	return fmt.Sprintf("%s in subnet %v, matched by %s", what, r.Subnet.Prefix, x.Trace.ReservedBy)
}

// describeLease describes a lease of the client.
func (x *Explanation) describeLease(l *lease.Lease) string {
	status := l.StatusAt(x.Clock)
	text := fmt.Sprintf("%v, %s", l.Addr, status)
	switch {
	case l.Booked == lease.Never:
		text += ", booked permanently"
	case l.Booked > x.Clock:
		text += fmt.Sprintf(", booked for another %s", config.FormatSeconds(x.Clock.Until(l.Booked)))
	case l.Withheld > x.Clock:
		text += fmt.Sprintf(", withheld for another %s", config.FormatSeconds(x.Clock.Until(l.Withheld)))
	case l.FreeFrom() > x.Clock:
		text += fmt.Sprintf(", free for others in %s", config.FormatSeconds(x.Clock.Until(l.FreeFrom())))
	default:
		text += ", free for others"
	}
	if key, _ := x.Query.ClientKey(); l.Client != key {
		text += ", under " + l.Client.String()
	}
	return text
}

// turn describes which node answers a client first, and how long this node waits for it.
func (x *Explanation) turn(client lease.Key) string {
	const skipped = "does not answer such messages, or does not receive them"
	v, self, wait := &x.Turn, x.node(x.Self), x.Wait.Round(10*time.Millisecond)
	whose := fmt.Sprintf("%s answers clients of bucket %d", x.node(v.First), client.Bucket())
	switch {
	case v.Chosen:
		whose = "the client chose " + x.node(v.First)
	case v.Leads:
		whose = x.node(v.First) + " answers as the leader"
	case v.Replaces != "" && v.Replaces == v.First:
		whose = fmt.Sprintf("the leader %s %s", x.node(v.First), skipped)
	case v.Replaces != "":
		whose = fmt.Sprintf("the leader %s %s, so %s", x.node(v.Replaces), skipped, whose)
	}
	switch v.Why {
	case turn.Private:
		return v.Why.String() + ", which answers at once"
	case turn.IsFirst:
		return whose + ", at once"
	case turn.Waited, turn.Repeated, turn.OthersSilent:
		return fmt.Sprintf("%s, but %s answers at once: %v", whose, self, v.Why)
	case turn.Behind:
		return fmt.Sprintf("%s; %s waits %v for %s, and answers if there is no reply by then",
			whose, self, wait, strings.Join(humanize.Each(v.Ahead, x.node), ", then "))
	case turn.NoBootFiles, turn.NoQuorum:
		return fmt.Sprintf("%s waits %v: %v", self, wait, v.Why)
	}
	return ""
}

// cluster describes the command that would be proposed to the cluster, and its result.
func (x *Explanation) cluster() string {
	ask := ""
	switch c := x.Command.(type) {
	case storage.Bind:
		ask = "to bind an address"
		if c.Addr.IsValid() {
			ask = "to bind " + c.Addr.String()
		}
	case storage.Offer:
		ask = fmt.Sprintf("for any free address, because this node's part of the pool is used up; the preferred "+
			"address is %v", c.Wish)
	case storage.Release:
		ask = "to release " + c.Addr.String()
	case storage.Decline:
		ask = "to quarantine " + c.Addr.String()
	default:
		return x.unasked()
	}
	r := &x.Result
	if r.Refusal != storage.Granted {
		return fmt.Sprintf("would be asked %s, and would refuse: %s", ask, r.Detail)
	}
	text := fmt.Sprintf("would be asked %s, and would agree", ask)
	if r.Lease.Booked == lease.Never {
		return text + "; booked permanently"
	}
	if r.Lease.Booked > x.Clock {
		text += "; booked for " + config.FormatSeconds(x.Clock.Until(r.Lease.Booked))
	}
	return text
}

// unasked explains why nothing would be proposed.
func (x *Explanation) unasked() string {
	switch {
	case x.Payload == nil:
		return ""
	case x.Outcome == outcome.Offered:
		return "not asked: this node holds the offer until the client accepts it"
	case x.Outcome == outcome.Renewed && x.Extends:
		return "not asked before the reply: the address is booked for long enough; the booking is extended later"
	case x.Outcome == outcome.Renewed:
		return "not asked: the address is booked for long enough"
	}
	return "not asked: nothing is granted"
}

// levels returns the levels of the configuration that the reply is made from.
func (x *Explanation) levels() []config.Level {
	t := &x.Trace
	if t.Effective == nil {
		return nil
	}
	g := &t.Granted
	levels := t.Decision.Config.Levels(g.Subnet, g.Pool, g.Reservation, t.Decision.Classes)
	return t.Effective.WithoutSkipped(levels)
}

// LeaseTime returns the lease time in the reply, or false if the reply has none.
func (x *Explanation) LeaseTime() (lease.Seconds, bool) {
	m := &x.Trace.Message
	if x.Payload == nil || m.Type != dhcp4.ACK && m.Type != dhcp4.OfferMsg || x.Query.Type == dhcp4.Inform ||
		x.Trace.Effective == nil {
		return 0, false
	}
	return x.Trace.Granted.AckedTime, true
}

// times describes where the lease time and the timers come from.
func (x *Explanation) times() []Line {
	told, ok := x.LeaseTime()
	if !ok {
		return nil
	}
	e, levels := x.Trace.Effective, x.levels()
	usual := config.Origin(
		x.timeLevels(e.LeaseDefault, func(l *config.LeaseTimes) *lease.Seconds { return l.Default }),
		func(s *config.Settings) bool { return s.Lease.Default != nil })
	bound := func(d lease.Seconds, written func(*config.LeaseTimes) *lease.Seconds) string {
		return describeBound(x.timeLevels(d, written), d, written)
	}
	asked := "the client asks for none"
	if b, _ := x.Query.Options.Get(opt4.LeaseTime); len(b) == 4 {
		asked = "the client asks for " + config.FormatSeconds(lease.Seconds(binary.BigEndian.Uint32(b)))
	}
	longest := bound(e.LeaseMax, func(l *config.LeaseTimes) *lease.Seconds { return l.Max })
	if !e.HasLeaseMax() {
		longest = config.FormatSeconds(e.LeaseMax) + " (the default lease time, because lease.max is not set)"
	}
	text := fmt.Sprintf("%s: %s; default %s (%s), from %s to %s", config.FormatSeconds(told), asked,
		config.FormatSeconds(e.LeaseDefault), usual,
		bound(e.LeaseMin, func(l *config.LeaseTimes) *lease.Seconds { return l.Min }), longest)
	if b, _ := x.Query.Options.Get(opt4.LeaseTime); len(b) != 4 && told != e.LeaseDefault {
		text += "; this is the remaining time of the lease or its booking"
	}
	timer := func(share config.Permille, after lease.Seconds) string {
		if after != 0 {
			return config.FormatSeconds(after)
		}
		return share.String()
	}
	timers := fmt.Sprintf("T1 at %s (%s), T2 at %s (%s)", timer(e.T1, e.T1After), config.Origin(levels, setsT1),
		timer(e.T2, e.T2After), config.Origin(levels, setsT2))
	return []Line{{"lease time", text}, {"timers", timers}}
}

// timeLevels returns the levels from which the lease time d comes. They omit the reservation if it sets a
// longer time than the client gets with a substitute address.
func (x *Explanation) timeLevels(d lease.Seconds, written func(*config.LeaseTimes) *lease.Seconds,
) []config.Level {
	g := &x.Trace.Granted
	decision := x.Trace.Decision
	all := decision.Config.Levels(g.Subnet, g.Pool, g.Reservation, decision.Classes)
	outer := decision.Config.Levels(g.Subnet, g.Pool, nil, decision.Classes)
	var reserved lease.Seconds
	for _, l := range all[len(outer):] {
		if t := written(&l.Settings.Lease); t != nil {
			reserved = *t
		}
	}
	if g.Pool != nil && reserved > d {
		return outer
	}
	return all
}

// describeBound returns a minimum or maximum lease time with its level. With the form lease: 1h, the default
// of a level can move a bound.
func describeBound(levels []config.Level, bound lease.Seconds,
	written func(*config.LeaseTimes) *lease.Seconds,
) string {
	single := slices.ContainsFunc(levels, func(l config.Level) bool { return l.Settings.Lease.Single })
	origin := config.Origin(levels, func(s *config.Settings) bool {
		return written(&s.Lease) != nil || single && s.Lease.Default != nil && *s.Lease.Default == bound
	})
	return config.FormatSeconds(bound) + " (" + origin + ")"
}

func setsT1(s *config.Settings) bool { return s.T1 != nil || s.T1After != nil }
func setsT2(s *config.Settings) bool { return s.T2 != nil || s.T2After != nil }

// Destination describes where the reply is sent. It is empty if there is no reply.
func (x *Explanation) Destination() string {
	to := &x.To
	switch {
	case x.Payload == nil:
		return ""
	case to.Kind == dhcp.DestBroadcast:
		return fmt.Sprintf("broadcast on %s, port %d", cmp.Or(x.Ingress.Interface, "the link"), to.Port)
	case to.Kind == dhcp.DestRaw:
		return fmt.Sprintf("%v port %d, to the hardware address %s on %s without ARP", to.Addr, to.Port,
			config.FormatHardware(to.HW[:]), cmp.Or(x.Ingress.Interface, "the link"))
	case x.Query.Relayed() && to.Addr == x.Query.GIAddr:
		return fmt.Sprintf("the relay at %v port %d", to.Addr, to.Port)
	}
	return fmt.Sprintf("%v port %d, by the routing table", to.Addr, to.Port)
}

// ReplyWord returns the type of the reply, or "" if there is no reply.
func (x *Explanation) ReplyWord() string {
	switch {
	case x.Payload == nil:
		return ""
	case x.Trace.Message.Type == dhcp4.OfferMsg && x.Trace.Decision.Answer.Instead != 0:
		return "OFFER of no address"
	case x.Trace.Message.Type == dhcp4.OfferMsg:
		return "OFFER"
	case x.Trace.Message.Type == dhcp4.ACK:
		return "ACK"
	case x.Trace.Message.Type == dhcp4.NAK:
		return "NAK"
	case x.Query.Type == 0:
		return "BOOTREPLY"
	}
	return "answer to a leasequery"
}

// Size returns the size of the reply in octets, including the IP and UDP headers, and the maximum size
// allowed.
func (x *Explanation) Size() (octets, most int) {
	if x.Payload == nil {
		return 0, 0
	}
	return len(x.Payload) + 28, x.Trace.Message.MaxSize
}

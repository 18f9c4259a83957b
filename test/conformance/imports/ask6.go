package imports

import (
	"encoding/binary"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/test/conformance/table6"
)

// The IPv6 addresses of the server, and of the relay agent that is nearest to it.
const server6, relay6 = "2001:db8:67::2", "2001:db8:67::1"

// compare6 is compare for a DHCPv6 client.
func (p *caseRun) compare6(n int) error {
	c := &p.c.Clients[n]
	theirs, err := p.wire6.Hear(c.draft6(n, nil, nil), !p.patient)
	if err != nil {
		return err
	}
	ours, err := p.node6.Hear(c.draft6(n, nil, leases(theirs)), false)
	if err != nil {
		return err
	}
	if theirs == nil && c.isServed(ours) && !p.patient {
		return errSilence
	}
	offered := leases(theirs)
	if len(offered) > 0 {
		p.chosen[n] = offered
	}
	if len(offered) > 0 && slices.Equal(offered, leases(ours)) {
		if theirs, err = p.wire6.Hear(c.draft6(n, theirs, offered), false); err != nil {
			return err
		}
		if ours, err = p.node6.Hear(c.draft6(n, ours, offered), false); err != nil {
			return err
		}
	}
	p.note(c.differences6(theirs, ours))
	return nil
}

// reverse6 is reverse for a DHCPv6 client.
func (p *caseRun) reverse6(n int) error {
	c := &p.c.Clients[n]
	reply, err := p.node6.Hear(c.draft6(n, nil, nil), false)
	ours := leases(reply)
	if err != nil || len(ours) == 0 {
		return err
	}
	reply, err = p.wire6.Hear(c.draft6(n, nil, ours), true)
	if theirs := leases(reply); len(theirs) > 0 && !slices.Equal(theirs, ours) {
		p.note([]Difference{{Client: c, What: "choice", Theirs: fmt.Sprint(theirs), Ours: fmt.Sprint(ours)}})
	} else {
		p.comparePools(n, ours)
	}
	return err
}

// leases returns the valid addresses and prefixes of a reply, which may be nil. Addresses come first.
func leases(r *table6.Reply) []netip.Prefix {
	if r == nil {
		return nil
	}
	var out []netip.Prefix
	for _, ia := range r.IAs {
		for _, l := range ia.Leases {
			if l.Valid > 0 {
				out = append(out, l.Prefix)
			}
		}
	}
	slices.SortStableFunc(out, func(a, b netip.Prefix) int { return b.Bits() - a.Bits() })
	return out
}

func formatLease(p netip.Prefix) string {
	if p.IsSingleIP() {
		return p.Addr().String()
	}
	return p.String()
}

// isServed reports whether a reply is of use to the client. An ADVERTISE without a lease is like silence.
func (c *Client) isServed(r *table6.Reply) bool {
	return r != nil && (c.Kind == Inform6 || len(leases(r)) > 0)
}

// differences6 compares two replies, either of which may be nil.
func (c *Client) differences6(theirs, ours *table6.Reply) []Difference {
	a, b := c.values6(theirs), c.values6(ours)
	names := []string{"answer"}
	if a["answer"] == b["answer"] {
		all := maps.Clone(a)
		maps.Copy(all, b)
		names = slices.Sorted(maps.Keys(all))
	}
	var out []Difference
	for _, what := range names {
		if a[what] != b[what] {
			out = append(out, Difference{Client: c, What: what, Theirs: a[what], Ours: b[what]})
		}
	}
	return out
}

// values6 returns the parts of a reply by their names in a Difference: "answer", "option6 23", "address" and
// "prefix". The last two also occur with " valid", " preferred", " T1", " T2" and " excluded". Times are
// decimal seconds. The DUIDs and the status text are omitted.
func (c *Client) values6(r *table6.Reply) map[string]string {
	if !c.isServed(r) {
		return map[string]string{"answer": "silence"}
	}
	out := map[string]string{"answer": r.Message.MessageType.String()}
	add := func(what, value string) {
		if out[what] != "" {
			out[what] += " "
		}
		out[what] += value
	}
	for _, ia := range r.IAs {
		what := map[dhcpv6.OptionCode]string{dhcpv6.OptionIANA: "address", dhcpv6.OptionIAPD: "prefix"}[ia.Kind]
		for _, l := range ia.Leases {
			add(what, formatLease(l.Prefix))
			add(what+" valid", strconv.Itoa(int(l.Valid)))
			add(what+" preferred", strconv.Itoa(int(l.Preferred)))
			add(what+" T1", strconv.Itoa(int(ia.T1)))
			add(what+" T2", strconv.Itoa(int(ia.T2)))
			add(what+" excluded", octets(l.Excluded))
		}
	}
	omitted := []dhcpv6.OptionCode{
		dhcpv6.OptionClientID, dhcpv6.OptionServerID, dhcpv6.OptionIANA, dhcpv6.OptionIAPD, dhcpv6.OptionStatusCode,
	}
	for _, o := range r.Message.Options.Options {
		if !slices.Contains(omitted, o.Code()) {
			add(fmt.Sprintf("option6 %d", o.Code()), octets(append([]byte{}, o.ToBytes()...)))
		}
	}
	return out
}

// draft6 builds the first message of the n-th client, or its REQUEST after an offer. The message names the
// wanted addresses and prefixes.
func (c *Client) draft6(n int, offer *table6.Reply, wanted []netip.Prefix) *table6.Draft {
	hardware := c.hardware(n)
	m := &dhcpv6.Message{MessageType: dhcpv6.MessageTypeSolicit}
	if c.Kind == Inform6 {
		m.MessageType = dhcpv6.MessageTypeInformationRequest
	}
	if offer != nil {
		m.MessageType = dhcpv6.MessageTypeRequest
		m.AddOption(dhcpv6.OptServerID(offer.Message.Options.ServerID()))
	}
	m.TransactionID = dhcpv6.TransactionID{byte(m.MessageType), byte(n >> 8), byte(n)}
	for _, o := range append(c.options6(hardware), c.associations(wanted)...) {
		m.AddOption(o.generic())
	}
	d := &table6.Draft{
		Message:  m,
		Whole:    m,
		Hardware: hardware,
		Src:      netip.AddrPortFrom(table6.LinkLocal(hardware), dhcpv6.DefaultClientPort),
		Dst:      netip.MustParseAddr("ff02::1:2"),
	}
	if c.Relay == "" {
		return d
	}
	relayed := &dhcpv6.RelayMessage{
		MessageType: dhcpv6.MessageTypeRelayForward,
		LinkAddr:    netip.MustParseAddr(c.Relay).AsSlice(),
		PeerAddr:    d.Src.Addr().AsSlice(),
	}
	for _, o := range append([]Option6{{79, "\x00\x01" + string(hardware[:])}}, c.RelayOptions6...) {
		relayed.AddOption(o.generic())
	}
	relayed.AddOption(dhcpv6.OptRelayMessage(m))
	d.Whole = relayed
	d.Src = netip.AddrPortFrom(netip.MustParseAddr(relay6), dhcpv6.DefaultServerPort)
	d.Dst = netip.MustParseAddr(server6)
	return d
}

func (o Option6) generic() dhcpv6.Option {
	return &dhcpv6.OptionGeneric{OptionCode: dhcpv6.OptionCode(o.Code), OptionData: []byte(o.Data)}
}

// options6 returns the options that all messages of the client have.
func (c *Client) options6(hardware [6]byte) []Option6 {
	duid := c.ClientID
	if duid == "" {
		duid = "\x00\x03\x00\x01" + string(hardware[:])
	}
	out := []Option6{{1, duid}, {8, "\x00\x00"}}
	asks := c.Asks6
	if asks == nil {
		asks = everything6()
	}
	var list []byte
	for _, code := range asks {
		list = binary.BigEndian.AppendUint16(list, code)
	}
	if list != nil {
		out = append(out, Option6{6, string(list)})
	}
	if c.User != "" {
		out = append(out, Option6{15, counted(c.User)})
	}
	if c.Vendor != "" {
		out = append(out, Option6{16, string(binary.BigEndian.AppendUint32(nil, c.Enterprise)) + counted(c.Vendor)})
	}
	if c.Firmware != "" {
		out = append(out, Option6{61, c.Firmware})
	}
	return append(out, c.Options6...)
}

// everything6 returns the options that a client can request, and some unassigned codes.
func everything6() []uint16 {
	out := []uint16{17}
	for code := uint16(21); code < 255; code++ {
		if code != 25 && code != 26 {
			out = append(out, code)
		}
	}
	return out
}

// counted returns s after its length in two octets.
func counted(s string) string { return string(binary.BigEndian.AppendUint16(nil, uint16(len(s)))) + s }

// associations returns the client's IA_NA and IA_PD, with the wanted addresses and prefixes.
func (c *Client) associations(wanted []netip.Prefix) []Option6 {
	const times = "\x00\x00\x00\x00\x00\x00\x00\x00"
	addresses := Option6{3, "\x00\x00\x00\x01" + times}
	prefixes := Option6{25, "\x00\x00\x00\x02" + times}
	for _, w := range wanted {
		if w.IsSingleIP() {
			addresses.Data += "\x00\x05" + counted(string(w.Addr().AsSlice())+times)
		} else {
			prefixes.Data += "\x00\x1a" + counted(times+string(append([]byte{byte(w.Bits())}, w.Addr().AsSlice()...)))
		}
	}
	return map[Kind][]Option6{Address6: {addresses}, Prefix6: {prefixes}, Both6: {addresses, prefixes}}[c.Kind]
}

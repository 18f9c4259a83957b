package devices

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin/api"
	"port67/server/dhcp"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/server/diag/lastseen"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
)

// draft is a message under construction.
type draft struct {
	dhcp4.Query
	err error // the first error
}

func (m *draft) has(code uint8) bool {
	_, ok := m.Options.Get(code)
	return ok
}

// fail records err unless there is an earlier error.
func (m *draft) fail(err error) {
	if m.err == nil {
		m.err = err
	}
}

// message builds the described message.
func (d *messageBuilder) message(ciaddr netip.Addr) ([]byte, error) {
	req := d.req
	m := &draft{}
	m.XID, m.CIAddr, m.GIAddr = binary.BigEndian.Uint32([]byte(explainXID)), ciaddr, d.giaddr
	if req.GetBroadcast() {
		m.Flags = 0x8000
	}
	if d.giaddr.IsValid() {
		m.Hops = 1
	}
	d.client(m)
	d.kind(m)
	for _, a := range []struct {
		field, text string
		code        uint8
	}{
		{"requested_address", req.GetRequestedAddress(), opt4.RequestedAddress},
		{"server_id", req.GetServerId(), opt4.ServerID},
	} {
		addr, err := d.optionalAddr(a.field, a.text)
		if err != nil {
			m.fail(err)
		} else if addr.IsValid() {
			m.Options.Append(a.code, addr.AsSlice())
		}
	}
	if s := req.GetHostname(); s != "" {
		m.Options.Append(opt4.Hostname, []byte(s))
	}
	if s := req.GetVendorClass(); s != "" {
		m.Options.Append(opt4.VendorClass, []byte(s))
	}
	if s := req.GetUserClass(); s != "" {
		m.Options.Append(opt4.UserClass, []byte(s))
	}
	if req.Architecture != nil {
		m.Options.Append(opt4.Architecture, binary.BigEndian.AppendUint16(nil, uint16(req.GetArchitecture())))
	}
	d.others(m)
	agent, err := d.agent()
	m.fail(err)
	if info := agent.Info(); len(info) > 0 {
		m.Options.Append(opt4.RelayInfo, info)
	}
	d.inherit(m)
	return wire4.Pad(wire4.EncodeRequest(&m.Query)), m.err
}

// client writes the client's hardware address and client identifier.
func (d *messageBuilder) client(m *draft) {
	hw, err := hardwareOf(d.req.GetHardware())
	m.fail(err)
	switch {
	case len(hw) == lease.GUIDLen:
		d.port(m, hw)
	case len(hw) > 0:
		m.HType, m.HLen = 1, byte(len(hw))
		copy(m.CHAddr[:], hw)
	}
	if text := d.req.GetClientId(); text != "" {
		id, err := config.ParseClientID(text)
		if err != nil {
			m.fail(api.ErrField("client_id", "%v", err))
			return
		}
		m.Options.Append(opt4.ClientID, id)
	}
	if d.req.GetHardware() == "" && d.req.GetClientId() == "" {
		m.fail(api.ErrField("hardware", "missing: the client is not identified: give its hardware address, its "+
			"client identifier, or both"))
	}
}

// port describes the client as an InfiniBand port (RFC 4390 §2.1). A port that no node knows gets the client
// identifier that Mellanox's firmware sends.
func (d *messageBuilder) port(m *draft, guid []byte) {
	m.HType = lease.HTypeInfiniBand
	id, _ := config.ParseClientID(d.req.GetClientId()) // client reports the error.
	if len(id) == 0 {
		id = d.clientID
	}
	switch {
	case len(id) == 0 && !d.recalled && d.req.GetMessage() != "bootp":
		d.assumeClientID(lease.MellanoxKey(string(guid)), "firmware")
	case lease.GUIDOf(lease.ClientIDKey(id), "") != string(guid):
		m.HLen = byte(copy(m.CHAddr[:], guid))
	}
}

// hardwareOf parses the field hardware of a request, which may be empty.
func hardwareOf(text string) ([]byte, error) {
	if guid, ok := config.ParseGUID(textfile.Trim(text)); ok {
		return guid, nil
	}
	if hw, ok := api.ParseHardware(text); ok || text == "" {
		return hw, nil
	}
	return nil, api.ErrField("hardware", "%q is not an Ethernet address: use the form 02:67:00:00:00:01", text)
}

// kind writes the type of the message.
func (d *messageBuilder) kind(m *draft) {
	switch word := strings.ToLower(d.req.GetMessage()); word {
	case "", "discover":
		m.Options.Append(opt4.MessageType, []byte{byte(dhcp4.Discover)})
	case "request":
		m.Options.Append(opt4.MessageType, []byte{byte(dhcp4.Request)})
	case "inform":
		m.Options.Append(opt4.MessageType, []byte{byte(dhcp4.Inform)})
	case "bootp":
	default:
		m.fail(api.ErrField("message", "%s: use one of discover, request, inform, bootp", word))
	}
}

// others writes the client's additional options and its parameter request list.
func (d *messageBuilder) others(m *draft) {
	definitions := d.config.Config.Definitions()
	for _, o := range d.req.GetOptions() {
		def, err := definitions.Find(o.GetName())
		if err != nil {
			m.fail(api.ErrField("options", "%v", err))
			continue
		}
		data, _, err := definitions.Encode(def, valueOf(def, o.GetValue()))
		if err != nil {
			m.fail(api.ErrField("options", "option %s: %v", o.GetName(), err))
			continue
		}
		m.Options.Append(def.Code, data)
	}
	var list []byte
	for _, name := range d.req.GetRequested() {
		def, err := definitions.Find(name)
		if err != nil {
			m.fail(api.ErrField("requested", "%v", err))
			continue
		}
		list = append(list, def.Code)
	}
	if len(list) > 0 {
		m.Options.Append(opt4.ParameterList, list)
	}
}

// valueOf converts an option value to the form that the registry expects. Lists are split at commas.
func valueOf(def option.Def, text string) any {
	if !def.Type.List || !strings.Contains(text, ",") {
		return text
	}
	var items []any
	for item := range strings.SplitSeq(text, ",") {
		items = append(items, strings.TrimSpace(item))
	}
	return items
}

// agent returns the identifiers that the relay agent adds.
func (d *messageBuilder) agent() (a wire4.Agent, err error) {
	for _, s := range []struct {
		field, text string
		to          *[]byte
	}{
		{"circuit_id", d.req.GetCircuitId(), &a.CircuitID},
		{"remote_id", d.req.GetRemoteId(), &a.RemoteID},
		{"relay_id", d.req.GetRelayId(), &a.RelayID},
	} {
		if s.text == "" {
			continue
		}
		if *s.to, err = config.ParseRelayValue(s.text); err != nil { // As in reservations.
			return a, api.ErrField(s.field, "%v", err)
		}
		if len(*s.to) > 255 && d.req.GetDuid() == "" {
			return a, api.ErrField(s.field, "%d octets long, but the maximum is 255", len(*s.to))
		}
	}
	return a, nil
}

// explainXID replaces the transaction ID of a real message. The real ID must stay secret, because the nonce
// for DHCPFORCERENEW is derived from it.
const explainXID = "exp\x00"

// recall completes the description of a client from its last message or, without one, from its lease. It
// returns that message, or nil. Errors in the request are reported later, when the message is built.
func (s *Explanations) recall(ctx context.Context, d *messageBuilder, of *device) *api.LastMessage {
	req := d.req
	hardware, _ := hardwareOf(req.GetHardware())
	var client lease.Key
	if duid, err := config.ParseDUID(req.GetDuid()); err == nil {
		client, hardware = lease.DUIDKey(duid), nil
	} else if id, err := config.ParseClientID(req.GetClientId()); err == nil && len(id) > 0 {
		client = lease.ClientIDKey(id)
	}
	if len(req.GetPacket()) > 0 || client == "" && (len(hardware) == 0 || req.GetDuid() != "") {
		return nil
	}
	is := func(k lease.Key, chaddr string) bool {
		return (client == "" || k.Is(client)) && (len(hardware) == 0 || lease.IsCard(string(hardware), k, chaddr))
	}
	q := lastseen.Query{Clients: []lease.Key{client}}
	if client == "" {
		q = lastseen.Query{Hardware: []string{string(hardware)}}
	}
	ipv6, family := req.GetDuid() != "", netip.IPv4Unspecified()
	if ipv6 {
		family = netip.IPv6Unspecified()
	}
	var list []*api.LastMessage
	leases := s.Walk(ctx, netip.PrefixFrom(family, 0), netip.Addr{})
	if of != nil {
		list, leases = slices.Clone(of.last), slices.Values(of.has)
	} else {
		list, _ = api.AskLastMessages(ctx, s.Backend, &q)
	}
	list = slices.DeleteFunc(list, func(m *api.LastMessage) bool { return !is(m.Client, m.Hardware) })
	last := api.LatestMessage(list, ipv6)
	located := d.relay != "" || d.link != "" || d.iface != "" || req.GetCiaddr() != ""
	if last != nil {
		d.recalled = true
		d.follow(last, located)
	}
	if last != nil && (located || !last.Routed()) || located && client != "" {
		return last
	}
	if l, ok := s.newestLease(leases, ipv6, is); ok {
		d.recalled = true
		d.followLease(&l, last != nil, located)
	} else if six := api.LatestMessage(list, true); last == nil && !located && six != nil {
		d.assumed = append(d.assumed, "DHCPv4, although only a DHCPv6 message of this device is known: to explain "+
			"that message, specify the DUID "+config.FormatHardware([]byte(six.Client.DUID())))
		return six
	} else if last == nil && !located {
		key := cmp.Or(client, lease.HardwareKey(1, hardware))
		s.Cluster.Read(func(storage.View) { d.followReservation(key, hardware) })
	}
	return last
}

// followReservation takes the location of a client from its reservation, if it has exactly one, and
// that is not on the only link of this node.
func (d *messageBuilder) followReservation(k lease.Key, hardware []byte) {
	id, found := d.config.Holder(&lease.Lease{Client: k, HType: 1, CHAddr: string(hardware)}), ""
	for _, link := range d.config.Links {
		r, ok := link.ReservationFor(&id)
		if !ok || r.Subnet == nil || r.Subnet.Prefix.Addr().Is6() != (d.req.GetDuid() != "") {
			continue
		}
		if found != "" || len(d.served) == 1 && d.serves(&d.served[0], link) {
			return
		}
		found = r.Subnet.Home().Prefix.String()
	}
	if d.link = found; found != "" {
		d.assumed = append(d.assumed, "subnet "+found+", as in its reservation")
	}
}

// newestLease returns the current or the most recent lease of a client in one IP version.
func (s *Explanations) newestLease(leases iter.Seq[lease.Lease], ipv6 bool, is func(lease.Key, string) bool,
) (best lease.Lease, ok bool) {
	now := s.Clock()
	for l := range leases {
		if l.Client == "" || l.Addr.Is6() != ipv6 || !is(l.Client, l.CHAddr) {
			continue
		}
		if !ok || cmp.Or(leaseRank(&l, now)-leaseRank(&best, now), cmp.Compare(best.Last, l.Last)) < 0 {
			best, ok = l, true
		}
	}
	return best, ok
}

// follow takes the client's identifier from its last message and, unless the request gives a location, also
// its location and options.
func (d *messageBuilder) follow(m *api.LastMessage, located bool) {
	if !located && d.locate(m) {
		d.model = m
		what := "the location and the options"
		if m.IsIPv6() && !d.repeats6() {
			what = "the location"
		}
		d.assumed = append(d.assumed, what+" of its last message")
		return
	}
	d.assumeClientID(m.Client, "last message")
}

// locate sets the location from which m came, and reports whether this node can receive a message from there.
func (d *messageBuilder) locate(m *api.LastMessage) bool {
	served := slices.ContainsFunc(d.served, func(in dhcp.Ingress) bool {
		return in.Interface == m.Interface
	})
	switch sub := m.Subnet(d.config); {
	case m.Relay.IsValid():
		if d.relay = m.Relay.String(); served {
			d.iface = m.Interface
		}
	case served && !m.Routed() && (m.Own || sub == nil): // Another node's interface may be on another link.
		d.iface = m.Interface
	case sub != nil:
		d.link = sub.Prefix.String()
	default:
		return false
	}
	return true
}

// followLease completes the description from the client's lease. If the last message is known, that message
// was a renewal, which bypasses the relay agent and so lacks only the relay agent information.
func (d *messageBuilder) followLease(l *lease.Lease, heard, located bool) {
	if !heard {
		d.assumeClientID(l.Client, "lease")
	}
	if iaid, ok := l.Client.IAID(); ok && d.req.GetDuid() != "" && d.iaid == 0 && iaid != 0 {
		d.iaid = iaid
		d.assumed = append(d.assumed, fmt.Sprintf("IAID %d, as in its lease", iaid))
	}
	if located {
		return
	}
	if sub, ok := d.config.SubnetOf(l.Addr); ok && d.model == nil {
		d.link = sub.Home().Prefix.String()
		d.assumed = append(d.assumed, "subnet "+d.link+", as in its lease")
	}
	d.agentInfo = []byte(l.RelayInfo)
}

// assumeClientID uses the client identifier in k, if the request describes a DHCPv4 client without one.
func (d *messageBuilder) assumeClientID(k lease.Key, source string) {
	if d.req.GetClientId() == "" && d.req.GetDuid() == "" && k.IsClient() && !k.IsHardware() &&
		d.req.GetMessage() != "bootp" {
		d.clientID = k.Identifier()
		d.assumed = append(d.assumed, "client identifier "+hex.EncodeToString(d.clientID)+", as in its "+source)
	}
}

// onlyIdentifies reports whether the request says nothing but who the client is.
func (d *messageBuilder) onlyIdentifies() bool {
	req := d.req
	bare := &adminv1.ExplainRequest{
		Hardware: req.GetHardware(), ClientId: req.GetClientId(), Duid: req.GetDuid(), Iaid: req.GetIaid(),
	}
	if req.GetMessage() == "discover" && d.model.Begins {
		bare.Message = req.GetMessage()
	}
	return proto.Equal(req, bare)
}

// repeated4 returns the client's last message, if that was a DISCOVER or a BOOTREQUEST that can arrive here
// unchanged, and if the request changes nothing. Otherwise it returns nil.
func (d *messageBuilder) repeated4() []byte {
	m := d.model
	if m == nil || !m.Begins && m.Type != dhcp4.MessageType(0).Word() || m.Relay != d.giaddr ||
		!d.onlyIdentifies() {
		return nil
	}
	payload := slices.Clone(m.Payload)
	copy(payload[4:], explainXID)
	return payload
}

// inherit adds what is known about the client, as far as the request does not describe it. It omits the
// options that belong to one transaction.
func (d *messageBuilder) inherit(m *draft) {
	if d.model != nil {
		q, _ := wire4.Parse(d.model.Payload) // The node has parsed the message before.
		m.HType, m.HLen, m.CHAddr = q.HType, q.HLen, q.CHAddr
		m.Flags |= q.Flags
		ofTransaction := []uint8{opt4.MessageType, opt4.ServerID, opt4.RequestedAddress}
		for _, o := range q.Options.All() {
			if !m.has(o.Code) && !slices.Contains(ofTransaction, o.Code) {
				m.Options.Append(o.Code, o.Data)
			}
		}
	}
	if len(d.clientID) > 0 && !m.has(opt4.ClientID) {
		m.Options.Append(opt4.ClientID, d.clientID)
	}
	if len(d.agentInfo) > 0 && !m.has(opt4.RelayInfo) && d.giaddr.IsValid() {
		m.Options.Append(opt4.RelayInfo, d.agentInfo)
	}
}

// repeats6 reports whether the client's last DHCPv6 message can be repeated: it has asked for leases, and the
// request changes nothing.
func (d *messageBuilder) repeats6() bool {
	q, _ := wire6.Parse(d.model.Payload) // The node has parsed the message before.
	return len(q.IAs) > 0 && d.onlyIdentifies()
}

// repeated6 returns the client's last message as a SOLICIT, with its ingress.
func (d *messageBuilder) repeated6() (in server.Datagram, err error) {
	m := d.model
	start := append([]byte{byte(dhcp6.Solicit)}, explainXID[:3]...)
	in.Payload = wire6.Rewrite(m.Payload, start, map[uint16][]byte{opt6.ServerID: nil})
	if !m.Relay.IsValid() {
		in.Ingress.Hardware = m.Hardware
		return in, d.ingress6(&in)
	}
	if in.Ingress = d.anyInterface(); d.iface != "" {
		in.Ingress, err = d.ingress()
	}
	in.Ingress.Src, in.Ingress.Dst = m.Src, m.Dst
	return in, err
}

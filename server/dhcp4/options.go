package dhcp4

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// The ranks by which options are dropped from a reply that is too large (V4-037): unrequested options first,
// then requested options from the end of the client's list.
const (
	rankRequested   uint16 = 1
	rankUnrequested uint16 = 1000
)

// Scratch is reusable memory for building the options of replies.
type Scratch struct {
	list   []ReplyOption
	octets []byte // of short values
}

// builder puts the options of one reply in order.
type builder struct {
	d    *Decision
	g    grant
	addr netip.Addr // that the reply assigns
	room *Scratch
	list []ReplyOption
	have [256]bool
}

// options returns the options of an OFFER or ACK in sending order. Message type, server identifier, lease
// time and timers come first (V4-038, V4-051). The requested options follow in the client's order (V4-040),
// with the subnet mask always present (V4-062) and before the routers (V4-039). Last come the options that
// are always sent (V4-063) and those that are echoed.
func (d *Decision) options(m *Message, g *grant, room *Scratch) []ReplyOption {
	b := builder{d: d, g: *g, addr: m.YIAddr, room: room}
	b.list, b.room.octets = slices.Grow(b.room.list[:0], 16), slices.Grow(b.room.octets[:0], 32)
	b.put(opt4.MessageType, RankKeep, b.short(byte(m.Type)))
	b.put(opt4.ServerID, RankKeep, b.short(d.serverID.AsSlice()...))
	if d.query.Type != Inform {
		b.times()
	}
	if d.Proposal.Rapid {
		b.put(opt4.RapidCommit, RankKeep, nil)
	}
	wanted, listed := d.query.Wanted()
	if !slices.Contains(wanted, opt4.SubnetMask) {
		b.mask()
	}
	for i, code := range wanted {
		if code == opt4.Routers {
			b.mask()
		}
		rank := rankRequested + uint16(i)
		if !listed {
			rank = rankUnrequested
		}
		b.value(code, rank)
	}
	b.alwaysSent()
	b.boot(m)
	b.nonce(m)
	if _, asks := d.query.Options.Get(opt4.FQDN); asks && d.query.Type != Inform {
		if name := d.query.answerFQDN(d.dnsName.At(d.Config, m.YIAddr)); name != nil {
			b.put(opt4.FQDN, rankRequested, name)
		}
	}
	b.room.list = d.echo(b.list, m, g.EchoClientID)
	bootFileLast(b.room.list)
	return b.room.list
}

// bootFileLast moves the boot file option after all options except the relay agent information. There a NUL
// can follow it without putting a Pad between options, which Zephyr and other clients mishandle (see package
// server/dhcp4/wire4).
func bootFileLast(list []ReplyOption) {
	for i := 0; i+1 < len(list) && list[i+1].Code != opt4.RelayInfo; i++ {
		if list[i].Code == opt4.BootFile {
			list[i], list[i+1] = list[i+1], list[i]
		}
	}
}

// short copies octets into the Room and returns the copy.
func (b *builder) short(octets ...byte) []byte {
	o := &b.room.octets
	*o = append(*o, octets...)
	return (*o)[len(*o)-len(octets) : len(*o) : len(*o)]
}

// nonce appends the options for a client that supports DHCPFORCERENEW. An OFFER announces our support, and an
// ACK carries the nonce, without which the client would reject it after such an OFFER (RFC 6704 §3.1.3,
// §3.1.4).
func (b *builder) nonce(m *Message) {
	switch {
	case b.d.nonces == nil || b.g.NeverSend[opt4.NonceCapable]:
	case m.Type == OfferMsg:
		b.put(opt4.NonceCapable, rankRequested, []byte{HMACMD5})
	case m.Type == ACK && b.d.query.Type != Inform:
		b.put(opt4.Authentication, RankKeep, b.d.nonces.Nonce(m.YIAddr, m.XID, b.g.now))
	}
}

// Wanted returns the client's parameter request list. If the client sent none, Wanted returns false and a
// default list with the options that boot ROMs expect (V4-061).
func (q *Query) Wanted() ([]byte, bool) {
	if list, _ := q.Options.Get(opt4.ParameterList); len(list) > 0 {
		return list, true
	}
	return []byte{opt4.SubnetMask, opt4.Routers, opt4.DNSServers, opt4.DomainName}, false
}

// put appends an option unless it is there already (V4-060).
func (b *builder) put(code uint8, rank uint16, data []byte) {
	if b.have[code] {
		return
	}
	b.have[code] = true
	b.list = append(b.list, ReplyOption{Code: code, Rank: rank, Data: data})
}

// alwaysSent appends the options that are sent without a request.
func (b *builder) alwaysSent() {
	if b.g.AlwaysSend == [256]bool{} { // The comparison is much faster than the loop.
		return
	}
	for code, always := range &b.g.AlwaysSend {
		if always {
			b.value(uint8(code), rankUnrequested)
		}
	}
}

// times appends lease time, T1 and T2.
func (b *builder) times() {
	b.put(opt4.LeaseTime, RankKeep, b.short(seconds(b.g.told)...))
	t1, t2 := sentTimers(b.g.told, b.g.Effective, b.d.Key, b.d.Answer.shortened)
	if t1 != 0 {
		b.put(opt4.T1, RankKeep, b.short(seconds(t1)...))
	}
	if t2 != 0 {
		b.put(opt4.T2, RankKeep, b.short(seconds(t2)...))
	}
}

// mask appends the subnet mask.
func (b *builder) mask() { b.value(opt4.SubnetMask, RankKeep) }

// value appends a configured or derived option. It skips options that a server never sends, or that have
// their own rules (V4-051, V4-052, V4-055).
func (b *builder) value(code uint8, rank uint16) {
	switch code {
	case opt4.Pad, opt4.RequestedAddress, opt4.LeaseTime, opt4.Overload, opt4.MessageType, opt4.ServerID,
		opt4.ParameterList, opt4.MaxSize, opt4.T1, opt4.T2, opt4.ClientID, opt4.RapidCommit, opt4.FQDN,
		opt4.RelayInfo, opt4.SubnetSelection, opt4.Authentication, opt4.NonceCapable, opt4.End:
		return
	case opt4.SubnetMask:
		rank = RankKeep
	}
	if b.have[code] || b.g.NeverSend[code] {
		return
	}
	if code == opt4.VendorClass {
		if data := b.vendorClass(); data != nil {
			b.put(code, rank, data)
		}
		return
	}
	if data, ok := b.g.Effective.Option(code); ok {
		b.put(code, rank, b.formed(code, data))
	} else if data := b.derived(code); data != nil {
		b.put(code, rank, b.formed(code, data))
	}
}

// derived returns the value of an option that is not configured but follows from other settings, or nil.
func (b *builder) derived(code uint8) []byte {
	switch code {
	case opt4.SubnetMask:
		return binary.BigEndian.AppendUint32(nil, ^uint32(0)<<(32-b.g.subnet.Prefix.Bits()))
	case opt4.Broadcast:
		if b.g.subnet.Prefix.Bits() < 31 {
			return config.LastAddr(b.g.subnet.Prefix).AsSlice()
		}
	case opt4.Hostname:
		if b.g.reservation != nil {
			if name := b.g.reservation.HostnameFor(b.d.keys...); name != "" {
				return []byte(name)
			}
		}
		if b.g.NamePrefix != "" {
			name := b.d.dnsName.At(b.d.Config, b.addr)
			if a, _ := b.d.Config.GeneratedFrom(name); a == b.addr {
				return []byte(name)
			}
		}
	case opt4.TFTPServer:
		switch {
		case b.g.ServerName != "":
			return []byte(b.g.ServerName)
		case b.g.NextServer.Is4() && !b.g.NextServer.IsUnspecified(): // 0.0.0.0 means no next server.
			return []byte(b.g.NextServer.String())
		}
	case opt4.BootFile:
		if b.g.BootFile != "" {
			return []byte(b.g.BootFile)
		}
	case opt4.MSRoutes: // V4-066
		data, _ := b.g.Effective.Option(opt4.Routes)
		return data
	}
	return nil
}

// boot appends the options that firmware expects without requesting them (W-020, W-022): the boot servers,
// the server and file names, and the machine identifier that it sent (RFC 4578 §2.3). Other clients get the
// file name unrequested if it is too long for the file field.
func (b *builder) boot(m *Message) {
	if m.File != b.g.BootFile {
		b.value(opt4.BootFile, rankUnrequested)
	}
	if !b.d.query.boots() {
		return
	}
	for _, code := range [...]uint8{opt4.VendorClass, opt4.VendorOptions, opt4.TFTPServer, opt4.BootFile} {
		b.value(code, rankUnrequested)
	}
	if id, ok := b.d.query.Options.Get(opt4.MachineID); ok && !b.g.NeverSend[opt4.MachineID] {
		b.put(opt4.MachineID, rankUnrequested, id)
	}
}

// formed returns the value of an option in the layout that the settings specify for this client.
func (b *builder) formed(code uint8, data []byte) []byte {
	switch code {
	case opt4.Hostname, opt4.DomainName, opt4.TFTPServer, opt4.BootFile: // W-007
		if b.g.Layout.NULTerminate && len(data) > 0 && data[len(data)-1] != 0 {
			return append(slices.Clip(data), 0)
		}
	case opt4.Routes, opt4.MSRoutes: // V4-066
		if b.g.Layout.AddDefaultTo121 {
			return b.withDefault(data)
		}
	}
	return data
}

// withDefault adds a default route through the first router of option 3, unless routes already has one.
func (b *builder) withDefault(routes []byte) []byte {
	routers, _ := b.g.Effective.Option(opt4.Routers)
	if len(routers) < 4 || config.HasDefaultRoute(routes) {
		return routes
	}
	return append(append(slices.Clip(routes), 0), routers[:4]...)
}

// The vendor classes of firmware that boots over the network.
var (
	pxeClient  = []byte("PXEClient")
	httpClient = []byte("HTTPClient")
)

// vendorClass returns option 60 for this client, or nil. HTTP boot firmware needs it to accept a URL, and
// discards an offer that has it without a URL (W-022). PXE firmware takes it to mean that the sender is a
// boot server and then asks only that server, which works only if option 43 gives its address (W-021).
func (b *builder) vendorClass() []byte {
	data, _ := b.g.Effective.Option(opt4.VendorClass)
	_, vendor := b.g.Effective.Option(opt4.VendorOptions)
	switch http, said := b.d.query.vendor(string(httpClient)), bytes.HasPrefix(data, httpClient); {
	case http && !said && b.hasBootURL():
		return httpClient
	case http && said && !b.hasBootURL():
		return nil
	case bytes.HasPrefix(data, pxeClient) && (!vendor || b.g.NeverSend[opt4.VendorOptions]):
		return nil
	}
	return data
}

// hasBootURL reports whether the boot file is an HTTP or HTTPS URL. Firmware prefers option 67 to the header.
func (b *builder) hasBootURL() bool {
	file, ok := b.g.Effective.Option(opt4.BootFile)
	if !ok || b.g.NeverSend[opt4.BootFile] && b.g.BootFile != "" {
		file = []byte(b.g.BootFile)
	}
	scheme, _, found := bytes.Cut(file, []byte("://"))
	return found && (bytes.EqualFold(scheme, []byte("http")) || bytes.EqualFold(scheme, []byte("https")))
}

// echo appends the options that are returned unchanged. The client identifier comes first (V4-054). The
// subnet selection is echoed even if it was not followed, because the client drops a reply without it
// (V4-058, RFC 3011 §2), but never in a NAK (V4-053). The relay agent information comes last, unless it is
// empty (V4-055, V4-056) or the reply bypasses the relay agent (V4-191).
func (s *Sender) echo(list []ReplyOption, m *Message, clientID bool) []ReplyOption {
	q := s.query
	if id, _ := q.Options.Get(opt4.ClientID); len(id) > 0 && clientID {
		list = append(list, ReplyOption{Code: opt4.ClientID, Data: id})
	}
	if s, sent := q.Options.Get(opt4.SubnetSelection); sent && m.Type != NAK {
		list = append(list, ReplyOption{Code: opt4.SubnetSelection, Data: s})
	}
	straight := q.Relayed() && m.GIAddr.IsUnspecified()
	if rai, _ := q.Options.Get(opt4.RelayInfo); len(rai) > 0 && !straight && s.returnsRelayInfo() {
		list = append(list, ReplyOption{Code: opt4.RelayInfo, Data: rai})
	}
	return list
}

// seconds returns a duration in wire format.
func seconds(s lease.Seconds) []byte { return binary.BigEndian.AppendUint32(nil, uint32(s)) }

package dhcp6

import (
	"bytes"
	"encoding/binary"
	"slices"

	"port67/server/dhcp"
	"port67/server/dns/names"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt6"
)

// options returns the options of a reply other than its IAs: the requested options in the client's order
// (V6-103), those that are always sent, and those that follow from the exchange.
func (d *Decision) options(m *ReplyResult, e *config.Effective) []Option {
	b := builder{d: d, e: e}
	if d.Rapid {
		b.list = append(b.list, Option{Code: opt6.RapidCommit})
	}
	if b.always(opt6.Preference) || m.Type == Advertise && e.Preference > 0 && complete(m) { // V6-037
		b.list = append(b.list, Option{opt6.Preference, []byte{e.Preference}})
	}
	b.requested()
	b.vendors()
	if e.Options6 != nil {
		for _, code := range e.Options6.AlwaysSend {
			b.value(code)
		}
	}
	b.supplied()
	if name := d.answerFQDN(m, b.always(opt6.FQDN)); name != nil {
		b.list = append(b.list, Option{opt6.FQDN, name})
	}
	if _, boots := find(b.list, opt6.BootFileURL); boots {
		if class := d.query.httpClient(); class != nil {
			b.list = append(b.list, Option{opt6.VendorClass, class})
		}
	}
	return b.list
}

// httpClient returns option 16 for HTTP boot firmware, which accepts a URL only from a server that sends the
// same vendor class. It returns nil for other clients.
func (q *Query) httpClient() []byte {
	const number, name = 4 + 2, "HTTPClient" // behind the vendor's number and the length of the first class
	sent, _ := q.Option(opt6.VendorClass)
	if len(sent) < number || !bytes.HasPrefix(sent[number:], []byte(name)) {
		return nil
	}
	out := append([]byte(nil), sent[:4]...)
	return append(binary.BigEndian.AppendUint16(out, uint16(len(name))), name...)
}

// complete reports whether every IA gets a lease. Only then is a client told not to wait for other servers.
func complete(m *ReplyResult) bool {
	return !slices.ContainsFunc(m.IAs, func(ia ReplyIA) bool { return len(ia.Leases) == 0 })
}

// builder puts the options of one reply in order.
type builder struct {
	d    *Decision
	e    *config.Effective
	list []Option
	have []uint16
}

// always reports whether an option is listed in always-send6.
func (b *builder) always(code uint16) bool {
	return b.e.Options6 != nil && slices.Contains(b.e.Options6.AlwaysSend, code)
}

// requested appends the options that the client requests.
func (b *builder) requested() {
	list, _ := b.d.query.Option(opt6.ORO)
	for ; len(list) >= 2; list = list[2:] {
		b.value(binary.BigEndian.Uint16(list))
	}
}

// value appends a configured option, unless it is already present. One configured value may produce several
// options.
func (b *builder) value(code uint16) {
	if slices.Contains(b.have, code) || b.e.Options6 == nil || slices.Contains(b.e.Options6.NeverSend, code) {
		return
	}
	b.have = append(b.have, code)
	if code == opt6.RefreshTime && b.d.query.Type != InformationRequest { // V6-080
		return
	}
	values, _ := b.e.Options6.Option(code)
	for _, data := range values {
		b.list = append(b.list, Option{code, data})
	}
}

// vendors answers a client that sends vendor options without requesting any: the client gets the options of
// the enterprises that it names (V6-107).
func (b *builder) vendors() {
	if _, sent := b.d.query.Option(opt6.VendorOptions); !sent {
		return
	}
	from := len(b.list)
	b.value(opt6.VendorOptions)
	named := slices.DeleteFunc(b.list[from:], func(o Option) bool { return !b.d.query.namesEnterprise(o.Data) })
	b.list = b.list[:from+len(named)]
}

// namesEnterprise reports whether the client sends a vendor class or vendor options with the enterprise
// number at the start of value.
func (q *Query) namesEnterprise(value []byte) bool {
	return len(value) >= 4 && slices.ContainsFunc(q.Options, func(o Option) bool {
		return (o.Code == opt6.VendorOptions || o.Code == opt6.VendorClass) && bytes.HasPrefix(o.Data, value[:4])
	})
}

// supplied appends the ERP domain from the relay agent nearest to the client that supplies one, unless the
// configuration has that option (V6-095). IANA's registry allows relay agents to supply no other option.
func (b *builder) supplied() {
	if b.e.Options6 != nil {
		_, ours := b.e.Options6.Option(opt6.ERPDomain)
		if ours || slices.Contains(b.e.Options6.NeverSend, opt6.ERPDomain) {
			return
		}
	}
	relays := b.d.query.Relays
	for i := len(relays) - 1; i >= 0; i-- {
		list, _ := relays[i].Option(opt6.RSOO)
		for len(list) >= 4 {
			end := 4 + int(binary.BigEndian.Uint16(list[2:]))
			if end > len(list) {
				break
			}
			if binary.BigEndian.Uint16(list) == opt6.ERPDomain {
				b.list = append(b.list, Option{opt6.ERPDomain, list[4:end]})
				return
			}
			list = list[end:]
		}
	}
}

// The flags of option 39 (RFC 4704 §4.1).
const (
	fqdnServer     = 0x01 // S: the server updates the name's address
	fqdnOverridden = 0x02 // O: S differs from the client's request
	fqdnNoUpdates  = 0x04 // N: the server updates nothing
)

// prospect returns the DNS name that the client will get. It returns nil if no client gets a name. A client
// without option 39 needs the name too, because the pool of its address may have always-send6.
func (c *chooser) prospect() *names.PendingName {
	if len(c.query.IAs) == 0 || len(c.Config.NameDomains()) == 0 {
		return nil
	}
	var keys []lease.Key
	for i := range c.query.IAs {
		keys = append(keys, c.query.key(&c.query.IAs[i]))
	}
	client := c.client(keys[0])
	if c.keepsName {
		client.Hostname, client.Unnamed = "", false
	}
	return names.Expect(c.view, client, keys...).Booting(c.query.Boots())
}

// Boots reports whether the client boots or asks for new leases, so that it claims its DNS name.
func (q *Query) Boots() bool { return q.Type == Solicit || q.Type == Request || q.Type == Confirm }

// renames reports whether a renewal goes through the log because it changes the name of lease l.
func (c *chooser) renames(client *storage.Client, l Lease) bool {
	changes, due := names.Renamed(c.view, client, l.Addr, c.self.Upper)
	c.keepsName = c.keepsName || changes
	return due && c.self.InTouch
}

// nameOf returns the DNS name of the first address in m, or "" if there is none.
func (d *Decision) nameOf(m *ReplyResult) string {
	for _, ia := range m.IAs {
		for _, l := range ia.Leases {
			if l.Bits == 0 && l.Valid > 0 {
				return d.dnsName.At(d.Config, l.Addr)
			}
		}
	}
	return ""
}

// reservedName returns the host name in the client's reservation, or "" if there is none.
func (d *Decision) reservedName() string {
	r, ok := d.reservation()
	if !ok {
		return ""
	}
	return r.HostnameFor(lease.HardwareKey(d.htype, []byte(d.hardware)))
}

// answerFQDN returns option 39 with the client's DNS name. If the client has no DNS name, the option says
// that nothing is updated, and carries the name from the client's reservation or else the client's own. For a
// client that did not send the option, the result is nil, unless always is set and the client has a name.
func (d *Decision) answerFQDN(m *ReplyResult, always bool) []byte {
	sent, _ := d.query.Option(opt6.FQDN)
	if len(sent) == 0 && !always {
		return nil
	}
	flags := byte(fqdnServer)
	name := d.nameOf(m)
	if name == "" {
		flags = fqdnNoUpdates
		name = d.reservedName()
	}
	if len(sent) > 0 && sent[0]&fqdnServer != flags&fqdnServer {
		flags |= fqdnOverridden
	}
	if name != "" {
		return append([]byte{flags}, dhcp.HostnameLabels(name)...)
	}
	if len(sent) == 0 {
		return nil
	}
	own := sent[1:]
	if _, ok := dhcp.HostnameFromLabels(own); !ok { // No client can read a name in plain text.
		own = dhcp.HostnameLabels(nameIn(own))
	}
	return append([]byte{flags}, own...)
}

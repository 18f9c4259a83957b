package dhcp4

import (
	"bytes"
	"strings"

	"port67/server/dhcp"
	"port67/server/dns/names"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// The flags of option 81 (RFC 4702 §2.1). The higher bits must be zero.
const (
	fqdnServer     = 0x01 // S: the server updates the forward name
	fqdnOverridden = 0x02 // O: S differs from the client's request
	fqdnEncoded    = 0x04 // E: the name is in DNS wire format
	fqdnNoUpdates  = 0x08 // N: the server updates nothing
)

// The parts of option 81: flags, two codes, and the name (RFC 4702 §2).
const (
	fqdnHeaderLen = 3
	fqdnNameMax   = 255
)

// noRCODE is the value of both RCODE fields in a server's option 81 (RFC 4702 §2.2).
const noRCODE = 255

// fqdn returns the client's option 81, and the name in it as text. It returns false if the option is missing,
// has an invalid length, or does not contain a DNS name (V4-016).
func (q *Query) fqdn() (data []byte, name string, ok bool) {
	data, ok = q.Options.Get(opt4.FQDN)
	if !ok || len(data) < fqdnHeaderLen || len(data) > fqdnHeaderLen+fqdnNameMax {
		return nil, "", false
	}
	if data[0]&fqdnEncoded == 0 {
		return data, strings.TrimSuffix(string(data[fqdnHeaderLen:]), "."), true // RFC 4702 §2.3.1
	}
	name, ok = dhcp.HostnameFromLabels(data[fqdnHeaderLen:])
	return data, name, ok
}

// Unnamed reports whether the client wants no DNS name. If it also asks for an update, the update takes
// precedence (DD-004).
func (q *Query) Unnamed() bool {
	sent, _, ok := q.fqdn()
	return ok && sent[0]&(fqdnNoUpdates|fqdnServer) == fqdnNoUpdates
}

// prospect returns the DNS name that the client will get. It returns nil if no client gets a name, or if
// the reply cannot contain the name.
func (c *chooser) prospect() *names.PendingName {
	_, _, asks := c.query.fqdn()
	if !asks && !c.Config.GeneratesNames() || c.query.Type == Inform || len(c.Config.NameDomains()) == 0 {
		return nil
	}
	client := c.client()
	if c.keepsName {
		client.Hostname, client.Unnamed = "", false
	}
	return names.Expect(c.view, client, c.Key).Booting(c.Boots())
}

// Boots reports whether the client boots or asks for a new lease, so that it claims its DNS name.
func (s *Sender) Boots() bool {
	if s.query == nil || s.query.Type == Inform {
		return false
	}
	return s.mode != storage.Renewing && s.mode != storage.Rebinding
}

// renames reports whether a renewal goes through the log because it changes the client's name (RFC 4702 §4).
func (c *chooser) renames(client *storage.Client) bool {
	if l, _ := c.leaseAt(c.named); l.Moved && c.Boots() && client.Hostname == l.Hostname && !client.Unnamed {
		return false // The client gets its name back after the reply.
	}
	changes, due := names.Renamed(c.view, client, c.named, c.self.Upper)
	c.keepsName = changes && !(due && c.self.InTouch)
	return changes && !c.keepsName
}

// answerFQDN returns option 81 for a client that sent one, otherwise nil (V4-069, RFC 4702 §4). has is the
// client's DNS name, regardless of who the client wanted to update it. If has is empty, the reply repeats the
// client's name and says that the server updates nothing, overriding a request for an update. The reply has
// no RCODEs and uses the client's encoding.
func (q *Query) answerFQDN(has string) []byte {
	sent, _, ok := q.fqdn()
	if !ok {
		return nil
	}
	flags, name := sent[0]&fqdnEncoded, sent[fqdnHeaderLen:]
	wanted := sent[0]&fqdnServer != 0
	switch {
	case has == "":
		flags |= fqdnNoUpdates
	case flags != 0:
		flags, name = flags|fqdnServer, dhcp.HostnameLabels(has)
	default:
		flags, name = flags|fqdnServer, []byte(has)
	}
	if wanted != (has != "") {
		flags |= fqdnOverridden
	}
	return append([]byte{flags, noRCODE, noRCODE}, name...)
}

// Hostname returns the client's name, cleaned for lists, logs, files and the DNS: the name in option 81,
// otherwise option 12 (RFC 4702 §3.1).
func (q *Query) Hostname() string {
	_, name, _ := q.fqdn()
	if name == "" {
		name = q.plainName()
	}
	name, _, _ = strings.Cut(name, "\x00")
	return dhcp.CleanHostname(name)
}

// plainName returns the name in option 12. A NUL ends a name, because some clients send their whole buffer
// (V4-017).
func (q *Query) plainName() string {
	b, _ := q.Options.Get(opt4.Hostname)
	b, _, _ = bytes.Cut(b, []byte{0})
	return string(b)
}

// SentNames returns the octets of the names in options 81 and 12, which may be any octets except NUL.
func (q *Query) SentNames() (fqdn, plain string) {
	_, fqdn, _ = q.fqdn()
	fqdn, _, _ = strings.Cut(fqdn, "\x00")
	return fqdn, q.plainName()
}

// knownName returns the client's most recent stored name, for a message without one. Renewals usually omit
// the name, and firmware does not know its machine's name. The node needs this lookup only below
// feature.Names, where a lease loses its name if the command has none.
func (c *chooser) knownName() string {
	var last lease.Lease
	for _, l := range c.view.Held(c.Key) {
		if l.Hostname != "" && l.Last >= last.Last {
			last = l
		}
	}
	hw := string(c.query.Hardware())
	l, ok := c.leaseAt(c.named)
	if ok && l.Hostname != "" && hw != "" && l.HType == c.query.HType && l.CHAddr == hw {
		last = l
	}
	return last.Hostname
}

package lastseen

import (
	"math"
	"net/netip"
	"slices"

	"port67/server/dhcp/outcome"
	"port67/server/diag/search"
	"port67/storage/lease"
)

const (
	// foundMax is the maximum number of messages that a search returns.
	foundMax = 500
	// sendersMax is foundMax for Query.SentNames. So many of the longest messages fit into one reply.
	sendersMax = 2000
	// usualLen is the size in bytes of a usual message with its envelope.
	usualLen = envelopeLen + 300
)

// Query selects messages. If Holders is set, the messages are looked up. Otherwise all messages are searched
// for those that match any other field.
type Query struct {
	// All also selects the earlier messages of clients. Hardware and Clients limit it to some senders, if one of
	// them is set.
	All bool
	// Brief omits the payload of a message that says no more than its lease. It makes All omit the earlier
	// messages, and makes Renewals include the messages that say more.
	Brief bool
	// Holders are the clients of leases. If two relay agents have forwarded a start, both copies are returned.
	Holders []Holder
	// Renewals limits the messages of Holders to renewals that may be missing from the log, and omits their
	// payloads.
	Renewals bool

	Hardware []string    // hardware addresses and GUIDs, as raw octets
	Clients  []lease.Key // the key of a machine also matches its DHCPv4 clients
	// Words are notations of one text, in lower case. They are searched in the names, the hardware address,
	// the circuit ID, the remote ID and the vendor class.
	Words []string
	// SentNames limits the search for Words to the messages that say more than the client's lease, because the
	// client has sent a name that is not stored. Exact matches then do not displace partial matches.
	SentNames bool
	// Address is an address that the client has or requests.
	Address netip.Addr
}

// Holder is the client of a lease.
type Holder struct {
	Client   lease.Key
	Hardware string // raw octets
}

// clients returns the senders whose messages may be about the holder's lease.
func (h Holder) clients() []Client {
	if h.Client.IsIA() {
		return []Client{{id: []byte(h.Client.DUID()), ipv6: true}}
	}
	bare := Client{hardware: []byte(h.Hardware)}
	if h.Client.IsHardware() || h.Client == "" {
		return []Client{bare}
	}
	return []Client{{hardware: bare.hardware, id: h.Client.Identifier()}, bare} // Some omit their identifier.
}

// Find returns copies of the messages that match q. A search returns the newest exact matches or, if there
// are none, the newest partial matches.
func (s *Store) Find(q *Query) (found []Message) {
	if s == nil {
		return nil
	}
	if q.All {
		found, _ = s.Page(q, 0, math.MaxInt)
		return found
	}
	if len(q.Holders) > 0 {
		return s.lookUp(q)
	}
	var p Parser
	exact, words, most := false, q.text(), foundMax
	if q.SentNames {
		most = sendersMax
	}
	read := p.Details
	if words.IsEmpty() && !q.Address.IsValid() {
		read = p.sender
	}
	for m := range s.All() {
		d := read(m)
		is := !q.SentNames && q.is(words, &d)
		if !is && (exact || !q.occursIn(words, &d)) {
			continue
		}
		if is && !exact {
			found, exact = nil, true
		}
		found = append(found, *m)
		found[len(found)-1].Payload = slices.Clone(m.Payload)
		if len(found) == 2*most {
			found = newest(found, most)
		}
	}
	return newest(found, most)
}

// Page returns copies of about size bytes of messages, and the position of the next page, or 0 after the last
// page. The first page is at position 0. The pages include the earlier messages of other phases. As with All,
// a client that sends meanwhile may be missed, or be returned twice.
func (s *Store) Page(q *Query, position uint32, size int) (found []Message, next uint32) {
	if s == nil {
		return nil, 0
	}
	s.mu.Lock()
	most := min(s.inUse(), 1+size/usualLen)
	s.mu.Unlock()
	found = make([]Message, 0, most)
	first := int32(min(max(position, firstSlot), math.MaxInt32-1))
	lists := []uint8{newcomers, regulars, earlier}
	if q.Brief {
		lists = lists[:2]
	}
	var p Parser
	for i, m := range s.from(first, lists...) {
		if size <= 0 {
			return found, uint32(i)
		}
		if len(q.Hardware)+len(q.Clients) > 0 && !q.is(search.Text{}, new(p.sender(m))) {
			continue
		}
		kept := *m
		leased := m.Leases[0].Time != 0 && m.Outcome != outcome.ServedAlone
		if kept.Payload = nil; !q.Brief || !leased || p.hasOtherName(m) {
			kept.Payload = slices.Clone(m.Payload)
		}
		size -= envelopeLen + len(kept.Payload) + len(m.Interface) + len(m.Link)
		found = append(found, kept)
	}
	return found, 0
}

// newest returns the newest n messages, newest first.
func newest(all []Message, n int) []Message {
	slices.SortFunc(all, func(a, b Message) int { return b.Time.Compare(a.Time) })
	return all[:min(len(all), n)]
}

// lookUp returns the messages of q.Holders.
func (s *Store) lookUp(q *Query) (found []Message) {
	var m Message
	var p Parser
	for _, h := range q.Holders {
		for _, c := range h.clients() {
			if !s.get(c, &m) {
				continue
			}
			kept := m
			if kept.Payload = nil; !q.Renewals || q.Brief && p.hasOtherName(&m) {
				kept.Payload = slices.Clone(m.Payload)
			} else if m.Leases[0].Time == 0 || m.Outcome == outcome.Acknowledged {
				continue
			}
			found = append(found, kept)
			if !q.Renewals {
				found = append(found, s.copies(c)...)
			}
		}
	}
	return found
}

// text returns the search text of q.
func (q *Query) text() search.Text {
	if len(q.Words) == 0 {
		return search.Text{}
	}
	return search.For(q.Words[0], q.Words[1:]...)
}

// Is reports whether a message matches q exactly.
func (q *Query) Is(d *Details) bool { return q.is(q.text(), d) }

func (q *Query) is(words search.Text, d *Details) bool {
	isCard := func(card string) bool { return card != "" && lease.IsCard(card, d.Client, d.Hardware) }
	if slices.ContainsFunc(q.Hardware, isCard) ||
		d.Client != "" && slices.ContainsFunc(q.Clients, d.Client.Is) ||
		d.Address.IsValid() && d.Address == q.Address {
		return true
	}
	return !words.IsEmpty() &&
		(words.Names(d.Hostname, d.SentNames[0], d.SentNames[1]) || words.Is(lease.RelayIDs(d.RelayInfo)))
}

// occursIn reports whether a field of a message contains words. It is also true if the host name only
// resembles words, because the message then shows that the resemblance is an accident.
func (q *Query) occursIn(words search.Text, d *Details) bool {
	switch {
	case words.IsEmpty():
		return false
	case words.In(d.Hostname):
		return !q.SentNames
	case words.In(d.SentNames[:]...), words.Resembles(d.Hostname):
		return true
	case q.SentNames:
		return false
	}
	circuit, remote := lease.RelayIDs(d.RelayInfo)
	return words.In(lease.FormatHardware([]byte(d.Hardware)), circuit, remote, d.VendorClass)
}

package lastseen

import (
	"math"
	"net/netip"
	"slices"
	"strings"

	"port67/server/outcome"
	"port67/storage/lease"
)

const (
	// foundMax is the maximum number of messages that a search returns.
	foundMax = 500
	// usualLen is the size in bytes of a usual message with its envelope.
	usualLen = envelopeLen + 300
)

// Query selects messages. If Holders is set, the messages are looked up. Otherwise all messages are searched
// for those that match any other field.
type Query struct {
	// All selects every message. The other fields are then ignored.
	All bool
	// Holders are the clients of leases.
	Holders []Holder
	// Renewals limits the messages of Holders to renewals that may be missing from the log, and omits their
	// payloads.
	Renewals bool

	Hardware []string    // raw octets
	Clients  []lease.Key // the key of a machine also matches its DHCPv4 clients
	// Words are notations of one text, in lower case. They are searched in the host name, the hardware address,
	// the circuit ID and the remote ID.
	Words []string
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
		found, _ = s.Page(0, math.MaxInt)
		return found
	}
	if len(q.Holders) > 0 {
		return s.lookUp(q)
	}
	var p Parser
	exact := false
	for m := range s.All() {
		d := p.Details(m)
		is := q.Is(&d)
		if !is && (exact || !q.occursIn(&d)) {
			continue
		}
		if is && !exact {
			found, exact = nil, true
		}
		found = append(found, *m)
		found[len(found)-1].Payload = slices.Clone(m.Payload)
		if len(found) == 2*foundMax {
			found = newest(found)
		}
	}
	return newest(found)
}

// Page returns copies of about size bytes of messages, and the position of the next page, or 0 after the last
// page. The first page is at position 0. As with All, a client that sends meanwhile may be missed, or be
// returned twice.
func (s *Store) Page(position uint32, size int) (found []Message, next uint32) {
	if s == nil {
		return nil, 0
	}
	s.mu.Lock()
	most := min(s.used[newcomers]+s.used[regulars], 1+size/usualLen)
	s.mu.Unlock()
	found = make([]Message, 0, most)
	for i, m := range s.from(int32(min(max(position, firstSlot), math.MaxInt32-1))) {
		if size <= 0 {
			return found, uint32(i)
		}
		size -= envelopeLen + len(m.Payload) + len(m.Interface) + len(m.Link)
		found = append(found, *m)
		found[len(found)-1].Payload = slices.Clone(m.Payload)
	}
	return found, 0
}

// newest returns the newest foundMax messages, newest first.
func newest(all []Message) []Message {
	slices.SortFunc(all, func(a, b Message) int { return b.Time.Compare(a.Time) })
	return all[:min(len(all), foundMax)]
}

// lookUp returns the messages of q.Holders.
func (s *Store) lookUp(q *Query) (found []Message) {
	var m Message
	for _, h := range q.Holders {
		for _, c := range h.clients() {
			if !s.get(c, &m) || q.Renewals && (m.Leases[0].Time == 0 || m.Outcome == outcome.Acknowledged) {
				continue
			}
			kept := m
			if kept.Payload = nil; !q.Renewals {
				kept.Payload = slices.Clone(m.Payload)
			}
			found = append(found, kept)
		}
	}
	return found
}

// Is reports whether a message matches q exactly.
func (q *Query) Is(d *Details) bool {
	if d.Hardware != "" && slices.Contains(q.Hardware, d.Hardware) ||
		d.Client != "" && slices.ContainsFunc(q.Clients, d.Client.Is) ||
		d.Address.IsValid() && d.Address == q.Address {
		return true
	}
	for _, w := range q.Words {
		name, _, _ := strings.Cut(w, ".")
		host, _, _ := strings.Cut(d.Hostname, ".")
		circuit, remote := lease.RelayIDs(d.RelayInfo)
		if host != "" && strings.EqualFold(name, host) || strings.EqualFold(w, circuit) ||
			strings.EqualFold(w, remote) {
			return true
		}
	}
	return false
}

// occursIn reports whether a field of a message contains one of q.Words.
func (q *Query) occursIn(d *Details) bool {
	if len(q.Words) == 0 {
		return false
	}
	circuit, remote := lease.RelayIDs(d.RelayInfo)
	for _, text := range [...]string{d.Hostname, lease.HardwareWords([]byte(d.Hardware)), circuit, remote} {
		text = strings.ToLower(text)
		if slices.ContainsFunc(q.Words, func(w string) bool { return strings.Contains(text, w) }) {
			return true
		}
	}
	return false
}

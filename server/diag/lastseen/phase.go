package lastseen

import (
	"bytes"
	"hash/crc32"
	"slices"
	"time"

	"port67/server/dhcp4"
	"port67/server/dhcp6"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
)

// Phase is the part of a client's life to which a message belongs. A renewal shows neither the relay agent
// nor the options with which the client will start again. So a Store also keeps, for each link, the last
// start of each kind of sender and the last renewal, as long as it has room (design/admin.md#last-messages).
type Phase uint8

// The phases.
const (
	Running  Phase = iota // the client has an address, or needs none
	Starting              // a client without an address asks for one
	Firmware              // the client boots over the network
)

func phase4(q *dhcp4.Query) Phase {
	switch {
	case q.Type != 0 && (q.Type != dhcp4.Discover && q.Type != dhcp4.Request || !q.CIAddr.IsUnspecified()):
		return Running
	case q.Firmware():
		return Firmware
	}
	return Starting
}

func phase6(q *dhcp6.Query) Phase {
	if q.Firmware() && q.Type != dhcp6.Release && q.Type != dhcp6.Decline {
		return Firmware
	}
	if q.Type == dhcp6.Solicit || q.Type == dhcp6.Request {
		return Starting
	}
	return Running
}

// kind4 returns a checksum of the options in which the programs of one machine differ, such as its boot
// loader, its installer and its system: the request list, the vendor class, the user class and the
// architecture.
func kind4(q *dhcp4.Query) uint16 {
	var sum uint32
	for _, code := range [...]uint8{opt4.ParameterList, opt4.VendorClass, opt4.UserClass, opt4.Architecture} {
		data, _ := q.Options.Get(code)
		sum = crc32.Update(sum, crc32.IEEETable, data)
	}
	return uint16(sum)
}

// kind6 is kind4 for DHCPv6.
func kind6(q *dhcp6.Query) uint16 {
	var sum uint32
	for _, code := range [...]uint16{opt6.ORO, opt6.VendorClass, opt6.UserClass, opt6.Architecture} {
		data, _ := q.Option(code)
		sum = crc32.Update(sum, crc32.IEEETable, data)
	}
	return uint16(sum)
}

// earlierMax is the maximum number of earlier messages of one client. They are stored under the client's key
// plus 1 to earlierMax.
const earlierMax = 7

// outdates reports whether m, a message of client c, makes the message in slot i useless for forecasts. On
// each link, a start outdates the start of the same kind, unless a second relay agent has forwarded it at the
// same time. Every message outdates a renewal.
func (s *Store) outdates(c Client, m *Message, i int32) bool {
	switch e := &s.slots[i]; {
	case s.places[e.place].link != m.Link:
		return false
	case e.phase == Running: // Load supplies the earlier messages in any order.
		return c.phase == Running || m.Time.UnixMilli() >= e.millis
	default:
		return c.phase != Running && c.kind == e.kind && !e.isCopyOf(m)
	}
}

// isCopyOf reports whether the message in e has arrived at the same time as m, but from another address.
func (e *slot) isCopyOf(m *Message) bool {
	if m.Time.Sub(time.UnixMilli(e.millis)).Abs() >= sameTime {
		return false
	}
	var room [2 * addrLen]byte
	octets := m.Src.Addr().As16()
	source := pack(room[:0], octets[:])
	if octets[addrLen-1] == 0 { // In the slot, the last run of zeros may continue in the port.
		source = source[:len(source)-1]
	}
	return !bytes.HasPrefix(e.data[:], source)
}

// copies returns the earlier starts of c that a second relay agent has also forwarded.
func (s *Store) copies(c Client) (found []Message) {
	key := s.keyOf(c)
	s.mu.Lock()
	defer s.mu.Unlock()
	var starts []int32
	for n := range uint64(earlierMax + 1) {
		if i := s.find(key + n); i != 0 && s.slots[i].phase != Running {
			starts = append(starts, i)
		}
	}
	if len(starts) < 2 {
		return nil
	}
	for _, i := range starts {
		var m Message
		isCopy := func(other int32) bool { return s.slots[other].isCopyOf(&m) }
		if s.slots[i].list == earlier && s.read(i, &m) && slices.ContainsFunc(starts, isCopy) {
			found = append(found, m)
		}
	}
	return found
}

// supersede ends the time of slot last as the last message of c, because m follows.
func (s *Store) supersede(last int32, c Client, m *Message) {
	e := &s.slots[last]
	var free uint64
	var oldest int32
	for n := uint64(1); n <= earlierMax; n++ {
		switch i := s.find(e.key + n); {
		case i == 0:
			free = n
		case s.outdates(c, m, i):
			s.remove(i)
			free = n
		case oldest == 0 || s.slots[i].millis < s.slots[oldest].millis:
			oldest = i
		}
	}
	if s.outdates(c, m, last) {
		s.remove(last)
		return
	}
	if free == 0 {
		free = s.slots[oldest].key - e.key
		s.remove(oldest)
	}
	s.unlink(last)
	e.key, e.list = e.key+free, earlier
	s.link(last)
}

// removeEarlier forgets the earlier messages of a client.
func (s *Store) removeEarlier(key uint64) {
	for n := uint64(1); n <= earlierMax && s.used[earlier] > 0; n++ {
		if i := s.find(key + n); i != 0 {
			s.remove(i)
		}
	}
}

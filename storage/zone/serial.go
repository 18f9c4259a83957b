package zone

import "encoding/binary"

// Serials are the serial numbers of the zones for which the nodes answer themselves. They are replicated:
// all nodes tell the same, they rise whenever a name comes, changes or goes, and a secondary server that
// asks for a zone in which nothing changed transfers nothing (design/dns.md#serial-numbers).
//
// Each subnet has its own, by its number in the configuration; of many subnets some share one. A zone has the
// highest of its subnets. The zero Serials are those of a cluster whose clients have no names.
type Serials struct {
	last uint64
	of   [serialsMax]uint64
}

const (
	serialsMax = 64
	// perSecond is how many changes a second there can be in the long run before a restore from a backup could
	// tell a number again.
	perSecond = 16
	// wallMax is far behind every real moment, and no clock that runs wrong gets beyond it.
	wallMax = 1 << 40
)

// Begin raises all numbers above those of every cluster that served the same zones before: wall is wall time
// in seconds since 1970. It is called with each configuration, and after a restore from a backup.
func (s *Serials) Begin(wall int64) {
	s.last = max(s.last, uint64(min(max(wall, 0), wallMax))*perSecond)
	s.raise()
}

// Changed notes that names changed in the subnets with these numbers.
func (s *Serials) Changed(subnets ...int) {
	if s.last == 0 || len(subnets) == 0 {
		return
	}
	s.last++
	for _, n := range subnets {
		s.of[n%serialsMax] = s.last
	}
}

// ChangedAll notes that names changed in all zones: those of nodes did.
func (s *Serials) ChangedAll() {
	if s.last != 0 {
		s.raise()
	}
}

func (s *Serials) raise() {
	s.last++
	for i := range s.of {
		s.of[i] = s.last
	}
}

// Of returns the number of a subnet. Of a zone the highest counts; what goes over the wire is its lower half,
// which is compared by RFC 1982.
func (s *Serials) Of(subnet int) uint64 { return s.of[subnet%serialsMax] }

// Last returns the number of the last change, 0 if clients have no names.
func (s *Serials) Last() uint64 { return s.last }

// Append appends s to b: nothing if clients have no names.
func (s *Serials) Append(b []byte) []byte {
	if s.last == 0 {
		return b
	}
	b = binary.AppendUvarint(b, s.last)
	for _, n := range s.of {
		b = binary.AppendUvarint(b, s.last-n)
	}
	return b
}

// ParseSerials reads what Append writes, by a function that reads the next number.
func ParseSerials(next func() uint64) (s Serials) {
	s.last = next()
	for i := range s.of {
		s.of[i] = s.last - next()
	}
	return s
}

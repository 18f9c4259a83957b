package zone

import (
	"encoding/binary"
	"math/bits"
)

// Serials are the serial numbers of the zones that the nodes serve themselves. They are replicated, so all
// nodes report the same numbers. They increase whenever a name is added, changed or removed, so a secondary
// server does not transfer an unchanged zone (design/dns.md#serial-numbers).
//
// Each subnet has a serial number, indexed by the subnet's number in the configuration. If there are many
// subnets, some share one. A zone uses the highest number of its subnets. The zero value means that clients
// have no names.
type Serials struct {
	last uint64
	of   [serialsMax]uint64
}

const (
	serialsMax = 64
	// perSecond is the highest long-term rate of changes per second at which a restore from a backup cannot
	// repeat a serial number.
	perSecond = 16
	// wallMax caps the wall time from a wrong clock. It is far later than any real time.
	wallMax = 1 << 40
)

// Begin raises all numbers above those of every cluster that served the same zones before. wall is the wall
// time in seconds since 1970. It is called for each new configuration, and after a restore from a backup.
func (s *Serials) Begin(wall int64) {
	s.last = max(s.last, uint64(min(max(wall, 0), wallMax))*perSecond)
	s.raise()
}

// Changed records that names have changed in the subnets with these numbers.
func (s *Serials) Changed(subnets ...int) {
	if s.last == 0 || len(subnets) == 0 {
		return
	}
	s.last++
	for _, n := range subnets {
		s.of[n%serialsMax] = s.last
	}
}

// ChangedAll records that names have changed in all zones, as happens when the names of nodes change.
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

// Of returns the serial number of a subnet. A zone uses the highest number of its subnets. Only the lower 32
// bits are sent, and they are compared as in RFC 1982.
func (s *Serials) Of(subnet int) uint64 { return s.of[subnet%serialsMax] }

// Highest returns the highest serial number in a set, or 0 if the set is empty.
func (s *Serials) Highest(set SerialSet) (highest uint64) {
	for ; set != 0; set &= set - 1 {
		highest = max(highest, s.of[bits.TrailingZeros64(uint64(set))])
	}
	return highest
}

// Last returns the number of the last change, 0 if clients have no names.
func (s *Serials) Last() uint64 { return s.last }

// Wall returns the wall time that the last number stands for, in seconds since 1970.
func (s *Serials) Wall() int64 { return int64(s.last / perSecond) }

// Append appends the encoding of s to b. It appends nothing if clients have no names.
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

// ParseSerials reads what Append wrote. next returns the next number.
func ParseSerials(next func() uint64) (s Serials) {
	s.last = next()
	for i := range s.of {
		s.of[i] = s.last - next()
	}
	return s
}

// SerialSet selects serial numbers. It has one bit for each of the serialsMax numbers.
type SerialSet uint64

// With returns s with the serial number of a subnet.
func (s SerialSet) With(subnet int) SerialSet { return s | 1<<(subnet%serialsMax) }

// Subnets is a set of subnets, by their numbers. Each element holds serialsMax consecutive subnets.
type Subnets []SerialSet

// Add adds a subnet.
func (s *Subnets) Add(subnet int) {
	i := subnet / serialsMax
	for len(*s) <= i {
		*s = append(*s, 0)
	}
	(*s)[i] = (*s)[i].With(subnet)
}

// Serials returns the serial numbers of the subnets in s from first to last, inclusive.
func (s Subnets) Serials(first, last int) (set SerialSet) {
	const all = ^SerialSet(0)
	for i := first / serialsMax; i <= last/serialsMax && i < len(s); i++ {
		before := max(first-i*serialsMax, 0)
		after := max((i+1)*serialsMax-1-last, 0)
		set |= s[i] & (all << before) & (all >> after)
	}
	return set
}

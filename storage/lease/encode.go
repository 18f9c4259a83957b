package lease

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
)

// Append appends the canonical encoding of l to b: two leases have the same encoding exactly if they are
// equal. The encoding is used in snapshots and digests. Numbers are varints, and strings and the address are
// prefixed with their length.
func (l *Lease) Append(b []byte) []byte {
	b = appendText(b, l.Addr.AsSlice())
	b = appendText(b, l.Client)
	b = append(b, byte(l.Status))
	for _, i := range [...]Instant{l.Booked, l.Reusable, l.Withheld, l.Start, l.Last} {
		b = binary.AppendVarint(b, int64(i))
	}
	b = binary.AppendUvarint(b, uint64(l.AckedTime))
	b = append(b, l.HType)
	b = appendText(b, l.CHAddr)
	b = appendText(b, l.Hostname)
	b = appendText(b, l.RelayInfo)
	b = appendText(b, l.Counted)
	b = appendText(b, l.Class)
	b = append(b, l.flags())
	if l.XID != 0 {
		b = binary.BigEndian.AppendUint32(b, l.XID)
	}
	if l.Bits != 0 {
		b = append(b, l.Bits)
	}
	if l.ReleaseXID != 0 {
		b = binary.BigEndian.AppendUint32(b, l.ReleaseXID)
	}
	if more := l.moreFlags(); more != 0 {
		b = append(b, more)
	}
	if l.FirmUntil != 0 {
		b = binary.AppendVarint(b, int64(l.FirmUntil))
	}
	if l.Earlier != "" {
		b = binary.AppendVarint(appendText(b, l.Earlier), int64(l.SharedUntil))
	}
	if names := l.nameFlags(); names != 0 {
		b = append(b, names)
	}
	if l.Claimed != 0 {
		b = binary.AppendVarint(b, int64(l.Claimed))
	}
	if l.VendorClass != "" {
		b = appendText(b, l.VendorClass)
	}
	return b
}

// The flags of a lease. The numbers are stored in snapshots and are never reused.
const (
	flagBOOTP    = 1
	flagFirmware = 2
	flagXID      = 4 // the XID follows
	flagVaries   = 8
	flagPrefix   = 16 // the length of the prefix follows
	flagReleased = 32 // the ReleaseXID follows
	flagUnnamed  = 64
	flagMore     = 128 // a second byte of flags follows
)

// The second byte of flags has Restored in its lowest two bits, and Terms in the next two.
const (
	termsShift   = 2
	flagFirm     = 16 // FirmUntil follows
	flagEarlier  = 32 // Earlier and SharedUntil follow
	flagReserved = 64
	flagNames    = 128 // a third byte of flags follows
)

// The third byte of flags.
const (
	flagClaimed = 1 // Claimed follows
	flagMoved   = 2
	flagVendor  = 4 // VendorClass follows
)

func (l *Lease) nameFlags() (f uint8) {
	if l.Claimed != 0 {
		f |= flagClaimed
	}
	if l.Moved {
		f |= flagMoved
	}
	if l.VendorClass != "" {
		f |= flagVendor
	}
	return f
}

func (l *Lease) moreFlags() uint8 {
	f := uint8(l.Restored) | uint8(l.Terms)<<termsShift
	if l.FirmUntil != 0 {
		f |= flagFirm
	}
	if l.Earlier != "" {
		f |= flagEarlier
	}
	if l.Reserved {
		f |= flagReserved
	}
	if l.nameFlags() != 0 {
		f |= flagNames
	}
	return f
}

func (l *Lease) flags() (f uint8) {
	if l.BOOTP {
		f |= flagBOOTP
	}
	if l.Firmware {
		f |= flagFirmware
	}
	if l.XID != 0 {
		f |= flagXID
	}
	if l.Varies {
		f |= flagVaries
	}
	if l.Bits != 0 {
		f |= flagPrefix
	}
	if l.ReleaseXID != 0 {
		f |= flagReleased
	}
	if l.Unnamed {
		f |= flagUnnamed
	}
	if l.moreFlags() != 0 {
		f |= flagMore
	}
	return f
}

func appendText[T ~string | ~[]byte](b []byte, s T) []byte {
	b = binary.AppendUvarint(b, uint64(len(s)))
	return append(b, s...)
}

// ParseLease parses the output of Append. The strings of the lease share their memory with record.
func ParseLease(record string) (Lease, error) {
	p := parser{rest: record}
	l := p.lease()
	if p.err == nil && len(p.rest) > 0 {
		p.err = fmt.Errorf("%d extra bytes at the end", len(p.rest))
	}
	if p.err != nil {
		return Lease{}, fmt.Errorf("lease: %w", p.err)
	}
	return l, nil
}

// parser reads fields from the front of rest. It stops at the first error, which it keeps.
type parser struct {
	rest string
	err  error
}

func (p *parser) lease() (l Lease) {
	l.Addr = p.addr()
	l.Client = Key(p.text())
	l.Status = Status(p.octet())
	if l.Status < Offered || l.Status > Declined {
		p.fail(errStatus)
	}
	for _, i := range [...]*Instant{&l.Booked, &l.Reusable, &l.Withheld, &l.Start, &l.Last} {
		*i = p.instant()
	}
	told := p.uvarint()
	if told > uint64(Infinite) {
		p.fail(errAckedTime)
	}
	l.AckedTime = Seconds(told)
	l.HType = p.octet()
	l.CHAddr, l.Hostname, l.RelayInfo, l.Counted, l.Class = p.text(), p.text(), p.text(), p.text(), p.text()
	flags := p.octet()
	l.BOOTP, l.Firmware, l.Varies = flags&flagBOOTP != 0, flags&flagFirmware != 0, flags&flagVaries != 0
	l.Unnamed = flags&flagUnnamed != 0
	if flags&flagXID != 0 {
		l.XID = p.xid()
	}
	if flags&flagPrefix != 0 {
		if l.Bits = p.octet(); !ValidPrefix(l.Addr, l.Bits) {
			p.fail(errPrefix)
		}
	}
	if flags&flagReleased != 0 {
		l.ReleaseXID = p.xid()
	}
	if flags&flagMore != 0 {
		p.more(&l)
	}
	return l
}

// more reads the second byte of flags, and the fields that it announces.
func (p *parser) more(l *Lease) {
	flags := p.octet()
	l.Restored, l.Terms = Restored(flags&3), Terms(flags>>termsShift&3)
	l.Reserved = flags&flagReserved != 0
	if flags&flagFirm != 0 {
		l.FirmUntil = p.instant()
	}
	if flags&flagEarlier != 0 {
		l.Earlier, l.SharedUntil = Machines(p.text()), p.instant()
	}
	if flags&flagNames != 0 {
		p.names(l)
	}
	if flags == 0 || flags != l.moreFlags() || l.Restored > Certain || l.Terms > Revocable {
		p.fail(errFlags)
	}
}

// names reads the third byte of flags, and the fields that it announces.
func (p *parser) names(l *Lease) {
	flags := p.octet()
	l.Moved = flags&flagMoved != 0
	if flags&flagClaimed != 0 {
		l.Claimed = p.instant()
	}
	if flags&flagVendor != 0 {
		l.VendorClass = p.text()
	}
	if flags != l.nameFlags() {
		p.fail(errFlags)
	}
}

// instant reads the zigzag encoding of binary.AppendVarint.
func (p *parser) instant() Instant {
	v := p.uvarint()
	return Instant(v>>1) ^ -Instant(v&1)
}

var (
	errCutOff    = errors.New("cut off")
	errAddress   = errors.New("address: neither 4 nor 16 octets")
	errStatus    = errors.New("status: unknown")
	errAckedTime = errors.New("lease time: more than 32 bits")
	errFlags     = errors.New("flags: unknown")
	errXID       = errors.New("transaction ID: 0 is never encoded")
	errPrefix    = errors.New("prefix: cannot be delegated")
	errNumber    = errors.New("number: not in its shortest encoding")
)

func (p *parser) fail(err error) {
	if p.err == nil {
		p.err = err
	}
	p.rest = ""
}

func (p *parser) take(n uint64) string {
	if n > uint64(len(p.rest)) {
		p.fail(errCutOff)
		return ""
	}
	out := p.rest[:n]
	p.rest = p.rest[n:]
	return out
}

func (p *parser) octet() uint8 {
	if b := p.take(1); b != "" {
		return b[0]
	}
	return 0
}

func (p *parser) xid() (x uint32) {
	for _, b := range []byte(p.take(4)) {
		x = x<<8 | uint32(b)
	}
	if x == 0 {
		p.fail(errXID)
	}
	return x
}

func (p *parser) text() string { return p.take(p.uvarint()) }

func (p *parser) addr() netip.Addr {
	switch b := p.text(); len(b) {
	case 4:
		return netip.AddrFrom4([4]byte([]byte(b)))
	case 16:
		return netip.AddrFrom16([16]byte([]byte(b)))
	}
	p.fail(errAddress)
	return netip.Addr{}
}

// uvarint reads a number exactly as binary.AppendUvarint writes it. It rejects longer forms, so that each
// lease has only one encoding.
func (p *parser) uvarint() (v uint64) {
	for i := range min(len(p.rest), binary.MaxVarintLen64) {
		b := p.rest[i]
		if b >= 0x80 {
			v |= uint64(b&0x7f) << (7 * i)
			continue
		}
		if i > 0 && b == 0 || i == binary.MaxVarintLen64-1 && b > 1 {
			p.fail(errNumber)
			return 0
		}
		p.rest = p.rest[i+1:]
		return v | uint64(b)<<(7*i)
	}
	p.fail(errCutOff)
	return 0
}

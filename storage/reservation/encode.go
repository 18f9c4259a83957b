package reservation

import (
	"encoding/binary"
	"errors"
	"net/netip"

	"port67/storage/lease"
)

// errDamaged means that the data is not a valid record.
var errDamaged = errors.New("reservation: damaged")

// storedAlways is the number of fields that every encoded record has. Later fields are left out at the end if
// they are unset, so that a further field does not change the encoding of existing records.
const storedAlways = 19

// Append appends the canonical encoding of r, which Parse reads. Snapshots and digests use this encoding.
func (r *Record) Append(b []byte) []byte {
	end := 0
	for i, field := range r.stored() {
		start := len(b)
		if b = appendField(b, field); i < storedAlways || b[start] != 0 {
			end = len(b)
		}
	}
	return b[:end]
}

// appendField appends one field of Record.stored. The first byte is 0 only if the field is unset.
func appendField(b []byte, field any) []byte {
	switch v := field.(type) {
	case *uint64:
		return binary.AppendUvarint(b, *v)
	case *lease.Instant:
		return binary.AppendVarint(b, int64(*v))
	case *bool:
		if *v {
			return append(b, 1)
		}
		return append(b, 0)
	case *string:
		return appendText(b, *v)
	case *netip.Addr:
		return appendText(b, v.AsSlice())
	case *netip.Prefix:
		return append(appendText(b, v.Addr().AsSlice()), byte(v.Bits()))
	case *[][]byte:
		b = binary.AppendUvarint(b, uint64(len(*v)))
		for _, value := range *v {
			b = appendText(b, value)
		}
	case *[]Label:
		b = binary.AppendUvarint(b, uint64(len(*v)))
		for _, l := range *v {
			b = appendText(appendText(b, l.Key), l.Value)
		}
	}
	return b
}

func appendText[T ~string | ~[]byte](b []byte, text T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

// Parse reads what Append wrote.
func Parse[T ~string | ~[]byte](octets T) (r Record, err error) {
	p := parser{rest: []byte(octets), all: string(octets)}
	for i, field := range r.stored() {
		if i < storedAlways || len(p.rest) > 0 {
			p.field(field)
		}
	}
	if p.bad || len(p.rest) > 0 {
		return Record{}, errDamaged
	}
	return r, nil
}

// parser reads the parts of a record. After the first error it returns zeros.
type parser struct {
	rest []byte
	all  string // the whole record; texts are parts of it, so that they need no memory of their own
	bad  bool
}

// field reads what appendField wrote.
func (p *parser) field(field any) {
	switch v := field.(type) {
	case *uint64:
		*v = p.uvarint()
	case *lease.Instant:
		*v = lease.Instant(p.varint())
	case *bool:
		*v = p.octet() == 1
	case *string:
		*v = p.text()
	case *netip.Addr:
		*v = p.addr()
	case *netip.Prefix:
		*v = netip.PrefixFrom(p.addr(), int(p.octet()))
	case *[][]byte:
		for range p.count() {
			*v = append(*v, p.take(p.uvarint()))
		}
	case *[]Label:
		for range p.count() {
			*v = append(*v, Label{p.text(), p.text()})
		}
	}
}

func (p *parser) text() string {
	n := len(p.take(p.uvarint()))
	end := len(p.all) - len(p.rest)
	return p.all[end-n : end]
}

func (p *parser) take(n uint64) []byte {
	if n > uint64(len(p.rest)) {
		p.bad, p.rest = true, nil
		return nil
	}
	out := p.rest[:n:n]
	p.rest = p.rest[n:]
	return out
}

func (p *parser) octet() byte {
	if b := p.take(1); len(b) == 1 {
		return b[0]
	}
	return 0
}

func (p *parser) uvarint() uint64 {
	v, n := binary.Uvarint(p.rest)
	if n <= 0 {
		p.bad, p.rest = true, nil
		return 0
	}
	p.rest = p.rest[n:]
	return v
}

func (p *parser) varint() int64 {
	v, n := binary.Varint(p.rest)
	if n <= 0 {
		p.bad, p.rest = true, nil
		return 0
	}
	p.rest = p.rest[n:]
	return v
}

// count reads the number of elements that follow. Each element takes at least one byte.
func (p *parser) count() uint64 {
	n := p.uvarint()
	if n > uint64(len(p.rest)) {
		p.bad, p.rest = true, nil
		return 0
	}
	return n
}

func (p *parser) addr() netip.Addr {
	b := p.take(p.uvarint())
	a, ok := netip.AddrFromSlice(b)
	if !ok && len(b) > 0 {
		p.bad = true
	}
	return a
}

package reservation

import (
	"encoding/binary"
	"errors"
	"net/netip"

	"port67/storage/lease"
)

// errDamaged means that the data is not a valid record.
var errDamaged = errors.New("reservation: damaged")

// Append appends the canonical encoding of r, which Parse reads. Snapshots and digests use this encoding.
func (r *Record) Append(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, r.Number), r.Revision)
	b = append(appendText(b, r.Subnet.Addr().AsSlice()), byte(r.Subnet.Bits()))
	b = appendText(b, r.Address.AsSlice())
	for _, list := range [...][][]byte{r.Hardware, r.ClientID, r.DUID} {
		b = binary.AppendUvarint(b, uint64(len(list)))
		for _, v := range list {
			b = appendText(b, v)
		}
	}
	one := byte(0)
	if r.OneDevice {
		one = 1
	}
	b = append(b, one)
	for _, t := range [...]string{
		r.Place.Circuit, r.Place.Remote, r.Place.Relay, r.Hostname, r.Name, r.Note, r.Created.By, r.Changed.By,
	} {
		b = appendText(b, t)
	}
	b = binary.AppendVarint(binary.AppendVarint(b, int64(r.Created.At)), int64(r.Changed.At))
	b = binary.AppendUvarint(b, uint64(len(r.Labels)))
	for _, l := range r.Labels {
		b = appendText(appendText(b, l.Key), l.Value)
	}
	return b
}

func appendText[T ~string | ~[]byte](b []byte, text T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

// Parse reads what Append wrote.
func Parse[T ~string | ~[]byte](octets T) (r Record, err error) {
	p := parser{rest: []byte(octets)}
	r.Number, r.Revision = p.uvarint(), p.uvarint()
	r.Subnet = netip.PrefixFrom(p.addr(), int(p.octet()))
	r.Address = p.addr()
	for _, list := range [...]*[][]byte{&r.Hardware, &r.ClientID, &r.DUID} {
		for range p.count() {
			*list = append(*list, p.take(p.uvarint()))
		}
	}
	r.OneDevice = p.octet() == 1
	for _, t := range [...]*string{
		&r.Place.Circuit, &r.Place.Remote, &r.Place.Relay, &r.Hostname, &r.Name, &r.Note, &r.Created.By,
		&r.Changed.By,
	} {
		*t = string(p.take(p.uvarint()))
	}
	r.Created.At, r.Changed.At = lease.Instant(p.varint()), lease.Instant(p.varint())
	for range p.count() {
		r.Labels = append(r.Labels, Label{string(p.take(p.uvarint())), string(p.take(p.uvarint()))})
	}
	if p.bad || len(p.rest) > 0 {
		return Record{}, errDamaged
	}
	return r, nil
}

// parser reads the parts of a record. After the first error it returns zeros.
type parser struct {
	rest []byte
	bad  bool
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

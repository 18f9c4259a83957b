package isc

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	"port67/ops/importer"
	"port67/storage/lease"
)

// isLeases6 reports whether the records come from dhcpd -6. A DHCPv6 file without leases contains only the
// DUID. A DHCPv4 file can also contain a DUID, next to its leases and hosts.
func isLeases6(all []record) bool {
	has := func(keys ...string) bool {
		return slices.ContainsFunc(all, func(r record) bool {
			return r.statement != nil && slices.Contains(keys, r.key())
		})
	}
	return has("ia-na", "ia-ta", "ia-pd") || has("server-duid") && !has("lease", "failover", "host")
}

// leases6 adds the leases of a dhcpd -6 lease file. The file has records for each identity association (IA).
// The last record wins, so the client loses any address that only earlier records list.
type leases6 struct {
	to    *importer.Leases
	order binary.ByteOrder
	of    map[string][]netip.Prefix // the addresses (with length 0) or prefixes of each IA
}

// add reads one record, and skips the records that are not about DHCPv6 leases.
func (s *leases6) add(r *statement) {
	switch {
	case r.key() == "authoring-byte-order" && r.word(1).is("big-endian"):
		s.order = binary.BigEndian
	case r.key() == "ia-ta":
		s.to.Leave(importer.Lease{File: r.File, Line: r.Line}, errTemporary)
	}
	if r.key() != "ia-na" && r.key() != "ia-pd" {
		return
	}
	client, err := clientOf(r, s.order)
	if err != nil {
		s.to.Leave(client, err)
		return
	}
	ia := r.key() + strconv.Itoa(int(client.IAID)) + " " + string(client.DUID)
	for _, unit := range s.of[ia] {
		l := s.to.Get(unit.Addr(), uint8(unit.Bits()))
		if l.IAID == client.IAID && string(l.DUID) == string(client.DUID) {
			s.to.Remove(l.Addr, l.Bits)
		}
	}
	s.of[ia] = nil
	for _, l := range leasesOf(r, client, s.to) {
		s.to.Add(l)
		s.of[ia] = append(s.of[ia], netip.PrefixFrom(l.Addr, int(l.Bits)))
	}
}

// duidMax is the maximum length of a DUID in octets, including its type (RFC 9915 §11.1).
const duidMax = 130

// clientOf returns a lease that has only the client's identity. dhcpd writes the IAID in the byte order of
// its host, followed by the DUID.
func clientOf(s *statement, order binary.ByteOrder) (importer.Lease, error) {
	l := importer.Lease{File: s.File, Line: s.Line}
	octets, err := octetsIn(s.word(1))
	if err != nil {
		return l, err
	}
	if n := len(octets) - 4; n < 3 || n > duidMax {
		return l, fmt.Errorf("%d octets are not a valid length for an IAID followed by a DUID", len(octets))
	}
	l.IAID, l.DUID = order.Uint32(octets), octets[4:]
	return l, nil
}

// leasesOf returns the leases of an IA.
func leasesOf(s *statement, client importer.Lease, to *importer.Leases) []importer.Lease {
	var out []importer.Lease
	heard := int64(0)
	for _, k := range s.block {
		if k.key() == "cltt" {
			heard, _ = instant(k) // Without cltt, the start is the end minus the lifetime.
		}
	}
	for _, k := range s.block {
		if k.key() != "iaaddr" && k.key() != "iaprefix" {
			continue
		}
		l := client
		l.Line = k.Line
		if err := lease6(k, &l, heard); err != nil {
			to.Leave(l, err)
			continue
		}
		out = append(out, l)
	}
	return out
}

// lease6 reads an address or a prefix of an IA. heard is when the client was last served, or 0 if unknown.
func lease6(k *statement, l *importer.Lease, heard int64) error {
	p, err := wholePrefix(slashed(k.words[1:]))
	if err != nil || !p.Addr().Is6() {
		return fmt.Errorf("%.60q is not an IPv6 address or prefix", slashed(k.words[1:]))
	}
	l.Addr = p.Addr()
	if k.key() == "iaprefix" {
		l.Bits = uint8(p.Bits())
		if !lease.ValidPrefix(l.Addr, l.Bits) {
			return errors.New("this prefix cannot be delegated")
		}
	}
	lifetime, ends := uint64(0), int64(0)
	for _, s := range k.block {
		value := s.word(len(s.words) - 1)
		switch s.key() {
		case "max-life":
			lifetime, err = strconv.ParseUint(value.text, 10, 32)
		case "ends":
			ends, err = instant(s)
		case "binding":
			l.Declined = value.is("abandoned")
			l.Ended = !value.is("active") && !l.Declined
		}
		if err != nil {
			return fmt.Errorf("%s: %w", s.key(), err)
		}
	}
	l.Guessed = heard == 0
	heard = cmp.Or(heard, ends-int64(lifetime))
	switch {
	case lifetime == infinite || ends == never:
		l.SetTimes(heard, never)
		return nil
	case l.Declined:
		ends = max(ends, heard+abandonTime)
		l.DUID = nil // A declined address belongs to no client.
	}
	l.SetTimes(heard, ends)
	return nil
}

// duidIn records the server DUID from a lease file. It reports whether the file has one.
func (t *translator) duidIn(all []record) bool {
	found := false
	for _, r := range all {
		if r.statement == nil || r.key() != "server-duid" {
			continue
		}
		if duid, err := octetsIn(r.word(1)); err == nil && len(duid) > 2 {
			t.knownBy(duid)
			found = true
		}
	}
	return found
}

// keptDUID reads only the DUID from a lease file.
func (t *translator) keptDUID(f importer.File) error {
	all, err := readRecords(f.Name, f.Text)
	if err == nil && !t.duidIn(all) {
		err = &importer.SyntaxError{File: f.Name, Line: 1, Column: 1,
			Text: "the file contains no server-duid: dhcpd -6 stores it in /var/lib/dhcp/dhcpd6.leases"}
	}
	return err
}

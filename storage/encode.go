package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/access"
	"port67/storage/lease"
	"port67/storage/zone"
)

// section is a part of the state that seldom changes, as it is encoded for snapshots and the digest.
type section struct {
	name  string
	write func(*State, []byte) []byte
	parse func(*State, *parser)
}

func settledSections() []section {
	return []section{
		{"cluster", writeIdentity, parseIdentity},
		{"nodes", writeNodes, parseNodes},
		{"buckets", writeBuckets, parseBuckets},
		{"tokens", writeTokens, parseTokens},
		{"identifiers", writeFormers, parseFormers},
		{"config", writeConfig, parseConfig},
		{"history", writeHistory, parseHistory},
	}
}

// snapshotSections returns the sections that every snapshot has between the clock and the leases.
func snapshotSections() []section {
	return append(settledSections(), section{"access", writeAccess, parseAccess},
		section{"audit", writeTrail, parseTrail})
}

func writeIdentity(s *State, b []byte) []byte {
	b = appendText(b, s.identity.clusterID)
	b = appendText(b, s.identity.caCert)
	b = appendText(b, s.identity.caKey)
	b = binary.AppendUvarint(b, uint64(s.level))
	b = binary.AppendVarint(b, int64(s.recovery.until))
	if s.before(feature.RecoveryProbes) {
		return b
	}
	b = binary.AppendVarint(b, int64(s.recovery.doubt))
	b = binary.AppendUvarint(b, uint64(len(s.recovery.slowPools)))
	for _, p := range s.recovery.slowPools {
		b = appendText(b, p.First.AsSlice())
		b = appendText(b, p.Last.AsSlice())
		b = binary.AppendVarint(b, int64(p.Until))
	}
	if !s.before(feature.Restore) {
		b = s.recovery.waits.append(b)
	}
	if len(s.identity.uuid) > 0 {
		b = appendText(b, s.identity.uuid)
	}
	for _, a := range s.recovery.reassigned { // Only a recovery adds any, and it begins by setting the uuid.
		b = appendText(b, a.AsSlice())
	}
	return b
}

func parseIdentity(s *State, p *parser) {
	s.identity = identity{clusterID: p.text(), caCert: p.octets(), caKey: p.octets()}
	s.level, s.recovery.until = p.uint32(), lease.Instant(p.varint())
	parseRecovery(s, p)
	s.noteIdentity()
}

// parseRecovery reads the rest of the section that writeIdentity writes.
func parseRecovery(s *State, p *parser) {
	if s.before(feature.RecoveryProbes) {
		return
	}
	s.recovery.doubt = lease.Instant(p.varint())
	for range p.count() {
		s.recovery.slowPools = append(s.recovery.slowPools, SlowPool{
			lease.Range{First: p.addr(), Last: p.addr()}, lease.Instant(p.varint()),
		})
	}
	if !s.before(feature.Restore) {
		s.recovery.waits = parseWaits(p)
	}
	if len(p.rest) > 0 {
		s.identity.uuid = p.octets()
	}
	for len(p.rest) > 0 {
		s.recovery.reassigned = append(s.recovery.reassigned, p.addr())
	}
}

func writeBuckets(s *State, b []byte) []byte {
	b = binary.AppendUvarint(b, s.epoch)
	for _, owner := range s.buckets {
		b = appendText(b, owner)
	}
	return b
}

func parseBuckets(s *State, p *parser) {
	s.epoch = p.uvarint()
	for i := range s.buckets {
		s.buckets[i] = NodeID(p.text())
	}
	s.noteOwners()
}

func writeTokens(s *State, b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(s.tokens)))
	for i := range s.tokens {
		t := &s.tokens[i]
		b = append(b, t.Hash[:]...)
		b = binary.AppendVarint(b, int64(t.Expires))
		b = appendText(b, t.UsedBy)
		if s.before(feature.Makers) {
			continue
		}
		b = binary.AppendUvarint(b, uint64(len(t.Makers)))
		for _, name := range t.Makers {
			b = appendText(b, name)
		}
	}
	return b
}

func parseTokens(s *State, p *parser) {
	for range p.count() {
		var t Token
		copy(t.Hash[:], p.take(uint64(len(t.Hash))))
		t.Expires, t.UsedBy = lease.Instant(p.varint()), NodeID(p.text())
		if !s.before(feature.Makers) {
			for range p.count() {
				t.Makers = append(t.Makers, p.text())
			}
		}
		s.tokens = append(s.tokens, t)
	}
}

func writeFormers(s *State, b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(s.formers)))
	for _, f := range s.formers {
		b = appendText(b, f.addr.AsSlice())
		b = binary.AppendVarint(b, int64(f.until))
	}
	return b
}

func parseFormers(s *State, p *parser) {
	for range p.count() {
		s.formers = append(s.formers, formerIdentifier{p.addr(), lease.Instant(p.varint())})
	}
}

func writeConfig(s *State, b []byte) []byte {
	b = binary.AppendUvarint(b, s.revision)
	return appendText(b, s.text)
}

func parseConfig(s *State, p *parser) {
	s.revision = p.uvarint()
	s.text = p.octets()
	if p.err != nil || s.revision == 0 {
		return
	}
	if s.config, p.err = compileText(s.text, s.level); p.err != nil {
		p.err = fmt.Errorf("configuration of revision %d: %w", s.revision, p.err)
		return
	}
	s.config.Beside(s.reservations)
}

func writeHistory(s *State, b []byte) []byte {
	b = appendRevisions(b, s.history)
	for i := range s.replaced {
		b = s.replaced[i].append(b)
	}
	return b
}

func appendRevisions(b []byte, list []Revision) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for i := range list {
		r := &list[i]
		b = binary.AppendUvarint(b, r.Revision)
		b = appendText(b, r.Source)
		b = appendText(b, r.Author)
		b = appendText(b, r.Comment)
		b = binary.AppendVarint(b, r.Wall)
		b = binary.AppendVarint(b, int64(r.At))
	}
	return b
}

func parseHistory(s *State, p *parser) {
	s.history = parseRevisions(p)
	for len(p.rest) > 0 && p.err == nil {
		s.replaced = append(s.replaced, parseReplaced(p))
	}
}

func parseRevisions(p *parser) (list []Revision) {
	for range p.count() {
		list = append(list, Revision{
			Revision: p.uvarint(), Source: p.text(), Author: p.text(), Comment: p.text(),
			Wall: p.varint(), At: lease.Instant(p.varint()),
		})
	}
	return list
}

func writeAccess(s *State, b []byte) []byte {
	accounts, tokens := s.access.Accounts(), s.access.Tokens()
	b = binary.AppendUvarint(b, uint64(len(accounts)))
	for i := range accounts {
		a := &accounts[i]
		b = append(appendText(b, a.Name), byte(a.Role))
		b = binary.AppendUvarint(b, uint64(len(a.Subnets)))
		for _, p := range a.Subnets {
			b = append(appendText(b, p.Addr().AsSlice()), byte(p.Bits()))
		}
		b = appendBool(appendText(b, a.Password), a.Disabled)
		b = binary.AppendUvarint(b, a.Version)
	}
	b = binary.AppendUvarint(b, uint64(len(tokens)))
	for i := range tokens {
		t := &tokens[i]
		b = append(b, t.Hash[:]...)
		b = appendText(appendText(b, t.Account), t.Name)
		b = appendBool(append(b, byte(t.Role)), t.Session)
		flags := len(b) - 1
		if t.Authority != [32]byte{} {
			b[flags] |= tokenHasAuthority
			b = append(b, t.Authority[:]...)
		}
		if t.Parent != [32]byte{} {
			b[flags] |= tokenHasParent
			b = append(b, t.Parent[:]...)
		}
		b = binary.AppendVarint(binary.AppendVarint(b, int64(t.Created)), int64(t.Expires))
	}
	return b
}

// The flags in the byte of Token.Session.
const (
	tokenHasAuthority = 2 // Token.Authority follows (level 5)
	tokenHasParent    = 4 // Token.Parent follows (level 11)
)

func parseAccess(s *State, p *parser) {
	var accounts []access.Account
	for range p.count() {
		a := access.Account{Name: p.text(), Role: access.Role(p.octet())}
		for range p.count() {
			a.Subnets = append(a.Subnets, netip.PrefixFrom(p.addr(), int(p.octet())))
		}
		a.Password, a.Disabled, a.Version = p.text(), p.bool(), p.uvarint()
		accounts = append(accounts, a)
	}
	var tokens []access.Token
	for range p.count() {
		var t access.Token
		copy(t.Hash[:], p.take(uint64(len(t.Hash))))
		t.Account, t.Name, t.Role = p.text(), p.text(), access.Role(p.octet())
		flags := p.octet()
		if t.Session = flags&1 != 0; flags&tokenHasAuthority != 0 {
			copy(t.Authority[:], p.take(uint64(len(t.Authority))))
		}
		if flags&tokenHasParent != 0 {
			copy(t.Parent[:], p.take(uint64(len(t.Parent))))
		}
		t.Created, t.Expires = lease.Instant(p.varint()), lease.Instant(p.varint())
		tokens = append(tokens, t)
	}
	s.access = access.NewBook(accounts, tokens)
}

// writeTrail omits the fields that parseTrail can recompute. The digest verifies the recomputed values.
func writeTrail(s *State, b []byte) []byte {
	records := s.trail.Records()
	b = binary.AppendUvarint(b, uint64(len(records)))
	for i := range records {
		r := &records[i]
		if i == 0 {
			b = append(binary.AppendUvarint(b, r.Number), r.Previous[:]...)
		}
		b = append(appendText(b, r.Author), byte(r.Role))
		b = appendText(appendText(appendText(appendText(b, r.Source), r.Method), r.Subject), r.Outcome)
		b = binary.AppendVarint(binary.AppendUvarint(b, r.Revision), int64(r.At))
		b = binary.AppendVarint(b, r.Wall)
		if r.IsRestore() {
			b = binary.AppendUvarint(b, r.Number)
		}
	}
	return b
}

func parseTrail(s *State, p *parser) {
	var records []access.Record
	for i := range p.count() {
		var r access.Record
		if i == 0 {
			r.Number = p.uvarint()
			copy(r.Previous[:], p.take(uint64(len(r.Previous))))
		}
		r.Author, r.Role = p.text(), access.Role(p.octet())
		r.Source, r.Method, r.Subject, r.Outcome = p.text(), p.text(), p.text(), p.text()
		r.Revision, r.At, r.Wall = p.uvarint(), lease.Instant(p.varint()), p.varint()
		if r.IsRestore() {
			r.Number = p.uvarint()
		}
		records = append(records, r)
	}
	s.trail = access.NewTrail(records)
}

// appendZones appends the term, keys and problems of the zones of DNS servers. It includes the secrets,
// because snapshots contain the key of the certificate authority anyway.
func appendZones(b []byte, m *zone.ZoneStates) []byte {
	b = binary.AppendUvarint(b, m.Term)
	b = binary.AppendUvarint(b, uint64(len(m.Keys)))
	for i := range m.Keys {
		k := &m.Keys[i]
		b = appendText(appendText(appendText(b, k.Name), k.Algorithm), k.Secret)
		b = appendText(appendText(b, k.Principal), k.KDC)
	}
	b = binary.AppendUvarint(b, uint64(len(m.Troubles)))
	for i := range m.Troubles {
		t := &m.Troubles[i]
		b = appendText(binary.AppendVarint(appendText(b, t.Zone), int64(t.Since)), t.Why)
	}
	return b
}

func (p *parser) zones() (m zone.ZoneStates) {
	m.Term = p.uvarint()
	for range p.count() {
		m.Keys = append(m.Keys, zone.Key{
			Name: p.text(), Algorithm: p.text(), Secret: p.octets(), Principal: p.text(), KDC: p.text(),
		})
	}
	for range p.count() {
		m.Troubles = append(m.Troubles, zone.Trouble{
			Zone: p.text(), Since: lease.Instant(p.varint()), Why: p.text(),
		})
	}
	return m
}

func appendRecord(b []byte, r zone.Record) []byte {
	b = appendText(appendText(appendText(b, r.Addr.AsSlice()), r.Name), r.Client)
	b = append(b, byte(r.Forward), byte(r.Reverse), byte(r.Refused))
	return binary.AppendVarint(b, int64(r.Written))
}

func (p *parser) record() zone.Record {
	r := zone.Record{
		Addr: p.addr(), Name: p.text(), Client: lease.Key(p.text()), Forward: zone.Status(p.octet()),
		Reverse: zone.Status(p.octet()), Refused: zone.Reason(p.octet()), Written: lease.Instant(p.varint()),
	}
	if why := r.Wrong(); why != "" {
		p.fail(errors.New(why))
	}
	return r
}

func parseMoving(s *State, p *parser) {
	s.clock = lease.Instant(p.varint())
	s.anomalies = p.uvarint()
	at := lease.Instant(p.varint())
	s.leases.SetMoved(at, p.addr())
	counted := p.addr()
	s.leases.SetCounted(counted, p.bool())
	for range p.count() {
		s.declines = append(s.declines, declineRecord{lease.Instant(p.varint()), p.addr(), lease.Key(p.text())})
	}
	if len(p.rest) > 0 {
		s.serials = zone.ParseSerials(p.uvarint)
	}
}

func appendText[T ~string | ~[]byte](b []byte, s T) []byte {
	b = binary.AppendUvarint(b, uint64(len(s)))
	return append(b, s...)
}

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

var (
	errCutOff = errors.New("cut off")
	errNumber = errors.New("number out of range")
)

// parser reads fields from the front of rest. It keeps the first error, after which all fields are zero.
type parser struct {
	rest []byte
	err  error
}

func (p *parser) fail(err error) {
	if p.err == nil {
		p.err = err
	}
	p.rest = nil
}

// take returns the next n bytes without copying them.
func (p *parser) take(n uint64) []byte {
	if n > uint64(len(p.rest)) {
		p.fail(errCutOff)
		return nil
	}
	out := p.rest[:n]
	p.rest = p.rest[n:]
	return out
}

func (p *parser) uvarint() uint64 {
	v, n := binary.Uvarint(p.rest)
	if n <= 0 {
		p.fail(errCutOff)
		return 0
	}
	p.rest = p.rest[n:]
	return v
}

func (p *parser) varint() int64 {
	v, n := binary.Varint(p.rest)
	if n <= 0 {
		p.fail(errCutOff)
		return 0
	}
	p.rest = p.rest[n:]
	return v
}

func (p *parser) uint32() uint32 {
	v := p.uvarint()
	if v > 0xffffffff {
		p.fail(errNumber)
		return 0
	}
	return uint32(v)
}

// count returns the number of items that follow. Each item takes at least one byte, so a forged count that
// exceeds the input is an error.
func (p *parser) count() int {
	v := p.uvarint()
	if v > uint64(len(p.rest)) {
		p.fail(errCutOff)
		return 0
	}
	return int(v)
}

func (p *parser) text() string { return string(p.take(p.uvarint())) }

// octets returns a copy of the next byte string, or nil if it is empty.
func (p *parser) octets() []byte {
	b := p.take(p.uvarint())
	if len(b) == 0 {
		return nil
	}
	return append([]byte(nil), b...)
}

func (p *parser) octet() byte {
	if b := p.take(1); b != nil {
		return b[0]
	}
	return 0
}

func (p *parser) bool() bool {
	b := p.take(1)
	if b == nil {
		return false
	}
	if b[0] > 1 {
		p.fail(errNumber)
	}
	return b[0] == 1
}

// addr returns the next address, or the zero Addr if the field is empty.
func (p *parser) addr() netip.Addr {
	b := p.take(p.uvarint())
	a, ok := netip.AddrFromSlice(b)
	if !ok && len(b) > 0 {
		p.fail(errNumber)
	}
	return a
}

func writeNodes(s *State, b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(s.nodes)))
	for i := range s.nodes {
		n := &s.nodes[i]
		b = appendText(b, n.ID)
		b = appendText(b, n.Name)
		b = appendText(b, n.PeerAddr)
		b = appendText(b, n.AdminAddr)
		b = binary.AppendUvarint(b, uint64(len(n.Addresses)))
		for _, a := range n.Addresses {
			b = appendText(b, a.AsSlice())
		}
		b = binary.AppendUvarint(b, uint64(n.Level))
		b = appendText(b, n.Version)
		b = appendBool(b, n.Drained)
		b = appendBool(b, n.Removed)
		b = appendText(b, n.Was)
		b = binary.AppendVarint(b, int64(n.Replaced))
	}
	// Each further part is written only if it, or a later part, is needed.
	ipv6 := slices.ContainsFunc(s.nodes, Node.hasIPv6)
	causes := ipv6 || slices.ContainsFunc(s.nodes, func(n Node) bool { return s.drainCauses[n.ID] != 0 })
	if causes || slices.ContainsFunc(s.nodes, Node.placed) { // Otherwise the section is as in earlier releases.
		for i := range s.nodes {
			b = appendBool(appendText(b, s.nodes[i].Room), s.nodes[i].Witness)
		}
	}
	if causes {
		for i := range s.nodes {
			b = binary.AppendUvarint(b, uint64(s.drainCauses[s.nodes[i].ID]))
		}
	}
	if ipv6 {
		for i := range s.nodes {
			b = binary.AppendUvarint(b, uint64(len(s.nodes[i].Addresses6)))
			for _, a := range s.nodes[i].Addresses6 {
				b = appendText(b, a.AsSlice())
			}
		}
	}
	return b
}

func parseNodes(s *State, p *parser) {
	for range p.count() {
		n := Node{ID: NodeID(p.text()), Name: p.text(), PeerAddr: p.text(), AdminAddr: p.text()}
		for range p.count() {
			n.Addresses = append(n.Addresses, p.addr())
		}
		n.Level, n.Version = p.uint32(), p.text()
		n.Drained, n.Removed = p.bool(), p.bool()
		n.Was, n.Replaced = NodeID(p.text()), lease.Instant(p.varint())
		s.nodes = append(s.nodes, n)
	}
	if len(p.rest) > 0 {
		for i := range s.nodes {
			s.nodes[i].Room, s.nodes[i].Witness = p.text(), p.bool()
		}
	}
	if len(p.rest) > 0 {
		for i := range s.nodes {
			s.setDrainCause(s.nodes[i].ID, DrainCause(p.uint32()))
		}
	}
	if len(p.rest) > 0 {
		for i := range s.nodes {
			for range p.count() {
				s.nodes[i].Addresses6 = append(s.nodes[i].Addresses6, p.addr())
			}
		}
	}
	s.noteNodes()
}

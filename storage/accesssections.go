package storage

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"port67/storage/access"
	"port67/storage/lease"
)

// The sections of the accounts and the audit trail have a function for each direction, because reading
// derives fields that are not written.

func codeAccess(s *State, c *coder) { c.either(s, writeAccess, parseAccess) }
func codeTrail(s *State, c *coder)  { c.either(s, writeTrail, parseTrail) }
func codeDiffs(s *State, c *coder)  { c.either(s, writeDiffs, parseDiffs) }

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
	c := coder{out: b}
	codePartsOfAccounts(&c, accounts)
	return c.out
}

// codePartsOfAccounts describes the end of the section, which exists only if an account has parts.
func codePartsOfAccounts(c *coder, accounts []access.Account) {
	if c.more(slices.ContainsFunc(accounts, func(a access.Account) bool { return len(a.Parts) > 0 })) {
		for i := range accounts {
			c.list(&accounts[i].Parts, (*coder).text)
		}
	}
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
	codePartsOfAccounts(&coder{in: p}, accounts)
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

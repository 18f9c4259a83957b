package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"port67/internal/feature"
	"port67/storage/lease"
	"port67/storage/zone"
)

// section is a part of the state that seldom changes, as it is encoded for snapshots and the digest.
type section struct {
	name string
	code func(*State, *coder)
}

// encode returns the payload of a section. It runs beside readers of s, so code must not assign to s.
func encode(s *State, code func(*State, *coder)) []byte {
	var c coder
	code(s, &c)
	return c.out
}

// settledSections returns the sections that share the digest cache State.settled.
func settledSections() []section {
	return []section{
		{"cluster", codeIdentity},
		{"nodes", codeNodes},
		{"buckets", codeBuckets},
		{"tokens", codeTokens},
		{"identifiers", codeFormers},
		{"config", codeConfig},
		{"history", codeHistory},
	}
}

// snapshotSections returns the sections that every snapshot has between the clock and the leases.
func snapshotSections() []section {
	return append(settledSections(), section{"access", codeAccess}, section{"audit", codeTrail})
}

// optionalSections returns the sections after the reservations. A snapshot omits those that are empty, so
// that earlier releases can read it, and so that its digest stays the same. The digest takes them in its own
// order.
func optionalSections() []section {
	return []section{
		{"receivers", codeReceivers},       // event receivers and their keys
		{"wall", codeDated},                // the wall time of a recent entry
		{"predecessor", codePredecessor},   // the cluster from which this one was restored
		{"caution", codeCaution},           // the precautions of a restore
		{"authority", codeSecondAuthority}, // the second authority, during a replacement
		{"sources", codeSources},           // reservation sources and their keys
		{"ended", codeEnded},               // the addresses that wait after a reservation without a quorum
		{"ticket", codeArbitration},        // the ticket for an automatic take-over
		{"calendar", codeCalendar},         // the dates of past instants
		{"diffs", codeDiffs},               // the old and new values of the audit records
		{"files", codeLastFiles},           // the last file of each account
		{"sync", codeSync},                 // the result of the last run of dhcpctl sync
		{"parts", codeParts},               // the histories of the named parts
	}
}

func codeIdentity(s *State, c *coder) {
	c.text(&s.identity.clusterID)
	c.octets(&s.identity.caCert)
	c.octets(&s.identity.caKey)
	c.uint(&s.level)
	c.int(&s.recovery.until)
	if c.reading() {
		defer s.noteIdentity()
	}
	if s.before(feature.RecoveryProbes) {
		return
	}
	c.int(&s.recovery.doubt)
	c.list(&s.recovery.slowPools, func(c *coder, p *SlowPool) {
		codeRange(c, &p.Range)
		c.int(&p.Until)
	})
	if !s.before(feature.Restore) {
		c.list((*[]recoveryWait)(&s.recovery.waits), func(c *coder, w *recoveryWait) {
			c.addr(&w.from)
			c.int(&w.until)
		})
	}
	if c.more(len(s.identity.uuid) > 0) {
		c.octets(&s.identity.uuid)
	}
	c.rest(&s.recovery.reassigned, (*coder).addr) // Only a recovery adds any, and it first sets the uuid.
}

func codeNodes(s *State, c *coder) {
	c.list(&s.nodes, func(c *coder, n *Node) {
		c.text(&n.ID)
		c.text(&n.Name)
		c.text(&n.PeerAddr)
		c.text(&n.AdminAddr)
		c.list(&n.Addresses, (*coder).addr)
		c.uint(&n.Level)
		c.text(&n.Version)
		c.bool(&n.Drained)
		c.bool(&n.Removed)
		c.text(&n.Was)
		c.int(&n.Replaced)
	})
	// Each further part is written only if it, or a later part, is needed.
	ipv6 := slices.ContainsFunc(s.nodes, Node.hasIPv6)
	causes := ipv6 || slices.ContainsFunc(s.nodes, func(n Node) bool { return s.drainCauses[n.ID] != 0 })
	if c.more(causes || slices.ContainsFunc(s.nodes, Node.placed)) {
		for i := range s.nodes {
			c.text(&s.nodes[i].Room)
			c.bool(&s.nodes[i].Witness)
		}
	}
	if c.more(causes) {
		for i := range s.nodes {
			cause := uint32(s.drainCauses[s.nodes[i].ID])
			c.uint(&cause)
			if c.reading() {
				s.setDrainCause(s.nodes[i].ID, DrainCause(cause))
			}
		}
	}
	if c.more(ipv6) {
		for i := range s.nodes {
			c.list(&s.nodes[i].Addresses6, (*coder).addr)
		}
	}
	if c.reading() {
		s.noteNodes()
	}
}

func codeBuckets(s *State, c *coder) {
	c.uint(&s.epoch)
	for i := range s.buckets {
		c.text(&s.buckets[i])
	}
	if c.reading() {
		s.noteOwners()
	}
}

func codeTokens(s *State, c *coder) {
	c.list(&s.tokens, func(c *coder, t *Token) {
		c.hash(&t.Hash)
		c.int(&t.Expires)
		c.text(&t.UsedBy)
		if !s.before(feature.Makers) {
			c.list(&t.Makers, (*coder).text)
		}
	})
}

func codeFormers(s *State, c *coder) {
	c.list(&s.formers, func(c *coder, f *formerIdentifier) {
		c.addr(&f.addr)
		c.int(&f.until)
	})
}

func codeConfig(s *State, c *coder) {
	c.uint(&s.revision)
	c.octets(&s.text)
	p := c.in
	if !c.reading() || p.err != nil || s.revision == 0 {
		return
	}
	if s.config, p.err = compileText(s.text, s.level); p.err != nil {
		p.err = fmt.Errorf("configuration of revision %d: %w", s.revision, p.err)
		return
	}
	s.config.Beside(s.reservations)
}

func codeHistory(s *State, c *coder) {
	c.list(&s.main.history, codeRevision)
	c.rest(&s.replaced, codeReplaced)
}

func codeRevision(c *coder, r *Revision) {
	c.uint(&r.Revision)
	c.text(&r.Source)
	c.text(&r.Author)
	c.text(&r.Comment)
	c.int(&r.Wall)
	c.int(&r.At)
}

// codeZones describes the term, keys and problems of the zones of DNS servers. It includes the secrets,
// because snapshots contain the key of the certificate authority anyway.
func codeZones(c *coder, m *zone.ZoneStates) {
	c.uint(&m.Term)
	c.list(&m.Keys, func(c *coder, k *zone.Key) {
		c.text(&k.Name)
		c.text(&k.Algorithm)
		c.octets(&k.Secret)
		c.text(&k.Principal)
		c.text(&k.KDC)
	})
	c.list(&m.Troubles, func(c *coder, t *zone.Trouble) {
		c.text(&t.Zone)
		c.int(&t.Since)
		c.text(&t.Why)
	})
}

func codeCalendar(s *State, c *coder) {
	if c.reading() {
		s.calendar = lease.ParseCalendar(c.in.varint)
	} else {
		c.out = s.calendar.Append(c.out)
	}
}

func codeDated(s *State, c *coder) {
	if c.present(s.dated.wall != 0) {
		c.int(&s.dated.at)
		c.int(&s.dated.wall)
	}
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

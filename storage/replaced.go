package storage

import (
	"encoding/binary"
	"slices"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// replacedConfig holds the terms of a configuration that another one has replaced. If that entry was never
// committed, the other half of the cluster has continued to grant leases on these terms.
type replacedConfig struct {
	grantTerms
	at lease.Instant
}

// noteReplaced records the terms of the current configuration before next replaces it, and forgets those
// whose replacement is certainly committed.
func (s *State) noteReplaced(next *config.Compiled) {
	if s.before(feature.ReplacedConfigs) || s.config == nil {
		return
	}
	s.replaced = slices.DeleteFunc(slices.Clone(s.replaced), func(r replacedConfig) bool {
		return r.at+uncommittedMax < s.clock
	})
	if terms := grantTermsOf(s.config, s.level); !terms.equal(grantTermsOf(next, s.level)) {
		s.replaced = append(s.replaced, replacedConfig{terms, s.clock})
	}
}

func (t grantTerms) equal(other grantTerms) bool {
	return t.booking == other.booking && slices.Equal(t.bootp, other.bootp) && t.ceilings.Equal(other.ceilings)
}

// awaitReplaced extends a recovery for the configurations that were replaced at or after an instant.
func (s *State) awaitReplaced(since lease.Instant) {
	for _, r := range s.replaced {
		if r.at >= since {
			s.awaitCeilings(oldGrants{grantTerms: r.grantTerms, level: s.level, end: s.clock})
		}
	}
}

// append appends r for snapshots and digests.
func (r *replacedConfig) append(b []byte) []byte {
	b = binary.AppendVarint(b, int64(r.at))
	b = binary.AppendUvarint(b, uint64(r.booking.FactorPercent))
	b = binary.AppendUvarint(b, uint64(r.booking.Grace))
	b = binary.AppendUvarint(b, uint64(r.booking.GracePermille))
	b = binary.AppendUvarint(b, uint64(r.booking.Pause))
	b = binary.AppendUvarint(b, uint64(len(r.bootp)))
	for _, pool := range r.bootp {
		b = appendRange(b, pool)
	}
	spans := slices.Collect(r.ceilings.Spans())
	b = binary.AppendUvarint(b, uint64(len(spans)))
	for _, span := range spans {
		b = appendCeiling(appendRange(b, span.Range), span.Ceiling)
	}
	return appendCeiling(b, r.ceilings.Highest())
}

func parseReplaced(p *parser) (r replacedConfig) {
	r.at = lease.Instant(p.varint())
	r.booking.FactorPercent = p.uint32()
	r.booking.Grace = lease.Seconds(p.uint32())
	r.booking.GracePermille = config.Permille(p.uint32())
	r.booking.Pause = lease.Seconds(p.uint32())
	for range p.count() {
		r.bootp = append(r.bootp, parseRange(p))
	}
	var spans []config.CeilingSpan
	for range p.count() {
		spans = append(spans, config.CeilingSpan{Range: parseRange(p), Ceiling: parseCeiling(p)})
	}
	r.ceilings = config.NewCeilingTable(spans, parseCeiling(p))
	return r
}

func appendRange(b []byte, r lease.Range) []byte {
	return appendText(appendText(b, r.First.AsSlice()), r.Last.AsSlice())
}

func parseRange(p *parser) lease.Range { return lease.Range{First: p.addr(), Last: p.addr()} }

func appendCeiling(b []byte, c config.Ceiling) []byte {
	for _, span := range [...]lease.Seconds{c.Usual, c.Asked, c.Least, c.BOOTP} {
		b = binary.AppendUvarint(b, uint64(span))
	}
	return appendBool(b, c.KeepsExpiry)
}

func parseCeiling(p *parser) config.Ceiling {
	return config.Ceiling{
		Usual:       lease.Seconds(p.uint32()),
		Asked:       lease.Seconds(p.uint32()),
		Least:       lease.Seconds(p.uint32()),
		BOOTP:       lease.Seconds(p.uint32()),
		KeepsExpiry: p.bool(),
	}
}

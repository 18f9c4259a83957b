package devices

import (
	"context"
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"

	"port67/server/admin/configs"
	"port67/server/diag/search"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// The limits beyond which the whole roster is built instead of an excerpt.
const (
	excerptLeasesMax = 1000
	excerptRoundsMax = 5
)

// excerpt selects the leases of the devices that have one name or one hardware address.
type excerpt struct {
	name        string // as normal returns it
	identifiers map[deviceIdentifier]bool
	signatures  lease.Signatures
}

// rosterFor returns a roster in which the devices with a name or a hardware address are complete. Other
// devices may lack their leases. A lease can reveal another identifier of its device, so rosterFor repeats
// the search until it finds no further lease.
func (s *Service) rosterFor(ctx context.Context, name string) (*roster, error) {
	s.Rosters.mu.Lock()
	defer s.Rosters.mu.Unlock()
	now, err := configs.Current(ctx, s.Backend, true)
	if err != nil {
		return nil, err
	}
	e, heard := newExcerpt(name), s.askNodes(ctx)
	var r *roster
	var known []lease.Lease
	for range excerptRoundsMax {
		found := s.leasesIn(ctx, e)
		if len(found) == excerptLeasesMax {
			break
		}
		if r != nil && slices.EqualFunc(found, known, func(a, b lease.Lease) bool { return a.Addr == b.Addr }) {
			return r, ctx.Err()
		}
		known = found
		r = s.buildRoster(now, slices.Values(found), len(found), heard)
		s.widen(e, r)
	}
	return s.wholeRoster(ctx, now, heard), ctx.Err()
}

func newExcerpt(name string) *excerpt {
	e := &excerpt{name: normal(name), identifiers: map[deviceIdentifier]bool{}}
	e.signatures.Add(lease.NameSignature(e.name))
	if hardware, err := hex.DecodeString(strings.ReplaceAll(e.name, ":", "")); err == nil {
		e.add(deviceIdentifier{byHardware, string(hardware)})
	}
	return e
}

func (e *excerpt) add(ids ...deviceIdentifier) {
	for _, id := range ids {
		e.identifiers[id] = true
		e.signatures.Add(id.signature())
	}
}

func (e *excerpt) has(id deviceIdentifier) bool { return e.identifiers[id] }

// leasesIn returns up to excerptLeasesMax leases that have the name or one of the identifiers.
func (s *Service) leasesIn(ctx context.Context, e *excerpt) (found []lease.Lease) {
	for l := range s.Sift(ctx, &e.signatures, netip.Prefix{}, netip.Addr{}) {
		if search.Fold(l.Hostname) == e.name || slices.ContainsFunc(leaseIdentifiers(&l), e.has) {
			found = append(found, l)
		}
		if len(found) == excerptLeasesMax {
			break
		}
	}
	return found
}

// widen adds all identifiers of the devices that e selects in r.
func (s *Service) widen(e *excerpt, r *roster) {
	for d := range r.all(false) {
		if e.selects(r, d) {
			for t := range r.chain(d.start) {
				e.add(s.identifiersAt(r, t)...)
			}
		}
	}
}

func (e *excerpt) selects(r *roster, d *summary) bool {
	for name := range r.names(d) {
		if search.Fold(name) == e.name {
			return true
		}
	}
	for t := range r.chain(d.start) {
		if e.has(deviceIdentifier{t.by, t.id}) {
			return true
		}
	}
	return false
}

// identifiersAt returns the identifiers of a trace, and those of the lease of its address.
func (s *Service) identifiersAt(r *roster, t *trace) (ids []deviceIdentifier) {
	switch x := &r.extras[t.extra]; {
	case x.record != nil:
		ids = reservationIdentifiers(config.FromRecord(x.record))
	case x.reservation != nil:
		ids = reservationIdentifiers(x.reservation)
	case x.message != nil:
		ids = messageIdentifiers(x.message)
	case x.waiting != nil:
		ids = leaseIdentifiers(&lease.Lease{Client: x.waiting.Key, CHAddr: x.waiting.Hardware})
	}
	var l lease.Lease
	s.Cluster.Read(func(v storage.View) { l, _ = v.Lease(t.addr) })
	return append(ids, leaseIdentifiers(&l)...)
}

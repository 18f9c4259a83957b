package syncguard

import (
	"cmp"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"port67/ops/importer"
	"port67/ops/importer/kea"
	"port67/storage/config"
	"port67/storage/lease"
)

// This file judges the hosts that an import leaves out. They are remembered one by one, so that one accepted
// host excuses no other host, and one omitted host does not count against the removal of another host.

// Standing says whether a host that is left out needs a person.
type Standing string

const (
	harmless Standing = "harmless" // nothing can be corrected, for example because the host awaits discovery
	pending  Standing = "pending"
	accepted Standing = "accepted"
)

// leftOutHost is a host of the files that lacks its reservation, or one of its addresses.
type leftOutHost struct {
	*importer.Host
	whole   bool              // the host has no reservation at all
	missing []string          // the addresses of the host that no reservation has
	reasons []*importer.Entry // empty if an enclosing element was omitted
}

// key identifies the host across runs, so it contains no line.
func (h *leftOutHost) key() string {
	return strings.Join(slices.Concat([]string{h.Name}, h.Identifiers, h.Addresses), " ")
}

// hasRemedy reports whether the operator can do something to get the host served. A host that awaits
// discovery needs nothing.
func (h *leftOutHost) hasRemedy() bool {
	if len(h.Identifiers) == 0 && !h.ByName {
		return false
	}
	return slices.ContainsFunc(h.reasons, func(e *importer.Entry) bool {
		return e.Todo != "" || h.whole && e.Concern == importer.ForClients
	})
}

// asLoss returns the refusal for a served host.
func (h *leftOutHost) asLoss() Refusal {
	return h.describe(Omission, "host "+h.label()+" would lose its reservation")
}

// asLeftOut returns a refusal that names the host, and its missing address if a part of the host is served.
func (h *leftOutHost) asLeftOut() Refusal {
	fate := "host " + h.label() + " is left out"
	if !h.whole {
		fate = "the address " + h.missing[0] + " of " + fate
	}
	return h.describe(LeftOut, fate)
}

// describe returns a refusal that says what happens to the host, and why.
func (h *leftOutHost) describe(guard Guard, fate string) Refusal {
	cause := &importer.Entry{File: h.File, Line: h.Line, Why: "an element that it depends on is not imported"}
	for _, e := range slices.Backward(h.reasons) {
		if e.Todo != "" || cause.Todo == "" {
			cause = e
		}
	}
	return Refusal{
		Guard:  guard,
		File:   cause.File,
		Line:   cause.Line,
		Text:   fate + ": " + cause.Why,
		Remedy: cmp.Or(cause.Todo, "correct the file") + ", " + orAccept,
	}
}

// label returns the name of the host, or else its address or its identifier.
func (h *leftOutHost) label() string {
	return cmp.Or(slices.Concat([]string{h.Name}, h.Addresses, h.Identifiers, []string{"without a name"})...)
}

// findLeftOut returns the hosts of a report that made, the result of the import, does not serve in full.
func findLeftOut(report *importer.Report, made *config.Config) (out []leftOutHost) {
	omitted := make(map[importer.Place][]*importer.Entry)
	for i := range report.Entries {
		if e := &report.Entries[i]; e.Verdict == importer.Omitted {
			at := importer.Place{File: e.File, Line: e.Line, Column: e.Column}
			omitted[at] = append(omitted[at], e)
		}
	}
	reserved := make(map[netip.Prefix]bool)
	eachHost(made, func(r *config.Reservation) {
		for _, p := range unitsOf(r) {
			reserved[p] = true
		}
	})
	isReserved := func(text string) bool { return reserved[parseUnit(text)] }
	for i := range report.Hosts {
		h := leftOutHost{Host: &report.Hosts[i], whole: report.Lost(&report.Hosts[i])}
		for _, at := range append([]importer.Place{h.Place}, h.Parts...) {
			at.Element = ""
			h.reasons = append(h.reasons, omitted[at]...)
		}
		h.missing = slices.DeleteFunc(slices.Clone(h.Addresses), isReserved)
		if h.whole || len(h.reasons) > 0 && len(h.missing) > 0 {
			out = append(out, h)
		}
	}
	return out
}

// unitsOf returns the address and the delegated prefix of a reservation, as far as it has them.
func unitsOf(r *config.Reservation) []netip.Prefix {
	both := []netip.Prefix{netip.PrefixFrom(r.Address, r.Address.BitLen()), r.Prefix}
	return slices.DeleteFunc(both, func(p netip.Prefix) bool { return !p.IsValid() })
}

// parseUnit parses an address or a prefix. The result for any other text is invalid.
func parseUnit(text string) netip.Prefix {
	if a, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(a, a.BitLen())
	}
	p, _ := netip.ParsePrefix(text)
	return p
}

// recordLeftOut writes the hosts that are left out into the next state. An accepted host that has gone counts
// as lost, so that a half-written file cannot undo the acceptance.
func (r *Run) recordLeftOut() {
	r.After.LeftOut = make(map[string]Standing)
	for i := range r.leftOut {
		h := &r.leftOut[i]
		switch key := h.key(); {
		case !h.hasRemedy():
			r.After.LeftOut[key] = harmless
		case r.Accept, r.acceptsByCount(), r.Before.LeftOut[key] == accepted:
			r.After.LeftOut[key] = accepted
		default:
			r.After.LeftOut[key] = pending
		}
	}
	for _, key := range slices.Sorted(maps.Keys(r.Before.LeftOut)) {
		if r.Before.LeftOut[key] == accepted && r.After.LeftOut[key] == "" {
			r.Lost = append(r.Lost, strings.TrimSpace(key))
		}
	}
}

// acceptsByCount reports whether the last run was one of release 1.1.0, which has stored only the number of
// the hosts that are left out, and that number has not grown.
func (r *Run) acceptsByCount() bool {
	return r.Before.LeftOut == nil && r.Before.stored != nil && r.After.Lost <= r.Before.Lost
}

// Unserved returns the hosts that are left out for a reason that has a remedy, unless a person has accepted
// them. They hold back no other change.
func (r *Run) Unserved() (out []Refusal) {
	for i := range r.leftOut {
		if h := &r.leftOut[i]; r.After.LeftOut[h.key()] == pending {
			out = append(out, h.asLeftOut())
		}
	}
	return out
}

// newlyLeftOut returns the hosts that the last successful run has not left out.
func (r *Run) newlyLeftOut() (out []*leftOutHost) {
	for i := range r.leftOut {
		if _, known := r.Before.LeftOut[r.leftOut[i].key()]; !known {
			out = append(out, &r.leftOut[i])
		}
	}
	return out
}

// ofLostHosts returns a refusal for each host that is still in the files, but is left out, and whose
// reservation is lost or goes to another host.
// A host whose card was cleared is meant to lose its reservation.
func (r *Run) ofLostHosts(lost []*config.Reservation, now, next *config.Config) (out []Refusal) {
	candidates := r.newlyLeftOut()
	if len(candidates) == 0 {
		return nil
	}
	before := holdings(now)
	after := holdings(next)
	identifiers := make(map[string]bool)
	units := make(map[netip.Prefix]bool)
	names := make(map[string]bool)
	for _, old := range lost {
		if !slices.ContainsFunc(old.Names(), func(name string) bool { return after[name].lacks(before[name]) }) {
			continue // The host has only moved.
		}
		for _, id := range identifiersOf(old) {
			identifiers[cardOf(id)] = true
		}
		for _, p := range unitsOf(old) {
			units[p] = true
		}
		names[old.Hostname] = old.Hostname != ""
	}
	served := byCard(now)
	planned := byCard(next)
	for _, h := range candidates {
		sameCard := slices.ContainsFunc(kea.IdentifiersOf(h.Host), func(id []byte) bool {
			return identifiers[cardOf(id)]
		})
		sameAddress := slices.ContainsFunc(h.Addresses, func(text string) bool { return units[parseUnit(text)] })
		switch {
		case h.isDisplaced(served, planned):
			out = append(out, h.asLoss())
		case !sameCard && (!h.whole || !sameAddress && !names[h.Name]):
		case len(h.Identifiers) == 0:
			if h.hasRemedy() {
				r.After.LeftOut[h.key()] = accepted
			}
		default:
			out = append(out, h.asLoss())
		}
	}
	return out
}

// isDisplaced reports whether h is the host of a served reservation, and its card would get other values.
// Both maps are results of byCard.
func (h *leftOutHost) isDisplaced(served, planned map[string][]*config.Reservation) bool {
	for _, id := range kea.IdentifiersOf(h.Host) {
		for _, old := range served[cardOf(id)] {
			isSame := func(r *config.Reservation) bool {
				return r.Address == old.Address && r.Prefix == old.Prefix && r.Hostname == old.Hostname &&
					reflect.DeepEqual(r.Settings, old.Settings)
			}
			if h.hasRemedy() && h.isSourceOf(old) && !slices.ContainsFunc(planned[cardOf(id)], isSame) {
				return true
			}
		}
	}
	return false
}

// isSourceOf reports whether the part of h that is left out describes a reservation for its card.
func (h *leftOutHost) isSourceOf(r *config.Reservation) bool {
	units := unitsOf(r)
	isOfReservation := func(text string) bool { return slices.Contains(units, parseUnit(text)) }
	if !h.whole {
		return slices.ContainsFunc(h.missing, isOfReservation)
	}
	return len(units)+len(h.Addresses) == 0 || slices.ContainsFunc(h.Addresses, isOfReservation)
}

// byCard returns the reservations of c by the results of cardOf, except those that commands have added.
func byCard(c *config.Config) map[string][]*config.Reservation {
	out := make(map[string][]*config.Reservation)
	eachHost(c, func(r *config.Reservation) {
		if r.Keep {
			return
		}
		for _, id := range identifiersOf(r) {
			out[cardOf(id)] = append(out[cardOf(id)], r)
		}
	})
	return out
}

func identifiersOf(r *config.Reservation) [][]byte {
	return slices.Concat(r.Hardware, r.ClientID, r.DUID, r.CircuitID, r.RemoteID)
}

// cardOf returns the GUID in the address or the client identifier of an InfiniBand port, or else id itself.
func cardOf(id []byte) string {
	if guid, ok := config.ParseGUID(config.FormatHardware(id)); ok {
		return string(guid)
	}
	return cmp.Or(lease.GUIDOf(lease.ClientIDKey(id), ""), string(id))
}

// holding counts the reservations of one identifier: whether it has any, and its addresses and prefixes.
type holding struct{ known, addresses4, addresses6, prefixes int }

// lacks reports whether h has less of any kind than before.
func (h holding) lacks(before holding) bool {
	return h.known < before.known || h.addresses4 < before.addresses4 || h.addresses6 < before.addresses6 ||
		h.prefixes < before.prefixes
}

// holdings returns the holding of each identifier.
func holdings(c *config.Config) map[string]holding {
	out := make(map[string]holding)
	eachHost(c, func(r *config.Reservation) {
		for _, name := range r.Names() {
			h := out[name]
			h.known = 1
			if r.Address.Is4() {
				h.addresses4++
			} else if r.Address.Is6() {
				h.addresses6++
			}
			if r.Prefix.IsValid() {
				h.prefixes++
			}
			out[name] = h
		}
	})
	return out
}

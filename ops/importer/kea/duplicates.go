package kea

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"reflect"
	"slices"

	"port67/ops/importer"
)

// knownOnly is the precedence of a reservation that another importer adds only to make a client known.
const knownOnly = math.MaxUint32

// uniqueHosts leaves one reservation for each client on each link, and merges those with the same address.
func (t *translator) uniqueHosts() {
	links := make(map[*network][]*reservation)
	for _, s := range t.draft.subnets {
		if s.network == nil {
			t.claim(s.reservations)
		} else {
			links[s.network] = append(links[s.network], s.reservations...)
		}
	}
	for _, n := range t.draft.networks {
		t.claim(links[n])
	}
	for _, s := range t.draft.subnets {
		all := s.reservations
		s.reservations = t.mergeHosts(all)
		for _, r := range all {
			if r.kinds() == nil {
				t.keepPromised(s, r.address)
			}
		}
	}
}

// claim leaves each identifier only in the reservation with the lowest precedence, or else in the first one.
func (t *translator) claim(list []*reservation) {
	owners := make(map[[2]string]*reservation)
	byPrecedence := func(a, b *reservation) int { return cmp.Compare(a.precedence, b.precedence) }
	for _, r := range slices.SortedStableFunc(slices.Values(list), byPrecedence) {
		first := r
		taken := func(kind string) func([]byte) bool {
			return func(id []byte) bool {
				key := [2]string{kind, string(id)}
				owner := owners[key]
				owners[key], first = cmp.Or(owner, r), cmp.Or(owner, first)
				return owner != nil
			}
		}
		r.hardware = slices.DeleteFunc(r.hardware, taken("hardware"))
		r.clientID = slices.DeleteFunc(r.clientID, taken("client-id"))
		r.duid = slices.DeleteFunc(r.duid, taken("duid"))
		if len(r.circuitID)+len(r.remoteID)+len(r.class) > 0 &&
			taken("place")(fmt.Append(nil, r.circuitID, r.remoteID, r.class)) {
			r.circuitID, r.remoteID, r.class = nil, nil, nil
		}
		if first != r {
			t.reportDuplicate(r, first)
		}
	}
}

// reportDuplicate reports that first has taken an identifier of r.
func (t *translator) reportDuplicate(r, first *reservation) {
	why := fmt.Sprintf("the reservation in %s:%d is for the same client", first.at.file, first.at.line)
	switch {
	case r.precedence == knownOnly:
		r.at.line = 0 // The report neither lists nor counts such a node.
	case r.kinds() != nil:
		t.remarkOn(r.at, r.at.element, why+", so only the other identifiers were kept")
	case r.address == first.address && r.prefix == first.prefix && r.hostname == first.hostname &&
		reflect.DeepEqual(r.settings.config(), first.settings.config()):
		first.merged = append(first.merged, r.at)
		t.remarkOn(r.at, r.at.element, why+" and has the same values, so both were merged")
	default:
		t.omit(r.at, why+", has other values, and takes precedence", "remove the wrong one, and import again")
	}
}

// mergeHosts merges reservations with the same address, which Kea accepts if ip-reservations-unique is false.
// They are the interfaces of one host, or locations of which only one is in use. The result lacks the
// reservations that have lost all identifiers to claim.
func (t *translator) mergeHosts(list []*reservation) []*reservation {
	first := make(map[netip.Addr]*reservation)
	return slices.DeleteFunc(slices.Clone(list), func(r *reservation) bool {
		if r.kinds() == nil {
			return true
		}
		k := first[r.address]
		if !r.address.IsValid() || k == nil {
			first[r.address] = r
			return false
		}
		device := func(r *reservation) bool { return len(r.hardware)+len(r.clientID)+len(r.duid) > 0 }
		like := device(r) == device(k) && len(r.remoteID)+len(k.remoteID) == 0 &&
			(len(r.class) > 0) == (len(k.class) > 0)
		if !like || !reflect.DeepEqual(r.settings.config(), k.settings.config()) {
			return false
		}
		k.hardware, k.clientID = append(k.hardware, r.hardware...), append(k.clientID, r.clientID...)
		k.duid, k.merged = append(k.duid, r.duid...), append(append(k.merged, r.at), r.merged...)
		k.circuitID, k.class = append(k.circuitID, r.circuitID...), append(k.class, r.class...)
		if len(k.hardware) > 1 || r.at.file != k.at.file || r.at.line != k.at.line || r.at.column != k.at.column {
			t.remarkOn(r.at, r.at.element, importer.MarkSharedAddress+", so both were merged into "+
				"one reservation with both identifiers; if they identify devices, these count as one client")
		}
		t.joinNames(k, r)
		return true
	})
}

// joinNames adds the host name of r to k, after r was merged into k. A device can have one name per hardware
// address, but a location has only one name.
func (t *translator) joinNames(k, r *reservation) {
	all := len(k.hardware) + len(k.clientID)
	switch {
	case r.hostname == "" && len(k.names) == 0, r.hostname == k.hostname && len(k.names) == 0:
	case k.hostname == "":
		k.hostname = r.hostname
	case len(k.clientID)+len(k.duid) > 0 || len(k.hardware) == 0:
		t.omit(r.at.get("hostname"), "the host can have only one name here: "+k.hostname, "")
	default:
		for len(k.names) < all-len(r.hardware) {
			k.names = append(k.names, k.hostname)
		}
		for len(k.names) < all {
			k.names = append(k.names, cmp.Or(r.hostname, k.hostname))
		}
	}
}

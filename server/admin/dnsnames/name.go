package dnsnames

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/dns/names"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
	"port67/storage/zone"
)

// namesLen is the number of addresses whose names are looked up per lock of the state. It is lower than
// ScanLen, because a lookup takes longer than copying a lease.
const namesLen = 256

// Service implements NameService.
type Service struct {
	adminv1.UnimplementedNameServiceServer
	api.Backend
	Check    func(context.Context, *config.Zone, *zone.Key) []ZoneCheck
	CheckKey func(zone.Key) error
}

// ListNames returns a page of names, sorted by address. All names of one address are on the same page.
func (s *Service) ListNames(ctx context.Context, req *adminv1.ListNamesRequest,
) (*adminv1.ListNamesResponse, error) {
	size, err := api.PageSize(req.GetPageSize())
	if err != nil {
		return nil, err
	}
	last, err := api.LastOfPage(req.GetPageToken())
	if err != nil {
		return nil, err
	}
	if err := s.Readable(ctx, req.GetStale()); err != nil {
		return nil, err
	}
	resp, search := &adminv1.ListNamesResponse{}, api.SearchFor(req.GetSearch())
	api.AddSenders(ctx, s.Backend, &search)
	for found := range s.walkNames(ctx, last, &search) {
		if len(resp.Names) >= size && resp.Names[len(resp.Names)-1].GetAddress() != found.GetAddress() {
			resp.NextPageToken = api.EncodePage(resp.Names[len(resp.Names)-1].GetAddress())
			break
		}
		if (!req.GetTroubled() || found.GetTrouble() != "") &&
			search.In(found.GetName(), found.GetAddress(), found.GetClient()) {
			resp.Names = append(resp.Names, found)
		}
	}
	return resp, ctx.Err()
}

// nameEntry is a name whose WrittenTime is not set yet, because instants cannot be converted while the state
// is locked.
type nameEntry struct {
	*adminv1.Name
	written lease.Instant
}

// walkNames returns the names of the addresses above after that may match a search. It locks the state for
// one name at a time, because a name that many clients share takes long. It stops early if ctx ends.
func (s *Service) walkNames(ctx context.Context, after netip.Addr, search *api.Search,
) iter.Seq[*adminv1.Name] {
	var fixed []netip.Addr
	s.Cluster.Read(func(v storage.View) { fixed = fixedAddresses(v) })
	slices.SortFunc(fixed, netip.Addr.Compare)
	fixed = slices.Compact(fixed)
	return func(yield func(*adminv1.Name) bool) {
		for more := true; more && ctx.Err() == nil; {
			var piece []nameEntry
			var addresses []netip.Addr
			s.Cluster.Read(func(v storage.View) { addresses, more = addressesAfter(v, fixed, after) })
			for _, a := range addresses {
				s.Cluster.Read(func(v storage.View) {
					if mayMatch(v, a, search) {
						piece = append(piece, dnsNamesOf(v, a)...)
					}
				})
				after = a
			}
			for _, n := range piece {
				n.WrittenTime = s.Wall(n.written)
				if !yield(n.Name) {
					return
				}
			}
		}
	}
}

// mayMatch reports whether a name of a can match a search. It is much quicker than dnsNamesOf, because it
// does not determine which client has won the name.
func mayMatch(v storage.View, a netip.Addr, search *api.Search) bool {
	if search.IsEmpty() || v.Config() == nil {
		return true
	}
	address := a.String()
	matches := func(name string, client lease.Key) bool {
		return search.In(name, address, client.Field())
	}
	for _, r := range v.ZoneRecordsOf(a) {
		if matches(r.Name, r.Client) {
			return true
		}
	}
	name := names.Of(v, a)
	if name == "" {
		return false
	}
	// A reserved name is listed without the client of a lease that has ended, and a client can refute a match.
	l, _ := v.Lease(a)
	return matches(name, l.Client) || search.HasSenders() && matches(name, "")
}

// fixedAddresses returns the addresses that may have a name without a lease or a record: the addresses of
// nodes, and the addresses that the configuration reserves.
func fixedAddresses(v storage.View) (out []netip.Addr) {
	if v.Config() == nil || len(v.Config().NameDomains()) == 0 {
		return nil
	}
	for _, n := range v.Nodes() {
		out = append(out, n.Addresses...)
	}
	return append(out, v.ReservedAddresses()...)
}

// addressesAfter returns the next batch of addresses above after that may have a name, in ascending order,
// and whether there may be more.
func addressesAfter(v storage.View, fixed []netip.Addr, after netip.Addr) (out []netip.Addr, more bool) {
	from, ended := api.AddressAfter(after)
	if ended {
		return nil, false
	}
	var end netip.Addr // all sources were read up to this address
	take := func(source []netip.Addr) {
		if len(source) == namesLen {
			if last := source[namesLen-1]; !end.IsValid() || last.Less(end) {
				end = last
			}
		}
		out = append(out, source...)
	}
	var source []netip.Addr
	for l := range v.Leases(from) {
		if source = append(source, l.Addr); len(source) == namesLen {
			break
		}
	}
	take(source)
	source = nil
	for _, r := range v.ZoneRecords(after, namesLen) {
		if source = append(source, r.Addr); len(source) == namesLen {
			break
		}
	}
	take(source)
	source = nil
	for r := range v.Reservations().Spots(reservation.Cursor{Addr: from}) { // Names need an address.
		if source = append(source, r.Addr); len(source) == namesLen {
			break
		}
	}
	take(source)
	first, _ := slices.BinarySearchFunc(fixed, from, netip.Addr.Compare)
	take(fixed[first:min(len(fixed), first+namesLen)])
	out = slices.DeleteFunc(out, func(a netip.Addr) bool { return end.IsValid() && end.Less(a) })
	slices.SortFunc(out, netip.Addr.Compare)
	return slices.Compact(out), end.IsValid()
}

// dnsNamesOf returns the current name of a, and any former names that are still in zones on DNS servers.
func dnsNamesOf(v storage.View, a netip.Addr) (out []nameEntry) {
	conf := v.Config()
	if conf == nil {
		return nil
	}
	records := v.ZoneRecordsOf(a)
	name, client, forward := names.Wanted(v, a)
	if name != "" {
		var r zone.Record
		if i := slices.IndexFunc(records, func(r zone.Record) bool { return r.Name == name }); i >= 0 {
			r, records = records[i], slices.Delete(slices.Clone(records), i, i+1)
		}
		r.Name, r.Addr, r.Client = name, a, client
		n := dnsNameOf(conf, &r)
		if n.GetZone() == "" {
			n.Records = recordsOf(a, forward, true)
		}
		n.Trouble, n.Remedy = troubleOf(v, &r, forward)
		out = append(out, n)
	}
	for i := range records {
		n := dnsNameOf(conf, &records[i])
		n.Trouble, n.Remedy = "the address no longer has this name, so the name is being removed", ""
		out = append(out, n)
	}
	return out
}

// dnsNameOf converts a zone record for the API.
func dnsNameOf(conf *config.Compiled, r *zone.Record) nameEntry {
	out := nameEntry{&adminv1.Name{
		Name: r.Name, Address: r.Addr.String(), Client: r.Client.Field(),
		Records: recordsOf(r.Addr, r.Forward == zone.Present, r.Reverse == zone.Present),
	}, r.Written}
	if z, ok := conf.ZoneOf(r.Name); ok {
		out.Zone = z.Name
	}
	return out
}

func recordsOf(a netip.Addr, forward, reverse bool) (out []string) {
	switch {
	case forward && a.Is4():
		out = append(out, "A")
	case forward:
		out = append(out, "AAAA")
	}
	if reverse {
		out = append(out, "PTR")
	}
	return out
}

// overwrites reports whether the zone of a name has conflict: overwrite.
func overwrites(v storage.View, name string) bool {
	z, ok := v.Config().ZoneOf(name)
	return ok && z.Conflict == config.ConflictOverwrite
}

// troubleOf returns the reason why an address's name cannot be resolved, and the remedy. forward is set if
// the name should resolve to this address.
func troubleOf(v storage.View, r *zone.Record, forward bool) (why, remedy string) {
	retry := "; then run dhcpctl name retry " + r.Name
	_, node := v.OwnerOfAddress(r.Addr)
	if z, written := v.Config().ZoneOf(r.Name); node && written {
		return "the cluster does not write the names of its nodes", "add it to " + z.Name + ", if you want it there"
	}
	switch {
	case r.Refused != 0 && r.Written == 0:
		return "the update is about to be retried", ""
	case r.Refused == zone.Denied && strings.Contains(r.Name, "_"):
		return "the DNS server refuses this name, probably because it contains an underscore",
			"replace the underscore with a hyphen, or allow such names in the zone (BIND: check-names warn)" + retry
	case r.Refused == zone.Denied:
		return "the DNS server refuses this name, or fails to update it",
			"allow the key to update the name, or see the log of the DNS server" + retry
	case r.Refused == zone.Taken:
		return "another client has this name, according to the DHCID record in the zone",
			"give one of them another name, or set conflict: newest for the zone" + retry
	case r.Refused == zone.Static && overwrites(v, r.Name):
		return "the name has an address outside all pools and reservations, or is an alias or a zone",
			"give the client another name, or remove the record if it is out of date" + retry
	case r.Refused == zone.Static:
		return "the zone has a record for this name that no DHCP server wrote",
			"remove the record, or set conflict: overwrite for the zone" + retry
	}
	if !forward {
		label, domain, _ := strings.Cut(r.Name, ".")
		for _, a := range names.Addresses(v, label, domain) {
			return "the name resolves to " + a.String() + ", whose client has the same name and came later",
				"give one of them another name"
		}
	}
	z, ok := v.Config().ZoneOf(r.Name)
	if !ok {
		return "", ""
	}
	missing := make(map[string]bool) // zones in which a record is missing
	missing[z.Name] = forward && r.Forward != zone.Present
	if reverse, _, has := v.Config().ReverseZoneOf(r.Addr); has {
		missing[reverse.Name] = r.Reverse != zone.Present
	}
	for _, t := range v.ZoneTroubles() {
		if missing[t.Zone] {
			return "cannot update zone " + t.Zone + ": " + t.Why, "dhcpctl zone check " + t.Zone
		}
	}
	for _, name := range slices.Sorted(maps.Keys(missing)) {
		if missing[name] {
			return "not written to " + name + " yet", "wait a moment; if this persists, run dhcpctl zone check " + name
		}
	}
	return "", ""
}

// refusedOf counts the records that a DNS server has refused and that are not waiting for a retry.
func refusedOf(records []zone.Record) (n int) {
	for i := range records {
		if records[i].Refused != 0 && records[i].Written != 0 {
			n++
		}
	}
	return n
}

// RetryNames retries the names that DNS servers have refused.
func (s *Service) RetryNames(ctx context.Context, req *adminv1.RetryNamesRequest,
) (*adminv1.RetryNamesResponse, error) {
	name := strings.ToLower(strings.TrimSuffix(strings.TrimSpace(req.GetName()), "."))
	subject, refused := cmp.Or(name, "all names"), 0
	err := s.Read(ctx, false, func(v storage.View) {
		if name != "" {
			refused = refusedOf(v.ZoneRecordsNamed(name))
		}
	})
	if err != nil {
		return nil, err
	}
	for after, more := (netip.Addr{}), name == ""; more; {
		var piece []zone.Record
		s.Cluster.Read(func(v storage.View) { piece = v.ZoneRecords(after, api.ScanLen) })
		refused += refusedOf(piece)
		if more = len(piece) > 0; more {
			after = piece[len(piece)-1].Addr
		}
	}
	if name != "" && refused == 0 {
		return nil, api.ErrState("STATE", name, "name "+name+": no DNS server has refused it: dhcpctl name list "+
			"--search "+name+" shows its status")
	}
	resp := &adminv1.RetryNamesResponse{Names: int32(refused)}
	if req.GetValidateOnly() || refused == 0 {
		return resp, nil
	}
	_, err = s.Propose(ctx, subject, storage.RetryNames{Name: name})
	return resp, err
}

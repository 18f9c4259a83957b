package blocked

import (
	"net/netip"
	"slices"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation/olddevice"
)

// straysPerRead is the maximum number of leases of a link that one step of a search reads, because the log
// waits meanwhile.
const straysPerRead = 4096

// strays is a search for the leases on a link whose holders have another address or prefix reserved. No index
// finds a lease by its place, or by the card in its DUID.
type strays struct {
	found map[netip.Addr][]lease.Lease // by the reserved address, or the start of the reserved prefix
	next  netip.Addr                   // where the search continues
}

// Read calls find with a view from read. If find has needed more leases of a link than one view may show,
// Read searches the rest in further views, and calls find again. So find must replace its earlier results.
// Without Read, a Finder knows only the first leases of a large link.
func (f *Finder) Read(read func(func(storage.View)), find func(storage.View)) {
	for read(find); len(f.unfinished) > 0; read(find) {
		for len(f.unfinished) > 0 {
			name := f.unfinished[0]
			f.unfinished = f.unfinished[1:]
			read(func(v storage.View) {
				if link, ok := v.Config().Link(name); ok {
					f.search(v, link)
				}
			})
		}
	}
}

// straysOn returns the strays that are known on link.
func (f *Finder) straysOn(v storage.View, link *config.Link) map[netip.Addr][]lease.Lease {
	if f.strays[link.Name] == nil {
		if f.strays == nil {
			f.strays = map[string]*strays{}
		}
		f.strays[link.Name] = &strays{found: map[netip.Addr][]lease.Lease{}}
		f.search(v, link)
	}
	return f.strays[link.Name].found
}

// search makes the next step of the search on link.
func (f *Finder) search(v storage.View, link *config.Link) {
	s := f.strays[link.Name]
	subnets := slices.SortedFunc(slices.Values(link.Subnets), func(a, b *config.CompiledSubnet) int {
		return a.Prefix.Addr().Compare(b.Prefix.Addr())
	})
	read := 0
	for _, sub := range subnets {
		if s.next.Less(sub.Prefix.Addr()) {
			s.next = sub.Prefix.Addr()
		}
		for l := range v.Leases(s.next) {
			if !sub.Prefix.Contains(l.Addr) {
				break
			}
			if read == straysPerRead {
				f.unfinished = append(f.unfinished, link.Name)
				return
			}
			read++
			s.next = l.Addr.Next()
			s.add(v, link, &l)
		}
	}
}

func (s *strays) add(v storage.View, link *config.Link, l *lease.Lease) {
	if l.StatusAt(v.Clock()) != lease.Bound || v.Reservations().Has(l.Addr) {
		return
	}
	r, ok := link.ReservationFor(new(v.Config().Holder(l)))
	if !ok {
		return
	}
	if a := olddevice.ReservedFor(r.Reservation, l); a != l.Addr {
		s.found[a] = append(s.found[a], *l)
	}
}

package devices

import (
	"cmp"
	"context"
	"iter"
	"net/netip"
	"slices"
	"time"

	"port67/internal/textfile"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/admin/reservations"
	"port67/server/diag/search"
	"port67/storage/config"
	"port67/storage/lease"
)

// matches are the items that a device search finds.
type matches struct {
	leases       []lease.Lease // as from bestLeases
	reservations []scopedReservation
	messages     []*api.LastMessage // the newest first
}

func (m *matches) len() int { return len(m.leases) + len(m.reservations) + len(m.messages) }

func (m *matches) isEmpty() bool { return m.len() == 0 }

// byPriority divides m into the parts that fill a list of most devices, one after the other. If the list may
// be too short, the ended leases come last, so that they displace no reserved device and no waiting device.
func (m *matches) byPriority(now lease.Instant, most int) []matches {
	i := slices.IndexFunc(m.leases, func(l lease.Lease) bool { return l.StatusAt(now) != lease.Bound })
	if i < 0 || m.len() <= most {
		return []matches{*m}
	}
	return []matches{{m.leases[:i], m.reservations, m.messages}, {leases: m.leases[i:]}}
}

// match searches the last messages, the leases and the reservations. Unless w.both is set, partial is empty
// if there is an exact match.
func (s *Service) match(ctx context.Context, now *configs.State, w *deviceQuery) (exact, partial matches) {
	var heard matchSet[*api.LastMessage]
	if !w.unit.Addr.IsValid() { // The messages tell which leases match by the name that was sent.
		heard = s.findMessages(ctx, w)
	}
	named := w.senders(heard.exact)
	found := s.exactLeases(ctx, w, named)
	promised := s.findReservations(now, w, w.both || len(found) == 0)
	if len(promised.exact) > 0 { // The reserved device shows that its address is out of service.
		found = slices.DeleteFunc(found, func(l lease.Lease) bool { return !l.Client.IsClient() && l.CHAddr == "" })
	}
	// An address belongs to the device that has it, and not to the clients that request it.
	if w.unit.Addr.IsValid() && len(found)+len(promised.exact) == 0 {
		heard = s.findMessages(ctx, w)
	}
	exact = matches{found, promised.exact, heard.exact}
	if w.both || exact.isEmpty() {
		partial = matches{s.partialLeases(ctx, w, named), promised.partial, heard.partial}
	}
	return exact, partial
}

// deviceQuery is a parsed device search: the text, and its possible meanings as a complete identifier.
type deviceQuery struct {
	words    string
	unit     api.Unit // zero if the text is not an address
	client   api.ClientSelector
	clientID lease.Key                      // the text as a client identifier without a prefix
	guid     string                         // the text as a GUID; unlike client, it rules out no other meaning
	reserved func(*config.Reservation) bool // nil if the text is not a reservation key
	part     api.Search
	most     int           // the maximum number of matches of each kind
	timeout  time.Duration // for the last messages
	both     bool          // partial matches are wanted in addition to exact matches
}

// parseDeviceQuery parses a device search.
func parseDeviceQuery(text string) (*deviceQuery, error) {
	text = textfile.Trim(text)
	if text == "" {
		return nil, api.ErrField("search", "missing: give a name, an address or an identifier of the device")
	}
	if a, ok := search.Address(text); ok {
		text = a.String()
	}
	w := &deviceQuery{
		words: text, part: api.SearchFor(text), most: devicesMax * deviceLeasesMax, timeout: api.BarrierTime,
	}
	if match, err := reservations.Match(text); err == nil {
		w.reserved = match
	}
	if guid, ok := config.ParseGUID(text); ok {
		w.asGUID(guid)
		return w, nil
	}
	if u, err := api.ParseUnit("search", text); err == nil {
		w.unit = u
		return w, nil
	}
	if c, ok := api.ParseWholeClient(text); ok {
		w.client = c
	} else if id, err := config.ParseClientID(text); err == nil {
		w.clientID = lease.ClientIDKey(id)
	}
	return w, nil
}

// asGUID completes a search for a GUID. The same digits may also be a DUID, a client identifier or a name.
func (w *deviceQuery) asGUID(guid []byte) {
	w.guid = string(guid)
	if c, _ := api.ParseWholeClient(w.words); c.Key != "" {
		w.clientID = c.Key
	} else if id, err := config.ParseClientID(w.words); err == nil {
		w.clientID = lease.ClientIDKey(id)
	}
	w.reserved = func(r *config.Reservation) bool {
		return slices.Contains(reservationIdentifiers(r), deviceIdentifier{byHardware, w.guid})
	}
}

// matchesExactly reports whether a lease matches the search exactly.
func (w *deviceQuery) matchesExactly(l *lease.Lease) bool {
	switch {
	case w.unit.Addr.IsValid():
		return l.Addr == w.unit.Addr || l.Bits > 0 && api.UnitOf(l).Prefix().Contains(w.unit.Addr)
	case w.client != (api.ClientSelector{}):
		return w.client.Is(l)
	case w.part.Names(l.Hostname), w.clientID != "" && l.Client.Is(w.clientID),
		w.guid != "" && lease.IsCard(w.guid, l.Client, l.CHAddr):
		return true
	}
	return w.part.Is(lease.RelayIDs(l.RelayInfo))
}

// matchesPartly reports whether a field of the lease contains the search text.
func (w *deviceQuery) matchesPartly(l *lease.Lease) bool {
	circuit, remote := lease.RelayIDs(l.RelayInfo)
	return w.part.In(l.Hostname, lease.FormatUnit(l.Addr, l.Bits), config.FormatHardware([]byte(l.CHAddr)),
		l.Client.Field(), circuit, remote, l.VendorClass)
}

// matchSet collects search results.
type matchSet[T any] struct{ exact, partial []T }

// take adds item if it matches exactly (is), or if it matches partially (has) and w wants such a match.
func (f *matchSet[T]) take(w *deviceQuery, item T, is bool, has func() bool) {
	switch {
	case is && len(f.exact) < w.most:
		f.exact = append(f.exact, item)
	case !is && len(f.partial) < w.most && (w.both || len(f.exact) == 0) && has():
		f.partial = append(f.partial, item)
	}
}

// senders returns the hardware addresses of the devices that have sent exactly the wanted name.
func (w *deviceQuery) senders(heard []*api.LastMessage) map[string]bool {
	named := map[string]bool{}
	for _, m := range heard {
		if m.Hardware != "" && w.part.Names(m.SentNames[:]...) {
			named[m.Hardware] = true
		}
	}
	return named
}

// exactLeases returns the best leases that match exactly, or whose hardware address is in named.
func (s *Service) exactLeases(ctx context.Context, w *deviceQuery, named map[string]bool,
) (found []lease.Lease) {
	if w.unit.Addr.IsValid() {
		return slices.DeleteFunc(s.leasesAround(w.unit.Addr), func(l lease.Lease) bool {
			return !w.matchesExactly(&l)
		})
	}
	signatures := w.signatures()
	for hardware := range named {
		signatures.Add(deviceIdentifier{byHardware, hardware}.signature())
	}
	return s.bestLeases(s.Sift(ctx, &signatures, netip.Prefix{}, netip.Addr{}), w.most,
		func(l *lease.Lease) bool {
			return w.matchesExactly(l) || named[l.CHAddr]
		})
}

// partialLeases returns the best leases that match only partly. It may have to read all leases.
func (s *Service) partialLeases(ctx context.Context, w *deviceQuery, named map[string]bool,
) (found []lease.Lease) {
	if w.client != (api.ClientSelector{}) {
		return nil // A complete identifier must match exactly.
	}
	return s.bestLeases(s.Walk(ctx, netip.Prefix{}, netip.Addr{}), w.most, func(l *lease.Lease) bool {
		return w.matchesPartly(l) && !w.matchesExactly(l) && !named[l.CHAddr]
	})
}

// bestLeases returns up to most of the wanted leases: the bound leases in their order, and then the other
// leases, the most recent first.
func (s *Service) bestLeases(all iter.Seq[lease.Lease], most int, wanted func(*lease.Lease) bool,
) []lease.Lease {
	now := s.Clock()
	var bound, ended []lease.Lease
	var l lease.Lease // A variable of the loop would be allocated for each lease.
	for l = range all {
		if !wanted(&l) {
			continue
		}
		if l.StatusAt(now) == lease.Bound {
			bound = append(bound, l)
		} else {
			ended = append(ended, l)
		}
		if len(bound) == most {
			break
		}
		if len(ended) == 2*most {
			ended = mostRecent(ended, most)
		}
	}
	return append(bound, mostRecent(ended, most-len(bound))...)
}

// mostRecent sorts leases by their last use, the most recent first, and returns up to n of them.
func mostRecent(all []lease.Lease, n int) []lease.Lease {
	slices.SortFunc(all, func(a, b lease.Lease) int {
		return cmp.Or(cmp.Compare(b.Last, a.Last), a.Addr.Compare(b.Addr))
	})
	return all[:min(len(all), n)]
}

// findReservations searches all reservations. It looks for partial matches only if partly is true.
func (s *Service) findReservations(now *configs.State, w *deviceQuery, partly bool,
) (found matchSet[scopedReservation]) {
	search := reservations.NewSearch(w.part)
	for p := range s.allReservations(now) {
		r := p.reservation
		is := w.reserved != nil && w.reserved(r) || w.part.Names(r.Hostname) ||
			p.record != nil && w.part.Is(p.record.Name) || w.part.Is(reservations.AppendPlaces(nil, r)...)
		found.take(w, p, is, func() bool {
			if p.record != nil {
				return partly && search.InRecord(p.record)
			}
			return partly && search.InFile(r)
		})
	}
	for _, list := range [][]scopedReservation{found.exact, found.partial} {
		for i, p := range list {
			if p.record != nil { // allReservations has overwritten p.reservation since.
				list[i].reservation = config.FromRecord(p.record)
			}
		}
	}
	return found
}

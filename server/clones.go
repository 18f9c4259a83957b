package server

import (
	"context"
	"encoding/hex"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"port67/internal/feature"
	"port67/internal/fifomap"
	"port67/internal/ratelog"
	"port67/server/dhcp/exchange"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/server/dhcp6"
	"port67/storage"
	"port67/storage/lease"
)

const (
	// sightingsMax is the maximum number of addresses for which a node keeps its own evidence of clones.
	sightingsMax = 1024
	// unleasedSpan is the maximum span of the evidence of clones that have no lease.
	unleasedSpan = time.Minute
)

// sightings holds this node's own evidence of clones, by address.
type sightings struct {
	mu sync.Mutex
	of *fifomap.Map[netip.Addr, storage.SharedAddress] // nil until the first sighting
}

// SeenShared returns this node's evidence that clones share addresses. The log may lack this evidence, and
// storage.View.SharedAddresses omits the evidence that is out of date.
func (s *Server) SeenShared() (out []storage.SharedAddress) {
	s.sightings.mu.Lock()
	defer s.sightings.mu.Unlock()
	if s.sightings.of != nil {
		for _, seen := range s.sightings.of.All() {
			out = append(out, seen)
		}
	}
	return out
}

// watchGrant reports the clones that the log has proved in the leases of r.
func (s *diagnosis) watchGrant(r *storage.Result, link string, in *Datagram) {
	for i := range r.Parts {
		s.watchGrant(&r.Parts[i], link, in)
	}
	if r.Lease.SharedUntil == 0 {
		return
	}
	shared, ok := storage.SharedBy(&r.Lease, r.Lease.Last)
	if ok = ok && shared.Clones(); ok {
		s.reader.Read(func(v storage.View) { ok = v.StillShared(&shared, r.Lease.Last) })
	}
	if ok {
		s.reportClone(&shared, in, slog.String("link", link))
	}
}

// watchClones looks for evidence that several machines share the client identifier of a decision. It skips
// clients whose identity includes the hardware address, because those machines are already distinguished.
func (s *diagnosis) watchClones(d *dhcp4.Decision, q *dhcp4.Query, in *Datagram) {
	if d.Key == "" || d.Key.IsHardware() || d.Holder != d.Key {
		return
	}
	var x exchange.Suspicion
	found := false
	switch q.Type {
	case dhcp4.Discover, dhcp4.Request:
		x, found = s.clones.Observe(d.Key, d.Path.Link, q.Hardware(), in.Heard)
	case dhcp4.Decline:
		x, found = s.clones.ObserveDecline(d.Key, d.Path.Link, in.Heard)
	}
	if found {
		s.suspect(d.Key, d.Path.Link, &x, in, slog.String("giaddr", q.GIAddr.String()))
	}
}

// watchClones6 is watchClones for DHCPv6. It distinguishes machines by their link-local addresses, which are
// unique on a link. Two network cards of one machine have separate IAs.
func (s *diagnosis) watchClones6(d *dhcp6.Decision, q *dhcp6.Query, in *Datagram) {
	from := in.Ingress.Src.Addr()
	if n := len(q.Relays); n > 0 {
		from = q.Relays[n-1].Peer
	}
	if !from.IsLinkLocalUnicast() || d.ByHardware() {
		return
	}
	for i := range d.IAs {
		var x exchange.Suspicion
		key, found := d.IAs[i].Key, false
		switch q.Type {
		case dhcp6.Solicit, dhcp6.Request, dhcp6.Renew, dhcp6.Rebind:
			b := from.As16()
			x, found = s.clones.Observe(key, d.Path.Link, b[:], in.Heard)
		case dhcp6.Decline:
			x, found = s.clones.ObserveDecline(key, d.Path.Link, in.Heard)
		}
		if found {
			s.suspect(key, d.Path.Link, &x, in)
		}
	}
}

// suspect reports the clones of client on link, if x shows that they have run at the same time and the log
// has no proof yet.
func (s *diagnosis) suspect(client lease.Key, link string, x *exchange.Suspicion, in *Datagram,
	where ...slog.Attr,
) {
	now, _ := s.time.Upper()
	var l lease.Lease
	var had []lease.Lease
	s.reader.Read(func(v storage.View) {
		now = max(now, v.Clock())
		had = runningOn(v, client, link, now)
	})
	if i := slices.IndexFunc(had, func(l lease.Lease) bool { return l.Status == lease.Bound }); i >= 0 {
		l = had[i]
	}
	// Clones that have a lease each, after a ping or through a reservation, share no address.
	apart := slices.ContainsFunc(had, func(o lease.Lease) bool { return o.CHAddr != had[0].CHAddr })
	_, proved := l.Rival(now)
	if proved || apart || x.Span > max(unleasedSpan, time.Duration(l.AckedTime)*time.Second) {
		return
	}
	other := now - lease.Instant(x.Silent/time.Second)
	seen := storage.SharedAddress{
		Addr: l.Addr, Until: other.Add(l.AckedTime),
		Machines: [2]storage.Sharer{sharer(client, x.Station, now), sharer(client, x.Other, other)},
	}
	if l.Addr.IsValid() {
		s.sightings.mu.Lock()
		if s.sightings.of == nil {
			s.sightings.of = fifomap.NewMap[netip.Addr, storage.SharedAddress](sightingsMax)
		}
		s.sightings.of.Put(l.Addr, seen)
		s.sightings.mu.Unlock()
	}
	s.reportClone(&seen, in, append(where, slog.String("link", link))...)
}

// runningOn returns the bound leases of client on link, and the released leases that its cards will get back.
func runningOn(v storage.View, client lease.Key, link string, now lease.Instant) []lease.Lease {
	return slices.DeleteFunc(v.Held(client), func(l lease.Lease) bool {
		comesBack := l.Status == lease.Released && v.Level() >= feature.Cards
		if l.StatusAt(now) != lease.Bound && !comesBack || v.Config() == nil {
			return true
		}
		sub, ok := v.Config().SubnetOf(l.Addr)
		return !ok || sub.Link.Name != link
	})
}

// sharer returns the machine that has sent client from station, which is a link-local address in DHCPv6 and
// a hardware address otherwise.
func sharer(client lease.Key, station string, last lease.Instant) storage.Sharer {
	m := storage.Sharer{Machine: lease.Machine{Client: client}, Last: last}
	if client.IsIA() {
		m.LinkLocal, _ = netip.AddrFromSlice([]byte(station))
	} else {
		m.CHAddr = station
	}
	return m
}

// reportClone counts a client identifier that several machines share, and warns at most once a minute.
func (s *diagnosis) reportClone(shared *storage.SharedAddress, in *Datagram, where ...slog.Attr) {
	s.observer.Irregular(outcome.ClonedClient)
	m, other := &shared.Machines[0], &shared.Machines[1]
	level := slog.LevelDebug
	leftOut, due := s.warnings.Due(ratelog.Cause{Trouble: "cloned client", Place: m.Client.String()}, in.Heard)
	if due {
		level = slog.LevelWarn
	}
	attrs := []slog.Attr{slog.Uint64("left_out", leftOut), slog.String("client", m.Client.String())}
	if m.LinkLocal.IsValid() {
		attrs = append(attrs, slog.String("from", m.LinkLocal.String()),
			slog.String("other", other.LinkLocal.String()))
	} else {
		attrs = append(attrs, slog.String("hardware", hex.EncodeToString([]byte(m.CHAddr))),
			slog.String("other", hex.EncodeToString([]byte(other.CHAddr))))
	}
	if shared.Addr.IsValid() {
		attrs = append(attrs, slog.String("address", shared.Addr.String()))
	}
	s.log.LogAttrs(context.Background(), level, "several machines use the same client identifier: give each "+
		"its own, or set identity.match to distinct-by-mac",
		append(append(attrs, where...), slog.String("interface", in.Ingress.Interface))...)
}

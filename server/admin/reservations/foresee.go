package reservations

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/server/admin/api"
	"port67/server/admin/reservationapi"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/lease"
	"port67/storage/reservation"
	"port67/storage/reservation/blocked"
)

// transition is a reservation before and after a call.
type transition struct {
	was, now *config.Reservation // either may be nil
	subnet   netip.Prefix        // the subnet of now; invalid for a global reservation
	record   uint64              // the number of was, if it is a record
	file     *config.Config      // the changed configuration, if the reservation is in it
	gone     bool                // the caller states that the old device is gone
}

// foresee returns what clients notice of a change of one reservation, and its plausible mistakes. It is
// called before the change. A rehearsal of the whole site would take too long for each reservation.
func (s *Service) foresee(ctx context.Context, c transition) (warnings []string) {
	var own lease.Lease
	var block blocked.Block
	var ended lease.Seconds
	effects := s.effectsOf(c)
	s.Cluster.Read(func(v storage.View) {
		if c.was != nil {
			own = running(v, c.was.Address)
			ended = effects.Waits[c.was.Address]
			delete(effects.Waits, c.was.Address)
		}
		if c.now == nil {
			return
		}
		block = new(blocked.Finder).Of(v, c.now)
		warnings = c.strayRouters(v.Config())
	})
	warnings = append(warnings, s.placeWarnings(ctx, c)...)
	warnings = append(warnings, s.sharedCardWarnings(c.now)...)
	if c.gone && block.Deletable() { // The deletion also ends the wait for the old device.
		if c.was != nil && c.was.Address == block.Addr {
			ended = 0
		}
		block = blocked.Block{}
	}
	if own.Addr.IsValid() && c.now != nil && c.now.Address.IsValid() && c.now.Address != own.Addr {
		when := "when it restarts, or by the end of its lease"
		if block.Cause != blocked.No {
			when = "only when that address is free"
		} else if s.level() < feature.ReservedMoves {
			when = "by the end of its booking"
		}
		warnings = append(warnings, fmt.Sprintf("%s has %v now, and gets %v %s", describeHolder(&own),
			own.Addr, c.now.Address, when))
	}
	if c.was == nil && c.now.Hostname != "" {
		conf, book := s.inForce()
		warnings = append(warnings, leftBehind(c.now, c.subnet, withCard(conf.Config, book, c.now.Hardware))...)
	}
	if ended > 0 {
		warnings = append(warnings, s.WaitWarnings(map[netip.Addr]lease.Seconds{c.was.Address: ended})...)
		if own.Addr.IsValid() && !block.Deletable() && c.now != nil && c.now.Address == own.Addr {
			warnings = append(warnings, fmt.Sprintf("until then, %s gets only the rest of its booking, because a "+
				"node may still serve the identifier that you remove", describeHolder(&own)))
		}
	} else if block.Wait.Until > 0 && !c.gone {
		warnings = append(warnings, s.WaitReason(&block))
	}
	for _, a := range slices.SortedFunc(maps.Keys(effects.Waits), netip.Addr.Compare) {
		warnings = append(warnings, fmt.Sprintf("this client has so far matched the reservation of %v, so another "+
			"device can get that address only %s", a, s.DescribeWait(effects.Waits[a])))
	}
	return append(warnings, s.SeparationWarnings(effects.Separated)...)
}

// sharedCardWarnings names the other running devices that r would give its address. r may be nil. A person
// knows whether these are earlier systems of one machine.
func (s *Service) sharedCardWarnings(r *config.Reservation) []string {
	if r == nil {
		return nil
	}
	var own lease.Lease
	s.Cluster.Read(func(v storage.View) { own = running(v, r.Address) })
	namesCard := slices.ContainsFunc(r.Hardware, func(card []byte) bool { return string(card) == own.CHAddr })
	if !namesCard {
		return nil
	}
	others := s.SharersOfCard(r.Address)
	if len(others) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("this hardware address also has a lease for %s under another client "+
		"identifier; if that is another device, both get %v, so reserve by client identifier instead",
		others[0], r.Address)}
}

// effectsOf returns what c does to the addresses that are served without a quorum.
func (s *Service) effectsOf(c transition) (e api.Effects) {
	var next *config.Compiled
	var concerned []netip.Addr
	var records *reservation.Book
	var level uint32
	s.Cluster.Read(func(v storage.View) {
		next, concerned = v.Planned([]storage.ReservationChange{c.change(v.Config())})
		records = v.Reservations().Copy()
		level = v.Level()
	})
	if c.file != nil && len(concerned) > 0 {
		compiled, problems := config.CompileAt(c.file, level)
		if len(problems) > 0 {
			return e // The edit will be refused.
		}
		next = compiled.Beside(records)
		if c.was != nil {
			concerned = append(concerned, c.was.Address)
		}
	}
	s.AddEffects(&e, next, concerned)
	return e
}

// waitWarnings names the addresses that wait, or whose clients are separated, if a table is applied.
func (p *sheetPlan) waitWarnings() []string {
	if p.conf == nil || !p.conf.Config.ServesWithoutQuorum() {
		return nil
	}
	var e api.Effects
	for rows := range slices.Chunk(p.rows, api.ScanLen) {
		changes := p.changesOf(slices.DeleteFunc(slices.Clone(rows), func(r *sheetRow) bool {
			return r.waits || r.result == refused || r.result == unchanged
		}))
		var next *config.Compiled
		var concerned []netip.Addr
		p.backend.Cluster.Read(func(v storage.View) { next, concerned = v.Planned(changes) })
		p.backend.AddEffects(&e, next, concerned)
	}
	return p.backend.EffectWarnings(e)
}

// scriptWarnings names a value of e that a boot script refuses.
func (s *Service) scriptWarnings(conf *config.Compiled, e *reservationapi.Entry, in netip.Prefix) []string {
	r := reservation.Record{Subnet: in}
	e.Store(&r)
	return s.ScriptWarnings(conf, slices.Values([]reservation.Record{r}))
}

// scriptWarnings names the values that a table writes, and that a boot script refuses.
func (p *sheetPlan) scriptWarnings() []string {
	return p.backend.ScriptWarnings(p.conf, func(yield func(reservation.Record) bool) {
		for _, r := range p.rows {
			if (r.result == added || r.result == changed) && !r.removes() && !yield(*r.planned()) {
				return
			}
		}
	})
}

// change returns c as the change of a record.
func (c transition) change(conf *config.Compiled) storage.ReservationChange {
	r := reservation.Record{Number: c.record, Subnet: c.subnet}
	if c.now == nil {
		return storage.ReservationChange{Record: r, Delete: true}
	}
	c.now.Store(&r)
	if sub, ok := conf.SubnetOf(r.Address); ok {
		r.Subnet = sub.Prefix
	}
	return storage.ReservationChange{Record: r}
}

// running returns the lease of a if a client uses it, and otherwise the zero Lease.
func running(v storage.View, a netip.Addr) lease.Lease {
	if l, ok := v.Lease(a); ok && l.StatusAt(v.Clock()) == lease.Bound {
		return l
	}
	return lease.Lease{}
}

func describeHolder(l *lease.Lease) string {
	if l.CHAddr != "" {
		return config.FormatHardware([]byte(l.CHAddr))
	}
	return l.Client.String()
}

// strayRouters warns of new routers in the options of a reservation that are not on its link.
func (c transition) strayRouters(conf *config.Compiled) (warnings []string) {
	sub, ok := conf.SubnetOf(c.now.Address)
	if !ok {
		return nil
	}
	moves := c.was != nil && c.was.Address.IsValid() && !sub.Link.Contains(c.was.Address)
	for _, a := range crosscheck.StrayRouters(c.now, sub.Link) {
		if moves || !slices.Contains(crosscheck.StrayRouters(c.was, sub.Link), a) {
			warnings = append(warnings, fmt.Sprintf("the router %v lies outside %v, so most clients cannot reach it: "+
				"use an address in the subnet", a, sub.Prefix))
		}
	}
	return warnings
}

package alarms

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"port67/internal/humanize"
	"port67/server/admin/api"
	"port67/server/diag/lastseen"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation/blocked"
)

const (
	// searchPause is the pause after a long search of all leases, as a multiple of its duration.
	searchPause = 100
	// searchedAlways is the number of leases up to which every evaluation searches all of them.
	searchedAlways = 1000
	// renewersMax is the maximum number of clients whose last messages one search requests.
	renewersMax = 1000
)

// misplacedCache keeps the misplaced devices of the last evaluation. alarms.mu guards it.
type misplacedCache struct {
	// reserved has the reserved address of each device, by the address that the device has. A later change of
	// a label or of the configuration hides that the device has asked, so only this map still shows it.
	reserved map[netip.Addr]claimant
	next     time.Time // of the next search
}

// claimant is a client with its reserved address.
type claimant struct {
	client   lease.Key
	reserved netip.Addr
}

// misplacement is a misplaced device, with the time at which its reservation may have last changed.
type misplacement struct {
	blocked.Misplacement
	changed lease.Instant
}

func (m *misplacement) claimant() claimant { return claimant{m.Asker.Client, m.Reserved} }

// hasAsked reports whether the log shows a request since the change. Within one second the order is unknown,
// but a device that nothing hinders would have got its address.
func (m *misplacement) hasAsked() bool {
	return m.Asker.Last > m.changed || m.Asker.Last == m.changed && m.Hindered()
}

// misplaced returns the reserved devices that have asked, and have other addresses. A large site finds a new
// one later, but sees its end at once.
func (ev *Evaluator) misplaced(conf *config.Compiled) (found []misplacement) {
	cache := &ev.misplacedLast
	began := time.Now()
	searches := !began.Before(cache.next)
	var addresses []netip.Addr
	var read int
	if searches {
		addresses, read = ev.withOtherClaims(conf)
	} else {
		for a := range cache.reserved {
			addresses = append(addresses, a)
		}
	}
	var silent []misplacement
	for _, m := range ev.misplacedAt(addresses) {
		switch {
		case m.hasAsked(), cache.reserved[m.Asker.Addr] == m.claimant():
			found = append(found, m)
		case m.Hindered() && len(silent) < renewersMax:
			silent = append(silent, m)
		}
	}
	if read > searchedAlways {
		cache.next = time.Now().Add(searchPause * time.Since(began))
	}
	found = append(found, ev.renewers(silent)...)
	cache.reserved = make(map[netip.Addr]claimant, len(found))
	for i := range found {
		cache.reserved[found[i].Asker.Addr] = found[i].claimant()
	}
	return found
}

// withOtherClaims returns the addresses of the running leases for whose holders other addresses are reserved,
// and the number of leases that it has read.
func (ev *Evaluator) withOtherClaims(conf *config.Compiled) (addresses []netip.Addr, read int) {
	var now lease.Instant
	var records bool
	ev.Cluster.Read(func(v storage.View) {
		now = v.Clock()
		records = v.Reservations().Any()
	})
	reserves := func(s *config.CompiledSubnet) bool { return len(s.Reservations) > 0 }
	if !records && len(conf.Config.Reservations) == 0 && !slices.ContainsFunc(conf.Subnets(), reserves) {
		return nil, 0
	}
	var l lease.Lease // A variable of the loop would be allocated for each lease.
	for l = range ev.Walk(context.Background(), netip.Prefix{}, netip.Addr{}) {
		read++
		if l.StatusAt(now) != lease.Bound {
			continue
		}
		if _, ok := blocked.OtherClaim(conf, &l); ok {
			addresses = append(addresses, l.Addr)
		}
	}
	return addresses, read
}

// misplacedAt returns the misplaced holders of addresses. It reads a few at a time, so that the log does not
// wait.
func (ev *Evaluator) misplacedAt(addresses []netip.Addr) (found []misplacement) {
	for some := range slices.Chunk(addresses, api.CountedAtOnce) {
		found = slices.Grow(found, len(some))
		ev.Cluster.Read(func(v storage.View) {
			configured := v.Configured()
			for _, a := range some {
				m, ok := blocked.Misplaced(v, a)
				if !ok {
					continue
				}
				changed := configured
				if r, ok := v.Reservations().Get(m.Reservation.Record); ok {
					changed = r.Changed.At
				}
				found = append(found, misplacement{m, changed})
			}
		})
	}
	return found
}

// renewers returns those devices of list whose leases a node has renewed since the change, without a commit.
func (ev *Evaluator) renewers(list []misplacement) []misplacement {
	if len(list) == 0 {
		return nil
	}
	q := lastseen.Query{Renewals: true}
	for i := range list {
		q.Holders = append(q.Holders, lastseen.Holder{Client: list[i].Asker.Client, Hardware: list[i].Asker.CHAddr})
	}
	messages, _ := api.AskLastMessages(context.Background(), ev.Backend, &q)
	renewed := map[netip.Addr]time.Time{}
	for _, m := range messages {
		for _, l := range &m.Leases {
			if m.Time.After(renewed[l.Addr]) {
				renewed[l.Addr] = m.Time
			}
		}
	}
	return slices.DeleteFunc(list, func(m misplacement) bool {
		return !renewed[m.Asker.Addr].After(ev.Cluster.Wall(m.changed.Add(1)))
	})
}

// addMisplaced adds an alarm for each subnet in which reserved devices have got other addresses. A declined
// address has its own alarm. The field subnet stays empty, because the pages of all devices there would show
// the alarm.
func (ev *Evaluator) addMisplaced(alarms raised) {
	var conf *config.Compiled
	ev.Cluster.Read(func(v storage.View) { conf = v.Config() })
	if conf == nil {
		return
	}
	all := ev.misplaced(conf)
	slices.SortFunc(all, func(a, b misplacement) int {
		return cmp.Or(a.Reserved.Compare(b.Reserved), cmp.Compare(b.Asker.Last, a.Asker.Last),
			a.Asker.Addr.Compare(b.Asker.Addr))
	})
	bySubnet := map[*config.CompiledSubnet][]misplacement{}
	for _, m := range slices.CompactFunc(all, func(a, b misplacement) bool { return a.Reserved == b.Reserved }) {
		if sub, ok := conf.SubnetOf(m.Reserved); ok && m.Cause != blocked.Declined {
			bySubnet[sub.Home()] = append(bySubnet[sub.Home()], m)
		}
	}
	for sub, list := range bySubnet {
		first := &list[0]
		reason, remedy := ev.whyMisplaced(conf, first)
		instead := humanize.Each(list, func(m misplacement) string { return m.has() + " instead of " + m.wants() })
		alarms.add(reservationBooked.of(subnetName(sub), &Alarm{
			Subject: "reservations in " + sub.Prefix.String(),
			Text:    "reserved devices have other addresses: " + some(instead),
			Details: "a device has " + first.has() + "; " + reason,
			Remedy:  remedy, Address: first.wants(), DeviceCount: counted(len(list)),
		}))
	}
}

func (m *misplacement) has() string   { return lease.FormatUnit(m.Asker.Addr, m.Asker.Bits) }
func (m *misplacement) wants() string { return lease.FormatUnit(m.Reserved, m.Bits) }

// OverruledAdvice names the reservation that takes precedence over that of the device of m, and the remedy.
func OverruledAdvice(conf *config.Compiled, m *blocked.Misplacement) string {
	return fmt.Sprintf("the reservation for %s takes precedence over the reservation of %s: delete one of "+
		"them, or put hardware and client-id first in reservation-identifiers. Then restart the device",
		m.Overruling.KnownBy(new(conf.Holder(&m.Asker))), lease.FormatUnit(m.Reserved, m.Bits))
}

// whyMisplaced returns the cause of m and its remedy. The remedy also names the cause, because lists of
// alarms show it without the details.
func (ev *Evaluator) whyMisplaced(conf *config.Compiled, m *misplacement) (reason, remedy string) {
	if m.Overruling != nil {
		return "the reservation of " + m.wants() + " does not apply", OverruledAdvice(conf, &m.Misplacement)
	}
	if node := ev.nodeAt(m.Reserved); node != "" && m.Bits == 0 {
		reason = m.wants() + " is an address of node " + node
		return reason, reason + ": reserve another address for the device that has " + m.has()
	}
	if x := ev.Blocked(&m.Block); x != nil {
		if x.GetRemedy() != "" {
			remedy = m.wants() + " is booked for " + x.GetHolder() + ": " + x.GetRemedy()
		}
		return x.GetReason(), remedy
	}
	return "it could not get its reserved address " + m.wants() + " when it asked",
		fmt.Sprintf("%s is free now: restart the device that has %s. If it gets another address again, see "+
			"dhcpctl device %[2]s", m.wants(), m.has())
}

// nodeAt returns the name of the node that has address a, or "".
func (ev *Evaluator) nodeAt(a netip.Addr) (name string) {
	ev.Cluster.Read(func(v storage.View) {
		for _, n := range v.Nodes() {
			if !n.Removed && slices.Contains(slices.Concat(n.Addresses, n.Addresses6), a) {
				name = n.Name
			}
		}
	})
	return name
}

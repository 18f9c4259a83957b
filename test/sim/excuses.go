package sim

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"port67/internal/feature"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// The exceptions of safety.md under which two clients of a world may use one address. Verdict.Excused counts
// them. The other exceptions do not occur, because the operator makes no false statement, and clocks stay
// within their limits. The judge decides from its own record of the log whether an exception applies.
const (
	asOneClient    = "one client on two devices"
	asFormerClient = "one client when it was booked"

	lacksReservation = "backup lacks a reservation change"
	lacksSystem      = "backup lacks a shared IPv6 grant"
	lacksLongerLease = "backup lacks a longer lease"
	lacksDeletion    = "backup lacks a forced deletion"
	lacksMove        = "revocable: backup lacks a move"
	lacksProof       = "backup cannot refute a renewal"
)

// exceptions lists all of them.
var exceptions = []string{
	asOneClient, asFormerClient, lacksReservation, lacksSystem, lacksLongerLease, lacksDeletion, lacksMove,
	lacksProof,
}

// excuses is the judge's record of the facts that the exceptions depend on.
type excuses struct {
	overlaps      map[string]int // the excused overlaps, by exception
	pinnedClients map[netip.Addr]pinnedClients
	joint         map[netip.Addr]jointBooking
	risks         []risk // the bookings of lost clusters
	// judging is the wall time that the proofs of these bookings assume, or 0 once the log has judged them.
	judging int64

	// The rest describes the present log. reserves has the identifiers for which each unit is reserved.
	reserves map[netip.Prefix]string
	changes  []unitChange
	versions map[netip.Addr][]version
}

func newExcuses() excuses {
	return excuses{
		pinnedClients: map[netip.Addr]pinnedClients{},
		overlaps:      map[string]int{}, joint: map[netip.Addr]jointBooking{}, versions: map[netip.Addr][]version{},
	}
}

// unitChange is an entry that has changed the reservation of a unit, or has deleted its lease by force.
type unitChange struct {
	index     int
	unit      netip.Prefix
	exception string // applies if a restore does not read the entry
}

// version is a lease as an entry has left it.
type version struct {
	index int
	lease lease.Lease
	firm  bool
}

// risk is a booking of a lost cluster.
type risk struct {
	lease lease.Lease
	until time.Duration
	proof
	// From the true time from on, exception is the reason why P1 does not hold for the unit. It is "" if P1
	// holds.
	from      time.Duration
	exception string
}

// reservedUnits returns the identifiers for which v reserves each address and prefix.
func reservedUnits(v storage.View) map[netip.Prefix]string {
	out := map[netip.Prefix]string{}
	if v.Config() == nil {
		return out
	}
	all := slices.Clone(v.Config().Config.Reservations)
	for i := range v.Config().Config.Subnets {
		all = append(all, v.Config().Config.Subnets[i].Reservations...)
	}
	for r := range v.Reservations().All(0) {
		all = append(all, *config.FromRecord(&r))
	}
	for i := range all {
		r := &all[i]
		who := fmt.Sprint(r.Hardware, r.ClientID, r.DUID, r.CircuitID, r.RemoteID, r.RelayID, r.Class, r.OneDevice)
		out[netip.PrefixFrom(r.Address, r.Address.BitLen())] += who // The file and a record can have one address.
		out[r.Prefix] += who
	}
	maps.DeleteFunc(out, func(p netip.Prefix, _ string) bool { return !p.IsValid() })
	return out
}

// noteChanges records the reservations that a granted command has changed, and a forced deletion.
func (j *judge) noteChanges(index int, c storage.Command, r *storage.Result) {
	switch c.(type) {
	case storage.SetConfig, storage.ChangeReservations:
		now := reservedUnits(j.view())
		for _, side := range []map[netip.Prefix]string{j.reserves, now} {
			for unit := range side {
				if j.reserves[unit] != now[unit] {
					j.changes = append(j.changes, unitChange{index, unit, lacksReservation})
				}
			}
		}
		j.reserves = now
	}
	if forces(c) {
		j.changes = append(j.changes, unitChange{index, unitOf(&r.Lease), lacksDeletion})
		j.versions[r.Lease.Addr] = append(j.versions[r.Lease.Addr], version{index: index})
	}
}

// noteVersion records that an entry has changed a lease from old to l.
func (j *judge) noteVersion(index int, old, l *lease.Lease) {
	p, v := j.firm[l.Addr], j.view()
	// A lease with FirmUntil is provisional, or its last grant was revocable.
	firm := p.restores == j.c.restores && p.until >= l.Reusable && l.FirmUntil == 0 && !l.Firmware
	j.versions[l.Addr] = append(j.versions[l.Addr], version{index, *l, firm})
	if old.CHAddr != l.CHAddr && old.Reusable > v.Clock() && l.Addr.Is4() && j.sameClient(old, l) {
		j.join(l, old.CHAddr, l.CHAddr)
	}
	for _, c := range j.claims[l.Addr] { // The settings may separate the cards before the ACK is sent.
		if card := c.d.shown(); card != l.CHAddr && listed(v, l.Addr, card, l.CHAddr) {
			j.join(l, card, l.CHAddr)
		}
	}
}

// versionAt returns the lease of a after the first known entries of the log.
func (j *judge) versionAt(a netip.Addr, known int) (out version) {
	for _, v := range j.versions[a] {
		if v.index <= known {
			out = v
		}
	}
	return out
}

// endOf returns the latest true time until which the client of l, a lease of the truth, may use it.
func (j *judge) endOf(l *lease.Lease) time.Duration {
	left := time.Duration(min(j.view().Clock().Until(l.Reusable), 1<<20)) * time.Second
	return j.c.w.now + scaled(left, 2*ppmMax)
}

// noteRisks records the bookings of the lost cluster, and for which of them the backup of the restored
// state v is outdated (design/backups.md#conditions).
func (j *judge) noteRisks(r *restore, v storage.View) {
	missed := slices.DeleteFunc(slices.Clone(j.changes), func(c unitChange) bool { return c.index <= r.known })
	j.withdrawProofs()
	j.judging = r.started
	configured := false
	eachCommand(j.log[r.known:], func(_ record, c storage.Command) {
		_, sets := c.(storage.SetConfig)
		configured = configured || sets
	})
	if configured {
		j.c.faults.counts[withOldConfig]++
	}
	for _, c := range missed {
		if c.exception == lacksDeletion { // The lease counts as certain now, even if no other client uses the unit.
			deleted := lease.Lease{Addr: c.unit.Addr(), Bits: uint8(c.unit.Bits() % c.unit.Addr().BitLen())}
			j.risks = append(j.risks, risk{lease: deleted, until: j.c.w.now + 1, exception: lacksDeletion})
		}
	}
	latest, reserves := j.latestKnown(r), slices.Collect(maps.Keys(reservedUnits(v)))
	for l := range j.view().Leases(netip.Addr{}) {
		if l.Reusable <= j.view().Clock() {
			continue
		}
		k, read := risk{lease: l, until: j.endOf(&l), proof: j.proofOf(r, &l, latest)}, j.versionAt(l.Addr, r.known)
		lacks := func(exception string) bool {
			return slices.ContainsFunc(missed, func(c unitChange) bool {
				return c.exception == exception && c.unit.Overlaps(unitOf(&l))
			})
		}
		switch isReserved := slices.ContainsFunc(reserves, unitOf(&l).Overlaps); {
		case lacks(lacksDeletion):
			k.exception = lacksDeletion
		case isReserved && lacks(lacksReservation):
			k.exception = lacksReservation
		case isReserved && j.sharesCard(&l) && (read.lease.Client != l.Client || read.lease.Booked < l.Booked):
			k.exception = lacksSystem
		case j.leftPort(&l, r.applied):
			k.exception = lacksMove
		case configured && j.covered(r, v, &l) < k.until:
			k.exception, k.from = lacksLongerLease, j.covered(r, v, &l)
		}
		j.risks = append(j.risks, k)
		if b := j.joint[l.Addr]; j.c.w.now < b.until { // The restore may give the booking back to an earlier card.
			j.joint[l.Addr] = jointBooking{b.cards, max(b.until, k.until)}
		}
	}
}

// leftPort reports whether the client of l has moved to a spare port after the first entries of the log. Its
// old port may be reserved with one-device, so a restore of these entries takes the client for unplugged.
func (j *judge) leftPort(l *lease.Lease, entries int) bool {
	was := j.versionAt(l.Addr, entries).lease
	return j.c.swaps && was.Client == l.Client && was.RelayInfo != l.RelayInfo
}

// sharesCard reports whether l is the IPv6 lease of a host with a guest, or of the guest.
func (j *judge) sharesCard(l *lease.Lease) bool {
	return l.Addr.Is6() && slices.ContainsFunc(j.c.machines, func(m *machine) bool {
		return m.host != nil && (string(m.hw) == l.CHAddr || m.host.ran(l.Client) ||
			string(m.host.own.ToBytes()) == l.Client.DUID())
	})
}

// covered returns the true time until which the recovery of restore r must keep the address of l from new
// clients (design/backups.md#recovery-time). v is the restored state.
func (j *judge) covered(r *restore, v storage.View, l *lease.Lease) time.Duration {
	configs := []*config.Config{v.Config().Config}
	eachCommand(append(slices.Clip(j.log[r.applied:r.sure]), r.doubted...), func(_ record, c storage.Command) {
		if set, ok := c.(storage.SetConfig); ok && set.Config != nil {
			configs = append(configs, set.Config)
		}
	})
	var remembered, longest lease.Seconds
	reserved := slices.Collect(maps.Keys(reservedUnits(v)))
	for _, pool := range v.Config().AllPools() {
		for o := range v.Leases(netip.Addr{}) {
			if v.Level() >= feature.Recoveries && o.Reusable <= v.Clock() {
				continue
			}
			if pool.Range.Contains(l.Addr) && pool.Range.Contains(o.Addr) && o.Status == lease.Bound && !o.BOOTP &&
				j.reserves[unitOf(&o)] == "" &&
				!slices.ContainsFunc(reserved, func(p netip.Prefix) bool { return p.Addr() == o.Addr }) {
				remembered = max(remembered, o.AckedTime)
			}
		}
	}
	for _, c := range configs {
		mayBeReserved := v.Level() >= feature.Ceilings || j.reserves[unitOf(l)] != ""
		told := longestDefault(c, l.Addr, mayBeReserved)
		b := &c.Booking
		factor := lease.Seconds(cmp.Or(b.FactorPercent, 200))
		longest = max(longest, max(told, remembered)*factor/100+b.Grace+b.Pause)
		remembered = 0
	}
	return j.c.w.now + scaled(time.Duration(longest)*time.Second, -ppmMax)
}

// renewalsRefuted checks that no other client can renew an IPv4 address in v whose booking the restore has
// proof of (P1). Few devices of a world renew an expired lease at the right moment.
func (j *judge) renewalsRefuted(v storage.View) {
	card := hardware(j.c.o.Devices + 8)
	late := storage.Client{Key: lease.HardwareKey(1, card), HType: 1, CHAddr: string(card)}
	for i := range j.risks {
		if k := &j.risks[i]; k.proven && !k.excuses(j.c.w.now) && k.lease.Addr.Is4() {
			renews := storage.Bind{Client: late, Addr: k.lease.Addr, Mode: storage.Renewing}
			if v.Outlook(renews).Refusal == storage.Granted {
				j.broken("P1: after a restore another client can renew %v, which is certainly booked for %v",
					k.lease.Addr, k.lease.Client)
			}
		}
	}
}

// renewed notes that the log has granted a renewal. If the lost cluster had booked the address for another
// client, an expired lease was renewed. Without proof of that booking, the restored cluster cannot
// distinguish the renewal from one for a lease that is newer than its backup. The REBIND of a router that
// boots is no renewal, so it excuses nothing.
func (j *judge) renewed(l *lease.Lease) {
	machines := j.c.machinesOf(l.Client)
	renews := func(m *machine) bool { return m.renewedIn == j.c.restores }
	if len(machines) > 0 && !slices.ContainsFunc(machines, renews) {
		return
	}
	old := j.book[l.Addr]
	doubted := old.Client != l.Client || old.Restored == lease.Uncertain
	rebinds := func(m *machine) bool { return m.phase == rebinding }
	if l.Bits > 0 && doubted && j.view().Recovery() != 0 && slices.ContainsFunc(machines, rebinds) {
		j.c.faults.counts[withRebinding]++
	}
	for i := range j.risks {
		k := &j.risks[i]
		refutes := k.proven && unitOf(&k.lease) == unitOf(l) && k.lease.Client != l.Client
		apart := k.lease.CHAddr != l.CHAddr && tellsApart(j.view().Config())
		if k.covers(l, j.c.w.now) && (k.lease.Client != l.Client || apart) && !refutes && !k.excuses(j.c.w.now) {
			k.exception, k.from = lacksProof, 0
			j.c.faults.counts[withLateClient]++
		}
	}
}

// machinesOf returns the machines that have an IA with key k.
func (c *cluster) machinesOf(k lease.Key) (out []*machine) {
	for _, m := range c.machines {
		if slices.ContainsFunc(m.ias, func(a *ia) bool { return a.key() == k }) {
			out = append(out, m)
		}
	}
	return out
}

func (k *risk) covers(l *lease.Lease, now time.Duration) bool {
	return now < k.until && unitOf(&k.lease).Overlaps(unitOf(l))
}

func (k *risk) excuses(at time.Duration) bool { return k.exception != "" && at >= k.from }

// excuse returns the exception under which two clients may have address a, or a part of the prefix a/bits,
// because a backup was outdated. It returns "" if there is none.
func (j *judge) excuse(a netip.Addr, bits int) string { return j.excuseAt(a, bits, j.c.w.now) }

// excuseAt is like excuse for an overlap that begins at a later time.
func (j *judge) excuseAt(a netip.Addr, bits int, at time.Duration) string {
	l := lease.Lease{Addr: a, Bits: uint8(bits % 128)}
	for i := range j.risks {
		if k := &j.risks[i]; k.excuses(at) && k.covers(&l, j.c.w.now) {
			return k.exception
		}
	}
	return ""
}

// excused reports whether excuse finds an exception.
func (j *judge) excused(a netip.Addr, bits int) bool { return j.excuse(a, bits) != "" }

// allows counts an overlap under an exception, and reports whether there is one.
func (j *judge) allows(exception string) bool {
	if exception != "" {
		j.overlaps[exception]++
		j.c.w.note("an overlap is excused: %s", exception)
	}
	return exception != ""
}

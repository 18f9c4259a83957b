package sim

import (
	"net/netip"
	"slices"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// This file decides what a backup can prove, from the judge's log and the rules of
// design/backups.md#restored-leases. Without a proof, the renewal of an expired lease is an exception.

// proof says whether a restore has read a firm booking of a unit that certainly outlasts the lost cluster.
type proof struct {
	proven bool
	spare  lease.Instant // the time by which the booking outlasts the lost cluster
}

// proofOf returns the proof that restore r has for l, a lease of the lost cluster. latest is the result of
// latestKnown.
func (j *judge) proofOf(r *restore, l *lease.Lease, latest lease.Instant) proof {
	read := j.versionAt(l.Addr, r.sure)
	was := &read.lease
	proven := read.firm && was.Booked > latest && was.Client == l.Client && was.Bits == l.Bits &&
		(was.Status == lease.Bound || was.Status == lease.Released) && was.Restored != lease.Uncertain
	proven = proven && (l.Addr.Is6() || j.servedAt(l.Addr, r.sure))
	own := false
	eachCommand(r.doubted, func(_ record, c storage.Command) {
		switch c.(type) {
		case storage.SetConfig, storage.ChangeReservations: // The client's next grant may be revocable.
			own = true
		}
		proven = proven && !contests(c, l, own)
	})
	return proof{proven, was.Booked - latest}
}

// servedAt reports whether a is in a subnet after the first entries of the log. The booking of an address in
// a removed subnet proves nothing, because another client may adopt it.
func (j *judge) servedAt(a netip.Addr, entries int) bool {
	served := true
	for i, at := range j.log[:entries] {
		for k, c := range decoded(at).Commands {
			if set, ok := storage.Bare(c).(storage.SetConfig); ok && j.results[i][k].Refusal == storage.Granted {
				served = slices.ContainsFunc(set.Config.Subnets, func(s config.Subnet) bool {
					return s.Prefix.Contains(a)
				})
			}
		}
	}
	return served
}

// contests reports whether a command whose result is unknown may have taken l from its client. If own
// is true, the client's own commands count too.
func contests(c storage.Command, l *lease.Lease, own bool) bool {
	names := func(a netip.Addr, bits uint8) bool {
		return unitOf(&lease.Lease{Addr: a, Bits: bits}).Overlaps(unitOf(l))
	}
	switch c := storage.Bare(c).(type) {
	case storage.Batch:
		return slices.ContainsFunc(c.Commands, func(c storage.Command) bool { return contests(c, l, own) })
	case storage.Bind:
		mine := c.Client.Key == l.Client // A client that binds another address gives up this one.
		return mine && own || !mine && names(c.Addr, c.Bits)
	case storage.Extend:
		return names(c.Addr, c.Bits) && (own || c.Key != l.Client)
	case storage.TakeLease:
		return names(c.Addr, c.Bits)
	case storage.Release:
		return c.Addr == l.Addr && own
	case storage.Decline:
		return c.Addr == l.Addr
	case storage.DeleteLease:
		return c.Addr == l.Addr
	}
	return false
}

// committedIn returns the number of entries that a node's log proves to be committed. The first ones are in
// its snapshot (see package cluster/salvage).
func committedIn(log []record, snapshot int) int {
	sure, previous := snapshot, -1
	for i := snapshot; i < len(log); i++ {
		if log[i].data == nil {
			continue
		}
		e := decoded(log[i])
		if previous >= 0 && log[previous].term == log[i].term && e.At-decoded(log[previous]).At <= 1 {
			sure = max(sure, previous+1)
		}
		for _, c := range e.Commands {
			if p, ok := c.(storage.Checkpoint); ok {
				sure = max(sure, int(p.Index))
			}
		}
		previous = i
	}
	return sure
}

// dated is a cluster time and the wall time at which the cluster had reached it.
type dated struct {
	at   lease.Instant
	wall int64
}

// latestKnown returns a cluster time that the lost cluster cannot have passed according to the wall clocks
// that the restore has read. It returns Never if there are none, or if they contradict each other.
func (j *judge) latestKnown(r *restore) (latest lease.Instant) {
	var clock lease.Instant
	pairs := []dated{{}} // The last one is replaced by the next wall time, unless it is still needed.
	for i, at := range append(slices.Clip(j.log[:r.sure]), r.doubted...) {
		e := decoded(at)
		clock = max(clock, e.At)
		if i == r.applied {
			pairs = append(pairs, pairs[len(pairs)-1])
		}
		for k, c := range e.Commands {
			if i >= r.sure {
				pairs = append(pairs, pairs[len(pairs)-1])
			}
			if i < r.sure && j.results[i][k].Refusal != storage.Granted {
				continue
			}
			if a, ok := storage.Bare(c).(storage.AdvanceTime); ok {
				clock = clock.Add(a.By)
				pairs[len(pairs)-1].at += lease.Instant(a.By)
			}
			if wall := wallOf(c); wall > 0 {
				pairs[len(pairs)-1] = dated{clock, wall}
			}
		}
	}
	for _, p := range pairs {
		for _, wall := range []int64{r.prepared, r.started} {
			bound := p.at + lease.Instant(wall-p.wall)*101/100 + 3
			if p.wall == 0 || wall < p.wall || bound < clock {
				return lease.Never
			}
			latest = max(latest, bound)
		}
	}
	return latest
}

// wallOf returns the wall time that a command carries, or 0.
func wallOf(c storage.Command) int64 {
	switch c := storage.Bare(c).(type) {
	case storage.Checkpoint:
		return c.Wall
	case storage.SetConfig:
		return c.Wall
	}
	return 0
}

// withdrawProofs is called when a recovery begins. Only the previous recovery has read the earlier bookings.
func (j *judge) withdrawProofs() {
	for i := range j.risks {
		j.risks[i].proven = false
	}
}

// judgedAt withdraws the proofs that have expired when entry index judges the backup, at wall time wall. The
// other proofs count for the next restore, too.
func (j *judge) judgedAt(index int, wall int64) {
	delay := lease.Instant(wall - j.judging)
	for i := range j.risks {
		k := &j.risks[i]
		k.proven = k.proven && j.judging != 0 && delay >= 0 && k.spare > delay+delay/100+1
		if l, _ := j.view().Lease(k.lease.Addr); k.proven && l.Client == k.lease.Client {
			j.versions[l.Addr] = append(j.versions[l.Addr], version{index, l, true})
		}
	}
	j.judging = 0
}

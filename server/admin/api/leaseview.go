package api

import (
	"context"
	"encoding/hex"
	"iter"
	"net/netip"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// Ethernet is the hardware type of Ethernet (RFC 1700, ARP parameters).
const Ethernet = 1

// TimeOf converts Unix seconds to a timestamp. It returns nil for 0, which means unknown.
func TimeOf(seconds int64) *timestamppb.Timestamp {
	if seconds == 0 {
		return nil
	}
	return timestamppb.New(time.Unix(seconds, 0))
}

// ScanLen is the number of leases that are read per lock of the state, so that a search through millions of
// leases does not block other work.
const ScanLen = 1024

// Walk returns the leases in prefix, or all leases if prefix is zero, in ascending order starting at from. It
// locks the state for one batch at a time, so it may return leases that were added after the call. It stops
// early if ctx ends.
func (b Backend) Walk(ctx context.Context, prefix netip.Prefix, from netip.Addr) iter.Seq[lease.Lease] {
	if prefix.IsValid() && from.Less(prefix.Addr()) {
		from = prefix.Addr()
	}
	return func(yield func(lease.Lease) bool) {
		piece := make([]lease.Lease, 0, ScanLen) // Allocating while the state is locked can be slow.
		for ctx.Err() == nil {
			piece = b.piece(piece[:0], prefix, from)
			for _, l := range piece {
				if !yield(l) {
					return
				}
			}
			if len(piece) < ScanLen {
				return
			}
			if from = piece[len(piece)-1].Addr.Next(); !from.IsValid() {
				return
			}
		}
	}
}

// Sift is like Walk, but skips the leases that do not fit wanted. A signature that the caller adds meanwhile
// applies from the next lease on.
func (b Backend) Sift(ctx context.Context, wanted *lease.Signatures, prefix netip.Prefix, from netip.Addr,
) iter.Seq[lease.Lease] {
	if prefix.IsValid() && from.Less(prefix.Addr()) {
		from = prefix.Addr()
	}
	beyond := func(a netip.Addr) bool { return prefix.IsValid() && !prefix.Contains(a) }
	step := func(found []lease.Lease, fit lease.Signatures, at netip.Addr) (_ []lease.Lease, next netip.Addr) {
		if ctx.Err() == nil && !beyond(at) {
			b.Cluster.Read(func(v storage.View) { found, next = v.SiftLeases(found, fit, at) })
		}
		return found, next
	}
	return func(yield func(lease.Lease) bool) {
		for l := range lease.Sifted(step, wanted, from) {
			if beyond(l.Addr) || !yield(l) {
				return
			}
		}
	}
}

// piece appends up to ScanLen leases in prefix, starting at from, to an empty slice.
func (b Backend) piece(piece []lease.Lease, prefix netip.Prefix, from netip.Addr) []lease.Lease {
	b.Cluster.Read(func(v storage.View) {
		for l := range v.Leases(from) {
			if prefix.IsValid() && !prefix.Contains(l.Addr) || len(piece) == ScanLen {
				break
			}
			piece = append(piece, l)
		}
	})
	return piece
}

// SharersOfCard returns the running leases of other devices that show the card of the lease of a.
func (b Backend) SharersOfCard(a netip.Addr) (units []string) {
	b.Cluster.Read(func(v storage.View) {
		for _, l := range v.SharersOfCard(a) {
			units = append(units, lease.FormatUnit(l.Addr, l.Bits))
		}
	})
	return units
}

// Clock returns an estimate of the current cluster time.
func (b Backend) Clock() lease.Instant {
	var last lease.Instant
	b.Cluster.Read(func(v storage.View) { last = v.Clock() })
	return b.EstimateClock(last)
}

// EstimateClock estimates the current cluster time from the state's clock, which is the time of the last
// entry and may be old on an idle cluster. It must not be called while the state is locked, because it calls
// the cluster and would deadlock as soon as an entry has to be applied.
func (b Backend) EstimateClock(clock lease.Instant) lease.Instant {
	if d := time.Since(b.Cluster.Wall(clock)); d > 0 {
		return clock + lease.Instant(d/time.Second)
	}
	return clock
}

// LeaseOf converts a lease for the API. conf may be nil.
func (b Backend) LeaseOf(l *lease.Lease, conf *config.Compiled, now lease.Instant) *adminv1.Lease {
	circuit, remote := lease.RelayIDs(l.RelayInfo)
	d := b.dates()
	out := &adminv1.Lease{
		Address:         lease.FormatUnit(l.Addr, l.Bits),
		Status:          adminv1.LeaseStatus(l.StatusAt(now)),
		Client:          l.Client.Field(),
		HardwareAddress: config.FormatHardware([]byte(l.CHAddr)),
		Hostname:        l.Hostname,
		StartTime:       d.wall(l.Start),
		LastTime:        d.wall(l.Last),
		EndTime:         d.deadline(l.Last, loggedEnd(l)),
		BookedTime:      d.wall(l.Booked),
		ReusableTime:    d.wall(l.FreeFrom()),
		Permanent:       l.Booked == lease.Never,
		FromBackup:      l.Restored != lease.NotRestored && l.Status == lease.Bound && l.FreeFrom() > now,
		CircuitId:       circuit,
		RemoteId:        remote,
		VendorClass:     lease.OctetsText(l.VendorClass),
		RelayAgentInfo:  []byte(l.RelayInfo),
		Duid:            hex.EncodeToString([]byte(l.Client.DUID())),
		Guid:            config.FormatHardware([]byte(l.GUID())),
	}
	if iaid, ok := l.Client.IAID(); ok {
		out.Iaid = &iaid
	}
	if l.AckedTime != lease.Infinite {
		out.LeaseTime = SecondsOf(l.AckedTime)
	}
	if conf == nil {
		return out
	}
	if sub, ok := conf.SubnetOf(l.Addr); ok {
		out.Subnet = sub.Home().Prefix.String()
		r, ok := sub.ReservationAt(l.Addr)
		out.Reserved = ok && (l.Bits == 0 || r.Prefix.Bits() == int(l.Bits))
		if sub.EarlyReuse && l.GivenBack() {
			out.ReusableTime = b.Wall(min(l.Last, l.FreeFrom()))
		}
	}
	return out
}

// SecondsOf converts a duration for the API. It returns nil for an infinite duration.
func SecondsOf(s lease.Seconds) *durationpb.Duration {
	if s == lease.Infinite {
		return nil
	}
	return durationpb.New(time.Duration(s) * time.Second)
}

// loggedEnd returns the time at which a lease ends for its client according to the log, or 0 if the client
// has not got the lease.
func loggedEnd(l *lease.Lease) lease.Instant {
	switch l.Status {
	case lease.Bound, lease.Expired:
		return min(l.Last.Add(l.AckedTime), l.Booked)
	case lease.Released:
		return l.Last
	}
	return 0
}

package members

import (
	"context"
	"net/netip"
	"sync"

	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/membership"
	"port67/storage/noquorum"
)

// expiryCache holds the result of firstExpiry. The state does not change without a quorum, so the leases are
// not read again for each status.
type expiryCache struct {
	mu                  sync.Mutex
	index               uint64
	servedWithoutQuorum int
	first               lease.Instant // 0: not computed yet
}

// addressLoss returns the time from which clients can lose their addresses while this node has no quorum, or
// nil, and the explanation (see the package comment).
func (s *Service) addressLoss(st *membership.Status) (*timestamppb.Timestamp, string) {
	if st.FailureTolerance >= 0 {
		return nil, ""
	}
	if s.Explainer.Trouble() != "" {
		return nil, "unknown, because this node serves no clients: ask another node"
	}
	if _, bounded := s.Cluster.Upper(); !bounded {
		return nil, "unknown, possibly already: this node has lost the cluster time, as after a restart, so it " +
			"renews no lease from a pool"
	}
	first := s.firstExpiry(st.AppliedIndex, s.Cluster.NoQuorumCopy())
	if first == lease.Never {
		return nil, "none expected: this node knows no lease that will expire"
	}
	why := "this node renews leases at most until their bookings end, for the clients that reach it"
	s.Cluster.Read(func(v storage.View) {
		if v.Config().Renewals == config.RenewalsCommitted {
			why = "with renewals: committed, this node renews no lease from a pool"
		}
	})
	// The node does not answer in the last minute of a booking, and some clients then give up early.
	return s.Wall(first - lease.Instant(storage.LeaseTimeMin)), why
}

// firstExpiry returns the earliest result of expiryOf in the state at index.
func (s *Service) firstExpiry(index uint64, reserved *noquorum.Copy) lease.Instant {
	c := &s.expiry
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.first != 0 && c.index == index && c.servedWithoutQuorum == reserved.Len() {
		return c.first
	}
	c.index = index
	c.servedWithoutQuorum = reserved.Len()
	c.first = lease.Never
	for l := range s.Walk(context.Background(), netip.Prefix{}, netip.Addr{}) { // Later calls need the result.
		if l.Status == lease.Bound && l.Last.Add(l.AckedTime) < c.first {
			s.Cluster.Read(func(v storage.View) { c.first = min(c.first, expiryOf(v, &l, reserved)) })
		}
	}
	return c.first
}

// expiryOf returns the time until which the client of l keeps its address if it renews at this node. It
// returns Never if the lease had expired while there was a quorum. reserved may be nil.
func expiryOf(v storage.View, l *lease.Lease, reserved *noquorum.Copy) lease.Instant {
	client := storage.Client{Key: l.Client, HType: l.HType, CHAddr: l.CHAddr}
	if sub, ok := v.Config().SubnetOf(l.Addr); ok && reserved != nil && reserved.Serves(l.Addr) {
		if granted, ok := reserved.Grant(&client, sub.Link.Name, 0); ok && granted.Addr == l.Addr {
			return lease.Never
		}
	}
	held := l.Last.Add(l.AckedTime) // the latest end of the lease time that the client may have
	expiry := held
	_, _, _, span := v.Renewal(l.Addr, l.Bits, &client, 0, l.Last)
	if span > 0 && v.Config().Renewals != config.RenewalsCommitted {
		// A renewal that ends within half a lease time of the booking's end is written to the log.
		held = max(held, l.Booked-lease.Instant(min(span, l.AckedTime)/2))
		expiry = l.Booked
	}
	if held <= v.Clock() {
		return lease.Never
	}
	return expiry
}

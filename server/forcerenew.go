package server

import (
	"context"
	"iter"
	"net/netip"
	"slices"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/lease"
)

const (
	// looksMost is the maximum number of checks per second for clients that have renewed.
	looksMost = 5
	// askAgain is the time before the first retransmission of a FORCERENEW. It doubles with each attempt, up
	// to askTries attempts (RFC 3203 §2.2).
	askAgain = 4 * time.Second
	askTries = 4
)

// pendingRenewal is a client that was told to renew and has not renewed yet.
type pendingRenewal struct {
	lease lease.Lease // as it was before the first attempt
	at    lease.Instant
	began time.Time
	next  time.Time // when the current attempt times out
	tries int
}

// Recall tells the holders of leases to renew at once (RFC 3203), with at most perSecond messages per second.
// It calls tell with the outcome for each lease: RenewedWhenAsked, AskedInVain, CannotBeAsked, or the reason
// why no message could be sent. It returns when every lease has an outcome, or with the error of ctx or tell.
//
// Any node can recall any client, because the replicated state has all the required data. The state also
// shows a client's renewal, whichever node answered it.
func (s *Server) Recall(ctx context.Context, leases iter.Seq[lease.Lease], perSecond int,
	tell func(*lease.Lease, outcome.Outcome) error,
) error {
	next, stop := iter.Pull(leases)
	defer stop()
	atOnce := (perSecond + looksMost - 1) / looksMost
	step := time.Second * time.Duration(atOnce) / time.Duration(perSecond)
	var waiting []pendingRenewal
	ended := func(w *pendingRenewal, o outcome.Outcome) error {
		s.observer.Ended(dhcp4.ForceRenew.Kind(), o, s.clock.Now().Sub(w.began))
		return tell(&w.lease, o)
	}
	for more := true; ; s.clock.Wait(ctx, step, nil) {
		if err := ctx.Err(); err != nil {
			return err
		}
		still, room := waiting[:0], atOnce
		for _, w := range waiting {
			o := s.askAgain(ctx, &w, &room)
			if o == 0 {
				still = append(still, w)
			} else if err := ended(&w, o); err != nil {
				return err
			}
		}
		for waiting = still; more && room > 0; {
			w := pendingRenewal{began: s.clock.Now()}
			if w.lease, more = next(); !more {
				break
			}
			if o := s.askAgain(ctx, &w, &room); o == 0 {
				waiting = append(waiting, w)
			} else if err := ended(&w, o); err != nil {
				return err
			}
		}
		if !more && len(waiting) == 0 {
			return nil
		}
	}
}

// askAgain checks whether one client has renewed. If not, it sends a FORCERENEW, provided that the last
// attempt has timed out and room is above 0. It returns 0 while the outcome is still open.
func (s *Server) askAgain(ctx context.Context, w *pendingRenewal, room *int) outcome.Outcome {
	now := s.clock.Now()
	var id netip.Addr
	var secret dhcp4.ForceRenewSecret
	renewed := false
	upper, anchored := s.time.Upper()
	s.reader.Read(func(v storage.View) {
		early := now.Before(w.next)
		if renewed = w.tries > 0 && (w.heard(v) || !early && w.moved(v)); renewed || early {
			return
		}
		id, secret = s.speaksAs(v, w.lease.Addr), v.Secret(dhcp4.ForceRenewPurpose)
		if w.tries == 0 {
			w.at = v.Clock()
		}
		upper = dhcp.Present(v, upper, anchored)
	})
	switch {
	case renewed:
		return outcome.RenewedWhenAsked
	case w.lease.XID == 0:
		return outcome.CannotBeAsked
	case now.Before(w.next) || *room == 0:
		return 0
	case w.tries == askTries:
		return outcome.AskedInVain
	case !id.IsValid():
		return outcome.NoIdentifier
	}
	*room--
	to := dhcp.Dest{Kind: dhcp.DestRouted, Addr: w.lease.Addr, Port: dhcp4.ClientPort, Source: id}
	if err := s.sender.Send4(ctx, secret.Message(&w.lease, id, upper), to); err != nil {
		s.log.Debug("cannot tell the client to renew", "address", w.lease.Addr, "error", err)
		return outcome.SendFailed
	}
	w.next, w.tries = now.Add(askAgain<<w.tries), w.tries+1
	return 0
}

// heard reports whether the client has sent a message since it was asked: its lease has a different XID.
func (w *pendingRenewal) heard(v storage.View) bool {
	l, ok := v.Lease(w.lease.Addr)
	return ok && l.Client == w.lease.Client && l.XID != w.lease.XID
}

// moved reports whether the client was denied its address and has since obtained another one.
func (w *pendingRenewal) moved(v storage.View) bool {
	return slices.ContainsFunc(v.Held(w.lease.Client), func(l lease.Lease) bool {
		return l.Addr != w.lease.Addr && l.Status == lease.Bound && l.Start >= w.at
	})
}

// speaksAs returns the server identifier for a FORCERENEW to the holder of a: the subnet's service address,
// otherwise an address of this node, preferably in that subnet. The result is invalid if the node has no
// address.
func (s *Server) speaksAs(v storage.View, a netip.Addr) netip.Addr {
	n, _ := v.Node(s.self)
	if c := v.Config(); c != nil {
		if sub, ok := c.SubnetOf(a); ok {
			if sub.ServiceAddress.IsValid() {
				return sub.ServiceAddress
			}
			if i := slices.IndexFunc(n.Addresses, sub.Prefix.Contains); i >= 0 {
				return n.Addresses[i]
			}
		}
	}
	if len(n.Addresses) == 0 {
		return netip.Addr{}
	}
	return n.Addresses[0]
}

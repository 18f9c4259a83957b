package waiting

import (
	"slices"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp/turn"
	"port67/server/diag/delivery"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

const (
	// Memory is the time after its last message for which a device counts as without an address. DHCPv4
	// clients retry within that time.
	Memory = delivery.Memory * time.Millisecond
	// foreignMemory is longer, because clients choose a server only when they start.
	foreignMemory = time.Hour
	// renewalMemory covers the pause before a client repeats the renewal of a lease of one day, which is half of
	// the time until T2 (RFC 2131 §4.4.5).
	renewalMemory = 5 * time.Hour
	// Messages within copyMax are one try: they are copies, or steps of one handshake.
	copyMax = 700 * time.Millisecond
	// A device keeps asking after triesMin tries that span persistenceMin.
	triesMin       = 3
	persistenceMin = 10 * time.Second
	// A client without its ACK asks again within firstRepeat. Further pauses double up to repeatMax (RFC 2131
	// §4.1, RFC 9915 §15), or last up to restartPause if the client begins anew, as udhcpc does.
	firstRepeat, restartPause, repeatMax = 10 * time.Second, 30 * time.Second, 70 * time.Second
	// allAnswer is the age of a message from which all nodes answer its repeats (exchange.Peers.Unanswered).
	allAnswer = 2 * time.Second
	// acceptMax is the time within which other nodes serve a client to which this node cannot reply.
	acceptMax = 5 * time.Second
	// leaderWait is the time in seconds by which a lease may precede an attempt that has waited for a leader.
	leaderWait = 30
	// knownFor is the time in seconds after the end of its lease for which a device is not a stranger.
	knownFor = 24 * 3600
)

// entry holds the attempts of one device on one path, since it has last got further.
type entry struct {
	last message
	// cause is that of last, or a refusal at the step blocked, which the device has not passed since.
	cause   Cause
	blocked step
	reached step // the furthest step that was answered

	first, tried time.Time // of the first and the latest try
	elsewhere    time.Time // of a later try that another node has answered
	tries        int
	messages     uint64
	// pause is the time before last, if last repeats a request that was granted.
	pause time.Duration
	// leads is true if this node was the first to answer the first try. ignored is true if the device has
	// repeated a message that this node alone has answered, and ignoredAll if other nodes have answered too.
	leads, ignored, ignoredAll bool
}

// answered reports whether m got an offer or a lease.
func (m *message) answered() bool { return m.Outcome == outcome.Offered }

// granted reports whether m got a lease.
func (m *message) granted() bool { return m.answered() && m.step == requests }

func (e *entry) renewsWithoutLink() bool {
	return e.last.step == renews && e.cause.Outcome == outcome.UnknownLink
}

// isOver reports whether the device has been silent for so long that it has its address, or has gone.
func (e *entry) isOver(now time.Time) bool {
	patience := Memory
	switch {
	case e.cause.Outcome == outcome.OtherServer:
		patience = foreignMemory
	case e.renewsWithoutLink():
		patience = renewalMemory
	case e.last.final():
		patience = max(Memory, e.last.renewsWithin)
	case e.pause > 0:
		patience = min(max(restartPause, 2*e.pause+acceptMax), repeatMax)
	case e.last.granted():
		patience = firstRepeat
	}
	silence := now.Sub(e.last.time)
	return silence >= patience || silence < -time.Minute // The clock may have been set back.
}

// add records the next message of the device.
func (e *entry) add(m *message) {
	nextProgram := e.last.granted() && m.step != declines && m.program != e.last.program
	nextVisit := !e.keepsAsking() && e.last.answered() && m.exchange.XID != e.last.exchange.XID &&
		m.time.After(e.present())
	if e.isOver(m.time) || nextProgram || nextVisit {
		*e = entry{}
	}
	repeats := e.last.answered() && m.step == e.last.step
	if repeats && m.time.Sub(e.last.time) < copyMax {
		return
	}
	e.pause = 0
	if repeats {
		alone := e.leads && e.last.time.Sub(e.first) < allAnswer
		e.ignored = e.ignored || alone
		e.ignoredAll = e.ignoredAll || !alone
		if m.granted() && m.exchange.XID == e.last.exchange.XID {
			e.pause = m.time.Sub(e.last.time)
		}
	}
	further := m.answered() && m.step > e.reached
	if further {
		e.reached = m.step
	}
	if further || e.tries == 0 {
		e.first, e.tried = m.time, m.time
		e.tries = 1
		e.leads = m.turn == turn.IsFirst
	} else if m.time.Sub(e.tried) >= copyMax {
		e.tried = m.time
		e.tries++
	}
	switch {
	case classOf(m.Outcome) == clusterwide && classOf(e.cause.Outcome) == measured:
		// A full pool is still full when the quorum is back.
	case !m.answered() || further || repeats || m.step >= e.blocked:
		e.cause = m.Cause
		e.blocked = m.step
	}
	e.last = *m
	e.messages++
}

// span returns the time for which the device has asked.
func (e *entry) span() time.Duration { return max(e.last.time.Sub(e.first), e.elsewhere.Sub(e.first)) }

// failsToBoot reports whether firmware has ignored four offers with a boot file. iPXE then gives up, after
// only 7 s.
func (e *entry) failsToBoot() bool { return e.last.boots && e.reached == seeks && e.tries > triesMin }

func (e *entry) keepsAsking() bool {
	return e.last.final() || e.failsToBoot() || e.tries >= triesMin && e.span() >= persistenceMin
}

// awaitsProxy reports whether the device is firmware that has no use for the answers of this node.
func (e *entry) awaitsProxy() bool { return e.last.needsProxy && e.cause.Outcome == outcome.Offered }

// present returns the time until which the device is expected to ask again. Clients pause for longer the
// longer they have asked: dhclient asks for a minute, and then pauses for up to eight.
func (e *entry) present() time.Time {
	const pausePerSpan = 10
	if e.last.final() {
		return e.last.time.Add(max(Memory, e.last.renewsWithin))
	}
	if e.cause.Outcome == outcome.Exhausted { // The state shows when a full pool is repaired.
		return e.last.time.Add(Memory)
	}
	return e.last.time.Add(min(max(repeatMax, pausePerSpan*e.span()), Memory))
}

// isSuspect reports whether the messages of the device show that it has no address. After most outcomes, a
// client usually succeeds with its next message.
func (e *entry) isSuspect(now time.Time) bool {
	o := e.cause.Outcome
	if o == outcome.SendFailed {
		return now.Sub(e.first) >= acceptMax
	}
	return e.keepsAsking() || classOf(o) != unexpected || o.NeedsAttention()
}

// leases returns the present and past leases of the device, in both versions of IP.
func (e *entry) leases(v storage.View) []lease.Lease {
	const ethernet = 1
	all := v.Held(e.last.key)
	if e.last.hardware != "" {
		all = append(all, v.LeasesOfDevice(lease.HardwareKey(ethernet, []byte(e.last.hardware)))...)
	}
	return slices.DeleteFunc(all, func(l lease.Lease) bool {
		return l.Status == lease.Offered || l.Status == lease.Declined
	})
}

// wants reports whether l is of the kind for which the device asks.
func (e *entry) wants(l *lease.Lease) bool {
	six := e.last.exchange.Kind.Family == dhcp.DHCPv6
	return l.Addr.Is6() == six && (l.Bits > 0 || !e.cause.Prefixes)
}

// isServed reports whether the leases of the device show that it has got further than its last message here.
// The lease of that message itself proves nothing, because its ACK may have been lost.
func (e *entry) isServed(leases []lease.Lease, now time.Time) bool {
	m := &e.last
	recent := m.upper - lease.Instant(dhcp.LateMin)
	since := recent
	switch unsent := m.step == requests && m.Outcome == outcome.SendFailed; {
	case classOf(m.Outcome) == clusterwide:
		since -= leaderWait
	case m.granted(), m.step == declines, m.Outcome == outcome.OtherServer,
		unsent && e.keepsAsking(): // One ACK may pass another relay agent.
		since = m.upper + 1
	}
	released := m.upper + 1
	if m.answered() { // A probe releases its lease at once.
		released = recent
	}
	// Leases have not helped a device that loops, so it must also stay silent.
	loops := e.reached == requests && e.keepsAsking()
	settled := m.upper + lease.Instant((now.Sub(m.time)-firstRepeat)/time.Second)
	return slices.ContainsFunc(leases, func(l lease.Lease) bool {
		switch {
		case !e.wants(&l):
			return false
		case l.Status == lease.Released:
			return l.Last >= released
		case loops && (m.granted() || l.Last > settled):
			return false
		}
		return l.Last >= since
	})
}

// hasLived reports whether the device has recently had a lease on its link. If the link is unknown, a running
// lease on any link counts, except on an interface without a subnet.
func (e *entry) hasLived(v storage.View, leases []lease.Lease) bool {
	bareInterface := e.cause == Cause{Outcome: outcome.UnknownLink}
	return slices.ContainsFunc(leases, func(l lease.Lease) bool {
		if !e.wants(&l) {
			return false
		}
		sub, ok := v.Config().SubnetOf(l.Addr)
		if ok && e.cause.Link == "" {
			return !bareInterface && l.StatusAt(v.Clock()) == lease.Bound
		}
		return (!ok || sub.Link.Name == e.cause.Link) && l.Booked+knownFor > v.Clock()
	})
}

// HasLostSubnet reports whether one of the relevant leases of a device lies outside all subnets. conf
// may be nil.
func HasLostSubnet(conf *config.Compiled, leases []lease.Lease, relevant func(lease.Lease) bool) bool {
	return conf != nil && slices.ContainsFunc(leases, func(l lease.Lease) bool {
		_, covered := conf.SubnetOf(l.Addr)
		return !covered && relevant(l)
	})
}

// judge reports whether a suspect is without an address, and returns its weight. No other function decides
// that.
func (e *entry) judge(v storage.View, leases []lease.Lease, now time.Time) (_ Weight, waits bool) {
	if e.isServed(leases, now) {
		return 0, false
	}
	class := classOf(e.cause.Outcome)
	if class == clusterwide || v.Config() == nil {
		return 0, true
	}
	running := func(l lease.Lease) bool { return e.wants(&l) && l.StatusAt(v.Clock()) == lease.Bound }
	if e.renewsWithoutLink() && HasLostSubnet(v.Config(), leases, running) {
		return Resident, true // The state shows the cause and its repair, so the device need not ask again.
	}
	lived := e.hasLived(v, leases)
	onPurpose := class == intended ||
		class == unprovided && !lived && !isOversight(v, e.cause, e.last.classes, now)
	silent := now.Sub(e.last.time) >= Memory
	switch {
	case e.last.final() && onPurpose: // Phones ask for a prefix in every renewal, and work without one.
		return 0, e.last.step != renews && !silent
	case !e.last.final() && e.last.step == renews && (!lived || silent):
		return 0, false // The lease is from another server, or the device has gone.
	case onPurpose:
		// The configuration provides for this device if it has an address of the other version of IP.
		return 0, e.cause.Prefixes || !slices.ContainsFunc(leases, func(l lease.Lease) bool {
			return !e.wants(&l) && l.StatusAt(v.Clock()) == lease.Bound
		})
	}
	brief := e.span() < 2*persistenceMin && !e.failsToBoot() && !e.last.final()
	switch granted := e.reached == requests; {
	case now.After(e.present()), e.awaitsProxy():
		return 0, true
	case class == measured && e.keepsAsking():
		return Proof, true
	case class == measured:
		return Resident, true
	case !e.keepsAsking(), brief, granted && e.tries == triesMin:
		return 0, true // A client at the edge of a wireless network, or on a lossy line, gets that far.
	case lived, granted, slices.Contains(e.last.classes, config.Known):
		return Resident, true
	}
	return Stranger, true
}

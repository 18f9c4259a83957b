package sim

import (
	"time"

	"port67/test/clients"
)

// This file plays the clients that have a clients.Pacing. The others repeat a request within seconds.

// follow sends the requests of a schedule, until an answer or a step changes the actor's state. send returns
// with the actor in the phase of the request.
func (a *actor) follow(s clients.Schedule, since time.Duration, send func(clients.Request), giveUp func()) {
	if len(s.Requests) == 0 {
		a.later(s.GivesUp-since, giveUp)
		return
	}
	next := s.Requests[0]
	s.Requests = s.Requests[1:]
	a.later(next.At-since, func() {
		send(next)
		a.become(a.phase) // This cancels the usual retransmission.
		a.follow(s, next.At, send, giveUp)
	})
}

func phaseOf(r clients.Request) phase {
	if r.Rebinds {
		return rebinding
	}
	return renewing
}

// schedule returns what a paced device does after the ACK that it has just got.
func (d *device) schedule() clients.Schedule {
	const apart = 17 * time.Second // The devices were not switched on together.
	uptime := d.c.w.now + time.Duration(d.id)*apart
	// The device's clock is inexact, and a tick that it has just acted on must not seem to lie ahead.
	return d.pacing.Schedule(d.timers, uptime.Round(time.Second))
}

// renewOnTime lets a bound device renew when its timers say so.
func (d *device) renewOnTime() {
	if d.pacing == 0 {
		d.later(max(0, d.t1-d.c.w.now), func() { d.restart(renewing) })
		return
	}
	d.follow(d.schedule(), 0, d.request, func() { d.restart(selecting) })
}

func (d *device) request(r clients.Request) {
	d.become(phaseOf(r))
	d.began = d.c.w.now - r.Elapsed
	if r.NewID {
		d.newXID()
	}
	d.transmit()
}

// renewOnTime lets a bound machine renew when its timers say so.
func (m *machine) renewOnTime() {
	now := m.c.w.now
	if m.pacing == 0 {
		m.later(max(0, m.t1-now), func() { m.restart(renewing) })
		return
	}
	t := clients.Timers{T1: max(0, m.t1-now), T2: max(0, m.t2-now), Lease: m.until() - now}
	m.follow(m.pacing.Schedule(t, now), 0, m.request, func() { m.restart(selecting) })
}

func (m *machine) request(r clients.Request) {
	if r.NewID {
		m.begin(phaseOf(r))
		return
	}
	m.transmit()
}

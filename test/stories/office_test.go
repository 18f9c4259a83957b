package stories

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"port67/cluster"
	adminv1 "port67/proto/admin/v1"
	"port67/storage"
)

// office is a link whose administrator keeps changing pools, lease times and reservations during the faults.
type office struct {
	w      *world
	lease  time.Duration // the longest
	alone  bool          // without-quorum is set
	gone   bool          // identity.old-device-gone is set
	times  bool          // pools, a class and reservations have lease times of their own
	chance *rand.Rand

	mu            sync.Mutex
	done, pending plan
	paused        bool
	former        map[plan]time.Duration    // the earlier plans, with the time at which each was last in force
	arrivals      map[*client]time.Duration // when each client was last offered or granted another address
	holds         map[offer]hold
	leasedUntil   map[netip.Prefix]time.Duration // the end of the last lease of each address
}

func (w *world) newOffice(longest time.Duration, settings []string) *office {
	o := &office{
		w: w, lease: longest, alone: slices.Contains(settings, "alone"), gone: slices.Contains(settings, "gone"),
		chance: rand.New(rand.NewPCG(w.seed, 0)), former: map[plan]time.Duration{},
		arrivals: map[*client]time.Duration{}, holds: map[offer]hold{},
		leasedUntil: map[netip.Prefix]time.Duration{}, times: slices.Contains(settings, "times"),
	}
	o.done = plan{first: firstHost, last: firstHost + 7, mask: 24, delegated: 56, lease: longest}
	for i := range residents {
		o.done.residents[i] = w.newClient(officeLink)
		o.done.residents[i].six = i >= residents4
		o.done.residents[i].port = portOf(i)
		if inFile(i) {
			o.done.reserved[i] = firstHost + hosts - 1 - i
		}
	}
	if o.times {
		o.drawTimes(&o.done)
	}
	o.pending = o.done
	return o
}

// administer makes one change after another.
func (o *office) administer() {
	pauses := rand.New(rand.NewPCG(o.w.seed, 1<<32))
	for {
		pass(time.Duration(pauses.Int64N(int64(o.lease / 4))))
		if o.begin() {
			o.carryOut()
		}
		if !o.isPaused() {
			o.attempt(o.followAdvice)
		}
	}
}

func (o *office) isPaused() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.paused
}

// begin draws the pending plan, and reports whether there is something to change.
func (o *office) begin() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.paused {
		return false
	}
	next, kind := o.draw(o.done)
	if next == o.done {
		return false
	}
	for i, host := range o.done.reserved {
		if o.gone && host != 0 && host != next.reserved[i] { // The setting must tell the truth.
			next.residents[i] = next.residents[i].successor()
			next.replugged[i] = nil
		}
	}
	o.pending = next
	o.w.log.Info("CHANGE "+kind, "plan", next.String())
	o.w.count("change: " + kind)
	return true
}

// carryOut repeats the steps towards the pending plan through all faults, until they are committed.
func (o *office) carryOut() {
	before, next := o.done, o.pending
	var stopped, started []int
	for i, old := range before.residents {
		if last := before.replugged[i]; last != nil && last != next.replugged[i] {
			last.switchOff()
		}
		switch old {
		case next.residents[i]:
			continue
		case next.replugged[i]:
			old.replugged.Store(true)
		default:
			old.switchOff()
			stopped = append(stopped, i)
		}
		started = append(started, i)
	}
	for _, i := range stopped {
		o.replaceCard(i)
	}
	o.repeat(o.apply)
	for _, i := range stopped {
		o.free(i)
	}
	if o.gone && len(stopped) > 0 {
		pass(sweptWithin)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.former[before] = o.w.now()
	o.done = next
	o.w.log.Info("CHANGE is complete")
	for _, i := range started {
		next.residents[i].switchOn()
	}
}

// draw returns p with one random change.
func (o *office) draw(p plan) (_ plan, kind string) {
	r := o.chance
	one, other := r.IntN(residents), r.IntN(residents)
	switch r.IntN(20) {
	case 0:
		p.first = firstHost + r.IntN(4)
		p.last = p.first + 4 + r.IntN(6)
		return p, "pool"
	case 1:
		if o.times {
			o.drawTimes(&p)
			return p, "own lease times"
		}
		p.lease = []time.Duration{o.lease, o.lease, o.lease / 3}[r.IntN(3)]
		return p, "lease time"
	case 2:
		p.mask = 23 + r.IntN(3)
		return p, "mask"
	case 3:
		p.hasFactor = !p.hasFactor
		return p, "booking factor"
	case 4:
		p.reserved[one] = 0
		return p, "reservation deleted"
	case 5, 6:
		p.reserved[one], p.reserved[other] = p.reserved[other], p.reserved[one]
		return p, "reservations swapped"
	case 7:
		p.reserved[one], p.reserved[other] = p.reserved[other], p.reserved[one]
		p.residents[one], p.residents[other] = p.residents[one].restarted(), p.residents[other].restarted()
		return p, "stopped devices swapped"
	case 8, 9, 10:
		one = prefer(one, p.waits)
		p.residents[one] = p.residents[one].successor()
		return p, "device replaced"
	case 11, 12:
		one = prefer(one, func(i int) bool { return portOf(i) != "" && p.reserved[i] != 0 && !p.waits(i) })
		if portOf(one) != "" {
			p.replugged[one] = p.residents[one]
			p.residents[one] = p.residents[one].successor()
		}
		return p, "device replugged"
	case 13, 14, 15:
		one = prefer(one, func(i int) bool { return p.reserved[i] != 0 && !p.waits(i) })
		other = prefer(other, func(i int) bool { return i != one && p.residents[i].six == p.residents[one].six })
		if host := firstHost + r.IntN(hosts); !slices.Contains(p.reserved[:], host) {
			p.reserved[other] = p.reserved[one]
			p.reserved[one] = host
		}
		return p, "address passed on"
	}
	host := firstHost + r.IntN(hosts)
	if inUse := p.residents[other].address(); inUse.IsValid() && r.IntN(3) == 0 {
		host = lastOctet(inUse)
	}
	if !slices.Contains(p.reserved[:], host) {
		p.reserved[one] = host
	}
	return p, "reservation added or moved"
}

func lastOctet(a netip.Addr) int { return int(a.As16()[15]) }

// anyProcess returns a running member, or nil.
func (w *world) anyProcess(chance *rand.Rand) *process {
	for _, i := range chance.Perm(len(w.machines)) {
		if p := w.machines[i].running.Load(); p != nil && !w.machines[i].spare {
			return p
		}
	}
	return nil
}

// desk is what the administrator has during one attempt: the admin API of a node, and a view of its state.
type desk struct {
	*cluster.Node
	reservations adminv1.ReservationServiceClient
	leases       adminv1.LeaseServiceClient
	configs      adminv1.ConfigServiceClient
}

// command is one attempt of the administrator.
type command func(context.Context, desk) error

// repeat runs a command on any node until it succeeds.
func (o *office) repeat(c command) {
	for !o.attempt(c) {
		pass(time.Second)
	}
}

// attempt runs a command on any node, and reports whether it has succeeded.
func (o *office) attempt(c command) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	at := o.w.anyProcess(o.chance)
	err := at.call(func(conn *grpc.ClientConn) error {
		if err := at.Cluster().Barrier(ctx); err != nil {
			return err
		}
		return c(ctx, desk{
			Node:         at.Cluster(),
			reservations: adminv1.NewReservationServiceClient(conn),
			leases:       adminv1.NewLeaseServiceClient(conn),
			configs:      adminv1.NewConfigServiceClient(conn),
		})
	})
	if err != nil {
		o.w.log.Info("CHANGE fails", "error", err)
	}
	return err == nil
}

// apply brings the cluster to the pending plan: it deletes records, replaces the configuration, and adds records.
func (o *office) apply(ctx context.Context, d desk) error {
	list, err := d.reservations.ListReservations(ctx, &adminv1.ListReservationsRequest{})
	if err != nil {
		return err
	}
	missing := o.pending.reserved
	for _, r := range list.GetReservations() {
		if r.GetNumber() == 0 { // It is in the file.
			continue
		}
		i := slices.Index(missing[:], lastOctet(netip.MustParseAddr(r.GetAddress())))
		if i >= 0 && sameDevice(r, o.pending.reservation(i)) {
			missing[i] = 0
			continue
		}
		_, err := d.reservations.DeleteReservation(ctx, &adminv1.DeleteReservationRequest{Key: r.GetAddress()})
		if err != nil {
			return err
		}
	}
	if err := o.applyFile(ctx, d); err != nil {
		return err
	}
	for i, host := range missing {
		if host == 0 || inFile(i) {
			continue
		}
		request := &adminv1.CreateReservationRequest{Reservation: o.pending.reservation(i)}
		if _, err := d.reservations.CreateReservation(ctx, request); err != nil {
			return err
		}
	}
	return nil
}

// sameDevice reports whether two reservations name the same resident and card. The ports need no comparison,
// because a resident keeps its port. The API also returns a port in another notation than the plan has.
func sameDevice(a, b *adminv1.Reservation) bool {
	return a.GetHostname() == b.GetHostname() && slices.Equal(a.GetHardware(), b.GetHardware())
}

// applyFile replaces the configuration. The API refuses the short lease of without-quorum, so that
// configuration goes straight to the log.
func (o *office) applyFile(ctx context.Context, d desk) error {
	c, source := o.w.config(o.pending)
	if !o.alone {
		_, err := d.configs.ApplyConfig(ctx, &adminv1.ApplyConfigRequest{Source: source, Overwrite: true})
		return err
	}
	set := storage.SetConfig{Config: c, Source: source, Wall: time.Now().Unix()}
	d.Read(func(v storage.View) { set.Expected = v.Revision() })
	o.w.log.Info("PROPOSES", "source", source)
	r, err := d.Propose(ctx, set)
	if err == nil && r.Refusal != storage.Granted {
		return errors.New(r.Detail)
	}
	return err
}

// pause stops or resumes the changes. A backup that lacks a change is an exception to the promise.
func (o *office) pause(paused bool) error {
	return insist(func(context.Context) error {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.paused = paused
		if paused && o.done != o.pending {
			return errors.New("a change is not committed")
		}
		return nil
	})
}

// relieve makes room for all clients, and ends the random losses. The changes must be paused.
func (o *office) relieve() {
	o.mu.Lock()
	o.pending.last = 120
	o.pending.delegated = 48
	o.mu.Unlock()
	o.carryOut()
	// A random exchange that has reached only one node is evidence of a relay agent with one server. Renewals do
	// not refute it, so the warning link_at_risk could outlast the story. One new client per agent ends it.
	o.w.lossless.Store(true)
	pass(8 * replyWait)
	o.w.newcomer(officeLink, false)
	o.w.newcomer(officeLink, true)
}

// converge waits until each resident has got its reserved address. The changes must be paused.
func (o *office) converge(limit time.Duration) error {
	for i, c := range o.done.residents {
		host := o.done.reserved[i]
		want := officeAddr(c.six, host)
		if host != 0 && !o.w.happens(limit, func() bool { return c.address() == want }) {
			return fmt.Errorf("unserved: %v does not get its reserved address %v", c.card, want)
		}
	}
	return nil
}

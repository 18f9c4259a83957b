package storage

import (
	"fmt"
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// SpecifyAddress is the remedy in the refusal of a reservation whose pools have no free address. A caller
// that cannot specify an address replaces it with another remedy.
const SpecifyAddress = "specify an address outside the pools"

// ReservationChangesMax is the maximum number of reservations that one command changes. That takes about 200
// ms, during which all nodes wait.
const ReservationChangesMax = 20_000

// ChangeReservations atomically changes reservations that are stored outside the configuration (level 3).
// Result.Reserved identifies the reservations.
type ChangeReservations struct {
	Changes []ReservationChange
	Author  string
}

func (ChangeReservations) command() {}

// ReservationChange creates, changes or deletes one reservation outside the configuration.
type ReservationChange struct {
	// Record is the new content. Its Number identifies the record to change or delete, and is 0 for a new
	// record. Apply sets its Revision and its stamps. Its Source names the source that makes the change.
	Record reservation.Record
	Delete bool
	// Choose makes Apply choose a free address from a pool of the subnet.
	Choose bool
	// Expected is the revision of the record that the caller has seen. 0 matches any revision.
	Expected uint64
}

// ReservationResult is the outcome of a ReservationChange.
type ReservationResult struct {
	Number  uint64
	Address netip.Addr
}

// ReservationProblem is the reason why a change cannot be made.
type ReservationProblem struct {
	Index int // of the change
	Why   string
	Field reservation.Field // the field with the problem; empty for the whole reservation
}

// Result returns the refusal that p causes for a command with n changes.
func (p ReservationProblem) Result(n int) Result {
	if n > 1 {
		p.Why = fmt.Sprintf("reservation %d of %d: %s", p.Index+1, n, p.Why)
	}
	return refuse(BadReservation, p.Why)
}

// changeReservations applies all changes of a ChangeReservations, or none.
func (s *State) changeReservations(c ChangeReservations) Result {
	if r, beyond := Beyond(c, s.level); beyond {
		return r
	}
	if n := len(c.Changes); n == 0 || n > ReservationChangesMax {
		return refuse(BadReservation, fmt.Sprintf("%d reservations in one change: the number must be "+
			"between 1 and %d", n, ReservationChangesMax))
	}
	if slices.ContainsFunc(c.Changes, s.byPaused) {
		return refuse(BadReservation, "the source is paused")
	}
	records, problems := s.planReservations(c.Changes)
	if len(problems) > 0 {
		return problems[0].Result(len(c.Changes))
	}
	r := Result{Reserved: make([]ReservationResult, len(records))}
	now := reservation.Stamp{At: s.clock, By: c.Author}
	s.reservations.Revision++
	named := func(r *reservation.Record) {
		if r.Hostname == "" {
			return
		}
		for _, sub := range s.config.SubnetsFor(r) {
			s.serials.Changed(sub.Number)
			s.noteDevice(r)
		}
	}
	s.reassign(func() []netip.Addr { return s.reassignedBy(c.Changes, records) })
	defer s.unpin(s.pinnedOf(records))
	for i := range records { // Delete all old records first, because one may take another's address.
		n := &records[i]
		before, had := s.reservations.Get(n.Number)
		s.reservations.Delete(n.Number)
		named(&before)
		if n.Created, n.Changed, n.Revision = now, now, s.reservations.Revision; had {
			n.Created = before.Created
		}
		if c.Changes[i].Delete {
			n.Address = before.Address
		}
		r.Reserved[i] = ReservationResult{n.Number, n.Address}
	}
	for i := range records {
		if !c.Changes[i].Delete {
			s.reservations.Put(records[i])
			named(&records[i])
		}
	}
	return r
}

// reassignedBy returns the addresses that records, the outcome of changes, reserve for new clients.
func (s *State) reassignedBy(changes []ReservationChange, records []reservation.Record) (out []netip.Addr) {
	for i := range records {
		n := &records[i]
		before, had := s.reservations.Get(n.Number)
		same := had && before.Address == n.Address && config.FromRecord(&before).SameClient(config.FromRecord(n))
		if !same && !changes[i].Delete {
			out = append(out, n.Address)
		}
	}
	return out
}

// planReservations returns the records as they would be after these changes, or the first problem.
func (s *State) planReservations(changes []ReservationChange) ([]reservation.Record, []ReservationProblem) {
	p := PlanReservations(changes, 1)
	p.Go(View{s}, len(changes))
	return p.Records, p.Problems
}

// ReservationPlan computes the outcome of changes. A dry run checks a few changes at a time, so that the log
// never waits for all of them, and therefore checks each against the state of that moment. When the changes
// are applied, all are checked again against one state, so a plan is never half applied.
type ReservationPlan struct {
	// Records are the resulting reservations and Problems the problems, both in the order of the changes.
	Records  []reservation.Record
	Problems []ReservationProblem

	changes []ReservationChange
	most    int
	passed  int // position in two passes over the changes
	as      reservationPlan
}

// reservationPlan is a borrowed State together with the changes that are planned so far.
type reservationPlan struct {
	*State
	going     map[uint64]bool // records to change or delete, which conflict with nothing
	deleted   map[uint64]bool // true for those of them that are deleted
	addresses map[netip.Addr]bool
	clients   map[linkIdentity]bool
	next      map[*config.CompiledPool]netip.Addr // where the search for a free address continues
	routers   crosscheck.Routers
	last      uint64
}

// PlanReservations returns a plan for changes, which must not be modified until the plan is complete. The
// plan stops when the number of problems reaches most.
func PlanReservations(changes []ReservationChange, most int) *ReservationPlan {
	p := &ReservationPlan{
		Records: make([]reservation.Record, len(changes)), changes: changes, most: most,
		as: reservationPlan{
			going: make(map[uint64]bool), addresses: make(map[netip.Addr]bool), clients: make(map[linkIdentity]bool),
			next: make(map[*config.CompiledPool]netip.Addr), deleted: make(map[uint64]bool),
			routers: crosscheck.Routers{},
		},
	}
	for i := range changes {
		if n := changes[i].Record.Number; n != 0 {
			if p.as.going[n] {
				p.stop(ReservationProblem{Index: i, Why: fmt.Sprintf("reservation %d is changed twice", n)})
				return p
			}
			if p.as.going[n] = true; changes[i].Delete {
				p.as.deleted[n] = true
			}
		}
	}
	return p
}

// stop ends the plan with why as its only problem.
func (p *ReservationPlan) stop(why ReservationProblem) {
	p.Records, p.Problems, p.passed = nil, []ReservationProblem{why}, 2*len(p.changes)
}

// Go checks up to n more changes, and reports whether any are left.
func (p *ReservationPlan) Go(v View, n int) (more bool) {
	p.as.State = v.s
	defer func() { p.as.State = nil }()
	if v.s.config == nil {
		p.stop(ReservationProblem{Why: "there is no configuration yet: apply one first"})
	}
	if p.passed == 0 {
		p.as.last = v.s.reservations.Last
	}
	for ; p.passed < 2*len(p.changes) && len(p.Problems) < p.most; p.passed++ {
		i, choose := p.passed%len(p.changes), p.passed >= len(p.changes)
		c := &p.changes[i]
		if c.Choose != choose { // Changes that give an address come before those for which Apply chooses one.
			continue
		}
		if n--; n < 0 {
			return true
		}
		p.Records[i] = c.Record
		if why, field := p.as.take(&p.Records[i], c); why != "" {
			p.Problems = append(p.Problems, ReservationProblem{i, why, field})
		}
	}
	slices.SortFunc(p.Problems, func(a, b ReservationProblem) int { return a.Index - b.Index })
	return false
}

// linkIdentity is a client on a link.
type linkIdentity struct {
	link     *config.Link
	identity string
}

// take completes r, or returns the reason why the change is impossible and the field that causes it.
func (p *reservationPlan) take(r *reservation.Record, c *ReservationChange) (why string,
	field reservation.Field,
) {
	if why := p.whyNotOwn(r, c.Delete); why != "" {
		return why, ""
	}
	if r.Number != 0 {
		switch old, ok := p.reservations.Get(r.Number); {
		case !ok:
			return fmt.Sprintf("there is no reservation %d", r.Number), ""
		case c.Expected != 0 && c.Expected != old.Revision:
			return "the reservation has been changed in the meantime: check it and try again", ""
		case c.Delete:
			return "", ""
		}
	} else if c.Delete {
		return "the number is missing: specify which reservation to delete", ""
	} else {
		p.last++
		r.Number = p.last
	}
	named := r.Subnet
	if named.Contains(r.Address) || c.Choose && !r.Address.IsValid() { // A caller may know a former prefix.
		r.Subnet = crosscheck.Subnet(p.config, r)
	}
	sub, ok := p.config.Subnet(r.Subnet)
	if !ok {
		return fmt.Sprintf("%v is not a subnet of the configuration: add it there first", r.Subnet),
			reservation.FieldSubnet
	}
	if why, field := r.Wrong(); why != "" && !(c.Choose && !r.Address.IsValid() && r.Hostname == "") {
		return why, field
	}
	if why := config.WhyNoHostname(r.Hostname); why != "" {
		return why, reservation.FieldHostname
	}
	if why := p.clientsFree(r, sub); why != "" {
		return why, reservation.FieldClient
	}
	if c.Choose && !r.Address.IsValid() {
		r.Address, ok = p.choose(sub, named)
		if !ok {
			return fmt.Sprintf("no address is free in the pools of %v: %s, or add a pool", named,
				SpecifyAddress), reservation.FieldSubnet
		}
		return r.Wrong()
	}
	return p.addressFree(r, sub), reservation.FieldAddress
}

// clientsFree returns a message if a client of r already has another reservation on the link, otherwise "".
func (p *reservationPlan) clientsFree(r *reservation.Record, sub *config.CompiledSubnet) string {
	if o := sub.Link.ReservedBesides(r); o != nil {
		return "the client already has a reservation on this link, in the configuration: " + o.Names()[0]
	}
	for _, id := range r.Identities() {
		for _, o := range p.reservations.Having(id) {
			if crosscheck.OnLink(p.config, &o, sub.Link) && !p.going[o.Number] && !p.prevails(r, &o, id, sub.Link) {
				return fmt.Sprintf("the client already has a reservation on this link: %s", describeRecord(&o))
			}
		}
		at := linkIdentity{sub.Link, id}
		if p.clients[at] {
			return "the client is listed twice in these reservations"
		}
		p.clients[at] = true
	}
	return p.whySplit(r)
}

// prevails reports whether the stored form of r already has an identity on l, and applies instead of rival. A
// change of prefixes can give a client two records. Writing the other one would make it apply unasked.
func (p *reservationPlan) prevails(r, rival *reservation.Record, identity string, l *config.Link) bool {
	old, _ := p.reservations.Get(r.Number)
	_, present := p.config.Subnet(old.Subnet)
	_, rivalPresent := p.config.Subnet(rival.Subnet)
	had := slices.Contains(old.Identities(), identity) && crosscheck.OnLink(p.config, &old, l)
	return had && !rivalPresent && (present || old.Number > rival.Number)
}

// addressFree returns the reason why r cannot have its address. Otherwise it marks the address as planned and
// returns "".
func (p *reservationPlan) addressFree(r *reservation.Record, sub *config.CompiledSubnet) string {
	a := r.Address
	if !a.IsValid() {
		return ""
	}
	if why := sub.WhyNotReserved(a); why != "" {
		return why
	}
	if p.isNodes(a) {
		return p.whyNotOpen(a)
	}
	o, taken := sub.ReservationAt(a)
	keeps := taken && o.Record == r.Number
	if why := p.routers.Refusal(sub, a); why != "" && !keeps && !p.before(feature.Together) {
		return why
	}
	switch {
	case p.addresses[a]:
		return fmt.Sprintf("%v is listed twice in these reservations", a)
	case taken && o.Record == 0:
		return fmt.Sprintf("%v is reserved in the configuration: %s", a, o.Names()[0])
	case taken && !p.going[o.Record]:
		of, _ := p.reservations.Get(o.Record)
		return fmt.Sprintf("%v is already reserved: %s", a, describeRecord(&of))
	}
	p.addresses[a] = true
	return ""
}

// choose returns an address from the pools of sub that lies in part, and is neither held nor reserved.
func (p *reservationPlan) choose(sub *config.CompiledSubnet, part netip.Prefix) (netip.Addr, bool) {
	for _, pool := range sub.Pools {
		a, ok := p.leases.Free(lease.FreeQuery{
			Ranges: clipped(pool.Ranges, part), Start: p.next[pool], Buckets: lease.AllBuckets(),
			Reserved: p.reservations.Taken(),
			Taken:    func(a netip.Addr) bool { return p.addresses[a] || p.isShut(a) }, Now: p.clock,
		})
		if ok && pool.Length == 0 {
			p.addresses[a], p.next[pool] = true, a.Next()
			return a, true
		}
	}
	return netip.Addr{}, false
}

// clipped returns the parts of ranges that lie in p.
func clipped(ranges []lease.Range, p netip.Prefix) (out []lease.Range) {
	first, last := p.Addr(), config.LastAddr(p)
	for _, r := range ranges {
		if r.First.Less(first) {
			r.First = first
		}
		if last.Less(r.Last) {
			r.Last = last
		}
		if !r.Last.Less(r.First) {
			out = append(out, r)
		}
	}
	return out
}

// describeRecord returns a readable description of a record.
func describeRecord(r *reservation.Record) string {
	text := fmt.Sprintf("reservation %d", r.Number)
	if r.Address.IsValid() {
		text += " of " + r.Address.String()
	}
	if r.Name != "" {
		text += fmt.Sprintf(", %q", r.Name)
	}
	return text
}

// Reservations returns the reservations outside the configuration, by number. The caller must not modify
// them.
func (v View) Reservations() *reservation.Book { return v.s.reservations }

// ReservedAddresses returns the addresses of the reservations in the configuration, in no order.
func (v View) ReservedAddresses() (out []netip.Addr) {
	c := v.s.config
	if c == nil {
		return nil
	}
	add := func(list []config.Reservation) {
		for i := range list {
			if list[i].Address.IsValid() {
				out = append(out, list[i].Address)
			}
		}
	}
	add(c.Config.Reservations)
	for i := range c.Config.Subnets {
		add(c.Config.Subnets[i].Reservations)
	}
	return out
}

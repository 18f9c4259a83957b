package devices

import (
	"cmp"
	"context"
	"encoding/hex"
	"hash/maphash"
	"iter"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/dhcp/outcome"
	"port67/server/diag/lastseen"
	"port67/server/diag/search"
	"port67/server/diag/waiting"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

const (
	// reuse is the lifetime of a roster, as a multiple of the time that it took to build. So lists use a bounded
	// share of a processor, and the list of a small site is always current.
	reuse = 5
	// reuseFrom is the least time for building a roster that is worth saving.
	reuseFrom = 200 * time.Millisecond
)

// Rosters lets a node build one roster at a time, and keeps a large one for further calls.
type Rosters struct {
	mu     sync.Mutex
	latest *roster
}

// roster holds all known devices (see the package comment). A device is a chain of traces. A roster does not
// change after it is built.
type roster struct {
	now     configs.State
	records uint64   // the revision of the records
	missing []string // as in FindDevicesResponse
	traces  []trace  // first those of the leases, by ascending address
	leases  int      // the number of traces of leases
	extras  []extra  // the first is unused
	vendors []string // the vendor classes of the traces; the first is empty

	index       map[uint64]int32 // a trace by the hash of an identifier, while the roster is built
	seed        maphash.Seed
	vendorIndex map[string]int32 // into vendors, while the roster is built
}

// trace is a lease, a reservation or a message of a device. There may be millions, so it is small.
type trace struct {
	addr     netip.Addr
	id, name string // id is the value of the first identifier
	relay    string // the relay agent information of a lease
	seen     int64  // in seconds since 1970
	first    int32  // a trace that is nearer to the start of the chain, or this trace at the start
	next     int32  // 0 at the end of the chain
	extra    int32
	vendor   int32 // an index into vendors
	by       identifierKind
	kind     traceKind
	bits     uint8
}

// traceKind is the source of a trace. A trace of a higher kind says more about where its device is.
type traceKind uint8

const (
	pastLease traceKind = iota
	reserved
	message
	boundLease
)

// extra is the reservation, the message or the wait of a trace.
type extra struct {
	scopedReservation
	message *api.LastMessage
	waiting *waiting.Device
	guid    string // of a client that also sends another hardware address, as the firmware of some ports does
}

// roster returns the devices according to this node's copy of the state.
func (s *Service) roster(ctx context.Context) (*roster, error) {
	s.Rosters.mu.Lock()
	defer s.Rosters.mu.Unlock()
	began := time.Now()
	now, err := configs.Current(ctx, s.Backend, true)
	if err != nil {
		return nil, err
	}
	var records uint64
	s.Cluster.Read(func(v storage.View) { records = v.Reservations().Revision })
	if l := s.Rosters.latest; l != nil && l.now.Revision == now.Revision && l.records == records {
		return l, nil
	}
	r := s.wholeRoster(ctx, now, s.askNodes(ctx))
	s.endBlockedLeases(ctx, r)
	if took := time.Since(began); took >= reuseFrom && ctx.Err() == nil {
		s.Rosters.latest = r
		time.AfterFunc(reuse*took, func() {
			s.Rosters.mu.Lock()
			defer s.Rosters.mu.Unlock()
			s.Rosters.latest = nil
		})
	}
	return r, ctx.Err()
}

// hearsay is the part of a roster that is not in the state.
type hearsay struct {
	messages []*api.LastMessage
	missing  []string
	victims  []waiting.Device
}

// askNodes starts to ask all nodes, and returns a function that waits for their answers.
func (s *Service) askNodes(ctx context.Context) func() *hearsay {
	var h hearsay
	var calls sync.WaitGroup
	calls.Go(func() {
		h.messages, h.missing = api.AskLastMessages(ctx, s.Backend, &lastseen.Query{All: true, Brief: true})
	})
	calls.Go(func() { h.victims = s.Evaluator.AskVictims(ctx) })
	return func() *hearsay {
		calls.Wait()
		return &h
	}
}

// wholeRoster builds the roster of all leases.
func (s *Service) wholeRoster(ctx context.Context, now configs.State, heard func() *hearsay) *roster {
	var count int
	s.Cluster.Read(func(v storage.View) { count = v.LeaseCount() })
	return s.buildRoster(now, s.Walk(ctx, netip.Prefix{}, netip.Addr{}), count, heard)
}

// buildRoster joins about count leases, in ascending order, with all reservations and messages.
func (s *Service) buildRoster(now configs.State, leases iter.Seq[lease.Lease], count int,
	heard func() *hearsay,
) *roster {
	r, size := &roster{now: now, extras: make([]extra, 1), seed: maphash.MakeSeed()}, 0
	s.Cluster.Read(func(v storage.View) {
		r.records, size = v.Reservations().Revision, count+v.Reservations().Len()
	})
	r.traces, r.index = make([]trace, 0, size+size/16), make(map[uint64]int32, size)
	r.vendors = []string{""}
	r.vendorIndex = map[string]int32{}
	s.addLeases(r, leases)
	s.addReservations(r)
	h := heard()
	for _, m := range h.messages {
		r.addMessage(m)
	}
	r.addVictims(h.victims)
	r.missing, r.index = h.missing, nil
	r.vendorIndex = nil
	return r
}

// vendorOf returns the index of a vendor class in r.vendors, to which it adds the class if necessary.
func (r *roster) vendorOf(class string) int32 {
	i, known := r.vendorIndex[class]
	if !known && class != "" {
		i = int32(len(r.vendors))
		r.vendorIndex[class] = i
		r.vendors = append(r.vendors, lease.OctetsText(class))
	}
	return i
}

// addLeases adds the leases. Reading and indexing take equally long, so they run at the same time.
func (s *Service) addLeases(r *roster, leases iter.Seq[lease.Lease]) {
	type held struct {
		trace
		client lease.Key
		class  string
	}
	epoch := s.Cluster.Wall(r.now.Now).Unix() - int64(r.now.Now)
	dates, dated := s.Calendar()
	full, empty := make(chan []held, 1), make(chan []held, 3)
	for range cap(empty) {
		empty <- nil
	}
	go func() {
		defer close(full)
		batch := <-empty
		for l := range leases {
			t := trace{addr: l.Addr, bits: l.Bits, id: l.CHAddr, name: l.Hostname, seen: epoch + int64(l.Last)}
			t.relay = l.RelayInfo
			if l.Last < dated {
				t.seen = dates.Wall(l.Last)
			}
			switch status := l.StatusAt(r.now.Now); {
			case status == lease.Declined || !l.Client.IsClient():
				continue
			case status == lease.Bound:
				t.kind = boundLease
			}
			batch = append(batch, held{t, l.Client, l.VendorClass})
			if len(batch) == 8*api.ScanLen {
				full <- batch
				batch = <-empty
			}
		}
		full <- batch
	}()
	for batch := range full {
		for i := range batch {
			batch[i].vendor = r.vendorOf(batch[i].class)
			r.addClient(batch[i].trace, batch[i].id, batch[i].client)
		}
		empty <- batch[:0]
	}
	r.leases = len(r.traces)
}

// addClient adds a trace of a client. Two machines with one client identifier are two devices.
func (r *roster) addClient(t trace, hardware string, client lease.Key) {
	var room [3]deviceIdentifier
	ids := room[:0]
	if hardware != "" {
		ids = append(ids, deviceIdentifier{byHardware, hardware})
	}
	if guid := lease.GUIDOf(client, hardware); guid != "" && guid != hardware {
		ids = append(ids, deviceIdentifier{byHardware, guid})
		if hardware != "" && t.extra == 0 {
			t.extra = int32(len(r.extras))
			r.extras = append(r.extras, extra{})
		}
		if hardware != "" {
			r.extras[t.extra].guid = guid
		}
	}
	if duid := client.DUID(); duid != "" && (hardware == "" || client.IsIA()) {
		ids = append(ids, deviceIdentifier{byDUID, duid})
	} else if hardware == "" {
		ids = append(ids, deviceIdentifier{byClient, string(client)})
	}
	r.add(t, ids)
}

// add adds a trace to the devices that have one of its identifiers, and returns its index.
func (r *roster) add(t trace, ids []deviceIdentifier) int32 {
	i := int32(len(r.traces))
	t.by, t.id, t.first = ids[0].kind, ids[0].value, i
	r.traces = append(r.traces, t)
	for _, id := range ids {
		key := maphash.String(r.seed, id.value) + uint64(id.kind)
		if other, known := r.index[key]; known {
			r.join(other, i)
		} else {
			r.index[key] = i
		}
	}
	return i
}

// join makes the devices of two traces one device.
func (r *roster) join(a, b int32) {
	start := func(i int32) int32 {
		for r.traces[i].first != i {
			i = r.traces[i].first
		}
		return i
	}
	if a, b = start(a), start(b); a == b {
		return
	}
	a, b = min(a, b), max(a, b) // So no chain continues with trace 0.
	end := b
	for r.traces[end].next != 0 {
		end = r.traces[end].next
	}
	r.traces[end].next, r.traces[a].next, r.traces[b].first = r.traces[a].next, b, a
}

// leaseAt returns the trace of the lease of an address.
func (r *roster) leaseAt(a netip.Addr) (int32, bool) {
	i, ok := slices.BinarySearchFunc(r.traces[:r.leases], a,
		func(t trace, a netip.Addr) int { return t.addr.Compare(a) })
	return int32(i), ok
}

func (s *Service) addReservations(r *roster) {
	for p := range s.allReservations(&r.now) {
		own, ids := p.reservation, reservationIdentifiers(p.reservation)
		t := trace{kind: reserved, addr: own.Address, name: p.name(), extra: int32(len(r.extras))}
		if !t.addr.IsValid() && own.Prefix.IsValid() {
			t.addr, t.bits = own.Prefix.Addr(), uint8(own.Prefix.Bits())
		}
		var held []lease.Lease // the leases that the index does not have under these identifiers
		if len(own.ClientID)+len(own.DUID) > 0 || ids[0].kind == byPlace {
			s.Cluster.Read(func(v storage.View) { held = heldBy(v, own, ids[0].kind == byPlace) })
		}
		if ids[0].kind == byPlace {
			// Different switches have equal ports.
			ids[0].value += " " + p.scope.String() + " " + strings.Join(own.Names(), " ")
		}
		r.extras = append(r.extras, extra{scopedReservation: p})
		i := r.add(t, ids)
		for j := range held {
			if at, ok := r.leaseAt(held[j].Addr); ok {
				r.join(at, i)
			}
		}
	}
}

// heldBy returns the leases of the clients that a reservation names, or of the client at its place.
func heldBy(v storage.View, r *config.Reservation, place bool) (held []lease.Lease) {
	for _, id := range r.ClientID {
		held = append(held, v.Held(lease.ClientIDKey(id))...)
	}
	for _, duid := range r.DUID {
		held = append(held, v.Held(lease.DUIDKey(duid))...)
	}
	if l, ok := v.Lease(r.Address); ok && (place || len(r.DUID) > 0) {
		holder := v.Config().Holder(&l)
		if sub, ok := v.Config().SubnetOf(l.Addr); ok {
			if own, ok := sub.Link.ReservationFor(&holder); ok && own.Address == l.Addr {
				held = append(held, l)
			}
		}
	}
	return held
}

func (r *roster) addMessage(m *api.LastMessage) {
	i, known := r.leaseAt(m.Leases[0].Addr)
	if m.Client != "" {
		t := trace{kind: message, name: m.Hostname, seen: m.Time.Unix(), extra: int32(len(r.extras))}
		if servedWithoutQuorum(m) && (!known || r.traces[i].kind != boundLease) {
			t.kind, t.addr = boundLease, m.Leases[0].Addr
		}
		t.vendor = r.vendorOf(lease.VendorClassOf(m.VendorClass))
		r.extras = append(r.extras, extra{message: m})
		r.addClient(t, m.Hardware, m.Client)
		// No lease connects such a client to its reservation by client-id.
		if own, ok := r.index[maphash.String(r.seed, string(m.Client))+uint64(byClient)]; ok &&
			servedWithoutQuorum(m) {
			r.join(own, int32(len(r.traces)-1))
		}
	}
	if known && m.Leases[0].Time != 0 {
		r.traces[i].seen = max(r.traces[i].seen, m.Time.Unix())
	}
}

func (r *roster) addVictims(victims []waiting.Device) {
	for _, d := range waiting.Distinct(victims) {
		t := trace{kind: message, extra: int32(len(r.extras))}
		r.extras = append(r.extras, extra{waiting: &d})
		r.addClient(t, d.Hardware, d.Key)
	}
}

// servedWithoutQuorum reports whether m was answered with a lease that is still running, but is in no log.
func servedWithoutQuorum(m *api.LastMessage) bool {
	return m.Outcome == outcome.ServedAlone && time.Since(m.Time) < time.Duration(m.Leases[0].Time)*time.Second
}

// chain yields the traces of the device that starts at trace i.
func (r *roster) chain(i int32) iter.Seq[*trace] {
	return func(yield func(*trace) bool) {
		for yield(&r.traces[i]) && r.traces[i].next != 0 {
			i = r.traces[i].next
		}
	}
}

// summary is what the traces of a device say together.
type summary struct {
	start    int32
	identity *trace // has the identifier with the lowest kind
	place    *trace // shows best where the device is
	name     string
	seen     int64
	state    adminv1.DeviceState
	reserved bool
	last     *api.LastMessage // may be nil
	waiting  *waiting.Device  // may be nil
}

// summarize describes the device that starts at trace i.
func (r *roster) summarize(i int32, d *summary) {
	*d = summary{start: i, identity: &r.traces[i], place: &r.traces[i]}
	var named *trace
	for t := range r.chain(i) {
		if t.by < d.identity.by {
			d.identity = t
		}
		if t.kind > d.place.kind || t.kind == d.place.kind && t.seen > d.place.seen && !t.addr.Is6() {
			d.place = t
		}
		if d.seen = max(d.seen, t.seen); t.kind == reserved {
			d.reserved, d.name = true, cmp.Or(d.name, t.name)
		} else if t.name != "" && (named == nil || t.seen > named.seen) {
			named = t
		}
		d.waiting = cmp.Or(d.waiting, r.extras[t.extra].waiting)
		if m := r.extras[t.extra].message; m != nil && (d.last == nil || m.Supersedes(&d.last.Message)) {
			d.last = m
		}
	}
	if d.name == "" && d.last != nil && (named == nil || named.name == d.last.Hostname) {
		d.name = d.last.SentName()
	}
	if d.name == "" && named != nil {
		d.name = named.name
	}
	switch {
	case d.waiting != nil:
		d.state = adminv1.DeviceState_DEVICE_STATE_WITHOUT_ADDRESS
	case d.place.kind == boundLease:
		d.state = adminv1.DeviceState_DEVICE_STATE_WITH_ADDRESS
	case d.seen == 0:
		d.state = adminv1.DeviceState_DEVICE_STATE_NEVER_SEEN
	default:
		d.state = adminv1.DeviceState_DEVICE_STATE_INACTIVE
	}
}

// all yields each device, in reverse order if backward is set. The summary is valid until the next.
func (r *roster) all(backward bool) iter.Seq[*summary] {
	return func(yield func(*summary) bool) {
		var d summary
		for n := range r.traces {
			if backward {
				n = len(r.traces) - 1 - n
			}
			if i := int32(n); r.traces[i].first == i {
				if r.summarize(i, &d); !yield(&d) {
					return
				}
			}
		}
	}
}

// subnet returns the subnet of a device, or nil.
func (r *roster) subnet(d *summary) *config.CompiledSubnet {
	conf := r.now.Compiled
	if conf == nil {
		return nil
	}
	if w := d.waiting; w != nil {
		var m api.LastMessage
		m.Outcome, m.Link, m.Relay = w.Outcome, w.Link, w.Relay
		return m.Subnet(conf)
	}
	if d.place.kind == message || d.state == adminv1.DeviceState_DEVICE_STATE_WITHOUT_ADDRESS {
		return d.last.Subnet(conf)
	}
	if sub, ok := conf.SubnetOf(cmp.Or(d.place.addr, r.extras[d.place.extra].scope.Prefix.Addr())); ok {
		return sub.Home()
	}
	return nil
}

// addresses yields the traces with the bound addresses of a device or, if it has none, with its reserved
// addresses.
func (r *roster) addresses(d *summary) iter.Seq[*trace] {
	kind := reserved
	if d.state == adminv1.DeviceState_DEVICE_STATE_WITH_ADDRESS {
		kind = boundLease
	}
	return func(yield func(*trace) bool) {
		for t := range r.chain(d.start) {
			if t.kind == kind && t.addr.IsValid() && !yield(t) {
				return
			}
		}
	}
}

// cards yields the hardware addresses and the GUIDs of a device as raw octets, some of them repeatedly.
func (r *roster) cards(d *summary) iter.Seq[string] {
	return func(yield func(string) bool) {
		for t := range r.chain(d.start) {
			guid := r.extras[t.extra].guid
			if t.by == byHardware && !yield(t.id) || guid != "" && !yield(guid) {
				return
			}
		}
	}
}

// names yields all names of a device, some of which may be empty.
func (r *roster) names(d *summary) iter.Seq[string] {
	return func(yield func(string) bool) {
		for t := range r.chain(d.start) {
			e := &r.extras[t.extra]
			if !yield(t.name) || e.record != nil && !yield(e.record.Hostname) ||
				e.message != nil && !yield(e.message.SentName()) {
				return
			}
		}
	}
}

// The limits beyond which the whole roster is built instead of an excerpt.
const (
	excerptLeasesMax = 1000
	excerptRoundsMax = 5
)

// excerpt selects the leases of the devices that have one name or one hardware address.
type excerpt struct {
	name        string // as normal returns it
	identifiers map[deviceIdentifier]bool
	signatures  lease.Signatures
}

// rosterFor returns a roster in which the devices with a name, a hardware address or a leased address are
// complete. Other devices may lack their leases. A lease can reveal another identifier of its device, so
// rosterFor repeats the search until it finds no further lease.
func (s *Service) rosterFor(ctx context.Context, name string) (*roster, error) {
	s.Rosters.mu.Lock()
	defer s.Rosters.mu.Unlock()
	now, err := configs.Current(ctx, s.Backend, true)
	if err != nil {
		return nil, err
	}
	e, heard := newExcerpt(name), s.askNodes(ctx)
	e.add(s.holderOf(name)...)
	var r *roster
	var known []lease.Lease
	for range excerptRoundsMax {
		found := s.leasesIn(ctx, e)
		if len(found) == excerptLeasesMax {
			break
		}
		if r != nil && slices.EqualFunc(found, known, func(a, b lease.Lease) bool { return a.Addr == b.Addr }) {
			return r, ctx.Err()
		}
		known = found
		r = s.buildRoster(now, slices.Values(found), len(found), heard)
		s.widen(e, r)
	}
	return s.wholeRoster(ctx, now, heard), ctx.Err()
}

// holderOf returns the identifiers in the lease of an address or a prefix, or nil if text names no lease.
func (s *Service) holderOf(text string) []deviceIdentifier {
	unit, err := api.ParseUnit("", text)
	if err != nil {
		return nil
	}
	var l lease.Lease
	s.Cluster.Read(func(v storage.View) { l, _ = v.Lease(unit.Addr) })
	return leaseIdentifiers(&l)
}

func newExcerpt(name string) *excerpt {
	e := &excerpt{name: normal(name), identifiers: map[deviceIdentifier]bool{}}
	e.signatures.Add(lease.NameSignature(e.name))
	if hardware, err := hex.DecodeString(strings.ReplaceAll(e.name, ":", "")); err == nil {
		e.add(deviceIdentifier{byHardware, string(hardware)})
	}
	return e
}

func (e *excerpt) add(ids ...deviceIdentifier) {
	for _, id := range ids {
		e.identifiers[id] = true
		e.signatures.Add(id.signature())
	}
}

func (e *excerpt) has(id deviceIdentifier) bool { return e.identifiers[id] }

// leasesIn returns up to excerptLeasesMax leases that have the name or one of the identifiers.
func (s *Service) leasesIn(ctx context.Context, e *excerpt) (found []lease.Lease) {
	for l := range s.Sift(ctx, &e.signatures, netip.Prefix{}, netip.Addr{}) {
		if search.Fold(l.Hostname) == e.name || slices.ContainsFunc(leaseIdentifiers(&l), e.has) {
			found = append(found, l)
		}
		if len(found) == excerptLeasesMax {
			break
		}
	}
	return found
}

// widen adds all identifiers of the devices that e selects in r.
func (s *Service) widen(e *excerpt, r *roster) {
	for d := range r.all(false) {
		if e.selects(r, d) {
			for t := range r.chain(d.start) {
				e.add(s.identifiersAt(r, t)...)
			}
		}
	}
}

func (e *excerpt) selects(r *roster, d *summary) bool {
	for name := range r.names(d) {
		if search.Fold(name) == e.name {
			return true
		}
	}
	for t := range r.chain(d.start) {
		if e.has(deviceIdentifier{t.by, t.id}) || e.has(deviceIdentifier{byHardware, r.extras[t.extra].guid}) {
			return true
		}
	}
	return false
}

// identifiersAt returns the identifiers of a trace, and those of the lease of its address.
func (s *Service) identifiersAt(r *roster, t *trace) (ids []deviceIdentifier) {
	switch x := &r.extras[t.extra]; {
	case x.record != nil:
		ids = reservationIdentifiers(config.FromRecord(x.record))
	case x.reservation != nil:
		ids = reservationIdentifiers(x.reservation)
	case x.message != nil:
		ids = messageIdentifiers(x.message)
	case x.waiting != nil:
		ids = leaseIdentifiers(&lease.Lease{Client: x.waiting.Key, CHAddr: x.waiting.Hardware})
	}
	var l lease.Lease
	s.Cluster.Read(func(v storage.View) { l, _ = v.Lease(t.addr) })
	return append(ids, leaseIdentifiers(&l)...)
}

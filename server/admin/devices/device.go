package devices

import (
	"cmp"
	"context"
	"encoding/hex"
	"net/netip"
	"slices"

	adminv1 "port67/proto/admin/v1"
	peerv1 "port67/proto/peer/v1"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/admin/leases"
	"port67/server/admin/reservations"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/history"
	"port67/storage/lease"
	"port67/storage/reservation"
)

const (
	// devicesMax is the maximum number of devices returned. A longer list is too long to choose from.
	devicesMax = 50
	// deviceLeasesMax is the maximum number of leases returned per device.
	deviceLeasesMax = 100
)

// Service implements DeviceService.
type Service struct {
	adminv1.UnimplementedDeviceServiceServer
	api.Backend
	Captures  *Captures
	Others    api.PeerDialer
	Forecasts *Explanations
	Evaluator *alarms.Evaluator
	Records   *reservations.Service
	Journal   api.Journal
	AskReport func(context.Context, storage.NodeID, *peerv1.ReportRequest) (*peerv1.ReportReply, error)
	Rosters   *Rosters
}

// served returns s for a call that reads the state from which this node serves.
func (s *Service) served() *Service {
	out := *s
	out.Backend = s.Served()
	out.Forecasts = &Explanations{Backend: out.Backend, Explainer: s.Forecasts.Explainer}
	return &out
}

// FindDevices returns the devices that match a search text.
func (s *Service) FindDevices(ctx context.Context, req *adminv1.FindDevicesRequest,
) (*adminv1.FindDevicesResponse, error) {
	resp, _, err := s.findDevices(ctx, req)
	return resp, err
}

// findDevices is FindDevices, and also returns the devices with all their identifiers.
func (s *Service) findDevices(ctx context.Context, req *adminv1.FindDevicesRequest,
) (*adminv1.FindDevicesResponse, *deviceIndex, error) {
	wanted, err := parseDeviceQuery(req.GetSearch())
	if err != nil {
		return nil, nil, err
	}
	s = s.served()
	now, err := configs.Current(ctx, s.Backend, true)
	if err != nil {
		return nil, nil, err
	}
	asked := make(chan []alarms.SharedAddress, 1)
	go func() { // A silent node then delays the search only once.
		st := s.Cluster.Status()
		asked <- s.Evaluator.SharedAddresses(s.Evaluator.AskPeers(ctx, &st))
	}()
	found, partial := s.match(ctx, &now, wanted)
	present := found.present(now.Now)
	if found.isEmpty() {
		found = partial
	}
	s.addHolders(ctx, now.Compiled, found.reservations)
	var g deviceIndex
	for _, part := range found.byPriority(now.Now, devicesMax) {
		g.addMatches(part)
	}
	if len(g.all) == 0 && (wanted.client != (api.ClientSelector{}) || wanted.guid != "") {
		g.add(wanted.identifiers())
	}
	shared := <-asked
	sharing := slices.ContainsFunc(shared, func(x alarms.SharedAddress) bool { return x.Has(wanted.clientID) })
	if len(g.all) == 0 && sharing {
		g.add([]deviceIdentifier{{byClient, string(wanted.clientID)}})
	}
	s.gather(ctx, &g, &now)
	resp := &adminv1.FindDevicesResponse{More: g.more, MissingNodes: s.gatherMessages(ctx, &g, now.Compiled)}
	leases.AddHeard(ctx, s.Backend, g.leases())
	blocks := indexBlocks(now.Config)
	for _, d := range g.all {
		d.finish()
		d.out.Block = blocks.of(d.identifiers...).message()
		d.addShared(shared)
		if len(d.out.GetLeases()) == 0 {
			s.recall(ctx, d)
		}
		d.out.Name = cmp.Or(d.out.GetName(), d.out.GetSentName(), d.out.GetHostname())
		resp.Devices = append(resp.Devices, d.out)
	}
	if d := g.only(present); d != nil && len(g.all) > 1 && !wanted.unit.Addr.IsValid() {
		resp.PresentKey = d.out.GetKey()
	}
	if len(g.all) == 1 {
		d, link := g.all[0], req.GetLink()
		would := map[bool]*adminv1.ExplainResponse{
			false: s.forecast(ctx, d, false, link), true: s.forecast(ctx, d, true, link),
		}
		if s.servesBootFiles() {
			s.addBoot(ctx, d)
		}
		if now.Compiled != nil && link == "" {
			d.out.Advice = slices.Concat(s.sourceAdvice(d, now.Compiled), s.bookingAdvice(d, would, &now),
				s.quarantineAdvice(d, now.Now), d.advise(would, now.Compiled))
			d.addPools(now.Compiled)
		}
	}
	return resp, &g, ctx.Err()
}

// deviceIdentifier is an identifier of a device that is the same on every link.
type deviceIdentifier struct {
	kind  identifierKind
	value string // raw octets
}

// identifierKind is the kind of an identifier. A device's key is its identifier with the lowest kind.
type identifierKind uint8

const (
	byHardware identifierKind = iota // also a GUID
	byDUID
	byClient
	byPlace // a reservation for any device at a place, or the address of an unknown device
)

// leaseIdentifiers returns the device identifiers in a lease.
func leaseIdentifiers(l *lease.Lease) (traits []deviceIdentifier) {
	if l.CHAddr != "" {
		traits = append(traits, deviceIdentifier{byHardware, l.CHAddr})
	}
	if guid := l.GUID(); guid != "" && guid != l.CHAddr {
		traits = append(traits, deviceIdentifier{byHardware, guid})
	}
	if duid := l.Client.DUID(); duid != "" {
		traits = append(traits, deviceIdentifier{byDUID, duid})
	}
	if l.Client.IsClient() {
		traits = append(traits, deviceIdentifier{byClient, string(l.Client)})
	}
	if len(traits) == 0 && l.Addr.IsValid() {
		return []deviceIdentifier{{byPlace, l.Addr.String()}}
	}
	return traits
}

// reservationIdentifiers returns the device identifiers in a reservation.
func reservationIdentifiers(r *config.Reservation) (traits []deviceIdentifier) {
	for _, hw := range r.Hardware {
		traits = append(traits, deviceIdentifier{byHardware, string(hw)})
	}
	for _, duid := range r.DUID {
		traits = append(traits, deviceIdentifier{byDUID, string(duid)})
	}
	for _, id := range r.ClientID {
		key := lease.ClientIDKey(id)
		if guid := lease.GUIDOf(key, ""); guid != "" {
			traits = append(traits, deviceIdentifier{byHardware, guid})
		}
		traits = append(traits, deviceIdentifier{byClient, string(key)})
	}
	if len(traits) > 0 {
		return traits
	}
	place := ""
	if len(r.Class) > 0 {
		place = string(config.ByClass) + ":" + r.Class[0]
	}
	for _, of := range []struct {
		kind   config.Identifier
		values [][]byte
	}{{config.ByCircuitID, r.CircuitID}, {config.ByRemoteID, r.RemoteID}, {config.ByRelayID, r.RelayID}} {
		if len(of.values) > 0 {
			place = string(of.kind) + ":" + hex.EncodeToString(of.values[0])
			break
		}
	}
	return []deviceIdentifier{{byPlace, place}}
}

// identifiers returns the identifier of a device that is known only from the search text.
func (w *deviceQuery) identifiers() []deviceIdentifier {
	if card := cmp.Or(w.client.Hardware, w.guid); card != "" {
		return []deviceIdentifier{{byHardware, card}}
	}
	if duid := w.client.Key.DUID(); duid != "" {
		return []deviceIdentifier{{byDUID, duid}}
	}
	return []deviceIdentifier{{byClient, string(w.client.Key)}}
}

// device is one search result.
type device struct {
	out         *adminv1.Device
	identifiers []deviceIdentifier
	matched     []lease.Lease // the leases that the search text has matched
	has         []lease.Lease
	records     []reservation.Record
	last        []*api.LastMessage // at most one per IP version
	blocked     map[bool]bool      // by whether it is IPv6: bookingAdvice has named a lease
}

// deviceIndex groups identifiers into devices.
type deviceIndex struct {
	all        []*device
	of         map[deviceIdentifier]*device
	at         map[reservationID]*device // the holders of places and classes
	signatures lease.Signatures          // of all identifiers
	cards      int                       // the number of hardware addresses among the identifiers
	more       bool
}

// add adds the identifiers to the device that already has one of them, or to a new device.
func (g *deviceIndex) add(traits []deviceIdentifier) {
	d := g.find(traits)
	if d == nil {
		if len(g.all) == devicesMax {
			g.more = true
			return
		}
		d = &device{out: &adminv1.Device{}}
		g.all = append(g.all, d)
	}
	if g.of == nil {
		g.of = map[deviceIdentifier]*device{}
	}
	for _, m := range traits {
		if g.of[m] == nil {
			g.of[m] = d
			g.signatures.Add(m.signature())
			d.identifiers = append(d.identifiers, m)
			if m.kind == byHardware {
				g.cards++
			}
		}
	}
}

// addMatches adds the devices that a search has found.
func (g *deviceIndex) addMatches(found matches) {
	for i := range found.leases {
		ids := leaseIdentifiers(&found.leases[i])
		g.add(ids)
		if k := found.leases[i].Client; !k.IsClient() { // An address has no signature.
			g.signatures.Add(deviceIdentifier{byClient, string(k)}.signature())
		}
		if d := g.find(ids); d != nil && len(d.matched) < deviceLeasesMax {
			d.matched = append(d.matched, found.leases[i])
		}
	}
	for _, r := range found.reservations {
		if r.holder == nil {
			g.add(reservationIdentifiers(r.reservation))
			continue
		}
		g.add(leaseIdentifiers(r.holder))
		if g.at == nil {
			g.at = map[reservationID]*device{}
		}
		g.at[r.id()] = g.find(leaseIdentifiers(r.holder))
	}
	for _, m := range found.messages {
		g.add(messageIdentifiers(m))
	}
}

// leases returns the converted leases of all devices.
func (g *deviceIndex) leases() (all []*adminv1.Lease) {
	for _, d := range g.all {
		all = append(all, d.out.GetLeases()...)
	}
	return all
}

// find returns the device that has one of the identifiers, or nil.
func (g *deviceIndex) find(traits []deviceIdentifier) *device {
	for _, m := range traits {
		if d := g.of[m]; d != nil {
			return d
		}
	}
	return nil
}

// gather adds all leases and reservations of the devices.
func (s *Service) gather(ctx context.Context, g *deviceIndex, now *configs.State) {
	if len(g.all) == 0 {
		return
	}
	cards := g.cards
	holder := s.gatherLeases(ctx, g, now.Compiled)
	if g.cards > cards { // A DHCPv6 lease has named a card, whose IPv4 leases come earlier in the table.
		holder = s.gatherLeases(ctx, g, now.Compiled)
	}
	for _, d := range g.all {
		slices.SortStableFunc(d.has, func(a, b lease.Lease) int {
			return cmp.Or(cmp.Compare(leaseRank(&a, now.Now), leaseRank(&b, now.Now)), cmp.Compare(b.Last, a.Last))
		})
		for i := range d.has[:min(len(d.has), deviceLeasesMax)] {
			l := s.LeaseOf(&d.has[i], now.Compiled, now.Now)
			l.ReservationName = leases.ReservationName(now.Compiled, &d.has[i])
			d.out.Leases = append(d.out.Leases, l)
		}
	}
	for p := range s.reservationsWith(now, g.records) {
		d := cmp.Or(g.at[p.id()], g.find(reservationIdentifiers(p.reservation)))
		if d != nil {
			d.out.Name = cmp.Or(d.out.GetName(), p.name())
		} else {
			d = cmp.Or(holder[p.reservation.Address], holder[p.reservation.Prefix.Addr()])
		}
		if d != nil {
			d.out.Reservations = append(d.out.Reservations, s.apiReservation(now.Config, p))
			if p.record != nil {
				d.records = append(d.records, *p.record)
			}
		}
	}
}

// gatherLeases replaces the leases of the devices, and returns the device of each address.
func (s *Service) gatherLeases(ctx context.Context, g *deviceIndex, conf *config.Compiled,
) map[netip.Addr]*device {
	for _, d := range g.all {
		d.has = nil
	}
	holder := map[netip.Addr]*device{}
	for l := range s.Sift(ctx, &g.signatures, netip.Prefix{}, netip.Addr{}) {
		if d := g.find(leaseIdentifiers(&l)); d != nil && !d.hasCloneAt(&l, conf) {
			g.add(leaseIdentifiers(&l))
			d.has = append(d.has, l)
			holder[l.Addr] = d
		}
	}
	return holder
}

// leaseRank returns the sort rank of a lease: bound leases come first.
func leaseRank(l *lease.Lease, now lease.Instant) int {
	if l.StatusAt(now) == lease.Bound {
		return 0
	}
	return 1
}

// finish fills in the device's key, identifiers and host name.
func (d *device) finish() {
	slices.SortStableFunc(d.identifiers, func(a, b deviceIdentifier) int { return cmp.Compare(a.kind, b.kind) })
	for _, m := range slices.Backward(d.identifiers) {
		switch d.out.Key = m.String(); m.kind {
		case byHardware:
			d.out.HardwareAddress, d.out.Manufacturer = d.out.GetKey(), manufacturerOf(m.value)
		case byDUID:
			d.out.Duid = hex.EncodeToString([]byte(m.value))
		case byClient:
			d.out.Client = d.out.GetKey()
		case byPlace:
		}
	}
	if len(d.has) > 0 {
		d.out.Client = d.has[0].Client.Field()
	}
	for _, l := range d.out.GetLeases() {
		d.out.Hostname = cmp.Or(d.out.GetHostname(), l.GetHostname())
		d.out.Name = cmp.Or(d.out.GetName(), l.GetReservationName())
	}
	for _, r := range d.out.GetReservations() {
		d.out.Hostname = cmp.Or(d.out.GetHostname(), r.GetHostname())
	}
	for _, m := range d.out.GetLastMessages() {
		d.out.Hostname = cmp.Or(d.out.GetHostname(), m.GetHostname())
	}
}

// recall looks up the last event of a device without a lease in this node's journal.
func (s *Service) recall(ctx context.Context, d *device) {
	if d.identifiers[0].kind == byPlace {
		return
	}
	var q history.Query
	switch m := d.identifiers[0]; m.kind {
	case byHardware:
		q.Client, q.CHAddr = lease.HardwareKey(api.Ethernet, []byte(m.value)), m.value
	case byDUID:
		q.Client = lease.DUIDKey([]byte(m.value))
	case byClient, byPlace:
		q.Client = lease.Key(m.value)
	}
	ctx, cancel := context.WithTimeout(ctx, leases.JournalTimeout)
	defer cancel()
	q.Limit = 1
	if page, err := s.Journal.History(ctx, q); err == nil && len(page.Events) > 0 {
		d.out.LastEvent = leases.EventOf(&page.Events[0])
		d.out.Hostname = cmp.Or(d.out.GetHostname(), d.out.GetLastEvent().GetHostname())
	}
}

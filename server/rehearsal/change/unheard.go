package change

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"

	"port67/server/diag/lastseen"
	"port67/server/rehearsal"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
)

// host is a reservation of the current configuration, or a record.
type host struct {
	*config.Reservation
	sub *config.CompiledSubnet // nil for a global reservation without an address
}

// hosts yields the reservations, without those on untouched links, and without the records of other devices.
func (r *run) hosts(yield func(host) bool) {
	conf := r.old.View().Config()
	for _, sub := range conf.Subnets() {
		for i := 0; i < len(sub.Reservations) && !r.untouched[sub.Link]; i++ {
			if !yield(host{&sub.Reservations[i], sub}) {
				return
			}
		}
	}
	for i := range conf.Config.Reservations {
		res := &conf.Config.Reservations[i]
		sub, _ := conf.SubnetOf(cmp.Or(res.Address, res.Prefix.Addr()))
		if (sub == nil || !r.untouched[sub.Link]) && !yield(host{res, homeOf(sub)}) {
			return
		}
	}
	records := TouchedRecords(conf, r.old.View().Reservations(), r.untouched)
	if r.Devices != nil {
		records = r.Devices.records(r.old.View().Reservations())
	}
	for record := range records {
		in := conf.SubnetsFor(&record)
		if len(in) > 0 && !r.untouched[in[0].Link] && !yield(host{config.FromRecord(&record), in[0]}) {
			return
		}
	}
}

func homeOf(sub *config.CompiledSubnet) *config.CompiledSubnet {
	if sub == nil {
		return nil
	}
	return sub.Home()
}

func (h host) ipv6() bool { return h.sub != nil && h.sub.Prefix.Addr().Is6() }

// senders returns a client for each identifier of the host. A place or a class has one client.
func (h host) senders() (all []rehearsal.Description) {
	for _, hardware := range h.Hardware {
		all = append(all, rehearsal.Description{Hardware: hardware})
	}
	withID := func(id []byte) rehearsal.Description {
		return rehearsal.Description{Options: []rehearsal.Option{{Code: opt4.ClientID, Data: id}}}
	}
	for i := 0; i < len(h.ClientID) && !h.ipv6(); i++ {
		all = append(all, withID(h.ClientID[i]))
	}
	for _, duid := range h.DUID {
		if h.ipv6() {
			all = append(all, rehearsal.Description{DUID: duid})
		} else {
			all = append(all, withID(append([]byte{255, 0, 0, 0, 1}, duid...))) // RFC 4361 §6.1
		}
	}
	if len(all) > 0 {
		return all
	}
	first := func(values [][]byte) []byte { return slices.Concat(values[:min(len(values), 1)]...) }
	return []rehearsal.Description{
		{CircuitID: first(h.CircuitID), RemoteID: first(h.RemoteID), RelayID: first(h.RelayID)},
	}
}

// identity returns the identifiers of the host's client d, as conf matches them.
func (h host) identity(conf *config.Compiled, d *rehearsal.Description) config.ClientIdentity {
	var key, hardware lease.Key
	if len(d.Hardware) > 0 {
		hardware = lease.HardwareKey(1, d.Hardware)
	}
	switch key = hardware; {
	case len(d.DUID) > 0:
		key = lease.AddressesKey(1, d.DUID)
	case len(d.Options) > 0:
		key = lease.ClientIDKey(d.Options[0].Data)
	}
	return conf.IdentityOf(key, hardware, string(d.RelayInfo()), h.Class)
}

// in returns the host's subnet in conf, and the reservation that its client d has there. Both may be nil.
func (h host) in(conf *config.Compiled, d *rehearsal.Description,
) (*config.CompiledSubnet, *config.CompiledReservation) {
	id := h.identity(conf, d)
	if h.sub == nil {
		for _, link := range conf.Links {
			if res, ok := link.ReservationFor(&id); ok && res.Subnet == nil {
				return nil, res
			}
		}
		return nil, nil
	}
	sub, ok := conf.SubnetOf(cmp.Or(h.Address, h.sub.Prefix.Addr()))
	if !ok {
		return nil, nil
	}
	res, _ := sub.Link.ReservationFor(&id)
	return sub, res
}

// hostKey identifies a reservation. A record is compiled anew for each look-up.
type hostKey struct {
	record uint64
	listed *config.Reservation
}

func hostKeyOf(res *config.CompiledReservation) hostKey {
	if res.Record != 0 {
		return hostKey{record: res.Record}
	}
	return hostKey{listed: res.Reservation}
}

// reservationOn returns the reservation of the client id, which has address a on a link, or nil.
func (r *run) reservationOn(link *config.Link, id config.ClientIdentity, a netip.Addr,
) *config.CompiledReservation {
	if link == nil {
		return nil
	}
	if res, ok := link.ReservationFor(&id); ok {
		return res
	}
	if sub, ok := r.guide.View().Config().SubnetOf(a); ok { // Only the address shows the class of a client.
		if res, ok := sub.ReservationAt(a); ok && len(res.Class) > 0 {
			return res
		}
	}
	return nil
}

// identity returns the identifiers of c, as conf matches them.
func (c *client) identity(conf *config.Compiled) config.ClientIdentity {
	key, hardware := c.Client, lease.Key("")
	if c.IsIPv6() {
		key = lease.AddressesKey(1, []byte(key.DUID()))
	}
	if c.Hardware != "" {
		hardware = lease.HardwareKey(1, []byte(c.Hardware))
	}
	return conf.IdentityOf(key, hardware, cmp.Or(c.start, c).RelayInfo, nil)
}

// reservationOf returns the reservation of c, or nil.
func (r *run) reservationOf(c *client) *config.CompiledReservation {
	return r.reservationOn(c.device.link, c.identity(r.guide.View().Config()), c.Leases[0].Addr)
}

// reservedName returns the name of the reservation of c, as the list of leases shows it, or "".
func (r *run) reservedName(c *client) string {
	if res := r.reservationOf(c); res != nil {
		return cmp.Or(res.Name, res.Hostname)
	}
	if c.IsIPv6() { // Most machines are reserved only for IPv4.
		return r.guide.View().Reservations().NameOfCard(c.Hardware)
	}
	return ""
}

// heard returns the reservations whose clients have a message or a lease, and so are counted already.
func (r *run) heard(clients []*client) map[hostKey]bool {
	v, heard := r.old.View(), map[hostKey]bool{}
	note := func(res *config.CompiledReservation) {
		if res != nil {
			heard[hostKeyOf(res)] = true
		}
	}
	// The client of a global reservation can be heard on any link.
	matters := func(l *config.Link) bool { return len(v.Config().Config.Reservations) > 0 || !r.untouched[l] }
	for _, c := range clients {
		r.goesOn()
		if !c.informs && matters(c.device.link) {
			note(r.reservationOf(c))
		}
	}
	for l := range v.Leases(netip.Addr{}) {
		r.goesOn()
		if l.StatusAt(v.Clock()) != lease.Bound || l.Client == "" || !r.Devices.Has(l.Client, l.CHAddr) ||
			!matters(r.linkAt(l.Addr)) {
			continue
		}
		holder := r.holderOf(&l)
		if d := r.devices[holder]; d == nil || !d.moved {
			note(r.reservationOn(holder.link, v.Config().Holder(&l), l.Addr))
		}
	}
	return heard
}

// unheard returns a client for each identifier of the reserved hosts that no node has heard. Of the other
// hosts, it returns the identifiers that lose their reservation, because a host may have several.
func (r *run) unheard(clients []*client) (all []*client) {
	if r.old == nil {
		return nil
	}
	var heard map[hostKey]bool
	var parser lastseen.Parser
	invented := map[*config.Link]int{} // A count of all links would depend on which of them are skipped.
	for h := range r.hosts {
		r.goesOn()
		if !r.Devices.reserves(h.Reservation) {
			continue
		}
		if heard == nil {
			heard = r.heard(clients)
		}
		senders, d := h.senders(), &device{reason: NoMessage}
		for i := range senders {
			sub, was := h.in(r.old.View().Config(), &senders[i])
			if was == nil { // The reservation has no effect.
				continue
			}
			to, is := h.in(r.next.View().Config(), &senders[i])
			moves := is == nil || is.Address != was.Address || is.Prefix != was.Prefix
			if heard[hostKeyOf(was)] && (len(senders) == 1 || !moves) {
				continue
			}
			if !d.reserved {
				d.reserved, r.reserved = true, append(r.reserved, d)
			}
			d.changed = d.changed || moves || len(r.differences(spot{sub, nil, was}, spot{to, nil, is}, h.Class)) > 0
			if sub != nil && len(h.Class) == 0 {
				c := r.invent(h, senders[i], r.requested(h, was), invented[sub.Link], &parser)
				invented[sub.Link]++
				c.device, c.unreserved, d.link = d, moves, sub.Link
				if d.name == "" && len(senders[i].Hardware) == 0 {
					d.name = h.Names()[0] + onAnotherLink + d.link.Name
				}
				all = append(all, c)
			}
		}
	}
	return all
}

// invent returns a client that has only an identifier of the host and a request list. n numbers the
// hardware addresses that are made up for its link.
func (r *run) invent(h host, d rehearsal.Description, requested []byte, n int, parser *lastseen.Parser,
) *client {
	if len(d.Hardware) == 0 {
		d.Hardware = []byte{0, 0, 0x5e, byte(n >> 16), byte(n >> 8), byte(n)}
	}
	if h.ipv6() {
		if len(d.DUID) == 0 {
			d.DUID = rehearsal.DUIDOf(d.Hardware)
		}
		d.Delegation, d.Options = h.Prefix.IsValid(), []rehearsal.Option{{Code: opt6.ORO, Data: requested}}
	} else {
		size := binary.BigEndian.AppendUint16(nil, lastseen.PayloadMax)
		d.Options = append(d.Options, rehearsal.Option{Code: opt4.MaxSize, Data: size},
			rehearsal.Option{Code: opt4.ParameterList, Data: requested})
	}
	m := r.old.MessageOf(&d, h.sub)
	in := &m.Ingress
	c := &client{Message: Message{Message: &lastseen.Message{
		Interface: in.Interface, Src: in.Src, Dst: in.Dst, Frame: in.Hardware, Link: h.sub.Link.Name,
		Payload: m.Payload,
	}}}
	c.Details = parser.Details(c.Message.Message)
	c.Phase = lastseen.Running // As for a renewal, it is unknown where the client starts.
	return c
}

// requested returns a request list with the options that the host can get now. Further options are left out,
// because the host loses nothing by them.
func (r *run) requested(h host, res *config.CompiledReservation) (list []byte) {
	codes, pools := []uint16{}, []*config.CompiledPool{nil}
	if !h.Address.IsValid() {
		pools = append(pools, h.sub.Pools...)
	}
	for _, pool := range pools {
		for _, o := range (spot{h.sub, pool, res}).configured(r.old, nil).Options {
			codes = append(codes, o.Code)
		}
	}
	if !h.ipv6() {
		list = []byte{opt4.SubnetMask, opt4.Hostname, opt4.TFTPServer, opt4.BootFile}
	}
	slices.Sort(codes)
	for _, code := range slices.Compact(codes) {
		if h.ipv6() {
			list = binary.BigEndian.AppendUint16(list, code)
		} else if code != opt4.V6OnlyPreferred { // A client that requests it may get no address (RFC 8925).
			list = append(list, byte(code))
		}
	}
	return list
}

// countUnheard counts the reserved hosts for which an invented message is no proof: the message gets no
// address although the reservation changes, or the change depends on classes, which the message lacks.
func (r *run) countUnheard() {
	for _, d := range r.reserved {
		switch {
		case d.reason == Stopped:
			if !d.compared {
				r.result.NotPlayed[Stopped]++
			}
		case !d.compared && d.changed, r.byClass[d.link] && r.result.Withdraw(d.name):
			r.result.Unheard++
		}
	}
}

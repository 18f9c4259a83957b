package devices

import (
	"cmp"
	"context"
	"iter"
	"slices"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/configs"
	"port67/server/admin/places"
	"port67/server/admin/reservations"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// scopedReservation is a reservation with its scope.
type scopedReservation struct {
	scope       configs.Scope
	reservation *config.Reservation
	record      *reservation.Record // nil if the reservation is in the configuration file
	holder      *lease.Lease        // of the device at the reserved place or in the class; nil if unknown
}

// reservationID identifies a record, or a reservation in the configuration file.
type reservationID struct {
	record uint64
	inFile *config.Reservation
}

func (p scopedReservation) id() reservationID {
	if p.record != nil {
		return reservationID{record: p.record.Number}
	}
	return reservationID{inFile: p.reservation}
}

// addHolders sets the holders of the first reservations in list.
func (s *Service) addHolders(ctx context.Context, conf *config.Compiled, list []scopedReservation) {
	for i, p := range list[:min(len(list), devicesMax)] {
		if l, ok := places.Holder(ctx, s.Backend, conf, p.reservation, p.scope.Prefix); ok {
			list[i].holder = l
		}
	}
}

// name returns the name that the reservation gives to its device, or "".
func (p scopedReservation) name() string {
	if p.record != nil {
		return cmp.Or(p.record.Name, p.record.Hostname)
	}
	return p.reservation.Hostname
}

// places returns the values of the relay agent that the reservation names.
func (p scopedReservation) places() []string {
	if p.record != nil { // allReservations may have overwritten p.reservation.
		return reservations.AppendPlaces(nil, config.FromRecord(p.record))
	}
	return reservations.AppendPlaces(nil, p.reservation)
}

// apiReservation converts p for the API.
func (s *Service) apiReservation(c *config.Config, p scopedReservation) *adminv1.Reservation {
	if p.record != nil {
		return reservations.Recorded(s.Backend, p.record)
	}
	return reservations.Describe(c, p.scope, p.reservation)
}

// allReservations returns all reservations, both from the configuration file and from records.
func (s *Service) allReservations(now *configs.State) iter.Seq[scopedReservation] {
	return s.reservationsWith(now, everyRecord)
}

// reservationsWith returns the reservations of the configuration file, and then the records that choose
// yields. It loads each record into the same config.Reservation, because that type is large.
func (s *Service) reservationsWith(now *configs.State,
	choose func(*reservation.Book) iter.Seq[reservation.Record],
) iter.Seq[scopedReservation] {
	return func(yield func(scopedReservation) bool) {
		if now.Config == nil {
			return
		}
		for _, l := range (configs.Scope{}).Lists(now.Config) {
			for i := range *l.List {
				if !yield(scopedReservation{scope: l.Scope, reservation: &(*l.List)[i]}) {
					return
				}
			}
		}
		var book *reservation.Book
		s.Cluster.Read(func(v storage.View) { book = v.Reservations().Copy() })
		own := new(config.Reservation)
		for r := range choose(book) {
			r.Subnet = crosscheck.Subnet(now.Compiled, &r)
			own.Load(&r)
			if !yield(scopedReservation{scope: configs.Scope{Prefix: r.Subnet}, reservation: own, record: &r}) {
				return
			}
		}
	}
}

// everyRecord yields all records in address order.
func everyRecord(book *reservation.Book) iter.Seq[reservation.Record] {
	return book.From(reservation.Cursor{})
}

// records yields, in address order, the records that may belong to the devices or reserve an address that
// they have. It yields all records if the indexes cannot find them: for a place, for a GUID, which client
// identifiers contain in several forms, and for a delegated prefix.
func (g *deviceIndex) records(book *reservation.Book) iter.Seq[reservation.Record] {
	if len(g.at) > 0 {
		return everyRecord(book)
	}
	var wanted reservation.Wanted
	for _, d := range g.all {
		for _, id := range d.identifiers {
			switch id.kind {
			case byHardware:
				wanted.Hardware = append(wanted.Hardware, id.value)
			case byDUID:
				wanted.DUIDs = append(wanted.DUIDs, id.value)
			case byClient:
				wanted.ClientIDs = append(wanted.ClientIDs, string(lease.Key(id.value).Identifier()))
			case byPlace:
				return everyRecord(book)
			}
		}
		for i := range d.has {
			if d.has[i].Bits > 0 {
				return everyRecord(book)
			}
			wanted.Addresses = append(wanted.Addresses, d.has[i].Addr)
		}
	}
	found, indexed := book.Find(wanted)
	if !indexed {
		return everyRecord(book)
	}
	slices.SortStableFunc(found, func(a, b reservation.Record) int {
		return a.Spot().Addr.Compare(b.Spot().Addr)
	})
	return slices.Values(found)
}

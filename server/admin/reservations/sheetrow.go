package reservations

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"port67/internal/csvfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/admin/reservationapi"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/reservation"
)

// configuredIn indexes the reservations of a configuration by each of their keys.
func configuredIn(c *config.Config) map[string]*adminv1.Reservation {
	out := make(map[string]*adminv1.Reservation)
	for _, l := range (configs.Scope{}).Lists(c) {
		for i := range *l.List {
			r := Describe(c, l.Scope, &(*l.List)[i])
			r.Options = nil // Tables do not contain options.
			for _, name := range reservedNames(r) {
				out[name] = r
			}
		}
	}
	return out
}

// reservedNames returns the keys of r: its address or prefix, and its client identifiers qualified by its
// subnet.
func reservedNames(r *adminv1.Reservation) (out []string) {
	for _, unit := range [...]string{r.GetAddress(), r.GetPrefix()} {
		if unit != "" {
			out = append(out, unit)
		}
	}
	for _, values := range [...][]string{r.GetHardware(), r.GetClientId(), r.GetClass()} {
		for _, v := range values {
			out = append(out, r.GetSubnet()+" "+v)
		}
	}
	place := slices.Concat(r.GetCircuitId(), []string{"/"}, r.GetRemoteId(), []string{"/"}, r.GetRelayId())
	if len(place) > 2 {
		out = append(out, r.GetSubnet()+" "+strings.Join(place, " "))
	}
	return out
}

// find matches a row to a record, either by the device on the link or by the address. Each record is matched
// to at most one row.
func (p *sheetPlan) find(r *sheetRow, byDevice bool) {
	if !byDevice {
		a, _ := netip.ParseAddr(r.said().GetAddress())
		if o, ok := p.book.At(a); ok && !p.claimed[o.Number] {
			p.claimed[o.Number], r.old = true, o.Number
		}
		return
	}
	said, err := *r.planned(), error(nil)
	if r.record == "" {
		said, err = recordUsing(&p.entry, p.conf, r.said())
	}
	sub, ok := p.conf.Subnet(said.Subnet)
	if err != nil || !ok {
		return // compare reports the error.
	}
	for _, id := range said.Identities() {
		for _, o := range p.book.Having(id) {
			if crosscheck.OnLink(p.conf, &o, sub.Link) && !p.claimed[o.Number] {
				p.claimed[o.Number], r.old = true, o.Number
				return
			}
		}
	}
}

// compare computes the result of a row that belongs to no source.
func (p *sheetPlan) compare(r *sheetRow) {
	said, old := r.said(), p.oldOf(r)
	if r.old == 0 && p.isConfigured(r, said) {
		return
	}
	before, after := &adminv1.Reservation{}, said
	if r.old != 0 {
		before = reservationapi.Message(old)
		after = r.merged(before, said)
	}
	record, err := recordUsing(&p.entry, p.conf, after)
	if err != nil {
		r.refuse("", violationOf(err).GetDescription())
		return
	}
	err = api.Allowed(p.ctx, placeOf(&record))
	if err == nil && r.old != 0 {
		err = api.Allowed(p.ctx, placeOf(old))
	}
	if err != nil {
		r.refuse("", err.Error())
		return
	}
	if r.takesProgramHost(old, &record) || record.Address != old.Address && p.isNeighbour(r, &record) {
		return
	}
	switch r.plan(&record); {
	case r.old == 0:
		r.result = added
	case len(fieldChanges(before, after)) > 0:
		r.result = changed
	default:
		r.result = unchanged
	}
}

// isNeighbour refuses a row whose record has the address of a router or a relay agent, and reports whether
// it did. Below feature.Together, the log would accept such a record.
func (p *sheetPlan) isNeighbour(r *sheetRow, record *reservation.Record) bool {
	sub, ok := p.conf.Subnet(record.Subnet)
	if !ok {
		return false
	}
	why := p.routers.Refusal(sub, record.Address)
	if why != "" {
		r.refuse(r.columnOf(reservation.FieldAddress), why)
	}
	return why != ""
}

// configured returns the reservation in the configuration file that has an address or a client of said, or
// nil.
func (p *sheetPlan) configured(said *adminv1.Reservation) *adminv1.Reservation {
	for _, name := range reservedNames(said) {
		if o := p.written[name]; o != nil {
			return o
		}
	}
	return nil
}

// isConfigured reports whether the configuration file contains the row's reservation or a conflicting one. If
// so, it also sets the row's result.
func (p *sheetPlan) isConfigured(r *sheetRow, said *adminv1.Reservation) bool {
	o := p.configured(said)
	if o == nil {
		return false
	}
	changes := fieldChanges(o, r.merged(o, said))
	if len(changes) == 0 {
		r.result = unchanged
		return true
	}
	key := o.GetAddress() + o.GetPrefix()
	if key == "" {
		key = strings.Join(slices.Concat(o.GetHardware(), o.GetClientId(), o.GetClass()), ", ")
	}
	r.refuse("", fmt.Sprintf("the reservation of %s is in the configuration file, and differs in %s: change "+
		"it there, or delete it there and import the table again", key, changes[0].GetField()))
	return true
}

// place determines the subnet of a row's reservation if the row does not give its exact prefix.
func (p *sheetPlan) place(r *sheetRow, to *adminv1.Reservation) {
	if to.GetSubnet() == "" && to.GetAddress() == "" {
		to.Subnet = p.subnet
	}
	if to.GetSubnet() == reservationapi.Global || to.GetPrefix() != "" {
		return // Only the configuration file can contain these reservations.
	}
	a, _ := netip.ParseAddr(to.GetAddress())
	named, err := netip.ParsePrefix(to.GetSubnet())
	switch {
	case a.IsValid() && err == nil && !named.Contains(a):
		r.refuse(r.columnOf(reservation.FieldAddress), fmt.Sprintf("%v lies outside %v, the subnet of the row: "+
			"correct one of them", a, named))
		return
	case a.IsValid():
	case err == nil:
		named = crosscheck.Subnet(p.conf, &reservation.Record{Subnet: named})
		to.Subnet = named.String()
		if _, ok := p.conf.Subnet(named); !ok {
			r.refuse(r.columnOf(reservation.FieldSubnet), fmt.Sprintf("%v is not a configured subnet: add it to "+
				"the configuration first", named))
		}
		return
	case to.GetSubnet() == "":
		r.refuse("", "neither an address nor a subnet: add one of them, or give a default subnet for the import")
		return
	default:
		if a, err = netip.ParseAddr(to.GetSubnet()); err != nil {
			if named, err = api.SubnetNamed(p.conf, to.GetSubnet(), 0); err != nil {
				r.refuse(r.columnOf(reservation.FieldSubnet), err.Error())
			} else {
				to.Subnet = named.String()
			}
			return
		}
	}
	sub, ok := p.conf.SubnetOf(a)
	if !ok {
		r.refuse(r.columnOf(reservation.FieldSubnet), fmt.Sprintf("%v is in no subnet of the configuration: "+
			"add the subnet first", a))
		return
	}
	to.Subnet = sub.Home().Prefix.String()
}

// merged returns a reservation with a row's changes applied. Fields without a column keep their values.
func (r *sheetRow) merged(old, said *adminv1.Reservation) *adminv1.Reservation {
	out := proto.CloneOf(old)
	clients := clientsOf(said)
	isNamed := func(client string) bool { return slices.Contains(clients, client) }
	if len(clients) > 0 && !slices.ContainsFunc(clientsOf(old), isNamed) {
		// The address goes to another device, so remove the identifiers and switches of the old device.
		for _, f := range reservationapi.Fields() {
			if f.Client || f.Kind == reservationapi.Switch {
				f.Set(out)
			}
		}
	}
	for _, name := range r.fields {
		switch f := reservationapi.Named(name); {
		case name == "subnet":
		case f.Kind == reservationapi.Labels:
			r.mergeLabels(out, said)
		case name == "address": // An empty cell keeps the address that was already chosen.
			out.Address = cmp.Or(said.GetAddress(), out.GetAddress())
		case f.Kind == reservationapi.Text:
			if to, from := f.In(out).(*string), f.In(said).(*string); csvfile.Cell(*to) != *from {
				*to = *from
			}
		case len(clients) > 0: // Otherwise the row applies to whichever client has the address.
			f.Set(out, f.Values(said)...)
		}
	}
	if said.GetSubnet() != "" {
		out.Subnet = said.GetSubnet()
	}
	return out
}

// mergeLabels sets the labels that have a column in the table.
func (r *sheetRow) mergeLabels(to, said *adminv1.Reservation) {
	for _, c := range r.Columns {
		if c.Label == "" {
			continue
		}
		key, value := c.Label, said.GetLabels()[c.Label]
		for k := range maps.Keys(to.GetLabels()) {
			if csvfile.Cell(k) == key {
				key = k
			}
		}
		switch {
		case csvfile.Cell(to.GetLabels()[key]) == value && value != "":
		case value == "":
			delete(to.GetLabels(), key)
		case to.Labels == nil:
			to.Labels = map[string]string{key: value}
		default:
			to.Labels[key] = value
		}
	}
}

// clientsOf returns the client identifiers of r.
func clientsOf(r *adminv1.Reservation) []string {
	only := proto.CloneOf(r)
	only.Address, only.Prefix, only.Subnet = "", "", ""
	return reservedNames(only)
}

// fieldChanges returns the fields that differ between two reservations, in the order of the API's message.
// Values are sorted, because their order does not matter.
func fieldChanges(before, after *adminv1.Reservation) (out []*adminv1.FieldChange) {
	for i := range changeOrder {
		f := &changeOrder[i]
		words := func(r *adminv1.Reservation) string {
			return strings.Join(slices.Sorted(slices.Values(f.Values(r))), ", ")
		}
		if was, is := words(before), words(after); was != is {
			out = append(out, &adminv1.FieldChange{Field: f.Name, Before: was, After: is})
		}
	}
	return out
}

// changeOrder has the columns in the order of the API's message. It is read-only.
var changeOrder = slices.SortedFunc(slices.Values(reservationapi.Columns()), reservationapi.ByMessage)

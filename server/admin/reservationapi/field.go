// Package reservationapi describes reservations as the admin API has them. The API, dhcpctl, spreadsheets,
// the console and the Terraform provider get their lists of fields here
// (design/configuration.md#fields-of-a-reservation).
//
//	field.go         the fields, derived from the keys of the configuration
//	identifier.go    parses the identifiers of a client
//	message.go       a record or a reservation of the configuration → the API's message
//	home.go          whether a reservation becomes a record or a part of the configuration file
//	hostsettings.go  the settings and the user context of a host in Kea's API
//
// A field is found by its name in the Go structs, with "reflect", and is converted according to its Go type.
// The table's own parsers would be the wrong tool, because the API accepts other values than the file: it
// trims spaces, refuses host bits in a prefix, and has only one host name. "protoreflect" gives no pointers
// that flags could write to.
//
// This package is a codec.
package reservationapi

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/reservation"
)

// Entry has a value for each Field, wherever the reservation is stored.
type Entry struct {
	config.Reservation
	Name, Note string
	Labels     []reservation.Label
}

// Load replaces the fields of e by those of a record.
func (e *Entry) Load(from *reservation.Record) {
	e.Reservation.Load(from)
	e.Name, e.Note, e.Labels = from.Name, from.Note, from.Labels
}

// Store is the inverse of Load. WhyNoRecord must have accepted e.
func (e *Entry) Store(to *reservation.Record) {
	e.Reservation.Store(to)
	to.Name, to.Note, to.Labels = e.Name, e.Note, e.Labels
}

// Field is a field of a reservation. The console receives it as JSON.
type Field struct {
	Name       string `json:"name"`      // in the API, in field masks and in Terraform
	Heading    string `json:"heading"`   // in spreadsheets
	Help       string `json:"-"`         // one sentence, without its period
	Kind       Kind   `json:"kind"`      // the type of the value
	Client     bool   `json:"-"`         // the field identifies the client
	FileOnly   bool   `json:"file_only"` // a record cannot have the field
	Single     bool   `json:"-"`         // a record can have only one value
	RecordOnly bool   `json:"-"`         // the configuration file has no key for the field

	message, entry []int // the indexes of the field in adminv1.Reservation and in Entry
}

// Kind is the type of a field.
type Kind string

// The kinds, with their Go types in the API's message.
const (
	Text     Kind = "text"     // string
	Address  Kind = "address"  // string: an address or a prefix
	Switch   Kind = "switch"   // bool
	Names    Kind = "names"    // []string
	Hardware Kind = "hardware" // []string: Ethernet addresses
	Octets   Kind = "octets"   // []string: hex digits
	Labels   Kind = "labels"   // map[string]string
)

// DUIDMark precedes a DUID in the field client_id.
const DUIDMark = "duid:"

// fields has a Field for each key of a reservation in the configuration, and for the descriptions that only
// records have. It is read-only.
var fields = func() (out []Field) {
	special := map[string]Field{
		"hardware": {Kind: Hardware}, "rarp": {FileOnly: true},
		"prefix":     {FileOnly: true, Heading: "delegated_prefix"},
		"class":      {FileOnly: true, Heading: "client_class"},
		"circuit-id": {Single: true}, "remote-id": {Single: true}, "relay-id": {Single: true},
	}
	for _, key := range config.Keys().Reservation {
		// The API lists DUIDs in client_id, only Kea's API has a user context, and the cluster sets keep.
		if key.Inherited != nil || key.Name == "duid" || key.Name == "user-context" || key.Name == "keep" {
			continue
		}
		f := special[key.Name]
		f.Name = strings.ReplaceAll(key.Name, "-", "_")
		f.Help, _, _ = strings.Cut(strings.TrimSuffix(key.Text, "."), ". ")
		f.Client = slices.Contains(config.Identifiers(), config.Identifier(key.Name))
		out = append(out, f.linked())
	}
	return ordered(append(out,
		Field{Name: "name", Help: "Descriptive name of the device", RecordOnly: true}.linked(),
		Field{Name: "note", Help: "Free-text note", RecordOnly: true}.linked(),
		Field{Name: "labels", Help: "Label, as in rack=b12", RecordOnly: true}.linked(),
	), []string{"address", "prefix"}, nil)
}()

// linked finds f in the message and in Entry, where circuit_id is CircuitId and CircuitID. It panics at
// the start of the program if one of them lacks the field.
func (f Field) linked() Field {
	same := func(name string) bool { return strings.EqualFold(name, strings.ReplaceAll(f.Name, "_", "")) }
	m, inMessage := reflect.TypeFor[adminv1.Reservation]().FieldByNameFunc(same)
	r, inEntry := reflect.TypeFor[Entry]().FieldByNameFunc(same)
	if !inMessage || !inEntry {
		panic("the field " + f.Name + " must be both in reservation.Shared and in reservation.proto")
	}
	kinds := map[string]Kind{
		"string": Text, "bool": Switch, "[]string": Names, "[][]uint8": Octets, "[]reservation.Label": Labels,
	}
	f.Kind, f.Heading = cmp.Or(f.Kind, kinds[r.Type.String()], Address), cmp.Or(f.Heading, f.Name)
	f.message, f.entry = m.Index, r.Index
	return f
}

// Fields returns the fields that callers can change. The caller must not modify the list.
func Fields() []Field { return fields }

// Columns returns Fields and the subnet, in the order of a spreadsheet.
func Columns() []Field {
	m, _ := reflect.TypeFor[adminv1.Reservation]().FieldByName("Subnet")
	subnet := Field{Name: "subnet", Heading: "subnet", Kind: Address, message: m.Index}
	return ordered(append(slices.Clone(fields), subnet),
		[]string{"address", "prefix", "hostname"}, []string{"rarp", "subnet", "name", "note", "labels"})
}

// ordered sorts list so that it begins with the fields named in first, and ends with those named in last.
func ordered(list []Field, first, last []string) []Field {
	rank := func(f Field) int {
		if i := slices.Index(first, f.Name); i >= 0 {
			return i - len(first)
		}
		return 1 + slices.Index(last, f.Name)
	}
	slices.SortStableFunc(list, func(a, b Field) int { return rank(a) - rank(b) })
	return list
}

// ByMessage compares two fields by their order in the API's message.
func ByMessage(a, b Field) int { return slices.Compare(a.message, b.message) }

// Named returns the field with that name, or the zero Field if Fields has none.
func Named(name string) Field {
	if i := slices.IndexFunc(fields, func(f Field) bool { return f.Name == name }); i >= 0 {
		return fields[i]
	}
	return Field{}
}

// In returns a pointer to the field in m. Kind gives its type.
func (f *Field) In(m *adminv1.Reservation) any { return f.in(m).Addr().Interface() }

func (f *Field) in(m *adminv1.Reservation) reflect.Value {
	return reflect.ValueOf(m).Elem().FieldByIndex(f.message)
}

// InEntry returns a pointer to the field in e. f must be one of Fields.
func (f *Field) InEntry(e *Entry) any {
	return reflect.ValueOf(e).Elem().FieldByIndex(f.entry).Addr().Interface()
}

// Values returns the values of the field in m, which may be nil. A switch that is on has the value yes, and
// labels have the form rack=b12. The caller must not modify the list.
func (f *Field) Values(m *adminv1.Reservation) (out []string) {
	if m == nil {
		return nil
	}
	switch v := f.In(m).(type) {
	case *string:
		if *v != "" {
			return []string{*v}
		}
	case *bool:
		if *v {
			return []string{"yes"}
		}
	case *[]string:
		return *v
	case *map[string]string:
		for _, key := range slices.Sorted(maps.Keys(*v)) {
			out = append(out, key+"="+(*v)[key])
		}
	}
	return out
}

// Set is the inverse of Values, for all fields but the labels. Without values, it unsets the field.
func (f *Field) Set(m *adminv1.Reservation, values ...string) {
	switch v := f.In(m).(type) {
	case *string:
		*v = strings.Join(values, "")
	case *bool:
		*v = len(values) > 0
	case *[]string:
		*v = values
	}
}

// Package reservation holds the reservations that are stored outside the configuration. These are records of
// the replicated state and are changed individually, so thousands can be added and removed without rewriting
// the configuration.
//
//	record.go    the fields of a record; their stored order; validation
//	identity.go  the clients that a record is for
//	book.go      all records, indexed by address and by client
//	diff.go      the differences between two books
//	encode.go    the encoding of a record, for the log, snapshots and digests
//
// This package is pure.
package reservation

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode/utf8"

	"port67/storage/lease"
)

// Shared is embedded in both Record and config.Reservation. A further field of reservations goes here, so
// that it is declared once. The fields that both types have themselves cannot move here, because their order
// in the stored JSON would change (design/configuration.md#fields-of-a-reservation).
type Shared struct{}

// Record reserves an address or a name for a device, or for any device at a place. It is the stored form of
// a config.Reservation, which explains the fields.
type Record struct {
	// Number is assigned by the log, and is never reused.
	Number uint64
	Subnet netip.Prefix // as it was when the record was written; see config.Compiled.SubnetsFor

	Address                  netip.Addr
	Hardware, ClientID, DUID [][]byte
	Place                    RelayIdentity
	OneDevice                bool
	Hostname                 string
	Shared

	Name   string // Name, Note and Labels are only for people
	Note   string
	Labels []Label // sorted by key

	Created, Changed Stamp
	// Revision is the revision of the book at the last change of this record. A change states the revision
	// that its author has seen.
	Revision uint64
	// Source names the reservation source that wrote the record, and is empty for a manual record (level 5).
	Source string
	// Options are the DHCP options in the IP version of Subnet (level 6). Each consists of its code in two
	// octets, the length and the name of its space of sub-options, and its data.
	Options [][]byte
	// Extras are the boot fields, the options to send always or never, and the user context (level 7). Package
	// config defines their order and their form. The list is empty if none of them is set.
	Extras [][]byte
}

// stored returns the fields of r in the order of their encoding. A further field goes to the end, after the
// first storedAlways fields.
func (r *Record) stored() [storedAlways + 3]any {
	return [...]any{
		&r.Number, &r.Revision, &r.Subnet, &r.Address, &r.Hardware, &r.ClientID, &r.DUID, &r.OneDevice,
		&r.Place.Circuit, &r.Place.Remote, &r.Place.Relay, &r.Hostname, &r.Name, &r.Note,
		&r.Created.By, &r.Changed.By, &r.Created.At, &r.Changed.At, &r.Labels, &r.Source, &r.Options, &r.Extras,
	}
}

// SameContent reports whether r and o differ at most in their numbers, stamps, revisions and sources, and in
// their options and extras, which no table has.
func (r *Record) SameContent(o *Record) bool {
	with := *o
	with.Number, with.Revision, with.Source = r.Number, r.Revision, r.Source
	with.Created, with.Changed, with.Options, with.Extras = r.Created, r.Changed, r.Options, r.Extras
	var a, b [256]byte
	return string(r.Append(a[:0])) == string(with.Append(b[:0]))
}

// Label is a key and a value that an operator has chosen, such as rack=b12.
type Label struct{ Key, Value string }

// Stamp is the author and the cluster time of a change.
type Stamp struct {
	At lease.Instant
	By string
}

// The size limits. Imported texts are shorter: Microsoft's descriptions have at most 255 characters.
const (
	nameMax   = 255
	noteMax   = 4096
	labelsMax = 64
	valuesMax = 16  // identifiers per kind
	valueMax  = 255 // octets per identifier (RFC 3046 §2.0, RFC 2132 §2)
)

// Field names the invalid part of a record, as the API, forms and tables call it. The empty Field means the
// whole record.
type Field string

// The fields that can cause a reservation to be refused.
const (
	FieldSubnet    Field = "subnet"
	FieldAddress   Field = "address"
	FieldClient    Field = "client" // the client's identifier, see KnownBy
	FieldHardware  Field = "hardware"
	FieldClientID  Field = "client_id" // includes DUIDs
	FieldCircuitID Field = "circuit_id"
	FieldRemoteID  Field = "remote_id"
	FieldRelayID   Field = "relay_id"
	FieldOneDevice Field = "one_device"
	FieldHostname  Field = "hostname"
	FieldName      Field = "name"
	FieldNote      Field = "note"
	FieldLabels    Field = "labels"
)

// Wrong validates r on its own. It returns the problem with its remedy, and the field concerned. why is empty
// if r is valid.
func (r *Record) Wrong() (why string, field Field) {
	device, place := len(r.Hardware)+len(r.ClientID)+len(r.DUID) > 0, r.Place != RelayIdentity{}
	switch {
	case !r.Subnet.IsValid() || r.Subnet != r.Subnet.Masked():
		return "the subnet is missing: specify the prefix of a configured subnet", FieldSubnet
	case r.Address.IsValid() && !r.Subnet.Contains(r.Address):
		return fmt.Sprintf("%v is outside %v", r.Address, r.Subnet), FieldAddress
	case !device && !place:
		return "no identifier: specify hardware, client-id or duid, or circuit-id, " +
			"remote-id or relay-id", FieldClient
	case device && place:
		return "a reservation is either for a device (hardware, client-id, duid) or for a place (circuit-id, " +
			"remote-id, relay-id): create two reservations", FieldClient
	case !r.Address.IsValid() && r.Hostname == "":
		return "the reservation has neither an address nor a hostname: specify at least one", FieldAddress
	case r.OneDevice && (device || !r.Address.IsValid()):
		return "one-device passes the address of a place from one device to the next: specify a place " +
				"and an address",
			FieldOneDevice
	}
	if slices.ContainsFunc(r.Options, func(o []byte) bool { return len(o) < 3 || len(o) < 3+int(o[2]) }) {
		return "an option is cut off", ""
	}
	if why, field = r.wrongValues(); why == "" {
		why, field = r.wrongWords()
	}
	return why, field
}

func (r *Record) wrongValues() (string, Field) {
	for _, of := range []struct {
		kind     string
		field    Field
		values   [][]byte
		min, max int
	}{
		{"hardware", FieldHardware, r.Hardware, 6, 6}, {"client-id", FieldClientID, r.ClientID, 2, valueMax},
		{"duid", FieldClientID, r.DUID, 3, 130},
	} {
		if len(of.values) > valuesMax {
			return fmt.Sprintf("%d values of %s: at most %d are allowed", len(of.values), of.kind, valuesMax), of.field
		}
		for i, v := range of.values {
			if (len(v) < of.min || len(v) > of.max) && (of.field != FieldHardware || !IsGUID(v)) {
				return fmt.Sprintf("%s has %d octets: it must have %d to %d", of.kind, len(v), of.min, of.max), of.field
			}
			if slices.ContainsFunc(of.values[:i], func(o []byte) bool { return string(o) == string(v) }) {
				return of.kind + " is listed twice: keep one", of.field
			}
		}
	}
	p := r.Place
	for _, v := range []struct {
		field Field
		value string
	}{{FieldCircuitID, p.Circuit}, {FieldRemoteID, p.Remote}, {FieldRelayID, p.Relay}} {
		if len(v.value) > valueMax {
			return fmt.Sprintf("a relay agent value can have at most %d octets", valueMax), v.field
		}
	}
	return "", ""
}

func (r *Record) wrongWords() (string, Field) {
	for _, text := range []struct {
		field Field
		words string
		max   int
	}{{FieldName, r.Name, nameMax}, {FieldNote, r.Note, noteMax}} {
		if n := len(text.words); n > text.max {
			return fmt.Sprintf("%s has %d bytes: at most %d are allowed", text.field, n, text.max), text.field
		}
		if !isText(text.words) {
			return whyNoText, text.field
		}
	}
	if n := len(r.Labels); n > labelsMax {
		return fmt.Sprintf("%d labels: at most %d are allowed", n, labelsMax), FieldLabels
	}
	for i, l := range r.Labels {
		switch {
		case l.Key == "":
			return fmt.Sprintf("labels: %q has no key: use the form rack=b12", "="+l.Value), FieldLabels
		case i > 0 && r.Labels[i-1].Key >= l.Key:
			return fmt.Sprintf("labels: %q is listed twice: keep one", l.Key), FieldLabels
		}
		if !isText(l.Key) || !isText(l.Value) {
			return whyNoText, FieldLabels
		}
	}
	return "", ""
}

const whyNoText = "the text is not valid UTF-8, or contains a NUL character"

func isText(text string) bool { return utf8.ValidString(text) && !strings.ContainsRune(text, 0) }

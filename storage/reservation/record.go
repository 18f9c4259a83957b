// Package reservation is the reservations that stand beside the configuration: records of the replicated
// state, each changed by itself, so that thousands come and go without a word of policy being written anew.
//
//	record.go  what is known of one
//	book.go    all of them, found by address and by who they are for
//	encode.go  a record as octets, in snapshots and under digests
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

// Record promises an address or a name to a device, or to whoever is at a place.
type Record struct {
	// Number is given by the log, once and to one record.
	Number uint64
	Subnet netip.Prefix // on whose link it counts
	// Address is zero if only the name is reserved.
	Address netip.Addr

	// A device is known by any of these. They are as in config.Reservation.
	Hardware [][]byte
	ClientID [][]byte
	DUID     [][]byte
	Place    Place // or it is for who is there

	OneDevice bool   // as in config.Reservation
	Hostname  string // what the client is told

	Name   string // this and the next two are for people
	Note   string
	Labels []Label // by key

	Created, Changed Stamp
	// Revision is that of all records when this one was changed last: who changes it says which one was seen.
	Revision uint64
}

// Place is what a relay agent says of where a client is; empty values do not matter.
type Place struct{ Circuit, Remote, Relay string }

// Label is a word of an operator's own for something, as in rack=b12.
type Label struct{ Key, Value string }

// Stamp is who did something, and when by cluster time.
type Stamp struct {
	At lease.Instant
	By string
}

// The longest texts. What people bring is shorter: Microsoft's descriptions have 255 characters at most.
const (
	nameMax   = 255
	noteMax   = 4096
	labelsMax = 64
	valuesMax = 16  // identifiers of a kind
	valueMax  = 255 // octets of one (RFC 3046 §2.0, RFC 2132 §2)
)

// Field is a part of a record that something is wrong with, by its name in the API, in forms and in tables.
// Empty stands for the whole.
type Field string

// The fields that reservations are refused for.
const (
	FieldSubnet    Field = "subnet"
	FieldAddress   Field = "address"
	FieldClient    Field = "client" // whatever the client is known by: see KnownBy
	FieldHardware  Field = "hardware"
	FieldClientID  Field = "client_id" // has DUIDs, too
	FieldCircuitID Field = "circuit_id"
	FieldRemoteID  Field = "remote_id"
	FieldRelayID   Field = "relay_id"
	FieldOneDevice Field = "one_device"
	FieldHostname  Field = "hostname"
	FieldName      Field = "name"
	FieldNote      Field = "note"
	FieldLabels    Field = "labels"
)

// KnownBy returns the first field that says for whom r is. If none does, it is the one to fill in: most
// clients are known by their hardware address.
func (r *Record) KnownBy() Field {
	switch {
	case len(r.Hardware) > 0:
		return FieldHardware
	case len(r.ClientID)+len(r.DUID) > 0:
		return FieldClientID
	case r.Place.Circuit != "":
		return FieldCircuitID
	case r.Place.Remote != "":
		return FieldRemoteID
	case r.Place.Relay != "":
		return FieldRelayID
	}
	return FieldHardware
}

// Wrong says what is wrong with r by itself, with the remedy, and with which field of it. why is empty if
// nothing is.
func (r *Record) Wrong() (why string, field Field) {
	device := len(r.Hardware)+len(r.ClientID)+len(r.DUID) > 0
	switch {
	case !r.Subnet.IsValid() || r.Subnet != r.Subnet.Masked():
		return "the subnet is missing: specify the prefix of a configured subnet", FieldSubnet
	case r.Address.IsValid() && !r.Subnet.Contains(r.Address):
		return fmt.Sprintf("%v is outside %v", r.Address, r.Subnet), FieldAddress
	case !device && r.Place == Place{}:
		return "the identifier is missing: specify hardware, client-id or duid, or circuit-id, " +
			"remote-id or relay-id", FieldClient
	case device && r.Place != Place{}:
		return "a reservation is either for a device (hardware, client-id, duid) or for a place (circuit-id, " +
			"remote-id, relay-id): create two reservations", FieldClient
	case !r.Address.IsValid() && r.Hostname == "":
		return "the reservation has neither an address nor a hostname: specify at least one", FieldAddress
	case r.OneDevice && (device || !r.Address.IsValid()):
		return "one-device passes the address of a place from one device to the next: specify a place " +
				"and an address",
			FieldOneDevice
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
			if len(v) < of.min || len(v) > of.max {
				return fmt.Sprintf("%s has %d octets: it must have %d to %d", of.kind, len(v), of.min, of.max), of.field
			}
			if slices.ContainsFunc(of.values[:i], func(o []byte) bool { return string(o) == string(v) }) {
				return of.kind + " is listed twice: keep one", of.field
			}
		}
	}
	for _, v := range []struct {
		field Field
		value string
	}{{FieldCircuitID, r.Place.Circuit}, {FieldRemoteID, r.Place.Remote}, {FieldRelayID, r.Place.Relay}} {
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

func isText(words string) bool { return utf8.ValidString(words) && !strings.ContainsRune(words, 0) }

// Identities returns by what the clients of r are known: each alone leads to r.
func (r *Record) Identities() (out []string) {
	if r.Place != (Place{}) {
		return []string{r.Place.Identity()}
	}
	for _, b := range r.Hardware {
		out = append(out, HardwareIdentity(b))
	}
	for _, b := range r.ClientID {
		out = append(out, ClientIDIdentity(b))
	}
	for _, b := range r.DUID {
		out = append(out, DUIDIdentity(b))
	}
	return out
}

// The identities of clients, as Book finds records by them.

// HardwareIdentity returns that of an Ethernet address.
func HardwareIdentity[T ~string | ~[]byte](b T) string { return "h" + string(b) }

// ClientIDIdentity returns that of a client identifier.
func ClientIDIdentity[T ~string | ~[]byte](b T) string { return "c" + string(b) }

// DUIDIdentity returns that of a DUID.
func DUIDIdentity[T ~string | ~[]byte](b T) string { return "u" + string(b) }

// Identity returns that of a place.
func (p Place) Identity() string {
	var room [64]byte
	b := append(room[:0], '@')
	for _, v := range [...]string{p.Circuit, p.Remote, p.Relay} {
		b = append(append(b, byte(len(v))), v...)
	}
	return string(b)
}

// Kinds says which values name the place, a bit for each.
func (p Place) Kinds() (kinds uint8) {
	for i, v := range [...]string{p.Circuit, p.Remote, p.Relay} {
		if v != "" {
			kinds |= 1 << i
		}
	}
	return kinds
}

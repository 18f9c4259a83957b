// Package reservation defines the fields of a reservation, and holds the reservations that are stored outside
// the configuration. These are records of the replicated state and are changed individually, so thousands can
// be added and removed without rewriting the configuration.
//
//	record.go    the fields of a reservation and of a record; their stored order; validation
//	identity.go  the clients that a reservation is for
//	book.go      all records, indexed by address and by client
//	diff.go      the differences between two books
//	encode.go    the encoding of a record, for the log, snapshots and digests
//
// This package is pure.
package reservation

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode/utf8"

	"port67/storage/lease"
)

// Spec holds the fields that reservations in the configuration and records share. Each field has an entry in
// config.Keys. A reservation matches clients in one of three ways (design/clients.md#reservations):
//
//	a device   Hardware, ClientID and DUID: a client matches if it sends any of them, and all of them are
//	           one client
//	a place    CircuitID, RemoteID and RelayID: option 82 must match each field that is set; if a field has
//	           several values, one of them must match
//	a class    Class: the clients of any of these classes, or of these values of templates
//
// Each device at a place or in a class is a separate client. It gets the address once no earlier device can
// use the address any more.
type Spec struct {
	Hardware  [][]byte   `json:"hardware,omitempty"`   // htype 1
	ClientID  [][]byte   `json:"client_id,omitempty"`  // option 61, type octet included
	DUID      [][]byte   `json:"duid,omitempty"`       // in a ClientID, after any IAID (RFC 4361 §6.1)
	CircuitID [][]byte   `json:"circuit_id,omitempty"` // RFC 3046 §3.1
	RemoteID  [][]byte   `json:"remote_id,omitempty"`  // RFC 3046 §3.2
	RelayID   [][]byte   `json:"relay_id,omitempty"`   // RFC 6925 §4
	Class     []string   `json:"class,omitempty"`
	Address   netip.Addr `json:"address,omitzero"`
	// Prefix is delegated to the client, if it is a router (RFC 9915 §6.3).
	Prefix   netip.Prefix `json:"prefix,omitzero"`
	Hostname string       `json:"hostname,omitempty"`
	// Hostnames replaces Hostname for a device with several names, such as a laptop that uses a different
	// name when it is docked. The list has one name for each entry of Hardware, followed by one for each
	// entry of ClientID.
	Hostnames []string `json:"hostnames,omitempty"`
	// RARP enables answers to RARP requests for Hardware (RFC 903).
	RARP bool `json:"rarp,omitempty"`
	// OneDevice is true if only one device is ever connected at the place, so that a new device gets the
	// address of its predecessor at once.
	OneDevice bool `json:"one_device,omitempty"`
}

// Record reserves an address or a name for a device, or for any device at a place.
type Record struct {
	// Number is assigned by the log, and is never reused.
	Number uint64
	Subnet netip.Prefix // the record applies on this subnet's link
	// Spec has no Class, Prefix, Hostnames or RARP here, and at most one value for each part of a place.
	Spec

	Name   string // Name, Note and Labels are only for people
	Note   string
	Labels []Label // sorted by key

	Created, Changed Stamp
	// Revision is the revision of the book at the last change of this record. A change states the revision
	// that its author has seen.
	Revision uint64
}

// stored returns the fields of r in the order of their encoding. A further field goes to the end, after the
// first storedAlways fields.
func (r *Record) stored() [storedAlways]any {
	return [...]any{
		&r.Number, &r.Revision, &r.Subnet, &r.Address, &r.Hardware, &r.ClientID, &r.DUID, &r.OneDevice,
		(*single)(&r.CircuitID), (*single)(&r.RemoteID), (*single)(&r.RelayID), &r.Hostname, &r.Name, &r.Note,
		&r.Created.By, &r.Changed.By, &r.Created.At, &r.Changed.At, &r.Labels,
	}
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
	device := len(r.Hardware)+len(r.ClientID)+len(r.DUID) > 0
	places := max(len(r.CircuitID), len(r.RemoteID), len(r.RelayID))
	switch {
	case !r.Subnet.IsValid() || r.Subnet != r.Subnet.Masked():
		return "the subnet is missing: specify the prefix of a configured subnet", FieldSubnet
	case r.Address.IsValid() && !r.Subnet.Contains(r.Address):
		return fmt.Sprintf("%v is outside %v", r.Address, r.Subnet), FieldAddress
	case len(r.Class)+len(r.Hostnames) > 0 || r.Prefix.IsValid() || r.RARP || places > 1:
		return "a class, a prefix, rarp, several host names and several places are supported only in the " +
			"configuration file: add the reservation there", ""
	case !device && places == 0:
		return "no identifier: specify hardware, client-id or duid, or circuit-id, " +
			"remote-id or relay-id", FieldClient
	case device && places > 0:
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
	p := r.place()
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

func isText(words string) bool { return utf8.ValidString(words) && !strings.ContainsRune(words, 0) }

// SameClient reports whether s and o are for the same device, or for the same place.
func (s *Spec) SameClient(o *Spec) bool {
	return slices.Equal(s.Keys(), o.Keys()) && slices.EqualFunc(s.DUID, o.DUID, bytes.Equal) &&
		slices.Equal(s.RelayIdentities(), o.RelayIdentities()) && s.OneDevice == o.OneDevice
}

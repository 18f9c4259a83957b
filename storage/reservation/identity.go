package reservation

import (
	"port67/storage/lease"
)

// HardwareType is the hardware type of the addresses in reservations: Ethernet (RFC 1700, ARP parameters).
const HardwareType = 1

// Keys returns the Keys of the device that s is for, hardware addresses first. All of them are one client.
func (s *Spec) Keys() []lease.Key {
	var keys []lease.Key
	for _, hw := range s.Hardware {
		keys = append(keys, lease.HardwareKey(HardwareType, hw))
	}
	for _, id := range s.ClientID {
		keys = append(keys, lease.ClientIDKey(id))
	}
	return keys
}

// DeviceKeys returns the Keys of s, followed by the keys of its DUIDs.
func (s *Spec) DeviceKeys() []lease.Key {
	keys := s.Keys()
	for _, duid := range s.DUID {
		keys = append(keys, lease.DUIDKey(duid))
	}
	return keys
}

// KnownBy returns the first field that identifies the client of s. If there is none, it returns FieldHardware
// as the field to fill in, because most clients are identified by their hardware address.
func (s *Spec) KnownBy() Field {
	switch {
	case len(s.Hardware) > 0:
		return FieldHardware
	case len(s.ClientID)+len(s.DUID) > 0:
		return FieldClientID
	case len(s.CircuitID) > 0:
		return FieldCircuitID
	case len(s.RemoteID) > 0:
		return FieldRemoteID
	case len(s.RelayID) > 0:
		return FieldRelayID
	}
	return FieldHardware
}

// RelayIdentity holds the option 82 values that identify where a client is connected. An empty value is
// absent or not used for matching.
type RelayIdentity struct{ Circuit, Remote, Relay string }

// Place is another name of RelayIdentity.
//
// Deprecated: Use RelayIdentity.
type Place = RelayIdentity

// RelayIdentities returns the places that s is for: every combination of its circuit-ids, remote-ids and
// relay-ids.
func (s *Spec) RelayIdentities() (out []RelayIdentity) {
	if len(s.CircuitID)+len(s.RemoteID)+len(s.RelayID) == 0 {
		return nil
	}
	for _, circuit := range orEmpty(s.CircuitID) {
		for _, remote := range orEmpty(s.RemoteID) {
			for _, relay := range orEmpty(s.RelayID) {
				out = append(out, RelayIdentity{string(circuit), string(remote), string(relay)})
			}
		}
	}
	return out
}

// place returns the only place of a record, or the zero value if the record is for a device.
func (r *Record) place() RelayIdentity {
	return RelayIdentity{
		string(orEmpty(r.CircuitID)[0]), string(orEmpty(r.RemoteID)[0]), string(orEmpty(r.RelayID)[0]),
	}
}

// orEmpty returns values, or one empty value if there are none.
func orEmpty(values [][]byte) [][]byte {
	if len(values) == 0 {
		return [][]byte{nil}
	}
	return values
}

// Identities returns the identities of r's clients. Each identity alone is enough to find r.
func (r *Record) Identities() (out []string) {
	if p := r.place(); p != (RelayIdentity{}) {
		return []string{p.Identity()}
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

// An identity is the key by which Book finds the records of a client.

// HardwareIdentity returns the identity for an Ethernet address.
func HardwareIdentity[T ~string | ~[]byte](b T) string { return "h" + string(b) }

// ClientIDIdentity returns the identity for a client identifier.
func ClientIDIdentity[T ~string | ~[]byte](b T) string { return "c" + string(b) }

// DUIDIdentity returns the identity for a DUID.
func DUIDIdentity[T ~string | ~[]byte](b T) string { return "u" + string(b) }

// Identity returns the identity for a place.
func (p RelayIdentity) Identity() string {
	var room [64]byte
	b := append(room[:0], '@')
	for _, v := range [...]string{p.Circuit, p.Remote, p.Relay} {
		b = append(append(b, byte(len(v))), v...)
	}
	return string(b)
}

// Kinds returns a bit mask of the values that are set in p.
func (p RelayIdentity) Kinds() (kinds uint8) {
	for i, v := range [...]string{p.Circuit, p.Remote, p.Relay} {
		if v != "" {
			kinds |= 1 << i
		}
	}
	return kinds
}

package reservation

import (
	"slices"

	"port67/storage/lease"
)

// KnownBy returns the first field that identifies the client of r. If there is none, it returns FieldHardware
// as the field to fill in, because most clients are identified by their hardware address.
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

// RelayIdentity holds the option 82 values that identify where a client is connected. An empty value is
// absent or not used for matching.
type RelayIdentity struct{ Circuit, Remote, Relay string }

// Identities returns the identities of r's clients. Each identity alone is enough to find r.
func (r *Record) Identities() (out []string) {
	if r.Place != (RelayIdentity{}) {
		return []string{r.Place.Identity()}
	}
	for _, b := range r.Hardware {
		out = append(out, CardIdentity(b))
	}
	for _, b := range r.ClientID {
		if id := ClientIDIdentity(b); !slices.Contains(out[:len(r.Hardware)], id) { // It may repeat a GUID.
			out = append(out, id)
		}
	}
	for _, b := range r.DUID {
		out = append(out, DUIDIdentity(b))
	}
	return out
}

// An identity is the key by which Book finds the records of a client.

// HardwareIdentity returns the identity for an Ethernet address.
func HardwareIdentity[T ~string | ~[]byte](b T) string { return "h" + string(b) }

// IsGUID reports whether a hardware address of a reservation is the GUID of an InfiniBand port.
func IsGUID(hardware []byte) bool { return len(hardware) == lease.GUIDLen }

// CardIdentity returns the identity for a hardware address of a reservation.
func CardIdentity(hardware []byte) string {
	if IsGUID(hardware) {
		return ClientIDIdentity(lease.GUIDKey(string(hardware)).Identifier())
	}
	return HardwareIdentity(hardware)
}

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

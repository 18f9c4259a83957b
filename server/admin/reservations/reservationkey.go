package reservations

import (
	"bytes"
	"net/netip"
	"slices"
	"strings"

	"port67/server/admin/api"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/lease"
)

// Match returns a predicate for the reservations that key identifies. key is an address, a
// hardware address, a GUID, id: followed by a client identifier as in the configuration file, or KIND:VALUE
// for another kind of identifier.
func Match(key string) (func(*config.Reservation) bool, error) {
	key = configfile.TrimValue(key)
	if a, ok := config.ParseAddress(key); ok {
		return func(r *config.Reservation) bool { return r.Address == a }, nil
	}
	if p, err := netip.ParsePrefix(key); err == nil {
		return func(r *config.Reservation) bool { return r.Prefix == p }, nil
	}
	if hw, ok := api.ParseHardware(key); ok {
		return func(r *config.Reservation) bool { return hasCard(r, hw) }, nil
	}
	kind, text, _ := strings.Cut(key, ":")
	parse, of := config.ParseRelayValue, (func(*config.Reservation) [][]byte)(nil)
	switch kind {
	case "id", string(config.ByClientID):
		parse, of = config.ParseClientID, func(r *config.Reservation) [][]byte { return r.ClientID }
	case "duid":
		parse, of = config.ParseDUID, func(r *config.Reservation) [][]byte { return r.DUID }
	case string(config.ByCircuitID):
		of = func(r *config.Reservation) [][]byte { return r.CircuitID }
	case string(config.ByRemoteID):
		of = func(r *config.Reservation) [][]byte { return r.RemoteID }
	case string(config.ByRelayID):
		of = func(r *config.Reservation) [][]byte { return r.RelayID }
	case string(config.ByClass):
		return func(r *config.Reservation) bool { return slices.Contains(r.Class, text) }, nil
	}
	if of != nil {
		if value, err := parse(text); err == nil {
			return func(r *config.Reservation) bool { return hasValue(of(r), value) }, nil
		}
	}
	return nil, api.ErrField("key", "%q is not an address (10.67.0.100), hardware address (02:67:00:00:00:01), "+
		"client ID (id:01026700000001), DUID (duid:00030001026700000001), delegated prefix, or a value after "+
		"circuit-id:, remote-id:, relay-id: or class:", key)
}

// hasCard reports whether r lists a hardware address, or an identifier that is built from this GUID.
func hasCard(r *config.Reservation, card []byte) bool {
	inClientID := func(id []byte) bool { return lease.IsCard(string(card), lease.ClientIDKey(id), "") }
	inDUID := func(duid []byte) bool { return lease.IsCard(string(card), lease.DUIDKey(duid), "") }
	return hasValue(r.Hardware, card) || slices.ContainsFunc(r.ClientID, inClientID) ||
		slices.ContainsFunc(r.DUID, inDUID)
}

func hasValue(list [][]byte, value []byte) bool {
	return slices.ContainsFunc(list, func(b []byte) bool { return bytes.Equal(b, value) })
}

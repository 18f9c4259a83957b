package dhcp

import (
	"crypto/sha256"
	"encoding/binary"
	"net/netip"

	"port67/storage/lease"
)

// Exchange identifies one message of one client. Retransmissions of the message have the same Exchange.
type Exchange struct {
	Client uint64 // hash of the cluster's ID and the client's key
	XID    uint32
	Kind   Kind
	Relay  netip.Addr // 0.0.0.0 if not relayed
}

// ExchangeOf returns the Exchange for the message of client k with that XID and relay agent. All nodes of a
// cluster compute the same value. An attacker must not find an identifier that collides with another
// client's, because that client's messages would then count as answered. Without the cluster's ID the hash
// cannot be computed, and with it there are 2^64 values to try.
func ExchangeOf(cluster string, k lease.Key, kind Kind, xid uint32, relay netip.Addr) Exchange {
	var scratch [320]byte
	b := append(scratch[:0], byte(len(cluster)))
	b = append(append(b, cluster...), k...)
	sum := sha256.Sum256(b)
	return Exchange{Client: binary.BigEndian.Uint64(sum[:]), XID: xid, Kind: kind, Relay: relay}
}

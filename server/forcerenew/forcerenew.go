// Package forcerenew is how a client is told to renew its lease at once (RFC 3203), and how it knows that the
// word comes from the server that bound it (RFC 6704).
//
// With the ACK the client gets a nonce; the DHCPFORCERENEW carries a digest made with it. Nothing is kept for
// that: a nonce follows from a secret that all nodes have, the client's address and its exchange, so that any
// node can make it again (design/dhcpv4.md#forcerenew).
//
// This package is pure.
package forcerenew

import (
	"crypto/hmac"
	"crypto/md5" // RFC 6704 §3.1.2 knows no other, and §5 says why it is enough.
	"crypto/sha256"
	"encoding/binary"
	"net/netip"
	"slices"

	"port67/storage/lease"
)

// Type is the value of option 53 of a DHCPFORCERENEW (RFC 3203 §4).
const Type = 9

// HMACMD5 is the algorithm that a client must name in option 145 (RFC 6704 §3.1.1).
const HMACMD5 = 1

// Purpose is what the secret of the nonces is for (storage.View.Secret).
const Purpose = "nonces of DHCPFORCERENEW"

// The option that carries nonce and digest (RFC 6704 §3.1.2).
const (
	optMessageType    = 53
	optServerID       = 54
	optAuthentication = 90
	optEnd            = 255

	protocolKey  = 3 // reconfigure key
	replayClock  = 0 // the counter rises
	typeNonce    = 1
	typeDigest   = 2
	digestLen    = md5.Size
	headerLen    = 236 // octets before the magic cookie (RFC 2131 §2)
	bootReply    = 2
	bootpLeast   = 300 // octets of the shortest message that every client takes (RFC 1542 §2.1)
	chaddrOffset = 28
)

// recently is by how many seconds the counter of a DHCPFORCERENEW lags behind that of an ACK. What the nodes
// take for the present differs by less: so the ACK that follows has the higher one, whoever sends it.
const recently = 10

// Secret is what all nodes know and no client.
type Secret [32]byte

// nonce returns the nonce of the exchange in which a client got address a, or renewed it.
func (s *Secret) nonce(a netip.Addr, xid uint32) []byte {
	h := hmac.New(sha256.New, s[:])
	h.Write(binary.BigEndian.AppendUint32(a.AsSlice(), xid))
	return h.Sum(nil)[:16]
}

// Nonce returns the value of option 90 for the ACK that ends the exchange; now is cluster time.
func (s *Secret) Nonce(a netip.Addr, xid uint32, now lease.Instant) []byte {
	return append(authentication(now, typeNonce), s.nonce(a, xid)...)
}

// authentication returns what stands in option 90 before nonce or digest.
func authentication(now lease.Instant, kind byte) []byte {
	b := append(make([]byte, 0, 28), protocolKey, HMACMD5, replayClock)
	return append(binary.BigEndian.AppendUint64(b, uint64(now)), kind)
}

// Message returns the DHCPFORCERENEW for the holder of l, from the server identifier server. It repeats the
// last exchange's XID: RFC 3203 leaves it open, and dhcpcd takes no other. now is cluster time.
func (s *Secret) Message(l *lease.Lease, server netip.Addr, now lease.Instant) []byte {
	b := make([]byte, headerLen, bootpLeast)
	b[0], b[1], b[2] = bootReply, l.HType, uint8(len(l.CHAddr))
	binary.BigEndian.PutUint32(b[4:], l.XID)
	copy(b[chaddrOffset:chaddrOffset+16], l.CHAddr)
	b = append(b, 99, 130, 83, 99, optMessageType, 1, Type, optServerID, 4)
	b = append(b, server.AsSlice()...)
	information := authentication(now-recently, typeDigest)
	b = append(b, optAuthentication, uint8(len(information)+digestLen))
	b = append(b, information...)
	digest := len(b)
	b = append(b, make([]byte, digestLen)...)
	b = append(b, optEnd)
	b = append(b, make([]byte, bootpLeast-len(b))...)

	h := hmac.New(md5.New, s.nonce(l.Addr, l.XID))
	h.Write(b)
	h.Sum(b[:digest])
	return b
}

// Takes says whether the value of option 145 names an algorithm that we have.
func Takes(algorithms []byte) bool { return slices.Contains(algorithms, HMACMD5) }

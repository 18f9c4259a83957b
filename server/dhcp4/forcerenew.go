package dhcp4

import (
	"crypto/hmac"
	"crypto/md5" // RFC 6704 §3.1.2 knows no other, and §5 says why it is enough.
	"crypto/sha256"
	"encoding/binary"
	"net/netip"
	"slices"

	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// This file builds the message that makes a client renew its lease at once (RFC 3203), and the
// authentication that proves that the message comes from the client's server (RFC 6704).
//
// The client gets a nonce in the ACK, and the DHCPFORCERENEW carries a digest keyed with that nonce. Nonces
// are not stored: each is derived from a secret shared by all nodes, the client's address and its transaction
// ID, so any node can compute it again (design/dhcpv4.md#forcerenew).

// ForceRenewType is the value of option 53 of a DHCPFORCERENEW (RFC 3203 §4).
const ForceRenewType = 9

// HMACMD5 is the algorithm that a client must name in option 145 (RFC 6704 §3.1.1).
const HMACMD5 = 1

// ForceRenewPurpose is the label under which the secret for the nonces is derived (storage.View.Secret).
const ForceRenewPurpose = "nonces of DHCPFORCERENEW"

// The format of the message, and of the option that carries the nonce or digest (RFC 6704 §3.1.2).
const (
	protocolKey  = 3 // reconfigure key
	replayClock  = 0 // replay detection by an increasing counter
	typeNonce    = 1
	typeDigest   = 2
	digestLen    = md5.Size
	headerLen    = 236 // octets before the magic cookie (RFC 2131 §2)
	bootReply    = 2
	bootpLeast   = 300 // minimum message length that every client accepts (RFC 1542 §2.1)
	chaddrOffset = 28
)

// recently is the number of seconds by which the counter of a DHCPFORCERENEW lags behind that of an ACK. The
// nodes' estimates of cluster time differ by less, so the following ACK has a higher counter, whichever node
// sends it.
const recently = 10

// ForceRenewSecret is the key that all nodes share and no client knows.
type ForceRenewSecret [32]byte

// nonce returns the nonce of the exchange in which a client got or renewed address a.
func (s *ForceRenewSecret) nonce(a netip.Addr, xid uint32) []byte {
	h := hmac.New(sha256.New, s[:])
	h.Write(binary.BigEndian.AppendUint32(a.AsSlice(), xid))
	return h.Sum(nil)[:16]
}

// Nonce returns the value of option 90 for the ACK that ends the exchange; now is cluster time.
func (s *ForceRenewSecret) Nonce(a netip.Addr, xid uint32, now lease.Instant) []byte {
	return append(authentication(now, typeNonce), s.nonce(a, xid)...)
}

// authentication returns the part of option 90 that precedes the nonce or digest.
func authentication(now lease.Instant, kind byte) []byte {
	b := append(make([]byte, 0, 28), protocolKey, HMACMD5, replayClock)
	return append(binary.BigEndian.AppendUint64(b, uint64(now)), kind)
}

// Message returns the DHCPFORCERENEW for the holder of l, with server as the server identifier. It repeats
// the XID of the last exchange: RFC 3203 does not specify the XID, and dhcpcd accepts no other. now is
// cluster time.
func (s *ForceRenewSecret) Message(l *lease.Lease, server netip.Addr, now lease.Instant) []byte {
	b := make([]byte, headerLen, bootpLeast)
	b[0], b[1], b[2] = bootReply, l.HType, uint8(len(l.CHAddr))
	binary.BigEndian.PutUint32(b[4:], l.XID)
	copy(b[chaddrOffset:chaddrOffset+16], l.CHAddr)
	b = append(b, 99, 130, 83, 99, opt4.MessageType, 1, ForceRenewType, opt4.ServerID, 4)
	b = append(b, server.AsSlice()...)
	information := authentication(now-recently, typeDigest)
	b = append(b, opt4.Authentication, uint8(len(information)+digestLen))
	b = append(b, information...)
	digest := len(b)
	b = append(b, make([]byte, digestLen)...)
	b = append(b, opt4.End)
	b = append(b, make([]byte, bootpLeast-len(b))...)

	h := hmac.New(md5.New, s.nonce(l.Addr, l.XID))
	h.Write(b)
	h.Sum(b[:digest])
	return b
}

// AcceptsForceRenew reports whether the value of option 145 names a supported algorithm.
func AcceptsForceRenew(algorithms []byte) bool { return slices.Contains(algorithms, HMACMD5) }

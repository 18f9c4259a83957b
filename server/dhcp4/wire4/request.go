package wire4

import (
	"port67/server/dhcp4"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// EncodeRequest returns a BOOTREQUEST with the options of q, and with the header fields that a client or a
// relay agent sets (RFC 2131 §2). Invalid addresses become 0.0.0.0. q.Type is ignored, because the type is an
// option. The End option is the last octet of the result.
func EncodeRequest(q *dhcp4.Query) []byte {
	b := appendHeader(make([]byte, 0, 2*(headerLen+cookieLen)), bootRequest, &dhcp4.Message{
		HType:  q.HType,
		HLen:   q.HLen,
		Hops:   q.Hops,
		XID:    q.XID,
		Secs:   q.Secs,
		Flags:  q.Flags,
		CIAddr: q.CIAddr,
		GIAddr: q.GIAddr,
		CHAddr: q.CHAddr,
	})
	b = append(b, magicCookie...)
	for _, o := range q.Options.All() {
		b = appendFullPieces(b, o.Code, o.Data)
	}
	return append(b, opt4.End)
}

// AddOption adds a last option to a result of EncodeRequest. It reuses the memory of request.
func AddOption(request []byte, code uint8, value []byte) []byte {
	return append(appendFullPieces(request[:len(request)-1], code, value), opt4.End)
}

// Pad extends a message to the 300 octets of a BOOTP message (RFC 1542 §2.1). It reuses the memory of b.
func Pad(b []byte) []byte { return append(b, make([]byte, max(0, payloadMin-len(b)))...) }

// Agent holds the identifiers that a relay agent adds to a message. Empty identifiers are omitted.
type Agent struct{ CircuitID, RemoteID, RelayID []byte }

// Info returns the value of the relay agent information (RFC 3046, RFC 6925). It may be empty.
func (a Agent) Info() (info []byte) {
	for _, sub := range []dhcp4.Option{
		{Code: lease.SubOptionCircuitID, Data: a.CircuitID},
		{Code: lease.SubOptionRemoteID, Data: a.RemoteID},
		{Code: lease.SubOptionRelayID, Data: a.RelayID},
	} {
		if len(sub.Data) > 0 {
			info = appendFullPieces(info, sub.Code, sub.Data)
		}
	}
	return info
}

// appendFullPieces is like appendOption, but cuts a long value without regard to its records (RFC 3396 §7).
func appendFullPieces(buf []byte, code uint8, value []byte) []byte {
	for ; len(value) > pieceMax; value = value[pieceMax:] {
		buf = appendOption(buf, code, value[:pieceMax])
	}
	return appendOption(buf, code, value)
}

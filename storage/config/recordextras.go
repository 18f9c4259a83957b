package config

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"port67/storage/reservation"
)

// The positions in reservation.Record.Extras. They are stored, so a further position goes to the end.
const (
	extraNextServer = iota
	extraServerName
	extraBootFile
	extraUserContext
	extraAlwaysSend
	extraNeverSend
	extraAlwaysSend6
	extraNeverSend6
	extrasLen
)

// loadExtras replaces the fields of r that a record has among its extras.
func (r *Reservation) loadExtras(from *reservation.Record) {
	var x [extrasLen][]byte
	copy(x[:], from.Extras)
	r.NextServer, _ = netip.AddrFromSlice(x[extraNextServer])
	r.ServerName, r.BootFile = string(x[extraServerName]), string(x[extraBootFile])
	r.UserContext = string(x[extraUserContext])
	r.AlwaysSend, r.NeverSend = loadCodes[uint8](x[extraAlwaysSend]), loadCodes[uint8](x[extraNeverSend])
	r.AlwaysSend6, r.NeverSend6 = loadCodes[uint16](x[extraAlwaysSend6]), loadCodes[uint16](x[extraNeverSend6])
}

// storedExtras is the inverse of loadExtras. It omits unset values at the end.
func (r *Reservation) storedExtras() [][]byte {
	x := [extrasLen][]byte{
		extraNextServer:  r.NextServer.AsSlice(),
		extraServerName:  []byte(r.ServerName),
		extraBootFile:    []byte(r.BootFile),
		extraUserContext: []byte(r.UserContext),
		extraAlwaysSend:  storedCodes(r.AlwaysSend),
		extraNeverSend:   storedCodes(r.NeverSend),
		extraAlwaysSend6: storedCodes(r.AlwaysSend6),
		extraNeverSend6:  storedCodes(r.NeverSend6),
	}
	for n := len(x); n > 0; n-- {
		if len(x[n-1]) > 0 {
			return slices.Clone(x[:n])
		}
	}
	return nil
}

// storedCodes returns option codes with two bytes each.
func storedCodes[C uint8 | uint16](codes []C) (out []byte) {
	for _, code := range codes {
		out = binary.BigEndian.AppendUint16(out, uint16(code))
	}
	return out
}

func loadCodes[C uint8 | uint16](b []byte) (out []C) {
	for ; len(b) >= 2; b = b[2:] {
		out = append(out, C(binary.BigEndian.Uint16(b)))
	}
	return out
}

package load

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"testing"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

// maybe returns a random address, or the zero address.
func maybe(dice *rand.Rand) netip.Addr {
	if dice.IntN(2) == 0 {
		return netip.Addr{}
	}
	return netip.AddrFrom4([4]byte{10, 70, byte(dice.Uint32()), byte(dice.Uint32())})
}

func octets(dice *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(dice.Uint32())
	}
	return b
}

// A modified copy of a message equals the library's encoding.
func TestQuick_WritesAsTheLibrary(t *testing.T) {
	dice, q := rand.New(rand.NewPCG(67, 1)), newFastCodec()
	for range 20_000 {
		r := request{
			kind: dhcpv4.MessageType(1 + dice.IntN(8)), xid: dice.Uint32(), secs: uint16(dice.Uint32()),
			hw: [6]byte(octets(dice, 6)), ciaddr: maybe(dice), requested: maybe(dice), server: maybe(dice),
			identifier: octets(dice, dice.IntN(4)*6), broadcast: dice.IntN(2) == 0,
		}
		giaddr, circuit := maybe(dice), string(octets(dice, dice.IntN(3)*5))
		if giaddr.IsValid() {
			giaddr = netip.AddrFrom4([4]byte{10, 70, 0, byte(dice.IntN(3))})
		}
		if got, want := q.encode(&r, giaddr, circuit), r.encode(giaddr, circuit); !bytes.Equal(got, want) {
			t.Fatalf("%+v via %v %q:\n got % x\nwant % x", r, giaddr, circuit, got, want)
		}
	}
	if len(q.written) < 100 {
		t.Errorf("%d forms: the test tries too few", len(q.written))
	}
}

// fastCodec parses answers like the library, including malformed answers, values with wrong lengths, duplicate
// options, and options in file and sname.
func TestQuick_ReadsAsTheLibrary(t *testing.T) {
	dice, q := rand.New(rand.NewPCG(67, 2)), newFastCodec()
	heard, plainly := 0, 0
	for range 100_000 {
		b := make([]byte, optionsAt, 400)
		copy(b, octets(dice, vendAt))
		b[0], b[1], b[2] = 2, 1, 6
		binary.BigEndian.PutUint32(b[vendAt:], magicCookie)
		codes := []byte{0, 1, 50, 51, 53, 54, 58, 59, 82}
		if dice.IntN(4) == 0 {
			codes = append(codes, 52, 53, 54, 56)
		}
		for range 3 + dice.IntN(4) {
			code := codes[dice.IntN(len(codes))]
			n := map[byte]int{53: 1, 52: 1}[code]
			if n == 0 {
				n = 4
			}
			if dice.IntN(20) == 0 {
				n = dice.IntN(6)
			}
			if b = append(b, code); code != 0 {
				b = append(append(b, byte(n)), octets(dice, n)...)
			}
		}
		if dice.IntN(8) > 0 {
			b = append(b, optEnd)
		}
		got, ok := q.decode(b)
		want, fine := decode(b)
		if ok != fine || ok && got.replyFields != want.replyFields {
			t.Fatalf("% x\n got %+v %v\nwant %+v %v", b[optionsAt:], got.replyFields, ok, want.replyFields, fine)
		}
		if ok {
			heard++
		}
		if ok && reflect.DeepEqual(got, reply{replyFields: want.replyFields}) {
			plainly++
		}
	}
	if heard < 20_000 || plainly < heard/4 {
		t.Errorf("%d answers could be read, %d without the library: the test tries too little", heard, plainly)
	}
}

// decode handles answers of other servers that clients accept, but that the library refuses or parses only in
// part.
func TestDecode_WhatClientsTake(t *testing.T) {
	s := fakeServer{id: netip.MustParseAddr("10.67.0.2"), lease: 600}
	whole := s.encode(request{xid: 1}, dhcpv4.MessageTypeAck, netip.MustParseAddr("10.70.1.1"))
	if r, ok := decode(whole[:len(whole)-1]); !ok || r.lease != 600 {
		t.Errorf("without End: %+v %v, want the lease time of 600", r.replyFields, ok)
	}
	over := bytes.Clone(whole[:optionsAt])
	copy(over[fileAt:], []byte{optLease, 4, 0, 0, 1, 0, optEnd})
	copy(over[snameAt:], []byte{58, 4, 0, 0, 0, 9, optEnd})
	over = append(over, 52, 1, 3, optType, 1, 5, optServer, 4, 10, 67, 0, 2, optEnd)
	if r, ok := decode(over); !ok || r.lease != 256 || r.t1 != 9 || r.server != s.id {
		t.Errorf("options in file and sname: %+v %v, want 256, 9 and %v", r.replyFields, ok, s.id)
	}
}

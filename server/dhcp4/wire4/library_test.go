package wire4

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"port67/server/dhcp4"
	"port67/storage/option/opt4"
)

// chance returns n random octets. The tests in this file exchange messages with random options with the
// independent library that the clients of the load tests use.

func chance(dice *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(dice.Uint32())
	}
	return b
}

// length returns a random option length: usually that of an address, sometimes 0, and sometimes more than one
// option can hold (RFC 3396).
func length(dice *rand.Rand) int {
	return []int{0, 1, 4, 4, 4, 16, 254, 255, 256, 255 * 2, 600}[dice.IntN(11)]
}

func TestParse_WhatTheLibraryWrites(t *testing.T) {
	dice := rand.New(rand.NewPCG(67, 4))
	for range 20_000 {
		m, err := dhcpv4.New(dhcpv4.WithMessageType(dhcpv4.MessageType(1+dice.IntN(8))), dhcpv4.WithHwAddr(chance(dice, 6)),
			dhcpv4.WithRelay(chance(dice, 4)), dhcpv4.WithClientIP(chance(dice, 4)))
		if err != nil {
			t.Fatal(err)
		}
		for range dice.IntN(6) {
			code := uint8(1 + dice.IntN(254))
			if _, fixed := fixedLen(code); !fixed && code != opt4.Overload && code != opt4.MessageType {
				m.Options[code] = chance(dice, length(dice))
			}
		}
		b := m.ToBytes()
		// Octets after the End option are ignored. Without an End option, the options end with the message.
		if end := len(bytes.TrimRight(b, "\x00")); dice.IntN(2) == 0 {
			b = append(b[:end:end], chance(dice, 20)...)
		} else if dice.IntN(2) == 0 {
			b = b[:end-1]
		}
		q, err := Parse(b)
		if err != nil || q.Broken > 0 || uint8(q.Type) != uint8(m.MessageType()) || q.XID == 0 ||
			!bytes.Equal(q.CHAddr[:q.HLen], m.ClientHWAddr) || !bytes.Equal(q.GIAddr.AsSlice(), m.GatewayIPAddr) ||
			!bytes.Equal(q.CIAddr.AsSlice(), m.ClientIPAddr) {
			t.Fatalf("% x\nis read as %+v, %v", b, q, err)
		}
		checkOptions(t, b, optionsOf(q), m.Options)
	}
}

func TestEncode_IsWhatTheLibraryReads(t *testing.T) {
	dice := rand.New(rand.NewPCG(67, 5))
	overloaded := 0
	for range 20_000 {
		m := offer()
		m.MaxSize = []int{0, 576, 700, 1500}[dice.IntN(4)]
		for _, code := range dice.Perm(254)[:dice.IntN(7)] {
			code := uint8(code + 1)
			if !slices.Contains([]uint8{51, opt4.Overload, opt4.MessageType, 54}, code) {
				m.Options = append(m.Options, dhcp4.ReplyOption{
					Code: code, Rank: uint16(dice.IntN(9)), Data: chance(dice, length(dice)),
				})
			}
		}
		b, dropped := Encode(m, nil)
		theirs, err := dhcpv4.FromBytes(b)
		if err != nil {
			t.Fatalf("% x: %v", b, err)
		}
		// The library leaves options in file and sname to its caller (RFC 2131 §4.1).
		if where := theirs.Options.Get(dhcpv4.OptionOptionOverload); len(where) == 1 {
			overloaded++
			if where[0]&overloadFile != 0 {
				err = theirs.Options.FromBytes(b[fileAt:vendAt])
			}
			if where[0]&overloadSName != 0 {
				err = errors.Join(err, theirs.Options.FromBytes(b[snameAt:fileAt]))
			}
			theirs.Options.Del(dhcpv4.OptionOptionOverload)
		}
		if err != nil || !bytes.Equal(theirs.YourIPAddr, m.YIAddr.AsSlice()) || theirs.TransactionID != [4]byte{0x67, 0, 0, 1} {
			t.Fatalf("% x\nis read as %v, %v", b, theirs, err)
		}
		want := map[uint8]string{}
		for _, o := range m.Options {
			if !slices.Contains(dropped, o.Code) {
				want[o.Code] = string(o.Data)
			}
		}
		checkOptions(t, b, want, theirs.Options)
	}
	if overloaded < 1000 {
		t.Errorf("%d messages had options in file or sname: the test tries too little", overloaded)
	}
}

func checkOptions(t *testing.T, b []byte, ours map[uint8]string, theirs dhcpv4.Options) {
	t.Helper()
	for code := range uint8(255) {
		got, here := ours[code]
		want, there := theirs[code]
		if here != there || got != string(want) {
			t.Fatalf("% x\noption %d: ours %x %v, the library's %x %v", b, code, got, here, want, there)
		}
	}
}

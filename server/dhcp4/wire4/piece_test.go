package wire4

import (
	"bytes"
	"slices"
	"testing"

	"port67/storage/option/opt4"
)

// pieces returns the pieces of an option in the order in which a client reads them.
func pieces(b []byte, code uint8) (out [][]byte) {
	for _, f := range [][]byte{b[vendAt+cookieLen:], b[fileAt:vendAt], b[snameAt:fileAt]} {
		for ; len(f) >= 2 && f[0] != opt4.End && f[0] != opt4.Pad; f = f[2+int(f[1]):] {
			if f[0] == code {
				out = append(out, f[2:2+int(f[1])])
			}
		}
	}
	return out
}

// A client that reads each piece alone finds only whole records, also in overloaded fields.
func TestEncode_LongOptionsAreCutBetweenRecords(t *testing.T) {
	for _, tt := range []struct {
		code   uint8
		record string
	}{
		{121, "\x18\x0a\x64\x01\x0a\x43\x00\x01"},
		{249, "\x10\x0a\x64\x0a\x43\x00\x01"},
		{119, "\x04rack\x03lab\xc0\x00"},
		{119, "\x07example\x03org\x00"},
		{43, "\x01\x05phone"},
		{125, "\x00\x00\x7e\xd9\x04\x01\x02ab"},
		{143, "\x00\x11https://a.example"},
		{42, "\x0a\x43\x00\x09"},
		{33, "\x0a\x09\x00\x01\x0a\x43\x00\x01"},
	} {
		for _, size := range []int{576, 1500} {
			for n := 256/len(tt.record) + 1; n*len(tt.record) < 400; n++ {
				m, value := offer(opt(tt.code, 1, 0)), bytes.Repeat([]byte(tt.record), n)
				m.MaxSize, m.Options[len(m.Options)-1].Data = size, value
				b, _ := Encode(m, nil)
				got := pieces(b, tt.code)
				cut := func(piece []byte) bool { return len(piece)%len(tt.record) != 0 }
				if !bytes.Equal(slices.Concat(got...), value) || slices.ContainsFunc(got, cut) {
					t.Fatalf("option %d with %d records in %d octets has the pieces %q", tt.code, n, size, got)
				}
			}
		}
	}
}

// An option that fits only if a record is cut is still sent, because most clients join the pieces.
func TestEncode_ARecordIsCutIfNothingElseFits(t *testing.T) {
	m := offer(opt(43, 1, 0))
	value := bytes.Repeat(append([]byte{1, 198}, bytes.Repeat([]byte("x"), 198)...), 2)
	m.Options[len(m.Options)-1].Data = value
	if b, dropped := Encode(m, nil); !bytes.Equal(slices.Concat(pieces(b, 43)...), value) {
		t.Errorf("dropped %v, sent %q", dropped, pieces(b, 43))
	}
}

package tftp

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

// packetOf returns a packet in which each | is a NUL.
func packetOf(op byte, text string) []byte {
	return append([]byte{0, op}, strings.ReplaceAll(text, "|", "\x00")...)
}

// negotiations holds requests for a file of 5,000 bytes on Ethernet, and the options that are accepted.
var negotiations = map[string]string{
	"a|octet|":                      "",
	"a|OcTeT|BLKSIZE|1024|TSize|0|": "blksize|1024|tsize|5000|",
	"a|NETASCII|tsize|0|":           "",
	"a|octet|timeout|5|tsize|0|blksize|1468|windowsize|16|":       "timeout|5|tsize|5000|blksize|1468|windowsize|16|",
	"a|octet|tsize|0|blksize|1456|windowsize|4|msftwindow|31416|": "tsize|5000|blksize|1456|windowsize|4|",
	"a|octet|blksize|1456|||\xff\xff":                             "blksize|1456|",
	"a|octet|tsize|0|blksize|":                                    "tsize|5000|",
	"a|octet|windowsize|65535|blksize|99999|":                     "windowsize|64|blksize|1468|",
	"a|octet|blksize|600|blksize|700|":                            "blksize|600|",
	"a|octet|blksize|7|windowsize|0|timeout|0|tsize|x|":           "",
	"a|octet|blksize|-9|timeout|255|multicast||":                  "",
}

func TestNegotiate_RFC2347(t *testing.T) {
	for text, want := range negotiations {
		r, refusal := parse(packetOf(opRead, text))
		got := r.negotiate(5000, 1468, windowMax).accepted
		if refusal != "" || r.name != "a" || (got != nil || want != "") && string(got) != string(packetOf(opOptions, want)) {
			t.Errorf("%q: %q, %q; want %q", text, got, refusal, want)
		}
	}
}

func TestParse_Refusals(t *testing.T) {
	for _, text := range []string{"", "a", "a|", "a|octet", "a|mail|"} {
		if _, got := parse(packetOf(opRead, text)); got != illegal {
			t.Errorf("%q: %q, want %q", text, got, illegal)
		}
	}
}

func TestNetascii_RFC764(t *testing.T) {
	got, err := io.ReadAll(iotest.OneByteReader(&netascii{text: strings.NewReader("a\nb\r\n\r")}))
	if want := "a\r\nb\r\x00\r\n\r\x00"; string(got) != want || err != nil {
		t.Errorf("%q, %v; want %q", got, err, want)
	}
}

// The terms are always usable, and the answer is not much larger than the request.
func FuzzRequest(f *testing.F) {
	for text := range negotiations {
		f.Add(packetOf(opRead, text), uint32(5000), uint16(1468))
	}
	f.Fuzz(func(t *testing.T, b []byte, size uint32, most uint16) {
		r, refusal := parse(b)
		if refusal != "" {
			return
		}
		got := r.negotiate(int64(size), int(most), windowMax)
		if got.block < blockMin || got.block > min(max(int(most), BlockDefault), BlockMax) || got.window < 1 ||
			got.window*got.block > windowBytesMax || got.timeout < time.Second || got.timeout > timeoutMax ||
			len(got.accepted) > len(b)+2 {
			t.Errorf("%q: %+v", b, got)
		}
	})
}

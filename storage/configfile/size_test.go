package configfile

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// large returns a configuration in block style with the given number of subnets, each with a pool, options, a
// class and ten reservations.
func large(subnets int) []byte {
	var b strings.Builder
	b.WriteString("lease:\n  default: 1h\nclasses:\n")
	classes := min(subnets, 1000)
	for i := range classes {
		fmt.Fprintf(&b, "  - name: room-%d\n    test: pkt.hardware == \"02:67:00:00:%02x:%02x\"\n", i, i>>8, i&0xff)
	}
	b.WriteString("subnets:\n")
	for i := range subnets {
		net := fmt.Sprintf("10.%d.%d", 64+i>>8, i&0xff)
		fmt.Fprintf(&b, "  # room %d\n  - prefix: %s.0/24\n    options:\n      routers:\n        - %s.1\n"+
			"      domain-name: room-%d.example.org\n    pools:\n      - range: %s.100-%s.199\n"+
			"        classes:\n          - room-%d\n    reservations:\n", i, net, net, i, net, net, i%classes)
		for j := range 10 {
			fmt.Fprintf(&b, "      - hardware: 02:67:%02x:%02x:00:%02x\n        address: %s.%d\n        hostname: h%d-%d\n",
				i>>8, i&0xff, j, net, 10+j, i, j)
		}
	}
	return []byte(b.String())
}

// BenchmarkDecode shows whether the time grows linearly with the size of the input.
func BenchmarkDecode(b *testing.B) {
	for _, subnets := range []int{40, 400, 4000} {
		b.Run(fmt.Sprintf("subnets=%d", subnets), func(b *testing.B) {
			src := large(subnets)
			b.SetBytes(int64(len(src)))
			b.ReportAllocs()
			for b.Loop() {
				if _, problems := Decode("dhcp.yaml", src); len(problems) > 0 {
					b.Fatal(problems[0])
				}
			}
		})
	}
}

// Eight times the input needs at most about eight times the memory, for any kind of text. Quadratic growth
// would need up to 64 times as much.
func TestDecode_GrowsInALine(t *testing.T) {
	repeated := func(head, item string) func(int) []byte {
		return func(n int) []byte { return []byte(head + strings.Repeat(item, n*20)) }
	}
	for name, text := range map[string]func(int) []byte{
		"subnets":        large,
		"problems":       repeated("reservations:\n", "  - hardware: x\n    foo: y\n"),
		"without values": repeated("reservations:\n", "  - hardware:\n    address:\n"),
		"keys":           repeated("", "a:\n"),
		"documents":      repeated("", "---\na\n"),
	} {
		octets := func(n int) uint64 {
			src := text(n)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			Decode("dhcp.yaml", src)
			runtime.ReadMemStats(&after)
			return after.TotalAlloc - before.TotalAlloc
		}
		octets(10) // Warm up one-time allocations.
		if few, many := octets(30), octets(240); many > 16*few {
			t.Errorf("%s: %d octets of memory, for eight times as many %d", name, few, many)
		}
	}
}

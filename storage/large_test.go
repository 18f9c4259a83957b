package storage

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net/netip"
	"runtime"
	"slices"
	"testing"
	"time"

	"port67/storage/config"
	"port67/storage/lease"
)

// The benchmarks in this file measure the cost of a large table. docs/design/storage.md has the results.

// sizes are the tables that are compared, by their number of leases. The last needs several GiB of memory.
var sizes = []int{10_000, 1_000_000, 10_000_000}

// vast is the link of all clients of a large table, and vastFirst its first address.
const (
	vast      = "10.0.0.0/8"
	vastFirst = 10<<24 + 1
)

// customer returns client n behind a relay agent, as is typical for large sites.
func customer(n int) Client {
	hw := binary.BigEndian.AppendUint32([]byte{0, 0x67}, uint32(n))
	return Client{
		Key: lease.HardwareKey(1, hw), HType: 1, CHAddr: string(hw), Hostname: fmt.Sprintf("host-%07d", n),
		RelayInfo: fmt.Sprintf("\x01\x0cport%08d\x02\x08remote%02d", n, n%100),
	}
}

func vastSubnet() config.Subnet {
	return config.Subnet{
		Prefix: netip.MustParsePrefix(vast), Pools: []config.Pool{{Range: span("10.0.0.1", "10.255.255.254")}},
	}
}

func vastAddr(n int) netip.Addr {
	return netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, uint32(vastFirst+n))))
}

// apply carries out one command, which must be granted.
func apply(tb testing.TB, s *State, c Command) Result {
	r := s.Apply(s.index+1, Entry{At: s.clock, Commands: []Command{c}})[0]
	if r.Refusal != Granted {
		tb.Fatalf("%#v: refused as %d: %s", c, r.Refusal, r.Detail)
	}
	return r
}

// crowd returns a state with the subnet, whose first n addresses are bound to n customers.
func crowd(tb testing.TB, n int, sub config.Subnet) *State {
	s := New()
	apply(tb, s, Found{ClusterID: "cluster", CACert: []byte{1}, CAKey: []byte{2}, Node: node(nodeA)})
	apply(tb, s, SetConfig{Config: &config.Config{Subnets: []config.Subnet{sub}}})
	for i := range n {
		c, since := customer(i), lease.Instant(i%3600)
		s.leases.Put(lease.Lease{
			Addr: vastAddr(i), Client: c.Key, Status: lease.Bound, Booked: lease.Genesis + 7200 + since,
			Reusable: lease.Genesis + 7500 + since, Start: lease.Genesis, Last: lease.Genesis, AckedTime: 3600,
			HType: c.HType, CHAddr: c.CHAddr, Hostname: c.Hostname, RelayInfo: c.RelayInfo,
		})
	}
	return s
}

// median returns the median of laps in nanoseconds. Other work on the machine hardly affects the median.
func median(laps []time.Duration) float64 {
	slices.Sort(laps)
	return float64(laps[len(laps)/2].Nanoseconds())
}

// BenchmarkLargeTable measures the cost of a client in tables of several sizes: renewing any lease, finding
// an address for a new client, and all log entries of a new client (offer, binding, and a deletion that
// restores the table).
func BenchmarkLargeTable(b *testing.B) {
	for _, n := range sizes {
		b.Run(fmt.Sprint("leases=", n), func(b *testing.B) {
			s, last := crowd(b, n, vastSubnet()), 0
			run := func(name string, do func(b *testing.B)) {
				b.Run(name, func(b *testing.B) {
					var laps []time.Duration
					for b.Loop() {
						last++
						began := time.Now()
						do(b)
						laps = append(laps, time.Since(began))
					}
					b.ReportMetric(median(laps), "ns/median")
				})
			}
			run("renewal", func(b *testing.B) {
				any := last * 7_368_787 % n
				apply(b, s, Bind{Client: customer(any), Link: vast, Addr: vastAddr(any), Mode: Renewing})
			})
			run("wish", func(b *testing.B) {
				all := lease.AllBuckets()
				_, r := ViewOf(s).Suitable(customer(1<<30+last), vast, netip.Addr{}, &all, nil)
				if r != Granted {
					b.Fatal(r)
				}
			})
			run("new", func(b *testing.B) {
				c := customer(1<<30 + last)
				a := apply(b, s, Offer{Client: c, Link: vast}).Lease.Addr
				apply(b, s, Bind{Client: c, Link: vast, Addr: a, Mode: Selecting})
				apply(b, s, DeleteLease{Addr: a, Force: true})
			})
		})
	}
}

// BenchmarkLargeSnapshot measures how long a snapshot blocks entries, the cost of entries while it is
// written, the time to write and to restore it, and the heap per lease.
func BenchmarkLargeSnapshot(b *testing.B) {
	for _, n := range sizes {
		b.Run(fmt.Sprint("leases=", n), func(b *testing.B) {
			before := heap()
			s := crowd(b, n, vastSubnet())
			b.ReportMetric(float64(heap()-before)/float64(n), "octets/lease")
			b.ReportMetric(0, "ns/op")
			began := time.Now()
			frozen := s.Freeze()
			b.ReportMetric(float64(time.Since(began).Nanoseconds()), "ns/freeze")
			done := make(chan time.Duration)
			go func() {
				began := time.Now()
				_, _ = frozen.WriteTo(io.Discard)
				done <- time.Since(began)
			}()
			var laps []time.Duration
			for i := 0; ; i = (i + 7_368_787) % n {
				began := time.Now()
				apply(b, s, Bind{Client: customer(i), Link: vast, Addr: vastAddr(i), Mode: Renewing})
				laps = append(laps, time.Since(began))
				select {
				case took := <-done:
					b.ReportMetric(median(laps), "ns/renewal")
					b.ReportMetric(float64(laps[len(laps)*99/100].Nanoseconds()), "ns/renewal-p99")
					b.ReportMetric(took.Seconds(), "s/write")
					restore(b, s)
					return
				default:
				}
			}
		})
	}
}

func restore(b *testing.B, s *State) {
	var written bytes.Buffer
	_, _ = s.Freeze().WriteTo(&written)
	began := time.Now()
	if _, err := Restore(&written); err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(time.Since(began).Seconds(), "s/restore")
}

// heap returns how much heap is in use after a collection.
func heap() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // The content of a sync.Pool survives one collection.
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// BenchmarkFilledPool measures the cost of the first and the last hundred addresses of a /16, from the offer
// to the binding.
func BenchmarkFilledPool(b *testing.B) {
	for name, allocation := range map[string]config.Allocation{
		"spread": config.AllocationSpread, "lowest": config.AllocationLowest,
	} {
		b.Run(name, func(b *testing.B) {
			const size, part, net = 1<<16 - 2, 100, "10.0.0.0/16"
			var first, last []time.Duration
			for b.Loop() {
				s := crowd(b, 0, config.Subnet{
					Prefix: netip.MustParsePrefix(net), Allocation: allocation,
					Pools: []config.Pool{{Range: span("10.0.0.1", "10.0.255.254")}},
				})
				for i := range size {
					began, c := time.Now(), customer(i)
					a := apply(b, s, Offer{Client: c, Link: net}).Lease.Addr
					apply(b, s, Bind{Client: c, Link: net, Addr: a, Mode: Selecting})
					switch took := time.Since(began); {
					case i < part:
						first = append(first, took)
					case i >= size-part:
						last = append(last, took)
					}
				}
			}
			b.ReportMetric(median(first), "ns/first")
			b.ReportMetric(median(last), "ns/last")
		})
	}
}

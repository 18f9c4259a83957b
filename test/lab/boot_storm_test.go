//go:build lab

package lab

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"port67/ops/load"
	"port67/test/clients"
)

var bootFigures = flag.Bool("boot-figures", false, "TestBootFiles_Storm measures at full size, and compares with dnsmasq")

// firmwareBlock is the size of the blocks that firmware asks for.
const firmwareBlock = 1468

// expected holds the bytes that a transfer has yet to deliver.
type expected []byte

func (e *expected) Write(b []byte) (int, error) {
	rest, ok := bytes.CutPrefix(*e, b)
	if *e = rest; !ok {
		return 0, fmt.Errorf("a wrong block, %d bytes before the end", len(rest))
	}
	return len(b), nil
}

// fetchAll starts n transfers at once, each from its own address. The result waits for them, and returns
// the time that they took.
func (r *rig) fetchAll(n int, as clients.TFTP, server netip.Addr, name string, want []byte,
) (wait func() time.Duration) {
	as.Block = firmwareBlock
	conns := make([]*net.UDPConn, n)
	r.must(r.host.In(func() (err error) {
		for i := 0; i < n && err == nil; i++ {
			conns[i], err = net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(10, 71, byte(1+i/250), byte(1+i%250))})
		}
		return err
	}))
	var all sync.WaitGroup
	began, took := time.Now(), make([]time.Duration, n)
	for i, c := range conns {
		all.Go(func() {
			defer c.Close()
			left := expected(want)
			if err := as.Get(c, netip.AddrPortFrom(server, 69), name, &left); err != nil || len(left) > 0 {
				r.t.Errorf("transfer to %v: %v, with %d bytes left", c.LocalAddr(), err, len(left))
			}
			took[i] = time.Since(began)
		})
	}
	return func() time.Duration { all.Wait(); return slices.Max(took) }
}

// 500 transfers from the leader complete with 5 % loss in each direction, the leader stays, and new clients
// are bound at nearly the rate at which they arrive.
//
//lab:alone
func TestBootFiles_Storm(t *testing.T) {
	ctx := t.Context()
	large := bytes.Repeat([]byte("0123456789abcdefg"), 40_000_000/17)
	small, window := large[:10_000], time.Second
	if *bootFigures {
		small, window = large[:174_000], 8*time.Second // as large as snponly.efi
	}
	folders, nodeFiles := bootFolders(t, map[string][]byte{
		"small": small, "1M": large[:1<<20], "17M": large[:17<<20], "40M": large,
	})
	r := newRig(t, Options{NodeFiles: nodeFiles, Config: rigConfig + "  - {prefix: 10.71.0.0/16, next-server: node}\n"},
		load.Options{Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	run := func(h *Host, command string) {
		_, err := h.Exec(ctx, "sh", "-c", command)
		r.must(err)
	}
	const route = "ip route add 10.71.0.0/16 via 10.67.0.9"
	run(r.host, "ip route add local 10.71.0.0/16 dev lo")
	for _, n := range r.Nodes() {
		run(n.Host, route)
	}
	leader := r.leader()
	if *bootFigures {
		other, err := r.AddHost(ctx, "dnsmasq", LAN, "10.67.0.20/16")
		r.must(err)
		run(other, route)
		r.compareTFTP(other, folders[0], leader, large)
		r.compareWindows(addrOf(leader), large)
	}
	run(r.host, `nft 'table ip loss { chain in { type filter hook input priority 0; `+
		`ip daddr 10.71.0.0/16 numgen random mod 100 < 5 drop; }; }'`)
	run(r.Node(leader).Host, `nft 'table ip loss { chain in { type filter hook input priority 0; `+
		`ip saddr 10.71.0.0/16 numgen random mod 100 < 5 drop; }; }'`)
	before, err := r.Status(ctx, leader)
	r.must(err)
	const offered = 300 // new clients per second
	crowd := r.load.Add(load.Group{Clients: 30_000, Rate: offered})
	rate := func() float64 {
		had, began := crowd.Bound(), time.Now()
		r.pass(window)
		return float64(crowd.Bound()-had) / time.Since(began).Seconds()
	}
	r.bound(crowd, 500)
	calm := rate()
	wait := r.fetchAll(500, clients.TFTP{}, addrOf(leader), "small", small)
	stormy := rate()
	t.Logf("FIGURE 500 transfers of %d bytes with 5 %% loss took %v; leases per second: %.0f before, %.0f meanwhile",
		len(small), wait().Round(time.Second), calm, stormy)
	if after, err := r.Status(ctx, leader); err != nil || after.Term != before.Term {
		t.Errorf("term %d, %v; want %d", after.Term, err, before.Term)
	}
	if stormy < 0.9*offered {
		t.Errorf("%.0f leases per second during the transfers, want 90 %% of %d", stormy, offered)
	}
}

// compareTFTP compares the median throughput of a node with that of dnsmasq on host h. They take turns.
func (r *rig) compareTFTP(h *Host, folder string, node int, large []byte) {
	dnsmasq, err := h.StartBackground("dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--port=0",
		"--enable-tftp", "--tftp-root="+folder, "--tftp-max=200", "--log-facility=-", "--pid-file=", "--user=root")
	r.must(err)
	defer dnsmasq.Kill()
	r.must(Poll(r.t.Context(), "dnsmasq", 20*time.Second, func(context.Context) error {
		if !bytes.Contains([]byte(dnsmasq.Output()), []byte("TFTP root")) {
			return fmt.Errorf("it said %q", dnsmasq.Output())
		}
		return nil
	}))
	for _, c := range []struct {
		clients int
		name    string
		data    []byte
	}{{1, "17M", large[:17<<20]}, {100, "1M", large[:1<<20]}} {
		const turns = 11
		var rates, costs [2][]float64
		for range turns {
			for i, server := range []netip.Addr{addrOf(node), netip.MustParseAddr("10.67.0.20")} {
				pid, size := []int{r.Node(node).PID(), dnsmasq.cmd.Process.Pid}[i], float64(c.clients*len(c.data))
				used := r.processorTime(pid)
				took := r.fetchAll(c.clients, clients.TFTP{}, server, c.name, c.data)()
				rates[i] = append(rates[i], 8*size/1e6/took.Seconds())
				costs[i] = append(costs[i], (r.processorTime(pid)-used).Seconds()*1e6/(size/firmwareBlock))
			}
		}
		middle := func(all []float64) float64 { slices.Sort(all); return all[turns/2] }
		ours, theirs := middle(rates[0]), middle(rates[1])
		busy, _ := os.ReadFile("/proc/loadavg")
		r.t.Logf("FIGURE TFTP to %d clients: %.2f times dnsmasq; median Mbit/s: Port67 %.0f of %.0f, dnsmasq %.0f of "+
			"%.0f; µs of processor time per block: %.1f and %.1f; load %.5s",
			c.clients, ours/theirs, ours, rates[0], theirs, rates[1], middle(costs[0]), middle(costs[1]), busy)
		if ours < theirs {
			r.t.Errorf("TFTP to %d clients is slower than dnsmasq", c.clients)
		}
	}
}

// processorTime returns the time that a process has used, more exactly than /proc does.
func (r *rig) processorTime(pid int) time.Duration {
	var used unix.Timespec
	r.must(unix.ClockGettime(int32(^pid<<3|2), &used)) // The clock is that of clock_getcpuclockid(3).
	return time.Duration(used.Nano())
}

// compareWindows compares a window of 16 with no window. The client adds the round trip, because not every
// kernel has netem.
func (r *rig) compareWindows(node netip.Addr, large []byte) {
	fetch := func(window int) time.Duration {
		return r.fetchAll(1, clients.TFTP{Window: window, RoundTrip: 2 * time.Millisecond}, node, "40M", large)()
	}
	with, without := []time.Duration{fetch(16), fetch(16), fetch(16)}, fetch(0)
	slices.Sort(with)
	r.t.Logf("FIGURE 40 MB at a round trip of 2 ms: %.1f times as fast with a window of 16 (%.1f s) as without (%.1f s)",
		without.Seconds()/with[1].Seconds(), with[1].Seconds(), without.Seconds())
	if without < 5*with[1] {
		r.t.Error("a window of 16 is less than five times as fast")
	}
}

//go:build lab

package lab

import (
	"bytes"
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"port67/ops/load"
)

var bootFigures = flag.Bool("boot-figures", false, "TestBootFiles_Storm measures at full size, and compares with dnsmasq")

// getTFTP fetches a file as firmware does, and returns an error if it differs from want.
func getTFTP(c *net.UDPConn, server netip.Addr, name string, want []byte) error {
	const size = 1468
	to := netip.AddrPortFrom(server, 69)
	out, in := fmt.Appendf(nil, "\x00\x01%s\x00octet\x00blksize\x00%d\x00", name, size), make([]byte, 2048)
	for next, silent := uint16(1), 0; silent < 10; {
		if _, err := c.WriteToUDPAddrPort(out, to); err != nil {
			return err
		}
		for _ = c.SetReadDeadline(time.Now().Add(2 * time.Second)); ; {
			n, from, err := c.ReadFromUDPAddrPort(in)
			if err != nil {
				silent++
				break
			}
			if to.Port() != 69 && from != to {
				continue // another transfer, which a repeated request has started
			}
			if to, silent = from, 0; in[1] == 5 {
				return fmt.Errorf("refused: %q", in[4:n])
			}
			if in[1] == 3 && binary.BigEndian.Uint16(in[2:]) == next {
				if !bytes.HasPrefix(want, in[4:n]) || n-4 < size && n-4 != len(want) {
					return fmt.Errorf("block %d is wrong", next)
				}
				want, next = want[n-4:], next+1
			}
			out = binary.BigEndian.AppendUint16(append(out[:0], 0, 4), next-1)
			if in[1] == 3 && n-4 < size {
				_, err := c.WriteToUDPAddrPort(out, to)
				return err
			}
			break
		}
	}
	return fmt.Errorf("no answer, with %d bytes left", len(want))
}

// fetchAll starts n transfers at once, each from its own address. The result waits for them, and returns
// the time that they took.
func (r *rig) fetchAll(n int, server netip.Addr, name string, want []byte) (wait func() time.Duration) {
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
			if err := getTFTP(c, server, name, want); err != nil {
				r.t.Errorf("transfer to %v: %v", c.LocalAddr(), err)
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
	large := bytes.Repeat([]byte("0123456789abcdefg"), 1<<20)
	small, window := large[:10_000], time.Second
	if *bootFigures {
		small, window = large[:174_000], 8*time.Second // as large as snponly.efi
	}
	folders, nodeFiles := bootFolders(t, map[string][]byte{"small": small, "1M": large[:1<<20], "17M": large})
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
		r.compareTFTP(other, folders[0], addrOf(leader), large)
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
	wait := r.fetchAll(500, addrOf(leader), "small", small)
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

// compareTFTP prints the median throughput of a node and of dnsmasq on host h, which take turns.
func (r *rig) compareTFTP(h *Host, folder string, node netip.Addr, large []byte) {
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
	}{{1, "17M", large}, {100, "1M", large[:1<<20]}} {
		var rates [2][]float64
		for range 7 {
			for i, server := range []netip.Addr{node, netip.MustParseAddr("10.67.0.20")} {
				took := r.fetchAll(c.clients, server, c.name, c.data)()
				rates[i] = append(rates[i], float64(8*c.clients*len(c.data))/1e6/took.Seconds())
			}
		}
		slices.Sort(rates[0])
		slices.Sort(rates[1])
		busy, _ := os.ReadFile("/proc/loadavg")
		r.t.Logf("FIGURE TFTP to %d clients, median Mbit/s: Port67 %.0f of %.0f, dnsmasq %.0f of %.0f; load %.5s",
			c.clients, rates[0][3], rates[0], rates[1][3], rates[1], busy)
	}
}

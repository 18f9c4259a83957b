//go:build lab

package lab

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/test/clients"
)

// flood6Config has a subnet for each of two relay agents.
const flood6Config = `lease: {default: 1h, min: 10s}
subnets:
  - prefix: 2001:db8:67::/64
    pools:
      - 2001:db8:67::/64
      - {range: 2001:db8:6700::/40, length: 56}
  - prefix: 2001:db8:71::/64
    pools:
      - 2001:db8:71::/64
      - {range: 2001:db8:7100::/40, length: 56}
`

const (
	// flood6Rate is the number of messages per second in the flood. Each message is sent to all nodes.
	flood6Rate = 4000
	// flood6Messages is the number of messages in each half of the flood.
	flood6Messages = 40_000
	// flood6Pause is the longest pause between two new bindings of other routers during the flood.
	flood6Pause = 5 * time.Second

	// The maximum growth, in bytes, of a node's text log and data folder in each half of the flood, and of
	// its heap in the second half. By default, limits.strangers lets each node grant leases to a hundred
	// forged clients per second.
	flood6Text   = 64 << 10
	flood6Data   = 16 << 20
	flood6Memory = 64 << 20
	// flood6Resident leaves room for a full queue, and for the stacks of 4,096 exchanges.
	flood6Resident = 512 << 20
)

// TestFlood6 floods the nodes through one relay agent with SOLICITs, REQUESTs, RENEWs and REBINDs from forged
// clients, each with a different DUID. New and renewing routers behind another relay agent are still served.
// Neither the nodes' memory use nor their disk writes grow with the duration of the flood.
//
//lab:alone
func TestFlood6(t *testing.T) {
	r := newBareRig(t, Options{IPv6: true, Config: flood6Config})
	crowd := newCrowd6(t, r.Lab)
	ctx, cancel := context.WithCancel(t.Context())
	silent := make(chan struct{})
	go func() { crowd.run(ctx, 20); close(silent) }()
	crowd.awaitBound(t, 40)
	hostile, err := r.AddHost(t.Context(), "hostile", LAN, "10.67.0.21/16")
	r.must(err)

	offer, _ := crowd.ask(t.Context(), 1<<30, dhcpv6.MessageTypeSolicit, &dhcpv6.OptIANA{})
	was := r.costs()
	for part := range 2 {
		began, before := time.Since(crowd.start), crowd.bound()
		sent := make(chan error, 1)
		go func() { sent <- flood6(t.Context(), hostile, offer.Options.ServerID(), part*flood6Messages) }()
		crowd.awaitBound(t, 100)
		crowd.awaitRenewed(t, began, 1)
		r.must(<-sent)
		now := r.costs()
		t.Logf("FIGURE flood of DHCPv6, part %d: %d messages to each node in %v; meanwhile %d other routers were bound",
			part+1, flood6Messages, (time.Since(crowd.start) - began).Round(time.Millisecond), crowd.bound()-before)
		crowd.pause(t, fmt.Sprint("a flood, part ", part+1), began, flood6Pause)
		for i := range now {
			t.Logf("FIGURE n%d: memory %d MiB, log entries +%d, data +%d KiB, text +%d KiB", i+1, now[i].resident>>20,
				now[i].entries-was[i].entries, (now[i].data-was[i].data)>>10, (now[i].text-was[i].text)>>10)
			if now[i].text-was[i].text > flood6Text || now[i].data-was[i].data > flood6Data || now[i].resident > flood6Resident ||
				part > 0 && now[i].memory-was[i].memory > flood6Memory {
				t.Errorf("n%d grows with the flood: %+v, before %+v", i+1, now[i], was[i])
			}
		}
		was = now
	}
	cancel()
	<-silent
	for _, f := range crowd.first() {
		t.Error(f)
	}
}

// cost is a node's resource usage. memory is the live heap. resident also depends on how many exchanges
// waited at the same time, and therefore on stalls of the machine.
type cost struct{ resident, memory, entries, data, text int }

// costs returns each node's memory use, its number of Raft log entries, and the sizes of its data folder and
// text log in bytes.
func (r *rig) costs() (out []cost) {
	r.t.Helper()
	for _, n := range r.Nodes() {
		_, err := n.Profile(r.t.Context(), "heap?gc=1") // Forces a garbage collection.
		r.must(err)
		text, err := n.Metrics(r.t.Context())
		r.must(err)
		c := cost{
			resident: int(sum(text, "process_resident_memory_bytes")),
			memory:   int(sum(text, "go_memstats_heap_alloc_bytes")), entries: int(sum(text, "port67_raft_commit_index")),
			text: len(n.Log()),
		}
		r.must(filepath.Walk(n.Data(), func(_ string, info os.FileInfo, err error) error {
			if err == nil && !info.IsDir() {
				c.data += int(info.Size())
			}
			return nil // The node may have deleted the file meanwhile.
		}))
		out = append(out, c)
	}
	return out
}

// hostileMessage is a message in a Relay-forward, with the offsets of the DUID's identifier and of the
// transaction ID.
type hostileMessage struct {
	octets    []byte
	duid, xid int
}

// hostile6 returns one message of each type that the server with the given DUID may have to process.
func hostile6(server dhcpv6.DUID) (out []hostileMessage, err error) {
	mark, xid := []byte("duid"), dhcpv6.TransactionID{'x', 'i', 'd'}
	for _, kind := range []dhcpv6.MessageType{
		dhcpv6.MessageTypeSolicit, dhcpv6.MessageTypeRequest, dhcpv6.MessageTypeRenew, dhcpv6.MessageTypeRebind,
	} {
		m := clients.NewMessage6(kind, xid, &dhcpv6.DUIDEN{EnterpriseNumber: 32473, EnterpriseIdentifier: mark}, server)
		m.AddOption(&dhcpv6.OptIANA{})
		m.AddOption(&dhcpv6.OptIAPD{})
		relayed, err := dhcpv6.EncapsulateRelay(m, dhcpv6.MessageTypeRelayForward, net.ParseIP("2001:db8:71::1"),
			net.ParseIP("fe80::67"))
		if err != nil {
			return nil, err
		}
		b := relayed.ToBytes()
		out = append(out, hostileMessage{b, bytes.Index(b, mark), bytes.Index(b, xid[:])})
	}
	return out, nil
}

// flood6 sends messages from forged clients through a relay agent on their link. The clients' numbers start
// at first.
func flood6(ctx context.Context, from *Host, server dhcpv6.DUID, first int) error {
	conn, _, err := from.ListenUDP("udp6", &net.UDPAddr{Port: dhcpv6.DefaultServerPort})
	if err != nil {
		return err
	}
	defer conn.Close()
	templates, err := hostile6(server)
	if err != nil {
		return err
	}
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for n := 0; n < flood6Messages; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
		for range flood6Rate / 100 {
			m := templates[n%len(templates)]
			binary.BigEndian.PutUint32(m.octets[m.duid:], uint32(first+n))
			binary.BigEndian.PutUint16(m.octets[m.xid:], uint16(n))
			for i := 1; i <= 3; i++ {
				_, _ = conn.WriteToUDP(m.octets, &net.UDPAddr{ // Send errors count as packet loss.
					IP: net.ParseIP(fmt.Sprintf("2001:db8:67::%d", i+1)), Port: dhcpv6.DefaultServerPort,
				})
			}
			n++
		}
	}
	return nil
}

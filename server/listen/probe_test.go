package listen

import (
	"bytes"
	"context"
	"net/netip"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"port67/server"
	"port67/server/dhcp4"
)

// An address in use answers ARP or ICMP with its hardware address, and unused addresses do not answer. An
// address that cannot be probed is not reported as unused.
func TestProbe_V4_108(t *testing.T) {
	w := newWorld(t)
	l, _ := w.listener(Options{Interfaces: []string{"srv0"}})
	used, silent := netip.MustParseAddr("10.67.0.100"), netip.MustParseAddr("10.67.0.101")
	elsewhere := netip.MustParseAddr("192.0.2.1")
	client := string(w.cliMAC[:])
	for _, c := range []struct {
		name    string
		targets []dhcp4.Probe
		want    []dhcp4.ProbeAnswer
		fails   bool
	}{
		{"ARP", []dhcp4.Probe{
			{Addr: used, ARP: true, Millis: 200}, {Addr: silent, ARP: true, Millis: 200},
		}, []dhcp4.ProbeAnswer{{Asked: true, InUse: true, Hardware: client, By: "arp"}, {Asked: true}}, false},
		{"ICMP", []dhcp4.Probe{
			{Addr: silent, ICMP: true, Millis: 200}, {Addr: used, ICMP: true, Millis: 200},
		}, []dhcp4.ProbeAnswer{{Asked: true}, {Asked: true, InUse: true, Hardware: client, By: "icmp"}}, false},
		{"brief", []dhcp4.Probe{
			{Addr: silent, ICMP: true, Brief: true, Millis: 200}, {Addr: used, ICMP: true, Brief: true, Millis: 200},
		}, []dhcp4.ProbeAnswer{{Asked: true}, {Asked: true, InUse: true, Hardware: client, By: "icmp"}}, false},
		{"both", []dhcp4.Probe{{Addr: used, ARP: true, ICMP: true, Millis: 200}},
			[]dhcp4.ProbeAnswer{{Asked: true, InUse: true, Hardware: client, By: "icmp"}}, false},
		{"to one card", []dhcp4.Probe{
			{Addr: used, ICMP: true, To: client, Millis: 200}, {Addr: used, ARP: true, To: client, Millis: 200},
		}, []dhcp4.ProbeAnswer{
			{Asked: true, InUse: true, By: "icmp"}, {Asked: true, InUse: true, Hardware: client, By: "arp"},
		}, false},
		{"to another card", []dhcp4.Probe{{Addr: used, ICMP: true, ARP: true, To: "\x02other", Millis: 50}},
			[]dhcp4.ProbeAnswer{{Asked: true}}, false},
		{"ARP reaches the link only", []dhcp4.Probe{{Addr: elsewhere, ARP: true, Millis: 200}},
			[]dhcp4.ProbeAnswer{{}}, false},
		{"no route", []dhcp4.Probe{{Addr: elsewhere, ICMP: true, Millis: 200}}, []dhcp4.ProbeAnswer{{}}, true},
		{"our own", []dhcp4.Probe{{Addr: netip.MustParseAddr("10.67.0.2"), ARP: true, Millis: 50}},
			[]dhcp4.ProbeAnswer{{Asked: true}}, false},
	} {
		got, err := l.Probe(context.Background(), c.targets)
		if (err != nil) != c.fails {
			t.Errorf("%s: error %v", c.name, err)
		}
		for i := range c.want {
			if got[i] != c.want[i] {
				t.Errorf("%s: %v: %+v, want %+v", c.name, c.targets[i].Addr, got[i], c.want[i])
			}
		}
	}
}

// Brief pings send a limited number of ARP requests on all interfaces together, and make the kernel send
// none. Other probes are not limited.
func TestProbe_BriefPingsLimitARP(t *testing.T) {
	w := newWorld(t)
	w.second()
	l, _ := w.listener(Options{Interfaces: []string{"srv0", "srv1"}})
	var targets []dhcp4.Probe
	for _, a := range []string{"10.67.0.100", "10.68.0.100"} {
		ping := dhcp4.Probe{Addr: netip.MustParseAddr(a), ICMP: true, Brief: true, Millis: 200}
		targets = append(targets, slices.Repeat([]dhcp4.Probe{ping}, 10)...)
	}
	targets = append(targets, dhcp4.Probe{Addr: netip.MustParseAddr("10.68.0.101"), ARP: true, Millis: 20})
	answers, err := l.Probe(t.Context(), targets)
	w.must(err)
	for i, got := range answers {
		limited := i >= briefARPMax && targets[i].Brief
		if got.Limited != limited || got.Asked == limited || got.InUse != (i < 10) {
			t.Errorf("target %d, %v: got %+v", i, targets[i].Addr, got)
		}
	}
	entries, err := netlink.NeighList(w.srv0, unix.AF_INET)
	w.must(err)
	if len(entries) > 0 {
		t.Errorf("got the neighbours %v, want none", entries)
	}
}

// On a link that is not served, the kernel sends the ARP requests of a brief ping.
func TestProbe_BriefPingsLimitTheKernelsARP(t *testing.T) {
	w := newWorld(t)
	w.second()
	l, _ := w.listener(Options{Interfaces: []string{"srv0"}})
	ping := dhcp4.Probe{Addr: netip.MustParseAddr("10.68.0.100"), ICMP: true, Brief: true, Millis: 20}
	answers, err := l.Probe(t.Context(), slices.Repeat([]dhcp4.Probe{ping}, 6))
	w.must(err)
	for i, got := range answers {
		if got.Limited != (i >= 4) {
			t.Errorf("ping %d: got %+v, want four pings", i, got)
		}
	}
}

// A card that answers ARP but no ping has not answered a brief ping, but has answered a probe with both.
func TestProbe_ARPWithoutEcho(t *testing.T) {
	w := newWorld(t)
	w.inClient(func() { w.must(os.WriteFile("/proc/sys/net/ipv4/icmp_echo_ignore_all", []byte("1"), 0)) })
	l, _ := w.listener(Options{Interfaces: []string{"srv0"}})
	used := netip.MustParseAddr("10.67.0.100")
	got, err := l.Probe(t.Context(), []dhcp4.Probe{
		{Addr: used, ICMP: true, Brief: true, Millis: 100}, {Addr: used, ICMP: true, ARP: true, Millis: 100},
	})
	if err != nil || got[0].InUse || got[1].By != dhcp4.ByARP {
		t.Errorf("got %+v and %v, want silence, and an answer by ARP", got, err)
	}
}

// The replies of other servers are received, but no other traffic, and not our own replies.
func TestOverhear(t *testing.T) {
	w := newWorld(t)
	told := make(chan server.OverheardReply, 16)
	w.listener(Options{Interfaces: []string{"srv0"}, Overhear: func(r server.OverheardReply) {
		r.Payload = bytes.Clone(r.Payload)
		told <- r
	}})
	other, broadcast := netip.MustParseAddr("10.67.0.100"), netip.MustParseAddr("255.255.255.255")
	frameFrom := func(port uint16, payload []byte) []byte {
		f := frame{
			srcMAC: w.cliMAC, dstMAC: [6]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}, payload: payload,
			src: netip.AddrPortFrom(other, port), dst: netip.AddrPortFrom(broadcast, 68),
		}
		return f.appendTo(nil)
	}
	reply := append([]byte{2, 1, 6, 0}, make([]byte, 296)...)
	inVLAN := append([]byte{2, 1, 6, 20}, make([]byte, 296)...)
	request := append([]byte{1, 1, 6, 0}, make([]byte, 296)...)
	// The socket opens while the listener starts, so early frames are missed.
	for heard := false; !heard; {
		w.inClient(func() { w.send(w.raw, frameFrom(67, reply)) })
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		select {
		case <-told:
			heard = true
		case <-ctx.Done():
		}
		cancel()
	}
	w.inClient(func() {
		w.send(w.raw, frameFrom(67, request))
		w.send(w.raw, frameFrom(68, reply))
		w.send(w.raw, tagged(frameFrom(67, inVLAN), 20))
		reply[1] = 99
		w.send(w.raw, frameFrom(67, reply))
	})
	for {
		r := next(t, told, "the reply")
		if r.Payload[3] == 20 {
			t.Error("the server of VLAN 20 was heard on the untagged link")
		}
		if r.Payload[0] != 2 || r.Source != other || r.Hardware != string(w.cliMAC[:]) || r.Interface != "srv0" ||
			len(r.Payload) != 300 {
			t.Fatalf("heard %+v", r)
		}
		if r.Payload[1] == 99 {
			return
		}
	}
}

// An answer from another VLAN concerns an address in that VLAN, not on the probed link.
func TestProbe_OtherVLAN(t *testing.T) {
	w := newWorld(t)
	l, _ := w.listener(Options{Interfaces: []string{"srv0"}})
	tags := w.answerARP(20, 0) // The first probe is answered in VLAN 20, the next with a tag without a VLAN ID.
	target := []dhcp4.Probe{{Addr: netip.MustParseAddr("10.67.0.77"), ARP: true, Millis: 100}}
	got, err := l.Probe(t.Context(), target)
	if err != nil || got[0] != (dhcp4.ProbeAnswer{Asked: true}) {
		t.Errorf("answered in VLAN 20: %+v, %v; want nobody", got[0], err)
	}
	next(t, tags, "the answer in VLAN 20")
	target[0].Millis = 10_000 // The answer ends the wait.
	got, err = l.Probe(t.Context(), target)
	if want := (dhcp4.ProbeAnswer{Asked: true, InUse: true, Hardware: string(w.cliMAC[:]), By: "arp"}); err != nil ||
		got[0] != want {
		t.Errorf("answered with a priority tag: %+v, %v; want %+v", got[0], err, want)
	}
	next(t, tags, "the answer with a priority tag")
}

// If this node has no address in a subnet, its addresses are probed on the interface that the configuration
// names.
func TestProbe_SubnetWithoutAnAddressOfOurs(t *testing.T) {
	w := newWorld(t)
	w.second()
	w.inClient(func() { w.address("cli1", "10.69.0.7/24") })
	_, mac := w.clientLink("cli1")
	l, _ := w.listener(Options{Interfaces: []string{"srv0", "srv1"}, LinksOf: func(netip.Addr) []string {
		return []string{"eth9", "srv1"}
	}})
	used, silent := netip.MustParseAddr("10.69.0.7"), netip.MustParseAddr("10.69.0.8")
	got, err := l.Probe(t.Context(), []dhcp4.Probe{
		{Addr: used, ARP: true, Millis: 200}, {Addr: silent, ARP: true, Millis: 200},
	})
	want := []dhcp4.ProbeAnswer{{Asked: true, InUse: true, Hardware: string(mac[:]), By: "arp"}, {Asked: true}}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

// answerARP answers one ARP request for each of the VLANs in turn, with that VLAN's tag, and reports each
// answer on the channel.
func (w *world) answerARP(vlans ...byte) <-chan byte {
	var f *os.File
	w.inClient(func() {
		fd, err := openPacket(etherTypeARP)
		w.must(err)
		f = os.NewFile(uintptr(fd), "arp")
	})
	w.t.Cleanup(func() { f.Close() })
	done := make(chan byte, len(vlans))
	conn, err := f.SyscallConn()
	w.must(err)
	index, mac := w.cli0, w.cliMAC
	go func() {
		b := make([]byte, 256)
		for _, vlan := range vlans {
			for n := 0; n < etherLen+arpLen || b[21] != arpRequest || b[41] != 77; {
				if n, err = f.Read(b); err != nil {
					return // The test is over.
				}
			}
			answer := append(append([]byte{}, b[6:12]...), mac[:]...)
			answer = append(answer, 8, 6, 0, 1, 8, 0, 6, 4, 0, 2)
			answer = append(append(append(answer, mac[:]...), b[38:42]...), b[22:32]...)
			at := unix.SockaddrLinklayer{Protocol: networkOrder(etherTypeARP), Ifindex: index, Halen: 6}
			_ = conn.Control(func(fd uintptr) { _ = unix.Sendto(int(fd), tagged(answer, vlan), 0, &at) })
			done <- vlan
		}
	}()
	return done
}

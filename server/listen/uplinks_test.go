package listen

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"port67/server"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
)

// unnumbered adds the uplink srv1 without an IPv4 address, behind which the client has 10.70.0.1. The server
// gets 10.66.0.1 on its loopback interface. It returns a socket of the client at its new address.
func (w *world) unnumbered() (agent *net.UDPConn) {
	w.pair("srv1", "cli1")
	side := func(name, own, linkLocal, other, gateway string) {
		w.address("lo", own+"/32")
		w.address(name, linkLocal+"/64")
		index, _ := w.linkOf(name)
		w.must(netlink.RouteAdd(&netlink.Route{
			Dst: &net.IPNet{IP: net.ParseIP(other), Mask: net.CIDRMask(32, 32)}, LinkIndex: index,
			Via: &netlink.Via{AddrFamily: netlink.FAMILY_V6, Addr: net.ParseIP(gateway)},
		}))
	}
	side("srv1", "10.66.0.1", "fe80::a", "10.70.0.1", "fe80::b")
	w.inClient(func() { side("cli1", "10.70.0.1", "fe80::b", "10.66.0.1", "fe80::a") })
	agent, _ = w.socket6("cli1", "10.70.0.1", 67)
	return agent
}

// relay sends a DISCOVER to an address of the server, or a SOLICIT if the address is IPv6.
func (w *world) relay(agent *net.UDPConn, to string) {
	w.t.Helper()
	b, at := w.discover(1)[headersLen:], netip.AddrPortFrom(netip.MustParseAddr(to), serverPort)
	if at.Addr().Is6() {
		b, at = solicit6(1), netip.AddrPortFrom(at.Addr(), serverPort6)
	}
	_, err := agent.WriteToUDPAddrPort(b, at)
	w.must(err)
}

func TestListener_UnnumberedUplinkServesUnicasts(t *testing.T) {
	w := newWorld(t)
	agent := w.unnumbered()
	l, sent := w.answering(nil, nil, toSender)
	w.send(w.framesOf("cli1"), w.discover(1)) // A reply to this broadcast would fail.
	w.relay(agent, "10.66.0.1")
	w.must(next(t, sent, "the reply"))
	if _, from := w.answer6(agent); from.String() != "10.66.0.1:67" {
		t.Errorf("reply from %v, want 10.66.0.1:67", from)
	}
	if got := l.Uplinks(); len(got) != 1 || len(got["srv1"]) != 1 || got["srv1"][0].String() != "10.66.0.1" {
		t.Errorf("Uplinks = %v, want srv1 with 10.66.0.1", got)
	}
	if got := l.Routed(); len(got) != 1 || got[0].String() != "10.66.0.1" {
		t.Errorf("Routed = %v, want 10.66.0.1", got)
	}
	if !slices.ContainsFunc(l.Attached(), func(in dhcp.Ingress) bool { return in.Interface == "srv1" }) {
		t.Errorf("Attached = %v, want srv1 among them", l.Attached())
	}
}

func TestListener_UnlistedUplinkIsNamed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	agent := w.unnumbered()
	l, _ := w.listener(Options{Interfaces: []string{"srv0"}})
	if got := l.Routed(); got != nil {
		t.Errorf("Routed = %v, want none", got)
	}
	for range missedMin {
		w.relay(agent, "10.66.0.1")
	}
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for i := 0; i < 3000 && len(l.Unserved()) == 0; i++ {
		<-tick.C
	}
	if got := l.Unserved(); len(got) != 1 || !strings.Contains(got["srv1"], "add srv1 to interfaces") {
		t.Errorf("Unserved = %v, want the advice to list srv1", got)
	}
}

// The kernel selects routes by any interface as it does by a VRF device, so this test needs no module.
func TestSend_RoutesAreSelectedByTheVRF(t *testing.T) {
	both(t, func(t *testing.T, interfaces []string) {
		w := newWorld(t)
		w.six()
		w.pair("srv1", "cli1") // management, with the preferred routes
		w.address("srv1", "10.66.0.2/24")
		w.address("srv1", "2001:db8:66::2/64")
		w.route("10.67.0.100/32", "10.66.0.1", 0)
		w.route("2001:db8:67::c1/128", "2001:db8:66::1", 0)
		l, _ := w.listener(Options{Interfaces: interfaces, Serve6: func(context.Context, server.Datagram) (outcome.Outcome, server.Pending) {
			return 0, nil
		}})
		for addr, send := range map[string]func(context.Context, []byte, dhcp.Dest) error{
			"10.67.0.100": l.Send4, "2001:db8:67::c1": l.Send6,
		} {
			agent, _ := w.socket6("cli0", addr, 5000)
			w.must(send(t.Context(), reply(300), dhcp.Dest{
				Kind: dhcp.DestRouted, Addr: netip.MustParseAddr(addr), Port: 5000, VRF: w.srv0,
			}))
			w.answer6(agent)
		}
	})
}

// inVRF moves srv0 into a VRF, in which the client has 10.70.0.1 and 2001:db8:70::1 behind a gateway.
func (w *world) inVRF() {
	vrf := &netlink.Vrf{LinkAttrs: netlink.LinkAttrs{Name: "red", Flags: net.FlagUp}, Table: 7}
	err := netlink.LinkAdd(vrf)
	if errors.Is(err, unix.EOPNOTSUPP) {
		w.t.Skip("this kernel has no VRF")
	}
	w.must(err)
	w.must(netlink.LinkSetMasterByIndex((&link{index: w.srv0}).device(), vrf.Index))
	w.six()
	w.inClient(func() { w.address("cli0", "2001:db8:70::1/128"); w.address("lo", "10.70.0.1/32") })
	for _, r := range [][2]string{{"10.70.0.1", "10.67.0.100"}, {"2001:db8:70::1", "2001:db8:67::c1"}} {
		w.must(netlink.RouteAdd(&netlink.Route{
			Dst: netlink.NewIPNet(net.ParseIP(r[0])), Gw: net.ParseIP(r[1]), Table: 7, LinkIndex: w.srv0,
		}))
	}
}

func TestListener_RepliesStayInTheVRF(t *testing.T) {
	both(t, func(t *testing.T, interfaces []string) {
		w := newWorld(t)
		w.inVRF()
		l, sent := w.answering(interfaces, nil, toSender)
		for from, to := range map[string]string{
			"10.70.0.1": "10.67.0.2", "2001:db8:70::1": "2001:db8:67::2", "fe80::c1": "ff02::1:2",
		} {
			agent, _ := w.socket6("cli0", from, 5000)
			w.relay(agent, to)
			w.must(next(t, sent, "the reply to "+from))
			w.answer6(agent)
		}
		behind := netip.MustParseAddr("10.70.0.1")
		w.must(l.Send4(t.Context(), reply(300), dhcp.Dest{ // as FORCERENEW
			Kind: dhcp.DestRouted, Addr: behind, Port: 68, Source: netip.MustParseAddr("10.67.0.2"),
		}))
		w.nextDatagram()
		got, err := l.Probe(t.Context(), []dhcp4.Probe{{Addr: behind, ICMP: true, Millis: 10_000}})
		if err != nil || !got[0].InUse {
			t.Errorf("Probe = %+v, %v; want that the address is in use", got, err)
		}
	})
}

func TestListener_BroadcastInAVRFIsServedOnce(t *testing.T) {
	for _, accept := range []string{"0", "1"} {
		t.Run("udp_l3mdev_accept="+accept, func(t *testing.T) {
			w := newWorld(t)
			w.inVRF()
			w.must(os.WriteFile("/proc/sys/net/ipv4/udp_l3mdev_accept", []byte(accept), 0))
			_, calls := w.listener(Options{})
			for xid := range byte(5) {
				w.send(w.raw, w.discover(xid))
				if got := next(t, calls, "a DISCOVER").payload[7]; got != xid {
					t.Fatalf("xid = %d, want %d", got, xid)
				}
			}
		})
	}
}

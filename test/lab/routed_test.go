//go:build lab

package lab

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"testing"
	"time"

	"port67/server/admin/admintest"
)

// A node has its address on lo, and an uplink without an address. The test follows the advice of doctor when
// the uplink is not listed, and when the next hop to the relay agent does not answer.
func TestRoutedHost(t *testing.T) {
	r := newBareRig(t, Options{Nodes: 1, Config: `subnets:
  - {prefix: 10.67.0.0/16, pools: [10.67.1.0-10.67.1.99]}
  - {prefix: 10.70.0.0/24, pools: [10.70.0.10-10.70.0.99]}
`})
	ctx, n := t.Context(), r.at(1)
	leaf, err := r.AddHost(ctx, "leaf", LAN, "")
	r.must(err)
	_, err = leaf.Exec(ctx, "sh", "-ec", fmt.Sprintf(`ip link add down0 up type veth peer name up0 netns %d
		ip address add 10.70.0.1/32 dev lo; ip route add 10.66.0.1 dev down0`, n.node.PID()))
	r.must(err)
	route := func(via string) { n.types("ip route replace 10.70.0.0/24 via " + via + " dev up0 onlink") }
	n.types("ip link set up0 up; ip address add 10.66.0.1/32 dev lo")
	route("10.70.0.1")
	agent, _, err := leaf.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(10, 70, 0, 1), Port: 67})
	r.must(err)
	defer agent.Close()
	relay := func(client uint8) {
		_, err := agent.WriteToUDPAddrPort(admintest.Relayed(client, "10.70.0.1", "\x35\x01"),
			netip.MustParseAddrPort("10.66.0.1:67"))
		r.must(err)
	}
	threeAsk := func() {
		for i := range uint8(3) {
			relay(0x10 + i)
		}
	}
	served := func(client uint8) {
		r.must(Poll(ctx, "an offer", time.Minute, func(context.Context) error {
			relay(client)
			b := make([]byte, 1500)
			r.must(agent.SetReadDeadline(time.Now().Add(time.Second)))
			for {
				if _, err := agent.Read(b); err != nil || b[7] == client { // the last octet of xid
					return err
				}
			}
		}))
	}
	restartWith := func(edit string) {
		r.must(n.node.Terminate(ctx))
		n.types("sed -i '" + edit + "' " + n.node.NodeFile())
		r.restart(1)
	}

	threeAsk()
	n.sees("dhcpctl doctor", "requests to 10.66.0.1 arrive on this interface, which is not listed: add up0 to")
	for i, edit := range []string{`s/\[eth0\]/[eth0, up0]/`, `/^interfaces/d`} {
		restartWith(edit)
		served(uint8(1 + i))
		out := n.sees("dhcpctl doctor", "ok +interfaces .* as the way to relay agents")
		if regexp.MustCompile(`(?m)^(warning|problem).*up0`).MatchString(out) {
			t.Errorf("after %s, doctor objects to the uplink:\n%s", edit, out)
		}
	}

	route("10.70.0.2")
	threeAsk()
	out := n.sees("dhcpctl doctor", "could not be sent: .*the next hop 10.70.0.2 on up0 does not answer")
	n.finds(out, "(correct the node's route)")
	n.sees("curl -s "+n.node.MetricsURL()+"/metrics",
		regexp.QuoteMeta(`port67_replies_not_sent_total{reason="next_hop"} 3`))
	route("10.70.0.1")
	served(3)
}

//go:build lab

package lab

import (
	"net"
	"net/netip"
	"strings"
	"testing"

	"port67/ops/load"
	"port67/test/clients"
)

// largestBlock is the size of the largest block that was written to it.
type largestBlock int

func (l *largestBlock) Write(b []byte) (int, error) {
	*l = max(*l, largestBlock(len(b)))
	return len(b), nil
}

// Blocks are as large as the route allows, unless the node file limits them.
func TestBootFiles_BlocksFitTheRoute(t *testing.T) {
	_, nodeFiles := bootFolders(t, map[string][]byte{"a": make([]byte, 20_000)})
	nodeFiles[2] = strings.Replace(nodeFiles[2], "}", ", tftp-single-port: on}", 1)
	nodeFiles[3] = strings.Replace(nodeFiles[3], "}", ", tftp-block-size: 1000}", 1)
	r := newRig(t, Options{IPv6: true, NodeFiles: nodeFiles, Config: rigConfig + `  - {prefix: 10.71.0.0/16, next-server: node}
  - {prefix: "2001:db8:71::/64", options6: {bootfile-url: {template: "tftp://{{node}}/a"}}}
`}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	machine, err := r.AddHost(t.Context(), "machine", LAN, "10.71.0.9/16")
	r.must(err)
	run := func(h *Host, command string) {
		_, err := h.Exec(t.Context(), "sh", "-ec", command)
		r.must(err)
	}
	run(machine, "ip route add default dev eth0")
	for i, n := range []string{"1", "2", "3"} {
		run(r.Node(i+1).Host, "ip address add 2001:db8:71::"+n+"/64 dev eth0; "+
			"ip address add 10.99.0."+n+"/32 dev lo; "+
			"ip route add 10.71.0.0/16 dev eth0 mtu 1450; ip route add 2001:db8:71::9 dev eth0 mtu 1400")
	}
	for server, want := range map[string]largestBlock{
		"10.99.0.1": 1418, "10.99.0.2": 1418, "10.99.0.3": 1000,
		"2001:db8:71::1": 1348, "2001:db8:71::2": 1348, "2001:db8:71::3": 1000,
	} {
		to, network := netip.AddrPortFrom(netip.MustParseAddr(server), 69), "udp6"
		if to.Addr().Is4() {
			network = "udp4"
		}
		c, _, err := machine.ListenUDP(network, &net.UDPAddr{})
		r.must(err)
		var got largestBlock
		if err := (clients.TFTP{Block: firmwareBlock, Window: 4}).Get(c, to, "a", &got); err != nil || got != want {
			t.Errorf("%s sends blocks of %d octets, %v; want %d", server, got, err, want)
		}
		r.must(c.Close())
	}
}

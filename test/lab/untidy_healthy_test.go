//go:build lab

package lab

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

const (
	checkDHCP = "/usr/lib/nagios/plugins/check_dhcp -i eth0 -t 3"
	oldServer = "10.67.0.5"
	voiceVLAN = "voice VLAN"
)

// healthySituations lists what happens in a site without an outage.
func healthySituations() []situation {
	const (
		knownOnly = "pools: [{range: '$10-$250', classes: [known]}]"
		routed    = widePool + ", options: {routers: [$1]}"
	)
	return []situation{
		{name: "udhcpc, dhclient and check_dhcp", play: (*vlan).realClients, network: "10.68.0.", keys: routed},
		{name: "dhclient, IPv6", play: (*vlan).realClient6, network: "2001:db8:68::", six: true},
		{name: "checks by unicast", play: (*vlan).unicastChecks, network: "10.69.0."},
		{name: "stray broadcast at a firewall", play: (*vlan).strayBroadcast, network: "10.67.0.", keys: noSubnet},
		{name: "another server next to the nodes", play: (*vlan).otherServer, network: "10.66.0.", keys: noSubnet},
		{name: "switches without a boot file", play: (*vlan).newSwitches},
		{name: "hung cameras", play: (*vlan).hungCameras},
		{name: "hung cameras, IPv6", play: (*vlan).hungCameras, six: true},
		{name: "decommissioned relay agent", play: (*vlan).decommissioned},
		{name: "exactly full pool", play: (*vlan).fourAndSilence, keys: tinyPool},
		{name: "exactly full pool, IPv6", play: (*vlan).fourAndSilence, keys: tinyPool, six: true},
		{name: "muted guest pool", play: (*vlan).guests, keys: tinyPool},
		{name: "laptop with two docks", play: (*vlan).twoDocks},
		{name: "BMCs miss their first offer", play: (*vlan).slowBMCs},
		{name: "Wi-Fi clients leave", play: (*vlan).passersBy},
		{name: "Wi-Fi clients leave, IPv6", play: (*vlan).passersBy, six: true},
		{name: "stateless subnet, IPv6", play: (*vlan).strangers, keys: noPool, six: true},
		{name: "pool for known devices", play: (*vlan).strangers, keys: knownOnly},
		{name: "pool for known devices, IPv6", play: (*vlan).strangers, keys: knownOnly, six: true},
		{name: "unserved VLAN", play: (*vlan).strangers, keys: noSubnet},
		{name: "unserved VLAN, IPv6", play: (*vlan).strangers, keys: noSubnet, six: true},
		{name: "load balancer", play: (*vlan).loadBalancer, keys: widePool + ", server-identifier: 10.65.0.67"},
		{name: "ONIE", play: (*vlan).onie},
		{name: "phones change VLAN", play: (*vlan).phones},
		{name: voiceVLAN, play: func(*vlan) {}},
		{name: "nmap", play: (*vlan).nmap},
		{name: "5 % loss", play: (*vlan).lossy},
		{name: "5 % loss, IPv6", play: (*vlan).lossy, six: true},
		{name: "option 108", play: (*vlan).ipv6Only, keys: widePool + ", ipv6-only: on, options: {v6-only-preferred: 300}"},
		{name: "pair of routers with a dead return path", play: (*vlan).routerPair},
		{name: "listed old server", play: (*vlan).listedServer, keys: "pools: [$10-$199]"},
		{name: "PXE clients wait for a proxy", play: (*vlan).proxyBoot},
		{name: "denied clients", play: (*vlan).denied},
		{name: "dead branch line", play: (*vlan).fourAndSilence},
		{name: "silent VLAN", play: func(*vlan) {}},
	}
}

func everyReply(bool, int) bool { return true }

func (v *vlan) newcomers() { v.every(15, func() { v.serve(v.device(v.usual())) }) }

func (v *vlan) fourAndSilence() { v.serve(v.devices(4, v.usual())...) }

func (v *vlan) strangers() { v.switchOn(v.devices(12, v.usual())...) }

// reboot lets devices get their addresses again and again.
func (v *vlan) reboot(seconds int, devices []*scripted) {
	for {
		v.serve(devices...)
		v.rest(seconds)
	}
}

func (v *vlan) realClients() {
	s := v.site
	_, err := s.StartRelay(s.ctx, s.helpers()...)
	v.must(err)
	for _, kind := range []ClientKind{Udhcpc, Dhclient} {
		c, err := s.StartClient(v.machine(Far, ""), kind, 60)
		v.must(err)
		_, err = c.Await(s.ctx, "bound", time.Minute)
		v.check(err)
	}
	v.repeat(v.machine(Far, "$5/24"), 17, checkDHCP) // The check itself takes 3 s.
}

func (v *vlan) realClient6() {
	s := v.site
	_, err := s.StartRelay6(s.ctx)
	v.must(err)
	h, err := s.AddRouter(s.ctx, "host6", Far)
	v.must(err)
	c, err := s.StartClient6(h, Dhclient, Address)
	v.must(err)
	v.must(Poll(s.ctx, "an address", time.Minute, func(ctx context.Context) error {
		_, err := c.Leased(ctx, "eth0")
		return err
	}))
}

// unicastChecks act as relay agents. The probe asks only one node, as in the manual.
func (v *vlan) unicastChecks() {
	s := v.site
	v.must(s.addLink(s.ctx, "monitoring"))
	v.must(s.plug(s.ctx, s.host, "eth1", "monitoring", v.expand("$1/24")))
	v.shell(s.host, "echo 1 >/proc/sys/net/ipv4/ip_forward")
	for _, n := range s.Nodes() {
		v.shell(n.Host, "ip route add $0/24 via 10.67.0.9")
	}
	s.running.Go(func() {
		v.repeat(v.machine("monitoring", "$6/24"), 18, s.opts.Ctl+" probe --relay $6 --dhcp-server "+s.Node(1).Addr)
	})
	var checks []string
	for _, server := range s.helpers() {
		checks = append(checks, checkDHCP+" -u -s "+server)
	}
	v.repeat(v.machine("monitoring", "$5/24"), 17, checks...)
}

// strayBroadcast meets firewalls that admit only dhcrelay and the networks of the clients.
func (v *vlan) strayBroadcast() {
	for _, n := range v.site.Nodes() {
		v.shell(n.Host, "nft 'table inet site { chain c { type filter hook input priority 0; "+
			"iifname eth0 udp dport 67 ip saddr != { $1, 10.68.0.0/14 } drop; }; }'")
	}
	_, err := v.machine(LAN, "").startConfined("udhcpc", "-f", "-i", "eth0", "-s", "/bin/true")
	v.must(err)
}

// otherServer serves twelve machines on the second interface of the nodes.
func (v *vlan) otherServer() {
	_, err := v.machine(management, "$9/24").startConfined("dnsmasq", "--no-daemon", "--conf-file=/dev/null",
		"--port=0", "--no-ping", "--leasefile-ro", v.expand("--dhcp-range=$100,$199"))
	v.must(err)
	var boots []string
	for i := range 12 {
		boots = append(boots, fmt.Sprintf("ip link set eth0 address 02:66:00:00:00:%02x; udhcpc -fqnB -i eth0 -s /bin/true", i))
	}
	v.repeat(v.machine(management, ""), 5, boots...)
}

func (v *vlan) newSwitches() { v.switchOn(missing(everyReply, v.devices(3, desktopStack()))...) }

func (v *vlan) hungCameras() {
	cameras := v.serve(v.devices(2, v.usual())...)
	v.rest(15)
	v.switchOn(missing(everyReply, cameras)...)
}

func (v *vlan) decommissioned() {
	v.fourAndSilence()
	v.rest(15)
	for _, n := range v.site.Nodes() {
		v.shell(n.Host, "ip route add unreachable $0/24")
	}
}

// guests keep arriving at a full pool. The operator mutes the first critical alarm, and no other.
func (v *vlan) guests() {
	s := v.site
	v.excused.Store(true)
	defer v.excused.Store(false)
	v.fourAndSilence()
	v.every(5, func() { v.device(desktopStack()).attempt() })
	var subject string
	v.must(v.await("a critical alarm", time.Minute, func(view *siteView) error {
		alarm, err := view.critical(v, "subnet_full pool_full")
		subject = alarm.Subject
		return err
	}))
	_, err := s.Ctl(s.ctx, 1, "alarm", "mute", subject, "--for", "1d", "--reason", "full by design")
	v.must(err)
	v.rest(5) // A look at the site may have begun before the mute.
}

// twoDocks is one client identifier with two hardware addresses.
func (v *vlan) twoDocks() {
	docks := v.devices(2, desktopStack().with(dhcpv4.OptClientIdentifier([]byte("\x00laptop"))))
	for i := 0; ; i++ {
		v.serve(docks[i%2])
		v.rest(15)
	}
}

func (v *vlan) slowBMCs() {
	firstOffer := func(ack bool, try int) bool { return !ack && try == 0 }
	v.reboot(60, missing(firstOffer, v.devices(12, udhcpcStack())))
}

// passersBy leave after two transmissions: one client without an offer, and one without an ACK.
func (v *vlan) passersBy() {
	stack := v.usual()
	stack.discovers = stack.discovers[:2]
	stack.requests = stack.requests[:2]
	for _, lost := range []bool{false, true} {
		v.every(15, func() {
			d := v.device(stack)
			d.misses = func(ack bool, _ int) bool { return ack == lost }
			d.attempt()
		})
	}
}

// loadBalancer keeps the relay agent on one node until that node stops.
func (v *vlan) loadBalancer() {
	var chosen atomic.Int64
	chosen.Store(1)
	v.servers = func() []string {
		stopped := v.site.restarting.Load()
		chosen.CompareAndSwap(stopped, stopped%3+1)
		return []string{v.site.Node(int(chosen.Load())).Addr}
	}
	v.newcomers()
}

// onie gets an address, finds no installer, and starts again.
func (v *vlan) onie() {
	v.reboot(20, v.devices(12, udhcpcStack().with(dhcpv4.OptClassIdentifier("onie_vendor:x86_64-acme-r0"))))
}

// phones read the number of the voice VLAN from an offer, and ask again there.
func (v *vlan) phones() {
	voice := v.site.named(voiceVLAN)
	v.every(15, func() {
		phone := v.device(desktopStack())
		phone.discover()
		phone.vlan = voice
		voice.serve(phone)
	})
}

// nmap sends single DISCOVERs with a constant hardware address.
func (v *vlan) nmap() {
	scanner := v.device(clientStack{discovers: []int{10}, zeroSecs: true})
	v.every(30, func() { scanner.discover() })
}

func (v *vlan) lossy() {
	v.reboot(20, missing(func(bool, int) bool { return rand.IntN(20) == 0 }, v.devices(12, v.usual())))
}

// ipv6Only is phones that request no address after the offer, and ask again whenever they wake up.
func (v *vlan) ipv6Only() {
	stack := desktopStack().with(dhcpv4.OptParameterRequestList(dhcpv4.GenericOptionCode(108)))
	stack.zeroSecs = true
	for _, phone := range v.devices(12, stack) {
		v.every(30, func() { phone.discover() })
	}
}

func (v *vlan) routerPair() {
	v.agents = []*net.UDPConn{v.deafAgent("$2"), v.agents[0]}
	v.reboot(45, v.devices(12, desktopStack()))
}

// listedServer is clients that prefer the offers of a server in known-servers.
func (v *vlan) listedServer() {
	stack := desktopStack()
	stack.zeroSecs = true
	for i, d := range v.devices(12, stack) {
		v.every(45, func() {
			m := d.message(dhcpv4.MessageTypeDiscover)
			v.forward(m)
			m.YourIPAddr = net.ParseIP(v.expand(fmt.Sprint("$", 200+i)))
			m.UpdateOption(dhcpv4.OptServerIdentifier(net.ParseIP(oldServer)))
			v.forward(d.answer(dhcpv4.MessageTypeRequest, m))
		})
	}
}

// proxyBoot is firmware that ignores offers without a boot file, until a proxy answers its third DISCOVER.
func (v *vlan) proxyBoot() {
	twoOffers := func(ack bool, try int) bool { return !ack && try < 2 }
	v.reboot(60, missing(twoOffers, v.devices(12, pxeStack())))
}

func (v *vlan) denied() {
	v.switchOn(v.devices(12, udhcpcStack().with(dhcpv4.OptClassIdentifier("toy")))...)
}

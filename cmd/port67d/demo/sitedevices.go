package demo

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/ops/load"
)

// The indexes of the relay agents.
const (
	office = iota
	phones
	guests
	lab
	warehouse
	campus
	annex
)

// relayAgents returns the addresses of the relay agents, by index.
func relayAgents() (all []netip.Addr) {
	octets := []byte{office: 10, phones: 20, guests: 30, lab: 40, warehouse: 50, campus: 64, annex: 99}
	for _, second := range octets {
		all = append(all, netip.AddrFrom4([4]byte{10, second, 0, 1}))
	}
	return all
}

const (
	// firstResident is the number of the first resident, for whose hardware address SiteConfig has a
	// reservation.
	firstResident = 0x1c2b01
	// residentRenewal is the renewal interval of the first resident. It is far below T1, so that the console
	// always has traffic to show. Each further resident waits one second longer, which spreads the renewals.
	residentRenewal = 10 * time.Second
	// A visitor releases its address after visit, and returns after absence.
	visit, absence = 45 * time.Second, 15 * time.Second
)

const (
	windows = "MSFT 5.0"
	android = "android-dhcp-15"
	linux   = "dhcpcd-10.0.6:Linux-6.6.31:aarch64:BCM2835"
	openWrt = "udhcp 1.36.1"
)

// model describes similar devices behind one relay agent. If there are several, name contains a verb for
// their number.
type model struct {
	relay, count int
	name, vendor string
}

// residents returns the devices that get an address at the start, and keep it.
func residents() []model {
	return []model{
		{office, 1, "printer", "Hewlett-Packard JetDirect"},
		{office, 1, "Büro-Drücker", "Hewlett-Packard JetDirect"},
		{office, 1, "打印机", "Canon iR-ADV C5535"},
		{office, 1, "", "PXEClient:Arch:00007:UNDI:003016"},
		{office, 1, "meeting-room-tv", android},
		{office, 1, "design-macbook", ""},
		{office, 1, "reception-pc", windows},
		{office, 18, "laptop-%02d", windows},
		{phones, 16, "deskphone-2%02d", "yealink"},
		{lab, 2, "raspberrypi-%d", linux},
		{guests, 1, "lobby-display", android},
		{campus, 2, "library-kiosk-%d", windows},
		{campus, 3, "dorm-router-%d", openWrt},
	}
}

// residents6 returns the DHCPv6 clients of the residents: computers request an address, and routers also
// request a prefix. send passes their messages to the nodes.
func residents6(send func(from netip.Addr, payload []byte)) (all []*device6) {
	relays := map[int]string{office: "2001:db8:10::1", campus: "2001:db8:64::1"}
	number := uint32(firstResident)
	for _, m := range residents() {
		for _, h := range m.habits() {
			if m.vendor == windows || m.vendor == openWrt {
				all = append(all, &device6{
					hardware: binary.BigEndian.AppendUint32([]byte{0x02, 0x67}, number), // as in package load
					name:     h.Hostname,
					router:   m.vendor == openWrt,
					relay:    netip.MustParseAddr(relays[m.relay]),
					send:     send,
					answers:  make(chan *dhcpv6.Message, 8),
				})
			}
			number++
		}
	}
	return all
}

// unserved returns the devices of PlantFaults. SiteConfig gives ten of them no address: their pool is full,
// their pool is closed, or their relay agent has no subnet.
func unserved() []model {
	return []model{
		{lab, 5, "oscilloscope-%d", "udhcp 1.36.1"},
		{warehouse, 4, "scanner-%d", android},
		{annex, 3, "camera-%d", "AXIS,Network Camera,P3265-LV,11.11"},
	}
}

// habits returns the habits of the devices of m.
func (m model) habits() (all []load.Habits) {
	for i := range m.count {
		h := load.Habits{Hostname: m.name, Vendor: m.vendor}
		if m.count > 1 {
			h.Hostname = fmt.Sprintf(m.name, i+1)
		}
		all = append(all, h)
	}
	return all
}

// visitors returns devices that come and go, so that rate new leases per second need a commit.
func visitors(relay, rate, first int) load.Group {
	g := mobiles(relay, first, rate*int((visit+absence)/time.Second))
	g.Rate, g.Plan = rate, load.Plan{ReleaseAfter: visit, ReturnAfter: absence}
	return g
}

// mobiles returns n phones and laptops, whose names are numbered from first.
func mobiles(relay, first, n int) load.Group {
	kinds := []load.Habits{
		{Hostname: "iPhone"}, {Hostname: "Pixel", Vendor: android}, {Hostname: "ThinkPad", Vendor: windows},
		{Hostname: "Galaxy", Vendor: android}, {Hostname: "MacBook"},
	}
	g := load.Group{Clients: n, Via: []int{relay}}
	for i := first; i < first+n; i++ {
		h := kinds[i%len(kinds)]
		h.Hostname = fmt.Sprintf("%s-%d", h.Hostname, i)
		g.Habits = append(g.Habits, h)
	}
	return g
}

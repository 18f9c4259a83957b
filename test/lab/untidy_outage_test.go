//go:build lab

package lab

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

const (
	outageDevices = 10
	// alarmWithin is the longest time from a fault to its alarm.
	alarmWithin = time.Minute
	// endWithin is the longest time from the last lease to the end of the alarm. Only silence shows that an ACK
	// has arrived, and clients pause for up to 64 s (RFC 2131 §4.1).
	endWithin = 90 * time.Second
	// repairAfter is the shortest duration of an outage. Most stacks retransmit soon afterwards, and then wait
	// for another minute.
	repairAfter = 55 * time.Second
)

// outageSituations lists the outages that affect one VLAN.
func outageSituations() []situation {
	const boots = widePool + ", next-server: 10.67.0.9, boot-file-name: boot.efi"
	return []situation{
		{name: "lost replies for PXE", play: repliesLost(pxeStack()), causes: "offers_lost", keys: boots},
		{name: "lost replies for lwIP", play: repliesLost(lwIPStack()), causes: "offers_lost"},
		{name: "lost replies in a part of a VLAN", play: (*vlan).partlyLost, causes: "offers_lost"},
		{name: "lost replies in a part of a VLAN, IPv6", play: (*vlan).partlyLost, causes: "offers_lost", six: true},
		{name: "lost ACKs for udhcpc", play: acksLost(udhcpcStack()), causes: "offers_lost"},
		{name: "lost REPLYs, IPv6", play: acksLost(dhcp6Stack()), causes: "offers_lost", six: true},
		{name: "new start after each REQUEST", play: (*vlan).foreignNAKs, causes: "offers_lost"},
		{name: "limit per circuit", play: (*vlan).oneCircuit, causes: "link_unserved/over_limit"},
		{name: "forgotten min-secs", play: (*vlan).minSecs, causes: "link_unserved/too_early"},
		{name: "proxy ARP", play: (*vlan).proxyARP, causes: "link_unserved/declined"},
		{name: "vanished reservations", play: (*vlan).reservationsVanish, causes: "no_open_pool", keys: noPool},
		{name: "until has passed", play: (*vlan).poolCloses, causes: "no_open_pool"},
		{name: "until has passed, IPv6", play: (*vlan).poolCloses, causes: "no_open_pool", six: true},
		{name: "renumbered relay agent", play: (*vlan).renumbered, causes: "relay_refused unknown_link", keys: widePool + ", relays: [$1]"},
	}
}

// outage boots devices that a fault keeps from getting an address, and judges the alarm from its beginning to its
// end. The repair clears vlan.broken, and gives the subnet the keys repaired unless they are empty.
func (v *vlan) outage(devices []*scripted, repaired string) {
	v.excused.Store(true)
	v.broken.Store(true)
	began := time.Now()
	v.switchOn(devices...)
	err := v.awaitCritical(began)
	for ; time.Since(began) < repairAfter; v.rest(1) {
		if err != nil {
			continue
		}
		if _, lapse := v.site.view.Load().critical(v, v.causes); lapse != nil {
			err = fmt.Errorf("the alarm has ended at %s, before the repair: %w", v.site.clock(), lapse)
		}
	}
	v.check(err)
	view := v.site.view.Load()
	if alarm, err := view.critical(v, v.causes); err == nil && alarm.Devices != len(devices) {
		v.check(fmt.Errorf("want %d devices in %v", len(devices), alarm))
	}
	v.check(view.lists(devices, len(devices)))
	v.wantNoneBound(devices)
	v.broken.Store(false)
	if repaired != "" {
		v.configure(repaired)
	}
	v.awaitEnd(devices)
	v.excused.Store(false)
}

func (v *vlan) awaitCritical(began time.Time) error {
	return v.await("a critical alarm", alarmWithin-time.Since(began).Round(time.Second), func(view *siteView) error {
		alarm, err := view.critical(v, v.causes)
		if err == nil {
			v.site.t.Logf("FIGURE %s: critical after %.0f s\n%v", v.name, time.Since(began).Seconds(), alarm)
		}
		return err
	})
}

func (v *vlan) wantNoneBound(devices []*scripted) {
	if n := countBound(devices); n > 0 {
		v.check(fmt.Errorf("%d devices have got an address, want an outage", n))
	}
}

// awaitEnd waits until the devices have addresses, and no alarm or list says otherwise.
func (v *vlan) awaitEnd(devices []*scripted) {
	v.awaitBound(devices)
	bound := time.Now()
	v.must(v.await("the end of the alarm", endWithin, func(view *siteView) error {
		for _, a := range view.Problems.Alarms {
			if a.concerns(v) && (a.critical() || a.names(v.causes)) {
				return fmt.Errorf("got %v", a)
			}
		}
		return view.lists(devices, 0)
	}))
	v.site.t.Logf("%s %s: over %.0f s after the last lease", v.site.clock(), v.name, time.Since(bound).Seconds())
}

func repliesLost(stack clientStack) func(*vlan) {
	return func(v *vlan) {
		lost := func(bool, int) bool { return v.broken.Load() }
		v.outage(missing(lost, v.devices(outageDevices, stack)), "")
	}
}

func acksLost(stack clientStack) func(*vlan) {
	return func(v *vlan) {
		lost := func(ack bool, _ int) bool { return ack && v.broken.Load() }
		v.outage(missing(lost, v.devices(outageDevices, stack)), "")
	}
}

func (v *vlan) partlyLost() {
	v.newcomers()
	repliesLost(v.usual())(v)
}

// foreignNAKs arrive before the ACKs. udhcpc then starts again after 3 s.
func (v *vlan) foreignNAKs() {
	devices := v.devices(outageDevices, udhcpcStack())
	for _, d := range devices {
		d.pause = 3
		d.rejects = func(*dhcpv4.DHCPv4) bool { return v.broken.Load() }
	}
	v.outage(devices, "")
}

// oneCircuit is a switch that sends the name of the VLAN instead of the port.
func (v *vlan) oneCircuit() {
	v.circuit = func(device net.HardwareAddr) string {
		if v.broken.Load() {
			return "Vlan7"
		}
		return "port of " + device.String()
	}
	v.broken.Store(true)
	v.fourAndSilence()
	v.outage(v.devices(outageDevices, desktopStack()), "")
}

func (v *vlan) minSecs() {
	v.configure(widePool + ", min-secs: 10s")
	v.outage(v.devices(outageDevices, lwIPStack()), widePool)
}

// proxyARP makes each client decline its address, and start again after 10 s (RFC 2131 §3.1).
func (v *vlan) proxyARP() {
	devices := v.devices(outageDevices, desktopStack())
	for _, d := range devices {
		d.pause = 10
		d.rejects = func(ack *dhcpv4.DHCPv4) bool {
			v.rest(1) // The client probes the address.
			inUse := v.broken.Load()
			if inUse {
				v.forward(d.answer(dhcpv4.MessageTypeDecline, ack))
			}
			return inUse
		}
	}
	v.outage(devices, "")
}

// reservationsVanish before their devices reboot.
func (v *vlan) reservationsVanish() {
	devices := v.devices(outageDevices, udhcpcStack())
	var rows []string
	for i, d := range devices {
		rows = append(rows, fmt.Sprintf("{hardware: '%s', address: $%d}", d.hardware(), 10+i))
	}
	reserved := "reservations: [" + strings.Join(rows, ", ") + "]"
	v.configure(reserved)
	v.serve(devices...)
	v.configure(noPool)
	v.outage(devices, reserved)
}

// poolCloses affects new devices, because the others keep their addresses until their bookings end.
func (v *vlan) poolCloses() {
	v.fourAndSilence()
	v.configure("pools: [{range: '$10-$250', until: " + time.Now().UTC().Format(time.RFC3339) + "}]")
	v.outage(v.devices(outageDevices, v.usual()), widePool)
}

// renumbered gives the relay agent an address that the subnet does not list. Then the devices reboot.
func (v *vlan) renumbered() {
	devices := v.serve(v.devices(outageDevices, desktopStack())...)
	v.relayFrom("$2")
	v.outage(devices, widePool+", relays: [$2]")
}

// addressStolen gives the service address to another host. No node receives the messages of the devices, so
// no list can have them.
func (v *vlan) addressStolen() {
	s := v.site
	s.excused.Store(true)
	began := time.Now()
	other, err := s.AddHost(s.ctx, "", LAN, serviceAddress+"/16")
	v.must(err)
	v.check(Poll(s.ctx, "the nodes leave the address", alarmWithin, func(context.Context) error {
		if has := holders(s.Lab, serviceAddress); len(has) > 0 {
			return fmt.Errorf("the nodes %v have it", has)
		}
		return nil
	}))
	devices := v.devices(outageDevices, udhcpcStack())
	v.switchOn(devices...)
	v.check(v.awaitCritical(began))
	v.rest(10)
	v.wantNoneBound(devices)
	v.shell(other, "ip addr flush dev eth0")
	v.check(v.await("no critical alarm in the site", endWithin, (*siteView).calm))
	s.excused.Store(false)
	v.awaitEnd(devices)
}

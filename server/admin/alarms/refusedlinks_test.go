package alarms_test

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin/admintest"
	"port67/server/dhcp/outcome"
)

// sendDirectly sends a message of a device without a relay agent. from is its source and its ciaddr.
func (s rack) sendDirectly(device byte, from, to string, options ...byte) {
	s.XID++
	in := new(admintest.Explainer).Served()[0]
	in.Src = netip.MustParseAddrPort(from + ":68")
	in.Dst = netip.MustParseAddr(to)
	b := make([]byte, 236)
	copy(b, []byte{1, 1, 6, 0, 0, 0, 0, s.XID})
	copy(b[12:], in.Src.Addr().AsSlice())
	copy(b[28:], admintest.Client(device, "").CHAddr)
	s.Server.Serve4(s.T.Context(), server.Datagram{
		Payload: slices.Concat(b, []byte{99, 130, 83, 99}, options, []byte{255}), Ingress: in, Heard: s.Now(),
	})
}

func (s rack) renew(device byte, options ...byte) {
	s.sendDirectly(device, fmt.Sprint("10.75.0.", 100+device), "10.67.0.2", append(options, 53, 1, 3)...)
}

// wantWarning checks that there is one warning, and checks the number of devices without an address.
func (s rack) wantWarning(subject string, waiting int) {
	s.T.Helper()
	found, _ := s.Look()
	if len(found) != 1 || found[0].GetAlarm().GetSubject() != subject ||
		found[0].GetAlarm().GetSeverity() != adminv1.AlarmSeverity_ALARM_SEVERITY_WARNING {
		s.T.Errorf("got %v, want one warning about %s", found, subject)
	}
	if got := len(s.Server.WaitingClients()); got != waiting {
		s.T.Errorf("got %d devices without an address, want %d", got, waiting)
	}
}

func TestUnserved_RenewalsOfARemovedSubnet(t *testing.T) {
	s := rack{admintest.NewRelaySite(t)}
	s.change(rackPool)
	s.play(4, s.start, 0)
	s.Reconfigure(admintest.Campus)
	s.play(12, func(device byte) { s.renew(20 + device) }, 15, 15, 15)
	s.WantQuiet("clients of another server renew")
	s.play(4, func(device byte) { s.renew(device) }, 60, 60, 60)
	s.wantWarning("link eth0 (unknown_link)", 0)
	s.change(rackPool)
	s.WantQuiet("the subnet is back")
}

// Devices renew at different times, and repeat a renewal only after half of the time until T2 (RFC 2131 §4.4.5).
func TestUnserved_RareRenewalsOfARemovedSubnet(t *testing.T) {
	const hour = 3600
	for name, end := range map[string]func(rack){
		"the subnet is back":   func(s rack) { s.change(rackPool) },
		"the devices are gone": func(s rack) { s.pass(6 * hour) },
		"a device has a new address": func(s rack) {
			s.pass(60)
			s.sendDirectly(1, "0.0.0.0", "255.255.255.255", 53, 1, 3, 50, 4, 10, 67, 1, 1, 54, 4, 10, 67, 0, 2)
		},
	} {
		s := rack{admintest.NewRelaySite(t)}
		s.change("lease: {default: 24h}, " + rackPool)
		s.play(3, s.start, 0)
		s.Reconfigure(admintest.Campus)
		s.pass(11 * hour)
		for device := range byte(3) {
			s.WantQuiet("fewer than three devices have asked")
			s.pass(hour)
			s.renew(device + 1)
		}
		s.pass(hour)
		s.wantWarning("link eth0 (unknown_link)", 0)
		end(s)
		s.WantQuiet(name)
	}
}

func TestUnserved6_RenewalsOfARemovedSubnet(t *testing.T) {
	const agent, renew = "2001:db8:70::1", 5
	s := rack{admintest.NewRelaySite(t)}
	s.Reconfigure(admintest.Campus6)
	options := admintest.IANA + admintest.ServerID6(s.Cluster)
	s.play(4, func(device byte) { s.Ask6(device, agent, admintest.Request6, options, outcome.Acknowledged) }, 0)
	s.Reconfigure(admintest.Campus)
	s.play(4, func(device byte) { s.Ask6(device, agent, renew, options, outcome.UnknownLink) }, 60, 10, 20)
	s.wantWarning("link "+agent+" (unknown_link)", 0)
	s.Reconfigure(admintest.Campus6)
	s.WantQuiet("the subnet is back")
}

func TestUnserved_Snooping(t *testing.T) {
	const subject = "link eth0 (relay_info_alone)"
	s := rack{admintest.NewRelaySite(t)}
	s.Reconfigure("relay-trust: {direct: drop}\n" + admintest.Campus + "  - {prefix: 10.75.0.0/24, " + rackPool + "}")
	s.play(4, s.start, 0)
	s.play(4, func(device byte) { s.renew(device, 82, 3, 1, 1, device) }, 60, 60, 60)
	s.wantWarning(subject, 0)
	s.play(4, func(device byte) { s.renew(device) }, 1)
	s.WantQuiet("the renewals succeed")
	s.play(4, func(device byte) {
		s.sendDirectly(20+device, "0.0.0.0", "255.255.255.255", 53, 1, 1, 82, 3, 1, 1, device)
	}, 0, 4, 8, 16)
	s.wantWarning(subject, 4)
}

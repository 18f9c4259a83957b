package config

import (
	"testing"

	"port67/internal/feature"
	"port67/storage/lease"
)

const portGUID = "\xb8\x3f\xd2\x03\x00\x4a\x68\xaa"

func TestParseCard_NotationsOfAGUID(t *testing.T) {
	for text, want := range map[string]string{
		"0xb83fd203004a68aa":            portGUID,
		"b83f:d203:004a:68aa":           portGUID,
		"B8:3F:D2:03:00:4A:68:AA":       portGUID,
		"b8:3f:d2:3:0:4a:68:aa":         portGUID,
		"hw:32:b8:3f:d2:03:00:4a:68:aa": portGUID,
		"00:00:10:49:fe:80:00:00:00:00:00:00:b8:3f:d2:03:00:4a:68:aa": portGUID,
		"00:ff:ff:ff:ff:12:40:1b:ff:ff:00:00:00:00:00:00:ff:ff:ff:ff": "", // the broadcast address
		"2001:1db8::1234:5678": "",
		"b8:3f:d2:03:00:4a:68": "",
	} {
		if got, _ := ParseCard(text); string(got) != want {
			t.Errorf("ParseCard(%q) = %x, want %x", text, got, want)
		}
	}
	for text, want := range map[string]bool{
		"b8:3f:d2:03:00:4a:68:aa": false, "2001:db8:0:0:0:0:0:1": true, "::1": true, "::ffff:10.67.0.1": true,
	} {
		if _, got := ParseAddress(text); got != want {
			t.Errorf("ParseAddress(%q) finds an address: %v, want %v", text, got, want)
		}
	}
}

func TestReservationFor_RFC4390_GUID(t *testing.T) {
	const whole, card = "\x80\x00\x02\x08\xfe\x80\x00\x00\x00\x00\x00\x00" + portGUID, "\x02\x67\x00\x00\x00\x09"
	id := func(octets string) lease.Key { return lease.ClientIDKey([]byte(octets)) }
	ia := lease.AddressesKey(1, []byte("\x00\x03\x00\x20"+portGUID))
	byHardware, byID := office(t), office(t)
	byHardware.Subnets[0].Reservations = []Reservation{{Hardware: texts(portGUID), Hostname: "port"}}
	byID.Subnets[0].Reservations = []Reservation{{ClientID: texts("\x20" + portGUID), Hostname: "port"}}
	if level, _ := byHardware.Level(); level != feature.GUIDs {
		t.Errorf("a GUID needs level %d, want %d", level, feature.GUIDs)
	}
	for _, tt := range []struct {
		name         string
		key          lease.Key
		chaddr       string
		want, before bool
	}{
		{"type and GUID", id("\x20" + portGUID), "", true, true},
		{"type and address", id("\x20" + whole), "", true, true},
		{"Mellanox", lease.MellanoxKey(portGUID), "", true, true},
		{"Mellanox with an Ethernet address", lease.MellanoxKey(portGUID), card, true, true},
		{"Mellanox with an IAID", id("\xffiaid\x00\x02\x00\x00\x02\xc9\x00" + portGUID), "", true, false},
		{"DUID-LLT", id("\xffiaid\x00\x01\x00\x20time" + portGUID), "", true, true},
		{"DUID-LL with an address", id("\xffiaid\x00\x03\x00\x20" + whole), "", true, false},
		{"chaddr", lease.HardwareKey(32, []byte(portGUID)), portGUID, true, false},
		{"DHCPv6", ia, "", true, false},
		{"DHCPv6 on an Ethernet card of the machine", ia, card, false, false},
		{"another port", lease.MellanoxKey(portGUID[:7] + "\xab"), "", false, false},
		{"another DUID", id("\xffiaid\x00\x02\x00\x00\xab\x11" + portGUID), "", false, false},
	} {
		matches := func(c *Config, level uint32) bool {
			at := compiled(t, c).asOf(level)
			s, _ := at.SubnetOf(addr("10.67.0.1"))
			_, ok := s.Link.ReservationFor(new(at.Holder(&lease.Lease{Client: tt.key, HType: 32, CHAddr: tt.chaddr})))
			return ok
		}
		if got := matches(byHardware, feature.GUIDs); got != tt.want {
			t.Errorf("%s matches the GUID: %v, want %v", tt.name, got, tt.want)
		}
		if got := matches(byID, feature.GUIDs-1); got != tt.before {
			t.Errorf("%s matches the client identifier at the level before: %v, want %v", tt.name, got, tt.before)
		}
	}
}

package alarms_test

import (
	"strings"
	"testing"
	"time"

	"port67/server/admin/admintest"
	"port67/server/dhcp/outcome"
)

func TestUnserved6_AdvertisesThatDoNotArrive(t *testing.T) {
	t.Parallel()
	s := admintest.NewRelaySite(t)
	s.Reconfigure(admintest.Campus6)
	s.Record()
	for _, s.Ago = range []time.Duration{60 * time.Second, 48 * time.Second, 32 * time.Second} {
		for n := range byte(10) {
			s.Ask6(n, "2001:db8:70::1", admintest.Solicit6, admintest.IANA, outcome.Offered)
		}
	}
	s.WantLost("relay agent 2001:db8:70::1 for homes")
	for n := range byte(10) {
		s.Ask6(n, "2001:db8:70::1", admintest.Request6, admintest.IANA+admintest.ServerID6(s.Cluster), outcome.Acknowledged)
	}
	s.Ago -= 10 * time.Second
	s.WantQuiet("the clients have accepted")
}

// A router without a prefix is found, whether or not it gets an address. Only a full pool raises an alarm.
func TestUnserved6_RoutersWithoutPrefix(t *testing.T) {
	t.Parallel()
	const noPool = "through 2001:db8:70::1 (homes): it wants a delegated prefix, but the link has no prefix pool"
	for name, ask := range map[string]func(*admintest.RelaySite){
		"only a prefix": func(s *admintest.RelaySite) {
			for n := range byte(3) {
				s.WantQuiet("stray messages")
				s.Ask6(n, "2001:db8:70::1", admintest.Solicit6, admintest.IAPD, outcome.NoOpenPoolTold)
			}
		},
		"an address and a prefix": func(s *admintest.RelaySite) {
			s.Ask6(2, "2001:db8:70::1", admintest.Solicit6, admintest.IANA+admintest.IAPD, outcome.Offered)
			s.WantQuiet("a stray message")
			s.Ask6(2, "2001:db8:70::1", admintest.Request6, admintest.IANA+admintest.IAPD+admintest.ServerID6(s.Cluster), outcome.Acknowledged)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := admintest.NewRelaySite(t)
			s.Reconfigure(admintest.Campus6)
			ask(s)
			s.WantFinding(noPool, 1)
			s.Reconfigure(strings.Replace(admintest.Campus6, "[2001:db8:70::/64]", "[2001:db8:70::/64, {range: 2001:db8:1000::/48, length: 56}]", 1))
			s.WantQuiet("after the remedy")
		})
	}
	s := admintest.NewRelaySite(t)
	s.Reconfigure(admintest.Campus6)
	for n := range byte(2) {
		s.Ask6(n, "2001:db8:71::1", admintest.Request6, admintest.IAPD+admintest.ServerID6(s.Cluster), outcome.Acknowledged)
	}
	s.Ask6(2, "2001:db8:71::1", admintest.Solicit6, admintest.IANA+admintest.IAPD, outcome.ExhaustedTold)
	s.WantFinding("through 2001:db8:71::1 (shops): no free prefix", 1)
}

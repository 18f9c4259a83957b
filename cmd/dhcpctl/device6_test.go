//go:build linux

package main

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"port67/server/admin/admintest"
)

// The holder of a reserved address gets no advice, and the next system on its card learns both remedies.
func TestDevice_NamesTheEarlierSystemOnItsCard(t *testing.T) {
	const card, relay = "02:67:00:00:00:31", "2001:db8:72::1"
	c, ctl := deviceCluster(t)
	configure(t, c, deviceSite+`  - {prefix: 2001:db8:72::/64, rapid-commit: on, reservations: [{hardware: "`+card+
		`", address: "2001:db8:72::31"}]}`)
	option := func(code byte, data string) string { return string([]byte{0, code, 0, byte(len(data))}) + data }
	solicit := func(duid uint8, ago time.Duration) string {
		agent := string(netip.MustParseAddr(relay).AsSlice())
		c.Receive("n1", time.Now().Add(-ago), relay, []byte("\x0c\x00"+agent+agent+
			option(79, "\x00\x01"+admintest.Client(0x31, "").CHAddr)+
			option(9, string([]byte{1, 0, 0, duid})+option(1, string(admintest.DUID(duid)))+option(14, "")+
				option(3, strings.Repeat("\x00", 12)))))
		return ctl(0, "device", card)
	}
	if got := solicit(0x31, time.Minute); !strings.Contains(got, "2001:db8:72::31") || strings.Contains(got, "cannot get") {
		t.Errorf("the holder: got\n%s\nwant its address, and no advice", got)
	}
	wantMatch(t, "the next system", solicit(0x32, 0), `its own firmware.*card-handover.*lease delete 2001:db8:72::31 --force`)
}

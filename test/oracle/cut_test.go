package oracle

import (
	"net/netip"
	"strings"
	"testing"
	"time"
)

func TestCut(t *testing.T) {
	const s = time.Second
	address := netip.MustParsePrefix("192.0.2.1/32")
	grant := func(c *Cut, now, until, rebinds time.Duration) {
		c.Granted(now, Lease{Client: "pc", Address: address, Until: until, Rebinds: rebinds, GivesUp: until})
	}
	for _, test := range []struct {
		name string
		play func(c *Cut) // The cut begins at 10 s. The client has a lease until 400 s, and rebinds at 350 s.
		want string       // a part of the failure, or "" for none
	}{
		{"a renewal leaves no time to rebind", func(c *Cut) {
			c.Visited(20 * s)
			grant(c, 200*s, 400*s, 0)
		}, "beside a majority"},
		{"the same renewal before the sign", func(c *Cut) {
			c.Visited(190 * s)
			grant(c, 200*s, 400*s, 0)
		}, ""},
		{"the majority renews", func(c *Cut) {
			c.Visited(20 * s)
			grant(c, 350*s, 2000*s, 1800*s)
		}, ""},
		{"the majority dies before the rebind", func(c *Cut) {
			c.Visited(20 * s)
			c.LoseMajority(300 * s)
		}, ""},
		{"the rest of a booking is withheld", func(c *Cut) {
			c.LoseMajority(20 * s)
			c.Asked(350*s, address, 200*s)
		}, "without a majority"},
		{"the rest comes at the second attempt", func(c *Cut) {
			c.LoseMajority(20 * s)
			c.Asked(350*s, address, 200*s)
			grant(c, 380*s, 550*s, 0)
		}, ""},
		{"the rest is too short to give", func(c *Cut) {
			c.LoseMajority(20 * s)
			c.Asked(390*s, address, 59*s)
		}, ""},
		{"a boot gets no answer", func(c *Cut) {
			c.LoseMajority(20 * s)
			c.Boots(100*s, address)
			c.Asked(104*s, address, 296*s)
		}, "without a majority"},
	} {
		var c Cut
		grant(&c, 0, 400*s, 350*s)
		c.Begin(10 * s)
		test.play(&c)
		c.End(1000 * s)
		got := strings.Join(c.Failures, "; ")
		if (got == "") != (test.want == "") || !strings.Contains(got, test.want) {
			t.Errorf("%s: got the failures %q, want %q", test.name, got, test.want)
		}
	}
}

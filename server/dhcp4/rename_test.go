package dhcp4

import (
	"strings"
	"testing"

	"port67/storage/config"
)

// A renewal with another name goes through the log, but not more often than every few seconds, and not without
// a leader. Option 81 reports the name that the lease has afterwards.
func TestRenewal_RFC4702_4_ChangesTheName(t *testing.T) {
	w := newWorld(t, testConfig())
	w.reconfigure(func(c *config.Config) { c.DDNS.Domain = ptr("example.org") })
	m, _ := dora(t, w, query(Discover, 1, with(optHostname, "first")), heard("", ""))
	addr := m.YIAddr.String()
	renew := func(sent, want string, logged bool) {
		t.Helper()
		a := w.exchange(query(Request, 1, with(optFQDN, "\x01\x00\x00"+sent)).from("", addr), heard(addr, "10.67.0.2"))
		has, told := w.lease(addr).Hostname, string(a.msg.option(optFQDN))
		if a.verdict() != ack || has != want || !strings.HasSuffix(told, want+".example.org") ||
			logged != (a.d.Proposal.Command != nil) || logged && !a.d.Proposal.Fallback {
			t.Errorf("sent %s: %v, named %q, told %q, proposal %+v; want %s, logged: %t", sent, a, has, told, a.d.Proposal, want, logged)
		}
	}
	w.advance(1)
	renew("FIRST.example.org", "first", false)
	renew("second", "second", true)
	renew("third", "second", false)
	w.advance(10)
	w.self.InTouch = false
	renew("third", "second", false)
	w.self.InTouch = true
	renew("third", "third", true)
}

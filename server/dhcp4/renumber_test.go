package dhcp4

import (
	"net/netip"
	"testing"

	"port67/storage"
	"port67/storage/config"
)

func TestRequest_V4_156_RenumberedLink(t *testing.T) {
	const old = "10.67.0.120"
	renumbered := func(w *world) {
		bound(1, old)(w)
		w.reconfigure(func(c *config.Config) {
			c.Subnets[0] = config.Subnet{Prefix: netip.MustParsePrefix("10.80.0.0/24"), Interfaces: []string{"eth0"}}
		})
	}
	routed := heard(old, "10.80.0.2")
	routed.Prefixes = []netip.Prefix{netip.MustParsePrefix("10.80.0.2/24")}
	runRequests(t, []requestCase{
		{"rebooting", renumbered, query(Request, 1, with(optRequestedAddress, old)), heard("", ""), nak, ""},
		{"rebinding", renumbered, query(Request, 1).from("", old), heard(old, ""), nak, ""},
		{"renewing", renumbered, query(Request, 1).from("", old), heard(old, addrN1.String()), nak, ""},
		{"renewing from an unknown link", renumbered, query(Request, 1).from("", old), routed, silent, ""},
		{"renewing without a lease", renumbered, query(Request, 2).from("", old), heard(old, addrN1.String()), silent, ""},
	})
}

func TestRequest_V4_016_V4_125_ServerIdentifierOfZeros(t *testing.T) {
	const a = "10.67.0.120"
	none := with(optServerID, "0.0.0.0")
	asks := query(Request, 1, with(optRequestedAddress, a), none)
	offered := func(xid uint32) func(*world) {
		return func(w *world) {
			q := query(Discover, 1, with(optRequestedAddress, a))
			q.XID = xid
			w.exchange(q, heard("", ""))
		}
	}
	runRequests(t, []requestCase{
		{"rebooting", bound(1, a), asks, heard("", ""), ack, a},
		{"renewing", bound(1, a), query(Request, 1, none).from("", a), heard(a, addrN1.String()), ack, a},
		{"rebinding", bound(1, a), query(Request, 1, none).from("", a), heard(a, ""), ack, a},
		{"after an offer", offered(asks.XID), asks, heard("", ""), ack, a},
		{"after an offer in another transaction", offered(asks.XID + 1), asks, heard("", ""), nak, ""},
	})
	w := newWorld(t, testConfig())
	bound(1, a)(w)
	got := w.exchange(query(Release, 1, none).from("", a), heard(a, addrN1.String()))
	if got.d.Proposal.Command == nil || got.result.Refusal != storage.Granted {
		t.Errorf("RELEASE: %v, want the address released", got)
	}
}

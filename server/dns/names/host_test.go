package names

import (
	"net/netip"
	"strings"
	"testing"

	"port67/storage/lease"
)

// If two hosts use one name, one of them gets it for both protocols. Hosts are distinguished by hardware
// address and DUID.
func TestWinners(t *testing.T) {
	duid := func(n byte) []byte { return []byte{0, 4, n} }
	four := func(a string, start lease.Instant, chaddr string) claim {
		return claim{"laptop", netip.MustParseAddr(a), start, lease.ClientIDKey([]byte("id " + chaddr)), 1, chaddr}
	}
	six := func(a string, start lease.Instant, n byte, chaddr string) claim {
		return claim{"laptop", netip.MustParseAddr(a), start, lease.AddressesKey(1, duid(n)), 1, chaddr}
	}
	withDUID := four("10.67.0.3", 3, "")
	withDUID.client = lease.ClientIDKey(append([]byte{255, 0, 0, 0, 1}, duid(3)...))
	onCard := withDUID
	onCard.chaddr = "a"
	for _, c := range []struct {
		what string
		all  []claim
		want string
	}{
		{"nobody", nil, ""},
		{"one host", []claim{four("10.67.0.1", 1, "a"), six("2001:db8::1", 1, 1, "a")}, "10.67.0.1 2001:db8::1"},
		{"one that cannot be recognised", []claim{four("10.67.0.1", 1, "a"), six("2001:db8::1", 1, 1, "")}, "10.67.0.1 2001:db8::1"},
		{
			"two, each with both protocols", []claim{
				four("10.67.0.1", 1, "a"), four("10.67.0.2", 4, "b"), six("2001:db8::1", 3, 1, "a"), six("2001:db8::2", 2, 2, "b"),
			}, "10.67.0.2 2001:db8::2",
		},
		{"the newer one has no IPv6", []claim{four("10.67.0.1", 1, "a"), four("10.67.0.2", 4, "b"), six("2001:db8::1", 3, 1, "a")}, "10.67.0.2"},
		{"the newer one has no IPv4", []claim{four("10.67.0.1", 1, "a"), six("2001:db8::2", 3, 2, "b")}, "2001:db8::2"},
		{
			"known by DUID", []claim{four("10.67.0.1", 2, "a"), withDUID, six("2001:db8::1", 9, 1, ""), six("2001:db8::3", 1, 3, "")},
			"10.67.0.1 2001:db8::1",
		},
		{"known by DUID, and newer", []claim{four("10.67.0.1", 2, "a"), withDUID, six("2001:db8::3", 1, 3, "")}, "10.67.0.3 2001:db8::3"},
		{"one DUID on two cards", []claim{six("2001:db8::1", 3, 1, "a"), six("2001:db8::2", 2, 1, "b")}, "2001:db8::1"},
		{
			"the card of the latest claim", []claim{onCard, six("2001:db8::1", 1, 3, "a"), six("2001:db8::2", 2, 3, "b")},
			"10.67.0.3 2001:db8::1",
		},
		{"several addresses", []claim{six("2001:db8::1", 1, 1, "a"), six("2001:db8::2", 2, 1, "a")}, "2001:db8::1 2001:db8::2"},
	} {
		var got []string
		for _, a := range (&Basis{claims: true}).winners(c.all) {
			got = append(got, a.String())
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %v, want %s", c.what, got, c.want)
		}
	}
}

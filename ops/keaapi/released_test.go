package keaapi_test

import (
	"fmt"
	"net/netip"
	"testing"

	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/lease"
)

const rack = `subnets:
  - {prefix: 10.1.0.0/24, kea-id: 1, pools: [10.1.0.5-10.1.0.99], early-reuse: on}
  - prefix: 2001:db8:1::/64
    kea-id: 1
    early-reuse: on
    pools: [2001:db8:1::5-2001:db8:1::99, {range: 2001:db8:2000::/48, length: 56}]
`

func TestDeleteLease_Released(t *testing.T) {
	for _, tt := range []struct {
		version, kind, first, second string
		bits                         uint8
		key                          func(id []byte) lease.Key
	}{
		{"4", "", "10.1.0.5", "10.1.0.6", 0, lease.ClientIDKey},
		{"6", "IA_NA", "2001:db8:1::5", "2001:db8:1::6", 0, func(id []byte) lease.Key { return lease.AddressesKey(0, id) }},
		{"6", "IA_PD", "2001:db8:2000::", "2001:db8:2000:100::", 56, func(id []byte) lease.Key { return lease.PrefixesKey(0, id) }},
	} {
		t.Run(tt.first, func(t *testing.T) {
			n := serve(t)
			c, problems := configfile.Decode("dhcp.yaml", []byte(rack))
			if len(problems) > 0 {
				t.Fatal(problems)
			}
			must := func(results ...storage.Result) {
				t.Helper()
				if results[0].Refusal != storage.Granted {
					t.Fatal(results[0].Detail)
				}
			}
			must(n.cluster.Configure(c, rack))
			old, next := tt.key([]byte{0, 9, 9, 1}), tt.key([]byte{0, 9, 9, 2})
			first, second := netip.MustParseAddr(tt.first), netip.MustParseAddr(tt.second)
			bind := func(k lease.Key, a netip.Addr) {
				t.Helper()
				must(n.cluster.Apply(storage.Bind{Client: storage.Client{Key: k}, Addr: a, Bits: tt.bits, Mode: storage.Selecting})...)
			}
			use := func() {
				t.Helper()
				bind(old, first)
				must(n.cluster.Apply(storage.Release{Key: old, Addr: first, Bits: tt.bits})...)
			}
			del := func(arguments string, result int, holder lease.Key) {
				t.Helper()
				if tt.kind != "" {
					arguments += fmt.Sprintf(`,"type":%q`, tt.kind)
				}
				got := n.ask(t, "dhcp"+tt.version, "lease"+tt.version+"-del", "{"+arguments+"}")
				var l lease.Lease
				n.cluster.Read(func(v storage.View) { l, _ = v.Lease(first) })
				if int(got.Result) != result || l.Client != holder {
					t.Fatalf("%s: got %d %q and the holder %v, want %d and %v", arguments, got.Result, got.Text, l.Client, result, holder)
				}
			}
			byAddress := fmt.Sprintf(`"ip-address":%q`, first)
			byClient := fmt.Sprintf(`"subnet-id":1,"identifier-type":%q,"identifier":"00:09:09:01"`,
				map[string]string{"4": "client-id", "6": "duid"}[tt.version])

			use()
			del(byAddress, 0, "")
			del(byAddress, 3, "")
			use()
			bind(old, second)
			del(byClient, 0, old) // The running lease comes first.
			del(byClient, 0, "")
			use()
			bind(next, first)
			del(byClient, 3, next)
			del(byAddress+","+byClient, 3, next)
		})
	}
}

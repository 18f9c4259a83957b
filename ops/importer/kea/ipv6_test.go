package kea_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"port67/ops/importer"
	"port67/ops/importer/kea"
	"port67/storage/lease"
)

const leaseHeader6 = "address,duid,valid_lifetime,expire,subnet_id,pref_lifetime,lease_type,iaid,prefix_len," +
	"fqdn_fwd,fqdn_rev,hostname,hwaddr,state,user_context,hwtype,hwaddr_source,pool_id"

// TestLeases6_Columns checks files of older releases with fewer columns, and that an IA is identified by its
// type, IAID and DUID.
func TestLeases6_Columns(t *testing.T) {
	duid := []byte{0, 3, 0, 1, 2, 0x67, 0, 0, 0, 1}
	const text = "00:03:00:01:02:67:00:00:00:01"
	header := strings.Split(leaseHeader6, ",")
	for row, want := range map[string]struct {
		unit string
		key  lease.Key
	}{
		"2001:db8::5," + text + ",3600,1700003600,1,1800,0,7,128,0,0,pc,02:67:00:00:00:01,0,,1,2,0": {
			"2001:db8::5", lease.AddressesKey(7, duid),
		},
		"2001:db8:1000::," + text + ",3600,1700003600,1,1800,2,8,56,0,0,,,0,,1,2,0": {
			"2001:db8:1000::/56", lease.PrefixesKey(8, duid),
		},
		"2001:db8::6,00:00:00,3600,1700003600,1,0,0,0,128,0,0,,,1,,1,2,0": {"2001:db8::6", ""},
	} {
		for columns := 12; columns <= len(header); columns++ {
			fields := strings.Split(row, ",")
			if want.key == "" && columns < 14 {
				continue // Such files had no declined leases.
			}
			got := readAll(t, strings.Join(header[:columns], ",")+"\n"+strings.Join(fields[:columns], ",")+"\n").All()
			if len(got) != 1 || got[0].Unit() != want.unit || got[0].Key() != want.key {
				t.Errorf("%d columns of %s: %+v", columns, row, got)
			}
		}
	}
}

// TestLeases6_NotImported checks that unsupported or invalid leases are reported with a reason.
func TestLeases6_NotImported(t *testing.T) {
	for row, want := range map[string]string{
		"2001:db8::5,00:01:02,3600,1700003600,1,0,1,7,128,0,0,,,0,,1,2,0": "IA_TA",
		"2001:db8::5,00:01:02,3600,1700003600,1,0,0,7,128,0,0,,,4,,1,2,0": "registered it",
		"2001:db8::5,00:01:02,3600,1700003600,1,0,2,7,56,0,0,,,0,,1,2,0":  "is not a prefix that can be delegated",
		"2001:db8::5,00:00:00,3600,1700003600,1,0,0,7,128,0,0,,,0,,1,2,0": "has no client identifier, DUID or hardware address",
		"10.67.0.5,00:01:02,3600,1700003600,1,0,0,7,128,0,0,,,0,,1,2,0":   "is not an IPv6 address",
	} {
		got := readAll(t, leaseHeader6+"\n"+row+"\n")
		if text := got.Report.Text(importer.Omitted); len(got.All()) != 0 || !strings.Contains(text, want) {
			t.Errorf("%s: %d leases, and no %q in %s", row, len(got.All()), want, text)
		}
	}
}

// TestLeases6_RelayAgents checks that the options of the relay agent closest to the client are converted to
// option 82.
func TestLeases6_RelayAgents(t *testing.T) {
	got := readAll(t, leaseHeader6+"\n2001:db8::5,00:01:02,3600,1700003600,1,0,0,7,128,0,0,,,0,"+
		`{ "ISC": { "relay-info": [ { "hop": 1&#x2c "options": "0x00120001AA" }&#x2c `+
		`{ "hop": 0&#x2c "options": "0x00120001BB002500060000007E4142" } ] } },1,2,0`+"\n").All()
	if len(got) != 1 || string(got[0].RelayInfo) != "\x01\x01\xbb\x02\x02AB" {
		t.Errorf("%+v", got)
	}
}

// TestImport6_PoolsOfPrefixes checks that a reserved prefix does not become open to all clients, and that no
// delegated prefix contains the addresses of a link.
func TestImport6_PoolsOfPrefixes(t *testing.T) {
	for name, c := range map[string]struct {
		subnet string
		want   []string
	}{
		"a reservation that is left out": {
			`"pools": [{"pool": "2001:db8:1::/80"}], "reservations": [{"duid": "000102", "ip-addresses": ["2001:db8:9::1"],
				"prefixes": ["2001:db8:2::/56"]}]`, []string{"2001:db8:1::/80"},
		},
		"a prefix around the link": {
			`"pools": [{"pool": "2001:db8:1::/64"}], "reservations": [{"duid": "000102", "prefixes": ["2001:db8:1::/48"]}]`,
			[]string{"2001:db8:1::/64"},
		},
		"a pool around the link": {
			`"pools": [{"pool": "2001:db8:1::/80"}],
				"pd-pools": [{"prefix": "2001:db8:1::", "prefix-len": 62, "delegated-len": 64}]`,
			[]string{"2001:db8:1::/80", "2001:db8:1:1::/64", "2001:db8:1:2::/63"},
		},
	} {
		out := load(t, `{"Dhcp6": {"subnet6": [{"subnet": "2001:db8:1::/64", `+c.subnet+`}]}}`)
		s := out.Config.Subnets[0]
		var got []string
		for _, p := range s.Pools {
			got = append(got, p.Range.String())
		}
		if diff := cmp.Diff(c.want, got); diff != "" || len(s.Exclude) > 0 {
			t.Errorf("%s: excluded %v, pools:\n%s", name, s.Exclude, diff)
		}
	}
}

// TestImport6_ServerDUID checks that an invalid file is refused, and that the error names the right file.
func TestImport6_ServerDUID(t *testing.T) {
	_, err := kea.ImportFrom(kea.Sources{ServerDUIDs: []importer.File{{Name: "x", Text: []byte("{}")}}})
	if err == nil || !strings.Contains(err.Error(), kea.ServerDUIDFile) {
		t.Errorf("%v", err)
	}
}

// TestClasses_OfReservations6 checks that DHCPv6 clients are matched by their DUID.
func TestClasses_OfReservations6(t *testing.T) {
	out := load(t, `{"Dhcp6": {"client-classes": [{"name": "routers"}], "subnet6": [{"subnet": "2001:db8::/64",
		"pools": [{"pool": "2001:db8::/64", "client-class": "routers"}],
		"reservations": [{"duid": "00:03:00:01", "client-classes": ["routers"]}]}]}}`)
	if got := out.Config.Classes[0].Test; got != `pkt6.duid in [b"\x00\x03\x00\x01"]` {
		t.Errorf("the clients of a class are found by %s", got)
	}
}

// TestImport6_CableModems checks both of Kea's spaces for cable modem options, of which Kea sends only one.
func TestImport6_CableModems(t *testing.T) {
	const text = `{"Dhcp6": {"option-data": [{"space": %q, "name": "device-type", "data": "ECM"}],
		"subnet6": [{"subnet": "2001:db8:1::/64"}]}}`
	if o := load(t, fmt.Sprintf(text, "vendor-4491")).Config.Options6; len(o) != 1 ||
		string(o[0].Data[0]) != "\x00\x00\x11\x8b\x00\x02\x00\x03ECM" {
		t.Errorf("vendor-4491 became %+v", o)
	}
	out := load(t, fmt.Sprintf(text, "docsis3-v6"))
	if !slices.ContainsFunc(out.Report.Entries, func(r importer.Entry) bool {
		return r.Verdict == importer.Omitted && strings.Contains(r.Todo, "vendor-4491")
	}) || out.Config.Options6 != nil {
		t.Errorf("docsis3-v6 became %+v, and the report is %+v", out.Config.Options6, out.Report)
	}
}

// Kea sends a name to a client that sends none only where it updates the DNS and replaces missing names.
func TestImport6_UnaskedNames(t *testing.T) {
	const updates, replaces = `"dhcp-ddns": {"enable-updates": true}, `, `"ddns-replace-client-name": "always", `
	for _, c := range []struct {
		global, subnet string
		want           bool
	}{
		{updates + replaces, "", true},
		{updates, `"ddns-replace-client-name": "when-not-present", `, true},
		{updates, "", false},
		{replaces, "", false},
		{updates + replaces, `"ddns-send-updates": false, `, false},
		{updates + replaces, `"ddns-replace-client-name": "when-present", `, false},
	} {
		out := load(t, `{"Dhcp6": {`+c.global+`"shared-networks": [{"name": "a", "subnet6": [{`+c.subnet+
			`"subnet": "2001:db8:1::/64"}]}]}}`)
		if got := slices.Contains(out.Config.Subnets[0].AlwaysSend6, 39); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

package keaapi_test

import (
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
)

// Requests of real programs that the recording of Kea 2.2 does not cover, one per row.
func TestPrograms(t *testing.T) {
	n := serve(t)
	const subnet = "subnet[172195840]."
	for _, c := range []struct {
		program, service, command, arguments string
		result                               int
		want                                 string // in the text or in the arguments
	}{
		{"Stork, declined leases", "dhcp4", "lease4-get-by-hw-address", `{"hw-address":""}`, 0, `"state":1`},
		{"Stork, declined leases", "dhcp6", "lease6-get-by-duid", `{"duid":"0"}`, 3, "0 IPv6 lease(s) found."},
		{"Stork, by a hardware address", "dhcp6", "lease6-get-by-duid", `{"duid":"02:67:00:00:00:05"}`, 3, "0 IPv6 lease(s) found."},
		{"Stork, hosts to change", "dhcp4", "reservation-get-page", `{"subnet-id":172195840,"limit":9,"source-index":1}`, 0, `"source-index":1`},
		{"Stork, after a change", "dhcp4", "config-write", ``, 0, "stored"},
		{"Kea 3.2's users", "dhcp4", "lease4-get-by-state", `{"state":1}`, 0, `"state":1`},
		{"Kea 3.2's users", "dhcp4", "lease4-get-by-state", `{"state":0}`, 0, `"state":0`},
		{"Kea 3.2's users", "dhcp4", "lease4-get-by-state", `{"state":3}`, 3, "0 IPv4 lease(s) found."},
		{"a state by name", "dhcp4", "lease4-get-by-state", `{"state":"declined"}`, 0, `"state":1`},
		{"a state by name", "dhcp4", "lease4-get-by-state", `{"state":"default","subnet-id":0}`, 0, `"state":0`},
		{"a state by name", "dhcp4", "lease4-get-by-state", `{"state":"bound"}`, 1, "not recognized"},
		{"one subnet", "dhcp4", "lease4-get-by-state", `{"state":0,"subnet-id":172228736}`, 0, "1 IPv4 lease(s) found."},
		{"no such subnet", "dhcp4", "lease4-get-by-state", `{"state":0,"subnet-id":9}`, 3, "0 IPv4 lease(s) found."},
		{"a wrong filter", "dhcp4", "lease4-get-all", `[172228736]`, 1, "not a map"},
		{"a wrong filter", "dhcp6", "lease6-del", `{"ip-address":"2001:db8:67::5","type":"IA_TA"}`, 1, "IA_TA"},
		{"a type by number", "dhcp6", "lease6-get", `{"ip-address":"2001:db8:1000:ab00::","type":"2"}`, 0, "IA_PD"},
		{"PHP's empty map", "dhcp4", "lease4-get-all", `[]`, 0, "lease(s) found."},
		{"unset fields", "dhcp4", "lease4-get-all", `{"subnet-id":null}`, 0, "lease(s) found."},
		{"Stork, a deletion", "dhcp4", "reservation-del", `{"identifier-type":"hw-address","identifier":"026700000099",` +
			`"subnet-id":172195840,"operation-target":"memory"}`, 3, "not found"},
		{"Stork, a refused edit", "dhcp4", "reservation-add", `{"reservation":{"hw-address":"02:67:00:00:00:99",` +
			`"subnet-id":172195840,"client-classes":["a"]}}`, 1, "deleted now, and must be saved again"},
		{"Kea's manual", "dhcp4", "lease4-del", `{"ip-address":"10.67.1.77","update-ddns":true}`, 3, "not found"},
		{"Kea's manual", "dhcp4", "config-write", `{"filename":"kea.json"}`, 0, "stored"},
		{"NAV and kea-exporter, pools", "dhcp4", "config-get", ``, 0, `"pool-id":0`},
		{"NAV and kea-exporter, pools", "dhcp4", "statistic-get-all", ``, 0, subnet + "pool[0].assigned-addresses"},
		{"kea-exporter, prefixes", "dhcp6", "statistic-get-all", ``, 0, "pd-pool[1].total-pds"},
		{"Munin and Zabbix", "dhcp4", "statistic-get", `{"name":"pkt4-offer-sent"}`, 0, `{"pkt4-offer-sent":[[3,`},
		{"Munin and Zabbix", "dhcp4", "statistic-get", `{"name":"pkt4-none"}`, 0, `{}`},
		{"scripts for cron", "dhcp4", "leases-reclaim", `{"remove":true}`, 0, "Nothing to reclaim"},
		{"pykeadhcp", "dhcp4", "network4-list", ``, 3, "0 IPv4 network(s) found"},
		{"pykeadhcp", "dhcp4", "network4-get", `{"name":"floor-2"}`, 3, "No 'floor-2' shared network found"},
	} {
		got := n.ask(t, c.service, c.command, c.arguments)
		if got.Result != c.result || !strings.Contains(got.Text+got.words(t), c.want) {
			t.Errorf("%s: %s %s: got %d %q %s, want %d %s", c.program, c.command, c.arguments, got.Result, got.Text,
				got.words(t), c.result, c.want)
		}
	}
}

func TestNetworks(t *testing.T) {
	n := serve(t)
	configs := adminv1.NewConfigServiceClient(n.root)
	now, err := configs.GetConfig(t.Context(), &adminv1.GetConfigRequest{})
	if err != nil {
		t.Fatal(err)
	}
	const shared = "shared-networks:\n  - {name: floor-2, subnets: [10.67.0.0/16]}\n"
	_, err = configs.ApplyConfig(t.Context(), &adminv1.ApplyConfigRequest{Source: shared + now.GetRevision().GetSource()})
	if err != nil {
		t.Fatal(err)
	}
	got := n.ask(t, "dhcp4", "network4-list", "")
	if want := `{"shared-networks":[{"name":"floor-2"}]}`; got.words(t) != want {
		t.Errorf("got %s, want %s", got.words(t), want)
	}
	got = n.ask(t, "dhcp4", "network4-get", `{"name":"floor-2"}`)
	if words := got.words(t); !strings.Contains(words, `"name":"floor-2"`) || !strings.Contains(words, `"subnet":"10.67.0.0/16"`) ||
		strings.Contains(words, "10.68.0.0") {
		t.Errorf("got %s, want floor-2 with its subnet alone", words)
	}
	if got = n.ask(t, "dhcp6", "network6-list", ""); got.Result != 3 {
		t.Errorf("IPv6: got %v, want none", got)
	}
}

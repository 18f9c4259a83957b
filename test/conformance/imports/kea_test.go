//go:build lab

package imports

import (
	"flag"
	"os"
	"strings"
	"testing"
)

var fileKea = flag.String("kea", "testdata/kea-dhcp4.conf", "a configuration of Kea, for TestKea_Files")

// keaServer returns Kea with the intended differences that occur with any configuration.
func keaServer() *Server {
	s := Kea()
	s.Usual = []Usual{
		{"we send the default T1 and T2, whereas Kea leaves them to the client", func(d *Difference) bool {
			return (d.What == "option 58" || d.What == "option 59") && d.Theirs == ""
		}},
		{"the broadcast address is sent on request, even if it is not configured", func(d *Difference) bool {
			return d.What == "option 28" && d.Theirs == ""
		}},
		{"the header fields are also sent as options on request", func(d *Difference) bool {
			return (d.What == "option 66" || d.What == "option 67") && d.Theirs == ""
		}},
		{"the network address is never assigned", func(d *Difference) bool {
			return (d.What == "address" || d.What == "choice") && strings.HasSuffix(d.Theirs, ".0")
		}},
	}
	return s
}

// keaHead is the common start of the test configurations.
const keaHead = `{"Dhcp4": {"interfaces-config": {"interfaces": ["eth0"]}, ` +
	`"lease-database": {"type": "memfile", "persist": false}, `

// TestKea compares kea-dhcp4 with a node that runs the imported configuration, for each part of Kea's
// grammar.
func TestKea(t *testing.T) {
	b := New(t)
	for _, c := range []Case{{
		// Levels, lease times, timers, the meaning of empty values at each level, and reservations.
		Config: keaHead + `"valid-lifetime": 4000, "min-valid-lifetime": 1000, "max-valid-lifetime": 9000,
			"renew-timer": 999, "next-server": "10.67.0.9", "boot-file-name": "all.0", "authoritative": true,
			"ddns-qualifying-suffix": "example.org",
			"option-data": [{"name": "domain-name", "data": "example.org"}, {"name": "log-servers", "data": "10.67.0.1"},
				{"name": "log-servers", "data": "10.67.0.2", "always-send": true}, {"name": "default-ip-ttl", "data": "064"},
				{"name": "ip-forwarding", "data": "True"}, {"name": "interface-mtu", "data": "01500"}],
			"subnet4": [{"id": 1, "subnet": "10.67.0.0/16", "valid-lifetime": 3600, "server-hostname": "",
				"pools": [{"pool": "10.67.1.0-10.67.1.99"}], "option-data": [{"name": "routers", "data": "10.67.0.1"}],
				"reservations": [
					{"hw-address": "02:67:00:00:00:01", "ip-address": "10.67.0.100", "hostname": "Lab_Printer"},
					{"hw-address": "02:67:00:00:00:02", "ip-address": "10.67.0.102", "next-server": "0.0.0.0",
						"boot-file-name": "", "server-hostname": "", "option-data": [], "client-classes": []},
					{"duid": "00:03:00:01:02:67", "ip-address": "10.67.0.103"}]},
				{"id": 2, "subnet": "10.68.0.0/24", "next-server": "0.0.0.0", "calculate-tee-times": true,
					"reservations": [{"circuit-id": "'port-7'", "ip-address": "10.68.0.7"}], "pools": [
						{"pool": "10.68.0.10-10.68.0.99", "option-data": [{"name": "domain-name", "data": "pool"}]}]}]}}`,
		Clients: []Client{
			{Name: "any"}, {Name: "wants long", Lease: 100_000_000}, {Name: "wants short", Lease: 1, Asks: []byte{}},
			{Name: "printer", Hardware: "02:67:00:00:00:01"}, {Name: "empty", Hardware: "02:67:00:00:00:02"},
			{Name: "by DUID", ClientID: "\xff\x01\x02\x03\x04\x00\x03\x00\x01\x02\x67"},
			{Name: "relayed", Relay: "10.68.0.1"}, {Name: "nowhere", Relay: "10.99.0.1"},
			{Name: "at a port", Relay: "10.68.0.1", Info: "\x01\x06port-7"},
		},
		Known: []Known{{"wants short: option 58", "a T1 later than our T2 is replaced with half of the lease time"}},
	}, {
		// Classes: their order, additional classes, classes from reservations, and precedence of subnet options.
		Config: keaHead + `"valid-lifetime": 3600,
			"client-classes": [
				{"name": "known", "test": "member('KNOWN')", "boot-file-name": "known"},
				{"name": "phones", "test": "substring(option[60].hex, 0, 4) == 'acme'", "valid-lifetime": 600,
					"boot-file-name": "phone", "option-data": [{"name": "domain-name", "data": "class.example.org"},
						{"name": "tftp-server-name", "data": "phones"}]},
				{"name": "late", "test": "option[60].exists", "only-if-required": true, "boot-file-name": "late",
					"next-server": "10.67.0.7", "option-data": [{"name": "log-servers", "data": "10.67.0.3"}]},
				{"name": "made", "test": "substring(hexstring(pkt4.mac, ':'), 0, 11) == '02:67:99:00'",
					"server-hostname": "made"},
				{"name": "DROP", "test": "option[60].hex == 'bad'"}],
			"option-data": [{"name": "domain-name", "data": "example.org"}, {"name": "log-servers", "data": "10.67.0.1"}],
			"subnet4": [{"id": 1, "subnet": "10.67.0.0/16", "require-client-classes": ["late"],
				"pools": [{"pool": "10.67.1.0-10.67.1.99"}, {"pool": "10.67.2.0-10.67.2.99", "client-class": "phones"}],
				"reservations": [{"hw-address": "02:67:00:00:00:01", "ip-address": "10.67.0.100"}]},
				{"id": 2, "subnet": "10.68.0.0/24", "pools": [{"pool": "10.68.0.10-10.68.0.99"}],
					"option-data": [{"name": "domain-name", "data": "subnet.example.org"}]}]}}`,
		Clients: []Client{
			{Name: "any"}, {Name: "phone", Vendor: "acme-7"}, {Name: "other", Vendor: "other"},
			{Name: "bad", Vendor: "bad"}, {Name: "known", Hardware: "02:67:00:00:00:01"},
			{Name: "known phone", Hardware: "02:67:00:00:00:01", Vendor: "acme-7"},
			{Name: "made", Hardware: "02:67:99:00:00:01"}, {Name: "relayed phone", Vendor: "acme-7", Relay: "10.68.0.1"},
		},
	}, {
		// Links: shared networks, relay agents with addresses outside the subnet, and subnet selection by class.
		Config: keaHead + `"valid-lifetime": 3600,
			"client-classes": [{"name": "phones", "test": "option[60].hex == 'acme'"}],
			"shared-networks": [{"name": "floor", "relay": {"ip-addresses": ["10.99.0.1"]}, "subnet4": [
				{"id": 1, "subnet": "10.67.0.0/16", "pools": [{"pool": "10.67.1.0-10.67.1.99"}]},
				{"id": 2, "subnet": "10.68.0.0/24", "client-class": "phones", "pools": [{"pool": "10.68.0.10-10.68.0.99"}]}]}],
			"subnet4": [
				{"id": 3, "subnet": "10.69.0.0/24", "client-class": "phones", "relay": {"ip-addresses": ["10.98.0.1"]},
					"pools": [{"pool": "10.69.0.10-10.69.0.99"}]},
				{"id": 4, "subnet": "10.70.0.0/24", "relay": {"ip-addresses": ["10.98.0.1"]},
					"pools": [{"pool": "10.70.0.10-10.70.0.99"}]}]}}`,
		Clients: []Client{
			{Name: "any"}, {Name: "far", Relay: "10.99.0.1"}, {Name: "by class", Relay: "10.98.0.1"},
			{Name: "phone", Relay: "10.98.0.1", Vendor: "acme"}, {Name: "nowhere", Relay: "10.97.0.1"},
		},
	}} {
		b.Compare(keaServer(), c)
	}
}

// TestKea_Files tests the file given with -kea, or else a sample, with guessed clients.
func TestKea_Files(t *testing.T) {
	text, err := os.ReadFile(*fileKea)
	if err != nil {
		t.Fatal(err)
	}
	New(t).Compare(keaServer(), Case{Config: string(text)})
}

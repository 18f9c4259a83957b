//go:build lab

package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/storage/config"
)

// laterKey is a text with keys of a feature level. It continues the list of subnets of a configuration,
// unless it begins with the key part.
type laterKey struct {
	level uint32
	text  string
}

func laterKeys() []laterKey {
	const subnet, six = "  - {prefix: 10.71.0.0/24, ", `  - {prefix: "2001:db8:71::/64", `
	return []laterKey{
		{3, upgradeIPv6},
		{3, six + `pools: [{range: "2001:db8:7100::/48", length: 56, limit: 9, uplink: 0/64}], ` +
			`reservations: [{duid: "00:03:00:01:02:67:00:00:00:01", prefix: "2001:db8:7100::/56"}]}`},
		{3, six + "lease: {preferred: 50%}}"},
		{3, subnet + "name: Office}"},
		{3, subnet + "note: upstairs}"},
		{3, subnet + "kea-id: 7}"},
		{3, subnet + "interfaces: [eth9]}"},
		{3, `server-duids: ["00:03:00:01:02:67:00:00:00:02"]`},
		{3, "preference: 7"},
		{3, "unicast: ignore"},
		{3, `options6: {dns-servers: ["2001:db8::53"]}`},
		{3, "always-send6: [dns-servers]"},
		{3, "never-send6: [dns-servers]"},
		{3, "by-class: [{classes: [known], boot-file-name: shim.efi}]"},
		{3, "ddns: {domain: dhcp.example.org, transfer: [127.0.0.1]}"},
		{3, "ddns-zones: [{zone: example.org, servers: [127.0.0.1]}]"},
		{3, `event-receivers: [{name: ipam, url: "https://127.0.0.1:9/hook"}]`},
		{4, six + `interface-ids: ["text:port-1"]}`},
		{4, `event-receivers: [{name: chat, url: "https://127.0.0.1:9/hook", format: text}]`},
		{4, "always-send6: [preference]"},
		{10, "always-send6: [client-fqdn]"},
		{5, subnet + "server-identifier: 192.0.2.67}"},
		{5, "no-boot-file: on"},
		{5, "reservation-sources: [{name: cmdb}]"},
		{5, "next-server: node"},
		{5, `boot-scripts: {boot.ipxe: "#!ipxe"}`},
		{5, `options: {boot-file-name: {template: "{{name}}.json"}}`},
		{5, `deny: ["label:os=none"]`},
		{5, "identity: {card-handover: on}"},
		{5, `reservations: [{hardware: "02:67:00:00:00:01", hostname: door, user-context: '{"asset":7}'}]`},
		{7, `reservations: [{hardware: "02:67:00:00:00:01", hostname: door, keep: on}]`},
		{6, `options: {tftp-server-address: {template: "{{node}}"}}`},
		{8, "identity: {old-device-gone: on}"},
		{8, subnet + "lease: 2h}"},
		{6, "boot-all-subnets: on"},
		{12, "option-definitions: [{name: phone-settings, code: 156, type: text}]"},
		{12, subnet + "options: {mud-url: ftp.example.org}}"},
		{12, "ddns: {domain: dhcp.example.org, generate: ip}"},
		{12, "part: lab\nsubnets: [{prefix: 10.72.0.0/24}]"},
		{11, `event-receivers: [{name: ipam, url: "https://127.0.0.1:9/hook", events: [import]}]`},
		{6, subnet + "without-quorum: {reservations: on, lease: 10m}}"},
		{6, "reservation-sources: [{name: cmdb, columns: [address=host_ip]}]"},
		{6, "reservation-sources: [{name: cmdb, start-paused: on}]"},
	}
}

// Every key that has a feature level is in laterKeys, so that the upgrades try it.
func TestUpgrade_P16_TriesEveryKey(t *testing.T) {
	tables := reflect.ValueOf(config.Keys())
	for i := range tables.NumField() {
		for _, entry := range tables.Field(i).Seq2() {
			name, level := entry.FieldByName("Name").String(), uint32(entry.FieldByName("Since").Uint())
			last := name[strings.LastIndex(name, ".")+1:]
			tried := func(k laterKey) bool { return k.level == level && strings.Contains(k.text, last+":") }
			if level > 1 && !slices.ContainsFunc(laterKeys(), tried) {
				t.Errorf("the key %s of feature level %d is missing in laterKeys", name, level)
			}
		}
	}
}

// fileWith writes a configuration with k. Above level 3, it also has the IPv6 subnets of that level.
func (r *rig) fileWith(k laterKey) string {
	text, file := rigConfig, filepath.Join(r.Dir(), "later.yaml")
	if k.level > 3 {
		text += upgradeIPv6
	}
	if strings.HasPrefix(k.text, "part:") { // A part cannot repeat the subnets of the main text.
		text = ""
	}
	r.must(os.WriteFile(file, []byte(text+k.text+"\n"), 0o600))
	return file
}

// tryLaterFeatures uses the features above the cluster's level on n2, after it has made the given node the
// leader. Keys and commands must be refused and change nothing, and a forced deletion must still work.
// It returns the number of refusals.
func (r *rig) tryLaterFeatures(level uint32, leader int) (refusals int) {
	r.t.Helper()
	ctl := func(i int, args ...string) string {
		r.t.Helper()
		out, err := r.Ctl(r.t.Context(), i, args...)
		r.must(err)
		return out
	}
	ctl(2, "cluster", "transfer", r.Node(leader).Name)
	r.steady(2)
	needs := func(later uint32, command string) {
		r.t.Helper()
		if later <= level {
			return
		}
		refusals++
		want := fmt.Sprintf("needs feature level %d, but the cluster is at %d", later, level)
		if out, err := r.at(2).try(command); err == nil || !strings.Contains(out, want) {
			r.t.Fatalf("%s, while n%d leads: got %v, %s, want %q", command, leader, err, out, want)
		}
	}
	was := ctl(2, "config", "history")
	for _, k := range laterKeys() {
		needs(k.level, "dhcpctl config apply --yes "+r.fileWith(k))
	}
	const key = `key "port67" { algorithm hmac-sha256; secret "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="; };`
	needs(3, "echo '"+key+"' | dhcpctl zone key add port67")
	if now := ctl(2, "config", "history"); now != was {
		r.t.Errorf("configurations were refused, and the history is\n%s, not\n%s", now, was)
	}

	host, err := r.AddHost(r.t.Context(), "", LAN, "")
	r.must(err)
	device, err := r.StartClient(host, Udhcpc, 600)
	r.must(err)
	bound, err := device.Await(r.t.Context(), "bound", 40*time.Second)
	device.End()
	r.must(err)
	ctl(2, "lease", "delete", bound.Address, "--force", "--yes")
	r.steady(2)
	for _, n := range r.Nodes() {
		if l := r.leases(n.Index)[bound.Address]; strings.HasSuffix(l.Status, "BOUND") {
			r.t.Errorf("%s still has the deleted lease %+v", n.Name, l)
		}
	}
	return refusals
}

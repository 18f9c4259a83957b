package importer_test

import (
	"io/fs"
	"regexp"
	"strings"
	"testing"

	"port67/ops/importer/dnsmasq"
	"port67/ops/importer/kea"
)

// dnsmasqField matches a field with the separator before it.
var dnsmasqField = regexp.MustCompile(`[=,]("[^"]*"|[^,]*)`)

// dnsmasqChanges names each line by its key, and each field by the key and its text, such as dhcp-host=id:*.
func dnsmasqChanges(sample string) (out []change) {
	nameOf := func(text string) string { return strings.Split(text, "=")[0] }
	for _, l := range linesOf(sample, nameOf) {
		out = append(out, l.remove())
		fields := dnsmasqField.FindAllStringIndex(l.text, -1)
		if len(fields) == 0 {
			out = append(out, l.replace(surplus, len(l.text), len(l.text), "=off"))
		}
		key := l.path
		for i, at := range fields {
			field := l.text[at[0]+1 : at[1]]
			l.path = key + "=" + field
			out = append(out, l.replace(otherValue, at[0]+1, at[1], another(field)))
			out = append(out, l.replace(surplus, at[1], at[1], ","+another(field)))
			out = append(out, l.replace(surplus, at[0]+1, at[0]+1, another(field)+","))
			if i > 0 {
				out = append(out, l.replace(removed, at[0], at[1], ""))
			}
		}
	}
	return out
}

func checkDnsmasq(t *testing.T, name string, exempt map[string][]string) {
	t.Helper()
	addrs := []string{"10.67.0.2/24", "2001:db8::2/64"}
	host := dnsmasq.Sources{
		Open:       func(string) ([]byte, error) { return nil, fs.ErrNotExist },
		Addrs:      addrs,
		Interfaces: []dnsmasq.Interface{{Name: "eth0", Addrs: addrs}},
	}
	effects{
		read:    func(src []byte) (*kea.Imported, error) { return dnsmasq.Import(name, src, host) },
		sample:  readSample(t, name),
		changes: dnsmasqChanges,
		exempt:  byElement(exempt),
	}.check(t)
}

func TestEffects_Dnsmasq(t *testing.T) {
	t.Parallel()
	checkDnsmasq(t, "dnsmasq.conf", map[string][]string{
		"this concerns the process, its logs or its scripts": {
			"bind-interfaces: removed", "log-dhcp: removed", "quiet-*: removed", "script-*: removed",
			"dhcp-scriptuser*", "dhcp-leasefile*", "tftp-no-fail: removed", "tftp-max*",
		},
		"the nodes find boot files in any case of letters": {"tftp-lowercase: removed"},
		"this concerns only the DNS service":               {"domain=local: removed"},
		"the other address is in the same subnet": {
			"dhcp-range=10.69.0.0: other value", "shared-network=10.70.0.0: other value",
		},
		"the subnet implies the value":                              {"dhcp-range=255.255.255.0: removed"},
		"a reserved address belongs to the hardware address anyway": {`dhcp-host=id:\*: removed`},
	})
	checkDnsmasq(t, "dnsmasq-more.conf", map[string][]string{
		"dnsmasq announces itself as the DNS server only on port 53": {"port=5300"},
	})
}

package importer_test

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"port67/ops/importer/kea"
)

// keaKey matches the key with which a line of indented JSON begins.
var keaKey = regexp.MustCompile(`^"([^"]*)": `)

// keaChanges names each element by its keys, such as Dhcp4.subnet4.pools.pool.
func keaChanges(sample string) (out []change) {
	nameOf := func(text string) string { return strings.Trim(keaKey.FindString(text), `": `) }
	for _, l := range linesOf(sample, nameOf)[1:] {
		from := len(keaKey.FindString(l.text))
		value := strings.TrimSuffix(l.text[from:], ",")
		to := from + len(value)
		if strings.HasSuffix(l.path, ".data") {
			l.path += "=" + strings.Trim(value, `"`)
		}
		out = append(out, l.remove())
		switch {
		case value == "{":
			out = append(out, l.replace(surplus, to, to, `"surplus": 1,`))
		case value == "[":
		case from == 0:
			out = append(out, l.replace(otherValue, from, to, another(value)))
			out = append(out, l.replace(surplus, to, to, ", "+another(value)))
		default:
			out = append(out, l.replace(otherValue, from, to, another(value)))
		}
		if strings.HasPrefix(value, `"`) {
			out = append(out, l.replace(surplus, to-1, to-1, ", 7"))
		}
	}
	return out
}

func checkKea(t *testing.T, name string, exempt map[string][]string) {
	t.Helper()
	var sample bytes.Buffer
	if err := json.Indent(&sample, []byte(readSample(t, name)), "", " "); err != nil {
		t.Fatal(err)
	}
	effects{
		read:    func(src []byte) (*kea.Imported, error) { return kea.Import(name, src, nil) },
		sample:  sample.String(),
		changes: keaChanges,
		exempt:  byElement(exempt),
	}.check(t)
}

func TestEffects_Kea4(t *testing.T) {
	t.Parallel()
	checkKea(t, "kea-dhcp4.conf", map[string][]string{
		"this tunes the process": {
			"*.server-tag", "*.outbound-interface", "*.re-detect", "*.service-sockets-*", "*.dhcp-queue-control*",
			"*.multi-threading*", "*.statistic-*", "*.parked-packet-limit", "*.ping-channel-threads",
		},
		"this tunes how Kea stores leases": {
			"*.lease-database.*", "*.expired-leases-processing*", "*.sanity-checks*", "*.cache-*", "*.pool-id",
		},
		"the cluster always does this": {
			"*.lenient-option-parsing", "*.store-extended-info", "*.stash-agent-options", "*.hostname-char-*",
			"*.reservations-out-of-pool", "*.reservations-lookup-first", "*.ddns-update-on-renew",
			"*.ddns-override-client-update", "*.ddns-override-no-update: removed",
		},
		"this connects Kea to kea-dhcp-ddns, which the leader replaces": {
			"*.dhcp-ddns.[mns]*", "DhcpDdns: surplus", "DhcpDdns.ip-address", "DhcpDdns.port", "DhcpDdns.ncr-*",
			"DhcpDdns.dns-server-timeout", "DhcpDdns.control-socket*", "DhcpDdns.loggers*",
		},
		"the cluster replaces the hook": {
			"*.parameters.high-availability*", "*.parameters.binding-variables*", "*.parameters: removed",
			"*.parameters: surplus", "*.hooks-libraries",
		},
		"the start of the file name identifies a hook":         {"*.library"},
		"the report names each address that is reserved twice": {"*.ip-reservations-unique"},
		"ddns-conflict-resolution-mode takes precedence":       {"*.ddns-use-conflict-resolution"},
		"the value is the default": {
			"Dhcp4.reservations-in-subnet: removed", "Dhcp4.ddns-send-updates: removed", "Dhcp4.*.space: removed",
		},
		"the other members or options imply the value": {
			"Dhcp4.option-data: removed", "Dhcp4.option-data.name: removed", "Dhcp4.option-data.code: removed",
			"*.csv-format",
		},
	})
}

func TestEffects_Kea6(t *testing.T) {
	t.Parallel()
	checkKea(t, "kea-dhcp6.conf", map[string][]string{
		"this tunes how Kea stores leases": {
			"*.data-directory", "*.server-id.persist", "*.pd-allocator", "*.pool-id",
		},
		"the cluster always does this":                 {"*.compatibility*"},
		"the report names the list":                    {"*.mac-sources"},
		"the report names the option":                  {"*.data=2001:db8::7: other value"},
		"only a DUID of type EN has the value":         {"*.enterprise-id"},
		"the file does not enable DNS updates":         {"*.ddns-override-no-update"},
		"the start of the file name identifies a hook": {"*.library"},
		"the value is the default":                     {"*.calculate-tee-times: removed", "Dhcp6.*.space: removed"},
		"the other members or options imply the value": {
			"Dhcp6.option-data: removed", "Dhcp6.option-data.name: removed", "Dhcp6.option-data.code: removed",
			"*.csv-format",
		},
	})
}

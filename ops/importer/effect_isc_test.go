package importer_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"port67/ops/importer/isc"
	"port67/ops/importer/kea"
)

var iscWord = regexp.MustCompile(`"[^"]*"|[^\s,;{}()=]+`)

// iscChanges names each statement by its keyword and those of its blocks, such as subnet.option routers.
func iscChanges(sample string) (out []change) {
	fillers := []string{"authoritative", "netmask", "of", "option", "size", "width"} // These are no values.
	nameOf := func(text string) string {
		words := iscWord.FindAllString(text, 2)
		if slices.Contains([]string{"option", "allow", "deny", "ignore"}, words[0]) {
			return strings.Join(words, " ")
		}
		return words[0]
	}
	for _, l := range linesOf(sample, nameOf) {
		words := iscWord.FindAllStringIndex(l.text, -1)
		for _, at := range words[1:] {
			if word := l.text[at[0]:at[1]]; !slices.Contains(fillers, word) {
				out = append(out, l.replace(otherValue, at[0], at[1], another(word)))
			}
		}
		last := words[len(words)-1]
		more := another(l.text[last[0]:last[1]])
		out = append(out, l.remove())
		out = append(out, l.replace(surplus, last[1], last[1], ", "+more))
		out = append(out, l.replace(surplus, last[1], last[1], " "+more))
		if l.opens() {
			c := l.replace(surplus, len(l.text), len(l.text), " surplus 1;")
			c.element += ".block"
			out = append(out, c)
		}
	}
	return out
}

func checkISC(t *testing.T, name string, exempt map[string][]string) {
	t.Helper()
	effects{
		read:    func(src []byte) (*kea.Imported, error) { return isc.Import(name, src, nil) },
		sample:  readSample(t, name),
		changes: iscChanges,
		exempt:  byElement(exempt),
	}.check(t)
}

func TestEffects_ISC4(t *testing.T) {
	t.Parallel()
	checkISC(t, "dhcpd.conf", map[string][]string{
		"the cluster replaces the pair, which the report says at the block": {"failover.*"},
		"this tunes how dhcpd stores leases": {
			"delayed-ack", "max-ack-delay", "dhcp-cache-threshold", "dont-use-fsync", "*-file-name",
		},
		"the cluster always does this": {
			"stash-agent-options", "allow booting", "allow bootp", "allow declines", "allow duplicates",
			"*.deny leasequery", "*.ignore client-updates", "ddns-rev-domainname: removed",
			"ddns-guard-id-must-match", "update-optimization", "update-static-leases",
		},
		"the name is only a label":                     {"host: other value", "group: surplus"},
		"a space with the usual widths needs no name":  {"option space"},
		"dhcpd reads the word as part of the name":     {"zone: surplus"},
		"dhcpd skips what precedes the first case":     {"switch.block"},
		"only the added codes of a request list count": {"class.option dhcp-parameter-request-list: other value"},
	})
}

func TestEffects_ISC6(t *testing.T) {
	t.Parallel()
	checkISC(t, "dhcpd6.conf", map[string][]string{
		"dhcpd -6 ignores the statement": {
			"authoritative", "min-lease-time", "max-lease-time", "*.deny unknown-clients",
		},
		"this is a file of dhcpd":                     {"dhcpv6-*-file-name"},
		"the cluster always does this":                {"dhcpv6-set-tee-times", "release-on-roam"},
		"the name is only a label":                    {"host: other value", "option vsio.maker: other value"},
		"a space with the usual widths needs no name": {"option space"},
		"dhcpd reads the word as part of the name":    {"zone: surplus"},
		"the other address is in the same prefix":     {"*.prefix6: other value"},
	})
}

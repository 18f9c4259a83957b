package metrics

import (
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/storagetest"
)

// selected returns the series that a selector of PromQL matches, each as its labels.
func selected(t *testing.T, m *Metrics, selector string) (out []string) {
	t.Helper()
	families, err := m.registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	name, rest, _ := strings.Cut(selector, "{")
	matchers := regexp.MustCompile(`(\w+)(=~|!~|!=|=)"([^"]*)"`).FindAllStringSubmatch(rest, -1)
	for _, f := range families {
		if f.GetName() != strings.TrimSuffix(name, "_bucket") {
			continue
		}
		for _, series := range f.GetMetric() {
			labels, text := map[string]string{}, ""
			for _, l := range series.GetLabel() {
				labels[l.GetName()], text = l.GetValue(), text+" "+l.GetName()+"="+l.GetValue()
			}
			if !slices.ContainsFunc(matchers, func(m []string) bool {
				return regexp.MustCompile("^("+m[3]+")$").MatchString(labels[m[1]]) == (m[2][0] == '!')
			}) {
				out = append(out, text)
			}
		}
	}
	return out
}

// Prometheus sees no increase in a series whose first sample is 1. So every series whose changes an alert
// reads exists before any event, also on a node that does not lead.
func TestAlerts_SeriesExistBeforeTheirFirstEvent(t *testing.T) {
	state := storagetest.New()
	fresh, used := New(Options{Reader: state}), New(Options{Reader: state})
	if err := state.Found("c", storagetest.Member("n1", "10.67.0.2")); err != nil {
		t.Fatal(err)
	}
	err := state.Must(storage.SetConfig{Config: &config.Config{
		Receivers: []config.Receiver{{Name: "ipam", URL: "https://ipam.example.org/"}},
		Zones:     []config.DNSZone{{Zone: "10.67.0.0/16", Servers: []config.ZoneServer{{Addr: netip.MustParseAddrPort("10.67.0.53:53")}}}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range outcome.All() {
		for _, family := range []dhcp.Family{dhcp.DHCPv4, dhcp.DHCPv6, dhcp.RARP} {
			for kind := range uint8(40) {
				used.Ended(dhcp.Kind{Family: family, Type: kind}, o, 1)
			}
		}
	}
	text, err := os.ReadFile("../../ops/monitor/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, word := range regexp.MustCompile(`result=~?"([^"]*)"`).FindAllStringSubmatch(string(text), -1) {
		for result := range strings.SplitSeq(word[1], "|") {
			used.EventsTold("ipam", result, 1)
			used.NamesWritten("67.10.in-addr.arpa", result, 1)
		}
	}
	calls := regexp.MustCompile(`(?:increase|rate|delta)\(\s*([^[]*)\[`).FindAllStringSubmatch(string(text), -1)
	if len(calls) < 8 {
		t.Fatalf("found only %q in the alerts", calls)
	}
	for _, call := range calls {
		got, want := selected(t, fresh, call[1]), selected(t, used, call[1])
		if len(got) == 0 || !slices.Equal(got, want) {
			t.Errorf("%s: a new node has %q, want all of %q", call[1], got, want)
		}
	}
}

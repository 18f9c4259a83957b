package doctor

import (
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	adminv1 "port67/proto/admin/v1"

	"port67/server/diag/checks"
)

// For each ruleset in testdata, doctor predicts what a real kernel did with a client's message.
func TestFirewall_AsTheKernel(t *testing.T) {
	for file, six := range map[string]bool{"testdata/rulesets.txtar": false, "testdata/rulesets6.txtar": true} {
		archive, err := txtar.ParseFile(file)
		if err != nil {
			t.Fatal(err)
		}
		saved, tried := map[string]string{}, map[string]int{}
		for _, f := range archive.Files {
			name, kind, _ := strings.Cut(f.Name, ".")
			if strings.HasSuffix(kind, "tables") {
				saved[name] = string(f.Data)
			}
			if kind != "json" {
				continue
			}
			want, _, _ := strings.Cut(name, "/")
			if name == "silent/netdev-ingress" { // nft did not list its device.
				want = "not sure"
			}
			found := judged(f.Data, saved[name], six)
			got := "heard"
			if len(found) > 0 {
				got = map[checks.Verdict]string{checks.Warning: "not sure", checks.Problem: "silent"}[found[0].Verdict]
			}
			if got != want || len(found) > 1 {
				t.Errorf("%s: %+v, want one that says %s", name, found, want)
			}
			tried[got]++
		}
		if tried["heard"] < 8 || tried["silent"] < 6 {
			t.Errorf("%s: tried %v: too few rulesets for a meaningful test", file, tried)
		}
	}
}

// judged returns the firewall findings for one protocol.
func judged(listed []byte, saved string, six bool) []checks.Finding {
	f := healthy()
	f.Machine.Ruleset, f.Machine.Iptables = listed, saved
	port := "port 67:"
	if six {
		f.Machine.Iptables, f.Machine.IP6tables = "", saved
		f.Subnets = append(f.Subnets, &adminv1.Subnet{Prefix: "2001:db8:67::/64", Interfaces: []string{"eth0"}})
		port = "port 547:"
	}
	r := checks.Report{}
	checkFirewall(f, &r)
	return slices.DeleteFunc(r.Findings, func(f checks.Finding) bool { return !strings.Contains(f.Text, port) })
}

// Without the output of iptables-save there is only a warning, because nft does not list the arguments of
// iptables matches. A quoted comment is not mistaken for an option.
func TestFirewall_RulesOfIptables(t *testing.T) {
	const listed = `{"nftables": [
		{"chain": {"family": "ip", "table": "filter", "name": "INPUT", "type": "filter", "hook": "input", "policy": "drop"}},
		{"rule": {"family": "ip", "table": "filter", "chain": "INPUT", "expr": [
			{"xt": {"type": "match", "name": "conntrack"}}, {"accept": null}]}}]}`
	const saved = "*filter\n:INPUT DROP [0:0]\n" + `-A INPUT -m comment --comment "all \"new\" -j DROP" -m conntrack `
	for _, c := range []struct {
		saved string
		want  checks.Verdict
		text  string
	}{
		{"", checks.Warning, "not understood: xt"},
		{saved + "--ctstate NEW -j ACCEPT\nCOMMIT\n", checks.OK, "accepts messages to UDP port 67"},
		{saved + "--ctstate ESTABLISHED -j ACCEPT\nCOMMIT\n", checks.Problem, "no rule of chain ip filter INPUT"},
		{saved + "! --ctstate ESTABLISHED,RELATED -j ACCEPT\nCOMMIT\n", checks.OK, ""},
		{saved + "--new-fangled 3 -j ACCEPT\nCOMMIT\n", checks.Warning, "--new-fangled 3"},
	} {
		f := healthy()
		f.Machine.Ruleset, f.Machine.Iptables = []byte(listed), c.saved
		r := checks.Report{}
		checkFirewall(f, &r)
		if got := r.Findings[0]; got.Verdict != c.want || !strings.Contains(got.Text, c.text) {
			t.Errorf("%q: got %+v, want %v with %q", c.saved, got, c.want, c.text)
		}
	}
}

// Only a node with boot files needs port 69, and a rule that allows it for some addresses is enough.
func TestFirewall_BootFiles(t *testing.T) {
	const closed = "*filter\n:INPUT DROP [0:0]\n-A INPUT -p udp -m udp --dport 67 -j ACCEPT\n"
	for _, c := range []struct{ folder, rule, remedy string }{
		{"", "", ""},
		{"/srv/tftp", "", "iptables -I INPUT -p udp --dport 69 -j ACCEPT"},
		{"/srv/tftp", "-A INPUT -p udp -m udp --dport 69 -j ACCEPT\n", ""},
		{"/srv/tftp", "-A INPUT -s 10.67.0.0/16 -p udp -m udp --dport 69 -j ACCEPT\n", ""},
	} {
		f, r := healthy(), checks.Report{}
		f.Nodes[0].Boot = &adminv1.BootFolder{Path: c.folder}
		f.Machine.Ruleset, f.Machine.Iptables = []byte(`{"nftables":[]}`), closed+c.rule+"COMMIT\n"
		checkFirewall(f, &r)
		if got := r.Findings[0]; (got.Verdict == checks.OK) != (c.remedy == "") ||
			!strings.HasPrefix(got.Remedy, c.remedy) {
			t.Errorf("%+v: got %+v", c, r.Findings)
		}
	}
}

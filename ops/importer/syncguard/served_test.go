package syncguard

import (
	"strings"
	"testing"
)

func TestLeftOut_ANewHostTakesNoCardOver(t *testing.T) {
	const card = "02:67:00:00:00:01"
	inISC := func(hardware, statement string) func(name, value string) string {
		return func(name, value string) string {
			return "host " + name + " { hardware " + hardware + "; " + statement + " " + value + "; }\n"
		}
	}
	inDnsmasq := func(name, value string) string { return "dhcp-host=" + card + "," + name + "," + value + "\n" }
	inKea := func(name, value string) string {
		return `{"hostname": "` + name + `", "hw-address": "` + card + `", "ip-address": "` + value + `"},`
	}
	const ethernet, port = "ethernet " + card, "infiniband 80:0:2:8:fe:80:0:0:0:0:0:0:0:2:c9:3:0:a1:b2:c3"
	for _, c := range []struct {
		of        generator
		host      func(name, value string) string
		old, next string
		lastWins  bool
	}{
		{ofISC, inISC(ethernet, "fixed-address"), "10.67.0.11", "10.67.0.12", false},
		{ofISC, inISC(port, "fixed-address"), "10.67.0.11", "10.67.0.12", false},
		{ofISC, inISC(ethernet, "filename"), `"disk"`, `"install"`, false},
		{ofISC6, inISC(ethernet, "fixed-address6"), "2001:db8:67::1", "2001:db8:67::2", false},
		{ofISC6, inISC(ethernet, "fixed-prefix6"), "2001:db8:68::/56", "2001:db8:68:100::/56", false},
		{ofKea, inKea, "10.67.0.11", "10.67.0.12", false},
		{ofDnsmasq, inDnsmasq, "10.67.0.11", "10.67.0.12", true},
		{ofDnsmasq, inDnsmasq, "10.67.0.11", "10.67.0.11", true},
		{ofDnsmasq, inDnsmasq, "[2001:db8:67::1]", "[2001:db8:67::2]", true},
		{ofDnsmasq, inDnsmasq, "10.67.0.11,[2001:db8:67::1]", "10.67.0.12", true},
	} {
		served := c.host("served", c.old)
		newcomer := c.host("new", c.next)
		wins, loses := newcomer+served, served+newcomer
		if c.lastWins {
			wins, loses = loses, wins
		}
		for hosts, want := range map[string]string{
			wins: "refused: host served would lose", loses: "unserved: host new is left out", newcomer: "passes",
		} {
			if got := follow(t, c.of, served).run(hosts, false); !strings.HasPrefix(got, want) {
				t.Errorf("%s: got %q, want %q", hosts, got, want)
			}
		}
	}
}

func TestLeftOut_AMistypedAddressIsNoName(t *testing.T) {
	const line = "dhcp-host=02:67:00:00:00:01,n,"
	for _, typo := range []string{
		"10.67.11", "10.67.0.l", "l0.67.0.11", "10.67.", "10.", "10.67.0.256", "10.67.0.11/16",
		"10.67.11,[2001:db8:67::1]",
	} {
		if got := follow(t, ofDnsmasq, line+"10.67.0.11").run(line+typo, false); !strings.HasPrefix(got,
			"refused: host n would lose") {
			t.Errorf("%s in a served host: got %q, want a refusal", typo, got)
		}
		if got := follow(t, ofDnsmasq, "").run(line+typo, false); !strings.HasPrefix(got, "unserved") {
			t.Errorf("%s in a new host: got %q, want unserved", typo, got)
		}
	}
	for _, name := range []string{"101.example.org", "n.1.2.example.org", "1.2.example.org,10.67.0.11", "set:1.2.3"} {
		if got := follow(t, ofDnsmasq, "").run(line+name, false); got != "passes" {
			t.Errorf("%s: got %q, want no failure", name, got)
		}
	}
}

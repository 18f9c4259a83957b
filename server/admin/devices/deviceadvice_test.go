package devices_test

import (
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/lease"
)

// The advice names what the device has asked, and follows the configuration.
func TestDevice_Advice(t *testing.T) {
	s := admintest.NewRelaySite(t)
	site := strings.Replace(admintest.Campus6, `"phone"'}]`, `"phone"'}, {name: toys, test: 'pkt.option(60) == "toy"'}]`, 1)
	s.Reconfigure(site + "deny: [toys]\n")
	s.Apply(admintest.Bind(admintest.Client(99, ""), "10.70.0.0/24", "10.70.0.10"))
	api := adminv1.NewDeviceServiceClient(admintest.ConnectRemembering(t, s.Cluster))
	check := func(n int, line, advice string) {
		t.Helper()
		resp, err := api.FindDevices(admintest.Deadline(t), &adminv1.FindDevicesRequest{Search: fmt.Sprintf("02:67:00:00:00:%02x", n)})
		if err != nil {
			t.Fatal(err)
		}
		d, summary := resp.GetDevices()[0], ""
		for _, m := range d.GetLastMessages() {
			summary = m.GetSummary()
		}
		if got := strings.Join(d.GetAdvice(), "\n"); !strings.HasSuffix(summary, line) || !strings.Contains(got, advice) ||
			(got == "") != (advice == "") {
			t.Errorf("device %d: got %q and %q, want %q and %q", n, summary, got, line, advice)
		}
	}
	const discover, homes = "\x35\x01", "2001:db8:70::1"
	other6 := admintest.Option6(2, string(admintest.DUID(0x77)))
	tests := []struct {
		relay        string
		kind         byte // 0: DHCPv4
		options      []string
		line, advice string
		later        string // the advice after the remedies, if it changes
	}{
		{"10.70.0.1", 0, []string{discover}, "no free address", "Enlarge the pool", "The cause is gone: the device would get 10.70.0."},
		{"10.71.0.1", 0, []string{discover}, "for this link", "relay agent 10.71.0.1, probably 10.71.0.0/24", "would be different"},
		{"10.72.0.1", 0, []string{discover}, "this client", "The pool 10.72.0.10-10.72.0.19 is for phones", ""},
		{"10.73.0.1", 0, []string{discover, "\x3ctoy"}, "by a class", "in the class toys", "The cause is gone"},
		{"10.73.0.1", 0, []string{discover}, "not requested it", "the route from the nodes to 10.73.0.1", ""},
		{"10.73.0.1", 0, []string{"\x35\x03", "\x32\xc0\xa8\x01\x64", "\x36\xc0\xa8\x01\x01"}, "192.168.1.1",
			"Find the DHCP server 192.168.1.1", "192.168.1.1 is listed under known-servers"},
		{homes, admintest.Solicit6, []string{admintest.IATA}, "(IA_TA), which the cluster does not assign", "an ordinary address (IA_NA)", ""},
		{homes, admintest.Solicit6, []string{admintest.IAPD}, "no prefix pool is open to this router", "add a prefix pool to 2001:db8:70::/64", ""},
		{homes, admintest.Request6, []string{admintest.IANA, admintest.IAPD, admintest.ServerID6(s.Cluster)}, " and no prefix", "add a prefix pool", ""},
		{homes, admintest.Request6, []string{admintest.IANA, other6}, "with the DUID 00:03:00:01:02:67:00:00:00:77", "the hardware address 02:67:00:00:00:77.", ""},
		{homes, admintest.Request6, []string{admintest.IANA, admintest.ServerID6(s.Cluster)}, "", "", ""},
	}
	for n, tt := range tests {
		var payload []byte
		if tt.kind == 0 {
			payload = admintest.Relayed(byte(n), tt.relay, tt.options...)
		} else {
			payload = admintest.Relayed6(byte(n), tt.relay, tt.kind, 1, strings.Join(tt.options, ""))
		}
		s.Receive("n1", time.Now(), tt.relay, payload)
		check(n, tt.line, tt.advice)
	}
	check(200, "", "Restart the device")
	check(99, "", "")
	s.Reconfigure(strings.Replace(site, "[10.70.0.10]", "[10.70.0.10-10.70.0.20]", 1) +
		"  - {prefix: 10.71.0.0/24}\nknown-servers: [192.168.1.1]\n")
	for n, tt := range tests {
		if tt.later != "" {
			check(n, tt.line, tt.later)
		}
	}
}

// A device comes with one forecast per IP version. A client with a lease would get that lease again.
func TestDevice_Forecasts(t *testing.T) {
	c := admintest.Sample(t)
	if err := c.AddIPv6(); err != nil {
		t.Fatal(err)
	}
	onlyPrefix := storage.Client{Key: lease.PrefixesKey(9, admintest.DUID(10))}
	if r := c.Apply(admintest.Bind6(onlyPrefix, "2001:db8:1000:cd00::/56"))[0]; r.Refusal != storage.Granted {
		t.Fatal(r.Refusal, r.Detail)
	}
	for _, r := range c.Apply(
		admintest.Bind6(storage.Client{Key: lease.AddressesKey(3, admintest.DUID(11))}, "2001:db8:67::b/128"),
		admintest.Bind6(storage.Client{Key: lease.PrefixesKey(3, admintest.DUID(11))}, "2001:db8:1000:ef00::/56"),
	) {
		if r.Refusal != storage.Granted {
			t.Fatal(r.Refusal, r.Detail)
		}
	}
	api := adminv1.NewDeviceServiceClient(admintest.ConnectRemembering(t, c))
	for _, tt := range []struct{ search, link, want, sent string }{
		{"duid:0003000102670000000b", "", `^2001:db8:67::/64 false 2001:db8:67::b and 2001:db8:1000:ef00::/56; $`, ""},
		{"laptop", "", `^10.67.0.0/16 false 10.67.1.5; 2001:db8:67::/64 false 2001:db8:67::5; $`, ""},
		{"router", "", `^2001:db8:67::/64 false 2001:db8:67::8; $`, ""},
		{"router", "2001:db8:67::/64", `^2001:db8:67::/64 false 2001:db8:67::8; $`, ""},
		{"duid:0003000102670000000a", "", `^2001:db8:67::/64 false `, "0019000c00000009"}, // IA_PD, IAID 9
		{"printer", "", `^10.67.0.0/16 false 10.67.0.100; $`, ""},
		{"camera", "", `^10.68.0.0/24 false 10.68.0.11; $`, hex.EncodeToString([]byte("\x01\x08ge-0/0/1"))},
		{"camera", "10.67.0.1", `^10.68.0.0/24 false 10.67.1.\d+; $`, "02020a0b"}, // the remote ID
		{"camera", "nowhere", `^10.68.0.0/24 false link: "nowhere" is not a prefix or the name of a subnet`, ""},
		{"02:67:00:00:00:77", "", `^ true 10.67.1.\d+; $`, ""},
		{"10.67.1", "", `^$`, ""},
	} {
		resp, err := api.FindDevices(admintest.Deadline(t), &adminv1.FindDevicesRequest{Search: tt.search, Link: tt.link})
		if len(resp.GetDevices()) == 0 {
			t.Fatalf("%s: no device: %v", tt.search, err)
		}
		got, sent := "", ""
		for _, f := range resp.GetDevices()[0].GetForecasts() {
			assigned := f.GetExplanation().GetAddress()
			if prefix := f.GetExplanation().GetPrefix(); prefix != "" {
				assigned += " and " + prefix
			}
			got += fmt.Sprintf("%s %t %s%s; ", f.GetSubnet(), f.GetGuessed(), assigned, f.GetError())
			sent += f.GetExplanation().GetPacket()
		}
		if !regexp.MustCompile(tt.want).MatchString(got) || !strings.Contains(sent, tt.sent) {
			t.Errorf("%s on %q: got %q for the message %s, want %s and %q", tt.search, tt.link, got, sent, tt.want, tt.sent)
		}
	}
}

func TestDevice_AdviceNamesAnAddressThatWasPassedOver(t *testing.T) {
	const relay, want = "10.70.0.1", "passed over an address for the client, because the relay agent has 10.70.0.1"
	s := admintest.NewRelaySite(t)
	s.Reconfigure("subnets: [{prefix: 10.70.0.0/24, allocation: lowest, pools: [10.70.0.1-10.70.0.9]}]\n")
	s.Send(1, relay, outcome.Offered)
	s.Receive("n1", time.Now(), relay, admintest.Relayed(1, relay, "\x35\x01")) // Send remembers no message.
	answers := admintest.Answers{Explainer: &admintest.Explainer{Server: s.Server}, LastMessages: s.LastMessages}
	api := adminv1.NewDeviceServiceClient(admintest.ConnectWith(t, answers.For(s.Cluster)))
	resp, err := api.FindDevices(admintest.Deadline(t), &adminv1.FindDevicesRequest{Search: "02:67:00:00:00:01"})
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(resp.GetDevices()[0].GetAdvice(), "\n"); !strings.Contains(got, want) {
		t.Errorf("got the advice %q, want %q", got, want)
	}
}

package kea_test

import "testing"

// Only when-not-present becomes ddns.generate, and only in a subnet whose names Kea writes to the DNS.
func TestImport_GeneratedNames(t *testing.T) {
	const missing = `"ddns-replace-client-name": "when-not-present", `
	for _, c := range []struct{ global, subnet, want string }{
		{missing, "", "myhost"},
		{missing + `"ddns-generated-prefix": "PC", `, "", "pc"},
		{`"ddns-generated-prefix": "pc", `, missing, "pc"},
		{missing, `"ddns-generated-prefix": "a.b", `, ""},
		{missing, `"ddns-send-updates": false, `, ""},
		{missing, `"ddns-replace-client-name": "never", `, ""},
		{`"ddns-replace-client-name": "always", `, "", ""},
		{`"ddns-generated-prefix": "pc", `, "", ""},
	} {
		out := load(t, `{"Dhcp4": {`+c.global+`"dhcp-ddns": {"enable-updates": true},
			"ddns-qualifying-suffix": "example.org", "subnet4": [{`+c.subnet+`"subnet": "10.67.0.0/24"}]},
			"DhcpDdns": {"forward-ddns": {"ddns-domains": [
				{"name": "example.org.", "dns-servers": [{"ip-address": "10.67.0.53"}]}]}}}`)
		var got string
		for _, prefix := range []*string{out.Config.DDNS.Generate, out.Config.Subnets[0].DDNS.Generate} {
			if prefix != nil {
				got = *prefix
			}
		}
		if got != c.want {
			t.Errorf("%+v: got the prefix %q", c, got)
		}
	}
}

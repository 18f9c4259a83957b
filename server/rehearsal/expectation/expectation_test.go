package expectation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"port67/server/dhcp/classify"
	"port67/server/rehearsal"
	"port67/storage/configfile"
)

const siteYAML = `
lease: {default: 1h}
options: {domain-name-servers: [10.67.0.53], domain-name: example.org}
options6: {dns-servers: ["2001:db8::53"]}
classes:
  - name: phones
    test: pkt.option("vendor-class-identifier") == "acme-phone"
    lease: {default: 8h}
  - {name: tills, test: 'pkt.raw("55") == b"\x06\x01"', next-server: 10.67.0.8}
  - {name: uefi, test: 'member("pxe-uefi-x64")', boot-file-name: shim.efi}
  - {name: idle, test: 'pkt.relayed'}
shared-networks: [{name: office, subnets: [10.67.0.0/24, 10.67.1.0/24, "2001:db8:67::/64"]}]
subnets:
  - prefix: 10.67.0.0/24
    pools: [10.67.0.100-10.67.0.199]
    options: {routers: 10.67.0.1}
    reservations:
      - {hardware: "00:67:00:00:00:07", address: 10.67.0.7, hostname: printer}
      - {hardware: "00:67:00:00:00:08", address: 10.67.0.8, lease: {default: 2h}}
      - {hardware: "00:67:00:00:00:09", address: 10.67.0.9}
  - prefix: 10.67.1.0/24
    pools: [10.67.1.100-10.67.1.199]
    options: {routers: 10.67.1.1}
  - prefix: 10.68.0.0/24
    relays: [192.0.2.1]
    pools: [{range: 10.68.0.100-10.68.0.199, classes: [not-phones]}]
    options: {domain-name-servers: [192.0.2.53, 192.0.2.54]}
    reservations: [{circuit-id: "text:ge-0/0/1", address: 10.68.0.11}]
  - prefix: 2001:db8:67::/64
    pools:
      - 2001:db8:67::100-2001:db8:67::1fe
      - {range: "2001:db8:8000::/48", length: 56}
      - {range: "2001:db8:9000::/48", length: 60}
    reservations:
      - {duid: "00:03:00:01:00:67:00:00:00:07", address: "2001:db8:67::7"}
      - {circuit-id: "text:ge-0/0/2", address: "2001:db8:67::8"}
`

// stageOf returns a Stage for siteYAML with replacements, given as pairs of old and new text.
func stageOf(t testing.TB, edits ...string) *rehearsal.Stage {
	t.Helper()
	text := strings.NewReplacer(edits...).Replace(siteYAML)
	c, problems := configfile.Decode("dhcp.yaml", []byte(text), classify.Accept)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	s, err := rehearsal.NewStage(c, time.Unix(1_800_000_000, 0))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// outcome returns the problems or the diff of a file.
func outcome(s *rehearsal.Stage, text string) string {
	var b strings.Builder
	f, problems := Read("e", []byte(text), s.View().Config())
	for _, p := range problems {
		fmt.Fprintln(&b, p)
	}
	if f != nil {
		WriteDiff(&b, "dhcp.yaml", f.Check(s))
	}
	return b.String()
}

func TestCheck(t *testing.T) {
	s := stageOf(t)
	const (
		printer = `client: {hardware: "00:67:00:00:00:07"}, link: office, `
		phone   = `client: {vendor-class: acme-phone}, `
		router  = `client: {delegation: on}, link: every, `
	)
	for _, c := range []struct{ text, want string }{
		{printer + `gets: {address: 10.67.0.7, lease: 60m, boot-file-name: none, options: {12: printer}}`, ""},
		{printer + `gets: {address: 10.67.0.8}`, "-address: 10.67.0.8\n+address: 10.67.0.7\n"},
		{`client: {vendor-class: PXEClient, arch: 7}, link: every, gets: {boot-file-name: shim.efi}`, ""},
		{`client: {vendor-class: PXEClient, arch: 0}, link: 10.67.0.1, gets: {boot-file-name: any}`, "+boot-file-name: none"},
		{`client: {vendor-class: PXEClient, arch: 7}, link: office, never: {options: {67: shim.efi}}`, "+67: shim.efi"},
		{`client: {circuit-id: "text:ge-0/0/1"}, link: 10.68.0.0/24, gets: {address: 10.68.0.11}`, ""},
		{`client: {request: [6, 1]}, link: office, gets: {next-server: 10.67.0.8}`, ""},
		{`client: {message: inform}, link: office, gets: {options: {domain-name: example.org}}`, ""},
		{`client: {message: bootp}, link: office, gets: {answer: none}`, ""},

		// Every pool counts, and the first free address is not a promise.
		{`link: office, gets: {options: {routers: 10.67.0.1}}`, "+routers: 10.67.1.1\n The value comes from subnet 10.67.1.0/24."},
		{`client: {requested-address: 10.67.1.150}, link: office, gets: {options: {routers: 10.67.1.1}}`, ""},
		{`link: 10.68.0.0/24, gets: {address: 10.68.0.100-10.68.0.199}`, ""},
		{`link: 10.68.0.0/24, gets: {address: 10.68.0.100-10.68.0.198}`, "+address: 10.68.0.199"},
		{`link: 10.68.0.0/24, gets: {address: 10.68.0.100}`, "has no reservation"},
		{`link: every, never: {address: 10.67.1.177}`, "+address: 10.67.1.177"},

		{phone + `link: every, never: {options: {domain-name-servers: 192.0.2.54}}`, ""},
		{`link: every, never: {options: {domain-name-servers: 192.0.2.54}}`, "on 10.68.0.0/24 @@\n-never domain-name-servers: 192.0.2.54\n+domain-name-servers: 192.0.2.53, 192.0.2.54\n"},
		{`link: 10.68.0.0/24, gets: {options: {6: [192.0.2.54, 192.0.2.53]}}`, "+6: 192.0.2.53, 192.0.2.54"},
		{phone + `link: 10.68.0.0/24, never: {options: {6: 192.0.2.54}}`, "So the expectation tests nothing."},
		{phone + `link: 10.68.0.0/24, gets: {address: none, classes: phones}`, ""},
		{phone + `link: every, gets: {lease: 8h}`, "on 10.68.0.0/24 @@\n-lease: 8h\n+lease: none\n The client is not served"},
		{`client: {vendor-class: acme-fone}, link: office, gets: {classes: phones}`, "+classes: unknown"},
		{`link: office, gets: {classes: idle}`, "Class idle has no effect"},
		{`link: every, gets: {lease: 2h}`, "on 10.67.0.0/24, 10.68.0.0/24, 2001:db8:67::/64 @@"},

		{`client: {duid: "00:03:00:01:00:67:00:00:00:07"}, link: office, gets: {address: "2001:db8:67::7", lease: 1h}`, ""},
		{`client: {circuit-id: "text:ge-0/0/2"}, link: office, gets: {address: "2001:db8:67::8"}`, ""},
		{`client: {message: inform}, link: every, gets: {options6: {dns-servers: "2001:DB8:0::53"}}`, ""},
		{`link: every, never: {options6: {dns-servers: "2001:db8::53"}}`, "+dns-servers: 2001:db8::53"},
		{router + `gets: {prefix: ["2001:db8:8000::/48", "2001:db8:9000::/48"], length: [56, 60]}`, ""},
		{router + `gets: {length: 56}`, "+length: 60"},
		{router + `never: {prefix: "2001:db8:8000:505::/64"}`, "+prefix: 2001:db8:8000:500::/56"},

		{`client: {vendor-class: PXEClient, arch: 7}, link: Every, never: {boot-file-name: Any}`, "+boot-file-name: shim.efi"},

		// Mistakes.
		{`link: every, never: {boot-file-name: [a, any]}`, "cannot be part of a list"},
		{`link: every`, "e:2:5: the expectation tests nothing: add gets or never"},
		{`link: every, gets: {}`, "gets: the key tests nothing"},
		{`link: every, never: {options: {}}`, "options: expected options with their values"},
		{`gets: {lease: 1h}`, "the link is missing"},
		{`link: ofice, gets: {lease: 1h}`, "ofice is not in the configuration (did you mean office?)"},
		{`link: every, get: {lease: 1h}`, `unknown key "get" (did you mean gets?)`},
		{`link: every, hardware: x, gets: {lease: 1h}`, "it belongs under client"},
		{`link: every, gets: {routers: 10.67.0.1}`, "belongs under options"},
		{`link: every, gets: {lease: 1h, lease: 2h}`, "listed twice"},
		{`link: every, gets: {lease: 1 hour}`, `lease: "1 hour" is not a duration`},
		{`link: every, gets: {address: }`, "address: no value"},
		{`link: every, never: {address: 10.67.0.9-10.67.0.1}`, "is empty: write the lower address first"},
		{`link: every, never: {options: {51: 3600}}`, "use the key lease"},
		{`link: every, never: {options: {54: any}}`, "is not compared"},
		{`link: every, never: {classes: fones}`, "does not use class fones"},
		{`link: every, never: {classes: idle}`, "this tests nothing, because class idle has no effect"},
		{`link: every, never: {prefix: any}`, "the client asks for no prefix"},
		{`client: {request: 3}, link: every, never: {options: {6: any}}`, "does not request the option"},
		{`client: {hardware: 12345}, link: every, gets: {lease: 1h}`, `hardware: "12345" is not`},
		{`client: {relay: 10.67.0.1}, link: every, gets: {lease: 1h}`, "is not on link 10.68.0.0/24"},
		{phone + `link: every, never: {options6: {23: any}}`, "this is for IPv6, but vendor-class in line 2 is for IPv4"},
		{phone + `link: "2001:db8:67::/64", never: {lease: 1h}`, "has no IPv4 subnet"},
	} {
		got := outcome(s, "expectations:\n  - {"+c.text+"}\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got\n%s\nwant %q", c.text, got, c.want)
		}
	}
	for _, text := range []string{"", "# nothing\n", "expectations:\n", "expectations: []\n"} {
		if got := outcome(s, text); !strings.Contains(got, "the file tests nothing") {
			t.Errorf("%q: got %q, want a refusal", text, got)
		}
	}
}

// No file crashes the reader or the check, and a file is either valid or has a problem.
func FuzzRead(f *testing.F) {
	f.Add("expectations:\n- client: {duid: '00:03:00:01:00:67:00:00:00:07', delegation: on, request: 23}\n" +
		"  link: every\n  gets: {prefix: '2001:db8::/32', options6: {23: any}}\n")
	f.Add("expectations:\n- client: {arch: 7, circuit-id: 'text:a', options: {57: 900}}\n  link: [office]\n" +
		"  never: {address: [10.67.0.0/24], lease: 1h, classes: phones, options: {6: [10.0.0.1]}}\n")
	s := stageOf(f)
	f.Fuzz(func(t *testing.T, text string) {
		file, problems := Read("e", []byte(text), s.View().Config())
		if (file == nil) == (len(problems) == 0) {
			t.Fatalf("got file %v and problems %v, want one of them", file, problems)
		}
		if file != nil {
			file.Check(s)
		}
	})
}

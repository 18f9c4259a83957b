package rehearse

import (
	"strings"
	"testing"
	"time"

	"port67/ops/importer"
	"port67/ops/importer/isc"
	"port67/storage/configfile"
)

const oldDhcpd = `default-lease-time 3600; log-facility local7; omapi-port 7911;
option domain-name-servers 10.67.0.53;
shared-network office {
  subnet 10.66.0.0 netmask 255.255.0.0 { }
  subnet 10.67.0.0 netmask 255.255.0.0 { range 10.67.1.1 10.67.1.9; }
}
subnet 10.68.0.0 netmask 255.255.0.0 { }
`

// dhcpdSite rehearses oldDhcpd with further statements. If edited is not empty, it replaces the import.
func dhcpdSite(t *testing.T, more, edited string, leases ...importer.Lease) *site {
	t.Helper()
	conf := []byte(oldDhcpd + more)
	in, err := isc.Import("dhcpd.conf", conf, nil)
	if err != nil {
		t.Fatal(err)
	}
	s := &site{t: t, now: time.Unix(began, 0), server: "10.1.0.2", relay: "10.66.0.1", seconds: 3600}
	o := Options{Imported: in.Config, Leases: leases, Now: s.now, SkipsReserved: true}
	o.Sources = ReadOmissions(func(string) ([]byte, error) { return conf, nil }, &in.Report)
	if edited != "" {
		c, problems := configfile.Decode("dhcp.yaml", []byte(edited))
		if o.Config = c; len(problems) > 0 {
			t.Fatal(problems)
		}
	}
	if s.Move, err = New(o); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestMove_NextStartAndUnwrittenLeases(t *testing.T) {
	const (
		apart = "lease: {default: 1h}\noptions: {domain-name-servers: [10.67.0.53]}\nsubnets:\n" +
			"- {prefix: 10.66.0.0/16}\n- {prefix: 10.67.0.0/16, pools: [10.67.1.1-10.67.1.9]}\n" +
			"- {prefix: 10.68.0.0/16}\n"
		shared = apart + "shared-networks: [{name: office, subnets: [10.66.0.0/16, 10.67.0.0/16]}]\n"
		host   = "host a {\nhardware ethernet 02:67:00:00:00:01;\nfixed-address 10.67.1.5;\n}\n"
		byName = "host b {\nhardware ethernet 02:67:00:00:00:02;\nfixed-address b.example.org;\n}\n"
	)
	reserved := strings.Replace(shared, "10.68.0.0/16",
		"10.68.0.0/16, reservations: [{hardware: '02:67:00:00:00:02', address: 10.68.0.7}]", 1)
	renews := func(s *site) { s.renew(1, "10.67.1.5") }
	starts := func(s *site) { s.boot(1, "10.67.1.5"); renews(s) }
	both := func(s *site) { renews(s); s.server = "10.68.0.2"; s.renew(2, "10.68.0.7") }
	later := []importer.Lease{leaseOf(7, "10.67.1.7", 600)}
	for _, c := range []struct {
		name, more, edited string
		leases             []importer.Lease
		traffic            func(*site)
		want               string // the causes, and "unjudged"
	}{
		{"nothing changes", "", shared, nil, renews, ""},
		{"a known relay agent", "", apart, nil, starts, "other_link"},
		{"an unknown relay agent", "", apart, nil, renews, "unknown_start"},
		{"only a lease", "", apart, later, func(*site) {}, "unknown_start"},
		{"a host stays", host, "", nil, starts, ""},
		{"a deleted host", host, shared, nil, starts, "no_lease"},
		{"a deleted host that is not in the capture", host, shared, nil, func(*site) {}, "no_lease"},
		{"a later file lacks the lease", "", "", later, starts, "no_lease"},
		{"an omitted host", byName, "", nil, renews, "omitted"},
		{"an omitted host on another interface", byName, "", nil, both, "outside_pools"},
		{"a rewritten host", byName, reserved, nil, both, ""},
		{"a rewritten host that is not in the capture", byName, reserved, nil, renews, "unjudged"},
		{"an omitted value that no answer shows", `if exists user-class { filename = host-decl-name; }`, shared, nil,
			renews, "omitted dhcpd.conf:8:24"},
		{"statements that change no answer", "set vendor = option vendor-class-identifier; option ntp-servers none;" +
			"host far { hardware ethernet 02:67:00:00:00:09; fixed-address 10.99.0.9; }", "", nil, renews, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := dhcpdSite(t, c.more, c.edited, c.leases...)
			c.traffic(s)
			r, err := s.Finish()
			if err != nil {
				t.Fatal(err)
			}
			got := strings.Repeat("unjudged", r.Unjudged)
			groups, _ := r.Groups()
			for _, g := range groups {
				got += g.Keyword
			}
			for _, s := range r.Statements {
				got += s.Keyword + " " + s.Example
			}
			if got != c.want {
				t.Errorf("got %q, want %q: %s", got, c.want, r.Headline())
			}
		})
	}
}

// A server that ignores client identifiers writes none, also in the leases that follow the copy of its file.
func TestMove_LeasesWithoutIdentifiers(t *testing.T) {
	s := dhcpdSite(t, "ignore-client-uids true;", "lease: {default: 1h}\noptions: {domain-name-servers: [10.67.0.53]}\n"+
		"subnets: [{prefix: 10.66.0.0/16}, {prefix: 10.67.0.0/16, pools: [10.67.1.1-10.67.1.2]}]\n"+
		"shared-networks: [{name: office, subnets: [10.66.0.0/16, 10.67.0.0/16]}]")
	s.sent = opt(61, "system")
	s.renew(1, "10.67.1.1")
	s.want("1 client: 0 keep their address and settings, 1 gets another address.",
		"1 held_by_other address 10.67.1.1>10.67.1.2")
}

//go:build lab

package imports

import (
	"bytes"
	"cmp"
	"flag"
	"slices"
	"testing"

	"port67/ops/importer/kea"
)

var (
	fileCount = flag.Int("files", 0, "the number of generated files for each server; 0 plays the sample")
	firstSeed = flag.Uint64("seed", 1, "the seed of the first generated file")
)

// playGenerated judges the files that the flags select, or else a sample of this size. Its callers have
// Generated in their names, and the directive lab:quick, so that make ci runs them.
func playGenerated(t *testing.T, s *Server, generate Generator, sample int) {
	t.Helper()
	New(t).Judge(s, generate, *firstSeed, cmp.Or(*fileCount, sample))
}

// A statement that is not imported explains its own differences, and no others.
func TestJudge_EntryExplainsOnlyItsStatement(t *testing.T) {
	b := New(t)
	c := Case{
		Config:  "dhcp-range=10.67.1.0,10.67.1.99\ndomain=example.org,10.67.1.0,10.67.1.200\n",
		Clients: []Client{{Name: "any"}},
	}
	kinds := make(map[string]bool)
	if err := b.judge(Dnsmasq(), c, kinds); err != nil || !kinds["reported: option 15"] {
		t.Errorf("got %v and %v, want a reported difference in option 15", kinds, err)
	}
	s := Dnsmasq()
	s.Command = append(s.Command, "--dhcp-option=42,10.67.0.5") // The importer does not see this option.
	if err := b.judge(s, c, kinds); err == nil || !kinds["WRONG: option 42"] {
		t.Errorf("got %v and %v, want a wrong difference in option 42", kinds, err)
	}
}

// Each server's addresses, prefixes and options arrive over DHCPv6, directly and through a relay agent.
func TestCompare_IPv6(t *testing.T) {
	b := New(t)
	for s, text := range map[*Server]string{
		Dnsmasq(): `dhcp-range=2001:db8:67::100,2001:db8:67::1ff
dhcp-range=2001:db8:68::100,2001:db8:68::1ff,64
dhcp-option=option6:dns-server,[2001:db8::53]`,
		ISC(): `option dhcp6.name-servers 2001:db8::53;
subnet6 2001:db8:67::/64 { range6 2001:db8:67::100 2001:db8:67::1ff; }
subnet6 2001:db8:68::/64 { range6 2001:db8:68::100 2001:db8:68::1ff;
	prefix6 2001:db8:100:: 2001:db8:100:f00:: /56; }`,
		Kea(): `{"Dhcp6": {"interfaces-config": {"interfaces": ["eth0", "eth0/2001:db8:67::2"]},
"lease-database": {"type": "memfile", "persist": false}, "server-id": {"type": "LL", "persist": false},
"option-data": [{"name": "dns-servers", "data": "2001:db8::53"}], "subnet6": [
{"id": 1, "subnet": "2001:db8:67::/64", "interface": "eth0", "pools": [{"pool": "2001:db8:67::100/120"}]},
{"id": 2, "subnet": "2001:db8:68::/64", "pools": [{"pool": "2001:db8:68::100/120"}],
	"pd-pools": [{"prefix": "2001:db8:100::", "prefix-len": 48, "delegated-len": 56}]}]}}`,
	} {
		importer := s.Import
		s.Import = func(name string, src []byte, files Files) (*kea.Imported, error) {
			return importer(name, bytes.ReplaceAll(src, []byte("::53"), []byte("::54")), files)
		}
		found, _, err := b.play(s, Case{Config: text, Clients: []Client{
			{Name: "near", Kind: Address6},
			{Name: "far", Kind: Both6, Relay: "2001:db8:68::1"},
			{Name: "informed", Kind: Inform6},
			{Name: "nowhere", Kind: Address6, Relay: "2001:db8:99::1"},
		}})
		var got []string
		for _, d := range found {
			if slices.Contains([]string{"answer", "address", "prefix", "choice", "pool", "option6 23"}, d.What) {
				got = append(got, d.Title())
			}
		}
		want := []string{"near: option6 23", "far: option6 23", "informed: option6 23"}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %q and %v, want only the planted differences %q", s.Name, got, err, want)
		}
	}
}

package rehearse

import (
	"net/netip"
	"testing"

	"port67/ops/importer/isc"
	"port67/server/rehearsal"
)

func TestSources_Find(t *testing.T) {
	const conf = `option routers 10.67.0.1;
class "odd" {
  match if gethostname() = "x";
  filename "odd.0";
}
subnet 10.67.0.0 netmask 255.255.0.0 {
  # range 10.67.1.0 10.67.1.99;
  range 10.67.1.0 10.67.1.99;
}
subnet 10.68.0.0 netmask 255.255.0.0 {
  option routers 10.67.0.1;
  option time-servers ntp.example.org;
}`
	in, err := isc.Import("dhcpd.conf", []byte(conf), nil)
	if err != nil {
		t.Fatal(err)
	}
	s := ReadSources(&in.Report, func(string) ([]byte, error) { return []byte(conf), nil })
	for _, c := range []struct {
		what, before, subnet string
		line                 int
		omitted              bool
	}{
		{"routers", "10.67.0.1", "10.67.0.0/16", 1, false},
		{"routers", "10.67.0.1", "10.68.0.0/16", 11, false},
		{"address", "10.67.1.7", "10.67.0.0/16", 8, false},
		{"boot-file-name", "odd.0", "10.67.0.0/16", 4, true},
		{"time-servers", "192.0.2.1", "10.68.0.0/16", 12, true},
	} {
		got := s.Find(&rehearsal.Group{
			Difference: rehearsal.Difference{What: c.what, Before: c.before},
			Cause:      rehearsal.Cause{Subnet: netip.MustParsePrefix(c.subnet)},
		})
		if got.Line != c.line || (got.Omitted != nil) != c.omitted {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

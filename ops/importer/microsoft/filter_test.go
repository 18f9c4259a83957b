package microsoft_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/microsoft"
	"port67/server/dhcp/classify"
	"port67/storage/config"
	"port67/storage/config/blocklist"
	"port67/storage/configfile"
	"port67/test/bulk"
)

func filterXML(list, address, description string) string {
	return fmt.Sprintf("<Filter><List>%s</List><MacAddress>%s</MacAddress><Description>%s</Description></Filter>\n",
		list, address, description)
}

// exportWithFilters returns an export with these children of Filters, and a reservation for 02:67:00:00:00:0a.
func exportWithFilters(filters ...string) []byte {
	return []byte("<DHCPServer><IPv4><Filters>\n" + strings.Join(filters, "") + `</Filters><Scopes><Scope>
<ScopeId>192.0.2.0</ScopeId><SubnetMask>255.255.255.0</SubnetMask>
<StartRange>192.0.2.20</StartRange><EndRange>192.0.2.99</EndRange><Reservations><Reservation>
<IPAddress>192.0.2.30</IPAddress><ClientId>02-67-00-00-00-0a</ClientId></Reservation></Reservations>
</Scope></Scopes></IPv4></DHCPServer>`)
}

// filteredSite is an import, as a node reads it from the written text.
type filteredSite struct {
	text     string
	report   string // without the elements that were imported as they are
	compiled *config.Compiled
	classes  *classify.Set
	reserved map[string]bool
}

func importFilters(t testing.TB, filters ...string) *filteredSite {
	t.Helper()
	in, err := microsoft.Import("dhcp.xml", exportWithFilters(filters...), classify.Check)
	if err != nil {
		t.Fatal(err)
	}
	text, err := configfile.Encode(in.Config)
	if err != nil {
		t.Fatal(err)
	}
	s := &filteredSite{text: in.Report.Annotate(string(text)), reserved: map[string]bool{}}
	s.report = in.Report.Text(importer.Changed, importer.Omitted)
	c, problems := configfile.Decode("dhcp.yaml", []byte(s.text))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	s.compiled, _ = config.Compile(c)
	classes, wrong := classify.New(s.compiled)
	if len(wrong) > 0 {
		t.Fatal(wrong)
	}
	s.classes = classes
	for _, r := range slices.Concat(c.Reservations, c.Subnets[0].Reservations) {
		s.reserved[string(r.Hardware[0])] = true
	}
	return s
}

type withoutOptions struct{}

func (withoutOptions) Get(uint8) ([]byte, bool) { return nil, false }

func discoverOf(card string) *classify.Packet {
	octets, _ := config.ParseHardware(card)
	return &classify.Packet{Type: "DISCOVER", HType: 1, HLen: 6, CHAddr: octets, Options: withoutOptions{}}
}

func (s *filteredSite) serves(t testing.TB, p *classify.Packet) bool {
	t.Helper()
	classes, errs := s.classes.Of(p, s.reserved[string(p.CHAddr)])
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	return !s.compiled.Denies(classes)
}

const (
	bothLists = "<Allow>true</Allow><Deny>true</Deny>\n"
	onlyAllow = "<Allow>True</Allow><Deny>False</Deny>\n"
	onlyDeny  = "<Allow>false</Allow><Deny>true</Deny>\n"
	noList    = "<Allow>false</Allow><Deny>false</Deny>\n"
)

func TestFilters_WhoIsServed(t *testing.T) {
	lists := filterXML("Allow", "02-67-00-00-00-01", "") + filterXML("Allow", "02-68-00-*-*-*", "") +
		filterXML("Allow", "0269*", "") + filterXML("Allow", "02-70-00-00-00-01", "") +
		filterXML("Deny", "026800000002", "") + filterXML("Deny", "02-70-00-00-00-*", "")
	switches := []string{bothLists, onlyAllow, onlyDeny, noList}
	var sites []*filteredSite
	for _, enabled := range switches {
		sites = append(sites, importFilters(t, enabled, lists))
	}
	for card, want := range map[string][4]bool{
		"02:67:00:00:00:01": {true, true, true, true},
		"02:68:00:00:00:01": {true, true, true, true},
		"02:69:ff:00:00:01": {true, true, true, true},
		"02:68:00:00:00:02": {false, true, false, true},
		"02:70:00:00:00:01": {false, true, false, true},
		"02:70:00:00:01:01": {false, false, true, true},
		"02:68:01:00:00:01": {false, false, true, true},
	} {
		for i, s := range sites {
			if got := s.serves(t, discoverOf(card)); got != want[i] {
				t.Errorf("%s with %s: served is %v, want %v", card, switches[i], got, want[i])
			}
		}
	}
}

func TestFilters_AllowListBarsOnlyDHCPv4OnEthernet(t *testing.T) {
	s := importFilters(t, onlyAllow)
	ofIPv6 := func(kind, duid string) *classify.Packet {
		p := discoverOf("02:67:00:00:00:02")
		p.Type = kind
		p.IPv6 = func() *classify.Packet6 { return &classify.Packet6{DUID: []byte(duid)} }
		return p
	}
	for name, p := range map[string]*classify.Packet{
		"a DHCPv6 REQUEST":                      ofIPv6("REQUEST", "\x00\x03\x00\x01\x02\x67\x00\x00\x00\x02"),
		"an INFORMATION-REQUEST without a DUID": ofIPv6("INFORMATION-REQUEST", ""),
		"an InfiniBand port":                    {Type: "DISCOVER", HType: 32, Options: withoutOptions{}},
	} {
		if !s.serves(t, p) {
			t.Errorf("%s is refused, want it served", name)
		}
	}
	if s.serves(t, discoverOf("02:67:00:00:00:02")) {
		t.Error("an empty allow list serves a DISCOVER")
	}
}

func TestFilters_KeepDescriptions(t *testing.T) {
	s := importFilters(t, bothLists, filterXML("Deny", "02-67-00-00-00-01", "it's \"lost\"\n|| true # 7"),
		filterXML("Allow", "02-67-00-00-00-02", "ticket\n1182"), filterXML("Allow", "02-68-00-*", "phones"))
	classes := s.compiled.Config.Classes
	if _, reason := blocklist.Read(&classes[len(classes)-1]); reason != `it's "lost" || true # 7` {
		t.Errorf("the block has the reason %q, want the description on one line", reason)
	}
	for _, want := range []string{`"02:67:00:00:00:02"  # ticket 1182`, "allowed-vendors  # 02:68:00:* phones"} {
		if !strings.Contains(s.text, want) {
			t.Errorf("got\n%s\nwant %s", s.text, want)
		}
	}
}

func TestFilters_ReportWhatDiffers(t *testing.T) {
	card := filterXML("Deny", "02-67-00-00-00-01", "")
	for filters, want := range map[string]string{
		onlyDeny + filterXML("Deny", "02-67-00", ""):          "filter 02-67-00: not imported: this is not",
		onlyDeny + filterXML("Deny", "02-*-00-00-00-01", ""):  "filter 02-*-00-00-00-01: not imported",
		onlyDeny + filterXML("Deny", "02-6*", ""):             "filter 02-6*: not imported",
		onlyDeny + filterXML("Grey", "02-67-00-00-00-01", ""): "not imported: List is neither",
		onlyDeny + card + card:                                "changed: the filter in line 3 has the same",
		onlyDeny + "<Exempt>6</Exempt>":                       "Exempt: not imported",
		noList + card:                                         "deny list: changed: the list is disabled",
		"<Deny>yes</Deny>" + card:                             "deny list: not imported: Deny is neither",
		card:                                                  "deny list: not imported: Deny is neither",
		onlyAllow:                                             "allow list for 02:67:00:00:00:0a: not imported",

		onlyDeny + filterXML("Deny", "02-67-*", strings.Repeat("ü", 201)): "cut to 200 characters",
	} {
		if got := importFilters(t, filters).report; !strings.Contains(got, want) {
			t.Errorf("%s: got\n%s\nwant %s", filters, got, want)
		}
	}
	for _, listed := range []string{filterXML("Allow", "02-67-*", ""), filterXML("Deny", "02670000000A", "")} {
		if got := importFilters(t, bothLists, listed).report; strings.Contains(got, "allow list for") {
			t.Errorf("%s: got\n%s\nwant no entry for the reserved device", listed, got)
		}
	}
}

// manyFilters returns n filters of each kind. Their first octets are 2 and 6 for allowed cards and prefixes,
// and 10 and 14 for denied ones, which lie in allowed prefixes too.
func manyFilters(n int) []string {
	filters := []string{bothLists, filterXML("Allow", "0A-*", ""), filterXML("Allow", "0E-*", "")}
	for i := range n {
		middle := fmt.Sprintf("-%02X-%02X-", i>>8, i&255)
		filters = append(filters,
			filterXML("Allow", "02"+middle+"00-00-01", "a laptop"), filterXML("Allow", "06"+middle+"00-00-*", "phones"),
			filterXML("Deny", "0A"+middle+"00-00-01", "lost"), filterXML("Deny", "0E"+middle+"*", "routers"))
	}
	return filters
}

func TestFilters_Thousands(t *testing.T) {
	n := bulk.Size(3000, 300)
	s := importFilters(t, manyFilters(n)...)
	for i := range n + 1 {
		for first, isAllowed := range map[int]bool{2: true, 6: true, 10: false, 14: false} {
			card := fmt.Sprintf("%02x:%02x:%02x:00:00:01", first, i>>8, i&255)
			if got, want := s.serves(t, discoverOf(card)), isAllowed == (i < n); got != want {
				t.Fatalf("%s: served is %v, want %v", card, got, want)
			}
		}
	}
}

func TestFilters_BeyondTheLimitRefuseTheImport(t *testing.T) {
	_, err := microsoft.Import("dhcp.xml", exportWithFilters(manyFilters(8200)...))
	if err == nil || !strings.Contains(err.Error(), "the MAC filters are too many") {
		t.Errorf("got %v, want an error about the filters", err)
	}
}

// BenchmarkFilters measures the classes of one message, with n filters of each kind.
func BenchmarkFilters(b *testing.B) {
	for _, n := range []int{3, 3000} {
		s := importFilters(b, manyFilters(n)...)
		for _, client := range [][2]string{{"allowed", "02"}, {"vendor", "06"}, {"blocked", "0e"}, {"other", "12"}} {
			p := discoverOf(client[1] + ":00:01:00:00:01")
			b.Run(fmt.Sprint(n, "/", client[0]), func(b *testing.B) {
				for b.Loop() {
					s.classes.Of(p, s.reserved[string(p.CHAddr)])
				}
			})
		}
	}
}

package microsoft_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/kea"
	"port67/ops/importer/microsoft"
	"port67/server/dhcp/classify"
	"port67/storage/config"
	"port67/storage/lease"
)

// levels holds the option values of an export with one scope and one reservation. The server has the policy
// phones, and the scope has the policy printers.
type levels struct{ server, phones, scope, printers, reservation string }

func value(code int, text string) string { return valueFor("", code, text) }

func valueFor(userClass string, code int, text string) string {
	return fmt.Sprintf("<OptionValue><OptionId>%d</OptionId><Value>%s</Value><UserClass>%s</UserClass></OptionValue>\n",
		code, text, userClass)
}

func (l levels) imported(t *testing.T) *kea.Imported {
	t.Helper()
	options := func(values string) string { return "<OptionValues>" + values + "</OptionValues>" }
	policy := func(name, prefix, values string) string {
		return "<Policies><Policy><Name>" + name + "</Name><MacAddress>EQ</MacAddress><MacAddress>" + prefix +
			"*</MacAddress>" + options(values) + "</Policy></Policies>"
	}
	in, err := microsoft.Import("dhcp.xml", []byte(`<DHCPServer><IPv4>
<Classes><Class><Name>staff</Name><Type>User</Type><Data>0x7374</Data></Class>
<Class><Name>guests</Name><Type>User</Type><Data>0x6775</Data></Class></Classes>`+
		policy("phones", "0267", l.phones)+options(l.server)+`<Scopes><Scope>
<ScopeId>10.67.0.0</ScopeId><SubnetMask>255.255.0.0</SubnetMask><LeaseDuration>1.00:00:00</LeaseDuration>`+
		policy("printers", "026701", l.printers)+options(l.scope)+`<Reservations><Reservation>
<IPAddress>10.67.0.5</IPAddress><ClientId>02-67-01-00-00-05</ClientId>`+options(l.reservation)+
		"</Reservation></Reservations></Scope></Scopes></IPv4></DHCPServer>"), classify.Check)
	if err != nil {
		t.Fatal(err)
	}
	return in
}

// settingsOf returns the settings of a client, which is described by its classes and the word reserved.
func settingsOf(t *testing.T, in *kea.Imported, client string) *config.Effective {
	t.Helper()
	c, problems := config.Compile(in.Config)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	classes := strings.Fields(client)
	subnet := c.Subnets()[0]
	var reservation *config.CompiledReservation
	if slices.Contains(classes, "reserved") {
		reservation, _ = subnet.ReservationAt(netip.MustParseAddr("10.67.0.5"))
	}
	return c.EffectiveFor(subnet, nil, reservation, classes)
}

func TestImport_BootServer(t *testing.T) {
	at := func(host int) string { return value(66, fmt.Sprint("10.67.0.", host)) }
	name := value(66, "wds.example.org")
	for _, c := range []struct {
		levels
		want map[string]string // the boot server and option 66, by client
	}{
		{levels{server: at(1), phones: at(2)}, map[string]string{
			"": "10.67.0.1 10.67.0.1", "phones": "10.67.0.2 10.67.0.2",
		}},
		{
			levels{server: at(1), scope: at(3) + valueFor("staff", 66, "10.67.0.6"), printers: at(4), reservation: at(7)},
			map[string]string{
				"": "10.67.0.3 10.67.0.3", "staff": "10.67.0.6 10.67.0.6", "printers staff": "10.67.0.4 10.67.0.4",
				"printers reserved": "10.67.0.7 10.67.0.7",
			},
		},
		{levels{server: at(1), phones: name, printers: name, reservation: name}, map[string]string{
			"": "10.67.0.1 10.67.0.1", "phones": "0.0.0.0 wds.example.org", "printers": "0.0.0.0 wds.example.org",
			"reserved": "0.0.0.0 wds.example.org",
		}},
		{levels{phones: at(2), scope: name}, map[string]string{
			"": "0.0.0.0 wds.example.org", "phones": "10.67.0.2 10.67.0.2",
		}},
		{levels{phones: at(2), scope: at(3), printers: at(4)}, map[string]string{
			"": "10.67.0.3 10.67.0.3", "phones": "10.67.0.2 10.67.0.2", "phones printers": "10.67.0.4 10.67.0.4",
		}},
		{levels{server: at(1), scope: value(66, "2001:db8::1")}, map[string]string{"": "0.0.0.0 2001:db8::1"}},
	} {
		in := c.imported(t)
		for client, want := range c.want {
			e := settingsOf(t, in, client)
			option, _ := e.Option(66)
			if got := fmt.Sprintf("%s %s", e.NextServer, option); got != want {
				t.Errorf("%+v: client %q gets %s, want %s", c.levels, client, got, want)
			}
		}
	}
}

func TestImport_BootServerByName(t *testing.T) {
	name, file := value(66, "wds.example.org"), value(67, "boot.efi")
	for export, want := range map[levels]importer.Verdict{
		{scope: name + file}:           importer.Omitted,
		{server: name, printers: file}: importer.Changed,
		{scope: name}:                  importer.Imported,
		{scope: value(66, "https://pbx.example.org/x") + file}: importer.Imported,
	} {
		var got []importer.Verdict
		for _, e := range export.imported(t).Report.Entries {
			if strings.HasSuffix(e.Element, "option 66") {
				got = append(got, e.Verdict)
			}
		}
		if !slices.Equal(got, []importer.Verdict{want}) {
			t.Errorf("%+v: option 66 is %v, want %v", export, got, want)
		}
	}
}

func TestImport_LeaseTimes(t *testing.T) {
	in := levels{
		server:      value(51, "100") + valueFor("staff", 51, "200") + valueFor("guests", 51, "300"),
		phones:      value(51, "3600"),
		scope:       value(51, "86400") + valueFor("staff", 51, "7200") + value(58, "900"),
		printers:    value(51, "4294967295"),
		reservation: value(51, "14400") + valueFor("staff", 51, "1800"),
	}.imported(t)
	for client, want := range map[string]lease.Seconds{
		"": 86400, "phones": 3600, "staff": 7200, "phones staff": 3600, "phones printers staff": lease.Infinite,
		"printers reserved": 14400, "reserved staff": 1800, "guests": 300,
	} {
		e := settingsOf(t, in, client)
		for _, asked := range []lease.Seconds{0, 600, 1000000} {
			if got := e.LeaseTime(asked); got != want {
				t.Errorf("client %q asks for %d s and gets %d s, want %d s", client, asked, got, want)
			}
		}
	}
	if t1 := in.Config.Subnets[0].T1After; t1 == nil || *t1 != 900 {
		t.Errorf("t1 is %v, want 900 s", t1)
	}
	if lost := in.Report.Text(importer.Omitted); in.Report.Count(importer.Omitted) > 0 {
		t.Errorf("got omissions, want none:\n%s", lost)
	}
}

//go:build lab

package lab

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// The files of a user who migrates from Windows: an export of the DHCP server, its leases, and a device list.
const (
	newcomerExport = `<DHCPServer><IPv4><Scopes><Scope><ScopeId>10.67.0.0</ScopeId><Name>Office</Name>
<SubnetMask>255.255.0.0</SubnetMask><StartRange>10.67.1.0</StartRange><EndRange>10.67.1.99</EndRange>
</Scope></Scopes></IPv4></DHCPServer>`
	newcomerLeases = `IPAddress,ClientId,HostName,AddressState,Ends,LeaseSeconds
10.67.1.9,02-67-00-00-00-09,pc-9,Active,2099-01-01 00:00:00Z,691200
`
	newcomerDevices = `IP address;MAC address;Hostname;Name;Room
10.67.0.111;02-67-00-00-01-01;scanner;Scanner at the lift;B12
`
)

// TestNewcomer follows the documentation for operators who migrate from Windows. It then finds the devices in
// the console by each name and address in the imported files.
//
//lab:heavy
func TestNewcomer(t *testing.T) {
	l := newLab(t, Options{Log: t.Output()})
	t.Cleanup(func() { closeLab(t, l) })
	for name, text := range map[string]string{
		"dhcp.xml": newcomerExport, "leases.csv": newcomerLeases, "devices.csv": newcomerDevices,
	} {
		if err := os.WriteFile(filepath.Join(l.Dir(), name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	out := ""
	for _, line := range []string{
		"import microsoft dhcp.xml --out dhcp.yaml",
		"config apply --yes dhcp.yaml",
		"import microsoft --leases leases.csv --dry-run",
		"import microsoft --leases leases.csv",
		"import csv devices.csv",
		"import csv devices.csv --apply",
		"console",
	} {
		args := strings.Fields(line)
		for i, arg := range args {
			if filepath.Ext(arg) != "" {
				args[i] = filepath.Join(l.Dir(), arg)
			}
		}
		var err error
		if out, err = l.Ctl(t.Context(), 1, args...); err != nil {
			t.Fatalf("dhcpctl %s: %v\n%s", line, err, out)
		}
	}

	b := newBrowser(t)
	b.openLink(l.Node(1), out)
	for _, c := range []struct{ typed, address string }{
		{"scanner", "10.67.0.111"}, {"Scanner at the lift", "10.67.0.111"}, {"02:67:00:00:01:01", "10.67.0.111"},
		{"0267.0000.0101", "10.67.0.111"}, {"10.67.0.111", "10.67.0.111"},
		{"pc-9", "10.67.1.9"}, {"02-67-00-00-00-09", "10.67.1.9"}, {"10.67.1.9", "10.67.1.9"},
	} {
		b.open("Overview")
		b.do("find "+c.typed, chromedp.SetValue("[name=device]", c.typed), chromedp.Focus("[name=device]"),
			chromedp.KeyEvent("\r"), chromedp.WaitVisible(`//h2[text()="Messages on all nodes"]`),
			chromedp.WaitVisible(`//td//a[text()="`+c.address+`"]`))
	}
}

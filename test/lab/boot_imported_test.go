//go:build lab

package lab

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"testing"
)

// windowsBootExport has a scope whose UEFI machines load their boot file from the host 10.67.0.40.
var windowsBootExport = `<DHCPServer><IPv4>
<Classes><Class><Name>UEFI</Name><Type>Vendor</Type>
  <Data>0x` + hex.EncodeToString([]byte("PXEClient:Arch:00007")) + `</Data></Class></Classes>
<Scopes><Scope>
  <ScopeId>10.67.0.0</ScopeId><SubnetMask>255.255.0.0</SubnetMask><State>Active</State>
  <StartRange>10.67.1.0</StartRange><EndRange>10.67.1.99</EndRange><LeaseDuration>8.00:00:00</LeaseDuration>
  <Policies><Policy>
    <Name>UEFI</Name><VendorClass>EQ</VendorClass><VendorClass>UEFI*</VendorClass>
    <OptionValues>
      <OptionValue><OptionId>66</OptionId><Value>10.67.0.40</Value></OptionValue>
      <OptionValue><OptionId>67</OptionId><Value>snponly.efi</Value></OptionValue>
    </OptionValues>
  </Policy></Policies>
</Scope></Scopes></IPv4></DHCPServer>`

// After an import from Windows, UEFI starts a program from the server in option 66. The node has no files.
func TestNetboot_ImportedFromWindows(t *testing.T) {
	if !*allFirmware {
		t.Skip("it needs -all-firmware")
	}
	r := newBareRig(t, Options{Nodes: 1})
	export := filepath.Join(t.TempDir(), "dhcp.xml")
	r.must(os.WriteFile(export, []byte(windowsBootExport), 0o644))
	_, err := r.Ctl(t.Context(), 1, "import", "microsoft", export, "--apply", "--yes", "--strict")
	r.must(err)
	server, err := r.AddHost(t.Context(), "wds", LAN, "10.67.0.40/16")
	r.must(err)
	tftp, err := server.StartBackground("dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--port=0",
		"--enable-tftp", "--tftp-root=/usr/lib/ipxe")
	r.must(err)
	t.Cleanup(tftp.Kill)
	r.awaitOutput(tftp, "TFTP root")
	m := r.switchOn("pc", trialUEFI+",splash-time=0"+uefiWithout+"IPv6PXESupport,string=no")
	r.awaitOutput(m.process, "iPXE initialising devices")
	t.Log("FIGURE", r.awaitOutput(tftp, `sent \S*snponly\.efi to 10\.67\.1\.\d+`))
}

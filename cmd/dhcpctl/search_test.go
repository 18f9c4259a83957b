//go:build linux

package main

import (
	"encoding/hex"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"port67/cmd/dhcpctl/invocation"
	"port67/server/admin/admintest"
	"port67/storage"
)

// configure replaces the configuration of c.
func configure(t *testing.T, c *admintest.Cluster, source string) {
	t.Helper()
	conf, err := admintest.Parse(source)
	if err != nil {
		t.Fatal(err)
	}
	if r := c.Configure(conf, source); r.Refusal != storage.Granted {
		t.Fatal(r.Detail)
	}
}

// Every search finds a device by the name that it has sent to another node, and by parts of its hardware
// address.
func TestSearch_WhatPeopleType(t *testing.T) {
	c, ctl := deviceCluster(t)
	for i, options := range [][]string{
		{"\x0cKüchen-Tür"}, {"\x0c扫描仪"}, {"\x0c照相机"}, {"\x0cG\xe4ste"}, {"\x0cGöste"},
		{"\x51\x04\x00\x00\x0aCafe\u0301-Bar\x00", "\x0cthe_till"},
	} {
		n := uint8(0xa0 + i)
		c.Receive("n2", time.Now(), "10.71.0.1", admintest.Relayed(n, "10.71.0.1", append(options, "\x35\x03",
			"\x32\x0a\x47\x00"+string([]byte{uint8(20 + i)}), "\x36\x0a\x43\x00\x03")...))
		ctl(0, "reservation", "add", "--address", "10.71.0.20"+string(rune('0'+i)), "--hardware",
			"02:67:00:00:00:a"+string(rune('0'+i)))
	}
	for words, device := range map[string]string{
		"Küchen-Tür": "a0", "KU\u0308CHEN-TU\u0308R": "a0", "tür": "a0", "扫描仪": "a1", "描": "a1", "照相机": "a2",
		"gäste": "a3", "Göste": "a4", "CAFÉ-bar": "a5", "the_till": "a5",
		"00-A1": "a1", "00a2": "a2", "00.00a3": "a3", "00 00 A4": "a4", "00-00-A5": "a5",
	} {
		for _, command := range []string{
			"device", "lease list --search", "reservation list --search", "lease history", "audit list --search",
		} {
			got := ctl(0, append(strings.Fields(command), words, "-o", "json")...)
			for _, other := range []string{"a0", "a1", "a2", "a3", "a4", "a5"} {
				if has := strings.Contains(got, "02:67:00:00:00:"+other); has != (other == device) {
					t.Errorf("%s %s: device %s is found: %v; want only %s", command, words, other, has, device)
				}
			}
		}
	}
	wantMatch(t, "sent name", ctl(0, "device", "00-a3"), `\nsent name +Gäste\nhostname +G-ste\n`)
	wantMatch(t, "vendor", ctl(0, "device", "02-67-00"), `:a1 +扫描仪 (?s:.*):a2 +照相机 `)
	wantMatch(t, "several", ctl(1, "lease", "history", "ste"), `several devices: .*:a3 \(Gäste\), .*:a4 \(Göste\)`)

	// No node remembers this client, so only its stored name is known.
	c.Apply(admintest.Bind(admintest.Client(0xb0, "M-ller-PC"), "10.71.0.0/24", "10.71.0.40"))
	wantMatch(t, "forgotten", ctl(0, "device", "Müller-PC"), `address +10.71.0.40`)

	solicit := "\x01\x00\x00\x01\x00\x01\x00\x0a" + string(admintest.DUID(0xc0)) + "\x00\x08\x00\x02\x03\x84" +
		"\x00\x03\x00\x0c" + strings.Repeat("\x00", 12) + "\x00\x27\x00\x0b\x00\x09投影仪"
	relay := string(netip.MustParseAddr("2001:db8:9::1").AsSlice())
	c.Receive("n3", time.Now(), "2001:db8:9::1",
		[]byte("\x0c\x00"+relay+relay+"\x00\x09\x00"+string([]byte{uint8(len(solicit))})+solicit))
	wantMatch(t, "DHCPv6", ctl(0, "device", "投影"), `\nsent name +投影仪\n`)
}

// subnetCommands returns the commands with an argument or a flag that selects a subnet.
func subnetCommands(c *cobra.Command) (paths []string) {
	takes := strings.Contains(c.Use, "PREFIX")
	c.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
		takes = takes || strings.Contains(f.Name, "subnet") && f.Value.Type() != "bool" || f.Name == "link"
	})
	if takes {
		paths = append(paths, strings.TrimPrefix(c.CommandPath(), "dhcpctl "))
	}
	for _, sub := range c.Commands() {
		paths = append(paths, subnetCommands(sub)...)
	}
	return paths
}

// Every command that accepts the prefix of a subnet does the same with its name, completes the name, and lists
// the candidates for a wrong name.
func TestSubnetName_EveryCommand(t *testing.T) {
	c, ctl := deviceCluster(t)
	configure(t, c, deviceSite+"  - {prefix: 10.72.0.0/24, name: lab}\n  - {prefix: 10.73.0.0/24, name: lab}\n")
	c.Apply(admintest.Bind(admintest.Client(0x40, "desk"), "10.71.0.0/24", "10.71.0.40"))
	ctl(0, "reservation", "add", "--address", "10.71.0.200", "--hardware", "02:67:00:00:00:41")
	ctl(0, "user", "add", "ada", "--no-password")
	sheet := filepath.Join(t.TempDir(), "sheet.csv")
	if err := os.WriteFile(sheet, []byte("hardware\n02:67:00:00:00:42\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const endless = "--subnet" // Only the errors of these streams are tested here.
	arguments := map[string]string{
		"check pools": "--subnet", "events": endless, "lease watch": endless, "subnet show": "",
		"explain": "--hardware 02:67:00:00:00:43 --link", "import csv": sheet + " --subnet",
		"device list": "--subnet", "lease list": "--subnet", "lease renew": "--dry-run --subnet", "reservation list": "--subnet",
		"reservation add":    "--dry-run --hardware 02:67:00:00:00:44 --address 10.71.0.201 --subnet",
		"reservation update": "02:67:00:00:00:41 --dry-run --hostname a --subnet",
		"reservation delete": "02:67:00:00:00:41 --dry-run --subnet",
		"user add":           "bob --no-password --dry-run -o json --subnet",
		"user update":        "ada --dry-run -o json --subnet",
	}
	for server, text := range map[string]string{
		"isc":       "lease 10.71.0.50 { ends never; binding state active; hardware ethernet 02:67:00:00:00:50; }",
		"dnsmasq":   "0 02:67:00:00:00:50 10.71.0.50 * *",
		"microsoft": "IPAddress,ClientId,AddressState,Ends\n10.71.0.50,02-67-00-00-00-50,ActiveReservation,",
		"kea": "address,hwaddr,client_id,valid_lifetime,expire,subnet_id,fqdn_fwd,fqdn_rev,hostname\n" +
			"10.71.0.50,02:67:00:00:00:50,,3600,1700003600,1,0,0,",
	} {
		file := filepath.Join(filepath.Dir(sheet), server+".leases")
		if err := os.WriteFile(file, []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		arguments["import "+server] = "--dry-run --leases " + file + " --subnet"
		arguments["export "+server+" leases"] = "--subnet"
	}
	paths := subnetCommands(commandTree())
	if len(paths) != len(arguments) {
		t.Errorf("these commands accept a subnet: %q; want those of this test", paths)
	}
	for _, path := range paths {
		with := func(subnet string) []string { return append(strings.Fields(path+" "+arguments[path]), subnet) }
		if path != "events" && path != "lease watch" {
			lines := func(subnet string) []string {
				return slices.DeleteFunc(strings.Split(ctl(0, with(subnet)...), "\n"),
					func(l string) bool { return strings.Contains(l, "_time") })
			}
			if got, want := lines("Office"), lines("10.71.0.0/24"); !slices.Equal(got, want) {
				t.Errorf("%s: got %q with the name, want %q", path, got, want)
			}
		}
		code := invocation.ExitRefused
		if path == "check pools" {
			code = 3 // UNKNOWN
		}
		wantMatch(t, path, ctl(code, with("lab")...), `2 subnets: use one of 10.72.0.0/24 \(lab\), 10.73.0.0/24`)
		wantMatch(t, path, ctl(code, with("ofice")...), `use one of 10.71.0.0/24 \(office\)(\n|, or)`)
		wantMatch(t, path, ctl(0, append([]string{"__complete"}, with("of")...)...), `^office\t10.71.0.0/24\n:`)
	}
}

func TestExplain_OriginOfBootFields(t *testing.T) {
	c, ctl := deviceCluster(t)
	configure(t, c, `
server-name: boot.example.org
bootp: {dynamic: on, files: {unix: /boot/unix}}
options: {boot-file-name: all.efi}
classes: [{name: thin, test: 'pkt.option(60) == "thin"', boot-file-name: thin.img, next-server: 10.70.0.8}]
subnets:
  - {prefix: 10.70.0.0/24, pools: [10.70.0.10-10.70.0.19]}
  - prefix: 10.71.0.0/24
    next-server: 10.71.0.9
    options: {boot-file-name: [{value: bios.0, classes: [pxe-bios]}]}
    pools: [10.71.0.10-10.71.0.19]
`)
	bootp := func(file string) string {
		b := append(admintest.Relayed(1, "10.70.0.1"), make([]byte, 60)...)
		copy(b[108:], file)
		name := filepath.Join(t.TempDir(), "packet")
		if err := os.WriteFile(name, []byte(hex.EncodeToString(b)), 0o600); err != nil {
			t.Fatal(err)
		}
		return "--packet " + name
	}
	const client = "--hardware 02:67:00:00:00:50 --link 10.71.0.0/24 --vendor-class "
	for args, want := range map[string]string{
		client + "PXEClient:Arch:00000 --arch 0": `siaddr +10.71.0.9 \(subnet 10.71.0.0/24\)\nsname +boot.example.org \(global\)\n` +
			`file +bios.0 \(option boot-file-name in subnet 10.71.0.0/24\)`,
		client + "PXEClient:Arch:00007 --arch 7": `file +all.efi \(option boot-file-name in global\)`,
		client + "thin":                          `siaddr +10.70.0.8 \(class thin\)\n.*\nfile +thin.img \(class thin\)`,
		bootp("unix"):                            `siaddr +\S+ \(this node's address.*\n.*\nfile +/boot/unix \(bootp.files in global\)`,
		bootp("other"):                           `file +other \(copied from the message\)`,
	} {
		wantMatch(t, args, ctl(0, strings.Fields("explain "+args)...), want)
	}
}

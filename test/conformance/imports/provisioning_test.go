//go:build lab

package imports

import (
	"fmt"
	"strings"
	"testing"

	"port67/test/conformance"
)

// lines returns n lines. format gets the number of the line, and its high and low octet.
func lines(n int, format string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format+"\n", i, i>>8, i&255)
	}
	return b.String()
}

// stages returns a machine as BIOS, as UEFI and as iPXE. Each stage has its own address, which ends in
// first, first+1 and first+2, so that the stages do not share a lease.
func stages(name string, first int) []Client {
	out := []Client{
		{Name: name + " BIOS", Vendor: "PXEClient:Arch:00000", Firmware: "\x00\x00"},
		{Name: name + " UEFI", Vendor: "PXEClient:Arch:00007", Firmware: "\x00\x07"},
		{Name: name + " iPXE", Vendor: "PXEClient:Arch:00007", Firmware: "\x00\x07", User: "iPXE",
			Options: []conformance.Option{{Code: 175, Data: []byte{19, 1, 1}}}},
	}
	for i := range out {
		out[i].Hardware = fmt.Sprintf("02:67:00:00:%02x:%02x", (first+i)>>8, (first+i)&255)
	}
	return out
}

// TestDnsmasq_Provisioning compares the forms that provisioning systems generate.
func TestDnsmasq_Provisioning(t *testing.T) {
	b := New(t)
	b.Compare(Dnsmasq(), tagsOfHosts())
	b.Compare(Dnsmasq(), listsOfHosts())
	exact := Dnsmasq() // With dhcp-no-override, the header fields must be equal even if they are empty.
	exact.Usual = []Usual{{"the header fields are also sent as options on request", more(66, 67)}}
	b.Compare(exact, bootLines())
}

// tagsOfHosts has one tag for each host, and tags that hosts share.
func tagsOfHosts() Case {
	return Case{
		Config: `dhcp-range=set:rack,10.67.0.0,static,255.255.0.0,1h
dhcp-optsfile=opts
dhcp-hostsfile=hosts
dhcp-match=set:ipxe,175
dhcp-option=tag:ipxe,67,everybody.ipxe
dhcp-option=tag:rack,3,10.67.0.1
dhcp-option=tag:rack,121,10.68.0.0/24,0.0.0.0,0.0.0.0/0,10.67.0.1
dhcp-option=tag:!compute,option:NTP-Server,10.67.0.5
dhcp-option=tag:rack,option:T1,600s
dhcp-option=tag:rack,option:T2,900s
dhcp-option=vi-encap:42623,1,all
`,
		Files: map[string]string{
			"hosts": lines(400, "02:67:00:00:%02[2]x:%02[3]x,n%[1]d.example.org.,10.67.1%[2]d.%[3]d,set:n%[1]d,"+
				"set:compute") + "02:67:00:00:02:00,10.67.2.1,set:other\n",
			"opts": lines(400, "tag:n%[1]d,tag:!ipxe,67,first-%[1]d.efi\ntag:n%[1]d,tag:ipxe,67,second-%[1]d.ipxe\n"+
				"tag:n%[1]d,option:server-ip-address,10.67.9%[2]d.%[3]d") +
				"tag:n7,3\ntag:ipxe,6\ntag:n9,6,10.67.0.53\ntag:n8,vi-encap:42623,2,own\n",
		},
		Clients: append(append(stages("early", 7), stages("late", 397)...), stages("other", 510)...),
	}
}

// bootLines has lines with and without a server name, for classes, hosts and ranges.
func bootLines() Case {
	return Case{
		Config: `dhcp-range=set:pool,10.67.1.0,10.67.1.99,1h
dhcp-range=set:fixed,10.67.0.0,static,1h
dhcp-range=set:far,10.68.0.10,10.68.0.99,255.255.255.0,1h
dhcp-no-override
dhcp-option=tag:far,3,10.68.0.1
dhcp-option=tag:fixed,42,10.67.0.5
dhcp-option=tag:!fixed,7,10.67.0.7
dhcp-option=tag:ipxe,6,10.67.0.53
dhcp-match=set:bios,93,0
dhcp-userclass=set:ipxe,iPXE
dhcp-boot=default.efi,all.example.org,10.67.0.9
dhcp-boot=tag:!bios,tag:!ipxe,tag:far,far.efi,far.example.org,10.68.0.9
dhcp-boot=tag:bios,bios.0,bios.example.org
dhcp-boot=tag:own,own.efi
dhcp-boot=tag:named,named.efi,named.example.org,files
dhcp-boot=tag:ipxe,menu.ipxe
host-record=files,10.67.0.77
dhcp-host=02:67:00:00:00:10,set:own,10.67.2.1
dhcp-host=02:67:00:00:00:14,set:named,10.67.2.2
dhcp-host=02:67:00:00:00:15,set:named,10.67.2.3
` + lines(80, "dhcp-vendorclass=set:v%[1]d,model-%[1]d.\ndhcp-boot=tag:v%[1]d,v%[1]d.bin"),
		Clients: append(append(append(stages("any", 1), stages("own", 16)...), stages("named", 19)...),
			Client{Name: "far", Relay: "10.68.0.1"}, Client{Name: "model", Vendor: "model-3."}),
	}
}

// listsOfHosts has lists of denied and allowed hosts, and hosts that several files describe.
func listsOfHosts() Case {
	return Case{
		Config: `dhcp-range=10.67.1.0,10.67.1.99,1h
enable-tftp
dhcp-broadcast
addn-hosts=names
dhcp-hostsfile=hosts
dhcp-ignore=tag:!known
dhcp-host=*:*:*:*:*:*,ignore
dhcp-host=02:67:01:*:*:*,set:lab
dhcp-option=tag:lab,42,10.67.0.5
dhcp-host=02:67:02:00:00:01,10.67.2.1
dhcp-host=02:67:02:00:00:02,listed
dhcp-host=02:67:02:00:00:03,first,second,10.67.2.3
dhcp-vendorclass=set:vendor,
dhcp-option=tag:vendor,17,/vendor
domain=example.org
domain=rack.example.org,10.67.0.0/16
`,
		Files: map[string]string{
			"names": "10.67.2.2\tlisted.example.org listed\n",
			"hosts": lines(400, "02:67:01:00:%02[2]x:%02[3]x,ignore") +
				"02:67:02:00:00:01,10.67.2.11\n02:67:02:00:00:04\n02:67:01:01:00:02\n",
		},
		Clients: []Client{
			{Name: "stranger"}, {Name: "denied", Hardware: "02:67:01:00:01:80"},
			{Name: "lab", Hardware: "02:67:01:01:00:01"}, {Name: "not of the lab", Hardware: "02:67:01:01:00:02"},
			{Name: "twice", Hardware: "02:67:02:00:00:01"}, {Name: "listed", Hardware: "02:67:02:00:00:02"},
			{Name: "two names", Hardware: "02:67:02:00:00:03"},
			{Name: "allowed", Hardware: "02:67:02:00:00:04", Vendor: "any"},
		},
	}
}

// TestKea_Provisioning compares a class for each machine, with a test for several forms of the user class.
func TestKea_Provisioning(t *testing.T) {
	New(t).Compare(keaServer(), Case{
		Config: keaHead + `"client-classes": [` + lines(20, `{"name": "n%[1]d", "boot-file-name": "n%[1]d.ipxe",
			"test": "(option[77].text == 'iPXE' or option[77].hex == 'iPXE') and pkt4.mac == 0x0267000000%02[3]x"},`) +
			`{"name": "never", "test": "'gPXE' == option[user-class].text", "boot-file-name": "never.0"}],
			"subnet4": [{"id": 1, "subnet": "10.67.0.0/16", "boot-file-name": "first.efi",
				"pools": [{"pool": "10.67.1.1-10.67.1.99"}]}]}}`,
		Clients: append(stages("node", 7), Client{Name: "gPXE", User: "gPXE"}),
	})
}

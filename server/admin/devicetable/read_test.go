package devicetable

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	adminv1 "port67/proto/admin/v1"
)

// words formats the rows of a table, one per line.
func words(t *Table) string {
	var b strings.Builder
	for _, r := range t.Rows {
		fmt.Fprintf(&b, "%d", r.Number)
		s := r.Reservation
		for _, of := range []struct{ name, value string }{
			{"subnet", s.GetSubnet()}, {"", s.GetAddress()}, {"", s.GetPrefix()}, {"", strings.Join(s.GetHardware(), "+")},
			{"id", strings.Join(s.GetClientId(), "+")}, {"host", s.GetHostname()}, {"name", s.GetName()}, {"note", s.GetNote()},
			{"labels", strings.TrimPrefix(fmt.Sprint(s.GetLabels()), "map[]")},
		} {
			if of.value != "" {
				b.WriteString(" " + strings.TrimPrefix(of.name+"="+of.value, "="))
			}
		}
		for _, p := range r.Problems {
			fmt.Fprintf(&b, " ! %s: %s", p.Column, p.Text)
		}
		b.WriteByte('\n')
	}
	return b.String()
}

func TestRead(t *testing.T) {
	for name, c := range map[string]struct{ file, want string }{
		"PowerShell": {
			"#TYPE Microsoft.Management.Infrastructure.CimInstance#root/Microsoft/Windows/DHCP/DhcpServerv4Reservation\r\n" +
				"\"Name\",\"Description\",\"Type\",\"ClientId\",\"IPAddress\",\"ScopeId\",\"AddressState\",\"PSComputerName\"\r\n" +
				"\"prn-1.example.org\",\"Floor 3\",\"Both\",\"02-67-00-00-00-01\",\"10.67.0.5\",\"10.67.0.0\",\"ActiveReservation\",\r\n" +
				"\"Door camera\",,\"Dhcp\",\"01-02-03-04-00-03-00-01-02-67-00-00-00-02\",\"10.67.0.6\",\"10.67.0.0\",,\r\n",
			"3 subnet=10.67.0.0 10.67.0.5 02:67:00:00:00:01 host=prn-1.example.org note=Floor 3\n" +
				"4 subnet=10.67.0.0 10.67.0.6 id=ff010203040003000102670000000" + "2 name=Door camera\n",
		},
		"the console of Windows": {
			"Client IP Address\tName\tLease Expiration\tType\tUnique ID\tDescription\r\n" +
				"10.67.0.5\tprn-1\tReservation (active)\tDHCP\t026700000001\tFloor 3\t\r\n",
			"2 10.67.0.5 02:67:00:00:00:01 host=prn-1 note=Floor 3\n",
		},
		"Infoblox": {
			"header-network,address*,netmask*\nnetwork,10.67.0.0,255.255.0.0\n" +
				"header-fixedaddress,ip_address*,mac_address,name,comment,match_option,EA-Site\n" +
				"fixedaddress,10.67.0.5,02:67:00:00:00:01,prn-1,Floor 3,MAC_ADDRESS,Berlin\n" +
				"fixedaddress,10.67.0.6,00:00:00:00:00:00,,Gateway,RESERVED,\n" +
				"header-hostrecord,fqdn*\nhostrecord,www.example.org\n",
			"4 10.67.0.5 02:67:00:00:00:01 name=prn-1 note=Floor 3 labels=map[Site:Berlin]\n" +
				"5 10.67.0.6 note=Gateway ! mac_address: 00:00:00:00:00:00 is not the address of a device: remove the row, and exclude its IP " +
				"address from the pools\n",
		},
		"NetBox, with lengths": {
			"id,address,vrf,status,dns_name,description,mac_address\n7,10.67.0.5/16,,Active,prn-1,Floor 3,02:67:00:00:00:01\n",
			"2 10.67.0.5 02:67:00:00:00:01 host=prn-1 note=Floor 3 labels=map[status:Active]\n",
		},
		"no headings": {
			"10.67.0.5;02-67-00-00-00-01;Printer 1\n;;\n10.67.0.6;02-67-00-00-00-02;\n",
			"1 10.67.0.5 02:67:00:00:00:01 name=Printer 1\n3 10.67.0.6 02:67:00:00:00:02\n",
		},
		"headings that say a little more": {
			"ScopeID,ReservationIP,ClientMAC,ReservationName,Gateway IP\nPrinters,10.67.0.5,02-67-00-00-00-01,prn_1.example.org,10.67.0.1\n",
			"2 subnet=Printers 10.67.0.5 02:67:00:00:00:01 host=prn_1.example.org labels=map[Gateway IP:10.67.0.1]\n",
		},
		"no headings, but words that look like some": {
			"026700000001;10.67.0.5;iMac\n026700000002;10.67.0.6;Philip\n",
			"1 10.67.0.5 02:67:00:00:00:01 name=iMac\n2 10.67.0.6 02:67:00:00:00:02 name=Philip\n",
		},
		"IPv6": {
			"IPv6 address|DUID|Name\n2001:DB8::5|00-03-00-01-02-67-00-00-00-01|Server\n2001:db8:1:ff00::/56|hex:000300010267|\n",
			"2 2001:db8::5 id=duid:00030001026700000001 name=Server\n3 2001:db8:1:ff00::/56 id=duid:000300010267\n",
		},
		"subnets in place of addresses": {
			"Subnet,MAC\n10.67.0.0/16 (offices),0267.0000.0001\nprinters,0x026700000002\n",
			"2 subnet=10.67.0.0/16 02:67:00:00:00:01\n3 subnet=printers 02:67:00:00:00:02\n",
		},
		"several devices": {
			"ip,LAN MAC,WLAN MAC\n10.67.0.5,2:67:0:0:0:1,\"02:67:00:00:00:02, 02:67:00:00:00:03\"\n",
			"2 10.67.0.5 02:67:00:00:00:01+02:67:00:00:00:02+02:67:00:00:00:03\n",
		},
		"what a spreadsheet has damaged": {
			"ip;mac\n10.67.0.5;2,67E+10\n10.67.0.6;26700000001\n010.067.000.007;02:67:00:00:00:01\n",
			"2 10.67.0.5 ! mac: \"2,67E+10\": " + whyDamaged + "\n3 10.67.0.6 ! mac: \"26700000001\" has 11 digits instead of 12, because a " +
				"spreadsheet removed the leading zeros: format the column as text, and enter the value again, with colons\n" +
				"4 02:67:00:00:00:01 ! ip: \"010.067.000.007\" has leading zeros, which some programs read as octal: " +
				"use 10.67.0.7\n",
		},
		"client identifiers": {
			"ip,client-id\n10.67.0.5,text:printer 1\n10.67.0.6,01:02:67:00:00:00:01\n10.67.0.7,0a0b0c\n",
			"2 10.67.0.5 id=007072696e7465722031\n3 10.67.0.6 id=01026700000001\n4 10.67.0.7 ! client-id: \"0a0b0c\" may or " +
				"may not include the type octet: use hex: followed by all octets, starting with the type\n",
		},
	} {
		got, err := Read([]byte(c.file), Options{})
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if words(got) != c.want {
			t.Errorf("%s: got\n%swant\n%s", name, words(got), c.want)
		}
	}
}

func TestRead_NoTable(t *testing.T) {
	for file, want := range map[string]string{
		"":                         "no column for hardware addresses",
		"Dear all,\nhere is it.\n": "the first row is \"Dear all,\"",
		"ip,mac\n\x00":             "this is not a text file",
	} {
		if _, err := Read([]byte(file), Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", file, err, want)
		}
	}
}

// sample returns reservations that use every field that a table can hold.
func sample() []*adminv1.Reservation {
	return []*adminv1.Reservation{
		{Subnet: "10.67.0.0/16", Address: "10.67.0.5", Hardware: []string{"02:67:00:00:00:01", "02:67:00:00:00:02"}, Name: "=1+1", Note: "two\nlines; Büro, \"A\""},
		{Subnet: "10.67.0.0/16", Hostname: "laptop", ClientId: []string{"0068656c6c6f", "duid:00030001026700000001"}},
		{Subnet: "10.67.0.0/16", Address: "10.67.0.7", CircuitId: []string{"0004000a"}, RemoteId: []string{"41"}, OneDevice: true, Labels: map[string]string{"name": "x", "Rack 1": "'-b12"}},
		{Subnet: "global", Class: []string{"port:switch-7 a", "b"}, Hostname: "any"},
		{Subnet: "2001:db8::/32", Prefix: "2001:db8:1:ff00::/56", Address: "2001:db8::5", ClientId: []string{"duid:000300010267"}, Rarp: true},
	}
}

func TestWrite_ReadReturnsIt(t *testing.T) {
	all := sample()
	var file bytes.Buffer
	if err := Write(&file, all); err != nil {
		t.Fatal(err)
	}
	back, err := Read(file.Bytes(), Options{})
	if err != nil || len(back.Rows) != len(all) {
		t.Fatalf("got %v, %v of\n%s", back, err, file.String())
	}
	for i, want := range all {
		if got := back.Rows[i]; len(got.Problems) > 0 || !proto.Equal(got.Reservation, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

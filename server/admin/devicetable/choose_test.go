package devicetable

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/reservation"
)

// short stands for the values in the tables of these tests.
func short(text string) string {
	return strings.NewReplacer("A1", "10.67.0.1", "A2", "10.67.0.2", "A3", "10.67.0.3", "S1", "2001:db8::1",
		"M1", "02:67:00:00:00:01", "M2", "02:67:00:00:00:02", "M3", "02:67:00:00:00:03").Replace(text)
}

func readNamed(t *testing.T, file string, named ...string) (*Table, error) {
	t.Helper()
	var o Options
	for _, words := range named {
		c, err := config.ParseColumn(words)
		if err != nil {
			t.Fatal(err)
		}
		o.Named = append(o.Named, c)
	}
	return Read([]byte(short(file)), o)
}

// An ambiguous table is refused, and its first proposal gives the reservations in want.
func TestRead_NeverGuesses(t *testing.T) {
	for _, c := range []struct{ file, flags, want string }{
		{"host,ilo_ip,os_ip,os_mac\nn1,A1,A2,M1\n", "--column address=os_ip --column hardware=os_mac",
			"2 A2 M1 host=n1 labels=map[ilo_ip:A1]\n"},
		{"hostname,BMC MAC,BMC IP,Admin MAC,Admin IP,rack\nn1,M1,A1,M2,A2,b\nn2,,,M3,A3,\n",
			"'bmc.address=BMC IP' --column 'bmc.hardware=BMC MAC'",
			"2 A2 M2 host=n1 labels=map[rack:b]\n2 A1 M1\n3 A3 M3 host=n2\n"},
		{"name,mac,IPv6,IPv4\nsw,M1,S1,A1\nold,M2,,A2\nnew,M3,S1,\n", "--column v6.address=IPv6",
			"2 A1 M1 name=sw\n2 S1 M1 name=sw\n3 A2 M2 name=old\n4 S1 M3 name=new\n"},
		{"ip,nic1_mac,nic2_mac\nA1,M1,M2\n", "hardware=nic1_mac --column hardware=nic2_mac", "2 A1 M1+M2\n"},
		{"ip,idrac_mac,pxe_mac\nA1,M1,M2\n", "address=ip --column hardware=pxe_mac", "2 A1 M2 labels=map[idrac_mac:M1]\n"},
		{"ipmi_ip,mac\nA1,M1\n", "if so, name the columns with --column address=ipmi_ip", "2 A1 M1\n"},
		{"mac,switch_ip,public_ip,subnet\nM1,A1,,x\n", "or with --column address=public_ip", "2 subnet=x A1 M1\n"},
		{"switch_mac,switch_ip,loopback_ip\nM1,A1,\n", "--column address=switch_ip", "2 A1 M1\n"},
		{"mac,ip,dns_name,computer\nM1,A1,a.example.org,pc7\n", "hostname=dns_name or with",
			"2 A1 M1 host=a.example.org labels=map[computer:pc7]\n"},
		{"oobm_ip,mac\nA1,M1\n", "unclear whether", "2 A1 M1\n"},
		{"hostname,lom_ip,lom_mac,host_ip,host_mac\nn1,A1,M1,A2,M2\n", "lom.address=lom_ip", "2 A2 M2 host=n1\n2 A1 M1\n"},
		{"lom_ip,mac\nA1,M1\n", "unclear whether", "2 A1 M1\n"},
		{"BMCIP,MAC\nA1,M1\n", "unclear whether", "2 A1 M1\n"},
		{"eth1_ip,eth0_mac\nA1,M1\n", "unclear whether", "2 A1 M1\n"},
		{"mac,ip_old\nM1,A1\n", "if not, name it as label=ip_old", "2 A1 M1\n"},
		{"mac,ansible_host\nM1,A1\n", "if not, name it as label=ansible_host", "2 A1 M1\n"},
		{"server_ip,mgmt_ip,server_mac\nA1,A2,M1\n", "address=server_ip", "2 A1 M1 labels=map[mgmt_ip:A2]\n"},
		{"mgmt_ip,host_address,host_mac\nA1,A2,M1\n", "address=host_address", "2 A2 M1 labels=map[mgmt_ip:A1]\n"},
		{"mgmt_ip,host_ip,mac\nA1,,M1\n", "--column address=host_ip", "2 A1 M1\n"},
		{"switch_ip,mac\nA1,M1\n", "if not, name it as label=switch_ip", "2 A1 M1\n"},
		{"storage_ip,pxe_mac\nA1,M1\n", "unclear whether", "2 A1 M1\n"},
		{"host_ip,vm_mac\nA1,M1\n", "unclear whether", "2 A1 M1\n"},
		{"ip,switch_mac\nA1,M1\n", "if not, name it as label=switch_mac", "2 A1 M1\n"},
		{"iDRAC IP,MAC,Production\nA1,M1,A2\n", "address=Production", "2 A2 M1 labels=map[iDRAC IP:A1]\n"},
		{"ip,bmc_ip,bmc_mac\nA1,A2,M1\n", "address=bmc_ip", "2 A2 M1 labels=map[ip:A1]\n"},
		{"bmc_ip,bmc_mac,host_ip,mac\nA1,M1,A2,M2\n", "address=host_ip", "2 A2 M2\n2 A1 M1\n"},
		{"eth1_ip,eth1_mac,mac\nA1,M1,M2\n", "hardware=eth1_mac", "2 A1 M1 labels=map[mac:M2]\n"},
		{"ip,mac,ip,mac\nA1,M1,A2,M2\n", "'address=column A'", "2 A1 M1\n2 A2 M2\n"},
		{"ip,mac,host,hostname\nA1,M1,esx1,vm1\n", "hostname=host or with --column hostname=hostname",
			"2 A1 M1 host=esx1 labels=map[hostname:vm1]\n"},
		{"M1,root,word,A1,A2\n", "--column address=D --column hardware=A or with --column address=E", "1 A1 M1\n"},
		{"A1;M1;M2\n", "column B (M1) and column C (M2)", "1 A1 M1+M2\n"},
	} {
		_, err := readNamed(t, c.file)
		var a *Ambiguous
		if !errors.As(err, &a) || !strings.Contains(err.Error(), short(c.flags)) {
			t.Errorf("%q: got %v, want %s", c.file, err, c.flags)
			continue
		}
		if got, err := readNamed(t, c.file, a.Choices[0]...); err != nil {
			t.Errorf("%q with %q: %v", c.file, a.Choices[0], err)
		} else if words(got) != short(c.want) {
			t.Errorf("%q with %q: got\n%swant\n%s", c.file, a.Choices[0], words(got), short(c.want))
		}
	}
}

func TestRead_OneMeaning(t *testing.T) {
	for file, want := range map[string]string{
		"hostname,bmc_ip,bmc_username,bmc_password,mac,ip_address\nn1,A1,root,word,M1,A2\n": "2 A2 M1 host=n1 " +
			"labels=map[bmc_ip:A1 bmc_username:root]\n",
		"ip,mac,bmc_ip,bmc_mac\nA1,M1,A2,M2\n":                 "2 A1 M1 labels=map[bmc_ip:A2 bmc_mac:M2]\n",
		"ip,ipv6,mac\nA1,,M1\n":                                "2 A1 M1\n",
		"Ownership,Printer IP,mac,ip_mode\nours,A1,M1,fixed\n": "2 A1 M1 labels=map[Ownership:ours ip_mode:fixed]\n",
		"gateway_ip,host_ip,mac\nA1,A2,M1\n":                   "2 A2 M1 labels=map[gateway_ip:A1]\n",
		"ip,mac,fqdn,host\nA1,M1,a.example.org,a\n":            "2 A1 M1 host=a.example.org labels=map[host:a]\n",
		"ip,mac,AP name,site name\nA1,M1,ap1,north\n":          "2 A1 M1 name=ap1 labels=map[site name:north]\n",
		"ip,mac_addresses\nA1,\"['M1', 'M2']\"\n":              "2 A1 M1+M2\n",
		"ip,mac,LABEL:os,Label:pin\nA1,M1,linux,7\n":           "2 A1 M1 labels=map[os:linux pin:7]\n",
		"ip,mac,note\nA1,M1,a\x1b[2J\n":                        "2 A1 M1 note=a\ufffd[2J\n",
		"switch_ip,switch_mac\nA1,M1\n":                        "2 A1 M1\n",
		"mac,subnet,host_ip,pdu_ip\nM1,x,,A1\n":                "2 subnet=x M1 labels=map[pdu_ip:A1]\n",
		"mac,subnet,ip_old\nM1,x,A1\n":                         "2 subnet=x M1 labels=map[ip_old:A1]\n",
		"ip,circuit_id,mac_last_seen\nA1,text:a,M1\n":          "2 A1 labels=map[mac_last_seen:M1]\n",
		"Hardware,IP,MAC\nDell R640,A1,M1\n":                   "2 A1 M1 labels=map[Hardware:Dell R640]\n",
		"ip,mac,dns_name,fqdn\nA1,M1,a.example.org,\n":         "2 A1 M1 host=a.example.org\n",
		"ip,mac\nA1,ff:ff:ff:ff:ff:ff\n": "2 A1 ! mac: ff:ff:ff:ff:ff:ff is not the address of a device: remove the row, " +
			"and exclude its IP address from the pools\n",
		"ip,lom_mac\nA1,M1\n":              "2 A1 M1\n",
		"Server IP,MAC\nA1,M1\n":           "2 A1 M1\n",
		"name,ip,mac\nheader-1,A1,M1\n":    "2 A1 M1 name=header-1\n",
		"ip,mac,device,name\nA1,M1,a,b\n":  "2 A1 M1 name=a labels=map[name:b]\n",
		"ip,mac,hostname,fqdn\nA1,M1,,a\n": "2 A1 M1 labels=map[fqdn:a]\n",
		"M1\tprinter\tmoved from A1\n":     "1 M1 name=printer note=moved from A1\n",

		"# MAC list\nA1 M1\n":       "2 A1 M1\n",
		"ip mac\nA1 M1\n":           "2 A1 M1\n",
		"M1 A1\nM2 web2\t# lobby\n": "1 A1 M1\n2 M2 host=web2 note=lobby\n",
		"ip mac rack password\nA1 M1 word\n": "2 ! : the row does not have one word for each heading: save " +
			"the table with commas or tabs\n",
		"# ethers, by floor\nM1 A1\nM2\t A2 # the lobby\n": "2 A1 M1\n3 A2 M2 note=the lobby\n",
		"M1 web1\nM2 web2\n":            "1 M1 host=web1\n2 M2 host=web2\n",
		"A1  M1  Printer on floor 3\n":  "1 A1 M1 name=Printer on floor 3\n",
		"mac ip hostname\nM1 A1 web1\n": "2 A1 M1 host=web1\n",
	} {
		if got, err := readNamed(t, file); err != nil {
			t.Errorf("%q: %v", file, err)
		} else if words(got) != short(want) {
			t.Errorf("%q: got\n%swant\n%s", file, words(got), short(want))
		}
	}
}

func TestRead_NamedColumns(t *testing.T) {
	const file = "a,b,root_pw,ip\nA1,M1,word,A2\n"
	got, err := readNamed(t, file, "address=A", "hardware=column B", "label:pw=root_pw", "ignore=ip")
	if err != nil || words(got) != short("2 A1 M1 labels=map[pw:word]\n") {
		t.Errorf("got %v, %v", got, err)
	}
	for want, named := range map[string][]string{
		"address=c: the table has no such column: use one of column A,": {"address=c", "hardware=b"},
		"another column is named for that field":                        {"address=a", "address=ip", "hardware=b"},
		"no column is named for x.address":                              {"x.hardware=b"},
	} {
		if _, err := readNamed(t, file, named...); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %s", named, err, want)
		}
	}
}

func TestRead_CountsWhatIsNotReadAsItStands(t *testing.T) {
	got, err := readNamed(t, "Printers\nip,mac,Enabled\nA1,M1,no\nA2,M2,yes,more\nA3,M3,\x07\n")
	const want = "1 row was skipped, because it is above the headings: row 1\n" +
		"1 row is read although a cell says that it is not enabled: row 3\n" +
		"1 row has cells without a column, which are left out: row 4\n" +
		"1 row has control characters, which are replaced: row 5"
	if err != nil || strings.Join(got.Remarks, "\n") != want {
		t.Errorf("got %v, %v, want\n%s", got, err, want)
	}
}

func TestRead_PasswordInURL(t *testing.T) {
	const file = "ip,mac,bmc_url\nA1,M1,ipmi://root:p@ss@bmc1:623/x\nA2,M2,https://bmc2:8443/a@b\n" +
		"A3,M3,https://example.org:8443?to=ops@example.org\n"
	const want = "2 A1 M1 labels=map[bmc_url:ipmi://root@bmc1:623/x]\n3 A2 M2 labels=map[bmc_url:https://bmc2:8443/a@b]\n" +
		"4 A3 M3 labels=map[bmc_url:https://example.org:8443?to=ops@example.org]\n"
	got, err := readNamed(t, file)
	if err != nil || words(got) != short(want) || len(got.Remarks) != 1 || !strings.Contains(got.Remarks[0], "password") {
		t.Fatalf("got %s%q, %v, want\n%swith a remark", words(got), got.Remarks, err, want)
	}
	if got, err = readNamed(t, file, "label=bmc_url"); err != nil || !strings.Contains(words(got), "root:p@ss@") {
		t.Errorf("with the column named: got %s, %v, want the whole URL", words(got), err)
	}
}

func TestWithoutPasswords(t *testing.T) {
	for text, want := range map[string]string{
		"ipmi://root:wo#r/d@bmc1": "ipmi://root@bmc1", "ipmi://root:1234@bmc1/a@b": "ipmi://root@bmc1/a@b",
		"https://ops@example.org:word@bmc1": "https://ops@example.org@bmc1",
		"redis://:w[o]rd@a, ftp://u:p@b":    "redis://@a, ftp://u@b",
		"docker://alpine:3.19@sha256:abcd":  "", "https://[2001:db8::1];ops@example.org": "",
		`{"url":"https://bmc1:8443","owner":"ops@example.org"}`: "", "https://bmc1:8443,ops@example.org": "",
	} {
		if got := WithoutPasswords(text); got != cmp.Or(want, text) {
			t.Errorf("%s: got %s, want %s", text, got, cmp.Or(want, text))
		}
	}
}

func TestIsSecret(t *testing.T) {
	for heading, want := range map[string]bool{
		"bmc_password": true, "BMCPassword": true, "power_pass": true, "rootpw": true, "API key": true,
		"SNMP community": true, "Kennwort": true, "authToken": true, "k_g": true,
		"clientsecret": true, "idracpw": true, "bmc_creds": true, "Пароль": true, "Pass/Fail": false, "Secretary": false,
		"luks_key": true, "root_hash": true, "snmp_rw": true, "wifipsk": true, "image_hash": false,
		"ssh_key": false, "compass": false, "passive": false, "bmc_username": false, "shipping": false,
	} {
		if IsSecret(heading) != want {
			t.Errorf("%s: want %t", heading, want)
		}
	}
}

func TestRead_InfobloxHosts(t *testing.T) {
	got, err := readNamed(t, `header-hostaddress,address*,parent*,configure_for_dhcp,mac_address
header-hostrecord,fqdn*,addresses,disabled,mac_address,configure_for_dhcp
header-network,address*
network,10.67.0.0
hostaddress,A1,a.example.org,True,M1
hostaddress,A2,b.example.org,False,M2
hostaddress,A2,c.example.org,,M2
hostaddress,A3,d.example.org,True,M3
hostrecord,d.example.org,A3,True
hostrecord,e.example.org,A2,,M2,TRUE
header-fixedaddress,ip_address*,mac_address
fixedaddress,A3,M3
`)
	if err != nil {
		t.Fatal(err)
	}
	want := short("5 A1 M1 host=a.example.org\n7 A2 M2 host=c.example.org ! configure_for_dhcp: write TRUE to " +
		"reserve the address, or FALSE\n8 A3 M3 host=d.example.org ! disabled: the address is disabled in " +
		"Infoblox: remove the row, or write FALSE to reserve it\n10 A2 M2 host=e.example.org\n12 A3 M3\n")
	remarks := "1 row was skipped, because it is neither a fixed address nor a host: row 4; 1 row was skipped, " +
		"because its host is not configured for DHCP: row 6; 1 row was skipped, because other rows have the " +
		"addresses of its host; its comment and attributes are left out: row 9"
	if words(got) != want || strings.Join(got.Remarks, "; ") != remarks {
		t.Errorf("got\n%s%q\nwant\n%s%s", words(got), got.Remarks, want, remarks)
	}
}

func TestRead_DefaultExportsOfNetBox(t *testing.T) {
	for _, file := range []string{
		"IP Address,VRF,Status,Role,Tenant,Assigned,DNS name,Description\nA1/16,,Active,,,True,a,\n",
		"Name,Status,Tenant,Site,Rack,Role,Type,IP Address\nn1,Active,,north,b12,Server,1U,A1/16\n",
		"MAC Address,Primary,Parent,Interface,Description\nM1,True,n1,eth0,\n",
		"Name,Device,Label,Enabled,Type,MAC Addresses,Primary MAC,IP Addresses\neth0,n1,,True,1GE,M1,M1,A1/16\n",
		`{"count": 120, "next": "https://netbox.example.org/api/?offset=50", "results": []}`,
	} {
		if _, err := readNamed(t, file); !errors.Is(err, ErrNetBox) {
			t.Errorf("%q: got %v", file, err)
		}
	}
}

// manyCards returns n cells with a card each.
func manyCards(n int) (cells string) {
	for i := range n {
		cells += fmt.Sprintf(",02:67:00:01:%02x:%02x", i>>8, i&255)
	}
	return cells
}

// The memory that reading allocates is a small multiple of the file, whatever the file has.
func TestRead_Bounded(t *testing.T) {
	const size = 2 << 20
	head, row, pad := "address,hardware", short("A1,M1"), strings.Repeat(",", 16_380)+"\n"
	for file, want := range map[string]string{
		head + pad + strings.Repeat(row+pad, size/len(pad)):                                   "",
		head + "\n" + strings.Repeat(row+",", size/len(row)):                                  "a line of its own",
		strings.Repeat(row+",", size/len(row)):                                                "a line of its own",
		head + ",note\n" + row + "," + strings.Repeat("\x80", size):                           "more than 4096 bytes",
		head + "," + strings.Repeat("h", 300) + "\n" + row + ",x":                             "more than 255 bytes",
		"header-fixedaddress ip_address mac_address\n" + strings.Repeat("a ", size/2) + "# x": "more than 4096 bytes",
		"IP Address  MAC Address  Password\n" + short("A1 M1 word"):                           "not one heading for each column",
		"ip" + strings.Repeat(",mac", 900) + "\n" + short("A1") + manyCards(900):              "more than 64 values",
		head + "\n" + row + strings.Repeat("\r", size) + row:                                  "",
		head + ",note\n" + row + ",\"" + strings.Repeat(`""`, size/2):                         "more than 4096 bytes",
		head + ",note\n" + row + "," + strings.Repeat("\x00\xff", 1<<20):                      "not UTF-8",
	} {
		var before, after runtime.MemStats
		octets := []byte(file)
		runtime.ReadMemStats(&before)
		got, err := Read(octets, Options{Whole: true})
		runtime.ReadMemStats(&after)
		said := fmt.Sprint(err)
		if err == nil {
			said = fmt.Sprint(got.Rows[0].Problems)
		}
		if used := after.TotalAlloc - before.TotalAlloc; !strings.Contains(said, want) || want == "" && said != "[]" ||
			used > 20*size {
			t.Errorf("%.60q: got %.200s after allocating %d MiB, want %q", file, said, used>>20, want)
		}
	}
}

func TestWhyNoText(t *testing.T) {
	long := reservation.Label{Key: "a", Value: strings.Repeat("x", CellMax+1)}
	old := &reservation.Record{Note: "\x1b", Labels: []reservation.Label{long}}
	var many []reservation.Label
	for _, key := range strings.Fields("a b c d e") {
		many = append(many, reservation.Label{Key: key, Value: strings.Repeat("x", CellMax)})
	}
	for want, r := range map[string]reservation.Record{
		"":                    {Name: "two\nlines", Note: old.Note, Labels: old.Labels},
		"the name contains":   {Name: "\u009b2J"},
		`label "b" contains`:  {Labels: []reservation.Label{{Key: "b", Value: "\x1b[2J"}}},
		`label "b" is too lo`: {Labels: []reservation.Label{{Key: "b", Value: long.Value}}},
		"the labels have":     {Labels: many},
	} {
		if got, _ := WhyNoText(&r, old); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestMeanings(t *testing.T) {
	table, err := readNamed(t, "id,os_ip,os_mac,b,token,label:x,y\n1,A1,M1,A2,t,,\n", "bmc.address=b")
	if err != nil {
		t.Fatal(err)
	}
	var columns []*adminv1.ImportedColumn
	for _, c := range table.Columns {
		columns = append(columns, Describe(c))
	}
	const want = "columns: os_ip → address, os_mac → hardware, b → bmc.address\n" +
		"columns that become labels: label:x → x, y\ncolumns that are left out: id\n" +
		"columns that are left out as secrets, unless you name them: token"
	if got := strings.Join(Meanings(columns), "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

package devicetable

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

const leaseTable = `address,status,client,hardware_address,hostname,subnet,reserved,last_time,circuit_id,duid,vendor_class
10.0.0.10,bound,hw:1:02:67:00:00:00:01,02:67:00:00:00:01,,10.0.0.0/24,false,2027-01-05T10:00:00Z,ge-0/0/1,,PXEClient
10.0.0.11,bound,id:01026700000001,02:67:00:00:00:01,n1,10.0.0.0/24,false,2027-01-05T10:02:00Z,ge-0/0/1,,'=1+1
10.0.0.12,LEASE_STATUS_DECLINED,-,,,10.0.0.0/24,false,2027-01-05T10:00:00Z,,,
10.0.0.13,expired,id:20b83fd203004a68aa,,ib,10.0.0.0/24,false,2027-01-05T10:00:00Z,,,
10.0.0.14,bound,id:01026700000002,02:67:00:00:00:02,,10.0.0.0/24,true,2027-01-05T10:00:00Z,,,
2001:db8::5,bound,duid:00041234/na:1,,gw,2001:db8::/64,false,2027-01-05T10:00:00Z,,00041234,
2001:db8:100::/56,bound,duid:00041234/pd:1,,,2001:db8::/64,false,2027-01-05T10:00:00Z,,00041234,
2001:db8:200::/56,bound,duid:00045678/pd:1,,,2001:db8::/64,false,2027-01-05T10:00:00Z,,00045678,
`

// The firmware and the system of a port send different identifiers, but a reservation matches both.
func TestRead_APortWithTwoLeases(t *testing.T) {
	const text = `address,status,client,hardware_address,subnet,last_time
10.0.0.10,bound,id:ff000000000002000002c900b83fd203004a68aa,,10.0.0.0/24,2027-01-05T10:00:00Z
10.0.0.11,bound,id:20b83fd203004a68aa,,10.0.0.0/24,2027-01-05T10:02:00Z
10.0.0.12,bound,id:20b83fd203004a68ab,,10.0.0.0/24,2027-01-05T10:02:00Z
`
	table, err := Read([]byte(text), Options{})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, row := range table.Rows {
		got = append(got, row.Reservation.GetAddress())
	}
	if want := []string{"10.0.0.11", "10.0.0.12"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestRead_ListOfLeases(t *testing.T) {
	saved := strings.NewReplacer(",", ";", "\n", "\r\n", "false", "FALSCH", "true", "WAHR", ",000", ";")
	want := []string{
		"10.0.0.11  [02:67:00:00:00:01] [] n1",
		"10.0.0.13  [] [20b83fd203004a68aa] ib",
		"2001:db8::5 2001:db8:100::/56 [] [duid:00041234] gw",
		" 2001:db8:200::/56 [] [duid:00045678] ",
	}
	for name, text := range map[string]string{"unchanged": leaseTable, "saved": saved.Replace(leaseTable)} {
		table, err := Read([]byte(text), Options{Reserved: func(unit string) bool { return unit == "10.0.0.14" }})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var got, left []string
		for _, row := range table.Rows {
			r := row.Reservation
			got = append(got, fmt.Sprintf("%s %s %v %v %s", r.GetAddress(), r.GetPrefix(), r.GetHardware(),
				r.GetClientId(), r.GetHostname()))
			if len(row.Problems)+len(r.GetLabels())+len(r.GetCircuitId()) > 0 {
				t.Errorf("%s: row %d is %v with the problems %v, want only a device", name, row.Number, r, row.Problems)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
		for _, c := range table.Columns {
			if c.Field == "" {
				left = append(left, c.Name)
			}
		}
		if got, want := strings.Join(left, " "), "status reserved last_time circuit_id duid vendor_class"; got != want {
			t.Errorf("%s: the columns that are left out are %q, want %q", name, got, want)
		}
		for _, row := range []string{"row 2", "row 4", "row 6", "row 8"} {
			if !slices.ContainsFunc(table.Remarks, func(s string) bool { return strings.HasSuffix(s, row) }) {
				t.Errorf("%s: the remarks %q do not name %s", name, table.Remarks, row)
			}
		}
	}
}

// reservationsIn returns the address and the identifiers of each reservation in a table.
func reservationsIn(t *testing.T, text string, opt Options) (got []string) {
	t.Helper()
	table, err := Read([]byte(text), opt)
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range table.Rows {
		r := row.Reservation
		got = append(got, fmt.Sprint(r.GetAddress(), r.GetHardware(), r.GetClientId(), r.GetCircuitId()))
	}
	return got
}

func TestRead_DevicesThatShareACard(t *testing.T) {
	const head = "address,status,client,hardware_address,subnet,last_time\n"
	const rest = ",02:67:00:00:00:01,10.0.0.0/24,2027-01-05T10:00:00Z\n"
	const port = ",,10.0.0.0/24,2027-01-05T10:00:00Z\n"
	for _, c := range []struct{ name, rows, want string }{
		{
			"two identifiers", "10.0.0.5,bound,id:00aa" + rest + "10.0.0.6,bound,id:00bb" + rest,
			"10.0.0.5[] [00aa] [], 10.0.0.6[] [00bb] []",
		},
		{
			"one without an identifier", "10.0.0.5,bound,hw:1:02:67:00:00:00:01" + rest + "10.0.0.6,bound,id:00bb" + rest,
			"10.0.0.6[] [00bb] []",
		},
		{
			"the owner, with a retyped card", "10.0.0.5,bound,hw:1:02:67:00:00:00:0a,02:67:00:00:00:0A,10.0.0.0/24,1\n" +
				"10.0.0.6,bound,id:0102670000000a,02:67:00:00:00:0A,10.0.0.0/24,2\n",
			"10.0.0.6[02:67:00:00:00:0a] [] []",
		},
		{
			"two DUIDs", "2001:db8::5,bound,duid:000412/na:1,02:67:00:00:00:01,2001:db8::/64,1\n" +
				"2001:db8::6,bound,duid:000434/na:1,02:67:00:00:00:01,2001:db8::/64,2\n",
			"2001:db8::5[] [duid:000412] [], 2001:db8::6[] [duid:000434] []",
		},
		{
			"one has ended", "10.0.0.5,expired,id:00aa" + rest + "10.0.0.6,bound,id:00bb" + rest,
			"10.0.0.6[02:67:00:00:00:01] [] []",
		},
		{
			"only the cluster knows the other", "10.0.0.9,bound,id:00aa" + rest + "10.0.0.6,expired,id:00cc" + rest,
			"10.0.0.9[] [00aa] []",
		},
		{
			"two ports", "10.0.0.5,bound,id:ff0000000100030020b83fd203004a68aa" + port +
				"10.0.0.6,bound,id:ff0000000200030020b83fd203004a68aa" + port,
			"10.0.0.5[] [ff0000000100030020b83fd203004a68aa] [], 10.0.0.6[] [ff0000000200030020b83fd203004a68aa] []",
		},
	} {
		opt := Options{SharesCard: func(unit string) bool { return unit == "10.0.0.9" }}
		if got := strings.Join(reservationsIn(t, head+c.rows, opt), ", "); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestRead_ListOfLeasesWithRetypedHeadings(t *testing.T) {
	_, rows, _ := strings.Cut(leaseTable, "\n")
	want := reservationsIn(t, leaseTable, Options{})
	for _, head := range []string{
		"Address,Status,Client,Hardware Address,Hostname,Subnet,Reserved,Last Time,Circuit ID,DUID,Vendor Class",
		"IP address,STATUS,Client ID,MAC,Host name,subnet,reserved,last-time,circuit_id,duid,vendor_class",
		"address,Zustand,Kennung,hardware_address,hostname,subnet,reserved,last_time,circuit_id,duid,vendor_class",
	} {
		if got := reservationsIn(t, head+"\n"+rows, Options{}); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", head, got, want)
		}
	}
}

func TestRead_ListOfLeasesWithFewColumns(t *testing.T) {
	const text = "IP Address,State,Client ID,MAC\n10.0.0.9,LEASE_STATUS_BOUND,id:00aa,02:67:00:00:00:01\n" +
		"10.0.0.5,LEASE_STATUS_OFFERED,id:00bb,02:67:00:00:00:02\n"
	got := reservationsIn(t, text, Options{SharesCard: func(string) bool { return true }})
	if want := []string{"10.0.0.9[] [00aa] []"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRead_ReservationsAreNoListOfLeases(t *testing.T) {
	for _, head := range []string{"IP Address,MAC Address,Client ID,Reservation Name", "ip,mac,client_id,start_time"} {
		got := reservationsIn(t, head+"\n10.0.0.5,,hex:00aabb,x\n", Options{})
		if want := []string{"10.0.0.5[] [00aabb] []"}; !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", head, got, want)
		}
	}
}

func TestRead_GUIDs(t *testing.T) {
	for _, text := range []string{
		"ip,Port GUID\n10.0.0.5,0xb83fd203004a68aa\n",
		"b8:3f:d2:03:00:4a:68:aa 10.0.0.5\n",
		"10.0.0.5,00:00:10:49:fe:80:00:00:00:00:00:00:b8:3f:d2:03:00:4a:68:aa,12345678901234ab\n",
	} {
		table, err := Read([]byte(text), Options{})
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		r := table.Rows[0].Reservation
		if r.GetAddress() != "10.0.0.5" || !slices.Equal(r.GetHardware(), []string{"b8:3f:d2:03:00:4a:68:aa"}) {
			t.Errorf("%q gives %v, want the address and the GUID", text, r)
		}
	}
}

// A column of InfiniBand ports beside a column of Ethernet cards belongs to another network.
func TestRead_GUIDsBesideEthernet(t *testing.T) {
	const card, guid = "02:67:00:00:00:01", "b8:3f:d2:03:00:4a:68:aa"
	for text, want := range map[string]string{
		"ip,mac,Port GUID\n10.0.0.5," + card + ",0xb83fd203004a68aa\n":                         card,
		"ip,Port GUID,pxe_mac\n10.0.0.5,b83fd203004a68aa," + card + "\n":                       card,
		"ip,ib_mac,eth_mac\n10.0.0.5,00:00:10:49:fe:80:00:00:00:00:00:00:" + guid + "," + card: card,
		"10.0.0.5," + card + ",n1,00:00:10:49:fe:80:00:00:00:00:00:00:" + guid + "\n":          card,
		"ip,mac,Port GUID\n10.0.0.5,,0xb83fd203004a68aa\n":                                     guid,
	} {
		table, err := Read([]byte(text), Options{})
		if err != nil {
			t.Errorf("%q: %v", text, err)
		} else if got := table.Rows[0].Reservation.GetHardware(); !slices.Equal(got, []string{want}) {
			t.Errorf("%q gives the cards %q, want %s", text, got, want)
		}
	}
}

// Headings that a table of reservations can have do not make it a list of leases.
func TestRead_CustomersAreNoListOfLeases(t *testing.T) {
	const text = "address,client,hardware_address,circuit_id,vendor_class\n10.0.0.5,Acme,,text:ge-0/0/1,modem\n"
	table, err := Read([]byte(text), Options{})
	if err != nil {
		t.Fatal(err)
	}
	if r := table.Rows[0].Reservation; len(r.GetCircuitId()) != 1 || r.GetLabels()["client"] != "Acme" {
		t.Errorf("got %v, want the switch port and the label client", r)
	}
}

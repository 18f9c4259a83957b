package keaapi_test

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/config"
	"port67/test/bulk"
)

const siteFile = `subnets:
  - {prefix: 10.67.0.0/16, kea-id: 4}
  - prefix: 2001:db8:67::/64
    kea-id: 6
    pools: [{range: "2001:db8:1000::/36", length: 56}]
`

// addedHosts lists each kind of host, first the kinds that become records.
func addedHosts() (records, others []string) {
	const four, six = `"subnet-id":4,"ip-address":"10.67.3.1"`, `"subnet-id":6,"ip-addresses":["2001:db8:67::31"]`
	records = []string{
		four,
		four + `,"next-server":"10.67.0.8","server-hostname":"tftp","boot-file-name":"a b.efi"`,
		four + `,"comment":"<left>","user-context":{"asset":7}`,
		four + `,"option-data":[{"name":"domain-name","data":"a","always-send":true},{"code":42,"never-send":true}]`,
		`"subnet-id":4,"hostname":"door","boot-file-name":"x"`,
		six + `,"option-data":[{"name":"dns-servers","data":"2001:db8::53","always-send":true}]`,
	}
	return records, []string{
		`"subnet-id":4,"boot-file-name":"x"`,
		`"subnet-id":4`,
		four + `,"user-context":{"port67":{"always_broadcast":true}}`,
		`"subnet-id":0,"ip-address":"10.67.3.1","boot-file-name":"x"`,
		`"subnet-id":0,"hostname":"door"`,
		six + `,"prefixes":["2001:db8:1000:3100::/56"]`,
	}
}

// site returns a node with siteFile.
func site(t *testing.T, level uint32) *node {
	n := serveAt(t, level)
	n.apply(t, siteFile)
	return n
}

// change sends a command for the host with these fields. It returns the result of observe afterwards.
func (n *node) change(t *testing.T, command, fields string) []string {
	t.Helper()
	service, arguments := "dhcp4", `{"hw-address":"02:67:00:00:03:01",`+fields+`}`
	if strings.Contains(fields, `"subnet-id":6`) {
		service = "dhcp6"
	}
	if command != "reservation-del" {
		arguments = `{"reservation":` + arguments + `}`
	}
	if got := n.send(t, service, command, json.RawMessage(arguments)); strings.Contains(got.Text, "Without") {
		t.Errorf("%s %s: got %q, want no omission", command, fields, got.Text)
	}
	return n.observe(t)
}

// observe returns what programs read, and the settings that the clients of addedHosts get.
func (n *node) observe(t *testing.T) []string {
	out := []string{n.send(t, "dhcp4", "config-get", nil).words(t), n.send(t, "dhcp6", "config-get", nil).words(t)}
	n.cluster.Read(func(v storage.View) {
		for _, a := range []netip.Addr{netip.MustParseAddr("10.67.3.1"), netip.MustParseAddr("2001:db8:67::31")} {
			sub, _ := v.Config().SubnetOf(a)
			r, _ := sub.ReservationAt(a)
			out = append(out, answer{Arguments: v.Config().EffectiveFor(sub, nil, r, nil)}.words(t))
		}
	})
	return out
}

func (n *node) revision() (revision uint64) {
	n.cluster.Read(func(v storage.View) { revision = v.Revision() })
	return revision
}

// Every kind of host survives the site's file, and has the same effects as a host in the configuration.
func TestAddedHosts_SurviveAFile(t *testing.T) {
	inFile, n := site(t, storage.Level), site(t, storage.Level)
	records, others := addedHosts()
	for i, host := range append(records, others...) {
		if i%bulk.Size(1, 5) != 0 {
			continue
		}
		subnet, _, _ := strings.Cut(host, ",")
		both := func(command, fields string) {
			t.Helper()
			edit := command
			if command == "reservation-add" && !slices.Contains(others, fields) {
				inFile.change(t, command, subnet) // A host without fields goes to the file, and stays there.
				edit = "reservation-update"
			}
			want, before := inFile.change(t, edit, fields), n.revision()
			n.change(t, command, fields)
			if i < len(records) && n.revision() != before {
				t.Errorf("%s %s: got a new revision, want none", command, fields)
			}
			n.apply(t, fmt.Sprintf("# %d\n%s", before, siteFile))
			if diff := cmp.Diff(want, n.observe(t)); diff != "" {
				t.Fatalf("%s %s (-want +got):\n%s", command, fields, diff)
			}
		}
		plain := subnet + `,"hostname":"gate"`
		both("reservation-add", host)
		both("reservation-update", plain)
		both("reservation-del", subnet)
		both("reservation-add", plain)
		both("reservation-update", host)
		both("reservation-del", subnet)
	}
}

// addedBefore stores a text as a release below feature.AddedHosts did for reservation-add.
func (n *node) addedBefore(t *testing.T, source string) {
	t.Helper()
	conf, err := admintest.Parse(source)
	if err != nil {
		t.Fatal(err)
	}
	set := storage.SetConfig{Expected: n.revision(), Config: conf, Source: source, Comment: "reservation-add"}
	if got := n.cluster.Apply(set)[0]; got.Refusal != storage.Granted {
		t.Fatalf("got %v, want a new revision", got)
	}
}

// The history shows which hosts in the file were added before the upgrade.
func TestAddedHosts_BeforeTheUpgrade(t *testing.T) {
	n := site(t, feature.AddedHosts-1)
	source := strings.Replace(siteFile, "4}",
		"4, reservations: [{hardware: '02:67:00:00:03:01', address: 10.67.3.1, next-server: 10.67.0.8}]}", 1)
	n.addedBefore(t, source)
	n.addedBefore(t, source+"    reservations: [{hardware: '02:67:00:00:03:01', hostname: door}]\n")
	want := n.observe(t)
	admintest.Raise(t, n.cluster, feature.AddedHosts)
	for _, comment := range []string{"# first\n", "# second\n"} {
		n.apply(t, comment+siteFile)
		if diff := cmp.Diff(want, n.observe(t)); diff != "" {
			t.Fatalf("(-want +got):\n%s", diff)
		}
	}
}

// Below feature.AddedHosts, no host can be added or get its own settings, and the answer names finalize.
func TestAddedHosts_RefusedUntilFinalize(t *testing.T) {
	records, others := addedHosts()
	for _, level := range []uint32{feature.UserContext - 1, feature.AddedHosts - 1} {
		n := site(t, level)
		refused := func(command, fields string) {
			t.Helper()
			service := "dhcp4"
			if strings.Contains(fields, `"subnet-id":6`) {
				service = "dhcp6"
			}
			want := n.observe(t)
			got := n.ask(t, service, command, `{"reservation":{"hw-address":"02:67:00:00:03:01",`+fields+`}}`)
			if got.Result != 1 || !strings.Contains(got.Text, "dhcpctl cluster upgrade finalize") {
				t.Errorf("level %d, %s %s: got %v, want a refusal that names finalize", level, command, fields, got)
			}
			if diff := cmp.Diff(want, n.observe(t)); diff != "" {
				t.Fatalf("level %d, %s %s (-want +got):\n%s", level, command, fields, diff)
			}
		}
		for _, host := range append(records, others...) {
			refused("reservation-add", host)
		}
		_, err := adminv1.NewReservationServiceClient(n.root).CreateReservation(t.Context(),
			&adminv1.CreateReservationRequest{
				Reservation: &adminv1.Reservation{Address: "10.67.3.1", Hardware: []string{"02:67:00:00:03:01"}},
			})
		if err != nil {
			t.Fatal(err)
		}
		for _, host := range records[1:4] {
			refused("reservation-update", host)
		}
	}
}

// Nodes of the previous feature level cannot read the boot file of a record.
func TestAddedHosts_Level(t *testing.T) {
	var change storage.ReservationChange
	(&config.Reservation{Settings: config.Settings{BootFile: "x"}}).Store(&change.Record)
	if got := storage.MinLevel(storage.ChangeReservations{Changes: []storage.ReservationChange{change}}); got != 7 {
		t.Errorf("got level %d, want 7", got)
	}
}

// The settings of a record follow the rules of the file.
func TestAddedHosts_InvalidSettings(t *testing.T) {
	n := site(t, storage.Level)
	for _, wrong := range []string{
		`"next-server":"224.0.0.1"`, `"server-hostname":"` + strings.Repeat("x", 64) + `"`,
		`"option-data":[{"name":"routers","data":"10.67.255.255"}]`,
	} {
		host := `{"reservation":{"subnet-id":4,"hw-address":"026700000301","ip-address":"10.67.3.1",` + wrong + `}}`
		if got := n.ask(t, "dhcp4", "reservation-add", host); got.Result != 1 {
			t.Errorf("%s: got %v, want result 1", wrong, got)
		}
	}
}

func TestSubnetID_OfAFormerMask(t *testing.T) {
	n := site(t, storage.Level)
	id := (&config.Subnet{Prefix: netip.MustParsePrefix("10.70.1.0/24")}).KeaNumber()
	for subnets, want := range map[string]int{
		"{prefix: 10.70.0.0/23}": 0, "{prefix: 10.70.1.0/25}": 0, "{prefix: 10.70.0.0/24}": 3,
		"{prefix: 10.70.1.0/25}, {prefix: 10.70.1.128/25}": 3, "{prefix: 10.70.0.0/23, kea-id: 9}": 3,
	} {
		n.apply(t, "subnets: ["+subnets+"]")
		if got := n.ask(t, "dhcp4", "subnet4-get", fmt.Sprintf(`{"id": %d}`, id)); got.Result != want {
			t.Errorf("%s: got %v, want result %d", subnets, got, want)
		}
		if got := n.ask(t, "dhcp4", "stat-lease4-get", fmt.Sprintf(`{"subnet-id": %d}`, id)); got.Result != want {
			t.Errorf("%s: got the statistics %v, want result %d", subnets, got, want)
		}
	}
}

// A file removes its own former host, even if its previous version has left the history.
func TestAddedHosts_MoreThanTheHistoryShows(t *testing.T) {
	for _, level := range []uint32{feature.AddedHosts - 1, storage.Level} {
		n := site(t, level)
		source := siteFile + "reservations:\n  - {client-id: text:own, address: 10.67.5.1}\n"
		n.apply(t, source)
		for i := range 40 {
			if level < feature.AddedHosts {
				source += fmt.Sprintf("  - {hardware: '02:67:00:00:04:%02d', address: 10.67.4.%[1]d}\n", i)
				n.addedBefore(t, source)
				continue
			}
			n.ask(t, "dhcp4", "reservation-add",
				fmt.Sprintf(`{"reservation":{"subnet-id":0,"hw-address":"0267000004%02d","ip-address":"10.67.4.%[1]d"}}`, i))
		}
		admintest.Raise(t, n.cluster, storage.Level)
		n.apply(t, siteFile)
		n.cluster.Read(func(v storage.View) {
			got := fmt.Sprint(v.ReservedAddresses())
			if strings.Contains(got, "10.67.5.1") || !strings.Contains(got, "10.67.4.39") ||
				level >= feature.AddedHosts && len(v.ReservedAddresses()) != 40 {
				t.Errorf("level %d: got %s, want only the program's hosts", level, got)
			}
		})
	}
}

// Even a host without settings belongs to its program, also after an update and a table of labels.
func TestAddedHosts_SurviveTables(t *testing.T) {
	n := site(t, storage.Level)
	n.apply(t, siteFile+"reservation-sources: [{name: cmdb}]\n")
	send := func(source, table string) *adminv1.ImportReservationsResponse {
		resp, err := adminv1.NewReservationServiceClient(n.root).ImportReservations(t.Context(),
			&adminv1.ImportReservationsRequest{Table: []byte(table), Source: source, LeaveRefused: true})
		if err != nil {
			t.Fatal(err)
		}
		return resp
	}
	n.change(t, "reservation-add", `"subnet-id":4,"ip-address":"10.67.3.1"`)
	send("cmdb", "ip,mac\n10.67.3.1,02:67:00:00:03:01\n")
	send("cmdb", "ip,mac\n10.67.3.9,02:67:00:00:03:09\n")
	n.change(t, "reservation-update", `"subnet-id":4,"ip-address":"10.67.3.1","hostname":"door"`)
	if got := send("", "ip,mac,room\n10.67.3.1,02:67:00:00:03:01,hall\n"); got.GetChanged() != 1 {
		t.Errorf("got %v, want a new label", got)
	}
	for _, row := range []string{
		"10.67.3.1,02:67:00:00:03:02,door", "10.67.3.2,02:67:00:00:03:01,door", "10.67.3.1,02:67:00:00:03:01,",
	} {
		for _, source := range []string{"", "cmdb"} {
			if got := send(source, "ip,mac,hostname\n"+row); got.GetRefused() != 1 {
				t.Errorf("%s from %q: got %v, want a refusal", row, source, got)
			}
		}
	}
}

// A program can still change and delete a host that was copied into the file.
func TestAddedHosts_CopiedIntoTheFile(t *testing.T) {
	n := site(t, storage.Level)
	want := n.observe(t)
	n.change(t, "reservation-add", `"subnet-id":4,"ip-address":"10.67.3.1"`)
	n.apply(t, strings.Replace(siteFile, "4}", "4, reservations: [{hardware: '02:67:00:00:03:01', address: 10.67.3.1}]}", 1))
	n.change(t, "reservation-update", `"subnet-id":4,"ip-address":"10.67.3.1","boot-file-name":"x"`)
	if diff := cmp.Diff(want, n.change(t, "reservation-del", `"subnet-id":4`)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestAddedHosts_StayInTheirSubnet(t *testing.T) {
	// The first host is in the file, and the second is a record.
	for _, host := range []string{`"subnet-id":4`, `"subnet-id":4,"ip-address":"10.67.3.1"`} {
		n := site(t, storage.Level)
		n.apply(t, siteFile+"  - {prefix: 10.70.0.0/24}\n")
		n.change(t, "reservation-add", host)
		got := n.ask(t, "dhcp4", "reservation-update",
			`{"reservation":{"subnet-id":4,"hw-address":"026700000301","ip-address":"10.70.0.1"}}`)
		if got.Result != 1 || !strings.Contains(got.Text, "outside 10.67.0.0/16") {
			t.Errorf("%s: got %v, want result 1 with the subnet", host, got)
		}
	}
}

// Stork edits a host by deleting and adding it, so no host is deleted while none can be added.
func TestAddedHosts_NoDeletionUntilFinalize(t *testing.T) {
	const host = `{"subnet-id":4,"ip-address":"10.67.3.1"}`
	n := site(t, feature.AddedHosts-1)
	n.addedBefore(t, strings.Replace(siteFile, "4}",
		"4, reservations: [{hardware: '02:67:00:00:03:01', address: 10.67.3.1}]}", 1))
	got := n.ask(t, "dhcp4", "reservation-del", host)
	if got.Result != 1 || !strings.Contains(got.Text, "dhcpctl cluster upgrade finalize") {
		t.Errorf("got %v, want a refusal that names finalize", got)
	}
	if got := n.ask(t, "dhcp4", "reservation-get", host); got.Text != "Host found." {
		t.Fatalf("after the refusal: got %v, want the host", got)
	}
	admintest.Raise(t, n.cluster, feature.AddedHosts)
	if got := n.ask(t, "dhcp4", "reservation-del", host); got.Result != 0 || got.Text != "Host deleted." {
		t.Errorf("after finalize: got %v, want the deletion", got)
	}
}

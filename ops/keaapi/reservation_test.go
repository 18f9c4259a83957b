package keaapi_test

import (
	"encoding/json"
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
)

// words returns an answer as JSON.
func (a answer) words(t *testing.T) string {
	t.Helper()
	b, err := json.Marshal(a.Arguments)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// Debian does not ship Kea's hook library for these commands, so the expected answers come from its source
// and manual.
func TestReservations(t *testing.T) {
	n := serve(t)
	const subnet = `"subnet-id":172195840`
	for _, c := range []struct {
		service, command, arguments string
		result                      int
		text                        string
		words                       string // in the arguments
	}{
		{"dhcp4", "reservation-get", `{` + subnet + `,"ip-address":"10.67.0.100"}`, 0, "Host found.", `"hw-address":"02:67:00:00:00:01"`},
		{"dhcp4", "reservation-get", `{` + subnet + `,"identifier-type":"hw-address","identifier":"026700000001"}`, 0, "Host found.", `"hostname":"printer"`},
		{"dhcp4", "reservation-get", `{` + subnet + `,"ip-address":"10.67.0.101"}`, 3, "Host not found.", ""},
		{"dhcp4", "reservation-get", `{"subnet-id":8,"ip-address":"10.67.0.101"}`, 1, "IPv4 subnet with ID of '8' is not configured", ""},
		{"dhcp4", "reservation-get-all", `{` + subnet + `}`, 0, "1 IPv4 host(s) found.", subnet},
		{"dhcp4", "reservation-get-all", `{"subnet-id":172228736}`, 3, "0 IPv4 host(s) found.", `{"hosts":[]}`},
		{"dhcp4", "reservation-get-all", ``, 1, "Parameters missing or are not a map.", ""},
		{
			"dhcp4", "reservation-add", `{"reservation":{` + subnet +
				`,"hw-address":"02:67:00:00:00:02","ip-address":"10.67.0.102","hostname":"door","option-data":[{"name":"routers","data":"10.67.0.1"}],"next-server":"0.0.0.0","client-classes":[]}}`,
			0, "Host added.", "",
		},
		{"dhcp4", "reservation-add", `{"reservation":{` + subnet + `,"hw-address":"02:67:00:00:00:03","ip-address":"10.67.0.102"}}`, 1, "10.67.0.102", ""},
		{"dhcp4", "reservation-add", `{"reservation":{` + subnet + `,"flex-id":"'x'"}}`, 1, "flex-id is not supported by this command", ""},
		{"dhcp4", "reservation-add", `{"reservation":{"hw-address":"02:67:00:00:00:03"}}`, 1, "Mandatory 'subnet-id' parameter missing.", ""},
		{"dhcp4", "reservation-get-page", `{"limit":1}`, 0, "1 IPv4 host(s) found.", `"next":{"from":1,"source-index":0}`},
		{"dhcp4", "reservation-get-page", `{"limit":5,"from":1}`, 0, "1 IPv4 host(s) found.", `"hostname":"door"`},
		{"dhcp4", "reservation-get-page", `{"limit":5,"from":2}`, 3, "0 IPv4 host(s) found.", `"count":0`},
		{"dhcp4", "reservation-get-page", `{"limit":1,"source-index":1}`, 0, "1 IPv4 host(s) found.", `"next":{"from":1,"source-index":1}`},
		{"dhcp4", "reservation-get-by-hostname", `{"hostname":"Door"}`, 0, "1 IPv4 host(s) found.", "10.67.0.102"},
		{"dhcp4", "reservation-update", `{"reservation":{` + subnet + `,"hw-address":"02:67:00:00:00:02","ip-address":"10.67.0.104","hostname":"gate"}}`, 0, "Host updated.", ""},
		{"dhcp4", "reservation-get-by-address", `{"ip-address":"10.67.0.104"}`, 0, "1 IPv4 host(s) found.", "gate"},
		{"dhcp4", "reservation-update", `{"reservation":{` + subnet + `,"hw-address":"02:67:00:00:00:02","ip-address":"10.67.0.102","hostname":"door"}}`, 0, "Host updated.", ""},
		{"dhcp4", "reservation-update", `{"reservation":{` + subnet + `,"hw-address":"02:67:00:00:00:02","ip-address":"10.67.0.102","hostname":"door","next-server":"10.67.0.9"}}`, 0, "Host updated.", ""},
		{"dhcp4", "reservation-update", `{"reservation":{` + subnet + `,"hw-address":"02:67:00:00:00:77","hostname":"x"}}`, 3, "Host not updated (not found).", ""},
		{"dhcp4", "reservation-get-by-address", `{"ip-address":"10.67.0.102"}`, 0, "1 IPv4 host(s) found.", "10.67.0.9"},
		{"dhcp4", "reservation-get-by-id", `{"identifier-type":"hw-address","identifier":"02:67:00:00:00:02"}`, 0, "1 IPv4 host(s) found.", "door"},
		{"dhcp4", "reservation-del", `{` + subnet + `,"identifier-type":"hw-address","identifier":"02:67:00:00:00:02"}`, 0, "Host deleted.", ""},
		{"dhcp4", "reservation-del", `{` + subnet + `,"ip-address":"10.67.0.102"}`, 3, "Host not deleted (not found).", ""},
		{
			"dhcp6", "reservation-get-all", `{"subnet-id":2691042744}`, 0, "1 IPv6 host(s) found.",
			`"duid":"00:03:00:01:02:67:00:00:00:09","hostname":"","ip-addresses":["2001:db8:67::9"],"option-data":[],"prefixes":["2001:db8:1000:900::/56"]`,
		},
		{
			"dhcp6", "reservation-add", `{"reservation":{"subnet-id":2691042744,"duid":"00:03:00:01:02:67:00:00:00:0a","ip-addresses":["2001:db8:67::a"]}}`,
			0, "Host added.", "",
		},
		{
			"dhcp6", "reservation-update", `{"reservation":{"subnet-id":2691042744,"duid":"00:03:00:01:02:67:00:00:00:0a","hostname":"door"}}`,
			0, "Host updated.", "",
		},
		{
			"dhcp6", "reservation-update", `{"reservation":{"subnet-id":2691042744,"duid":"00:03:00:01:02:67:00:00:00:0a","ip-addresses":["2001:db8:67::a"]}}`,
			0, "Host updated.", "",
		},
		{"dhcp6", "reservation-del", `{"subnet-id":2691042744,"ip-address":"2001:db8:67::a"}`, 0, "Host deleted.", ""},
	} {
		got := n.ask(t, c.service, c.command, c.arguments)
		if got.Result != c.result || !strings.Contains(got.Text, c.text) || !strings.Contains(got.words(t), c.words) {
			t.Errorf("%s %s: got %d %q %s, want %d %q %s", c.command, c.arguments, got.Result, got.Text, got.words(t), c.result, c.text, c.words)
		}
	}
}

// A reservation for several devices appears as one host per device, and can be deleted only by its address.
func TestReservations_OfSeveralDevices(t *testing.T) {
	n := serve(t)
	_, err := adminv1.NewReservationServiceClient(n.root).CreateReservation(t.Context(),
		&adminv1.CreateReservationRequest{Reservation: &adminv1.Reservation{
			Address: "10.67.0.103", Hardware: []string{"02:67:00:00:00:0c", "02:67:00:00:00:0d"},
		}})
	if err != nil {
		t.Fatal(err)
	}
	const subnet = `"subnet-id":172195840`
	got := n.ask(t, "dhcp4", "reservation-get-by-address", `{"ip-address":"10.67.0.103"}`)
	if hosts := got.Arguments.(map[string]any)["hosts"].([]any); len(hosts) != 2 {
		t.Errorf("got %v, want two hosts", hosts)
	}
	got = n.ask(t, "dhcp4", "reservation-del", `{`+subnet+`,"identifier-type":"hw-address","identifier":"02:67:00:00:00:0c"}`)
	if got.Result != 1 || !strings.Contains(got.Text, "several identifiers") {
		t.Errorf("one of two: got %v", got)
	}
	if got = n.ask(t, "dhcp4", "reservation-del", `{`+subnet+`,"ip-address":"10.67.0.103"}`); got.Result != 0 {
		t.Errorf("by address: got %v", got)
	}
}

// A reservation's own settings are returned as they were given. They are stored in its record, or in
// the configuration if the host is there.
func TestReservations_SettingsOfTheirOwn(t *testing.T) {
	t.Run("record", func(t *testing.T) { settingsOfTheirOwn(t, serve(t), false) })
	t.Run("file", func(t *testing.T) { settingsOfTheirOwn(t, serve(t), true) })
}

func settingsOfTheirOwn(t *testing.T, n *node, inFile bool) {
	const subnet = `"subnet-id":172195840`
	const host = `"hw-address":"02:67:00:00:00:02","ip-address":"10.67.0.102","hostname":"web"`
	command, done := "reservation-add", "Host added."
	if inFile { // A host with neither an address nor a name goes to the file.
		n.ask(t, "dhcp4", command, `{"reservation":{`+subnet+`,"hw-address":"02:67:00:00:00:02"}}`)
		command, done = "reservation-update", "Host updated."
	}
	got := n.ask(t, "dhcp4", command, `{"reservation":{`+subnet+`,`+host+
		`,"next-server":"10.67.0.9","boot-file-name":"x.efi","option-data":[{"name":"routers","data":"10.67.0.2"}]}}`)
	if got.Result != 0 || got.Text != done {
		t.Fatalf("got %v", got)
	}
	got = n.ask(t, "dhcp4", "reservation-get", `{`+subnet+`,"ip-address":"10.67.0.102"}`)
	for _, want := range []string{`"boot-file-name":"x.efi"`, `"next-server":"10.67.0.9"`, `"data":"10.67.0.2"`, `"hostname":"web"`} {
		if !strings.Contains(got.words(t), want) {
			t.Errorf("got %s, want %s", got.words(t), want)
		}
	}
	now, err := adminv1.NewConfigServiceClient(n.root).GetConfig(t.Context(), &adminv1.GetConfigRequest{})
	r := now.GetRevision()
	if err != nil || strings.Contains(r.GetSource(), "x.efi") != inFile ||
		!strings.Contains(r.GetSource(), "# The sample network.") {
		t.Errorf("got %v, %v; want the text with its comments, and with the settings: %v", now, err, inFile)
	}
	if inFile && (r.GetAuthor() != "ada" || r.GetComment() != command) {
		t.Errorf("got %v, want a revision of %s, by ada", now, command)
	}
	got = n.ask(t, "dhcp4", "reservation-add", `{"reservation":{`+subnet+
		`,"hw-address":"02:67:00:00:00:03","option-data":[{"name":"routers","data":"here"}]}}`)
	if got.Result != 1 || !strings.Contains(got.Text, "option-data") {
		t.Errorf("no address: got %v", got)
	}
	got = n.ask(t, "dhcp4", "reservation-del", `{`+subnet+`,"ip-address":"10.67.0.102"}`)
	if got.Result != 0 {
		t.Errorf("deleted: got %v", got)
	}
}

// A host with neither an address nor a name is added to the configuration file, and stays there
// (design/configuration.md#record-or-file).
func TestReservations_AddedToTheFile(t *testing.T) {
	n := serve(t)
	const door = `"hw-address":"02:67:00:00:00:02"`
	for _, c := range []struct{ command, host, want string }{
		{"reservation-add", door, "Host added."},
		{"reservation-update", door + `,"ip-address":"10.67.0.102"`, "Host updated."},
		{"reservation-add", `"hw-address":"02:67:00:00:00:03"`, "Host added."},
		{"reservation-update", `"hw-address":"02:67:00:00:00:03","ip-address":"10.67.0.102","boot-file-name":"x"`, "only once"},
		{"reservation-update", door, "Host updated."},
	} {
		got := n.ask(t, "dhcp4", c.command, `{"reservation":{"subnet-id":172195840,`+c.host+`}}`)
		if !strings.Contains(got.Text, c.want) {
			t.Errorf("%s %s: got %q, want %q", c.command, c.host, got.Text, c.want)
		}
	}
}

// A configuration can reserve the address or the device of a record. A command for the host in the
// configuration must then leave the record alone.
func TestReservations_BesideARecord(t *testing.T) {
	n := serve(t)
	const subnet, old = `"subnet-id":172195840`, "02:67:00:00:00:0c"
	client, configs := adminv1.NewReservationServiceClient(n.root), adminv1.NewConfigServiceClient(n.root)
	_, err := client.CreateReservation(t.Context(), &adminv1.CreateReservationRequest{
		Reservation: &adminv1.Reservation{Address: "10.67.0.103", Hardware: []string{old}, Hostname: "record"},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ address, hardware, command, want, left string }{
		{"10.67.0.103", "02:67:00:00:00:0d", "reservation-del", "Host deleted.", "record"},
		{"10.67.0.104", old, "reservation-del", "Host deleted.", "record"},
		{"10.67.0.104", old, "reservation-update", "Host updated.", "renamed record"},
		{"10.67.0.103", old, "reservation-del", "reserved both in and outside", "file record"},
	} {
		_, err := configs.ApplyConfig(t.Context(), &adminv1.ApplyConfigRequest{Source: "subnets:\n" +
			"  - prefix: 10.67.0.0/16\n    reservations:\n" +
			"      - {address: " + c.address + ", hardware: '" + c.hardware + "', hostname: file}\n",
			Overwrite: true})
		if err != nil {
			t.Fatal(err)
		}
		arguments := `{` + subnet + `,"identifier-type":"hw-address","identifier":"` + c.hardware + `"}`
		if c.command == "reservation-update" {
			arguments = `{"reservation":{` + subnet + `,"hw-address":"` + c.hardware + `","hostname":"renamed"}}`
		}
		got := n.ask(t, "dhcp4", c.command, arguments)
		list, err := client.ListReservations(t.Context(), &adminv1.ListReservationsRequest{})
		var left []string
		for _, r := range list.GetReservations() {
			left = append(left, r.GetHostname())
		}
		if err != nil || !strings.Contains(got.Text, c.want) || strings.Join(left, " ") != c.left {
			t.Fatalf("%v: got %q, and %q are left (%v)", c, got.Text, left, err)
		}
	}
}

// Kea marks a host name as fully qualified with a final dot. No identifier of a new host is dropped.
func TestReservations_FinalDotAndTwoIdentifiers(t *testing.T) {
	n := serve(t)
	got := n.ask(t, "dhcp4", "reservation-add", `{"reservation":{"subnet-id":172195840,"client-id":"01:02",`+
		`"duid":"00:03:00:01:02","ip-address":"10.67.0.102","hostname":"door.example.org."}}`)
	if got.Result != 0 {
		t.Fatalf("got %v", got)
	}
	words := n.ask(t, "dhcp4", "reservation-get-by-address", `{"ip-address":"10.67.0.102"}`).words(t)
	for _, want := range []string{`"hostname":"door.example.org"`, `"client-id":"0102"`, `"duid":"00:03:00:01:02"`} {
		if !strings.Contains(words, want) {
			t.Errorf("got %s, want %s", words, want)
		}
	}
}

// A host cannot take the address or the device of a record, which would lose its effect.
func TestReservations_DuplicateOfARecord(t *testing.T) {
	n := serve(t)
	client := adminv1.NewReservationServiceClient(n.root)
	for _, r := range []*adminv1.Reservation{
		{Address: "10.67.0.103", Hardware: []string{"02:67:00:00:00:0c"}},
		{Address: "10.67.0.105", CircuitId: []string{"07"}},
	} {
		if _, err := client.CreateReservation(t.Context(), &adminv1.CreateReservationRequest{Reservation: r}); err != nil {
			t.Fatal(err)
		}
	}
	const other = `"hw-address":"02:67:00:00:00:0d"`
	for _, c := range []struct{ command, host, want string }{
		{"reservation-add", other + `,"ip-address":"10.67.0.103"`, "10.67.0.103 is already reserved"},
		{"reservation-add", other + `,"ip-address":"10.67.0.103","boot-file-name":"x"`, "is already reserved"},
		{"reservation-add", `"hw-address":"02:67:00:00:00:0C","ip-address":"10.67.0.104"`, "client already has"},
		{"reservation-add", `"circuit-id":"07","ip-address":"10.67.0.104"`, "client already has"},
		{"reservation-add", other + `,"ip-address":"10.67.0.104"`, "Host added."},
		{"reservation-update", other + `,"ip-address":"10.67.0.103"`, "10.67.0.103 is already reserved"},
	} {
		got := n.ask(t, "dhcp4", c.command, `{"reservation":{"subnet-id":172195840,`+c.host+`}}`)
		if !strings.Contains(got.Text, c.want) {
			t.Errorf("%s %s: got %q, want %q", c.command, c.host, got.Text, c.want)
		}
	}
}

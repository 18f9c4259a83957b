package keaapi_test

import (
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
)

// number gives the subnets of the sample cluster the IDs that they had in Kea.
func (n *node) number(t *testing.T, ids map[string]string) {
	t.Helper()
	configs := adminv1.NewConfigServiceClient(n.root)
	now, err := configs.GetConfig(t.Context(), &adminv1.GetConfigRequest{})
	if err != nil {
		t.Fatal(err)
	}
	text := now.GetRevision().GetSource()
	for prefix, id := range ids {
		line := "prefix: " + prefix + "\n"
		if !strings.Contains(text, line) {
			t.Fatalf("%s is not in\n%s", prefix, text)
		}
		text = strings.Replace(text, line, line+"    kea-id: "+id+"\n", 1)
	}
	if _, err := configs.ApplyConfig(t.Context(), &adminv1.ApplyConfigRequest{Source: text}); err != nil {
		t.Fatal(err)
	}
}

func TestReservation_ShowsTheOptionsOfARecord(t *testing.T) {
	n := serve(t)
	made, err := adminv1.NewReservationServiceClient(n.root).CreateReservation(t.Context(),
		&adminv1.CreateReservationRequest{Reservation: &adminv1.Reservation{
			Address: "10.67.0.77", Hardware: []string{"02:67:00:00:00:77"},
			Options: []*adminv1.Option{{Name: "ntp-servers", Value: "10.67.0.8,10.67.0.9"}},
		}})
	if err != nil || made.GetReservation().GetNumber() == 0 {
		t.Fatalf("got %v, %v; want a record", made, err)
	}
	got := n.ask(t, "dhcp4", "reservation-get", `{"subnet-id":172195840,"ip-address":"10.67.0.77"}`).words(t)
	if !strings.Contains(got, "10.67.0.9") {
		t.Errorf("got %s, want the option", got)
	}
}

// Every command accepts and returns the configured subnet ID. An IPv6 subnet may have the same ID as an IPv4
// subnet.
func TestNumbers_FromTheConfiguration(t *testing.T) {
	n := serve(t)
	const before = `"subnet-id":172195840`
	if got := n.ask(t, "dhcp4", "lease4-get", `{"ip-address":"10.67.1.5"}`).words(t); !strings.Contains(got, before) {
		t.Fatalf("without kea-id: got %s, want %s", got, before)
	}
	n.number(t, map[string]string{"10.67.0.0/16": "7", "2001:db8:67::/64": "7"})
	for _, c := range []struct{ service, command, arguments, want string }{
		{"dhcp4", "lease4-get", `{"ip-address":"10.67.1.5"}`, `"subnet-id":7`},
		{"dhcp4", "lease4-get-all", `{"subnets":[7]}`, `"subnet-id":7`},
		{"dhcp4", "lease4-get-page", `{"from":"start","limit":1}`, `"subnet-id":7`},
		{"dhcp4", "reservation-get", `{"subnet-id":7,"ip-address":"10.67.0.100"}`, `"subnet-id":7`},
		{"dhcp4", "reservation-get-all", `{"subnet-id":7}`, `"subnet-id":7`},
		{"dhcp4", "subnet4-list", ``, `{"id":7,"shared-network-name":null,"subnet":"10.67.0.0/16"}`},
		{"dhcp4", "subnet4-get", `{"id":7}`, `"subnet":"10.67.0.0/16"`},
		{"dhcp4", "subnet4-get", `{"subnet":"10.67.0.0/16"}`, `"id":7`},
		{"dhcp4", "config-get", ``, `"id":7`},
		{"dhcp4", "stat-lease4-get", `{"subnet-id":7}`, `"rows":[[7,`},
		{"dhcp4", "statistic-get-all", ``, `"subnet[7].total-addresses"`},
		{"dhcp6", "lease6-get-all", `{"subnets":[7]}`, `"subnet-id":7`},
		{"dhcp6", "reservation-get-all", `{"subnet-id":7}`, `"2001:db8:67::9"`},
		{"dhcp6", "subnet6-get", `{"id":7}`, `"subnet":"2001:db8:67::/64"`},
		{"dhcp6", "stat-lease6-get", `{"subnet-id":7}`, `"rows":[[7,`},
	} {
		got := n.ask(t, c.service, c.command, c.arguments)
		if got.Result != 0 || !strings.Contains(got.words(t), c.want) {
			t.Errorf("%s %s: got %d %q %s, want %s", c.command, c.arguments, got.Result, got.Text, got.words(t), c.want)
		}
	}
	got := n.ask(t, "dhcp4", "reservation-get-all", `{`+before+`}`)
	if got.Result != 1 || !strings.Contains(got.Text, "subnet4-list shows the IDs") {
		t.Errorf("the former number: got %v, want that it is not configured", got)
	}
	got = n.ask(t, "dhcp4", "reservation-add",
		`{"reservation":{"subnet-id":7,"hw-address":"02:67:00:00:00:02","ip-address":"10.67.0.102"}}`)
	if got.Text != "Host added." {
		t.Errorf("reservation-add: got %v", got)
	}
}

package configs_test

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
)

func TestTeam_CannotReachOtherClients(t *testing.T) {
	c := admintest.Sample(t)
	admintest.ApplyAsColleague(t, c, admintest.Source+"    relays: [10.72.9.1]\n    name: Cameras\n")
	root := admintest.Connect(t, c)
	_, err := adminv1.NewAccessServiceClient(root).CreateAccount(admintest.Deadline(t),
		&adminv1.CreateAccountRequest{
			Password: admintest.Password,
			Account: &adminv1.Account{
				Name:    "team",
				Role:    adminv1.Role_ROLE_EDITOR,
				Subnets: []string{"10.72.0.0/16", "2001:db8:72::/48"},
				Parts:   []string{"team"},
			},
		})
	if err != nil {
		t.Fatal(err)
	}
	conn := admintest.ConnectTLS(t, c)
	asTeam := admintest.Login(t, conn, "team")
	apply := func(text string) error {
		req := &adminv1.ApplyConfigRequest{Source: text, Overwrite: true}
		return admintest.ErrorOf(adminv1.NewConfigServiceClient(conn).ApplyConfig(asTeam, req))
	}
	top := func(keys string) string { return "{part: team, " + keys + "}" }
	subnet4 := func(keys string) string { return top("subnets: [{prefix: 10.72.1.0/24, " + keys + "}]") }
	subnet6 := func(keys string) string { return top("subnets: [{prefix: '2001:db8:72::/64', " + keys + "}]") }

	for _, text := range []string{
		subnet4("pools: [10.72.1.10-10.72.1.19], relays: [10.72.1.1], lease: 30m"),
		subnet6("pools: [{range: '2001:db8:72:100::/56', length: 60}]"),
		top("classes: [{name: mine, test: 'true', ignore: on}], options: {domain-name-servers: [10.67.0.53]}"),
	} {
		if err := apply(text); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
	for text, want := range map[string]string{
		admintest.Source + "# main\n":                                       "may not",
		"part: other":                                                       "other",
		top("subnets: [{prefix: 10.80.0.0/24}]"):                            "10.80.0.0/24 is outside",
		subnet6("pools: [{range: '2001:db8:73::/56', length: 60}]"):         "is outside",
		subnet4("relays: [10.67.0.1]"):                                      "10.67.0.1 of the subnet",
		subnet4("relays: [10.72.9.1]"):                                      "would take the clients",
		top("subnets: [{prefix: 10.72.9.0/24}]"):                            "would take the clients",
		subnet4("name: cameras"):                                            "is the name of 10.68.0.0/24",
		subnet4("interfaces: [eth0]"):                                       "interfaces",
		subnet6("interface-ids: ['text:p1']"):                               "interface-ids",
		subnet4("service-address: 10.72.1.67"):                              "service-address",
		subnet4("server-identifier: 10.67.0.2"):                             "server-identifier",
		subnet4("ddns: {domain: example.org}"):                              "ddns.domain",
		top("ddns: {domain: example.org}"):                                  "ddns.domain",
		top("option-definitions: [{name: mine, code: 240, type: text}]"):    "mine",
		top("lease: 30d"):                                                   "longest lease times",
		top("classes: [{name: long, test: 'true', lease: 30d}]"):            "longest lease times",
		subnet4("next-server: 10.67.1.50"):                                  "10.67.1.50 is in the pool",
		subnet4("pools: [{range: 10.72.1.10-10.72.1.19, lease: infinite}]"): "longest lease times",
	} {
		if err := apply(text); status.Code(err) != codes.PermissionDenied || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want a denial with %q", text, err, want)
		}
	}
}

package configs_test

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
)

// The sample has clients with names, and ended leases. The test adds a client at 10.67.1.20 without a name,
// and a client at 10.68.0.12 that has sent a name.
func TestDiffConfig_CountsRenamedClients(t *testing.T) {
	const (
		plain   = admintest.Source + "ddns: {domain: example.org}\n"
		on      = admintest.Source + "ddns: {domain: example.org, generate: ip}\n"
		other   = admintest.Source + "ddns: {domain: example.org, generate: host}\n"
		nearOn  = admintest.Source + "    ddns: {generate: off}\nddns: {domain: example.org, generate: ip}\n"
		forward = "ddns-zones: [{zone: example.org, servers: [10.67.0.53]}]\n"
		reverse = "ddns-zones: [{zone: 10.67.0.0/16, servers: [10.67.0.53]}]\n"
		one     = "name of 1 running client would change, with "
		two     = "names of 2 running clients would change, with "
	)
	noDomain := admintest.Source + forward
	for _, c := range []struct{ name, sent, old, next, want string }{
		{"turned on", "pc", plain, on, "(10.67.1.20 gets ip-10-67-1-20.example.org instead of none)"},
		{"turned off", "pc", on, plain, one + "0 updates"},
		{"another prefix", "pc", on, other, "gets host-10-67-1-20.example.org instead of ip-10-67-1-20."},
		{"unchanged", "pc", on, on + "preference: 7\n", ""},
		{"localhost", "localhost", plain, on, two + "0 updates"},
		{"a forward zone", "localhost", plain + forward, on + forward, two + "2 updates"},
		{"a reverse zone", "localhost", plain + reverse, on + reverse, two + "1 update"},
		{"the domain is removed", "pc", on + forward, noDomain, one + "1 update"},
		{"it has that name already", "ip-10-68-0-12", plain, on, one},
		{"it loses a name of that form", "ip-10-68-0-12", plain, nearOn, two},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := admintest.Sample(t)
			cluster.Apply(
				admintest.Bind(admintest.Client(20, ""), "10.67.0.0/16", "10.67.1.20"),
				admintest.Bind(admintest.Client(21, c.sent), "10.68.0.0/24", "10.68.0.12"),
			)
			admintest.ApplyAsColleague(t, cluster, c.old)
			client := adminv1.NewConfigServiceClient(admintest.Connect(t, cluster))
			diff, err := client.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{Source: c.next})
			admintest.WantCode(t, err, codes.OK)
			got := strings.Join(slices.DeleteFunc(diff.GetWarnings(), func(w string) bool {
				return !strings.HasPrefix(w, "ddns.generate: the DNS")
			}), "\n")
			if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
				t.Errorf("got the warning %q, want %q", got, c.want)
			}
		})
	}
}

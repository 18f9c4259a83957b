package configs_test

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
)

func TestDiffConfig_NamesPoolsThatTheRecoveryCloses(t *testing.T) {
	const (
		added  = admintest.Source + "      - range: 10.68.0.30-10.68.0.39\n"
		longer = admintest.Source + "    lease: 8h\n"
	)
	restore := func(c *admintest.Cluster) { c.Restore() }
	takeOver := func(c *admintest.Cluster) { c.Apply(storage.BeginRecovery{Term: 1}) }
	for name, tt := range map[string]struct {
		begin        func(*admintest.Cluster)
		source, want string
	}{
		"no recovery":                     {func(*admintest.Cluster) {}, added, ""},
		"a new pool":                      {restore, added, "the new pool 10.68.0.30-10.68.0.39 is closed to new clients too, for 2h5m"},
		"longer leases after a restore":   {restore, longer, ""},
		"longer leases after a take-over": {takeOver, longer, "closes the pool 10.68.0.10-10.68.0.19 to new clients for 16h13m"},
	} {
		t.Run(name, func(t *testing.T) {
			c := admintest.Sample(t)
			tt.begin(c)
			client := adminv1.NewConfigServiceClient(admintest.Connect(t, c))
			diff, err := client.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{Source: tt.source})
			admintest.WantCode(t, err, codes.OK)
			got := slices.DeleteFunc(diff.GetWarnings(), func(w string) bool { return !strings.Contains(w, "recover") })
			if tt.want == "" && len(got) > 0 || tt.want != "" && (len(got) != 1 || !strings.Contains(got[0], tt.want)) {
				t.Errorf("got the warnings %q, want %q", got, tt.want)
			}
		})
	}
}

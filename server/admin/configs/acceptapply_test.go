package configs_test

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage/configfile"
)

// Before the upgrade is finalized, sub-options of option 17 are not lost in silence.
func TestApplyConfig_UninheritedVendorOptions(t *testing.T) {
	const text = `options6: {vendor-opts: {7: {1: hex:0a}}}
subnets: [{prefix: "2001:db8:67::/64", options6: {vendor-opts: {7: {2: hex:0b}}}}]
`
	const before = feature.VendorSubOptions - 1
	for _, c := range []struct {
		level uint32
		text  string
		warns bool
		code  codes.Code
	}{
		{before, text, true, codes.OK},
		{before, configfile.ImportedBegins + "kea from a\n" + text, true, codes.FailedPrecondition},
		{before, configfile.SyncedBegins + "kea from a\n" + text, true, codes.FailedPrecondition},
		{before, configfile.SyncedBegins + "kea from a\n" + strings.Replace(text, "{2:", "{1:", 1), false, codes.OK},
		{feature.VendorSubOptions, configfile.SyncedBegins + "kea from a\n" + text, false, codes.OK},
	} {
		client := adminv1.NewConfigServiceClient(admintest.Connect(t, admintest.SampleAt(t, c.level)))
		diff, err := client.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{Source: c.text})
		if err != nil || strings.Contains(strings.Join(diff.GetWarnings(), ""), "enterprise 7") != c.warns {
			t.Errorf("%+v: got the warnings %q and %v", c, diff.GetWarnings(), err)
		}
		_, err = client.ApplyConfig(admintest.Deadline(t),
			&adminv1.ApplyConfigRequest{Source: c.text, Overwrite: true})
		admintest.WantCode(t, err, c.code)
	}
}

// A joined name that is in force does not block other changes, but a new one is refused.
func TestApplyConfig_JoinedNames(t *testing.T) {
	const text = "options: {domain-search: a.example.org;b.example.org}\nsubnets: [{prefix: 10.67.0.0/16}]\n"
	cluster := admintest.SampleAt(t, feature.Latest)
	admintest.ApplyAsColleague(t, cluster, text)
	client := adminv1.NewConfigServiceClient(admintest.Connect(t, cluster))
	for source, want := range map[string]codes.Code{
		text + "lease: 2h\n":                 codes.OK,
		strings.Replace(text, ";b", ";c", 1): codes.InvalidArgument,
	} {
		_, err := client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: source, Overwrite: true})
		admintest.WantCode(t, err, want)
	}
}

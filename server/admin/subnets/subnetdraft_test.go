package subnets_test

import (
	"strings"
	"testing"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
)

// A new subnet is appended with the indentation of the existing subnets, and the other lines stay unchanged.
func TestDraftSubnet(t *testing.T) {
	req := &adminv1.DraftSubnetRequest{
		Prefix: "10.69.0.0/24", Pools: []string{"10.69.0.10-10.69.0.99"}, Routers: []string{"10.69.0.1"},
		DnsServers: []string{"10.67.0.53", "10.67.0.54"}, Relays: []string{"10.69.0.1"}, LeaseTime: "8h",
		Name: `Office: "north"`,
	}
	const lines = `- prefix: 10.69.0.0/24
  name: "Office: \"north\""
  relays: [10.69.0.1]
  lease: {default: 8h}
  pools:
    - 10.69.0.10-10.69.0.99
  options:
    routers: [10.69.0.1]
    domain-name-servers: [10.67.0.53, 10.67.0.54]
`
	indented := func(by string) string {
		return by + strings.ReplaceAll(strings.TrimSuffix(lines, "\n"), "\n", "\n"+by) + "\n"
	}
	for name, c := range map[string]struct{ before, after string }{
		"at the end":         {admintest.Source, admintest.Source + indented("  ")},
		"without a line end": {"subnets:\n- prefix: 10.67.0.0/16", "subnets:\n- prefix: 10.67.0.0/16\n" + lines},
		"before other keys": {
			"subnets:\n- prefix: 10.67.0.0/16 # the hall\n# The rest.\nlease: {max: 24h}\n",
			"subnets:\n- prefix: 10.67.0.0/16 # the hall\n" + lines + "# The rest.\nlease: {max: 24h}\n",
		},
		"the first":      {"lease: {max: 24h}\n", "lease: {max: 24h}\nsubnets:\n" + indented("  ")},
		"the very first": {"", "subnets:\n" + indented("  ")},
		"between document markers": {
			"%YAML 1.2\n---\nsubnets:\n- prefix: 10.67.0.0/16\n...\n", "%YAML 1.2\n---\nsubnets:\n- prefix: 10.67.0.0/16\n" + lines + "...\n",
		},
		"in brackets": {
			`{"subnets" : [{prefix: 10.67.0.0/16}]}`,
			`{"subnets" : [{prefix: 10.67.0.0/16}, {prefix: 10.69.0.0/24, name: "Office: \"north\"", relays: [10.69.0.1], ` +
				`lease: {default: 8h}, pools: [10.69.0.10-10.69.0.99], ` +
				`options: {routers: [10.69.0.1], domain-name-servers: [10.67.0.53, 10.67.0.54]}}]}`,
		},
	} {
		got, err := admintest.SubnetClient(t, c.before).DraftSubnet(admintest.Deadline(t), req)
		if err != nil || admintest.TextOf(got) != c.after {
			t.Errorf("%s: got %v,\n%s\nwant\n%s", name, err, admintest.TextOf(got), c.after)
		}
	}
	_, err := admintest.SubnetClient(t, "subnets: [{prefix: 10.67.0.0/16, options}]\n").DraftSubnet(admintest.Deadline(t), req)
	if got := admintest.Precondition(admintest.WantCode(t, err, codes.FailedPrecondition)); got != "TEXT" {
		t.Errorf("a key without a colon: got %q, want TEXT", got)
	}
}

// A pool is changed in place, whatever the layout of its subnet.
func TestDraftPool(t *testing.T) {
	const head, old = "subnets:\n  - prefix: 10.68.0.0/24\n  - prefix: 10.67.0.0/24 # hall\n", "10.67.0.10-10.67.0.19"
	for name, c := range map[string]struct{ before, pool, after string }{
		"a range":               {"    pools:\n      - 10.67.0.10-10.67.0.19 # guests\n", old, "    pools:\n      - 10.67.0.10-10.67.0.99 # guests\n"},
		"with keys":             {"    pools:\n    - {range: 10.67.0.10 - 10.67.0.19, classes: [not-known]}\n", old, "    pools:\n    - {range: 10.67.0.10-10.67.0.99, classes: [not-known]}\n"},
		"in brackets":           {"    pools: [10.67.0.5, 10.67.0.10-10.67.0.19]\n", old, "    pools: [10.67.0.5, 10.67.0.10-10.67.0.99]\n"},
		"a new one":             {"    pools:\n      - 10.67.0.5\n    options: {routers: [10.67.0.1]}\n", "", "    pools:\n      - 10.67.0.5\n      - 10.67.0.10-10.67.0.99\n    options: {routers: [10.67.0.1]}\n"},
		"a new one in brackets": {"    pools: [10.67.0.5] # guests\n", "", "    pools: [10.67.0.5, 10.67.0.10-10.67.0.99] # guests\n"},
		"the first":             {"    allocation: lowest\n", "", "    pools:\n      - 10.67.0.10-10.67.0.99\n    allocation: lowest\n"},
	} {
		got, err := admintest.SubnetClient(t, head+c.before).DraftPool(admintest.Deadline(t), &adminv1.DraftPoolRequest{
			Prefix: "10.67.0.0/24", Pool: c.pool, Range: "10.67.0.10-10.67.0.99",
		})
		if err != nil || admintest.TextOf(got) != head+c.after {
			t.Errorf("%s: got %v,\n%s\nwant\n%s", name, err, admintest.TextOf(got), head+c.after)
		}
	}
}

func TestDraftPool_DelegatedPrefixes(t *testing.T) {
	const head, pool = "subnets:\n  - prefix: 2001:db8:67::/64\n", "2001:db8:1000::/48"
	draft := func(text string, req *adminv1.DraftPoolRequest) (string, error) {
		req.Prefix = "2001:db8:67::/64"
		got, err := admintest.SubnetClient(t, text).DraftPool(admintest.Deadline(t), req)
		return admintest.TextOf(got), err
	}
	added, err := draft(head, &adminv1.DraftPoolRequest{Range: pool, Length: 56})
	if err != nil || !strings.Contains(added, "length: 56") {
		t.Fatalf("got %v,\n%s\nwant a pool with the length 56", err, added)
	}
	mask := &fieldmaskpb.FieldMask{Paths: []string{"length"}}
	changed, err := draft(added, &adminv1.DraftPoolRequest{Pool: pool, Length: 60, UpdateMask: mask})
	if want := strings.Replace(added, "56", "60", 1); err != nil || changed != want {
		t.Errorf("got %v,\n%s\nwant\n%s", err, changed, want)
	}
	_, err = draft(head, &adminv1.DraftPoolRequest{Range: pool, Length: 40})
	admintest.WantField(t, err, "length")
}

// In an existing subnet, only the settings that the request names are rewritten.
func TestDraftSubnet_Change(t *testing.T) {
	const before = `subnets:
  - prefix: 10.67.0.0/16 # the hall
    # Who: ada
    name: Hall # old
    relays: [10.67.0.1]
    lease: {max: 24h}
    pools:
      - 10.67.1.0-10.67.1.99 # guests
`
	mask := func(paths ...string) *fieldmaskpb.FieldMask { return &fieldmaskpb.FieldMask{Paths: paths} }
	api := admintest.SubnetClient(t, before)
	got, err := api.DraftSubnet(admintest.Deadline(t), &adminv1.DraftSubnetRequest{
		Prefix: "10.67.0.0/16", Name: " Hall 2 ", Note: "By the lift.\nAsk ada.", LeaseTime: "8h",
		DnsServers: []string{"10.67.0.53"},
		UpdateMask: mask("name", "note", "lease_time", "relays", "routers", "dns_servers"),
	})
	const after = `subnets:
  - prefix: 10.67.0.0/16 # the hall
    # Who: ada
    name: Hall 2 # old
    note: "By the lift.\nAsk ada."
    lease: {max: 24h, default: 8h}
    options: {domain-name-servers: [10.67.0.53]}
    pools:
      - 10.67.1.0-10.67.1.99 # guests
`
	if err != nil || admintest.TextOf(got) != after {
		t.Errorf("got %v,\n%s\nwant\n%s", err, admintest.TextOf(got), after)
	}
	pool, err := api.DraftPool(admintest.Deadline(t), &adminv1.DraftPoolRequest{
		Prefix: "10.67.0.0/16", Pool: "10.67.1.0-10.67.1.99", Name: "Guests", UpdateMask: mask("name", "note"),
	})
	want := strings.Replace(before, "- 10.67.1.0-10.67.1.99", "- {range: 10.67.1.0-10.67.1.99, name: Guests}", 1)
	if err != nil || admintest.TextOf(pool) != want {
		t.Errorf("got %v,\n%s\nwant\n%s", err, admintest.TextOf(pool), want)
	}
	for field, req := range map[string]*adminv1.DraftSubnetRequest{
		"name": {Name: strings.Repeat("x", 300)}, "relays": {Relays: []string{"10.67"}}, "lease_time": {LeaseTime: "48h"},
		"routers": {Routers: []string{"router"}}, "dns_servers": {DnsServers: []string{"10.67.0.53]"}}, "pools": {},
	} {
		req.Prefix, req.UpdateMask = "10.67.0.0/16", mask(field)
		_, err := api.DraftSubnet(admintest.Deadline(t), req)
		admintest.WantField(t, err, field)
	}
	_, err = api.DraftSubnet(admintest.Deadline(t), &adminv1.DraftSubnetRequest{Prefix: "10.99.0.0/16", UpdateMask: mask("name")})
	admintest.WantCode(t, err, codes.NotFound)
}

// Each refusal names its field.
func TestDraftSubnet_Refused(t *testing.T) {
	api := admintest.SubnetClient(t, admintest.Source)
	type request = adminv1.DraftSubnetRequest
	for field, req := range map[string]*request{
		"prefix":      {Prefix: "10.67.0.1/16"},
		"pools":       {Prefix: "10.69.0.0/24", Pools: []string{"10.70.0.1-10.70.0.9"}},
		"routers":     {Prefix: "10.69.0.0/24", Routers: []string{"router"}},
		"dns_servers": {Prefix: "10.69.0.0/24", DnsServers: []string{"10.67.0.53]\nleese: 1"}},
		"relays":      {Prefix: "10.69.0.0/24", Relays: []string{"10.69.0"}},
		"lease_time":  {Prefix: "10.69.0.0/24", LeaseTime: "8 apples"},
	} {
		_, err := api.DraftSubnet(admintest.Deadline(t), req)
		v := admintest.Detail[*errdetails.BadRequest](admintest.WantCode(t, err, codes.InvalidArgument)).GetFieldViolations()
		if len(v) != 1 || v[0].GetField() != field || v[0].GetDescription() == "" {
			t.Errorf("%s: got %v", field, v)
		}
	}
	_, err := api.DraftSubnet(admintest.Deadline(t), &request{Prefix: "10.67.0.0/16"})
	admintest.WantCode(t, err, codes.InvalidArgument)
	for _, req := range []*adminv1.DraftPoolRequest{
		{Prefix: "10.67.0.0/16", Range: "10.67.1.50-10.67.1.60"}, {Prefix: "10.67.0.0/16", Range: "x"},
	} {
		_, err = api.DraftPool(admintest.Deadline(t), req)
		v := admintest.Detail[*errdetails.BadRequest](admintest.WantCode(t, err, codes.InvalidArgument)).GetFieldViolations()
		if len(v) != 1 || v[0].GetField() != "range" {
			t.Errorf("%s: got %v, want what is wrong with the range", req.GetRange(), v)
		}
	}
}

func TestDraftSubnet_SingleLeaseTime(t *testing.T) {
	const subnet = "subnets:\n  - prefix: 10.69.0.0/24\n"
	const longerPool = "\n    pools: [{range: 10.69.0.8/29, lease: {default: 9h}}]"
	text := func(lease string) string {
		if lease == "" {
			return subnet
		}
		return subnet + "    lease:" + lease + "\n"
	}
	for _, test := range []struct {
		before, time string
		single       bool
		want         string
	}{
		{"", "3h", true, " 3h"},
		{"\n      default: 1h\n      max: 1h", "3h", true, " 3h"},
		{" 1h", "3h", false, " 3h"},
		{" 1h", "", false, ""},
		{" {min: 1m}", "3h", true, " {min: 1m, default: 3h, max: 3h}"},
		{" {min: 1m, default: 3h, max: 3h}", "", true, " {min: 1m}"},
		{" {min: 1m}" + longerPool, "3h", true, " {min: 1m, default: 3h}" + longerPool},
	} {
		got, err := admintest.SubnetClient(t, text(test.before)).DraftSubnet(t.Context(), &adminv1.DraftSubnetRequest{
			Prefix: "10.69.0.0/24", LeaseTime: test.time, SingleLeaseTime: test.single,
			UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"lease_time"}},
		})
		if admintest.TextOf(got) != text(test.want) {
			t.Errorf("%+v: got %q, %v", test, admintest.TextOf(got), err)
		}
	}
}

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

const hall = "subnets:\n  - prefix: 10.67.0.0/24\n"

// Options are written in place, whatever their layout, and under the key that the text already uses.
func TestDraftSubnet_Options(t *testing.T) {
	for name, c := range map[string]struct{ option, value, before, after string }{
		"a list":            {"ntp-servers", "10.1.0.1, 10.1.0.2", "", "{ntp-servers: [10.1.0.1, 10.1.0.2]}"},
		"a text with comma": {"root-path", "a, b: #c", "{}", `{root-path: "a, b: #c"}`},
		"listed by code":    {"ntp-servers", "10.1.0.2", "{42: 10.1.0.1}", "{42: 10.1.0.2}"},
		"without a name":    {"242", "hex:0a", "{26: 1400}", `{26: 1400, 242: "hex:0a"}`},
		"another order":     {"ntp-servers", "10.1.0.2,10.1.0.1", "{42: [10.1.0.1, 10.1.0.2]}", "{42: [10.1.0.2, 10.1.0.1]}"},
		"removed":           {"interface-mtu", "", "{26: 1400, 42: 10.1.0.1}", "{42: 10.1.0.1}"},
		"never set":         {"interface-mtu", "", "{42: 10.1.0.1}", "{42: 10.1.0.1}"},
		"a record": {
			"slp-service-scope", "{mandatory: on, scopes: b}", "\n      79:\n        mandatory: off\n        scopes: a",
			"\n      79: {mandatory: on, scopes: b}",
		},
	} {
		text := func(options string) string {
			if options == "" {
				return hall
			}
			return hall + strings.Replace("    options: "+options+"\n", " \n", "\n", 1)
		}
		got, err := admintest.SubnetClient(t, text(c.before)).DraftSubnet(admintest.Deadline(t), &adminv1.DraftSubnetRequest{
			Prefix: "10.67.0.0/24", UpdateMask: &fieldmaskpb.FieldMask{}, Options: map[string]string{c.option: c.value},
		})
		if err != nil || admintest.TextOf(got) != text(c.after) {
			t.Errorf("%s: got %v,\n%s\nwant\n%s", name, err, admintest.TextOf(got), text(c.after))
		}
	}
}

// A wrong option is reported at its own field.
func TestDraftPool_WrongOptions(t *testing.T) {
	api := admintest.SubnetClient(t, hall)
	for option, value := range map[string]string{
		"ntp-servers": "clock", "ntp": "10.1.0.1", "dhcp-message-type": "1", "26": "large",
		"domain-search": "[a.example.org", "log-servers": "[10.1.0.1], name: x", "root-path": "\"a\"\nlease: {}",
	} {
		_, err := api.DraftPool(admintest.Deadline(t), &adminv1.DraftPoolRequest{
			Prefix: "10.67.0.0/24", Range: "10.67.0.9", Options: map[string]string{option: value},
		})
		found := admintest.Detail[*errdetails.BadRequest](admintest.WantCode(t, err, codes.InvalidArgument)).GetFieldViolations()
		if len(found) != 1 || found[0].GetField() != "options."+option {
			t.Errorf("%s: got %v, want one problem at options.%[1]s", option, found)
		}
	}
}

// Every listed option can be set to its example, and the list then has that value.
func TestListOptions(t *testing.T) {
	const definition = "option-definitions: [{name: acme-zone, code: 230, type: [uint8]}]\n"
	for prefix, pool := range map[string]string{"10.67.0.0/16": "10.67.1.9", "2001:db8::/64": "2001:db8::9"} {
		api := admintest.SubnetClient(t, definition+"subnets:\n  - prefix: "+prefix+"\n")
		list, err := api.ListOptions(admintest.Deadline(t), &adminv1.ListOptionsRequest{Prefix: prefix})
		if err != nil || len(list.GetOptions()) < 50 {
			t.Fatalf("%s: got %v, %v; want many options", prefix, list, err)
		}
		examples := map[string]string{}
		for _, o := range list.GetOptions() {
			examples[o.GetName()] = o.GetExample()
		}
		if _, defined := examples["acme-zone"]; defined == strings.Contains(prefix, ":") {
			t.Errorf("%s: acme-zone is listed: %v; want it only for IPv4", prefix, defined)
		}
		draft, err := api.DraftPool(admintest.Deadline(t), &adminv1.DraftPoolRequest{Prefix: prefix, Range: pool, Options: examples})
		if err != nil {
			t.Fatalf("%s: %v", prefix, err)
		}
		list, err = admintest.SubnetClient(t, admintest.TextOf(draft)).ListOptions(admintest.Deadline(t), &adminv1.ListOptionsRequest{Prefix: prefix, Pool: pool})
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range list.GetOptions() {
			if strings.Trim(o.GetValue(), `"`) != strings.Trim(o.GetExample(), `"`) {
				t.Errorf("%s: got %s, want %s", o.GetName(), o.GetValue(), o.GetExample())
			}
		}
	}
}

// A deletion removes only the subnet or pool with its comment, and a subnet can be added after the last one
// was deleted.
func TestDraft_Delete(t *testing.T) {
	const lab = "  # The lab.\n  - prefix: 10.68.0.0/24\n    pools: [10.68.0.5, 10.68.0.7] # two\n"
	api := admintest.SubnetClient(t, hall+lab)
	subnet, err := api.DraftSubnet(admintest.Deadline(t), &adminv1.DraftSubnetRequest{Prefix: "10.68.0.0/24", Delete: true})
	if err != nil || admintest.TextOf(subnet) != hall {
		t.Errorf("got %v,\n%s\nwant\n%s", err, admintest.TextOf(subnet), hall)
	}
	pool, err := api.DraftPool(admintest.Deadline(t), &adminv1.DraftPoolRequest{Prefix: "10.68.0.0/24", Pool: "10.68.0.5", Delete: true})
	if want := hall + strings.Replace(lab, "10.68.0.5, ", "", 1); err != nil || admintest.TextOf(pool) != want {
		t.Errorf("got %v,\n%s\nwant\n%s", err, admintest.TextOf(pool), want)
	}
	_, err = api.DraftPool(admintest.Deadline(t), &adminv1.DraftPoolRequest{Prefix: "10.68.0.0/24", Pool: "10.68.0.6", Delete: true})
	admintest.WantCode(t, err, codes.NotFound)

	only := &adminv1.DraftSubnetRequest{Prefix: "10.67.0.0/24", Delete: true}
	none, err := admintest.SubnetClient(t, hall).DraftSubnet(admintest.Deadline(t), only)
	if err != nil {
		t.Fatal(err)
	}
	again, err := admintest.SubnetClient(t, admintest.TextOf(none)).DraftSubnet(admintest.Deadline(t), &adminv1.DraftSubnetRequest{Prefix: "10.67.0.0/24"})
	if err != nil || admintest.TextOf(again) != hall {
		t.Errorf("got %v,\n%s\nwant\n%s", err, admintest.TextOf(again), hall)
	}
	_, err = admintest.SubnetClient(t, hall+lab+"shared-networks: [{name: floor, subnets: [10.67.0.0/24, 10.68.0.0/24]}]\n").DraftSubnet(admintest.Deadline(t), only)
	if got := admintest.WantCode(t, err, codes.FailedPrecondition).Message(); !strings.Contains(got, "shared network floor") {
		t.Errorf("got %q, want the name of the shared network", got)
	}
}

func TestDraftOptions(t *testing.T) {
	api := adminv1.NewSubnetServiceClient(admintest.Connect(t, admintest.Sample(t)))
	draft, err := api.DraftOptions(admintest.Deadline(t), &adminv1.DraftOptionsRequest{
		Options: map[string]string{"domain-name": "", "42": "10.67.0.1, 10.67.0.2"},
	})
	want := strings.Replace(admintest.Source, "domain-name: example.org", "ntp-servers: [10.67.0.1, 10.67.0.2]", 1)
	if err != nil || admintest.TextOf(draft) != want {
		t.Errorf("%v, got\n%s\nwant\n%s", err, admintest.TextOf(draft), want)
	}
	_, err = api.DraftOptions(admintest.Deadline(t), &adminv1.DraftOptionsRequest{Options: map[string]string{"routers": "x"}})
	if err == nil || !strings.Contains(err.Error(), "options.routers") {
		t.Errorf("got %v, want an error for options.routers", err)
	}
}

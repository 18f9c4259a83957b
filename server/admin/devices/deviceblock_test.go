package devices_test

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/lease"
)

func applyText(t *testing.T, conn *grpc.ClientConn, source string) {
	t.Helper()
	_, err := adminv1.NewConfigServiceClient(conn).ApplyConfig(admintest.Deadline(t),
		&adminv1.ApplyConfigRequest{Source: source, Overwrite: true})
	if err != nil {
		t.Fatalf("%v\n%s", err, source)
	}
}

func draftBlock(t *testing.T, conn *grpc.ClientConn, req *adminv1.DraftDeviceBlockRequest,
) *adminv1.DraftDeviceBlockResponse {
	t.Helper()
	draft, err := adminv1.NewDeviceServiceClient(conn).DraftDeviceBlock(admintest.Deadline(t), req)
	if err != nil {
		t.Fatalf("%v: %v", req, err)
	}
	return draft
}

// A block and its removal leave every layout of the text as it was, and any reason stays a reason.
func TestDeviceBlock_KeepsTheText(t *testing.T) {
	const subnets = "# The hall.\nsubnets:\n  - prefix: 10.67.0.0/16 # all of it\n"
	const reason = "it's \"odd\": #1, {x} \\ *ü\n|| true // ]"
	hundreds := "classes:\n"
	for n := range 300 {
		hundreds += fmt.Sprintf("  - {name: blocked-%d, test: \"pkt.hardware == '02:00:00:00:%02x:%02x'\", ignore: on}\n", n, n>>8, n&255)
	}
	for name, source := range map[string]string{
		"no classes":       subnets + "# The end.\n",
		"own classes":      "classes: # ours\n  # Phones.\n  - name: a\n    test: |\n      pkt.relayed\n  # - name: old\n" + subnets,
		"in brackets":      "classes: [{name: a, test: pkt.relayed}] # ours\n" + subnets,
		"the name is hers": subnets + "classes:\n- name: blocked-0267000d0e0f\n  test: pkt.relayed\n  ignore: on\n",
		"hundreds":         subnets + hundreds,
	} {
		t.Run(name, func(t *testing.T) {
			conn := admintest.Connect(t, admintest.New(t))
			applyText(t, conn, source)
			applyText(t, conn, draftBlock(t, conn, &adminv1.DraftDeviceBlockRequest{Device: "0267.000D.0E0F", Reason: reason}).GetSource())
			list, err := adminv1.NewDeviceServiceClient(conn).ListDeviceBlocks(admintest.Deadline(t), &adminv1.ListDeviceBlocksRequest{})
			if err != nil {
				t.Fatal(err)
			}
			last := list.GetBlocks()[len(list.GetBlocks())-1]
			if want := strings.ReplaceAll(reason, "\n", " "); last.GetReason() != want || last.GetKey() != "02:67:00:0d:0e:0f" {
				t.Errorf("got %v, want the reason %q", last, want)
			}
			back := draftBlock(t, conn, &adminv1.DraftDeviceBlockRequest{Device: "02-67-00-0D-0E-0F", Unblock: true})
			if want := configfile.Heading(back.GetRevision()) + source; back.GetSource() != want {
				t.Errorf("got\n%s\nwant\n%s", back.GetSource(), want)
			}
		})
	}
}

// The address or prefix of a lease names its device, in any spelling.
func TestDeviceBlock_ByLeasedAddress(t *testing.T) {
	conn := admintest.Connect(t, admintest.Sample6(t))
	for address, name := range map[string]string{
		"10.67.1.5":               "laptop",
		"2001:db8:67::5":          "laptop",
		"2001:DB8:67:0::8":        "router",
		"2001:db8:1000:ab00::/56": "router",
	} {
		got := draftBlock(t, conn, &adminv1.DraftDeviceBlockRequest{Device: address})
		want := draftBlock(t, conn, &adminv1.DraftDeviceBlockRequest{Device: name})
		if got.GetSource() != want.GetSource() {
			t.Errorf("%s: got %v, want %v", address, got.GetBlock(), want.GetBlock())
		}
	}
}

func TestDeviceBlock_SparesAClone(t *testing.T) {
	c := admintest.Sample(t)
	if err := c.AddIPv6(); err != nil {
		t.Fatal(err)
	}
	clone := admintest.Client(0x55, "clone")
	clone.Key = lease.AddressesKey(2, admintest.DUID(5))
	if r := c.Apply(admintest.Bind6(clone, "2001:db8:67::55/128")); r[0].Refusal != storage.Granted {
		t.Fatal(r)
	}
	conn := admintest.Connect(t, c)
	draft := draftBlock(t, conn, &adminv1.DraftDeviceBlockRequest{Device: "02:67:00:00:00:55"})
	if b := draft.GetBlock(); len(b.GetHardwareAddresses()) != 1 || len(b.GetDuids()) > 0 ||
		!strings.Contains(strings.Join(draft.GetNotes(), " "), "Not blocked: 02:67:00:00:00:05") {
		t.Errorf("got %v, %q; want one card, and a note about the other card", b, draft.GetNotes())
	}
	_, err := adminv1.NewDeviceServiceClient(conn).DraftDeviceBlock(admintest.Deadline(t),
		&adminv1.DraftDeviceBlockRequest{Device: "2001:db8:67::55"})
	admintest.WantCode(t, err, codes.InvalidArgument)
}

func TestDraftSubnet_ExclusionsKeepTheirText(t *testing.T) {
	const head = "subnets:\n  - prefix: 10.67.0.0/24\n    exclude:\n      - 10.67.0.16/28 # switches\n"
	req := &adminv1.DraftSubnetRequest{
		Prefix: "10.67.0.0/24", Exclude: []string{"10.67.0.16-10.67.0.31", "10.67.0.64/30"},
		UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"exclude"}},
	}
	api := admintest.SubnetClient(t, head+"      - 10.67.0.9 # gone\n")
	draft, err := api.DraftSubnet(admintest.Deadline(t), req)
	if want := head + "      - 10.67.0.64/30\n"; err != nil || admintest.TextOf(draft) != want {
		t.Errorf("got %q, %v; want %q", draft.GetSource(), err, want)
	}
	for _, wrong := range []string{"10.68.0.1", "ten", "2001:db8::1"} {
		req.Exclude = []string{wrong}
		_, err = api.DraftSubnet(admintest.Deadline(t), req)
		got := admintest.Detail[*errdetails.BadRequest](admintest.WantCode(t, err, codes.InvalidArgument)).GetFieldViolations()
		if len(got) != 1 || got[0].GetField() != "exclude" {
			t.Errorf("%s: got %v, want a problem of the field exclude", wrong, got)
		}
	}
}

// A script applies drafts as they are. Its blocks survive its file, and its unblock takes effect.
func TestDeviceBlock_DraftsAreNoFiles(t *testing.T) {
	const file = "subnets: [{prefix: 10.67.0.0/16}]\n"
	conn := admintest.Connect(t, admintest.New(t))
	want := func(when string, n int) {
		t.Helper()
		list, err := adminv1.NewDeviceServiceClient(conn).ListDeviceBlocks(admintest.Deadline(t),
			&adminv1.ListDeviceBlocksRequest{})
		if err != nil || len(list.GetBlocks()) != n {
			t.Fatalf("%s: got %v and %v, want %d blocks", when, list, err, n)
		}
	}
	applyText(t, conn, file)
	req := &adminv1.DraftDeviceBlockRequest{Device: "02:67:00:0d:0e:0f"}
	applyText(t, conn, draftBlock(t, conn, req).GetSource())
	applyText(t, conn, file)
	want("after the file", 1)
	req.Unblock = true
	applyText(t, conn, draftBlock(t, conn, req).GetSource())
	want("after the unblock", 0)
}

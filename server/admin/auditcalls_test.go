package admin_test

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/diag/coverage"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/membership"
	"port67/storage/membership/redundancy"
	"port67/storage/zone"
)

// obliging carries out a take-over, and knows a relay agent that can be forgotten.
type obliging struct{ *admintest.Cluster }

func (obliging) TakeOver(context.Context, redundancy.TakeOverRequest) (redundancy.TakeOverResult, error) {
	return redundancy.TakeOverResult{Survivors: []string{"n1"}, Absent: []string{"n2"}}, nil
}

func (obliging) Forget(*membership.Status, netip.Addr) {}

func (obliging) Reports(*membership.Status, time.Duration) map[storage.NodeID]*coverage.Report {
	return map[storage.NodeID]*coverage.Report{admintest.Self: {
		Sources: []coverage.Source{{Link: "10.68.0.0/24", Relay: netip.MustParseAddr("10.68.0.1")}},
	}}
}

// apiRig calls the methods of the API by name.
type apiRig struct {
	*admintest.Cluster
	t       *testing.T
	conn    *grpc.ClientConn
	methods map[string]protoreflect.MethodDescriptor
}

func newAPIRig(t *testing.T, level uint32) *apiRig {
	r := &apiRig{
		Cluster: admintest.SampleAt(t, level), t: t, methods: map[string]protoreflect.MethodDescriptor{},
	}
	r.conn = admintest.ConnectWith(t, admin.Options{Cluster: obliging{r.Cluster}, Sources: obliging{}})
	protoregistry.GlobalFiles.RangeFilesByPackage("port67.admin.v1", func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			for k, all := 0, f.Services().Get(i).Methods(); k < all.Len(); k++ {
				r.methods[string(all.Get(k).Name())] = all.Get(k)
			}
		}
		return true
	})
	return r
}

// call calls a method with a request in the text format, reads all responses, and returns the new audit records.
func (r *apiRig) call(ctx context.Context, name, request string) ([]access.Record, error) {
	r.t.Helper()
	m, before := r.methods[name], len(r.records())
	req := dynamicpb.NewMessage(m.Input())
	if err := prototext.Unmarshal([]byte(request), req); err != nil {
		r.t.Fatalf("%s: %v", name, err)
	}
	stream, err := r.conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, "/"+string(m.Parent().FullName())+"/"+name)
	if err == nil {
		err = errors.Join(stream.SendMsg(req), stream.CloseSend())
	}
	for err == nil {
		err = stream.RecvMsg(dynamicpb.NewMessage(m.Output()))
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return r.records()[before:], err
}

func (r *apiRig) records() (all []access.Record) {
	r.Read(func(v storage.View) { trail := v.Trail(); all = trail.Records() })
	return all
}

const auditedConfig = `source: "reservation-sources: [{name: netbox, url: 'https://netbox.example.org/'}]\n"
	"event-receivers: [{name: ipam, url: 'https://ipam.example.org/'}]\n"
	"subnets: [{prefix: 10.67.0.0/16, pools: [10.67.1.0/25]}, {prefix: 10.68.0.0/24, pools: [10.68.0.10-10.68.0.19]}]\n" overwrite: true`

// changingCalls returns a valid request for each method that changes something, in an order that works.
func changingCalls(recipient string) [][2]string {
	const device = `address: "10.67.0.101" hardware: "02:67:00:00:00:02"`
	return [][2]string{
		{"FinalizeUpgrade", ""}, {"ApplyConfig", auditedConfig},
		{"CreateAccount", `account {name: "ada" role: ROLE_VIEWER}`},
		{"UpdateAccount", `account {name: "ada" role: ROLE_EDITOR} update_mask {paths: "role"}`},
		{"SetPassword", `name: "ada" password: "` + admintest.Password + `"`}, {"CreateLoginLink", `account: "ada"`},
		{"CreateAPIToken", `account: "ada" name: "job" role: ROLE_VIEWER valid_for {seconds: 600}`},
		{"RevokeAPIToken", `id: "TOKEN"`}, {"DeleteAccount", `name: "ada"`},
		{"CreateReservation", "reservation {" + device + "}"},
		{"UpdateReservation", `key: "10.67.0.101" reservation {hostname: "scanner"} update_mask {paths: "hostname"}`},
		{"DeleteReservation", `key: "10.67.0.101"`}, {"ChangeReservations", "changes {reservation {" + device + "}}"},
		{"ImportReservations", `table: "address,hardware\n10.67.0.102,02:67:00:00:00:03\n"`},
		{"PutSourceKey", `name: "netbox" authorization: "Token 1"`}, {"PauseSource", `name: "netbox"`},
		{"ReserveDevices", `devices: "camera"`},
		{"RenewLeases", "all: true"}, {"ImportLeases", ""}, {"ReleaseLease", `address: "10.67.1.5"`},
		{"DeleteLease", `address: "10.67.1.5" force: true`}, {"QuarantineLease", `address: "10.67.1.50"`},
		{"ClearDeclined", ""}, {"ClearDeclined", "force: true"},
		{"PutZoneKey", `key {name: "k" algorithm: "hmac-sha256"} secret: "0123456789abcdef0123456789abcdef"`},
		{"DeleteZoneKey", `name: "k"`},
		{"PutReceiverKey", `name: "ipam" authorization: "Bearer 1"`}, {"ResumeReceiver", `name: "ipam"`},
		{"DeleteReceiverKey", `name: "ipam"`}, {"RetryNames", ""}, {"RollbackConfig", "revision: 1 overwrite: true"},
		{"CreateBackup", `recipients: "` + recipient + `"`}, {"CreateToken", ""}, {"AdvanceTime", "by {seconds: 60}"},
		{"DrainNode", `node: "n2"`}, {"UndrainNode", `node: "n2"`}, {"RestartNode", `node: "n2"`},
		{"RenewCertificate", `node: "n2"`}, {"AddAuthority", ""}, {"RetireAuthority", ""},
		{"TransferLeadership", `node: "n2"`}, {"ForgetRelay", `address: "10.68.0.1"`}, {"TakeOver", ""},
		{"RemoveNode", `node: "n3"`}, {"MuteAlarm", `alarm: "no_margin" duration {seconds: 600} reason: "a pair"`},
		{"UnmuteAlarm", `alarm: "no_margin"`}, {"EndRecovery", ""}, {"ForgetOldNodes", ""},
		{"ConfirmRestore", "credentials: true labels: true"}, {"ForgetSync", ""},
	}
}

// Every method of the API either leaves an audit record, or is known to change nothing. A dry run leaves none.
func TestAudit_AllCalls(t *testing.T) {
	r := newAPIRig(t, storage.Level-1) // The first call finalizes the upgrade to the newest level.
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range r.Status().Members {
		r.Upgrade(m.Node.Name)
	}
	called := map[string]bool{"SyncSource": true} // It needs an inventory, and has its own test.
	called["ReportSync"] = true                   // It leaves no record, and precedes ForgetSync.
	for _, c := range changingCalls(key.Recipient().String()) {
		name, request := c[0], c[1]
		switch called[name] = true; name {
		case "RevokeAPIToken":
			tokens, _ := adminv1.NewAccessServiceClient(r.conn).ListAPITokens(admintest.Deadline(t), &adminv1.ListAPITokensRequest{})
			request = strings.Replace(request, "TOKEN", tokens.GetApiTokens()[0].GetId(), 1)
		case "RetryNames":
			r.Apply(storage.LeadZones{Node: admintest.Self}, storage.NoteRecords{Term: 1, Records: []zone.Record{
				{Addr: netip.MustParseAddr("10.67.0.100"), Name: "printer.example.org", Written: 1, Refused: zone.Static},
			}})
		case "ForgetSync":
			if got, err := r.call(admintest.Deadline(t), "ReportSync", `host: "head"`); err != nil || len(got) > 0 {
				t.Errorf("ReportSync: got %v, %v, want no record", got, err)
			}
		case "EndRecovery":
			r.Restore()
		case "MuteAlarm":
			<-time.After(time.Second) // The alarms are that old at most.
		}
		if r.methods[name].Input().Fields().ByName("validate_only") != nil {
			if got, err := r.call(admintest.Deadline(t), name, request+" validate_only: true"); err != nil || len(got) > 0 {
				t.Errorf("%s as a dry run: got %v, %v, want no record", name, got, err)
			}
		}
		got, err := r.call(admintest.Deadline(t), name, request)
		if len(got) > 0 {
			wantValues(t, name, &got[len(got)-1])
		}
		if err != nil || len(got) == 0 || !strings.HasSuffix(got[len(got)-1].Method, "/"+name) || got[0].Subject == "" || got[0].Author == "" {
			t.Errorf("%s: got %+v, %v, want a record with an author and a subject", name, got, err)
		}
	}
	reading := []string{"Get", "List", "Watch", "Find", "Diff", "Draft", "Compare", "Explain", "Export", "Examine", "Capture", "Check", "Test", "Suggest", "WhoAmI", "Log"}
	for name := range r.methods {
		if called[name] {
			continue
		}
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond) // Some streams have no end.
		got, _ := r.call(ctx, name, "")
		if cancel(); len(got) > 0 || !slices.ContainsFunc(reading, func(verb string) bool { return strings.HasPrefix(name, verb) }) {
			t.Errorf("%s: got %v; if the method changes something, add it to changingCalls", name, got)
		}
	}
}

// A change without a quorum gets its record, once, when the quorum is back.
func TestAudit_WaitsForAQuorum(t *testing.T) {
	r := newAPIRig(t, storage.Level)
	r.Lose(storage.ErrNoLeader)
	if got, err := r.call(admintest.Deadline(t), "ForgetRelay", `address: "10.68.0.1"`); err != nil || len(got) > 0 {
		t.Fatalf("got %v, %v", got, err)
	}
	r.Lose(nil)
	for ctx := admintest.Deadline(t); len(r.records()) == 0 && ctx.Err() == nil; {
		<-time.After(50 * time.Millisecond)
	}
	<-time.After(time.Second) // A second record would come now.
	if got := r.records(); len(got) != 1 || got[0].Subject != "relay agent 10.68.0.1" {
		t.Errorf("got %+v, want one record of the relay agent", got)
	}
}

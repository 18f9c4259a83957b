package admin_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/access"
)

// wantValues checks the record of a call from changingCalls. A method without values must be named here.
func wantValues(t *testing.T, method string, r *access.Record) {
	t.Helper()
	subjectSaysAll := slices.Contains([]string{
		"CreateLoginLink", "RenewLeases", "ResumeReceiver", "RetryNames", "CreateBackup", "CreateToken", "AdvanceTime",
		"RestartNode", "RenewCertificate", "AddAuthority", "RetireAuthority", "TransferLeadership", "ForgetRelay",
		"TakeOver", "RemoveNode", "MuteAlarm", "UnmuteAlarm", "EndRecovery", "ForgetOldNodes", "ConfirmRestore",
		"FinalizeUpgrade", // It is proposed below the level of the values.
		"ImportLeases",    // Its request is empty.
	}, method)
	if len(r.Diff.Decode().Objects) == 0 && !subjectSaysAll {
		t.Errorf("%s: the record has no old and new values", method)
	}
	for _, secret := range []string{admintest.Password, "argon2", "Token 1", "Bearer 1", "0123456789abcdef", "p67_"} {
		if strings.Contains(r.Diff.Text, secret) {
			t.Errorf("%s: the record has the secret %q: %s", method, secret, r.Diff.Text)
		}
	}
}

// values calls a method, and returns the values of its last record in words.
func (r *apiRig) values(name, request string) string {
	r.t.Helper()
	got, err := r.call(admintest.Deadline(r.t), name, request)
	if err != nil {
		r.t.Fatal(err)
	}
	var words []string
	for _, o := range got[len(got)-1].Diff.Decode().Objects {
		words = append(words, o.Describe())
	}
	return strings.Join(words, "; ")
}

func TestAudit_OldAndNewValues(t *testing.T) {
	r := newAPIRig(t, storage.Level)
	const source = `overwrite: true source: "lease: %dh\nsubnets: [{prefix: 10.67.0.0/16, pools: [10.67.1.0/25]}, {prefix: '2001:db8::/64'}]"`
	r.values("ApplyConfig", fmt.Sprintf(source, 1))
	for _, c := range [][3]string{
		{"ApplyConfig", fmt.Sprintf(source, 2) + ` comment: "ticket 7"`, "ticket 7; configuration: lease.default changed from 1h to 2h"},
		{"CreateReservation", `reservation {address: "2001:db8::7" client_id: "duid:00030001026700000007"}`, "reservation 2001:db8::7 added: address 2001:db8::7"},
		{
			"UpdateReservation", `key: "2001:db8::7" reservation {options6 {name: "dns-servers" value: "2001:db8::53"}} update_mask {paths: "options"}`,
			"reservation 2001:db8::7: option6 dns-servers changed from none to 2001:db8::53",
		},
		{"DeleteReservation", `key: "2001:db8::7"`, "option6 dns-servers 2001:db8::53"},
		{"CreateReservation", `reservation {subnet: "10.67.0.0/16" hardware: "02:67:00:00:00:71"} choose_address: true`, "added: address 10.67.1."},
		{
			"CreateReservation", `reservation {address: "10.67.0.8" hardware: "02:67:00:00:00:08" labels {key: "bmc_password" value: "hunter2"}
				labels {key: "bmc" value: "ipmi://root:hunter2@bmc1"}}`,
			"labels bmc=ipmi://root@bmc1 (secret), bmc_password=(secret)",
		},
		{
			"UpdateReservation", `key: "10.67.0.8" reservation {labels {key: "bmc_password" value: "hunter22"}} update_mask {paths: "labels"}`,
			"to bmc_password=(new secret)",
		},
		{"ImportLeases", `leases {address: "10.67.1.77" client: "id:01026700000077" hostname: "till" remaining {seconds: 600}}`, "hostname till"},
	} {
		if got := r.values(c[0], c[1]); !strings.Contains(got, c[2]) {
			t.Errorf("%s: got %q, want %q", c[0], got, c[2])
		}
	}
	if trail := fmt.Sprint(r.records()); strings.Contains(trail, "hunter2") {
		t.Errorf("a password is in the trail: %s", trail)
	}
	for hours := 3; hours < 40; hours++ {
		r.values("ApplyConfig", fmt.Sprintf(source, hours))
	}
	list, err := adminv1.NewAccessServiceClient(r.conn).ListAudit(admintest.Deadline(t), &adminv1.ListAuditRequest{Search: "ticket 7"})
	if got := list.GetRecords(); len(got) != 1 || !strings.Contains(got[0].GetChanges()[0], "from 1h to 2h") {
		t.Errorf("after the revision is gone: got %v, %v", got, err)
	}
	var snapshot bytes.Buffer
	if _, err := r.Freeze(func(storage.View) {}).WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	restored, err := storage.Restore(&snapshot)
	if err != nil {
		t.Fatal(err)
	}
	if trail := storage.ViewOf(restored).Trail(); !slices.Equal(trail.Records(), r.records()) {
		t.Error("a snapshot changes the audit records")
	}
}

// A client with gRPC's default limit for the size of an answer can read the whole trail.
func TestAudit_PagesFitTheDefaultLimitOfGRPC(t *testing.T) {
	const changes = 600
	r := newAPIRig(t, storage.Level)
	var d access.Diff
	for !d.Full() {
		d.Add(access.DiffObject{Name: "lease 10.67.1.77 of " + strings.Repeat("0", 80), Kind: access.Added})
	}
	for range changes {
		r.Apply(storage.Audited{
			Command: storage.Conclude{},
			Origin:  access.Origin{Author: "ada", Method: "LeaseService/ImportLeases", Subject: "500 leases"},
			Diff:    access.Stored{Text: d.Encode()},
		})
	}
	listed := 0
	req := &adminv1.ListAuditRequest{Author: "ada", PageSize: 5000}
	for listed == 0 || req.GetPageToken() != "" {
		page, err := adminv1.NewAccessServiceClient(r.conn).ListAudit(admintest.Deadline(t), req)
		if err != nil || len(page.GetRecords()) == 0 {
			t.Fatalf("after %d records: got an empty page, with the error %v", listed, err)
		}
		listed += len(page.GetRecords())
		req.PageToken = page.GetNextPageToken()
	}
	if listed != changes {
		t.Errorf("got %d records, want %d", listed, changes)
	}
}

// Until an upgrade is finalized, nodes of release 1.0.0 must be able to read the log and the snapshots.
func TestAudit_NoValuesBelowTheirLevel(t *testing.T) {
	r := newAPIRig(t, 9)
	r.values("CreateAccount", `account {name: "ada" role: ROLE_VIEWER}`)
	r.values("DrainNode", `node: "n2"`)
	if slices.ContainsFunc(r.records(), func(one access.Record) bool { return one.Diff.Chained() }) {
		t.Errorf("got %+v, want no values", r.records())
	}
}

func TestAudit_ValuesOfAccountsAreForAdministrators(t *testing.T) {
	a := newAccountSite(t)
	ada := a.token("token", administrator)
	admintest.AddProgramAccount(t, a.root, "bob", adminv1.Role_ROLE_OPERATOR)
	a.update(&adminv1.Account{Name: "bob", Role: administrator, Subnets: []string{"10.99.0.0/16"}})
	for _, account := range []*adminv1.Account{
		{Name: "ada", Role: administrator},
		{Name: "ada", Role: administrator, Subnets: []string{"10.67.0.0/16"}},
		{Name: "ada", Role: adminv1.Role_ROLE_EDITOR},
	} {
		a.update(account)
		want := account.GetRole() == administrator && len(account.GetSubnets()) == 0
		client := adminv1.NewAccessServiceClient(ada.conn)
		all, err := client.ListAudit(ada.ctx(), &adminv1.ListAuditRequest{})
		a.must(err)
		found, err := client.ListAudit(ada.ctx(), &adminv1.ListAuditRequest{Search: "10.99.0.0/16"})
		a.must(err)
		if strings.Contains(all.String(), "10.99.") != want || len(found.GetRecords()) > 0 != want {
			t.Errorf("%v: got %v and %v, want values: %t", account, all, found, want)
		}
	}
}

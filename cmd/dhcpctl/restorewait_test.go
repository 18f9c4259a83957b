//go:build linux

package main

import (
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"

	"port67/server/admin/admintest"
	"port67/storage"
)

// Both commands announce the wait that the restore then has, and still exit with 0.
func TestRestoreWait_IsKnownInAdvance(t *testing.T) {
	c, ctl := deviceCluster(t)
	conf, err := admintest.Parse(admintest.Source)
	if err != nil {
		t.Fatal(err)
	}
	c.Configure(conf, admintest.Source)
	phone := admintest.Bind(admintest.Client(9, "phone"), "10.68.0.0/24", "10.68.0.19").(storage.Bind)
	phone.AskedLease = 90 * 24 * 3600
	c.Apply(phone)

	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	key, file := filepath.Join(t.TempDir(), "key"), filepath.Join(t.TempDir(), "one.backup")
	if err := os.WriteFile(key, []byte(identity.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	ctl(0, "backup", "create", file, "--recipient", identity.Recipient().String())

	const wait = `a restore would close the pools to new clients for 2h5m or longer. The pool 10.68.0.10-10.68.0.19 ` +
		`would stay closed longest, for 48h32m, because the lease time of 10.68.0.19 is 24h`
	wantMatch(t, "doctor", ctl(0, "doctor"), `(?m)^ok +restore +`+wait)
	wantMatch(t, "verify", ctl(0, "backup", "verify", file, "--identity", key), `(?m)^recovery +`+wait)
	wantMatch(t, "verify in JSON", ctl(0, "backup", "verify", file, "--identity", key, "-o", "json"),
		`"restore_wait": "`+wait)
	c.Restore()
	wantMatch(t, "status", ctl(0, "cluster", "status"), `10.67.1.99 for 2h5m; 10.68.0.10-10.68.0.19 for 48h32m`)
}

//go:build lab

package lab

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"port67/ops/load"
)

// TestAuthority_ReplacedUnderLoad follows docs/security.md. No client notices the replacement, and only the
// credentials of the old authority stop working.
func TestAuthority_ReplacedUnderLoad(t *testing.T) {
	r := newRig(t, Options{}, load.Options{NoUnicast: true, Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	crowd := r.load.Add(load.Group{Clients: 40_000, Rate: 20, Plan: load.Plan{RenewAfter: 5 * time.Second}})
	r.bound(crowd, 20)
	types := func(command string) string {
		t.Helper()
		out, err := r.Ctl(t.Context(), 2, strings.Fields(command)...)
		r.must(err)
		return out
	}
	dir := t.TempDir()
	as := func(ca, user string) string {
		return "--server " + r.Node(3).Addr + ":6702 --ca " + filepath.Join(dir, ca) + " --cert " + user +
			".crt --key " + user + ".key node list"
	}
	admin, ada := filepath.Join(r.Node(1).Data(), "admin"), filepath.Join(dir, "ada")
	r.must(os.WriteFile(filepath.Join(dir, "old"), []byte(types("cluster authority show")), 0o600))

	key, err := age.GenerateX25519Identity()
	r.must(err)
	backup := "backup create --directory " + dir + " --recipient " + key.Recipient().String()
	types(backup)

	r.refused("dhcpctl cluster authority add", "cluster", "authority", "retire", "--yes")
	types("user add ada --role administrator --no-password")
	types("user certificate ada --for earlier --out " + ada + "-earlier")
	types("cluster authority add")
	r.refused("once more", "cluster", "authority", "add")
	types(backup + " --incremental")
	r.says(2, "doctor", "dhcpctl cluster authority retire")
	r.must(os.WriteFile(filepath.Join(dir, "both"), []byte(types("cluster authority show")), 0o600))
	types("user certificate ada --for later --out " + ada)
	types("node renew-certificate n3")
	types(as("old", admin))
	types(as("both", ada))

	types("cluster authority retire --yes")
	if list := types("user token list"); strings.Contains(list, "earlier") || !strings.Contains(list, "later") {
		t.Errorf("got\n%s\nwant only the certificate of the new authority", list)
	}
	types(as("both", ada))
	for _, stale := range []string{as("both", admin), as("old", ada)} {
		if _, err := r.Ctl(t.Context(), 2, strings.Fields(stale)...); err == nil {
			t.Errorf("dhcpctl %s works after the old authority is retired", stale)
		}
	}
	r.refused("create a full backup", strings.Fields(backup+" --incremental")...)
	r.pass(time.Second) // The names of full backups differ by their second.
	types(backup)
	r.steady(2)
	r.bound(crowd, crowd.Bound()+20)
	types(backup + " --incremental")
	r.allAnswered("the replacement", crowd.Report())
	r.allThere(r.leader(), r.load.Checker().Held(r.load.Now()))
}

//go:build linux

package main

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"port67/cmd/dhcpctl/invocation"
	"port67/server/admin/admintest"
	"port67/storage/backup"
)

// If the node does not know where the newest backup ends, it cannot create an incremental backup. A full
// backup is created instead, however recent the newest backup is.
func TestBackupCreate_StartsOver(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "admin.sock")
	stop, err := serve(socket, admintest.Sample(t))
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	signer, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	key, err := x509.MarshalPKCS8PrivateKey(signer)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		old        time.Duration
		code       int
		name, says string
	}{
		{2 * time.Hour, invocation.ExitDone, "a whole one", "configuration revision"},
		{time.Minute, invocation.ExitDone, "an extra one", "_extra.backup"},
	} {
		dir := t.TempDir()
		m := backup.Manifest{
			Cluster: admintest.ClusterID, Node: "n1", Created: time.Now().Add(-c.old).UTC(), Index: 3, Digest: "another",
		}
		var b, said bytes.Buffer
		nothing := backup.Changes(func(func(uint64, []byte) error) error { return nil })
		if err := backup.Write(&b, &m, nothing, key, []age.Recipient{identity.Recipient()}); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, m.Name()), b.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
		code := run([]string{
			"--socket", socket, "backup", "create", "--directory", dir, "--changes", "--recipient",
			identity.Recipient().String(),
		}, invocation.Terminal{In: &b, Out: &said, Err: &said, Getenv: func(string) string { return "" }})
		if code != c.code || !strings.Contains(said.String(), c.says) || strings.Contains(said.String(), "rpc error") {
			t.Errorf("%v after another, want %s; exit code %d:\n%s", c.old, c.name, code, said.String())
		}
	}
}

// A private key in place of a recipient leaves neither the machine nor the process.
func TestBackup_PrivateKeyAsRecipient(t *testing.T) {
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, command := range [][]string{
		{"backup", "create", filepath.Join(dir, "a.backup")},
		{"backup", "schedule", "--dry-run"},
	} {
		var said bytes.Buffer
		flags := []string{"--socket", filepath.Join(dir, "none.sock"), "--recipient", identity.String()}
		code := run(slices.Concat(command, flags),
			invocation.Terminal{In: &said, Out: &said, Err: &said, Getenv: func(string) string { return "" }})
		if code != invocation.ExitUsage || strings.Contains(said.String(), identity.String()) {
			t.Errorf("%v: exit code %d and %q, want a usage error without the key", command, code, said.String())
		}
	}
}

func TestBackupSchedule_NamesRemovedUnits(t *testing.T) {
	dir := t.TempDir()
	passphrase := filepath.Join(dir, "passphrase")
	obsolete := filepath.Join(dir, changesTimer)
	for _, path := range []string{passphrase, obsolete} {
		if err := os.WriteFile(path, []byte("correct horse battery\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var said bytes.Buffer
	code := run([]string{"backup", "schedule", "--dry-run", "--units", dir, "--passphrase-file", passphrase},
		invocation.Terminal{In: &said, Out: &said, Err: &said, Getenv: func(string) string { return "" }})
	if code != invocation.ExitDone || !strings.Contains(said.String(), obsolete+" would be removed") ||
		strings.Contains(said.String(), changesService) {
		t.Errorf("exit code %d, want only %s to be named as removed:\n%s", code, changesTimer, said.String())
	}
}

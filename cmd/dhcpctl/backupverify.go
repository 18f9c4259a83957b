package main

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"port67/cluster/logcodec"
	"port67/storage"
	"port67/storage/backup"
)

// backupVerify returns the command that verifies a backup without a node.
func (t *tool) backupVerify() *cobra.Command {
	var keys backup.Keys
	c := &cobra.Command{
		Use:   "verify FILE",
		Short: "Verify a backup",
		Long: `Verify that a backup is complete and was not changed after the cluster signed it. No
node is needed. With --ca, also check that your own cluster signed the backup.

With --identity or --passphrase-file, also decrypt the backup and restore it in memory,
together with the incremental backups in the same directory. Do this regularly to be
sure that you can restore. The command then also says how long a restore would close the
pools to new clients, and why.`,
		Example: `  dhcpctl backup verify port67.backup --ca /var/lib/port67/ca.crt
  dhcpctl backup verify port67.backup --identity key.txt`,
		Args: exactly("FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			if keys.Identity != "" && keys.Passphrase != "" {
				return usagef(c, "--identity and --passphrase-file cannot be used together")
			}
			a, trial, err := t.checkBackup(args[0], keys)
			if err == nil {
				err = t.signedBy(&a.Manifest)
			}
			if err != nil {
				return err
			}
			return t.showBackup(args[0], a, &trial)
		},
	}
	keyFlags(c, &keys)
	return c
}

// trialRestore describes the state of a backup that was restored in memory. It is zero if the backup was not
// decrypted.
type trialRestore struct {
	reaches time.Time // the time of the state
	wait    string    // how long a restore would close the pools
}

// checkBackup checks the signature of a backup. If keys are given, it also restores the backup in memory.
func (t *tool) checkBackup(name string, keys backup.Keys) (a *backup.Archive, trial trialRestore, err error) {
	line := t.line()
	defer line.End()
	watch := func(done, all int64) { line.Bar(done, all, "checked") }
	if keys != (backup.Keys{}) {
		r, err := backup.Restore(name, backup.RestoreOptions{Keys: keys, Decode: logcodec.Decode, Watch: watch})
		if err != nil {
			return nil, trial, err
		}
		wait := storage.RestoreWait(func(read func(storage.View)) { read(storage.ViewOf(r.State)) })
		return r.Archive, trialRestore{reaches: r.Reaches, wait: wait}, nil
	}
	a, f, err := backup.Open(name, watch)
	if err != nil {
		return nil, trial, err
	}
	return a, trial, f.Close()
}

// keyFlags adds the flags for the keys that decrypt a backup.
func keyFlags(c *cobra.Command, keys *backup.Keys) {
	c.Flags().StringVar(&keys.Identity, "identity", "",
		"file with an age identity (private key) to decrypt the backup")
	c.Flags().StringVar(&keys.Passphrase, "passphrase-file", "", "file with the passphrase in its first line")
}

// signedBy returns an error if --ca is given and the backup was signed by a different CA.
func (t *tool) signedBy(m *backup.Manifest) error {
	if t.link.ca == "" {
		return nil
	}
	authority, err := readPEM(t.link.ca)
	if err != nil {
		return fmt.Errorf("CA certificate: %w", err)
	}
	block, rest := pem.Decode(authority)
	for block != nil && !bytes.Equal(block.Bytes, m.Authority) { // During a replacement, the file has two.
		block, rest = pem.Decode(rest)
	}
	if block == nil {
		return fmt.Errorf("signed by another cluster: its CA certificate is not %s, but has the fingerprint %s",
			t.link.ca, m.Fingerprint())
	}
	return nil
}

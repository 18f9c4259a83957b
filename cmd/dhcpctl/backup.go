package main

import (
	"bytes"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/cluster/logcodec"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/backup"
)

// backupNoun is everything about backups.
func (t *tool) backupNoun() *cobra.Command {
	return noun("backup", "Create, verify and restore backups",
		`Create, verify and restore backups. A backup is one file with the whole state of the
cluster at one moment: leases, configuration and its history, accounts, and keys. It is
always encrypted with age, and signed by the cluster's certificate authority.`,
		t.backupCreate(), t.backupVerify(), t.backupRestore(), t.backupSchedule())
}

// seal is for whom a backup is encrypted.
type seal struct {
	recipients []string
	passphrase string // the file that it is in
}

// flags adds the flags that say so.
func (s *seal) flags(c *cobra.Command) {
	c.Flags().StringSliceVar(&s.recipients, "recipient", nil,
		"encrypt for this public key of age (age1…); may be repeated")
	c.Flags().StringVar(&s.passphrase, "passphrase-file", "",
		"encrypt for the passphrase in the first line of this file")
}

// request returns what a node is to be asked for. The passphrase stays here.
func (s *seal) request(c *cobra.Command) (*adminv1.CreateBackupRequest, error) {
	req := &adminv1.CreateBackupRequest{Recipients: slices.Clone(s.recipients)}
	if s.passphrase == "" {
		if len(s.recipients) == 0 {
			return nil, usagef(c, "%s: --recipient or --passphrase-file is needed: a backup contains the keys of the "+
				"cluster, so it is always encrypted", c.CommandPath())
		}
		return req, nil
	}
	passphrase, err := backup.ReadPassphrase(s.passphrase)
	if err != nil {
		return nil, err
	}
	recipient, sealed, err := backup.Seal(passphrase)
	req.Recipients, req.Sealed = append(req.Recipients, recipient), sealed
	return req, err
}

// backupCreate fetches a backup.
func (t *tool) backupCreate() *cobra.Command {
	var s seal
	var dir string
	var keep int
	var incremental bool
	c := &cobra.Command{
		Use:   "create [FILE]",
		Short: "Create a backup while the cluster is running",
		Long: `Create a backup while the cluster is running. FILE must not exist yet; it appears only
when it is complete and its signature has been verified.

With --directory, the name is made of cluster, time and node. Add --keep to delete the
oldest backups of this cluster there after the new one is complete.

With --incremental, the file contains only what has changed since the newest backup in
the directory. This is quick and small enough to do every minute, and a restore applies
all these files. If there is no backup yet, or the node does not know where the newest
one ends, a full backup is created instead; in the latter case at most once an hour.

Store the identity or the passphrase in another place than the backups: you cannot
restore without it, and anybody who has both can control the cluster. age-keygen creates
an identity and shows its recipient, the public key.`,
		Example: `  dhcpctl backup create port67.backup --recipient age1…
  dhcpctl backup create --directory /var/backups/port67 --keep 14 --recipient age1…
  dhcpctl backup create --directory /var/backups/port67 --incremental --recipient age1…`,
		Args: between(0, "FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			switch {
			case (len(args) == 1) == (dir != ""):
				return usagef(c, "%s: either FILE or --directory is needed", c.CommandPath())
			case keep < 0, keep > 0 && dir == "":
				return usagef(c, "--keep %d: must be at least 1, and needs --directory", keep)
			case incremental && (dir == "" || keep > 0 || s.passphrase != ""):
				return usagef(c, "--incremental: needs --directory and --recipient, and takes neither --keep nor "+
					"--passphrase-file")
			}
			req, err := s.request(c)
			if err != nil {
				return err
			}
			req.Stale = t.stale
			name := strings.Join(args, "")
			if err := vacant(name); err != nil {
				return err
			}
			var a *backup.Archive
			if incremental {
				name, a, err = t.fetchChanges(c, req, dir)
			} else {
				name, a, err = t.fetchBackup(c, req, name, dir)
			}
			if err != nil {
				return err
			}
			if keep > 0 {
				if err := backup.Prune(name, a.Cluster, keep); err != nil {
					return err
				}
			}
			return t.showBackup(name, a, nil)
		},
	}
	s.flags(c)
	c.Flags().StringVar(&dir, "directory", "",
		"create the backup in this directory, and choose its name")
	c.Flags().IntVar(&keep, "keep", 0, "keep only the newest backups of the cluster there (default all)")
	c.Flags().BoolVar(&incremental, "incremental", false,
		"only what has changed since the newest backup in the directory")
	return t.reads(renamed(c, map[string]string{"changes": "incremental"}))
}

// vacant refuses the name of a file that is there.
func vacant(name string) error {
	if _, err := os.Lstat(name); err == nil {
		return fmt.Errorf("%s: the file exists already: remove it, or choose another name", name)
	}
	return nil
}

// wholeWait is how long after a whole backup the next one is made because changes cannot go on from it: were
// there one every minute, those of the days before would be the ones that are too many.
const wholeWait = time.Hour

// fetchChanges writes what changed since the newest backup in a folder. Where there is none, or the node does
// not remember where it ends, it writes a whole one, from which the next changes go on.
func (t *tool) fetchChanges(c *cobra.Command, req *adminv1.CreateBackupRequest, dir string,
) (string, *backup.Archive, error) {
	cluster, err := call(t, c, waitDefault, adminv1.NewClusterServiceClient,
		adminv1.ClusterServiceClient.GetStatus, &adminv1.GetStatusRequest{})
	if err != nil {
		return "", nil, err
	}
	newest, err := backup.Ends(dir, cluster.GetClusterId())
	if err != nil {
		return "", nil, err
	}
	for i := range newest {
		req.After = append(req.After, &adminv1.BackupEnd{Index: newest[i].Index, Digest: newest[i].Digest})
	}
	name, a, err := t.fetchBackup(c, req, "", dir)
	if status.Code(err) != codes.FailedPrecondition || len(newest) == 0 ||
		time.Since(newest[len(newest)-1].Created) < wholeWait {
		return name, a, err
	}
	req.After = nil
	return t.fetchBackup(c, req, "", dir)
}

// fetchBackup writes a backup to a file called name or, if that is empty, to one of its own name in dir. It
// returns the name.
func (t *tool) fetchBackup(c *cobra.Command, req *adminv1.CreateBackupRequest, name, dir string,
) (_ string, a *backup.Archive, err error) {
	if dir == "" {
		dir = filepath.Dir(name)
	}
	f, err := os.CreateTemp(dir, ".port67-*.part") // Nobody else can read it.
	if err != nil {
		return "", nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(f.Name()))
		}
	}()
	if err = errors.Join(t.receiveBackup(c, req, f), f.Sync(), f.Close()); err != nil {
		return "", nil, err
	}
	line := t.line()
	defer line.End()
	a, whole, err := backup.Open(f.Name(), func(done, all int64) { line.Bar(done, all, "checked") })
	if err != nil {
		return "", nil, err
	}
	if err = whole.Close(); err != nil {
		return "", nil, err
	}
	if name == "" {
		name = filepath.Join(dir, a.Name())
	}
	if len(req.GetAfter()) > 0 && a.After == 0 {
		return "", nil, errors.New("the node has an older release than this dhcpctl, and only creates full backups")
	}
	if err = vacant(name); err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		return "", nil, err
	}
	folder, err := os.Open(dir)
	if err != nil {
		return name, a, nil // It is there; that it may not outlive a power cut is no reason to remove it.
	}
	return name, a, errors.Join(folder.Sync(), folder.Close())
}

// receiveBackup writes what a node sends, and tells somebody who waits how much that is.
func (t *tool) receiveBackup(c *cobra.Command, req *adminv1.CreateBackupRequest, to io.Writer) error {
	ctx, stop := untilStopped(c)
	defer stop()
	conn, err := t.dial(c)
	if err != nil {
		return err
	}
	stream, err := adminv1.NewBackupServiceClient(conn).CreateBackup(ctx, req)
	if err != nil {
		return err
	}
	line := t.line()
	defer line.End()
	for received := 0; ; {
		line.Text(fmt.Sprintf("%d MB received", received>>20))
		resp, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		n, err := to.Write(resp.GetChunk())
		if err != nil {
			return err
		}
		received += n
	}
}

// backupVerify checks a backup without a node.
func (t *tool) backupVerify() *cobra.Command {
	var keys backup.Keys
	c := &cobra.Command{
		Use:   "verify FILE",
		Short: "Verify a backup",
		Long: `Verify a backup without a node: that it is complete, and was not changed after the
cluster signed it. With --ca, also check that it was signed by your cluster.

With --identity or --passphrase-file, also decrypt it, and restore it in memory together
with the incremental backups beside it. Do this regularly to be sure that you can
restore.`,
		Example: `  dhcpctl backup verify port67.backup --ca /var/lib/port67/ca.crt
  dhcpctl backup verify port67.backup --identity key.txt`,
		Args: exactly("FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			if keys.Identity != "" && keys.Passphrase != "" {
				return usagef(c, "--identity and --passphrase-file cannot be used together")
			}
			a, reaches, err := t.checkBackup(args[0], keys)
			if err == nil {
				err = t.signedBy(&a.Manifest)
			}
			if err != nil {
				return err
			}
			return t.showBackup(args[0], a, &reaches)
		},
	}
	keyFlags(c, &keys)
	return c
}

// checkBackup checks the signature of a backup. If there are keys, it restores it in memory, too, and says up
// to which moment that reaches.
func (t *tool) checkBackup(name string, keys backup.Keys) (a *backup.Archive, reaches time.Time, err error) {
	line := t.line()
	defer line.End()
	watch := func(done, all int64) { line.Bar(done, all, "checked") }
	if keys != (backup.Keys{}) {
		r, err := backup.Restore(name, backup.Wish{Keys: keys, Decode: logcodec.Decode, Watch: watch})
		if err != nil {
			return nil, reaches, err
		}
		return r.Archive, r.Reaches, nil
	}
	a, f, err := backup.Open(name, watch)
	if err != nil {
		return nil, reaches, err
	}
	return a, reaches, f.Close()
}

// keyFlags adds the flags that name what opens a backup.
func keyFlags(c *cobra.Command, keys *backup.Keys) {
	c.Flags().StringVar(&keys.Identity, "identity", "",
		"file with an identity of age (private key) to decrypt the backup")
	c.Flags().StringVar(&keys.Passphrase, "passphrase-file", "", "file with the passphrase in its first line")
}

// signedBy refuses a backup that is not of the cluster whose authority the user names.
func (t *tool) signedBy(m *backup.Manifest) error {
	if t.link.ca == "" {
		return nil
	}
	authority, err := readPEM(t.link.ca)
	if err != nil {
		return fmt.Errorf("CA certificate: %w", err)
	}
	if block, _ := pem.Decode(authority); block == nil || !bytes.Equal(block.Bytes, m.Authority) {
		return fmt.Errorf("signed by another cluster: its CA certificate is not %s, but has the fingerprint %s",
			t.link.ca, m.Fingerprint())
	}
	return nil
}

// showBackup prints what is known of a backup. reaches is the moment up to which it was restored in memory,
// zero if it was not, nil if nobody asked.
func (t *tool) showBackup(name string, a *backup.Archive, reaches *time.Time) error {
	fields := []field{
		{"file", scalar(name)}, {"cluster_id", scalar(a.Cluster)}, {"node", scalar(a.Node)},
		{"version", scalar(a.Version)}, {"create_time", scalar(a.Created.Format(time.RFC3339))},
		{"after", scalar(a.After)}, {"index", scalar(a.Index)}, {"revision", scalar(a.Revision)},
		{"leases", scalar(a.Leases)},
		{"digest", scalar(a.Digest)}, {"authority", scalar(a.Fingerprint())},
	}
	status := ""
	if reaches != nil {
		fields = append(fields, field{"opened", scalar(!reaches.IsZero())})
		status = "signature valid; not decrypted: see --identity"
		if !reaches.IsZero() {
			fields = append(fields, field{"reaches", scalar(reaches.Format(time.RFC3339))})
			status = "valid: decrypted and restored in memory, up to " + clock(timestamppb.New(*reaches))
		}
	}
	holds := fmt.Sprintf("%s, configuration revision %d, log index %d", count(uint64(a.Leases), "lease"),
		a.Revision, a.Index)
	if a.After > 0 {
		holds = fmt.Sprintf("changes from log index %d to %d", a.After, a.Index)
	}
	return t.showFields(fields, func(wide bool) error {
		var p pairs
		p.add("backup", name)
		p.add("status", status)
		p.add("cluster", a.Cluster)
		p.add("created", fmt.Sprintf("%s by %s, version %s", clock(timestamppb.New(a.Created)), a.Node, a.Version))
		p.add("contains", holds)
		if wide || reaches != nil {
			p.add("signed by", a.Fingerprint())
		}
		if wide {
			p.add("digest", a.Digest)
		}
		return p.print(t.out)
	})
}

// clusterRecoveryEnd lets new clients have addresses after a restore.
func (t *tool) clusterRecoveryEnd() *cobra.Command {
	var probe bool
	c := &cobra.Command{
		Use:   "end",
		Short: "Let new clients get addresses after a restore",
		Long: `End the recovery after a restore, so that new clients get addresses at once. Without
this command each pool opens when every lease has expired that it may have given after
the backup; dhcpctl cluster status shows when. The leases in the backup stay with their
clients in any case.

This is safe if no device uses an address that this cluster does not know: all devices
were off, or all have renewed since the restore. Otherwise two devices may get the same
address.

With --probe, the cluster first checks each address with ARP and ping, whatever the
configuration says about probing, and does not give it to a new client if a device
answers. It does so until the recovery would have ended. A sleeping device does not
answer; behind a relay agent there is only ping, which devices may ignore. To stop these
checks, run the command again without --probe.`,
		Example: "  dhcpctl cluster status\n  dhcpctl cluster recovery end --probe",
		Args:    exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			question := "Give addresses to new clients, even if unknown devices may use them?"
			if probe {
				question = "Give addresses to new clients, if no device answers at them?"
			}
			if err := t.confirm(c, "%s", question); err != nil {
				return err
			}
			resp, err := call(t, c, waitDefault, adminv1.NewClusterServiceClient,
				adminv1.ClusterServiceClient.EndRecovery, &adminv1.EndRecoveryRequest{
					ValidateOnly: t.dryRun, Probe: probe,
				})
			if err != nil {
				return err
			}
			if probe {
				return t.report(resp, "recovery ended: new clients get addresses at which no device answers")
			}
			return t.report(resp, "recovery ended: new clients get addresses")
		},
	}
	c.Flags().BoolVar(&probe, "probe", false,
		"check with ARP and ping that an address is not in use before giving it to a new client")
	return t.asks(c)
}

// backupRestore makes a new cluster from a backup, by the service itself.
func (t *tool) backupRestore() *cobra.Command {
	var keys backup.Keys
	var node, conf, until string
	c := &cobra.Command{
		Use:   "restore FILE",
		Short: "Create a new cluster from a backup, on this machine",
		Long: `Create a new cluster from a backup, with this machine as its first node. It is the same
as port67d init --restore, and applies the incremental backups beside FILE.

Use it only if the old cluster is lost: none of its nodes may run any more. The data
folder must be empty. During the recovery that follows, new clients get no address; see
dhcpctl cluster status.`,
		Example: `  dhcpctl backup restore port67.backup --identity key.txt --node /etc/port67/node.yaml
  dhcpctl backup restore port67.backup --identity key.txt --until '2026-11-24 14:02'`,
		Args: exactly("FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			command := []string{"init", "--restore", args[0]}
			if until != "" {
				at, err := parseTime(c, "until", until, time.Now())
				if err != nil {
					return err
				}
				command = append(command, "--until", at.AsTime().Format(time.RFC3339))
			}
			for _, f := range [][2]string{
				{"--identity", keys.Identity}, {"--passphrase-file", keys.Passphrase}, {"--node", node},
				{"--config", conf},
			} {
				if f[1] != "" {
					command = append(command, f[0], f[1])
				}
			}
			service := "port67d"
			if self, err := os.Executable(); err == nil {
				if beside := filepath.Join(filepath.Dir(self), service); isFile(beside) {
					service = beside
				}
			}
			run := exec.Command(service, command...)
			run.Stdin, run.Stdout, run.Stderr = t.in, t.out, t.err
			err := run.Run()
			var ended *exec.ExitError
			if errors.As(err, &ended) {
				return &doneError{exitRefused}
			}
			return err
		},
	}
	keyFlags(c, &keys)
	c.Flags().StringVar(&node, "node", "", "node file of the new node (default /etc/port67/node.yaml)")
	c.Flags().StringVar(&conf, "config", "", "configuration to use instead of that in the backup")
	c.Flags().StringVar(&until, "until", "",
		"restore the state at this time, as in '2026-11-24 14:02' (default: the latest)")
	return c
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

package main

import (
	"bytes"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/cluster/logcodec"
	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/atomicfile"
	"port67/internal/certs"
	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/backup"
)

// backupNoun returns the commands for backups.
func backupNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("backup", "Create, verify and restore backups",
		`Create, verify and restore backups. A full backup is one file with the whole state of
the cluster at one moment: leases, configuration and its history, accounts, and keys.
Every backup is encrypted with age, and signed by the cluster's certificate authority.`,
		backupCreate(inv), backupVerify(inv), inv.NeedsLinux(backupRestore(inv)), backupSchedule(inv))
}

// encryptionFlags holds the flags that select the recipients of an encrypted backup.
type encryptionFlags struct {
	recipients []string
	passphrase string // path of the passphrase file
}

// flags adds the encryption flags to c.
func (s *encryptionFlags) flags(c *cobra.Command) {
	c.Flags().StringSliceVar(&s.recipients, "recipient", nil,
		"encrypt for this age public key (age1…); may be repeated")
	c.Flags().StringVar(&s.passphrase, "passphrase-file", "",
		"encrypt with the passphrase in the first line of this file")
}

// request builds the request for a backup. The node gets neither the passphrase nor a wrong recipient, which
// may be a private key.
func (s *encryptionFlags) request(c *cobra.Command) (*adminv1.CreateBackupRequest, error) {
	if _, err := backup.Recipients(s.recipients); err != nil && len(s.recipients) > 0 {
		return nil, cli.Usagef(c, "--%v", err)
	}
	req := &adminv1.CreateBackupRequest{Recipients: slices.Clone(s.recipients)}
	if s.passphrase == "" {
		if len(s.recipients) == 0 {
			return nil, cli.Usagef(c,
				"%s: --recipient or --passphrase-file is required: a backup contains the keys of "+
					"the cluster, so it is always encrypted", c.CommandPath())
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

const backupCreateHelp = `Create a backup while the cluster is running. FILE must not exist yet; it appears
only when it is complete and its signature has been verified.

With --directory, the file is named after the cluster, the time and the node. Add --keep
to delete this cluster's oldest backups in the directory, with their incremental
backups, once the new backup is complete.

With --incremental, the file contains only the changes since the newest backup in the
directory. Incremental backups are fast and small enough to create every minute, and a
restore applies all of them. If there is no backup yet, a full backup is created
instead. If the node does not know where the newest backup ends, the command creates a
full backup whose name ends in _extra.backup, and which does not count towards --keep.

Store the identity (the private age key) or the passphrase separately from the backups.
You need this secret to restore, and anybody who has both the secret and a backup can
control the cluster. age-keygen creates an identity and shows its recipient, which is the
public key.`

// backupCreate returns the command that downloads a backup.
func backupCreate(inv *invocation.Invocation) *cobra.Command {
	var s encryptionFlags
	var dir string
	var keep int
	var incremental bool
	c := &cobra.Command{
		Use:   "create [FILE]",
		Short: "Create a backup while the cluster is running",
		Long:  backupCreateHelp,
		Example: `  dhcpctl backup create port67.backup --recipient age1…
  dhcpctl backup create --directory /var/backups/port67 --keep 14 --recipient age1…
  dhcpctl backup create --directory /var/backups/port67 --incremental --recipient age1…`,
		Args: cli.Between(0, "FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			switch {
			case (len(args) == 1) == (dir != ""):
				return cli.Usagef(c, "%s: either FILE or --directory is required", c.CommandPath())
			case keep < 0, keep > 0 && dir == "":
				return cli.Usagef(c, "--keep %d: must be at least 1, and requires --directory", keep)
			case incremental && (dir == "" || keep > 0 || s.passphrase != ""):
				return cli.Usagef(c,
					"--incremental: requires --directory and --recipient, and cannot be used with --keep "+
						"or --passphrase-file")
			}
			req, err := s.request(c)
			if err != nil {
				return err
			}
			req.Stale = inv.Stale
			name := strings.Join(args, "")
			if err := cli.CheckNew(name); err != nil {
				return err
			}
			var a *backup.Archive
			if incremental {
				name, a, err = fetchChanges(inv, c, req, dir)
			} else {
				name, a, err = fetchBackup(inv, c, req, name, dir, (*backup.Manifest).Name)
			}
			if err != nil {
				return err
			}
			if keep > 0 {
				if err := backup.Prune(name, a.Cluster, keep); err != nil {
					return err
				}
			}
			return showBackup(inv, name, a, nil)
		},
	}
	s.flags(c)
	c.Flags().StringVar(&dir, "directory", "",
		"create the backup in this directory, with a generated name")
	c.Flags().IntVar(&keep, "keep", 0,
		"keep only this many of the cluster's full backups in the directory (default all)")
	c.Flags().BoolVar(&incremental, "incremental", false,
		"back up only the changes since the newest backup in the directory")
	c.Flags().SetNormalizeFunc(acceptChanges)
	return inv.Reads(c)
}

// acceptChanges reads --changes as --incremental, because backup schedule has written that flag into its
// units up to release 1.1.0. No upgrade rewrites these units.
func acceptChanges(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	if name == "changes" {
		return "incremental"
	}
	return pflag.NormalizedName(name)
}

// fetchChanges writes an incremental backup with the changes since the newest backup in dir. If there is no
// backup, or the node does not know where it ends, fetchChanges writes a full backup as the base for the next
// changes.
func fetchChanges(inv *invocation.Invocation, c *cobra.Command, req *adminv1.CreateBackupRequest, dir string,
) (string, *backup.Archive, error) {
	cluster, err := inv.Status(c)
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
	name, a, err := fetchBackup(inv, c, req, "", dir, (*backup.Manifest).Name)
	if status.Code(err) != codes.FailedPrecondition || len(newest) == 0 {
		return name, a, err
	}
	req.After = nil
	if name, a, err = fetchBackup(inv, c, req, "", dir, (*backup.Manifest).ExtraName); err != nil {
		return "", nil, err
	}
	return name, a, backup.PruneExtras(dir, a.Cluster)
}

// fetchBackup writes a backup to the file name or, if name is empty, to the file in dir that nameOf names.
// It returns the file's name.
func fetchBackup(inv *invocation.Invocation, c *cobra.Command, req *adminv1.CreateBackupRequest, name,
	dir string, nameOf func(*backup.Manifest) string,
) (_ string, a *backup.Archive, err error) {
	if dir == "" {
		dir = filepath.Dir(name)
	}
	f, err := os.CreateTemp(dir, ".port67-*.part") // Only the user can read the file.
	if err != nil {
		return "", nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(f.Name()))
		}
	}()
	if err = errors.Join(receiveBackup(inv, c, req, f), f.Sync(), f.Close()); err != nil {
		return "", nil, err
	}
	line := inv.Progress()
	defer line.End()
	a, whole, err := backup.Open(f.Name(), func(done, all int64) { line.Bar(done, all, "checked") })
	if err != nil {
		return "", nil, err
	}
	if err = whole.Close(); err != nil {
		return "", nil, err
	}
	if name == "" {
		name = filepath.Join(dir, nameOf(&a.Manifest))
	}
	if err = cli.CheckNew(name); err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		return "", nil, err
	}
	err = atomicfile.SyncDir(dir)
	if errors.Is(err, fs.ErrPermission) { // A drop folder cannot be read.
		err = nil
	}
	return name, a, err
}

// receiveBackup writes the backup that a node sends, and shows the progress on a terminal.
func receiveBackup(inv *invocation.Invocation, c *cobra.Command, req *adminv1.CreateBackupRequest,
	to io.Writer) error {
	ctx, stop := untilStopped(c)
	defer stop()
	stream, err := inv.API(c).CreateBackup(ctx, req)
	if err != nil {
		return err
	}
	line := inv.Progress()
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

// showBackup prints the details of a backup. trial is nil if the command does not verify the backup.
func showBackup(inv *invocation.Invocation, name string, a *backup.Archive, trial *trialRestore) error {
	fields := []output.Field{
		{Name: "file", Value: name}, {Name: "cluster_id", Value: a.Cluster}, {Name: "node", Value: a.Node},
		{Name: "version", Value: a.Version}, {Name: "create_time", Value: a.Created.Format(time.RFC3339)},
		{Name: "after", Value: a.After}, {Name: "index", Value: a.Index}, {Name: "revision", Value: a.Revision},
		{Name: "leases", Value: a.Leases},
		{Name: "digest", Value: a.Digest}, {Name: "authority", Value: a.Fingerprint()},
	}
	status, wait := "", ""
	if trial != nil {
		reaches := trial.reaches
		wait = trial.wait
		fields = append(fields, output.Field{Name: "opened", Value: !reaches.IsZero()})
		status = "signature valid; not decrypted: see --identity"
		if !reaches.IsZero() {
			fields = append(fields, output.Field{Name: "reaches", Value: reaches.Format(time.RFC3339)})
			status = "valid: decrypted and restored in memory, up to " + output.Clock(timestamppb.New(reaches))
			fields = append(fields, output.Field{Name: "restore_wait", Value: wait})
		}
	}
	holds := fmt.Sprintf("%s, configuration revision %d, log index %d", output.Count(uint64(a.Leases), "lease"),
		a.Revision, a.Index)
	if a.After > 0 {
		holds = fmt.Sprintf("changes from log index %d to %d", a.After, a.Index)
	}
	return inv.ShowFields(fields, func(wide bool) error {
		var p output.Pairs
		p.Add("backup", name)
		p.Add("status", status)
		p.Add("cluster", a.Cluster)
		p.Add("created", fmt.Sprintf("%s by %s, version %s", output.Clock(timestamppb.New(a.Created)), a.Node,
			a.Version))
		p.Add("contains", holds)
		p.Add("recovery", wait)
		if wide || trial != nil {
			p.Add("signed by", a.Fingerprint())
		}
		if wide {
			p.Add("digest", a.Digest)
		}
		return p.Print(inv.Out)
	})
}

// clusterRecoveryEnd returns the command that lets new clients get addresses after a restore.
func clusterRecoveryEnd(inv *invocation.Invocation) *cobra.Command {
	var probe bool
	c := &cobra.Command{
		Use:   "end",
		Short: "Let new clients get addresses during a recovery",
		Long: `End the recovery after a restore or a take-over, so that new clients get addresses at
once. Without this command, each pool opens when all leases that the cluster may have
lost have certainly expired; dhcpctl cluster status shows the time. In either case,
clients keep the leases that the cluster knows.

Ending the recovery is safe if this cluster knows every address that is in use, for
example because all devices were off or all have renewed since the recovery began.
Otherwise two devices may get the same address.

With --probe, the cluster first checks each IPv4 address with ARP and ping, even if
probing is off in the configuration, and does not assign the address if a device
answers. These checks continue at least until the recovery would have ended. A sleeping
device does not answer, and a device behind a relay agent can be checked only with a
ping, which it may ignore. To stop the checks, run the command again without --probe.

If the cluster receives few DHCP messages, a pool can open by itself up to a minute later
than the status says.`,
		Example: "  dhcpctl cluster status\n  dhcpctl cluster recovery end --probe",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			question := "Give addresses to new clients, even if unknown devices may use them?"
			if probe {
				question = "Give addresses to new clients if no device answers a probe?"
			}
			st, err := inv.Status(c)
			if err != nil {
				return err
			}
			if arbiter := st.GetArbiter(); arbiter.GetWinner() != "" {
				warn(inv, []string{arbiter.GetText()})
			}
			if err := inv.Confirm(c, "%s", question); err != nil {
				return err
			}
			resp, err := inv.API(c).EndRecovery(c.Context(), &adminv1.EndRecoveryRequest{
				ValidateOnly: inv.DryRun, Probe: probe,
			})
			if err != nil {
				return err
			}
			result := "recovery ended: new clients get addresses"
			if inv.DryRun {
				result = "the recovery would end, and new clients would get addresses"
			}
			if probe {
				result += " for which no device answers a probe"
			}
			return inv.Report(resp, "%s", result)
		},
	}
	c.Flags().BoolVar(&probe, "probe", false,
		"check with ARP and ping that an IPv4 address is not in use before giving it to a new client")
	return inv.Asks(c)
}

// backupRestore returns the command that creates a new cluster from a backup by running port67d.
func backupRestore(inv *invocation.Invocation) *cobra.Command {
	var keys backup.Keys
	var node, until string
	var texts []string
	var credentials, labels bool
	c := &cobra.Command{
		Use:   "restore FILE",
		Short: "Create a new cluster from a backup, on this machine",
		Long: `Create a new cluster from a backup, with this machine as its first node. The incremental
backups in the same directory as FILE are also applied. Internally, this command runs
port67d init --restore.

Restore only if the old cluster is lost, and make sure that none of its nodes is
running. The data folder must be empty. During the recovery that follows, new clients
get no address from the pools; see dhcpctl cluster status.`,
		Example: `  dhcpctl backup restore port67.backup --identity key.txt --node /etc/port67/node.yaml
  dhcpctl backup restore port67.backup --identity key.txt --until '2026-11-24 14:02'`,
		Args: cli.Exactly("FILE"),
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
			} {
				if f[1] != "" {
					command = append(command, f[0], f[1])
				}
			}
			for _, name := range texts {
				command = append(command, "--config", name)
			}
			if credentials {
				command = append(command, "--trust-credentials")
			}
			if labels {
				command = append(command, "--trust-labels")
			}
			service := "port67d"
			if self, err := os.Executable(); err == nil {
				if beside := filepath.Join(filepath.Dir(self), service); isFile(beside) {
					service = beside
				}
			}
			run := exec.Command(service, command...)
			run.Stdin, run.Stdout, run.Stderr = inv.In, output.Raw(inv.Out), output.Raw(inv.Err)
			err := run.Run()
			if _, ended := errors.AsType[*exec.ExitError](err); ended {
				return invocation.Exit(invocation.ExitRefused)
			}
			return err
		},
	}
	keyFlags(c, &keys)
	cli.TrustFlags(c, &credentials, &labels)
	c.Flags().StringVar(&node, "node", "", "node file of the new node (default /etc/port67/node.yaml)")
	c.Flags().StringArrayVar(&texts, "config", nil,
		"configuration to use instead of the one in the backup; repeat it for parts")
	c.Flags().StringVar(&until, "until", "",
		"restore the state at this time, as in '2026-11-24 14:02' (default: the latest)")
	return c
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// backupVerify returns the command that verifies a backup without a node.
func backupVerify(inv *invocation.Invocation) *cobra.Command {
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
		Args: cli.Exactly("FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			if keys.Identity != "" && keys.Passphrase != "" {
				return cli.Usagef(c, "--identity and --passphrase-file cannot be used together")
			}
			a, trial, err := checkBackup(inv, args[0], keys)
			if err == nil {
				err = signedBy(inv, &a.Manifest)
			}
			if err != nil {
				return err
			}
			return showBackup(inv, args[0], a, &trial)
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
func checkBackup(inv *invocation.Invocation, name string, keys backup.Keys,
) (a *backup.Archive, trial trialRestore, err error) {
	line := inv.Progress()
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
func signedBy(inv *invocation.Invocation, m *backup.Manifest) error {
	if inv.Link.CA == "" {
		return nil
	}
	authority, err := certs.ReadFile(inv.Link.CA)
	if err != nil {
		return fmt.Errorf("CA certificate: %w", err)
	}
	block, rest := pem.Decode(authority)
	for block != nil && !bytes.Equal(block.Bytes, m.Authority) { // During a replacement, the file has two.
		block, rest = pem.Decode(rest)
	}
	if block == nil {
		return fmt.Errorf("signed by another cluster: its CA certificate is not %s, but has the fingerprint %s",
			inv.Link.CA, m.Fingerprint())
	}
	return nil
}

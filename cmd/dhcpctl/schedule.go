package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/internal/cli"
)

// The names of the systemd units for scheduled backups.
const (
	backupTimer    = "port67-backup.timer"
	backupService  = "port67-backup.service"
	changesTimer   = "port67-backup-changes.timer"
	changesService = "port67-backup-changes.service"
)

// backupSchedule returns the command that writes systemd units for regular backups.
func backupSchedule(inv *invocation.Invocation) *cobra.Command {
	var s encryptionFlags
	var dir, at, units string
	var keep int
	c := &cobra.Command{
		Use:   "schedule",
		Short: "Create backups regularly, with systemd timers",
		Long: `Create backups regularly: write a systemd service and a timer that run dhcpctl backup
create. You can do this on any machine that can reach a node, preferably on two
machines. If the machine was off, the missed backup is created after the next boot.
--dry-run shows the units.

With --recipient, a second timer creates an incremental backup every minute.`,
		Example: `  dhcpctl backup schedule --recipient age1… --keep 14
  dhcpctl backup schedule --recipient age1… --at hourly --keep 48 --dry-run`,
		Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if _, err := s.request(c); err != nil {
				return err
			}
			if err := inv.CheckVariables(c); err != nil {
				return err
			}
			if keep < 1 {
				return cli.Usagef(c, "--keep %d: must be at least 1", keep)
			}
			files, err := backupUnits(inv, &s, dir, at, keep)
			if err != nil {
				return err
			}
			if !inv.DryRun {
				err = errors.Join(os.MkdirAll(dir, 0o700), os.MkdirAll(units, 0o755))
			}
			timers := ""
			for _, u := range files {
				if strings.HasSuffix(u[0], ".timer") {
					timers += " " + u[0]
				}
				switch path := filepath.Join(units, u[0]); {
				case err != nil:
					return err
				case inv.DryRun:
					fmt.Fprintf(inv.Out, "# %s\n%s\n", path, u[1])
				default:
					err = os.WriteFile(path, []byte(u[1]), 0o644)
				}
			}
			if err != nil || inv.DryRun {
				return err
			}
			fmt.Fprintf(inv.Out,
				"Next:\n  systemctl daemon-reload\n  systemctl start %s    # create the first backup "+
					"now\n"+
					"  systemctl enable --now%s\n", backupService, timers)
			return nil
		},
	}
	s.flags(c)
	c.Flags().StringVar(&dir, "directory", "/var/backups/port67", "directory for the backups")
	c.Flags().IntVar(&keep, "keep", 14, "keep this many full backups")
	c.Flags().StringVar(&at, "at", "daily",
		"when to create a full backup, in the format of OnCalendar= in systemd.timer(5)")
	c.Flags().StringVar(&units, "units", "/etc/systemd/system", "directory for the systemd units")
	return inv.Changes(c)
}

// backupUnits returns the names and contents of the units for full backups. If there are recipients, it adds
// the units for incremental backups.
func backupUnits(inv *invocation.Invocation, s *encryptionFlags, dir, at string, keep int,
) ([][2]string, error) {
	// The unit needs User= to find saved contexts.
	const service = "[Unit]\nDescription=%s of the Port67 cluster\nAfter=port67.service\n\n" +
		"[Service]\nType=oneshot\nUser=root\nExecStart=%s\n"
	const timer = "[Unit]\nDescription=%s of the Port67 cluster\n\n[Timer]\nOnCalendar=%s\n\n" +
		"[Install]\nWantedBy=timers.target\n"
	whole, err := scheduledCommandLine(inv, s, "--directory", dir, "--keep", strconv.Itoa(keep))
	files := [][2]string{
		{backupService, fmt.Sprintf(service, "Backup", whole)},
		{backupTimer, fmt.Sprintf(timer, "Backups", at+"\nRandomizedDelaySec=10m\nPersistent=true")},
	}
	if err != nil || len(s.recipients) == 0 {
		return files, err
	}
	changes, err := scheduledCommandLine(inv, &encryptionFlags{recipients: s.recipients}, "--directory", dir,
		"--incremental")
	return append(files,
		[2]string{changesService, fmt.Sprintf(service, "Changes since the last backup", changes)},
		[2]string{changesTimer, fmt.Sprintf(timer, "Changes between backups", "minutely\nAccuracySec=1s")}), err
}

// scheduledCommandLine returns the backup command line, quoted for a systemd unit.
func scheduledCommandLine(inv *invocation.Invocation, s *encryptionFlags, flags ...string) (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	args := []string{self}
	context := inv.ContextName
	if context == "" && len(inv.Link.Servers) == 0 && inv.Link.Socket == invocation.SocketDefault {
		context = inv.Getenv("PORT67_CONTEXT") // The unit does not inherit this environment.
	}
	if context != "" {
		args = append(args, "--context", context)
	} else if len(inv.Link.Servers) > 0 {
		for _, f := range [][2]string{
			{"--server", strings.Join(inv.Link.Servers, ",")}, {"--ca", inv.Link.CA}, {"--cert", inv.Link.Cert},
			{"--key", inv.Link.Key}, {"--token-file", inv.Link.Token},
		} {
			if f[1] != "" {
				args = append(args, f[:]...)
			}
		}
	} else if inv.Link.Socket != invocation.SocketDefault {
		args = append(args, "--socket", inv.Link.Socket)
	}
	args = append(append(args, "backup", "create"), flags...)
	for _, r := range s.recipients {
		args = append(args, "--recipient", r)
	}
	if s.passphrase != "" {
		args = append(args, "--passphrase-file", s.passphrase)
	}
	if err := makePathsAbsolute(args); err != nil {
		return "", err
	}
	for i, a := range args {
		a = strings.NewReplacer("%", "%%", "$", "$$").Replace(a)
		if strings.ContainsAny(a, " \t\"'\\;") {
			a = strconv.Quote(a)
		}
		args[i] = a
	}
	return strings.Join(args, " "), nil
}

// makePathsAbsolute changes the paths in a command line, because the current folder may be gone when the
// command runs.
func makePathsAbsolute(args []string) error {
	flags := []string{"--ca", "--cert", "--key", "--token-file", "--socket", "--directory", "--passphrase-file"}
	for i := 1; i < len(args); i++ {
		if !slices.Contains(flags, args[i-1]) || filepath.IsAbs(args[i]) {
			continue
		}
		here, err := syscall.Getwd() // Unlike os.Getwd, it has no symbolic links, so ".." keeps its meaning.
		if err != nil {
			return fmt.Errorf("%s %s: current folder: %w: use an absolute path", args[i-1], args[i], err)
		}
		args[i] = filepath.Join(here, args[i])
	}
	return nil
}

package main

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/units"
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
	var dir, at string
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
			if s.passphrase != "" {
				if err := units.CheckFile(s.passphrase); err != nil {
					return err
				}
			}
			if _, err := s.request(c); err != nil {
				return err
			}
			if strings.ContainsFunc(at, unicode.IsControl) {
				return cli.Usagef(c, "--at %q: write one line, such as daily or 03:30", at)
			}
			if keep < 1 {
				return cli.Usagef(c, "--keep %d: must be at least 1", keep)
			}
			schedule, err := backupUnits(inv, c, &s, dir, at, keep)
			if err != nil {
				return err
			}
			return schedule.Write(inv, c)
		},
	}
	s.flags(c)
	c.Flags().StringVar(&dir, "directory", "/var/backups/port67", "directory for the backups")
	c.Flags().IntVar(&keep, "keep", 14, "keep this many full backups")
	c.Flags().StringVar(&at, "at", "daily",
		"when to create a full backup, in the format of OnCalendar= in systemd.timer(5)")
	return units.Command(inv, c)
}

// backupUnits returns the units for full backups. If there are recipients, it adds the units for incremental
// backups.
func backupUnits(inv *invocation.Invocation, c *cobra.Command, s *encryptionFlags, dir, at string, keep int,
) (*units.Schedule, error) {
	// The unit needs User= to find saved contexts.
	const service = "[Unit]\nDescription=%s of the Port67 cluster\nAfter=port67.service\n\n" +
		"[Service]\nType=oneshot\nUser=root\nExecStart=%s\n"
	const timer = "[Unit]\nDescription=%s of the Port67 cluster\n\n[Timer]\nOnCalendar=%s\n\n" +
		"[Install]\nWantedBy=timers.target\n"
	create := func(flags ...string) *units.Line {
		line := units.NewLine(inv, c).Add("backup", "create", "--directory").AddPath(dir).Add(flags...)
		for _, r := range s.recipients {
			line.Add("--recipient", r)
		}
		return line
	}
	line := create("--keep", strconv.Itoa(keep))
	if s.passphrase != "" {
		line.Add("--passphrase-file").AddPath(s.passphrase)
	}
	whole, err := line.Format("")
	schedule := &units.Schedule{
		Files: []units.File{
			{Name: backupService, Text: fmt.Sprintf(service, "Backup", whole)},
			{Name: backupTimer, Text: fmt.Sprintf(timer, "Backups", at+"\nRandomizedDelaySec=10m\nPersistent=true")},
		},
		Folder:  dir,
		Service: backupService,
		Purpose: "create the first backup now",
		Timers:  []string{backupTimer},
	}
	if err != nil || len(s.recipients) == 0 {
		schedule.Obsolete = []string{changesTimer, changesService}
		return schedule, err
	}
	changes, err := create("--incremental").Format("")
	schedule.Files = append(schedule.Files,
		units.File{Name: changesService, Text: fmt.Sprintf(service, "Changes since the last backup", changes)},
		units.File{
			Name: changesTimer,
			Text: fmt.Sprintf(timer, "Changes between backups", "minutely\nAccuracySec=1s"),
		})
	schedule.Timers = append(schedule.Timers, changesTimer)
	return schedule, err
}

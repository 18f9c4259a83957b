package migrate

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/units"
	"port67/cmd/internal/cli"
)

// The units that the package installs, and the name of the drop-in for each.
const (
	syncService = "port67-sync.service"
	syncTimer   = "port67-sync.timer"
	syncDropIn  = ".d/schedule.conf"
)

// syncSchedule returns the commands that set up the systemd units for regular runs.
func syncSchedule(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("schedule", "Follow the files regularly, with a systemd timer",
		`Follow the files regularly: write the command line and the interval into drop-ins for
port67-sync.service and port67-sync.timer, which are installed with Port67. The service
runs as root, and connects as this command would. To change the settings, repeat the
command. --dry-run shows the drop-ins.

The service never adds --accept, so make the first run by hand.`,
		syncCommands(inv, scheduleCommand)...)
}

// scheduleCommand sets up c as the command that schedules the runs for the files of one server.
func scheduleCommand(inv *invocation.Invocation, j *syncJob, c *cobra.Command) {
	c.Short = "Follow a configuration of " + j.server + " regularly"
	c.Long = "Let a timer run dhcpctl sync " + j.command + " with these arguments."
	example, _, _ := strings.Cut(c.Example, "\n")
	c.Example = strings.NewReplacer(" sync ", " sync schedule ", " --accept", "").Replace(example)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := j.checkSiteAndInterval(c); err != nil {
			return err
		}
		for _, file := range slices.Concat(args, j.hosts, j.duids, []string{j.run.Site}) {
			if err := units.CheckFile(file); err != nil {
				return err
			}
		}
		schedule, err := j.dropIns(inv, c, args)
		if err != nil {
			return err
		}
		return schedule.Write(inv, c)
	}
	c.Flags().DurationVar(&j.every, "every", 10*time.Second,
		"pause between two runs; the cluster raises an alarm if the runs stop")
	units.Command(inv, c)
}

// dropIns returns the drop-ins that repeat the job for the given files.
func (j *syncJob) dropIns(inv *invocation.Invocation, c *cobra.Command, files []string,
) (*units.Schedule, error) {
	// The cluster expects regular runs only if the timer is active (see the package comment).
	wrapper := fmt.Sprintf(`/bin/sh -c 'systemctl is-active --quiet %s && set -- "$$@" --every=%s; `+
		`exec "$$@"' sh`, syncTimer, j.every)
	command, err := j.commandLine(inv, c, files).Format(wrapper)
	if err != nil {
		return nil, err
	}
	schedule := &units.Schedule{
		Service: syncService,
		Purpose: "check that the service works",
		Timers:  []string{syncTimer},
	}
	service := "[Service]\nEnvironmentFile=\nExecStart=\nExecStart=" + command + "\n"
	if j.folder != syncFolderDefault {
		schedule.Folder, err = units.Absolute(j.folder)
		if err != nil {
			return nil, err
		}
		if !isPlainPath(schedule.Folder) {
			return nil, cli.Usagef(c, "--state %q: systemd cannot grant access to this folder: use a path without "+
				"quotes, backslashes, colons or control characters", schedule.Folder)
		}
		service += "ReadWritePaths=" + units.Quote(schedule.Folder) + "\n"
	}
	// The empty value removes all triggers of the installed timer.
	timer := "[Timer]\nOnActiveSec=\nOnActiveSec=1s\nOnUnitInactiveSec=" +
		strconv.FormatFloat(j.every.Seconds(), 'f', -1, 64) + "s\n"
	schedule.Files = []units.File{
		{Name: syncService + syncDropIn, Text: service},
		{Name: syncTimer + syncDropIn, Text: timer},
	}
	return schedule, nil
}

// isPlainPath reports whether ReadWritePaths= can name a path.
func isPlainPath(path string) bool {
	return strconv.Quote(path) == `"`+path+`"` && !strings.ContainsAny(path, "':")
}

// commandLine returns the line that makes one run with the arguments of c.
func (j *syncJob) commandLine(inv *invocation.Invocation, c *cobra.Command, files []string) *units.Line {
	line := units.NewLine(inv, c).Add("sync", j.command)
	for _, file := range files {
		line.AddPath(file)
	}
	paths := map[string][]string{
		"hosts":       j.hosts,
		"server-duid": j.duids,
		"site":        {j.run.Site},
		"state":       {j.folder},
	}
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		switch {
		case !f.Changed, slices.Contains([]string{"dry-run", "every", "units"}, f.Name):
		case paths[f.Name] == nil:
			line.Add("--" + f.Name + "=" + f.Value.String())
		default:
			for _, path := range paths[f.Name] {
				line.Add("--" + f.Name).AddPath(path)
			}
		}
	})
	return line
}

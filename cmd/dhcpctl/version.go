package main

import (
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/buildinfo"
)

// release is set by the linker for packages.
var release string

// version returns the version this program was built as.
func version() string { return buildinfo.Version(release) }

// versionCommand returns the command that shows the version of this program.
func versionCommand(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Show the version of dhcpctl",
		Long:    "Show the version of dhcpctl. For the versions of the nodes, use dhcpctl node list -o wide.",
		Example: "  dhcpctl version -o json",
		Args:    cli.Exactly(),
		RunE: func(*cobra.Command, []string) error {
			fields := []output.Field{
				{Name: "version", Value: version()},
				{Name: "go", Value: runtime.Version()},
				{Name: "platform", Value: runtime.GOOS + "/" + runtime.GOARCH},
				{Name: "commit", Value: buildinfo.Commit()},
			}
			return inv.ShowFields(fields, func(bool) error {
				_, err := fmt.Fprintf(inv.Out, "dhcpctl %s, %s, %s/%s, commit %s\n", version(), runtime.Version(),
					runtime.GOOS, runtime.GOARCH, buildinfo.Commit())
				return err
			})
		},
	}
}

// manCommand returns the command that writes the manual pages. It is hidden, because only package builds use
// it.
func manCommand(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use:     "man FOLDER",
		Short:   "Write the manual pages into a folder",
		Long:    "Write a manual page for every command into a folder, which is created if it does not exist.",
		Example: "  dhcpctl man build/man",
		Hidden:  true,
		Args:    cli.Exactly("FOLDER"),
		RunE: func(c *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			c.Root().DisableAutoGenTag = true // The tag would add the build date to each page.
			return doc.GenManTree(c.Root(), &doc.GenManHeader{
				Section: "1", Manual: "Port67", Source: "Port67 " + version(), Date: commitTime(),
			}, args[0])
		},
	}
}

// commitTime returns the commit time of this build, so that the same source produces the same pages. It
// returns nil if the time is unknown; the pages then use SOURCE_DATE_EPOCH or the current time.
func commitTime() *time.Time {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return nil
	}
	for _, s := range info.Settings {
		if at, err := time.Parse(time.RFC3339, s.Value); s.Key == "vcs.time" && err == nil {
			return &at
		}
	}
	return nil
}

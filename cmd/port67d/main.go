package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"port67/cluster"
	"port67/cmd/internal/cli"
	"port67/cmd/port67d/node"
	"port67/internal/buildinfo"
)

// The exit statuses. The systemd unit does not restart the node after exitRemoved.
const (
	exitDone    = 0
	exitRefused = 1
	exitUsage   = 2
	exitRemoved = 3 // a restart would not help
	exitUnmet   = 4 // check: an expectation does not hold
)

func main() {
	os.Exit(execute(context.Background(), os.Args[1:], os.Stdout, os.Stderr))
}

// errUsage marks errors in the command line.
var errUsage = errors.New("wrong usage")

// execute runs one command line and returns the exit status.
func execute(ctx context.Context, args []string, out, errOut io.Writer) int {
	root := rootCommand()
	root.SetOut(out)
	root.SetErr(errOut)
	cmd, err := cli.Execute(ctx, root, args)
	if queue, ok := root.ErrOrStderr().(*node.LogQueue); ok { // The command has called startLog.
		errOut = queue
		defer queue.Flush()
	}
	if err != nil {
		for line := range strings.Lines(err.Error()) {
			fmt.Fprintf(errOut, "port67d: %s\n", strings.TrimSuffix(line, "\n"))
		}
	}
	status := statusOf(err)
	if status == exitUsage {
		fmt.Fprintf(errOut, "See: %s --help\n", cmd.CommandPath())
	}
	return status
}

func statusOf(err error) int {
	switch {
	case err == nil:
		return exitDone
	case errors.Is(err, errUsage):
		return exitUsage
	case errors.Is(err, cluster.ErrRemoved):
		return exitRemoved
	case errors.As(err, new(unmetError)):
		return exitUnmet
	}
	return exitRefused
}

func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "port67d",
		Short: "A node of a DHCP cluster",
		Long: `port67d is the server: one node of a DHCP cluster. Create a cluster on the first node
with init, add other nodes with join, and start each node with run. Then use dhcpctl to
configure and watch the cluster.

To try out Port67 on one machine, use port67d dev.`,
		Example: `  port67d init --config dhcp.yaml
  port67d run`,
		SilenceErrors: true, SilenceUsage: true,
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cli.SetUsage(root, version())
	root.CompletionOptions.HiddenDefaultCmd = true
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return usage(err) })
	root.AddCommand(initCommand(), joinCommand(), runCommand(), devCommand(), checkCommand(), versionCommand(),
		manCommand(), levelCommand(), tryArbiterCommand())
	return root
}

// usage marks err as a usage error.
func usage(err error) error { return usageError{err} }

type usageError struct{ error }

// Is makes errors.Is match errUsage.
func (usageError) Is(target error) bool { return target == errUsage }

func noArguments(_ *cobra.Command, args []string) error {
	if len(args) > 0 {
		return usage(fmt.Errorf("unexpected argument %q", args[0]))
	}
	return nil
}

// nodeFlags adds --node and a flag for every key of the node file. It returns a function that loads the
// settings.
func nodeFlags(cmd *cobra.Command) func() (node.Settings, error) {
	file := cmd.Flags().String("node", defaultNodeFile, "node file with the settings of this node; flags "+
		"override it")
	for _, k := range settingKeys() {
		name := strings.TrimPrefix(k.flag(), "--")
		cmd.Flags().String(name, "", k.help())
		if k.mayBeEmpty {
			cli.AllowEmpty(cmd.Flags(), name)
		}
	}
	return func() (node.Settings, error) {
		src := settingsSource{
			file: *file, must: cmd.Flags().Changed("node"), environ: os.Environ(), flags: map[string]string{},
		}
		for _, k := range settingKeys() {
			if f := cmd.Flags().Lookup(strings.TrimPrefix(k.flag(), "--")); f.Changed {
				src.flags[k.path] = f.Value.String()
			}
		}
		return src.load()
	}
}

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Show the version of port67d", Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "port67d %s %s %s/%s, commit %s\n", version(), runtime.Version(),
				runtime.GOOS, runtime.GOARCH, buildinfo.Commit())
			return err
		},
	}
}

// manCommand returns the command that writes the manual pages. It is hidden, because only package builds use
// it.
func manCommand() *cobra.Command {
	return &cobra.Command{
		Use: "man FOLDER", Short: "Write the manual pages into a folder", Hidden: true, Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			c.Root().DisableAutoGenTag = true // The tag would add the build date to each page.
			return doc.GenManTree(c.Root(), &doc.GenManHeader{
				Section: "8", Manual: "Port67", Source: "Port67 " + version(),
			}, args[0])
		},
	}
}

// release is set by the linker for packages.
var release string

// voteAfter is the time after which a new member gets its vote, if it is not the default. Only the lab has the
// linker set it (design/testing.md#fault-injection).
var voteAfter string

// version returns the release that the program was built as.
func version() string { return buildinfo.Version(release) }

// Dhcpctl is the operator's tool: it shows and changes a Port67 cluster through the admin API of any node.
//
// Each noun of the command line has a file that contains its verbs. A command is a function of an
// invocation.Invocation, which holds the terminal and the connection. Package migrate has the commands
// import, sync and rehearse, package configchange applies configurations, package units writes systemd units,
// and package output formats results.
//
// This package is a shell.
package main

import (
	"context"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/migrate"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/textfile"
	"port67/storage/config"
	"port67/storage/configfile"
)

func main() {
	enableEscapes(os.Stdout)
	enableEscapes(os.Stderr)
	os.Exit(run(os.Args[1:], invocation.Terminal{
		In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Getenv: os.Getenv, Environ: os.Environ(),
		Interactive: isTerminal(os.Stdin) && isTerminal(os.Stderr), NotLinux: runtime.GOOS != "linux",
		OwnsProcess: true,
	}))
}

// run carries out one command line and returns the exit code.
func run(args []string, term invocation.Terminal) int {
	term.Out = output.Inert(term.Out)
	term.Err = output.Inert(term.Err)
	inv := invocation.New(term, version())
	defer inv.Disconnect()
	root := rootCommand(inv)
	if slices.ContainsFunc(args, cli.AsksForCompletions) { // Cobra keeps completions until the process ends.
		addCompletions(inv, root)
	}
	_, err := cli.Execute(context.Background(), root, trimAddresses(args))
	return inv.Explain(err)
}

// trimAddresses removes the white space that surrounds addresses copied from web pages and spreadsheets.
// Other arguments are not trimmed, because the spaces may be part of a name.
func trimAddresses(args []string) []string {
	out := slices.Clone(args)
	for i, arg := range out {
		flag, word := "", arg
		if strings.HasPrefix(arg, "-") {
			at := strings.IndexByte(arg, '=') + 1
			flag, word = arg[:at], arg[at:]
		}
		trimmed := textfile.Trim(word)
		if trimmed == word {
			continue
		}
		_, notRange := config.ParseAddrRange(trimmed)
		_, notHardware := configfile.ParseHardware(trimmed)
		if notRange == nil || notHardware == nil {
			out[i] = flag + trimmed
		}
	}
	return out
}

// rootCommand builds the command tree.
func rootCommand(inv *invocation.Invocation) *cobra.Command {
	root := &cobra.Command{
		Use:   "dhcpctl",
		Short: "Show and change a Port67 DHCP cluster",
		Long: `Show and change a Port67 DHCP cluster.

By default, dhcpctl connects to the node on this machine through the local socket. If
you have chosen a context (see dhcpctl context), it connects to that cluster instead.
You can connect to any node, because nodes forward changes to the leader.

dhcpctl status says whether anything is wrong. If one client gets no address, run
dhcpctl device with its name or hardware address.

Wherever a command accepts the prefix of a subnet, it also accepts the subnet's name.

An empty argument or flag is refused, except for free texts and for values that clear a
field. A flag that accepts one value cannot be given again with another value.

Exit codes: 0 success; 1 refused or failed; 2 wrong usage; 3 no quorum, or no node can
be reached; 4 dhcpctl rehearse found differences; 5 a reservation is stored, but
--old-device-gone has not freed its address or prefix.`,
		Example: `  dhcpctl status
  dhcpctl doctor
  dhcpctl device list --state without-address
  dhcpctl config apply dhcp.yaml
  dhcpctl explain --hardware 02:67:00:00:00:01 --link 10.67.0.0/16
  dhcpctl --server n1.example.org:6702 --cert admin.crt --key admin.key --ca ca.crt node list
  dhcpctl --context lab subnet list`,
		SilenceErrors:     true,
		SilenceUsage:      true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
		Args:              cobra.ArbitraryArgs,
		RunE:              cli.NounOnly,
		PersistentPreRunE: func(c *cobra.Command, _ []string) error { return inv.CheckFlags(c) },
	}
	cli.SetUsage(root, version())
	root.SetIn(inv.In)
	root.SetOut(inv.Out)
	root.SetErr(inv.Err)
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error { return cli.Usagef(c, "%v", err) })
	root.SetHelpCommand(helpCommand())
	inv.AddGlobalFlags(root.PersistentFlags())
	addGroups(inv, root)
	return root
}

// addGroups adds all commands, grouped by task, with the daily ones first.
func addGroups(inv *invocation.Invocation, root *cobra.Command) {
	group := func(title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
		for _, c := range commands {
			c.GroupID = title
		}
		root.AddCommand(commands...)
	}
	group("Every day", statusCommand(inv), deviceCommand(inv), leaseNoun(inv), reservationNoun(inv),
		subnetNoun(inv), blockNoun(inv), configNoun(inv), alarmNoun(inv), doctorCommand(inv), explainCommand(inv),
		eventsCommand(inv), topCommand(inv), consoleCommand(inv))
	group("Find faults", captureCommand(inv), checkNoun(inv), relayNoun(inv), inv.NeedsLinux(probeCommand(inv)),
		inv.NeedsLinux(loadCommand(inv)))
	group("Run the cluster", clusterNoun(inv), nodeNoun(inv), backupNoun(inv))
	group("Connect other systems", nameNoun(inv), zoneNoun(inv), receiverNoun(inv), sourceNoun(inv),
		migrate.SyncNoun(inv))
	group("Move from or to another server", migrate.ImportNoun(inv, importCSV(inv)),
		migrate.RehearseCommand(inv), exportNoun(inv))
	group("Access", loginCommand(inv), logoutCommand(inv), contextNoun(inv), userNoun(inv), auditNoun(inv))
	group("About dhcpctl", versionCommand(inv), completionCommand(inv), manCommand(inv))
	root.SetHelpCommandGroupID("About dhcpctl")
}

// helpCommand returns the help command. It is hidden, because it is only for users who do not know --help
// yet.
func helpCommand() *cobra.Command {
	return &cobra.Command{
		Use: "help [COMMAND]", Short: "Show the help of a command", Hidden: true, Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error {
			about, _, err := c.Root().Find(args)
			if err != nil {
				return err
			}
			return about.Help()
		},
	}
}

// isTerminal reports whether f is a terminal.
func isTerminal(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }

// Dhcpctl is the operator's tool: it shows and changes a Port67 cluster through the admin API of any node.
//
// Each noun of the command line has a file that contains its verbs. The other files are shared: connect.go
// connects to a node, context.go saves connection settings, output.go and encode.go print responses,
// errors.go prints errors and chooses exit codes, lostanswer.go recognises an unknown outcome, complete.go
// provides shell completion, and capturestream.go merges captures.
//
// This package is a shell.
package main

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"port67/cmd/internal/cli"
	"port67/internal/textfile"
	"port67/storage/config"
	"port67/storage/configfile"
)

func main() {
	enableEscapes(os.Stdout)
	enableEscapes(os.Stderr)
	os.Exit(run(os.Args[1:], terminal{
		in: os.Stdin, out: os.Stdout, err: os.Stderr, getenv: os.Getenv,
		interactive: isTerminal(os.Stdin) && isTerminal(os.Stderr), notLinux: runtime.GOOS != "linux",
		ownsProcess: true,
	}))
}

// terminal holds the standard streams and the environment of the tool.
type terminal struct {
	in          io.Reader
	out, err    io.Writer
	getenv      func(string) string
	interactive bool // a user is present and can answer prompts
	notLinux    bool // no node can run on this machine
	ownsProcess bool // nothing else runs in this process, so a command may tune the garbage collector
}

// tool holds the state of one invocation.
type tool struct {
	terminal
	link   *link // how to reach a node
	conn   *grpc.ClientConn
	format string // -o
	wait   time.Duration
	yes    bool
	dryRun bool
	stale  bool
	// context is the value of --context.
	context string
}

// run carries out one command line and returns the exit code.
func run(args []string, term terminal) int {
	term.out, term.err = &inert{to: term.out}, &inert{to: term.err}
	t := &tool{terminal: term}
	root := t.root()
	if slices.ContainsFunc(args, asksForCompletions) {
		t.complete(root)
	}
	root.SetArgs(trimAddresses(args))
	code := t.explain(root.Execute()) // explain may send another request to the node.
	if t.conn != nil {
		_ = t.conn.Close() // No call is pending.
	}
	return code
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

// root builds the command tree.
func (t *tool) root() *cobra.Command {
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

Exit codes: 0 success; 1 refused or failed; 2 wrong usage; 3 no quorum, or no node can
be reached; 4 dhcpctl rehearse found differences.`,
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
		RunE:              nounOnly,
		PersistentPreRunE: func(c *cobra.Command, _ []string) error { return t.checkFlags(c) },
	}
	cli.SetUsage(root, version())
	root.SetIn(t.in)
	root.SetOut(t.out)
	root.SetErr(t.err)
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error { return usagef(c, "%v", err) })
	root.SetHelpCommand(helpCommand())
	t.link = &link{notLinux: t.notLinux}
	t.link.flags(root.PersistentFlags(), t.getenv)
	root.PersistentFlags().StringVar(&t.context, "context", "",
		"saved connection to use; see dhcpctl context (PORT67_CONTEXT)")
	root.PersistentFlags().StringVarP(&t.format, "output", "o", "table",
		"output format: table, wide (with more columns), json or yaml; csv for reservation list and lease list")
	root.PersistentFlags().DurationVar(&t.wait, "timeout", 0,
		"how long to wait for an answer (default 15s, longer for some commands)")
	t.addGroups(root)
	return root
}

// addGroups adds all commands, grouped by task, with the daily ones first.
func (t *tool) addGroups(root *cobra.Command) {
	group := func(title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
		for _, c := range commands {
			c.GroupID = title
		}
		root.AddCommand(commands...)
	}
	group("Every day", t.statusCommand(), t.deviceCommand(), t.leaseNoun(), t.reservationNoun(), t.subnetNoun(),
		t.blockNoun(), t.configNoun(), t.alarmNoun(), t.doctorCommand(), t.explainCommand(), t.eventsCommand(),
		t.topCommand(), t.consoleCommand())
	group("Find faults", t.captureCommand(), t.checkNoun(), t.relayNoun(), t.needsLinux(t.probeCommand()),
		t.needsLinux(t.loadCommand()))
	group("Run the cluster", t.clusterNoun(), t.nodeNoun(), t.backupNoun())
	group("Connect other systems", t.nameNoun(), t.zoneNoun(), t.receiverNoun(), t.sourceNoun(), t.syncNoun())
	group("Move from or to another server", t.importNoun(), t.rehearseCommand(), t.exportNoun())
	group("Access", t.loginCommand(), t.logoutCommand(), t.contextNoun(), t.userNoun(), t.auditNoun())
	group("About dhcpctl", t.versionCommand(), t.completionCommand(), t.manCommand())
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

// noun returns a command that only holds verbs.
func noun(use, short, long string, verbs ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Long: long, Args: cobra.ArbitraryArgs, RunE: nounOnly}
	c.AddCommand(verbs...)
	return c
}

// nounOnly reports a missing or unknown verb.
func nounOnly(c *cobra.Command, args []string) error {
	if len(args) == 0 && !c.HasParent() {
		return c.Help()
	}
	var verbs []string
	for _, v := range c.Commands() {
		if !v.Hidden {
			verbs = append(verbs, v.Name())
		}
	}
	if len(args) == 0 {
		return usagef(c, "%s: a command is missing: use one of %s", c.CommandPath(), joinList(verbs))
	}
	c.SuggestionsMinimumDistance = 2 // edit distance
	if near := c.SuggestionsFor(args[0]); len(near) > 0 {
		return usagef(c, "%s: unknown command %q: did you mean %s", c.CommandPath(), args[0], joinList(near))
	}
	return usagef(c, "%s: unknown command %q: use one of %s", c.CommandPath(), args[0], joinList(verbs))
}

// needsLinux makes a command refuse to run on other systems, before it checks its arguments.
func (t *tool) needsLinux(c *cobra.Command) *cobra.Command {
	c.Long += "\n\nThis command needs Linux."
	if t.notLinux {
		c.Args = func(c *cobra.Command, _ []string) error {
			return fmt.Errorf("%s needs Linux: run it on a Linux machine",
				strings.TrimPrefix(c.CommandPath(), "dhcpctl "))
		}
	}
	return c
}

// changes adds --dry-run, which every command that changes something has.
func (t *tool) changes(c *cobra.Command) *cobra.Command {
	c.Flags().BoolVar(&t.dryRun, "dry-run", false,
		"check the request and show what it would do, but change nothing")
	return c
}

// asks adds --yes and --dry-run to a command that asks for confirmation.
func (t *tool) asks(c *cobra.Command) *cobra.Command {
	c.Flags().BoolVarP(&t.yes, "yes", "y", false, "do not ask for confirmation")
	return t.changes(c)
}

// reads adds --stale to a read command that normally waits for the leader.
func (t *tool) reads(c *cobra.Command) *cobra.Command {
	c.Flags().BoolVar(&t.stale, "stale", false,
		"read the node's own copy of the data; this needs no quorum, but the data may be out of date")
	return c
}

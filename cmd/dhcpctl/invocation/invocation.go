// Package invocation holds what the commands of one run of dhcpctl share: the terminal, the global flags, the
// connection to a node, the choice of the output format, confirmations, and the exit code.
//
// This package is a shell.
package invocation

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/grpc"

	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/wallclock"
)

// Terminal holds the standard streams and the environment of dhcpctl.
type Terminal struct {
	In          io.Reader
	Out, Err    io.Writer
	Getenv      func(string) string
	Environ     []string // NAME=VALUE for each variable, so that an empty variable differs from an unset one
	Interactive bool     // a user is present and can answer prompts
	NotLinux    bool     // no node can run on this machine
	OwnsProcess bool     // nothing else runs in this process, so a command may tune the garbage collector
	// Sleep waits for d, and returns false if ctx is done first. If it is nil, New chooses the real clock.
	Sleep func(ctx context.Context, d time.Duration) bool
}

// Invocation holds the state of one run of dhcpctl: its terminal, its shared flags, and its connection.
type Invocation struct {
	Terminal
	Link *Link // how to reach a node

	Format      string        // -o
	ContextName string        // --context
	Timeout     time.Duration // --timeout; 0 if the flag is not set
	Yes         bool          // --yes
	DryRun      bool          // --dry-run
	Stale       bool          // --stale

	conn    *grpc.ClientConn
	command *cobra.Command // nil until its flags are checked
}

// New returns an invocation that has no connection yet. version is the version of dhcpctl.
func New(term Terminal, version string) *Invocation {
	if term.Sleep == nil {
		term.Sleep = wallclock.Sleep
	}
	return &Invocation{Terminal: term, Link: &Link{version: version, notLinux: term.NotLinux}}
}

// AddGlobalFlags adds the flags that every command has.
func (inv *Invocation) AddGlobalFlags(f *pflag.FlagSet) {
	inv.Link.addFlags(f, inv.Getenv)
	f.StringVar(&inv.ContextName, "context", "",
		"saved connection to use; see dhcpctl context (PORT67_CONTEXT)")
	f.StringVarP(&inv.Format, "output", "o", "table",
		"output format: table, wide (with more columns), json or yaml; csv for lists of subnets, "+
			"reservations and leases")
	f.DurationVar(&inv.Timeout, "timeout", 0,
		"how long to wait for an answer (default 15s, longer for some commands)")
}

// Changes adds --dry-run, which every command that changes something has.
func (inv *Invocation) Changes(c *cobra.Command) *cobra.Command {
	c.Flags().BoolVar(&inv.DryRun, "dry-run", false,
		"check the request and show what it would do, but change nothing")
	return c
}

// Asks adds --yes and --dry-run to a command that asks for confirmation.
func (inv *Invocation) Asks(c *cobra.Command) *cobra.Command {
	c.Flags().BoolVarP(&inv.Yes, "yes", "y", false, "do not ask for confirmation")
	return inv.Changes(c)
}

// Reads adds --stale to a read command that normally waits for the leader.
func (inv *Invocation) Reads(c *cobra.Command) *cobra.Command {
	c.Flags().BoolVar(&inv.Stale, "stale", false,
		"read the node's own copy of the data; this needs no quorum, but the data may be out of date")
	return c
}

// NeedsLinux makes a command refuse to run on other systems, before it checks its arguments.
func (inv *Invocation) NeedsLinux(c *cobra.Command) *cobra.Command {
	c.Long += "\n\nThis command needs Linux."
	if inv.NotLinux {
		c.Args = func(c *cobra.Command, _ []string) error {
			return fmt.Errorf("%s needs Linux: run it on a Linux machine",
				strings.TrimPrefix(c.CommandPath(), "dhcpctl "))
		}
	}
	return c
}

// CheckFlags validates the global flags before a command runs.
func (inv *Invocation) CheckFlags(c *cobra.Command) error {
	inv.command = c
	if c.Flags().Changed("cert") && !c.Flags().Changed("token-file") {
		inv.Link.Token = "" // A token from the environment would take precedence over the flag.
	}
	if inv.Timeout < 0 {
		return &cli.UsageError{Text: fmt.Sprintf("--timeout %v: must not be negative", inv.Timeout),
			Command: "dhcpctl"}
	}
	if slices.Contains(Formats(), inv.Format) || inv.Format == FormatCSV && c.Annotations[FormatCSV] != "" {
		return nil
	}
	if inv.Format == FormatCSV {
		return cli.Usagef(c, "%s: -o csv is only for dhcpctl subnet list, reservation list and lease list",
			c.CommandPath())
	}
	return &cli.UsageError{
		Text: fmt.Sprintf("-o %s: must be one of %s", inv.Format, output.Join(Formats())), Command: "dhcpctl",
	}
}

// FormatCSV is the value of -o for spreadsheet output. Only some list commands support it.
const FormatCSV = "csv"

// Tabular marks a command as supporting -o csv.
func Tabular(c *cobra.Command) *cobra.Command { return annotate(c, FormatCSV) }

// annotate gives a command a property.
func annotate(c *cobra.Command, property string) *cobra.Command {
	if c.Annotations == nil {
		c.Annotations = map[string]string{}
	}
	c.Annotations[property] = "yes"
	return c
}

// Formats returns the values of -o that every command supports.
func Formats() []string { return []string{"table", "wide", "json", "yaml"} }

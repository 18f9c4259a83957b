package cli

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// This file prints the usage texts of both programs without Cobra's templates. A program that can run
// a template keeps every exported method of all its types, because the template could call any of them. Those
// methods would make up a sixth of the program.

// plainSwitch hides the method IsBoolFlag of a value, so that pflag does not print [=true|false] after the
// name of every switch. The flag still needs no value, because its NoOptDefVal stays.
type plainSwitch struct{ pflag.Value }

// hideSwitchValues makes the boolean flags of c plain switches.
func hideSwitchValues(c *cobra.Command) {
	hide := func(f *pflag.Flag) {
		if f.Value.Type() == "bool" {
			f.Value = plainSwitch{f.Value}
		}
	}
	c.LocalFlags().VisitAll(hide)
	c.InheritedFlags().VisitAll(hide)
}

// SetUsage sets the usage function of root and all its commands, and adds the flag --version to root.
func SetUsage(root *cobra.Command, version string) {
	usual := new(cobra.Command).UsageFunc()
	root.SetUsageFunc(func(c *cobra.Command) error {
		hideSwitchValues(c)
		if !c.HasAvailableSubCommands() || strings.Contains(c.Use, " ") && c.HasParent() {
			return usual(c)
		}
		// The command requires a subcommand, so its usage must have no line without one.
		var text bytes.Buffer
		out := c.OutOrStderr()
		c.SetOut(&text)
		err := usual(c)
		c.SetOut(out)
		fmt.Fprint(out, strings.Replace(text.String(), "\n  "+c.UseLine(), "", 1))
		return err
	})
	root.Flags().BoolP("version", "v", false, "version for "+root.Name())
	run := root.RunE
	root.RunE = func(c *cobra.Command, args []string) error {
		if asked, err := c.Flags().GetBool("version"); err == nil && asked {
			fmt.Fprintln(c.OutOrStdout(), root.Name(), version)
			return nil
		}
		return run(c, args)
	}
}

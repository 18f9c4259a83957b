package invocation

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"port67/client/contexts"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
)

// CheckVariables returns a usage error if a variable that chooses the cluster is set but empty, and nothing
// else chooses one. The command would reach the default cluster instead.
func (inv *Invocation) CheckVariables(c *cobra.Command) error {
	variables := []string{"PORT67_CONTEXT", "DHCPCTL_SERVER", "DHCPCTL_SOCKET"}
	if slices.ContainsFunc([]string{"context", "server", "socket"}, c.Flags().Changed) ||
		slices.ContainsFunc(variables, func(name string) bool { return inv.Getenv(name) != "" }) {
		return nil
	}
	for _, name := range variables {
		if slices.Contains(inv.Environ, name+"=") {
			return cli.Usagef(c, "%s is set but empty: give it a value, or unset it to use the default cluster", name)
		}
	}
	return nil
}

// applyContext fills in the connection settings that the command line omits. It uses the context given with
// --context. Without that flag, and if the environment names no node, it uses PORT67_CONTEXT or the default
// context. Flags take precedence over the context, and environment variables take precedence over a context
// that was not named on the command line.
func (inv *Invocation) applyContext(c *cobra.Command) error {
	flags := c.Flags()
	name, named := inv.ContextName, flags.Changed("context")
	switch {
	case named && flags.Changed("socket"):
		return cli.Usagef(c, "--socket and --context cannot be used together")
	case named:
	case flags.Changed("socket"), inv.Getenv("DHCPCTL_SOCKET") != "", inv.Getenv("DHCPCTL_SERVER") != "":
		return nil
	default:
		name = inv.Getenv("PORT67_CONTEXT")
	}
	if name == contexts.Local {
		inv.Link.Servers = nil
		return nil
	}
	file, err := contexts.Read(inv.Getenv)
	switch {
	case err == nil:
	case name == "" && (flags.Changed("server") || errors.Is(err, contexts.ErrNoHome)):
		return nil // The command line may have all the required settings.
	default:
		return err
	}
	if name == "" {
		if name = file.Current; name == "" {
			return nil
		}
	}
	i := file.Find(name)
	if i < 0 {
		return cli.Usagef(c, "context %s: not found: use one of %s, or create it with dhcpctl "+
			"context add %s", name, output.Join(file.Names()), name)
	}
	inv.Link.take(&file.Contexts[i], func(flag, variable string) bool {
		return flags.Changed(flag) || !named && inv.Getenv(variable) != ""
	})
	return nil
}

// take copies the settings of a context, except those for which given returns true.
func (l *Link) take(s *contexts.Context, given func(flag, variable string) bool) {
	l.context = s.Name
	if !given("server", "DHCPCTL_SERVER") {
		l.Servers = s.Servers
		if s.Socket != "" {
			l.Socket = s.Socket
		}
	}
	for _, f := range []struct {
		flag, variable string
		to             *string
		value          string
	}{
		{"cert", "DHCPCTL_CERT", &l.Cert, s.Cert}, {"key", "DHCPCTL_KEY", &l.Key, s.Key},
		{"ca", "DHCPCTL_CA", &l.CA, s.CA}, {"token-file", "DHCPCTL_TOKEN_FILE", &l.Token, s.Token},
	} {
		if !given(f.flag, f.variable) {
			*f.to = f.value
		}
	}
	if given("cert", "DHCPCTL_CERT") && !given("token-file", "DHCPCTL_TOKEN_FILE") {
		l.Token = "" // A saved token would take precedence over the certificate.
	}
}

// UseContext connects with the settings of a context, whatever the flags and the environment say.
func (inv *Invocation) UseContext(c *cobra.Command, s *contexts.Context) error {
	inv.Link.take(s, func(string, string) bool { return false })
	conn, err := inv.Link.Connect(inv.preference(c)...)
	inv.conn = conn
	return err
}

// Flag is a global flag with its value.
type Flag struct {
	Name, Value string
	IsPath      bool
}

// ConnectionFlags returns the flags with which another run connects like c, without the environment. It names
// a context instead of its settings, so that the other run reads their current values.
func (inv *Invocation) ConnectionFlags(c *cobra.Command) (flags []Flag, err error) {
	if err := inv.chooseLink(c); err != nil {
		return nil, err
	}
	l := inv.Link
	named := c.Flags().Changed("context")
	switch {
	case l.context != "":
		flags = append(flags, Flag{Name: "context", Value: l.context})
	case len(l.Servers) == 0: // A later default context must not lead the other run to another cluster.
		flags = append(flags, Flag{"socket", l.Socket, true})
	}
	remote := len(l.Servers) > 0
	for _, f := range []struct {
		Flag
		variable string
		applies  bool
	}{
		{Flag{"server", strings.Join(l.Servers, ","), false}, "DHCPCTL_SERVER", remote},
		{Flag{"ca", l.CA, true}, "DHCPCTL_CA", remote},
		{Flag{"cert", l.Cert, true}, "DHCPCTL_CERT", remote && l.Token == ""},
		{Flag{"key", l.Key, true}, "DHCPCTL_KEY", remote && l.Token == ""},
		{Flag{"token-file", l.Token, true}, "DHCPCTL_TOKEN_FILE", remote && l.Token != ""},
		{Flag{"timeout", inv.Timeout.String(), false}, "", inv.Timeout > 0},
	} {
		if f.applies && (c.Flags().Changed(f.Name) || !named && inv.Getenv(f.variable) != "") {
			flags = append(flags, f.Flag)
		}
	}
	return flags, nil
}

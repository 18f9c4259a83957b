package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/spf13/cobra"

	"port67/client/contexts"
	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
)

// contextNoun returns the commands for saved connections to clusters.
func contextNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("context", "Save connections to clusters, and switch between them",
		`Save connections to clusters, and switch between them. A context contains either the
path of a local socket, or the addresses of nodes and the paths of the files that are
needed to connect to them.

dhcpctl uses the context given with --context, otherwise the one in PORT67_CONTEXT,
otherwise the one chosen with dhcpctl context use. Connection flags such as --server or
--cert override individual values. If DHCPCTL_SERVER or DHCPCTL_SOCKET is set, a context
is used only if you give --context. The context named local is the node on this machine.
dhcpctl fails if one of these three environment variables is set but empty, and no other
setting selects a cluster.

Contexts are stored in $XDG_CONFIG_HOME/port67/contexts.yaml. XDG_CONFIG_HOME defaults
to ~/.config, and on Windows to %AppData%.`,
		contextAdd(inv), contextList(inv), contextUse(inv), contextDelete(inv))
}

// contextAdd returns the command that saves a connection to a cluster.
func contextAdd(inv *invocation.Invocation) *cobra.Command {
	var use, replace bool
	c := &cobra.Command{
		Use:   "add NAME",
		Short: "Save a connection to a cluster",
		Long: `Save a connection to a cluster. Give the same flags with which you would connect:
--server and --ca, with --cert and --key or with --token-file; or only --socket. The
files are checked, but not copied. No node is contacted.`,
		Example: `  dhcpctl context add lab --server n1.example.org:6702,n2.example.org:6702 \
    --cert admin.crt --key admin.key --ca ca.crt --use`,
		Args: cli.Exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			s, err := newContext(inv, c, args[0])
			if err != nil {
				return err
			}
			f, err := contexts.Read(inv.Getenv)
			if err != nil {
				return err
			}
			switch i := f.Find(s.Name); {
			case i < 0:
				f.Contexts = append(f.Contexts, s)
			case !replace:
				return fmt.Errorf("context %s: the name is in use: add --replace, or choose another name",
					s.Name)
			default:
				f.Contexts[i] = s
			}
			hint := "; use it with --context " + s.Name
			if use {
				f.Current, hint = s.Name, "; it is the default now"
			}
			return changeContexts(inv, f, fmt.Sprintf("context %s saved%s", s.Name, hint))
		},
	}
	c.Flags().BoolVar(&use, "use", false, "make this context the default")
	c.Flags().BoolVar(&replace, "replace", false, "overwrite a context of the same name")
	return inv.Changes(c)
}

// contextName matches valid context names.
var contextName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

// newContext builds a context from the connection flags and validates it.
func newContext(inv *invocation.Invocation, c *cobra.Command, name string) (contexts.Context, error) {
	s := contexts.Context{Name: name}
	switch {
	case !contextName.MatchString(name):
		return s, cli.Usagef(c, "context %q: a name must consist of 1 to 63 letters, digits, hyphens, dots "+
			"and underscores", name)
	case name == contexts.Local:
		return s, cli.Usagef(c, "context %s: this name is reserved for the node on this machine: choose "+
			"another name", name)
	case c.Flags().Changed("socket") && c.Flags().Changed("server"):
		return s, cli.Usagef(c, "--socket and --server cannot be used together")
	case c.Flags().Changed("socket"):
		path, err := filepath.Abs(inv.Link.Socket)
		s.Socket = path
		return s, err
	case len(inv.Link.Servers) == 0:
		return s, cli.Usagef(c, "%s: --server is missing: give --server with --cert, --key and --ca, or "+
			"give --socket", c.CommandPath())
	}
	if err := inv.Link.Check(c); err != nil {
		return s, err
	}
	s.Servers = inv.Link.Servers
	for _, f := range []struct {
		to   *string
		path string
	}{{&s.CA, inv.Link.CA}, {&s.Cert, inv.Link.Cert}, {&s.Key, inv.Link.Key}, {&s.Token, inv.Link.Token}} {
		if f.path == "" {
			continue // A token replaces the certificate and key.
		}
		path, err := filepath.Abs(f.path)
		if err != nil {
			return s, err
		}
		*f.to = path
	}
	return s, nil
}

// changeContexts saves the contexts, except in a dry run. It prints line for people, or all contexts for
// programs.
func changeContexts(inv *invocation.Invocation, f contexts.File, line string) error {
	if inv.DryRun {
		line = "dry run, nothing changed: " + line
	} else if err := f.Write(inv.Getenv); err != nil {
		return err
	}
	return inv.ShowFields(contextFields(f), func(bool) error {
		_, err := fmt.Fprintln(inv.Out, line)
		return err
	})
}

// contextFields returns the contexts for JSON and YAML output.
func contextFields(f contexts.File) []output.Field {
	items := []any{}
	for _, s := range f.Contexts {
		servers := []any{}
		for _, server := range s.Servers {
			servers = append(servers, server)
		}
		items = append(items, []output.Field{
			{Name: "name", Value: s.Name}, {Name: "servers", Value: servers}, {Name: "ca", Value: s.CA},
			{Name: "cert", Value: s.Cert},
			{Name: "key", Value: s.Key}, {Name: "token_file", Value: s.Token}, {Name: "socket", Value: s.Socket},
		})
	}
	return []output.Field{{Name: "current", Value: nameOr(f.Current, contexts.Local)},
		{Name: "contexts", Value: items}}
}

// contextList returns the command that lists the contexts.
func contextList(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List the saved contexts",
		Long:    "List the saved contexts. * marks the default.",
		Example: "  dhcpctl context list",
		Args:    cli.Exactly(),
		RunE: func(*cobra.Command, []string) error {
			f, err := contexts.Read(inv.Getenv)
			if err != nil {
				return err
			}
			return inv.ShowFields(contextFields(f), func(wide bool) error {
				table := output.Table{Columns: []string{"CONTEXT", "NODES", "+CERTIFICATE", "+KEY", "+AUTHORITY"}}
				local := contexts.Context{Name: contexts.Local, Socket: invocation.SocketDefault}
				for _, s := range append([]contexts.Context{local}, f.Contexts...) {
					name := s.Name
					if name == nameOr(f.Current, contexts.Local) {
						name += " *"
					}
					table.Add(name, output.Join(s.Servers)+s.Socket, output.OrNone(s.Cert), output.OrNone(s.Key),
						output.OrNone(s.CA))
				}
				return table.Print(inv.Out, wide)
			})
		},
	}
}

// contextUse returns the command that chooses the default context.
func contextUse(inv *invocation.Invocation) *cobra.Command {
	return inv.Changes(&cobra.Command{
		Use:               "use NAME",
		Short:             "Choose the default context",
		Long:              "Choose the default context. The context named local is the node on this machine.",
		Example:           "  dhcpctl context use lab\n  dhcpctl context use local",
		Args:              cli.Exactly("NAME"),
		ValidArgsFunction: completeWith(inv, contextNames),
		RunE: func(c *cobra.Command, args []string) error {
			f, err := findContext(inv, c, args[0])
			if err != nil {
				return err
			}
			f.Current = args[0]
			if args[0] == contexts.Local {
				f.Current = ""
			}
			return changeContexts(inv, f, fmt.Sprintf("context %s is the default now", args[0]))
		},
	})
}

// findContext reads the contexts, and returns a usage error if name is not one of them.
func findContext(inv *invocation.Invocation, c *cobra.Command, name string) (contexts.File, error) {
	f, err := contexts.Read(inv.Getenv)
	if err == nil && !slices.Contains(f.Names(), name) {
		err = cli.Usagef(c, "context %s: not found: use one of %s", name, output.Join(f.Names()))
	}
	return f, err
}

// contextDelete returns the command that deletes a context.
func contextDelete(inv *invocation.Invocation) *cobra.Command {
	return inv.Changes(&cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a context",
		Long: `Delete a context. The token of a login is deleted too, but certificates and keys are not.
If the context was the default, the node on this machine becomes the default.`,
		Example:           "  dhcpctl context delete lab",
		Args:              cli.Exactly("NAME"),
		ValidArgsFunction: completeWith(inv, contextNames),
		RunE: func(c *cobra.Command, args []string) error {
			f, err := findContext(inv, c, args[0])
			if err != nil {
				return err
			}
			i := f.Find(args[0])
			if i < 0 {
				return cli.Usagef(c, "context %s: cannot be deleted: it is the node on this machine", args[0])
			}
			forgetLogin(inv, &f.Contexts[i])
			f.Contexts = slices.Delete(f.Contexts, i, i+1)
			line := fmt.Sprintf("context %s deleted", args[0])
			if f.Current == args[0] {
				f.Current = ""
				line += "; the default is the node on this machine now"
			}
			return changeContexts(inv, f, line)
		},
	})
}

// contextNames lists the context names for shell completion.
func contextNames(inv *invocation.Invocation, _ *cobra.Command, _ string) ([]string, error) {
	f, err := contexts.Read(inv.Getenv)
	return f.Names(), err
}

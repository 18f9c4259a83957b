package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/spf13/cobra"

	"port67/client/contexts"
)

// contextNoun returns the commands for saved connections to clusters.
func (t *tool) contextNoun() *cobra.Command {
	return noun("context", "Save connections to clusters, and switch between them",
		`Save connections to clusters, and switch between them. A context contains either the
path of a local socket, or the addresses of nodes and the paths of the files that are
needed to connect to them.

dhcpctl uses the context given with --context, otherwise the one in PORT67_CONTEXT,
otherwise the one chosen with dhcpctl context use. Connection flags such as --server or
--cert override individual values. If DHCPCTL_SERVER or DHCPCTL_SOCKET is set, a context
is used only if you give --context. The context named local is the node on this machine.

Contexts are stored in $XDG_CONFIG_HOME/port67/contexts.yaml. XDG_CONFIG_HOME defaults
to ~/.config, and on Windows to %AppData%.`,
		t.contextAdd(), t.contextList(), t.contextUse(), t.contextDelete())
}

// contextAdd returns the command that saves a connection to a cluster.
func (t *tool) contextAdd() *cobra.Command {
	var use, replace bool
	c := &cobra.Command{
		Use:   "add NAME",
		Short: "Save a connection to a cluster",
		Long: `Save a connection to a cluster. Give the same flags with which you would connect:
--server and --ca, with --cert and --key or with --token-file; or only --socket. The
files are checked, but not copied. No node is contacted.`,
		Example: `  dhcpctl context add lab --server n1.example.org:6702,n2.example.org:6702 \
    --cert admin.crt --key admin.key --ca ca.crt --use`,
		Args: exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			s, err := t.newContext(c, args[0])
			if err != nil {
				return err
			}
			f, err := contexts.Read(t.getenv)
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
			return t.changeContexts(f, fmt.Sprintf("context %s saved%s", s.Name, hint))
		},
	}
	c.Flags().BoolVar(&use, "use", false, "make this context the default")
	c.Flags().BoolVar(&replace, "replace", false, "overwrite a context of the same name")
	return t.changes(c)
}

// contextName matches valid context names.
var contextName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

// newContext builds a context from the connection flags and validates it.
func (t *tool) newContext(c *cobra.Command, name string) (contexts.Context, error) {
	s := contexts.Context{Name: name}
	switch {
	case !contextName.MatchString(name):
		return s, usagef(c, "context %q: a name must consist of 1 to 63 letters, digits, hyphens, dots "+
			"and underscores", name)
	case name == contexts.Local:
		return s, usagef(c, "context %s: this name is reserved for the node on this machine: choose "+
			"another name", name)
	case c.Flags().Changed("socket") && c.Flags().Changed("server"):
		return s, usagef(c, "--socket and --server cannot be used together")
	case c.Flags().Changed("socket"):
		path, err := filepath.Abs(t.link.socket)
		s.Socket = path
		return s, err
	case len(t.link.servers) == 0:
		return s, usagef(c, "%s: --server is missing: give --server with --cert, --key and --ca, or "+
			"give --socket", c.CommandPath())
	}
	if err := t.link.checkServers(c); err != nil {
		return s, err
	}
	if _, err := t.link.tlsConfig(); err != nil {
		return s, err
	}
	s.Servers = t.link.servers
	for _, f := range []struct {
		to   *string
		path string
	}{{&s.CA, t.link.ca}, {&s.Cert, t.link.cert}, {&s.Key, t.link.key}, {&s.Token, t.link.token}} {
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
func (t *tool) changeContexts(f contexts.File, line string) error {
	if t.dryRun {
		line = "dry run, nothing changed: " + line
	} else if err := f.Write(t.getenv); err != nil {
		return err
	}
	return t.showFields(contextFields(f), func(bool) error {
		_, err := fmt.Fprintln(t.out, line)
		return err
	})
}

// contextFields returns the contexts for JSON and YAML output.
func contextFields(f contexts.File) []field {
	items := []any{}
	for _, s := range f.Contexts {
		servers := []any{}
		for _, server := range s.Servers {
			servers = append(servers, scalar(server))
		}
		items = append(items, []field{
			{"name", scalar(s.Name)}, {"servers", servers}, {"ca", scalar(s.CA)}, {"cert", scalar(s.Cert)},
			{"key", scalar(s.Key)}, {"token_file", scalar(s.Token)}, {"socket", scalar(s.Socket)},
		})
	}
	return []field{{"current", scalar(nameOr(f.Current, contexts.Local))}, {"contexts", items}}
}

// contextList returns the command that lists the contexts.
func (t *tool) contextList() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List the saved contexts",
		Long:    "List the saved contexts. * marks the default.",
		Example: "  dhcpctl context list",
		Args:    exactly(),
		RunE: func(*cobra.Command, []string) error {
			f, err := contexts.Read(t.getenv)
			if err != nil {
				return err
			}
			return t.showFields(contextFields(f), func(wide bool) error {
				table := columns{names: []string{"CONTEXT", "NODES", "+CERTIFICATE", "+KEY", "+AUTHORITY"}}
				local := contexts.Context{Name: contexts.Local, Socket: socketDefault}
				for _, s := range append([]contexts.Context{local}, f.Contexts...) {
					name := s.Name
					if name == nameOr(f.Current, contexts.Local) {
						name += " *"
					}
					table.add(name, joinList(s.Servers)+s.Socket, orNone(s.Cert), orNone(s.Key), orNone(s.CA))
				}
				return table.print(t.out, wide)
			})
		},
	}
}

// contextUse returns the command that chooses the default context.
func (t *tool) contextUse() *cobra.Command {
	return t.changes(&cobra.Command{
		Use:               "use NAME",
		Short:             "Choose the default context",
		Long:              "Choose the default context. The context named local is the node on this machine.",
		Example:           "  dhcpctl context use lab\n  dhcpctl context use local",
		Args:              exactly("NAME"),
		ValidArgsFunction: t.completeWith(t.contextNames),
		RunE: func(c *cobra.Command, args []string) error {
			f, err := t.findContext(c, args[0])
			if err != nil {
				return err
			}
			f.Current = args[0]
			if args[0] == contexts.Local {
				f.Current = ""
			}
			return t.changeContexts(f, fmt.Sprintf("context %s is the default now", args[0]))
		},
	})
}

// findContext reads the contexts, and returns a usage error if name is not one of them.
func (t *tool) findContext(c *cobra.Command, name string) (contexts.File, error) {
	f, err := contexts.Read(t.getenv)
	if err == nil && !slices.Contains(f.Names(), name) {
		err = usagef(c, "context %s: not found: use one of %s", name, joinList(f.Names()))
	}
	return f, err
}

// contextDelete returns the command that deletes a context.
func (t *tool) contextDelete() *cobra.Command {
	return t.changes(&cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a context",
		Long: `Delete a context. The token of a login is deleted too, but certificates and keys are not.
If the context was the default, the node on this machine becomes the default.`,
		Example:           "  dhcpctl context delete lab",
		Args:              exactly("NAME"),
		ValidArgsFunction: t.completeWith(t.contextNames),
		RunE: func(c *cobra.Command, args []string) error {
			f, err := t.findContext(c, args[0])
			if err != nil {
				return err
			}
			i := f.Find(args[0])
			if i < 0 {
				return usagef(c, "context %s: cannot be deleted: it is the node on this machine", args[0])
			}
			t.forgetLogin(&f.Contexts[i])
			f.Contexts = slices.Delete(f.Contexts, i, i+1)
			line := fmt.Sprintf("context %s deleted", args[0])
			if f.Current == args[0] {
				f.Current = ""
				line += "; the default is the node on this machine now"
			}
			return t.changeContexts(f, line)
		},
	})
}

// contextNames lists the context names for shell completion.
func (t *tool) contextNames(*cobra.Command, string) ([]string, error) {
	f, err := contexts.Read(t.getenv)
	return f.Names(), err
}

// applyContext fills in the connection settings that the command line omits. It uses the context given with
// --context. Without that flag, and if the environment names no node, it uses PORT67_CONTEXT or the default
// context. Flags take precedence over the context, and environment variables take precedence over a context
// that was not named on the command line.
func (t *tool) applyContext(c *cobra.Command) error {
	flags := c.Flags()
	name, named := t.context, flags.Changed("context")
	switch {
	case named && flags.Changed("socket"):
		return usagef(c, "--socket and --context cannot be used together")
	case named:
	case flags.Changed("socket"), t.getenv("DHCPCTL_SOCKET") != "", t.getenv("DHCPCTL_SERVER") != "":
		return nil
	default:
		name = t.getenv("PORT67_CONTEXT")
	}
	if name == contexts.Local {
		t.link.servers = nil
		return nil
	}
	file, err := contexts.Read(t.getenv)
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
		return usagef(c, "context %s: not found: use one of %s, or create it with dhcpctl "+
			"context add %s", name, joinList(file.Names()), name)
	}
	t.link.take(&file.Contexts[i], func(flag, variable string) bool {
		return flags.Changed(flag) || !named && t.getenv(variable) != ""
	})
	return nil
}

// take copies the settings of a context, except those for which given returns true.
func (l *link) take(s *contexts.Context, given func(flag, variable string) bool) {
	l.context = s.Name
	if !given("server", "DHCPCTL_SERVER") {
		l.servers = s.Servers
		if s.Socket != "" {
			l.socket = s.Socket
		}
	}
	for _, f := range []struct {
		flag, variable string
		to             *string
		value          string
	}{
		{"cert", "DHCPCTL_CERT", &l.cert, s.Cert}, {"key", "DHCPCTL_KEY", &l.key, s.Key},
		{"ca", "DHCPCTL_CA", &l.ca, s.CA}, {"token-file", "DHCPCTL_TOKEN_FILE", &l.token, s.Token},
	} {
		if !given(f.flag, f.variable) {
			*f.to = f.value
		}
	}
	if given("cert", "DHCPCTL_CERT") && !given("token-file", "DHCPCTL_TOKEN_FILE") {
		l.token = "" // A saved token would take precedence over the certificate.
	}
}

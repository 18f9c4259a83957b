package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/signal"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"port67/cluster"
	"port67/cluster/logcodec"
	"port67/cmd/internal/cli"
	"port67/cmd/port67d/node"
	"port67/internal/humanize"
	"port67/internal/readtext"
	"port67/internal/shellquote"
	"port67/internal/textfile"
	"port67/server/boot/bootserver"
	"port67/server/dhcp/classify"
	"port67/storage"
	"port67/storage/backup"
	"port67/storage/config"
	"port67/storage/configfile"
)

func initCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "init [--node FILE] [--config FILE] [--restore FILE]",
		Short: "Create a new cluster, with this node as its first member",
		Long: `Create a new cluster, with this node as its first member. This creates the node's data
folder, a certificate authority, and certificates for the node and for a first
administrator. If the node file or the configuration has an error, nothing is created.
Start the node afterwards with port67d run.

With --restore, the new cluster continues with the leases, configuration and accounts of
a lost cluster. They are read from a backup, or from the data folder of a stopped node.
The backup may contain credentials and reservation labels that were withdrawn later. So
no restored credential works, and boot scripts and options that depend on labels are not
served, until you run dhcpctl cluster recovery confirm.`,
		Example: `  port67d init --config dhcp.yaml
  port67d init --restore port67.backup --identity backup.key`,
		Args:    noArguments,
		PreRunE: checkRestoreFlags,
	}
	settings := nodeFlags(cmd)
	names := cmd.Flags().StringArray("config", nil, "configuration of the cluster; repeat it for parts "+
		"(default: none; use dhcpctl config apply later)")
	archive := cmd.Flags().String("restore", "",
		"restore from this backup and the incremental backups next to it, or from a data folder")
	wish := backup.RestoreOptions{Decode: logcodec.Decode}
	cmd.Flags().StringVar(&wish.Identity, "identity", "",
		"file with an age identity (private key) to decrypt the backup")
	cmd.Flags().StringVar(&wish.Passphrase, "passphrase-file", "",
		"file with the passphrase of the backup in its first line")
	cmd.Flags().TimeVar(&wish.Until, "until", time.Time{}, []string{time.RFC3339},
		"restore the state at this time, as in 2026-11-24T14:02:00Z (default: the latest)")
	var trusted storage.ConfirmRestore
	cli.TrustFlags(cmd, &trusted.Credentials, &trusted.Labels)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *archive == "" && trusted != (storage.ConfirmRestore{}) {
			return usage(errors.New("--trust-credentials and --trust-labels require --restore"))
		}
		s, err := settings()
		if err != nil {
			return err
		}
		old, from, err := readOld(cmd, &s, *archive, wish)
		if err != nil {
			return err
		}
		first, err := readFirstConfig(old, withoutEmpty(*names)...)
		if err != nil {
			return err
		}
		if old != nil {
			old.ConfirmAhead(trusted)
			return restoreCluster(cmd, s, first, old, from)
		}
		founded, err := createCluster(s, first, nil)
		if err != nil {
			return err
		}
		return printCreated(cmd, s, founded, first != nil)
	}
	return cmd
}

// readOld returns the state in a backup or a data folder, and a description of its origin. The state is nil
// if archive is empty.
func readOld(cmd *cobra.Command, s *node.Settings, archive string, wish backup.RestoreOptions,
) (*storage.State, string, error) {
	if archive == "" {
		return nil, "", nil
	}
	if info, err := os.Stat(archive); err == nil && info.IsDir() {
		if !wish.Until.IsZero() {
			return nil, "", usage(errors.New("--until requires a backup: a data folder is always restored to its " +
				"latest state"))
		}
		return readFolder(s, archive, cmd.ErrOrStderr())
	}
	r, err := restore(archive, wish, cli.NewProgress(cmd.ErrOrStderr()))
	if err != nil {
		return nil, "", err
	}
	return r.State, fmt.Sprintf("the backup of %s, created by node %s of cluster %s: everything up to %s",
		r.Created.Format(time.RFC3339), r.Node, r.Cluster, r.Reaches.UTC().Format(time.RFC3339)), nil
}

// restore opens a backup.
func restore(file string, wish backup.RestoreOptions, line *cli.Progress) (*backup.Restored, error) {
	if (wish.Identity == "") == (wish.Passphrase == "") {
		return nil, usage(fmt.Errorf("--restore %s: a backup file requires either --identity or "+
			"--passphrase-file. To restore a data folder, unpack it if necessary, and specify the folder", file))
	}
	defer line.End()
	wish.Watch = func(done, all int64) { line.Bar(done, all, "of the backup read") }
	return backup.Restore(file, wish)
}

// readConfig reads and validates the texts of a configuration. They replace their parts of site. The error
// lists all problems.
func readConfig(site configfile.Site, names ...string,
) (files []configfile.File, conf *config.Config, err error) {
	var problems []configfile.Problem
	for _, name := range names {
		b, err := readtext.Bytes(name, readtext.Document)
		if err != nil {
			return nil, nil, fmt.Errorf("configuration: %w", err)
		}
		if len(b) == 0 {
			return nil, nil, fmt.Errorf("%s: the file is empty: no client would be served", name)
		}
		source, found := configfile.Text(name, b)
		files = append(files, configfile.File{Name: name, Text: source})
		problems = append(problems, found...)
	}
	if len(problems) == 0 {
		conf, problems = site.Decode(files, nil, classify.Accept)
	}
	if len(problems) > 0 {
		return nil, nil, errors.New(strings.Join(humanize.Each(problems, configfile.Problem.String), "\n"))
	}
	for owner, url := range conf.SecretURLs() {
		if config.HasHiddenPath(*url) {
			return nil, nil, fmt.Errorf("%s: %v: %s in its url stands for a hidden path: write the whole URL",
				strings.Join(names, ", "), owner, config.HiddenPath)
		}
	}
	return files, conf, nil
}

// withoutEmpty drops the empty values of --config, which scripts pass for "none".
func withoutEmpty(names []string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// readFirstConfig reads the texts of a new cluster. It returns nil if there are none. If old is not nil, the
// cluster keeps the parts that the texts do not replace.
func readFirstConfig(old *storage.State, names ...string) (*cluster.FirstConfig, error) {
	if len(names) == 0 {
		return nil, nil
	}
	var site configfile.Site
	first := &cluster.FirstConfig{Source: configfile.EmptyMain, Author: authorOfInit()}
	if old != nil && storage.ViewOf(old).Config() != nil {
		v := storage.ViewOf(old)
		site.Config = v.Config().Config
		site.Stored = func(part string) string { return v.Part(part).Current().Source }
		first.Source = ""
	}
	files, conf, err := readConfig(site, names...)
	if err != nil {
		return nil, err
	}
	first.Config = conf
	for _, f := range files {
		if f.Part == "" {
			first.Source = f.Text
		} else {
			first.Parts = append(first.Parts, storage.PartText{Part: f.Part, Source: f.Text})
		}
	}
	return first, nil
}

func joinCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "join [--node FILE] --token TOKEN [ADDRESS]",
		Short: "Join this node to a cluster",
		Long: `Join this node to a cluster. Create a token by running dhcpctl cluster token on any
member; its output includes the complete command to run here. ADDRESS is the peer
address of any member. Start the node afterwards with port67d run.

With --token -, the token and ADDRESS are read from standard input, which must contain
the output of dhcpctl cluster token.`,
		Example: "  port67d join --token TOKEN 10.67.0.2:6701\n" +
			"  ssh n1 dhcpctl cluster token | port67d join --token -",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 1 {
				return errOneAddress
			}
			return nil
		},
	}
	settings := nodeFlags(cmd)
	token := cmd.Flags().String("token", "", "token from dhcpctl cluster token; - reads the token and "+
		"ADDRESS from standard input")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		s, err := settings()
		if err != nil {
			return err
		}
		secret, addr, err := readToken(*token, cmd.InOrStdin())
		if err != nil {
			return err
		}
		if len(args) == 1 {
			addr = args[0]
		}
		if addr == "" {
			return errOneAddress
		}
		if host, port, err := net.SplitHostPort(addr); err != nil || host == "" || !isPort(port) {
			return usage(fmt.Errorf("address %q: not a host with a port, as in 10.67.0.2:6701", addr))
		}
		if err := join(cmd.Context(), s, addr, secret); err != nil {
			return err
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(),
			"%s is set up, and joins the cluster when you start it. Next:\n  %s\n  dhcpctl%s cluster status\n",
			s.Name, nextStart(s, commandLine(cmd, "run"), firstCommand), socketFlag(s))
		return err
	}
	return cmd
}

var errOneAddress = usage(errors.New("one ADDRESS is required: the peer address of a member, as in " +
	"10.67.0.2:6701"))

// joinMax is the timeout for a join, so that an unresponsive member does not block a script.
const joinMax = 30 * time.Second

// join prepares the node s to become a member. After a signal or a timeout, the data folder is unchanged.
func join(ctx context.Context, s node.Settings, addr, token string) error {
	caught, stop := signal.NotifyContext(ctx, syscall.SIGTERM, os.Interrupt)
	defer stop()
	limited, cancel := context.WithTimeout(caught, joinMax)
	defer cancel()
	err := cluster.Join(limited, s.Data, node.Info(s, version(), nil), addr, token)
	const perhaps = "nothing was changed here, but the token may be used up; if it is refused now, create a " +
		"new one"
	switch {
	case err == nil:
		return nil
	case caught.Err() != nil:
		return fmt.Errorf("%w; interrupted: %s", err, perhaps)
	case limited.Err() != nil:
		return fmt.Errorf("%w; gave up after %v: %s", err, joinMax, perhaps)
	}
	return err
}

// readToken returns the token in the flag, or from standard input for -. In the output of dhcpctl cluster
// token, the token is the first word and the join address is the last.
func readToken(flag string, in io.Reader) (token, addr string, err error) {
	if flag == "-" {
		flag, err = readtext.Stream("token from standard input", in)
		if err != nil {
			return "", "", err
		}
	}
	words := strings.Fields(flag)
	if len(words) == 0 {
		return "", "", usage(errors.New("--token is required; create one with dhcpctl cluster token on any member"))
	}
	if len(words) > 1 {
		addr = words[len(words)-1]
	}
	return words[0], addr, nil
}

func runCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "run [--node FILE] [--wait]", Short: "Start this node", Args: noArguments,
		Long: `Start this node, and serve clients until the node receives SIGTERM, SIGINT or SIGHUP.
Before it stops, the node hands over its clients and its leadership to other nodes, and
completes the exchanges in progress. Clients are not affected, provided that the other
nodes still form a quorum. A second signal stops the node at once.

The node also starts if an interface or a listen address from its node file does not
exist yet, and uses it as soon as it appears.

The exit code is 0 after a normal stop, 2 for wrong usage, and 3 if the node was removed
from its cluster. It is 1 after any other failure, and after a second signal.`,
		Example: `  port67d run
  port67d run --node /etc/port67/node.yaml --log-level debug`,
	}
	settings := nodeFlags(cmd)
	wait := cmd.Flags().Bool("wait", false, "if the data folder is empty, wait for port67d init or join")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, err := settings()
		if err != nil {
			return err
		}
		log, queue := startLog(cmd, s)
		if s.Warning != "" {
			log.Warn("the node file is not valid UTF-8", "error", s.Warning, "remedy", "save the file as UTF-8")
		}
		if lacksShell(&s, os.DirFS("/")) {
			log.Warn("the container image has no shell and no libraries to run arbiter.command",
				"remedy", "use arbiter.folder with a share that is mounted into the container")
		}
		if *wait {
			if there, err := await(cmd.Context(), s.Data, log); !there || err != nil {
				return err
			}
		}
		return serve(cmd.Context(), s, log, queue)
	}
	return cmd
}

func checkCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "check [--node FILE] [--config FILE] [--expect FILE] [--kea FILE]", Args: noArguments,
		Short: "Check a node file and a configuration",
		Long: `Check a node file and a configuration, and show every problem, with its line and column
where possible. Nothing is changed, and the node need not be running. The exit code is 1
if there is a problem.

As root, also test whether the ports are free, and whether the systemd service can use
the arbiter and each path in the node file. An unusable node file, data folder or admin
socket is an error. Any other unusable path gives a warning, because the node would still
serve DHCP. If you have changed the command, variables or mounts of the systemd unit,
every unusable path gives only a warning.

With --expect, also test that clients get what a file of expectations says, and show
each difference as a diff. The exit code is 4 if the files are valid, but an expectation
does not hold.`,
		Example: "  port67d check --config dhcp.yaml\n  port67d check --expect expect.yaml",
	}
	settings, expect := nodeFlags(cmd), expectFlags(cmd)
	names := cmd.Flags().StringArray("config", nil,
		"configuration to check; repeat it for a configuration with parts")
	foreign := cmd.Flags().String("kea", "", "check whether this Kea configuration file can be imported")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		var wrong []error
		var served []net.Interface // empty without a node file
		out := cmd.OutOrStdout()
		*names = withoutEmpty(*names)
		if err := expect.complete(names); err != nil {
			return err
		}
		// With only --config, --expect or --kea, the node file is checked only if it exists.
		node := cmd.Flags().Lookup("node")
		_, statErr := os.Stat(node.Value.String())
		if len(*names) == 0 && *foreign == "" || node.Changed || statErr == nil {
			s, err := settings()
			if s.Warning != "" {
				fmt.Fprintf(out, "warning: %s\n", s.Warning)
			}
			for _, w := range bootserver.Overlaps(s.BootFolder, s.Secrets()) {
				fmt.Fprintf(out, "warning: %s\n", w)
			}
			if err == nil {
				err = checkStart(cmd.Context(), out, s)
			}
			if wrong = append(wrong, err); err == nil {
				fmt.Fprintf(out, "%s: good\n", node.Value)
				served = servedHere(s)
			}
		}
		if len(*names) > 0 {
			wrong = append(wrong, checkConfig(out, *names, served, expect))
		}
		if *foreign != "" {
			wrong = append(wrong, checkKea(out, *foreign))
		}
		return cmp.Or(errors.Join(wrong...), expect.unmet)
	}
	return cmd
}

// checkConfig returns the problems of the texts of a configuration. Otherwise it prints their warnings, and
// tests the expectations.
func checkConfig(out io.Writer, names []string, served []net.Interface, expect *expectJob) error {
	files, conf, err := readConfig(configfile.Site{}, names...)
	if err != nil {
		return err
	}
	_, warnings := configfile.Site{}.Decode(files, nil, func(c *config.Config) []config.Problem {
		return slices.Concat(c.Warnings(), classify.Warnings(c, nil), interfaceWarnings(c, served))
	})
	for _, w := range warnings {
		fmt.Fprintf(out, "warning: %v\n", w)
	}
	name := strings.Join(names, ", ")
	fmt.Fprintf(out, "%s: good\n", name)
	return expect.check(out, name, conf)
}

// checkStart returns the reasons why the node s would not start on this host, and prints warnings.
func checkStart(ctx context.Context, out io.Writer, s node.Settings) error {
	unusable := node.CheckSiteCertificate(&s)
	warnings, taken := checkPorts(&s)
	for _, w := range warnings {
		fmt.Fprintf(out, "warning: %s%s\n", w, withoutPart)
	}
	warnings, denied := checkPaths(&s)
	for _, w := range warnings {
		fmt.Fprintf(out, "warning: %s\n", w)
	}
	if err := checkArbiter(ctx, &s); err != nil {
		fmt.Fprintf(out, "warning: arbiter: %v%s\n", err, withoutPart)
	}
	return errors.Join(checkHost(s), unusable, checkSecret(&s), taken, denied)
}

// checkSecret returns an error if the secret for single sign-on is not text. checkPaths warns of a file that
// cannot be read.
func checkSecret(s *node.Settings) error {
	_, err := s.SignIn.Secret()
	if _, notText := errors.AsType[*textfile.Error](err); notText {
		return fmt.Errorf("sign-in.secret-file: %w", err)
	}
	return nil
}

// servedHere returns the interfaces of this host on which s serves clients.
func servedHere(s node.Settings) []net.Interface {
	all, _ := net.Interfaces() // After an error, there are no warnings about interfaces.
	return slices.DeleteFunc(all, func(i net.Interface) bool {
		if len(s.Interfaces) > 0 {
			return !slices.Contains(s.Interfaces, i.Name)
		}
		return i.Flags&net.FlagLoopback != 0 || i.Flags&net.FlagUp == 0 || len(prefixesOf(i)) == 0
	})
}

// interfaceWarnings returns warnings about settings that c lacks for clients on the served interfaces.
func interfaceWarnings(c *config.Config, served []net.Interface) (missed []config.Problem) {
	for _, i := range served {
		missed = append(missed, c.WarningsOn(i.Name, prefixesOf(i))...)
	}
	return missed
}

// prefixesOf returns the IPv4 addresses of an interface with their prefix lengths.
func prefixesOf(i net.Interface) (out []netip.Prefix) {
	addrs, _ := i.Addrs()
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().Is4() {
			out = append(out, p)
		}
	}
	return out
}

// checkHost checks that this host has the interfaces, the peer address and the group of s.
func checkHost(s node.Settings) error {
	var wrong []error
	for _, name := range s.Interfaces {
		if _, err := net.InterfaceByName(name); err != nil {
			wrong = append(wrong, fmt.Errorf("interfaces: %s: this host has no such interface; see: ip link", name))
		}
	}
	if _, numeric := strconv.Atoi(s.AdminGroup); s.AdminGroup != "" && s.AdminSocket != "" && numeric != nil {
		if _, err := user.LookupGroup(s.AdminGroup); err != nil {
			wrong = append(wrong, fmt.Errorf("admin.group: %s: this host has no such group; see: getent group", s.AdminGroup))
		}
	}
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return fmt.Errorf("addresses of this host: %w", err)
	}
	if !node.HasAddress(addrs, s.PeerListen.Addr()) {
		wrong = append(wrong, fmt.Errorf("peer.listen: %v: not an address of this host; "+
			"see: ip address", s.PeerListen))
	}
	return errors.Join(wrong...)
}

// checkRestoreFlags refuses the flags of init that describe a restore, if they would have no effect. These are
// all flags except for the settings and --config.
func checkRestoreFlags(cmd *cobra.Command, _ []string) (err error) {
	source := cmd.Flag("restore").Value.String()
	info, statErr := os.Stat(source)
	isFolder := statErr == nil && info.IsDir()
	cmd.Flags().Visit(func(f *pflag.Flag) {
		isSetting := slices.ContainsFunc(settingKeys(), func(k settingKey) bool { return k.flag() == "--"+f.Name })
		switch {
		case isSetting, f.Name == "node", f.Name == "config":
		case source == "":
			err = usage(fmt.Errorf("--%s requires --restore: without it, init creates an empty cluster", f.Name))
		case isFolder && (f.Name == "identity" || f.Name == "passphrase-file"):
			err = usage(fmt.Errorf("--%s requires a backup: a data folder is not encrypted", f.Name))
		}
	})
	return err
}

// commandLine returns a port67d command with the given verb and the node flags of cmd, quoted for a shell.
func commandLine(cmd *cobra.Command, verb string) string {
	line := "port67d " + verb
	flags := []string{"--node"}
	for _, k := range settingKeys() {
		flags = append(flags, k.flag())
	}
	for _, name := range flags {
		if f := cmd.Flags().Lookup(strings.TrimPrefix(name, "--")); f.Changed {
			line += " " + name + " " + shellquote.Quote(f.Value.String())
		}
	}
	return line
}

// socketFlag returns the flag that dhcpctl needs to find the node's socket, or "" for the default socket.
func socketFlag(s node.Settings) string {
	if s.AdminSocket == defaultSocket {
		return ""
	}
	return " --socket " + shellquote.Quote(s.AdminSocket)
}

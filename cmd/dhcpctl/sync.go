package main

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"port67/internal/textfile"
	"port67/ops/importer/syncguard"
	"port67/server/dhcp/classify"
	"port67/storage/configfile"
)

const syncFolderDefault = "/var/lib/port67-sync"

// syncNoun returns the commands that follow the files of a provisioning system.
func (t *tool) syncNoun() *cobra.Command {
	return noun("sync", "Follow the files that a provisioning system writes",
		`Convert the files that a provisioning system writes for another DHCP server, add the
settings of your site file, and apply the result if anything has changed. The command
never asks. When it returns, the healthy nodes serve the result.

The command exits with 1 and changes nothing in these cases, unless you add --accept:
the first run; a new kind of statement that cannot be imported; hosts that share an
address; the loss of a subnet, a range, a service address or many hosts; an edit that the
site file lacks. docs/operations/provisioning.md has the steps for each system.`,
		t.syncISC(), t.syncKea(), t.syncDnsmasq())
}

func (t *tool) syncISC() *cobra.Command {
	k := iscJob()
	k.stableNames = true
	c := t.syncCommand(k, &cobra.Command{
		Use:  "isc FILE [FILE] --site FILE",
		Args: between(1, "FILE", "FILE"),
		Example: `  dhcpctl sync isc /etc/dhcp/dhcpd.conf --site site.yaml --accept
  dhcpctl sync isc /etc/dhcp/dhcpd.conf --hosts /var/lib/dhcp/dhcpd.leases --site site.yaml`,
	})
	k.iscFlags(c.Flags())
	return c
}

func (t *tool) syncKea() *cobra.Command {
	k := keaJob()
	c := t.syncCommand(k, &cobra.Command{
		Use:     "kea FILE [FILE] [FILE] --site FILE",
		Args:    between(1, "FILE", "FILE", "FILE"),
		Example: "  dhcpctl sync kea /etc/kea/kea-dhcp4.conf /etc/kea/kea-dhcp6.conf --site site.yaml",
	})
	k.keaFlags(c.Flags())
	return c
}

func (t *tool) syncDnsmasq() *cobra.Command {
	k := dnsmasqJob()
	c := t.syncCommand(k, &cobra.Command{
		Use:     "dnsmasq FILE --site FILE",
		Args:    exactly("FILE"),
		Example: "  dhcpctl sync dnsmasq /etc/dnsmasq.conf --local --site site.yaml",
	})
	k.dnsmasqFlags(c.Flags())
	return c
}

// syncJob holds the inputs and the result of one run.
type syncJob struct {
	*importJob
	run         syncguard.Run
	folder      string
	accept      bool
	maxRemovals uint32
}

// syncCommand sets up c as the command for the files of one server.
func (t *tool) syncCommand(k *importJob, c *cobra.Command) *cobra.Command {
	j := &syncJob{importJob: k}
	c.Short = "Follow a configuration of " + k.server
	c.Long = `Convert the configuration as an import does, add the settings of the site file, and apply
the result. The help of the parent command lists the cases that need --accept.`
	c.RunE = func(c *cobra.Command, args []string) error {
		if j.run.Site == "" {
			return usagef(c, "%s: --site is required: name the file with your own settings, which may be empty",
				c.CommandPath())
		}
		if c.Flags().Changed("max-removals") {
			j.run.MaxRemovals = &j.maxRemovals
		}
		j.config = args[0]
		j.beside = args[1:]
		j.run.Files = joinList(slices.Concat(args, j.hosts))
		return t.runSync(c, j)
	}
	f := c.Flags()
	f.StringVar(&j.run.Site, "site", "", "file with your own settings, in the format of dhcp.yaml")
	f.StringVar(&j.folder, "state", syncFolderDefault, "folder for the lock, and for what you have accepted")
	f.BoolVar(&j.accept, "accept", false,
		"apply the files despite all refusals, and remember the kinds of statements that are not imported")
	f.Uint32Var(&j.maxRemovals, "max-removals", 0,
		"number of hosts that one run may remove or move (default: a tenth of the hosts, and at least 10)")
	return t.changes(c)
}

// runSync reads the files only when it has the lock, so that the last run applies the newest files.
func (t *tool) runSync(c *cobra.Command, j *syncJob) (err error) {
	if !t.dryRun {
		unlock, err := syncguard.Lock(c.Context(), j.folder)
		if err != nil {
			return err
		}
		defer func() { _ = unlock() }() // The end of the process releases the lock too.
	}
	j.run.Before, err = syncguard.Load(j.folder)
	if err != nil {
		return err
	}
	j.run.After = &syncguard.State{}
	if err := j.convert(); err != nil {
		return err
	}
	if err := j.addSite(c.CommandPath()); err != nil {
		return err
	}
	result, err := t.applySync(c, j)
	if err != nil {
		return err
	}
	return t.reportSync(j, result)
}

// convert converts the generated files, and records what they lose.
func (j *syncJob) convert() error {
	j.refusesEmpty = true
	var failures syncguard.Failures
	j.host = failures.Watch(j.host)
	if err := j.convertConfig(); err != nil {
		return err
	}
	if failures.Resolver != nil {
		return fmt.Errorf("%s: %w", j.config, failures.Resolver)
	}
	j.run.Losses = j.run.After.Losses(&j.report, failures.Names, j.run.Before)
	for i := range j.made.Subnets {
		j.run.After.Subnets = append(j.run.After.Subnets, j.made.Subnets[i].Prefix)
	}
	return j.nothing
}

// addSite adds the settings of the site file to the converted configuration, and renders the result.
func (j *syncJob) addSite(command string) error {
	site, err := os.ReadFile(j.run.Site)
	if err != nil {
		return err
	}
	merged, problems := configfile.DecodeOver(j.made, j.run.Site, site, classify.Accept)
	if len(problems) > 0 {
		var lines strings.Builder
		for _, p := range problems {
			fmt.Fprintf(&lines, "\n%v", p)
		}
		return fmt.Errorf("%s is invalid, or contradicts %s:%s", j.run.Site, j.run.Files, &lines)
	}
	for line := range strings.Lines(textfile.Lenient(site)) {
		line = textfile.Trim(line)
		if line != "" && !strings.HasPrefix(line, "#") {
			j.run.After.SiteHasKeys = true
		}
	}
	source, err := configfile.Encode(merged)
	if err != nil {
		return err
	}
	j.source = fmt.Sprintf("# Made by %s from %q and %q. Edit those files instead of this text.\n%s",
		command, filepath.Base(j.config), filepath.Base(j.run.Site), j.report.Annotate(string(source)))
	digest := sha256.Sum256([]byte(j.source))
	j.run.After.Digest = hex.EncodeToString(digest[:])
	return j.checkLength()
}

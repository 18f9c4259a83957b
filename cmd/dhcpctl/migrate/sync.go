package migrate

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cmd/dhcpctl/configchange"
	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/wallclock"
	"port67/ops/importer/syncguard"
	adminv1 "port67/proto/admin/v1"
	"port67/server/dhcp/classify"
	"port67/storage/config"
	"port67/storage/config/blocklist"
	"port67/storage/configfile"
)

const syncFolderDefault = "/var/lib/port67-sync"

// syncBallast is the size of a block that a run allocates and never uses, so that it occupies no memory. The
// collector counts the block as used, and therefore runs seldom while the heap is small.
const syncBallast = 32 << 20

// syncedBegins is the start of the texts that sync writes.
const syncedBegins = configfile.SyncedBegins

// SyncNoun returns the commands that follow the files of a provisioning system.
func SyncNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("sync", "Follow the files that a provisioning system writes",
		`Convert the files that a provisioning system writes for another DHCP server, add the
settings of your site file, and apply the result if anything has changed. The command
never asks for confirmation. When it returns, the healthy nodes serve the result.

The command exits with 1 and changes nothing in these cases, unless you add --accept:
the first run; a new kind of statement that cannot be imported; a host that is being
served, but can no longer be imported; hosts that share an address; the loss of a subnet,
a range, a service address or many hosts; an edit of the cluster's configuration that the
site file lacks; a site file that has become empty; a host with the address of a router or
of another reservation; the loss of a host while a generated file ends inside a line;
generated names that are turned on. With -o json, the field guard names the case:
first_run, omission, shared_address, disappearance, removals, edit, empty_site, conflict,
unfinished or renaming. --accept does not help if a file is empty, invalid, too large or
still open for writing. Included files must be at their original paths.

If a new host is left out for a reason that you can correct, the command applies the
rest, and exits with 1 until you correct the host or add --accept. With -o json, such
hosts are under left_out. A host without a hardware address needs no --accept, because
the provisioning system has yet to discover it. For dnsmasq, leave the field of the
hardware address empty: dhcp-host=,n4,10.67.2.4.

If the site file has the key part, the command writes only that part of the configuration.
Each system then needs a part and a --state folder of its own.

Each run, except a dry run, reports its result to the cluster for the alarm sync_stale.
Without a quorum, the command exits with 3.

docs/operations/provisioning.md has the steps for each system.`,
		append(syncCommands(inv, syncCommand), syncSchedule(inv), syncForget(inv))...)
}

// syncCommands returns a command for the files of each server. complete gives each command its action.
func syncCommands(inv *invocation.Invocation, complete func(*invocation.Invocation, *syncJob, *cobra.Command),
) []*cobra.Command {
	command := func(k *importJob, addFlags func(*importJob, *pflag.FlagSet), c *cobra.Command) *cobra.Command {
		j := &syncJob{importJob: k}
		f := c.Flags()
		addFlags(k, f)
		f.StringVar(&j.run.Site, "site", "", "file with your own settings, in the format of dhcp.yaml")
		f.StringVar(&j.folder, "state", syncFolderDefault, "folder for the lock, and for what you have accepted")
		f.Uint32Var(&j.maxRemovals, "max-removals", 0,
			"number of hosts that one run may remove or move (default: a tenth of the hosts, and at least 10)")
		complete(inv, j, c)
		return c
	}
	dhcpd := iscJob()
	dhcpd.stableNames = true
	return []*cobra.Command{
		command(dhcpd, (*importJob).iscFlags, &cobra.Command{
			Use:  "isc FILE [FILE] --site FILE",
			Args: cli.Between(1, "FILE", "FILE"),
			Example: `  dhcpctl sync isc /etc/dhcp/dhcpd.conf --site site.yaml --accept
  dhcpctl sync isc /etc/dhcp/dhcpd.conf --hosts /var/lib/dhcp/dhcpd.leases --site site.yaml`,
		}),
		command(keaJob(), (*importJob).keaFlags, &cobra.Command{
			Use:     "kea FILE [FILE] [FILE] --site FILE",
			Args:    cli.Between(1, "FILE", "FILE", "FILE"),
			Example: "  dhcpctl sync kea /etc/kea/kea-dhcp4.conf /etc/kea/kea-dhcp6.conf --site site.yaml",
		}),
		command(dnsmasqJob(), (*importJob).dnsmasqFlags, &cobra.Command{
			Use:     "dnsmasq FILE --site FILE",
			Args:    cli.Exactly("FILE"),
			Example: "  dhcpctl sync dnsmasq /etc/dnsmasq.conf --local --site site.yaml",
		}),
	}
}

// syncJob holds the inputs and the result of one run.
type syncJob struct {
	*importJob
	run         syncguard.Run
	part        syncPart
	folder      string
	maxRemovals uint32
	every       time.Duration
}

// syncCommand sets up c as the command for the files of one server.
func syncCommand(inv *invocation.Invocation, j *syncJob, c *cobra.Command) {
	c.Short = "Follow a configuration of " + j.server
	c.Long = `Convert the configuration as an import does, add the settings of the site file, and apply
the result. The help of the parent command lists the cases that need --accept.`
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := j.checkSiteAndInterval(c); err != nil {
			return err
		}
		if c.Flags().Changed("max-removals") {
			j.run.MaxRemovals = &j.maxRemovals
		}
		j.config = args[0]
		j.beside = args[1:]
		j.run.Files = output.Join(slices.Concat(args, j.hosts))
		return runAndSend(inv, c, j)
	}
	c.Flags().BoolVar(&j.run.Accept, "accept", false,
		"apply the files despite all refusals, and remember the hosts and statements that are not imported")
	c.Flags().DurationVar(&j.every, "every", 0,
		"interval at which a job repeats this command; the cluster raises an alarm if the runs stop")
	inv.Changes(c)
}

// checkSiteAndInterval returns a usage error if --site is missing, or --every is out of range.
func (j *syncJob) checkSiteAndInterval(c *cobra.Command) error {
	if j.run.Site == "" {
		return cli.Usagef(c, "%s: --site is required: name the file with your own settings, which may be empty",
			c.CommandPath())
	}
	if c.Flags().Changed("every") && (j.every < time.Second || j.every > everyMax) {
		return cli.Usagef(c, "--every %v is out of range: use an interval from 1s to 8760h", j.every)
	}
	return nil
}

// runSync makes one run. The caller holds the lock, so that the last run applies the newest files.
func runSync(inv *invocation.Invocation, c *cobra.Command, j *syncJob) (err error) {
	defer runtime.KeepAlive(make([]byte, syncBallast))
	j.run.Before, err = syncguard.Load(j.folder)
	if err != nil {
		return err
	}
	j.tests = classify.NewMemo(j.run.Before.ValidTests)
	result, err := judgeSettled(inv, c, j)
	if err != nil {
		return err
	}
	if err := applySync(inv, c, j, result); err != nil {
		return err
	}
	return reportSync(inv, j, result)
}

// syncResult is the outcome of a run.
type syncResult struct {
	revision uint64
	differs  bool // the files differed from the cluster's configuration
	applied  bool
	attended bool                // a person reads the output, so the preview has the forecast
	refusals []syncguard.Refusal // with --accept, the refusals that were overruled
	preview  *adminv1.DiffConfigResponse
	blocked  []*adminv1.Reservation // the new or changed hosts that cannot get their addresses yet
	history  []*adminv1.Revision    // the stored revisions before the run, newest first
	behind   []string               // the healthy nodes that have not applied the revision in time
}

// takesAway reports whether the files remove or change anything in the cluster's configuration.
func (r *syncResult) takesAway() bool {
	return slices.ContainsFunc(r.preview.GetChanges(), func(c *adminv1.Change) bool {
		return c.GetKind() != string(config.Added)
	})
}

// name returns the name of the merged text in the messages of a node.
func (j *syncJob) name() string {
	return filepath.Base(j.config) + " with " + filepath.Base(j.run.Site)
}

// revisionComment returns the comment by which later runs recognize the revisions of this command.
func (j *syncJob) revisionComment() string {
	return "sync " + j.command + " " + filepath.Base(j.config)
}

// refuses reports whether a guard holds back the files.
func (j *syncJob) refuses(r *syncResult) bool { return len(r.refusals) > 0 && !j.run.Accept }

// judgeSync compares the merged configuration with that of the cluster, and asks the guards.
func judgeSync(inv *invocation.Invocation, c *cobra.Command, j *syncJob) (*syncResult, error) {
	history, err := listRevisions(inv, c, j.part.name)
	if err != nil {
		return nil, err
	}
	base, err := baseOfSync(inv, c, j, history)
	if err != nil {
		return nil, err
	}
	r := &syncResult{refusals: j.run.OfFiles(), attended: base == 0 || j.run.Accept || inv.DryRun}
	r.history = history
	if base != 0 && len(history) > 0 && j.run.Before.IsAt(history[0]) &&
		j.run.Before.Digest == j.run.After.Digest {
		r.revision = history[0].GetRevision() // A timer comes here most of the time, so no node parses the text.
	} else if err := compareSync(inv, c, j, base, r); err != nil {
		return nil, err
	}
	r.refusals = append(r.refusals, j.run.OfLineEnds(j.cutFiles(history, base))...)
	return r, nil
}

// applySync applies the merged configuration unless a guard refuses it, and saves the state.
func applySync(inv *invocation.Invocation, c *cobra.Command, j *syncJob, r *syncResult) error {
	if j.refuses(r) {
		return nil
	}
	if r.differs {
		source, texts := j.texts()
		resp, err := inv.APIWithin(c, configchange.Timeout(j.source)).ApplyConfig(c.Context(),
			&adminv1.ApplyConfigRequest{
				Source:           source,
				Texts:            texts,
				Name:             j.name(),
				Comment:          j.revisionComment(),
				ExpectedRevision: &r.preview.Revision,
				ValidateOnly:     inv.DryRun,
				Overwrite:        true, // The guards have judged the edits of others.
			})
		if err != nil {
			return err
		}
		r.revision = resp.GetRevision()
		r.applied = !inv.DryRun
	}
	if r.applied && j.part.remainder != "" { // No further run will report for the main text.
		if _, err := inv.API(c).ForgetSync(c.Context(), &adminv1.ForgetSyncRequest{}); err != nil {
			fmt.Fprintf(inv.Err, "warning: %s: run dhcpctl sync forget\n", status.Convert(err).Message())
		}
	}
	if inv.DryRun {
		return nil
	}
	return finishSync(inv, c, j, r)
}

// baseOfSync returns the revision of the last run, or 0 if it is unknown. If the history has dropped that
// revision, the cluster may still have it as the last file of the account.
func baseOfSync(inv *invocation.Invocation, c *cobra.Command, j *syncJob, history []*adminv1.Revision,
) (uint64, error) {
	base := j.run.Before.Base(history, j.revisionComment())
	if base != 0 || j.run.Before.Revision == 0 || len(history) == 0 {
		return base, nil
	}
	d, err := configchange.Diff(inv, c,
		&adminv1.DiffConfigRequest{Source: j.source, Name: j.name(), ChangesOnly: true})
	if err != nil || d.GetBaseRevision() == 0 {
		return 0, err
	}
	last, err := revisionLike(inv, c, j.part.name, d.GetBaseRevision(), j.source)
	if err != nil {
		return 0, err
	}
	return j.run.Before.Base([]*adminv1.Revision{last}, j.revisionComment()), nil
}

// listRevisions returns the stored revisions of a part, newest first. A new part has none.
func listRevisions(inv *invocation.Invocation, c *cobra.Command, part string) ([]*adminv1.Revision, error) {
	resp, err := inv.API(c).ListRevisions(c.Context(), &adminv1.ListRevisionsRequest{Part: part})
	if status.Code(err) == codes.NotFound {
		return nil, nil
	}
	if len(resp.GetRevisions()) > 0 {
		err = configchange.CheckPart(part, resp.GetRevisions()[0])
	}
	return resp.GetRevisions(), err
}

// compareSync adds the differences from the cluster's configuration to r, with the refusals that they cause.
func compareSync(inv *invocation.Invocation, c *cobra.Command, j *syncJob, base uint64, r *syncResult) error {
	source, texts := j.texts()
	d, err := configchange.Diff(inv, c, &adminv1.DiffConfigRequest{
		Source:           source,
		Texts:            texts,
		Name:             j.name(),
		ExpectedRevision: &base,
		Rehearse:         r.attended,
		ChangesOnly:      !r.attended,
	})
	if err != nil {
		return err
	}
	r.preview = d
	r.revision = d.GetRevision()
	r.differs = len(d.GetChanges()) > 0
	if !r.differs {
		r.differs, err = differsOtherwise(inv, c, j, d.GetRevision())
	}
	if err != nil || !r.differs {
		return err
	}
	var losses []syncguard.Refusal
	if r.takesAway() {
		now, err := j.contentAt(inv, c, d.GetRevision())
		if err != nil {
			return err
		}
		losses = j.run.OfConfig(now, j.made)
	}
	for _, refusal := range append(j.run.OfDiff(d, base), losses...) {
		if !slices.Contains(r.refusals, refusal) {
			r.refusals = append(r.refusals, refusal)
		}
	}
	return nil
}

// differsOtherwise reports whether the merged configuration must be applied although a node finds no changes
// from a revision: because of an order that matters, or because changed files may take a block over.
func differsOtherwise(inv *invocation.Invocation, c *cobra.Command, j *syncJob, revision uint64,
) (bool, error) {
	now, err := j.contentAt(inv, c, revision)
	if err != nil {
		return false, err
	}
	// The text is decoded too, because decoding sorts some lists.
	next, err := j.contentOf(j.part.name, j.source)
	if err != nil {
		return false, err
	}
	if j.run.Before.Digest != j.run.After.Digest && j.part.name == "" && len(blocklist.All(next)) > 0 {
		return true, nil
	}
	same, err := syncguard.SameOrder(now, next)
	return !same, err
}

// finishSync saves the state, and waits for the nodes.
func finishSync(inv *invocation.Invocation, c *cobra.Command, j *syncJob, r *syncResult) (err error) {
	history := r.history
	if r.applied { // This read also waits until the answering node has applied the revision.
		history, err = listRevisions(inv, c, j.part.name)
	}
	j.run.After.Revision = r.revision
	for _, h := range history {
		if h.GetRevision() == r.revision {
			j.run.After.Written = h.GetCreateTime().GetSeconds()
		}
	}
	if err := j.run.After.Save(j.folder, j.run.Before); err != nil {
		return err
	}
	if err != nil || r.preview == nil {
		return err
	}
	return awaitServed(inv, c, j, r)
}

const (
	// syncServedWait is the longest wait until the healthy nodes serve a new revision.
	syncServedWait  = 20 * time.Second
	syncServedRetry = 50 * time.Millisecond
	// syncAwaitedMax is the maximum number of hosts whose addresses are examined, with one call for each.
	syncAwaitedMax = 200
)

// awaitServed waits until the leader has freed the addresses that old-device-gone passes to the hosts of a
// change, and until the healthy nodes have applied that.
func awaitServed(inv *invocation.Invocation, c *cobra.Command, j *syncJob, r *syncResult) (err error) {
	deadline := time.Now().Add(syncServedWait)
	addresses := syncguard.ChangedAddresses(j.made, r.preview.GetChanges())
	for _, a := range addresses[:min(len(addresses), syncAwaitedMax)] {
		blocked, err := awaitFreed(inv, c, a, deadline)
		if err != nil {
			return err
		}
		r.blocked = append(r.blocked, blocked...)
	}
	for {
		r.behind, err = nodesBehind(inv, c)
		if err != nil || len(r.behind) == 0 || time.Now().After(deadline) {
			return err
		}
		wallclock.Sleep(c.Context(), syncServedRetry)
	}
}

// awaitFreed waits while the leader is about to free an address. It returns the reservations that stay
// blocked.
func awaitFreed(inv *invocation.Invocation, c *cobra.Command, a netip.Addr, deadline time.Time,
) ([]*adminv1.Reservation, error) {
	for {
		resp, err := inv.API(c).ListReservations(c.Context(),
			&adminv1.ListReservationsRequest{Address: a.String()})
		blocked := slices.DeleteFunc(resp.GetReservations(), func(r *adminv1.Reservation) bool {
			return r.GetBlocked() == nil
		})
		soon := slices.ContainsFunc(blocked, func(r *adminv1.Reservation) bool {
			b := r.GetBlocked()
			return b.GetCause() == adminv1.BlockCause_BLOCK_CAUSE_BEING_FREED && len(b.GetMissingNodes()) == 0
		})
		if err != nil || !soon || time.Now().After(deadline) {
			return blocked, err
		}
		wallclock.Sleep(c.Context(), syncServedRetry)
	}
}

// nodesBehind returns the healthy nodes that have not applied all entries that the answering node has.
func nodesBehind(inv *invocation.Invocation, c *cobra.Command) (names []string, err error) {
	compared, err := inv.API(c).CompareNodes(c.Context(), &adminv1.CompareNodesRequest{})
	if err != nil || len(compared.GetDifferences()) == 0 {
		return nil, err
	}
	st, err := inv.Status(c)
	for _, n := range st.GetNodes() {
		differs := slices.ContainsFunc(compared.GetDifferences(), func(difference string) bool {
			return strings.HasPrefix(difference, "node "+n.GetName()+": ")
		})
		if differs && n.GetAlive() && n.GetTrouble() == "" && !n.GetWitness() {
			names = append(names, n.GetName())
		}
	}
	return names, err
}

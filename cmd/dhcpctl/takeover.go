package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/checks"
	"port67/storage/membership"
)

// addLosses adds what clients would notice after each failure. Failures with the same effect share a line.
func addLosses(p *output.Pairs, st *adminv1.GetStatusResponse) {
	var effects []string
	lost := map[string][]string{}
	for _, l := range st.GetLosses() {
		if !slices.Contains(effects, l.GetText()) {
			effects = append(effects, l.GetText())
		}
		lost[l.GetText()] = append(lost[l.GetText()], cmp.Or(l.GetNode(), "room "+l.GetRoom()))
	}
	for _, effect := range effects {
		p.Add("if lost", humanize.List(lost[effect], "or")+": "+effect)
	}
	if all := st.GetUnjudgedSubnets(); len(all) > 0 && len(st.GetLosses()) > 0 && len(st.GetNodes()) > 1 {
		const named = 3
		if len(all) > named+1 {
			all = append(all[:named:named], fmt.Sprint(len(all)-named, " more"))
		}
		p.Add("not judged", "no node has received a broadcast from "+humanize.List(all, "or"))
	}
}

// addTakeOver adds the last automatic take-over, if there was one.
func addTakeOver(p *output.Pairs, st *adminv1.GetStatusResponse) {
	if text := checks.DescribeTakeOver(st, time.Now()); text != "" {
		p.Add("take-over", text)
	}
}

// warn prints the warnings of a response.
func warn(inv *invocation.Invocation, warnings []string) {
	for _, w := range warnings {
		fmt.Fprintln(inv.Err, "warning:", w)
	}
}

// clusterTakeOver returns the command that continues the cluster with the running nodes.
func clusterTakeOver(inv *invocation.Invocation) *cobra.Command {
	request := &adminv1.TakeOverRequest{}
	var probe bool
	c := inv.Asks(&cobra.Command{
		Use:   "take-over",
		Short: "Continue with the running nodes after the quorum is lost",
		Long: `Continue the service with the nodes that still run. Switch the other machines off first:
if both sides serve, they can give one address to two clients. The absent nodes join
again by themselves when they are back.

If the running nodes cannot prove that they have every lease, a recovery begins. Known
and reserved devices are served at once, and new devices wait until all lost leases have
ended. The command then offers to serve new devices at once, after a ping. --yes does
not answer that second question, but --probe does.

If the absent nodes could make changes on their own, credentials other than yours and the
labels of reservations wait for dhcpctl cluster recovery confirm.

Two nodes with an arbiter take over by themselves, and this command asks the arbiter too.
If the arbiter does not decide, the command waits for up to 75 seconds, until the other
node can no longer take over automatically.`,
		Example: "  dhcpctl cluster take-over --dry-run\n  dhcpctl cluster take-over\n" +
			"  dhcpctl cluster take-over --yes --probe",
		Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			takeOver := func(validateOnly bool) (*adminv1.TakeOverResponse, error) {
				request.ValidateOnly = validateOnly
				return inv.APIWithin(c, membership.TakeOverWaitMax+invocation.WaitLong).TakeOver(c.Context(), request)
			}
			resp, err := takeOver(true)
			if err != nil {
				return err
			}
			if err := inv.Confirm(c, "%s", takeOverQuestion(resp)); err != nil {
				return err
			}
			if resp.GetWait() != nil {
				fmt.Fprintln(inv.Err, describeWait(resp))
			}
			if !inv.DryRun {
				if resp, err = takeOver(false); err != nil {
					return err
				}
			}
			return reportTakeOver(inv, c, resp, probe)
		},
	})
	c.Flags().BoolVar(&probe, "probe", false,
		"if leases may be missing, serve new devices at once, after a ping; a sleeping device can lose its address")
	c.Flags().BoolVar(&request.ClosePools, "close-pools", false,
		"begin a recovery in any case, because the absent nodes may have served alone")
	c.Flags().BoolVar(&request.AfterRestart, "after-restart", false,
		"if the command asks for it: state that no lease is missing, although this node cannot prove it")
	return c
}

// describeWait says what a take-over waits for.
func describeWait(r *adminv1.TakeOverResponse) string {
	seconds := (r.GetWait().AsDuration() + time.Second - 1) / time.Second
	return fmt.Sprintf("the arbiter does not decide, so the take-over waits for up to %d s, until %s can no "+
		"longer take over automatically", seconds, humanize.List(r.GetAbsent(), "and"))
}

func takeOverQuestion(r *adminv1.TakeOverResponse) string {
	verb := humanize.Plural(len(r.GetAbsent()), "Is", "Are")
	question := verb + " " + humanize.List(r.GetAbsent(), "and") + " switched off"
	switch end := r.GetDataEndTime(); {
	case r.GetDoubt() == "": // No recovery would cover the leases of an earlier take-over there.
		return question + ", and has nobody taken over there?"
	case r.GetAbsentHasWon():
		return "The arbiter has chosen the other node, which serves all clients if it runs. " + question + "?"
	case end != nil:
		return "This node has all changes up to " + output.Clock(end) + ". " + question + "?"
	}
	return question + "?"
}

func takeOverResult(r *adminv1.TakeOverResponse) string {
	here, there := humanize.List(r.GetSurvivors(), "and"), humanize.List(r.GetAbsent(), "and")
	if r.GetDoubt() == "" {
		return "the cluster continues with " + here + "; " + there + " will join again automatically"
	}
	changes := "recent changes"
	if end := r.GetDataEndTime(); end != nil {
		changes = "changes that you made after " + output.Clock(end)
	}
	lines := []string{
		"the cluster continues with " + here + ", and serves its known devices",
		"start " + there + " only with a connection to " + here + "; a node then joins again by itself",
		"leases and changes may be missing, because " + r.GetDoubt() + ": repeat any " + changes,
	}
	if r.GetWithholds() {
		lines = append(lines, "no credential works, not even admin.crt, unless you have used it for this command",
			"boot settings that read labels are withheld",
			"check them, and as root on a node, run dhcpctl cluster recovery confirm --credentials --labels")
	} else if !r.GetAbsentHasWon() {
		lines = append(lines, "without --close-pools, the pools open if "+there+" can return without newer leases")
	}
	recovery := cmp.Or(r.GetRecovery(), "each pool stays closed for about twice its longest lease")
	return strings.Join(append(lines, recovery), "\n")
}

// reportTakeOver prints the result of a take-over, and opens the pools if the operator accepts the risk.
// --yes only states a fact, so it does not count as that answer.
func reportTakeOver(inv *invocation.Invocation, c *cobra.Command, r *adminv1.TakeOverResponse, probe bool,
) error {
	const served = "all devices are served, and each IPv4 address is pinged before a new device gets it"
	report := func() error { return inv.Report(r, "%s", takeOverResult(r)) }
	openPools := func() error {
		_, err := inv.API(c).EndRecovery(c.Context(), &adminv1.EndRecoveryRequest{Probe: true})
		if err == nil {
			r.Recovery = served
		}
		return err
	}
	switch {
	case r.GetDoubt() == "" || inv.DryRun:
		return report()
	case probe:
		err := openPools()
		return cmp.Or(report(), err)
	}
	if err := report(); err != nil {
		return err
	}
	accepted := !inv.Yes && inv.Confirm(c, "Serve new devices now? Each IPv4 address is pinged first, but a "+
		"sleeping or IPv6 device whose lease is missing can lose its address.") == nil
	if !accepted {
		fmt.Fprintln(inv.Err, "if new devices cannot wait, run dhcpctl cluster recovery end --probe")
		return nil
	}
	if err := openPools(); err != nil {
		return err
	}
	_, err := fmt.Fprintln(inv.Err, served)
	return err
}

// clusterForgetOld returns the command that ends the search for old nodes.
func clusterForgetOld(inv *invocation.Invocation) *cobra.Command {
	return inv.Asks(&cobra.Command{
		Use:   "forget-old",
		Short: "Stop looking for old nodes that you have wiped",
		Long: `Stop looking for old nodes. These are the nodes from before a restore, and nodes that were
absent at a take-over and then removed. The cluster keeps trying to contact them, because
they could start with their old data and give the same addresses to other clients. dhcpctl
cluster status lists them. Run this command after their data folders have been wiped or
destroyed.`,
		Example: "  dhcpctl cluster forget-old --dry-run\n  dhcpctl cluster forget-old",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			forget := func(validateOnly bool) (*adminv1.ForgetOldNodesResponse, error) {
				return inv.API(c).ForgetOldNodes(c.Context(),
					&adminv1.ForgetOldNodesRequest{ValidateOnly: validateOnly})
			}
			resp, err := forget(true)
			if err != nil {
				return err
			}
			old := humanize.List(resp.GetOldNodes(), "and")
			if old == "" {
				return inv.Report(resp, "there are no old nodes to forget")
			}
			err = inv.Confirm(c, "Is the old data of %s wiped? A machine that is switched off may still have it.", old)
			if err == nil && !inv.DryRun {
				resp, err = forget(false)
			}
			if err != nil {
				return err
			}
			return inv.Report(resp, "the cluster no longer looks for %s", old)
		},
	})
}

package main

import (
	"cmp"
	"fmt"
	"slices"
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
	if words := checks.DescribeTakeOver(st, time.Now()); words != "" {
		p.Add("take-over", words)
	}
}

// warn prints the warnings of a response.
func warn(inv *invocation.Invocation, warnings []string) {
	for _, w := range warnings {
		fmt.Fprintln(inv.Err, "warning:", w)
	}
}

// clusterTakeOver returns the command that continues the cluster with half of its voters.
func clusterTakeOver(inv *invocation.Invocation) *cobra.Command {
	request := &adminv1.TakeOverRequest{}
	c := inv.Asks(&cobra.Command{
		Use:   "take-over",
		Short: "Continue after one of two nodes, or two of four, have failed",
		Long: `Continue the service after exactly half of the voters have failed: one of two, or two of
four. The absent nodes join again by themselves when they are back.

If the survivors can prove that they have every lease, new clients are served at once.
They cannot prove this if they have restarted, or if there is a sign that the absent
nodes have served clients on their own. A recovery then begins, as after a restore:
leases and reservations are served at once, and each pool opens to new clients when any
lost leases have ended, or when the absent nodes are back with their data. The command
prints when the pools open.

A take-over does no harm if the absent nodes are cut off and have no quorum. But if they
also serve on their own, the two sides can give one address to two clients, and all nodes
stop serving when the sides reconnect. In a cluster of two, a node also serves on its own
after the other has stopped cleanly. If you cannot rule out that the absent nodes served
on their own before they failed, use --close-pools.

Two nodes with an arbiter take over by themselves, and this command asks the arbiter too.
If the arbiter has chosen the other node, a recovery begins, and that node must stay
switched off. If the arbiter does not decide, the command waits for up to 75 seconds,
until the other node can no longer take over automatically. Then a recovery begins.`,
		Example: "  dhcpctl cluster take-over --dry-run\n  dhcpctl cluster take-over",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			takeOver := func(validateOnly bool) (*adminv1.TakeOverResponse, error) {
				request.ValidateOnly = validateOnly
				return invocation.CallWithin(inv, c, membership.TakeOverWaitMax+invocation.WaitLong,
					adminv1.NewClusterServiceClient, adminv1.ClusterServiceClient.TakeOver, request)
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
			return inv.Report(resp, "%s", takeOverResult(resp))
		},
	})
	c.Flags().BoolVar(&request.ClosePools, "close-pools", false,
		"begin a recovery in any case, because the absent nodes may have served alone")
	c.Flags().BoolVar(&request.AfterRestart, "after-restart", false,
		"below feature level 6: state that no lease is missing, although this node cannot prove it")
	return c
}

// describeWait says what a take-over waits for.
func describeWait(r *adminv1.TakeOverResponse) string {
	seconds := (r.GetWait().AsDuration() + time.Second - 1) / time.Second
	return fmt.Sprintf("the arbiter does not decide, so the take-over waits for up to %d s, until %s can no "+
		"longer take over automatically", seconds, humanize.List(r.GetAbsent(), "and"))
}

func takeOverQuestion(r *adminv1.TakeOverResponse) string {
	absent := humanize.List(r.GetAbsent(), "or")
	question := fmt.Sprintf("Continue with %s, and without %s? ", humanize.List(r.GetSurvivors(), "and"),
		humanize.List(r.GetAbsent(), "and"))
	if r.GetDoubt() == "" {
		return question + "That is safe only if nobody has run this command on " + absent + " since the " +
			"failure, or will. If somebody may have run it, answer no, and use --close-pools. Are you sure?"
	}
	question += "Leases may be missing here, because " + r.GetDoubt() + ". So new clients get no address from " +
		"a pool for about twice its longest lease. That is safe if the clock here is right, and " + absent
	if r.GetAbsentMayHaveWon() {
		return question + " is switched off. If " + absent + " is running, answer no, and repair the connection " +
			"between the nodes. Is " + absent + " switched off?"
	}
	return question + " does not serve alone from now on. If the disk here is from an older time, " + absent +
		" may be doing so without any command, so switch it off if you cannot check it. Are you sure?"
}

func takeOverResult(r *adminv1.TakeOverResponse) string {
	here, there := humanize.List(r.GetSurvivors(), "and"), humanize.List(r.GetAbsent(), "and")
	if r.GetDoubt() == "" {
		return "the cluster continues with " + here + "; " + there + " will join again automatically"
	}
	absent := "if the only cause is a restart, start " + there + ": from feature level 7, that opens the pools"
	switch {
	case r.GetAbsentHasWon():
		absent = "keep " + there + " switched off, because it serves alone whenever it runs without a connection " +
			"to " + here + "; see \"Both sides have taken over\" in docs/operations/two-machines.md"
	case r.GetAbsentMayHaveWon():
		absent = "start " + there + " only when it can reach " + here + "; that opens the pools, unless " +
			there + " has taken over or you have used --close-pools"
	}
	return "the cluster continues with " + here + ", and without " + there + "\n" +
		"leases may be missing, because " + r.GetDoubt() + "\n" +
		cmp.Or(r.GetRecovery(), "each pool stays closed for about twice its longest lease") + "\n" +
		"recent changes of reservations or settings may be missing too: repeat them now, because a reserved " +
		"address is served at once, and longer leases need a longer recovery\n" +
		absent + "\n" +
		"if new clients cannot wait, run dhcpctl cluster recovery end --probe; a sleeping device may then lose " +
		"its address"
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
				return invocation.Call(inv, c, adminv1.NewClusterServiceClient,
					adminv1.ClusterServiceClient.ForgetOldNodes, &adminv1.ForgetOldNodesRequest{ValidateOnly: validateOnly})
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

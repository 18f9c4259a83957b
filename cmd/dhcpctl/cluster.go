package main

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/durationpb"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/checks"
)

// digestLenShown is the number of characters of a digest that are shown without -o wide.
const digestLenShown = 16

// clusterNoun returns the commands for the cluster as a whole.
func clusterNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("cluster", "Show the cluster, and change its members",
		"Show the state of the cluster, add and remove nodes, and change the leader.",
		clusterStatus(inv), clusterToken(inv), clusterRemove(inv), clusterTransfer(inv), clusterTakeOver(inv),
		clusterForgetOld(inv), clusterAdvanceTime(inv), authorityNoun(inv),
		cli.Noun("recovery", "End a recovery early, and confirm what a restore has withheld",
			`End the recovery early, and confirm the credentials and labels that a restore has withheld.
The recovery is the period after a restore, or after a take-over that may lack leases, in
which new clients get no address from the pools.`,
			clusterRecoveryEnd(inv), clusterRecoveryConfirm(inv)),
		cli.Noun("upgrade", "Run an upgrade, show its progress, and finish it",
			"Run a rolling upgrade, show its progress, wait before the next node, and finish the upgrade.",
			clusterUpgradeStatus(inv), clusterUpgradeRun(inv), clusterUpgradeWait(inv), clusterUpgradeFinalize(inv)))
}

// clusterStatus returns the command that shows the members, the leader and the quorum as one node sees them.
func clusterStatus(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show the quorum, the leader and all nodes",
		Long: `Show the quorum, the leader and all nodes, as seen by one node, and the problems of
dhcpctl status. The command works without a quorum.

The quorum line shows how many more nodes can fail without a loss of the quorum. For two
nodes with an arbiter, it says whether they survive the loss of either node. The lines
"if lost" say what clients would notice after the failure of each node and each room.

In the table, * marks the node that answers this command. LAG is the number of log entries
by which a node is behind the leader. ANSWERED is the node's share of the leases that were
granted or renewed in the last ten minutes. Nodes that have applied the same log entry
must have the same digest.`,
		Example: `  dhcpctl cluster status
  dhcpctl cluster status -o json | jq .failure_tolerance`,
		Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			st, err := fullStatus(inv, c)
			if err != nil {
				return err
			}
			return inv.Show(st, func(wide bool) error { return statusForPeople(inv, st, wide) })
		},
	}
}

// statusForPeople prints the cluster status in human-readable form.
func statusForPeople(inv *invocation.Invocation, st *adminv1.GetStatusResponse, wide bool) error {
	leader := "none known"
	if st.GetLeaderId() != "" {
		leader = nameOr(st.GetLeaderName(), st.GetLeaderId())
	}
	config := fmt.Sprintf("revision %d", st.GetRevision())
	if checks.Unconfigured(st.GetHasQuorum(), st.GetRevision(), st.GetAppliedIndex(), st.GetCommitIndex()) {
		config = "none yet: dhcpctl config apply FILE"
	} else if st.GetRevision() == 0 {
		config = "unknown until this node has applied the log"
	}
	var p output.Pairs
	p.Add("cluster", st.GetClusterId())
	p.Add("answered by", nameOr(st.GetNodeName(), st.GetNodeId()))
	p.Add("leader", fmt.Sprintf("%s, term %d", leader, st.GetTerm()))
	p.Add("quorum", st.GetQuorumMargin())
	addAddressLoss(&p, st)
	addLosses(&p, st)
	switch a := st.GetArbiter(); {
	case a.GetReady(), a.GetWinner() != "": // The line quorum has the text.
	case a.GetText() != "":
		p.Add("arbiter", a.GetText())
	case checks.IsPair(st.GetNodes()) && st.GetHasQuorum():
		p.Add("two nodes", checks.PairAdvice)
	}
	addTakeOver(&p, st)
	p.Add("log", logProgress(st))
	digest := st.GetDigest()
	if !wide && len(digest) > digestLenShown {
		digest = digest[:digestLenShown]
	}
	p.Add("digest", digest)
	p.Add("config", config)
	if st.GetRecovery() != "" {
		until := "until `dhcpctl cluster recovery end`"
		if st.GetRecoveryEndTime() != nil {
			until = "until " + output.Clock(st.GetRecoveryEndTime())
		}
		p.Add("recovery", st.GetRecovery()+", "+until)
	}
	if old := st.GetOldNodes(); len(old) > 0 {
		p.Add("old nodes", strings.Join(old, ", ")+"; when their old data is wiped: dhcpctl cluster forget-old")
	}
	for i, a := range st.GetProblems().GetAlarms() {
		if i == problemsShownMax && !wide {
			p.Add("problem", "and more: dhcpctl alarm list")
			break
		}
		p.Add("problem", cmp.Or(a.GetDetails(), a.GetTitle())+" ("+severityWord(a)+")")
	}
	if wide {
		p.Add("feature level", fmt.Sprint(st.GetLevel()))
		p.Add("bucket epoch", fmt.Sprint(st.GetBucketEpoch()))
		p.Add("cluster clock", fmt.Sprint(st.GetClusterClock()))
	}
	if err := p.Print(inv.Out); err != nil {
		return err
	}
	fmt.Fprintln(inv.Out)
	if err := nodeTable(inv, st.GetNodes(), wide); err != nil {
		return err
	}
	if text := checks.WayBack(st); text != "" {
		fmt.Fprintln(inv.Err, "\nThe quorum is lost: "+text)
	}
	return nil
}

// logProgress says how much of the log the node has applied.
func logProgress(st *adminv1.GetStatusResponse) string {
	if !st.GetHasQuorum() && st.GetCommitIndex() == 0 {
		return "kept on this node's disk, but not applied without a quorum"
	}
	return fmt.Sprintf("applied %d of %d", st.GetAppliedIndex(), st.GetCommitIndex())
}

// nameOr returns name, or id if name is empty.
func nameOr(name, id string) string {
	if name == "" {
		return id
	}
	return name
}

// clusterToken returns the command that creates a join token.
func clusterToken(inv *invocation.Invocation) *cobra.Command {
	var valid time.Duration
	c := &cobra.Command{
		Use:   "token",
		Short: "Create a token for a new node",
		Long: `Create a token with which one new node can join the cluster, and show the command to run
on that node. Keep the token secret: anybody who has it can add a node to the cluster.`,
		Example: "  dhcpctl cluster token\n  dhcpctl cluster token --valid-for 10m -o json | jq -r .token",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			resp, err := inv.API(c).CreateToken(c.Context(), &adminv1.CreateTokenRequest{
				ValidFor: durationpb.New(valid), ValidateOnly: inv.DryRun,
			})
			if err != nil {
				return err
			}
			if inv.DryRun {
				return inv.Report(resp, "a token valid for %s", humanize.Duration(valid))
			}
			return inv.Show(resp, func(bool) error {
				address := "ADDRESS"
				if len(resp.GetJoinAddresses()) > 0 {
					address = resp.GetJoinAddresses()[0]
				}
				fmt.Fprintf(inv.Out, "%s\n\nOn the new node, before %s:\n  port67d join --token %s %s\n",
					resp.GetToken(), output.Clock(resp.GetExpireTime()), resp.GetToken(), address)
				return nil
			})
		},
	}
	c.Flags().DurationVar(&valid, "valid-for", time.Hour, "how long the token can be used, at most 168h")
	return inv.Changes(c)
}

// clusterRemove returns the command that removes a node from the cluster.
func clusterRemove(inv *invocation.Invocation) *cobra.Command {
	return inv.Asks(&cobra.Command{
		Use:   "remove NODE",
		Short: "Remove a node permanently",
		Long: `Remove a node from the cluster permanently, whether it is running or lost. NODE is a
name or an ID. The other nodes take over the node's clients. The machine can come back
only as a new node, with an empty data folder and a new token. For maintenance, use
dhcpctl node drain instead.

If the node is not responding, switch it off first. A node that is cut off does not learn
of its removal, and keeps answering clients from its outdated copy of the leases.

The command is refused if the cluster would lose its quorum.`,
		Example: "  dhcpctl node drain n3\n  dhcpctl cluster remove n3",
		Args:    cli.Exactly("NODE"),
		RunE: func(c *cobra.Command, args []string) error {
			// Remove the node by ID, in case another node joins under the same name while the prompt is open.
			n, err := inv.API(c).GetNode(c.Context(), &adminv1.GetNodeRequest{Node: args[0]})
			if err != nil {
				return err
			}
			question, warning := "", ""
			if !n.GetNode().GetAlive() {
				question = " It is not responding. Is it switched off, so that it answers no clients?"
				warning = "; make sure that it is switched off, because a node that is cut off keeps answering clients"
			}
			remove := func(validateOnly bool) (*adminv1.RemoveNodeResponse, error) {
				return inv.APIWithin(c, invocation.WaitLong).RemoveNode(c.Context(),
					&adminv1.RemoveNodeRequest{Node: n.GetNode().GetId(), ValidateOnly: validateOnly})
			}
			asked := inv.Interactive && !inv.Yes && !inv.DryRun
			if asked {
				resp, _ := remove(true) // The real call reports a refusal.
				warn(inv, resp.GetWarnings())
			}
			if err := inv.Confirm(c, "Remove node %s from the cluster permanently?%s", args[0], question); err != nil {
				return err
			}
			resp, err := remove(inv.DryRun)
			if err != nil {
				return err
			}
			if !asked {
				warn(inv, resp.GetWarnings())
			}
			return inv.Report(resp, "node %s (%s) removed%s", resp.GetNode().GetName(), resp.GetNode().GetId(),
				warning)
		},
	})
}

// clusterTransfer returns the command that transfers leadership.
func clusterTransfer(inv *invocation.Invocation) *cobra.Command {
	return inv.Changes(&cobra.Command{
		Use:   "transfer [NODE]",
		Short: "Make another node the leader",
		Long: `Make NODE the leader. Without NODE, the best suited follower becomes the leader.
Clients are not affected. The new leader passes the leadership on again if it is a
witness, is drained, or reaches fewer nodes than another node does.`,
		Example: "  dhcpctl cluster transfer\n  dhcpctl cluster transfer n2",
		Args:    cli.Between(0, "NODE"),
		RunE: func(c *cobra.Command, args []string) error {
			req := &adminv1.TransferLeadershipRequest{Node: strings.Join(args, ""), ValidateOnly: inv.DryRun}
			resp, err := inv.APIWithin(c, invocation.WaitLong).TransferLeadership(c.Context(), req)
			if err != nil {
				return err
			}
			if resp.GetLeader() == nil {
				return inv.Report(resp, "leadership transferred; this node does not know the new leader yet")
			}
			return inv.Report(resp, "leader is %s", resp.GetLeader().GetName())
		},
	})
}

// clusterAdvanceTime returns the command that moves cluster time forward.
func clusterAdvanceTime(inv *invocation.Invocation) *cobra.Command {
	return inv.Asks(&cobra.Command{
		Use:   "advance-time DURATION",
		Short: "Expire leases earlier after an outage of the whole cluster",
		Long: `Move cluster time forward. This cannot be undone. While the whole cluster is down,
cluster time stops, so all leases are kept for longer. If addresses are scarce after
such an outage, this command compensates: all leases expire earlier by DURATION.

This is safe only if all clients were off during the outage and none has renewed since.
Otherwise an address may be given to a new client while the previous client still uses
it. Therefore run the command right after the cluster has started. All nodes must be
running and connected. If a node is cut off during the command, the command names the
node. Reconnect that node or switch it off, and do not repeat the command.`,
		Example: "  dhcpctl cluster advance-time 6h --dry-run\n  dhcpctl cluster advance-time 6h",
		Args:    cli.Exactly("DURATION"),
		RunE: func(c *cobra.Command, args []string) error {
			by, err := time.ParseDuration(args[0])
			if err != nil {
				return cli.Usagef(c, "DURATION %s: must be a number with a unit, as in 90m or 6h", args[0])
			}
			req := &adminv1.AdvanceTimeRequest{By: durationpb.New(by), ValidateOnly: true}
			resp, err := inv.API(c).AdvanceTime(c.Context(), req)
			if err != nil {
				return err
			}
			err = inv.Confirm(c, "Move cluster time forward by %s? %s will expire at once.", humanize.Duration(by),
				output.Count(resp.GetExpiredLeases(), "bound lease"))
			if err != nil {
				return err
			}
			if !inv.DryRun {
				req.ValidateOnly = false
				resp, err = inv.API(c).AdvanceTime(c.Context(), req)
				if err != nil {
					return err
				}
			}
			return inv.Report(resp, "cluster time moved forward by %s; %s expired", humanize.Duration(by),
				output.Count(resp.GetExpiredLeases(), "bound lease"))
		},
	})
}

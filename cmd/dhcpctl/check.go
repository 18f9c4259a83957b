package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms/alarmid"
	"port67/server/diag/checks"
)

// level is the state of a check for a monitoring system, and also its exit code (Monitoring Plugins
// guidelines).
type level int

// The levels.
const (
	levelOK level = iota
	levelWarning
	levelCritical
	levelUnknown // The check could not be run.
)

// String returns the word that monitoring systems show.
func (l level) String() string { return [...]string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}[l] }

// levelOf returns the level for a severity that the nodes have decided.
func levelOf(s adminv1.AlarmSeverity) level {
	if s >= critical {
		return levelCritical
	} else if s == warning {
		return levelWarning
	}
	return levelOK
}

// checkResult is the result of a check. It is printed as one line, with the performance data after a vertical
// bar.
type checkResult struct {
	level level
	text  string
	data  []string // as in 'label'=value;warning;critical;min;max
}

// checkNoun returns the commands for monitoring systems. They also report their own errors in the plugin
// format.
func checkNoun(inv *invocation.Invocation) *cobra.Command {
	c := cli.Noun("check", "Check the cluster from a monitoring system",
		`Check the cluster from Nagios, Icinga, Checkmk and other systems that run monitoring
plugins. A check prints one line with performance data. The exit code is 0 for OK, 1 for
WARNING, 2 for CRITICAL, and 3 for UNKNOWN. The state is CRITICAL if no node answers,
and UNKNOWN if the check cannot be run for another reason.

-o nagios is the default for checks; -o json and -o yaml print the same result for
programs.`,
		checkPools(inv), checkCluster(inv))
	c.RunE = func(c *cobra.Command, args []string) error {
		return printResult(inv, unknownResult(cli.NounOnly(c, args)))
	}
	c.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return printResult(inv, unknownResult(err)) })
	c.PersistentPreRunE = func(c *cobra.Command, _ []string) error {
		if inv.Format == "nagios" {
			inv.Format = "table"
		}
		if err := inv.CheckFlags(c); err != nil {
			return printResult(inv, unknownResult(err))
		}
		return nil
	}
	return c
}

// asCheck sets up c as a monitoring check without arguments.
func asCheck(inv *invocation.Invocation, c *cobra.Command, run func(*cobra.Command) (checkResult, error),
) *cobra.Command {
	c.Args = func(c *cobra.Command, args []string) error {
		if err := cli.Exactly()(c, args); err != nil {
			return printResult(inv, unknownResult(err))
		}
		return nil
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		out, err := run(c)
		if err != nil {
			out = errorResult(inv, err)
		}
		return printResult(inv, out)
	}
	return c
}

// unknownResult returns the UNKNOWN result for an error that prevented the check.
func unknownResult(err error) checkResult { return checkResult{level: levelUnknown, text: err.Error()} }

// errorResult converts an error into a result. The result is CRITICAL if no node answers, because clients may
// be affected, and UNKNOWN otherwise.
func errorResult(inv *invocation.Invocation, err error) checkResult {
	if _, ok := errors.AsType[*cli.UsageError](err); ok {
		return unknownResult(err)
	}
	out := checkResult{level: levelUnknown, text: inv.Link.DescribeError(err)}
	code := status.Code(err)
	if (code == codes.Unavailable || code == codes.DeadlineExceeded) && !inv.Link.Untrusted() {
		out.level = levelCritical
	}
	return out
}

// printResult prints the result of a check, and returns an error with its exit code unless the result is OK.
func printResult(inv *invocation.Invocation, c checkResult) error {
	err := inv.ShowFields([]output.Field{
		{Name: "state", Value: c.level.String()}, {Name: "exit_code", Value: int(c.level)},
		{Name: "text", Value: c.text}, {Name: "performance", Value: strings.Join(c.data, " ")},
	}, func(bool) error {
		line := "DHCP " + c.level.String() + " - " + strings.NewReplacer("|", "/", "\n", " ").Replace(c.text)
		if len(c.data) > 0 {
			line += " | " + strings.Join(c.data, " ")
		}
		_, err := fmt.Fprintln(inv.Out, line)
		return err
	})
	if err != nil || c.level == levelOK {
		return err
	}
	return invocation.Exit(int(c.level))
}

// The default thresholds for pool usage, in percent.
const (
	usualWarning  = "80"
	usualCritical = "95"
)

// checkPools returns the command that checks pool usage.
func checkPools(inv *invocation.Invocation) *cobra.Command {
	var warning, critical, subnet string
	c := asCheck(inv, &cobra.Command{
		Use:   "pools",
		Short: "Check how full the pools are",
		Long: `Check how full the IPv4, IPv6 and prefix pools are. The result names the fullest pools.
An address counts as used if no other client can get it now. A pool counts as 100% full
if its new clients get no address, unless the cause is a recovery after a restore. The
check's state is at least as severe as the alarms about pools. A full pool whose alarm is
muted does not count. A pool of one address counts only while a device waits for that
address, or the address is in quarantine.

The node that answers uses its local copy of the data, so the check works even without a
quorum.`,
		Example: `  dhcpctl check pools -o nagios
  dhcpctl check pools --warning 70 --critical 90 --subnet 10.67.0.0/16`,
	}, func(c *cobra.Command) (checkResult, error) {
		limits, err := parseLimits(warning, critical)
		if err != nil {
			return checkResult{}, cli.Usagef(c, "%v", err)
		}
		list, err := checkedSubnets(inv, c, subnet)
		if err != nil {
			return checkResult{}, err
		}
		st, err := judgedStatus(inv, c)
		if err != nil {
			return checkResult{}, err
		}
		return limits.pools(list, st), nil
	})
	c.Flags().StringVar(&warning, "warning", usualWarning,
		"pool usage in percent at which the state is WARNING")
	c.Flags().StringVar(&critical, "critical", usualCritical,
		"pool usage in percent at which the state is CRITICAL")
	c.Flags().StringVar(&subnet, "subnet", "", "only the pools of this subnet")
	return c
}

// checkedSubnets returns the subnet with this prefix or name, or all subnets if subnet is empty.
func checkedSubnets(inv *invocation.Invocation, c *cobra.Command, subnet string) ([]*adminv1.Subnet, error) {
	if subnet == "" {
		all, err := allSubnets(inv, c, true)
		return all.GetSubnets(), err
	}
	one, err := inv.API(c).GetSubnet(c.Context(), &adminv1.GetSubnetRequest{Prefix: subnet, Stale: true})
	if s := status.Convert(err); s.Code() == codes.NotFound {
		err = cli.Usagef(c, "--subnet %s: there is no such subnet, see dhcpctl subnet list", subnet)
	} else if refused := invocation.Violations(s); len(refused) > 0 {
		err = cli.Usagef(c, "--subnet: %s", refused[0].GetDescription())
	}
	return []*adminv1.Subnet{one.GetSubnet()}, err
}

// thresholds are the thresholds for pool usage, in percent.
type thresholds struct{ warning, critical uint64 }

// parseLimits parses the thresholds, which are written as 80 or 80%.
func parseLimits(warning, critical string) (l thresholds, err error) {
	for _, f := range []struct {
		name, text string
		to         *uint64
	}{{"warning", warning, &l.warning}, {"critical", critical, &l.critical}} {
		*f.to, err = strconv.ParseUint(strings.TrimSuffix(f.text, "%"), 10, 8)
		if err != nil || *f.to == 0 || *f.to > 100 {
			return l, fmt.Errorf("--%s %s: must be a percentage from 1 to 100", f.name, f.text)
		}
	}
	if l.warning > l.critical {
		return l, fmt.Errorf("--warning %d: must not be above --critical %d", l.warning, l.critical)
	}
	return l, nil
}

// poolUsage is a pool's name and its usage in percent, rounded down.
type poolUsage struct {
	name  string
	share uint64
	muted bool
}

// fullestMax is the maximum number of pools that the result names.
const fullestMax = 3

// emptyPools returns the ranges of the pools whose new clients get no address, whatever their usage says.
// It omits pools that wait for the end of a recovery, which the check of the cluster reports.
func emptyPools(subnets []*adminv1.Subnet, st *adminv1.GetStatusResponse) map[string]bool {
	empty := map[string]bool{}
	add := func(ranges []string) {
		for _, r := range ranges {
			empty[r] = true
		}
	}
	for _, s := range subnets {
		for _, x := range s.GetShortages() {
			if !x.GetRecovering() {
				add(x.GetPools())
			}
		}
	}
	for _, u := range st.GetUnservedClients() {
		if u.GetOutcome() != "recovering" {
			add(u.GetPools())
		}
	}
	return empty
}

// pools checks the pools of subnets: their usage, and the alarms about them.
func (l thresholds) pools(subnets []*adminv1.Subnet, st *adminv1.GetStatusResponse) checkResult {
	alarms, muted := []*adminv1.Alarm{}, map[string]bool{}
	for _, a := range st.GetProblems().GetAlarms() {
		here := func(s *adminv1.Subnet) bool { return a.GetSubnet() == "" || a.GetSubnet() == s.GetPrefix() }
		if a.GetArea() == "pools" && a.GetMute() == nil && slices.ContainsFunc(subnets, here) {
			alarms = append(alarms, a)
		} else if a.GetArea() == "pools" {
			muted[a.GetSubject()] = true
		}
	}
	out := l.usage(subnets, emptyPools(subnets, st), muted)
	for _, a := range alarms {
		if worse := levelOf(a.GetSeverity()); worse > out.level || out.level == levelUnknown {
			out.level, out.text = worse, alarmWithRemedy(a)
		}
	}
	return out
}

// usage compares the usage of the pools with the thresholds. muted has the subjects of muted alarms.
func (l thresholds) usage(subnets []*adminv1.Subnet, empty, muted map[string]bool) checkResult {
	var all []poolUsage
	for _, s := range subnets {
		for _, p := range s.GetPools() {
			known := muted[alarmid.SubnetSubject(s.GetPrefix())] || muted[alarmid.PoolSubject(p.GetRange())]
			known = known || mayBeFull(p) // Its alarm says whether a device waits.
			if empty[p.GetRange()] {
				all = append(all, poolUsage{describePool(p), 100, known})
			} else if share, ok := shareOf(p.GetUsage()); ok {
				all = append(all, poolUsage{describePool(p), share, known})
			}
		}
	}
	if len(all) == 0 {
		return checkResult{level: levelUnknown, text: "there are no pools: add them to the configuration"}
	}
	var out checkResult
	for _, p := range all {
		out.data = append(out.data, fmt.Sprintf("'%s'=%d%%;%d;%d;0;100", p.name, p.share, l.warning, l.critical))
	}
	if all = slices.DeleteFunc(all, func(p poolUsage) bool { return p.muted }); len(all) == 0 {
		out.text = "no pool counts: each has only one address, or is full with a muted alarm"
		return out
	}
	slices.SortStableFunc(all, func(a, b poolUsage) int { return cmp.Compare(b.share, a.share) })
	full := slices.IndexFunc(all, func(p poolUsage) bool { return p.share < l.warning })
	if full < 0 {
		full = len(all)
	}
	if full == 0 {
		out.text = fmt.Sprintf("%s, the fullest is %s with %d%%", output.Count(uint64(len(all)), "pool"),
			all[0].name, all[0].share)
		return out
	}
	out.level = levelWarning
	if all[0].share >= l.critical {
		out.level = levelCritical
	}
	var named []string
	for _, p := range all[:min(full, fullestMax)] {
		named = append(named, fmt.Sprintf("%s %d%%", p.name, p.share))
	}
	if more := full - len(named); more > 0 {
		named = append(named, fmt.Sprintf("and %d more", more))
	}
	out.text = fmt.Sprintf("%d of %s nearly full: %s", full, output.Count(uint64(len(all)), "pool"),
		output.Join(named))
	return out
}

// checkCluster returns the command that reports the verdict of the nodes.
func checkCluster(inv *invocation.Invocation) *cobra.Command {
	return asCheck(inv, &cobra.Command{
		Use:   "cluster",
		Short: "Check for any problem of the cluster",
		Long: `Check for any problem of the cluster. The state is the highest severity in dhcpctl alarm
list: CRITICAL if devices get no address or a wrong one, and WARNING if the service is at
risk or incomplete. Notices and muted alarms are OK. The most urgent problem is shown with
its remedy. If the state is OK, -o wide adds when a new client last got an address.`,
		Example: "  dhcpctl check cluster -o nagios",
	}, func(c *cobra.Command) (checkResult, error) {
		st, err := judgedStatus(inv, c)
		if err != nil {
			return checkResult{}, err
		}
		out := clusterResult(st)
		if inv.Format == "wide" {
			out.text += confirmationOf(st.GetProblems())
		}
		return out, nil
	})
}

// clusterResult converts the verdict in a status into a result.
func clusterResult(st *adminv1.GetStatusResponse) checkResult {
	all := st.GetProblems().GetAlarms()
	out := checkResult{level: levelOf(st.GetProblems().GetSeverity()), data: []string{
		fmt.Sprintf("nodes=%d;;;0;%d", runningNodes(st), len(st.GetNodes())),
		fmt.Sprintf("failure_tolerance=%d", st.GetFailureTolerance()),
	}}
	more := len(all)
	if out.level != levelOK {
		// The first alarm may be a less severe cause, whose remedy its consequences share.
		worst := slices.IndexFunc(all, func(a *adminv1.Alarm) bool {
			return a.GetMute() == nil && a.GetSeverity() == st.GetProblems().GetSeverity()
		})
		out.text, more = alarmWithRemedy(all[max(worst, 0)]), more-1
	} else {
		out.text = checks.Summary(st)
	}
	if text := checks.DescribeTakeOver(st, time.Now()); text != "" {
		out.text += "; " + text
	}
	if more > 0 && out.level == levelOK {
		out.text += fmt.Sprintf(" (notices and muted alarms: %d)", more)
	} else if more > 0 {
		out.text += fmt.Sprintf(" (and %d more: dhcpctl status)", more)
	}
	return out
}

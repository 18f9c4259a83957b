package main

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/csvfile"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/checks"
	"port67/storage/config"
)

// subnetPage is the number of subnets that are requested per page.
const subnetPage = 1000

// subnetNoun returns the commands for subnets.
func subnetNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("subnet", "Show subnets and their usage, and add, change or delete subnets",
		"Show subnets and their usage, and add, change or delete subnets.\n"+
			"For settings that have no flag, use dhcpctl config edit.",
		subnetList(inv), subnetShow(inv), subnetAdd(inv), subnetUpdate(inv), subnetDelete(inv))
}

// subnetList returns the command that lists subnets.
func subnetList(inv *invocation.Invocation) *cobra.Command {
	return inv.Reads(invocation.Tabular(&cobra.Command{
		Use:   "list",
		Short: "List subnets with their usage",
		Long: `List subnets with their usage. If clients get no address because the pools are full,
a note below the list explains why the addresses are unavailable, and how to free some.

A pool that delegates prefixes to routers (IPv6) is shown on a separate line below its
subnet. That line counts prefixes instead of addresses.

  SIZE        addresses in all pools (or the pool limit), not counting reserved addresses
  USED        addresses that no other client can get now, including DECLINED and RELEASED
  DECLINED    out of service, because they were found in use, or quarantined by an operator
  RELEASED    released, but still booked for their last client; early-reuse: on avoids this
  FORECAST    when the subnet will be full if usage grows as before; - if it is too early to say
  PEAK        (-o wide) the highest USED in the last seven days, measured once a minute
  RANDOM-MAC  (-o wide) used by clients with random hardware addresses, which leave unused leases
              behind; a short lease time for the class random-mac helps

The forecast is a linear extrapolation of the usage that the node has observed for at
least 15 minutes and at most a week (OBSERVED). It does not take working hours into
account. Unlike the forecast, the peak survives a restart of the node.`,
		Example: `  dhcpctl subnet list
  dhcpctl subnet list -o csv > usage.csv
  dhcpctl subnet list -o json | jq '.subnets[] | select(.usage.free < 10)'`,
		Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			all, err := allSubnets(inv, c, inv.Stale)
			if err != nil {
				return err
			}
			if inv.Format == invocation.FormatCSV {
				return writeSubnetTable(inv.Out, all.GetSubnets())
			}
			return inv.Show(all, func(wide bool) error { return subnetTable(inv, all.GetSubnets(), wide) })
		},
	}))
}

// allSubnets fetches all pages of the subnet list.
func allSubnets(inv *invocation.Invocation, c *cobra.Command, stale bool,
) (*adminv1.ListSubnetsResponse, error) {
	return subnetPages(inv, c, &adminv1.ListSubnetsRequest{Stale: stale})
}

// subnetPages returns the subnets of all pages of a request.
func subnetPages(inv *invocation.Invocation, c *cobra.Command, req *adminv1.ListSubnetsRequest,
) (*adminv1.ListSubnetsResponse, error) {
	all := &adminv1.ListSubnetsResponse{}
	err := invocation.Pages(func(token string) (string, error) {
		req.PageSize, req.PageToken = subnetPage, token
		page, err := inv.API(c).ListSubnets(c.Context(), req)
		all.Subnets, all.Revision = append(all.Subnets, page.GetSubnets()...), page.GetRevision()
		return page.GetNextPageToken(), err
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// subnetTable prints subnets as a table.
func subnetTable(inv *invocation.Invocation, subnets []*adminv1.Subnet, wide bool) error {
	if len(subnets) == 0 && inv.Stale {
		fmt.Fprintln(inv.Err,
			"no subnets in this node's copy, which may be out of date: see dhcpctl cluster status")
		return nil
	}
	if len(subnets) == 0 {
		fmt.Fprintln(inv.Err, "no subnets: add them with dhcpctl subnet add")
		return nil
	}
	name := "+NAME"
	if named(subnets) {
		name = "NAME"
	}
	table := output.Table{Columns: []string{
		"SUBNET", "SIZE", "USED", "FREE", "DECLINED", "RELEASED", "USE", "FORECAST", "+OBSERVED", "+BOUND",
		"+RANDOM-MAC", "+RESERVATIONS", "+POOLS", "+SHARED-NETWORK", name, "+PART", "+PEAK", "+PEAK-TIME",
	}}
	for _, s := range subnets {
		u := s.GetUsage()
		peak, peakTime := describePeak(s.GetPeak())
		table.Add(s.GetPrefix(), amount(u.GetSize()), u.GetUsed(), amount(u.GetFree()), u.GetDeclined(),
			u.GetReleased(), percent(u), forecast(s.GetForecast()), observed(s.GetForecast()), u.GetBound(),
			u.GetRandomMac(), s.GetReservationCount(), len(s.GetPools()), output.OrNone(s.GetSharedNetwork()),
			output.OrNone(s.GetName()), config.NameOfPart(s.GetPart()), peak, peakTime)
		for _, p := range s.GetPools() {
			if p.GetLength() == 0 {
				continue
			}
			u := p.GetUsage()
			peak, peakTime := describePeak(p.GetPeak())
			table.Add("  "+describePool(p), amount(u.GetSize()), u.GetUsed(), amount(u.GetFree()), u.GetDeclined(),
				u.GetReleased(), percent(u), forecast(p.GetForecast()), observed(p.GetForecast()), u.GetBound(),
				output.None, output.None, output.None, output.OrNone(s.GetSharedNetwork()), output.OrNone(p.GetName()),
				config.NameOfPart(s.GetPart()), peak, peakTime)
		}
	}
	if err := table.Print(inv.Out, wide); err != nil {
		return err
	}
	for _, f := range checks.OfPools(slices.DeleteFunc(slices.Clone(subnets), isFullByDesign)) {
		if f.Remedy != "" {
			fmt.Fprintf(inv.Err, "%s\n  → %s\n", f.Text, f.Remedy)
		}
	}
	return nil
}

// describePeak returns the cells for a peak and its time.
func describePeak(p *adminv1.Peak) (used, at string) {
	switch {
	case p == nil:
		return output.None, output.None
	case p.GetUsed() == 0:
		return "0", output.None
	}
	return fmt.Sprint(p.GetUsed()), output.Clock(p.GetTime())
}

// writeSubnetTable writes a row for each subnet, and for each pool that delegates prefixes.
func writeSubnetTable(w io.Writer, subnets []*adminv1.Subnet) error {
	rows := [][]string{{
		"prefix", "prefix_pool", "name", "part", "shared_network", "reservations", "size", "used", "free", "bound",
		"declined", "released", "peak", "peak_time", "peak_observed_seconds", "note",
	}}
	counts := func(u *adminv1.Usage, p *adminv1.Peak) []string {
		cells := humanize.Each([]uint64{
			u.GetSize(), u.GetUsed(), u.GetFree(), u.GetBound(), u.GetDeclined(), u.GetReleased(),
		}, func(n uint64) string { return strconv.FormatUint(n, 10) })
		if p == nil {
			return append(cells, "", "", "")
		}
		return append(cells, fmt.Sprint(p.GetUsed()), p.GetTime().AsTime().Format(time.RFC3339),
			fmt.Sprint(p.GetObserved().GetSeconds()))
	}
	for _, s := range subnets {
		part := config.NameOfPart(s.GetPart())
		rows = append(rows, slices.Concat(
			[]string{s.GetPrefix(), "", s.GetName(), part, s.GetSharedNetwork(), fmt.Sprint(s.GetReservationCount())},
			counts(s.GetUsage(), s.GetPeak()), []string{s.GetNote()}))
		for _, p := range s.GetPools() {
			if p.GetLength() > 0 {
				rows = append(rows, slices.Concat(
					[]string{s.GetPrefix(), p.GetRange(), p.GetName(), part, s.GetSharedNetwork(), ""},
					counts(p.GetUsage(), p.GetPeak()), []string{p.GetNote()}))
			}
		}
	}
	return csvfile.Write(w, rows)
}

// isFullByDesign reports whether s has only pools of one address or prefix. Such a subnet needs no advice,
// because an alarm reports a device that waits.
func isFullByDesign(s *adminv1.Subnet) bool {
	counts := func(p *adminv1.Pool) bool { return !mayBeFull(p) }
	return len(s.GetPools()) > 0 && !slices.ContainsFunc(s.GetPools(), counts)
}

// mayBeFull reports whether a pool may be full without a warning.
func mayBeFull(p *adminv1.Pool) bool {
	r, err := config.ParseAddrRange(p.GetRange())
	if err != nil {
		r, err = config.ParseAddrRange6(p.GetRange())
	}
	facts := config.SingleDevicePool{
		Range:       r,
		Length:      uint8(p.GetLength()),
		Size:        p.GetUsage().GetSize(),
		Quarantined: p.GetUsage().GetDeclined() > 0,
	}
	return err == nil && facts.MayBeFull()
}

// named reports whether any element of list has a name. The NAME column is shown by default only in that
// case.
func named[T interface{ GetName() string }](list []T) bool {
	return slices.ContainsFunc(list, func(one T) bool { return one.GetName() != "" })
}

// describePool describes a pool by its range and, for a prefix pool, the length of the delegated prefixes.
func describePool(p *adminv1.Pool) string {
	if p.GetLength() == 0 {
		return p.GetRange()
	}
	return fmt.Sprintf("%s in /%d", p.GetRange(), p.GetLength())
}

// amountMax is the number of addresses from which an amount is shown as a power of two.
const amountMax = 1 << 32

// amount is a number of addresses, formatted for display.
type amount uint64

// String returns the number or, if it is too long, the nearest power of two.
func (n amount) String() string {
	if n < amountMax {
		return strconv.FormatUint(uint64(n), 10)
	}
	return fmt.Sprintf("2^%.0f", math.Log2(float64(n)))
}

// forecast describes the usage trend of a subnet or pool.
func forecast(f *adminv1.Forecast) string {
	switch f.GetTrend() {
	case adminv1.Trend_TREND_FULL:
		return "full"
	case adminv1.Trend_TREND_STEADY:
		return "steady"
	case adminv1.Trend_TREND_FILLING:
		return "full in about " + humanize.DurationInTwoUnits(f.GetFullIn().AsDuration())
	}
	return output.None
}

// observed formats the period on which a forecast is based.
func observed(f *adminv1.Forecast) string {
	if f.GetObserved().AsDuration() == 0 {
		return output.None
	}
	return humanize.DurationInTwoUnits(f.GetObserved().AsDuration())
}

// percent formats the usage in percent. It rounds down, so 100% means full.
func percent(u *adminv1.Usage) string {
	share, ok := shareOf(u)
	if !ok {
		return output.None
	}
	return fmt.Sprintf("%d%%", share)
}

// shareOf returns the usage in percent, rounded down. It returns false if the size is 0.
func shareOf(u *adminv1.Usage) (uint64, bool) {
	switch size := u.GetSize(); {
	case size == 0:
		return 0, false
	case size >= amountMax: // Multiplying by 100 could overflow.
		return u.GetUsed() / (size / 100), true
	default:
		return u.GetUsed() * 100 / size, true
	}
}

// subnetShow returns the command that shows one subnet.
func subnetShow(inv *invocation.Invocation) *cobra.Command {
	return inv.Reads(&cobra.Command{
		Use:   "show PREFIX",
		Short: "Show a subnet with its pools and settings",
		Long: `Show a subnet with its pools, and the settings that its clients get. An override is a
value that only the clients of a pool or a class get. -o wide also lists each setting by
its key in the configuration file, with the level at which it is set.`,
		Example: "  dhcpctl subnet show 10.67.0.0/16",
		Args:    cli.Exactly("PREFIX"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := inv.Subnet(c, args[0])
			if err != nil {
				return err
			}
			return inv.Show(resp.GetSubnet(), func(wide bool) error {
				if err := subnetPairs(inv, resp.GetSubnet()); err != nil || !wide {
					return err
				}
				return settingTable(inv, resp.GetSubnet().GetSettings().GetValues())
			})
		},
	})
}

// settingTable prints the effective settings with their configuration keys, and where each is set.
func settingTable(inv *invocation.Invocation, values []*adminv1.SettingValue) error {
	table := output.Table{Columns: []string{"SETTING", "VALUE", "SET BY"}}
	for _, v := range values {
		table.Add(v.GetKey(), v.GetValue(), v.GetSource())
	}
	fmt.Fprintln(inv.Out)
	return table.Print(inv.Out, true)
}

// subnetPairs prints a subnet in human-readable form.
func subnetPairs(inv *invocation.Invocation, s *adminv1.Subnet) error {
	u, set := s.GetUsage(), s.GetSettings()
	var p output.Pairs
	p.Add("subnet", s.GetPrefix())
	p.Add("name", s.GetName())
	p.Add("note", s.GetNote())
	p.Add("part", s.GetPart())
	p.Add("shared network", s.GetSharedNetwork())
	p.Add("relays", output.Join(s.GetRelays()))
	if a := s.GetServiceAddress(); a != "" {
		p.Add("service address", a+", at "+cmp.Or(s.GetServiceAddressNode(), "no node of the cluster"))
	}
	p.Add("use", fmt.Sprintf("%d of %s (%s), %s free, %d bound, %d declined", u.GetUsed(), amount(u.GetSize()),
		percent(u), amount(u.GetFree()), u.GetBound(), u.GetDeclined()))
	p.Add("bound to random MACs", fmt.Sprint(u.GetRandomMac()))
	if f := s.GetForecast(); forecast(f) != output.None {
		p.Add("forecast", forecast(f)+", based on the last "+observed(f))
	}
	p.Add("open", period(s.GetFrom(), s.GetUntil()))
	p.Add("excluded", output.Join(s.GetExclude()))
	p.Add("reservations", fmt.Sprint(s.GetReservationCount()))
	p.Add("allocation", s.GetAllocation())
	p.Add("early reuse", yesNo(s.GetEarlyReuse()))
	p.Add("lease time", fmt.Sprintf("%s, from %s to %s", output.SpanOrInfinite(set.GetLeaseDefault()),
		output.SpanOrInfinite(set.GetLeaseMin()), output.SpanOrInfinite(set.GetLeaseMax())))
	if d := set.GetPressureMax(); d != nil {
		p.Add("when nearly full", fmt.Sprintf("at most %s, if more than %s of a pool is used",
			output.SpanOrInfinite(d), permille(set.GetPressureAbovePermille())))
	}
	p.Add("T1, T2", permille(set.GetT1Permille())+", "+permille(set.GetT2Permille()))
	p.Add("timer spread", permille(set.GetTimerSpreadPermille()))
	six := strings.Contains(s.GetPrefix(), ":")
	if six {
		settings6(&p, set)
	} else {
		p.Add("authoritative", yesNo(set.GetAuthoritative()))
		switches(&p, set)
	}
	p.Add("clients identified by", set.GetMatch())
	p.Add("firmware handover", yesNo(set.GetFirmwareHandover()))
	p.Add("one lease per client", yesNo(set.GetOneLeasePerClient()))
	p.Add("next server", set.GetNextServer())
	p.Add("server name", set.GetServerName())
	p.Add("boot file", set.GetBootFile())
	if !six {
		p.Add("reply size", fmt.Sprintf("%d to %d octets", set.GetMinReplySize(), set.GetMaxReplySize()))
	}
	p.Add("always sent", output.Join(set.GetAlwaysSend()))
	p.Add("never sent", output.Join(set.GetNeverSend()))
	for _, o := range set.GetOptions() {
		p.Add(nameOr(o.GetName(), fmt.Sprintf("option %d", o.GetCode())), o.GetValue())
	}
	for _, v := range s.GetOverrides() {
		p.Add("override", v.GetSource()+": "+v.GetKey()+" "+v.GetValue())
	}
	for _, pool := range s.GetPools() {
		if why := pool.GetClosed(); why != "" {
			p.Add("closed", "pool "+pool.GetRange()+" "+why)
		}
	}
	if err := p.Print(inv.Out); err != nil || len(s.GetPools()) == 0 {
		return err
	}
	return poolTable(inv, s)
}

// poolTable prints the pools of a subnet.
func poolTable(inv *invocation.Invocation, s *adminv1.Subnet) error {
	fmt.Fprintln(inv.Out)
	table := output.Table{Columns: []string{
		"POOL", "SIZE", "USED", "FREE", "DECLINED", "USE", "CLASSES", "OPEN", "+NAME",
	}}
	for _, pool := range s.GetPools() {
		u := pool.GetUsage()
		table.Add(describePool(pool), amount(u.GetSize()), u.GetUsed(), amount(u.GetFree()), u.GetDeclined(),
			percent(u), output.OrNone(output.Join(pool.GetClasses())),
			output.OrNone(period(pool.GetFrom(), pool.GetUntil())), output.OrNone(pool.GetName()))
	}
	return table.Print(inv.Out, named(s.GetPools()))
}

// settings6 adds the IPv6-only settings, under their configuration keys.
func settings6(p *output.Pairs, set *adminv1.EffectiveSettings) {
	for _, v := range set.GetValues() {
		switch v.GetKey() {
		case "lease.preferred", "rapid-commit", "preference", "unicast":
			p.Add(v.GetKey(), cmp.Or(map[string]string{"true": "yes", "false": "no"}[v.GetValue()], v.GetValue()))
		}
	}
}

// period describes when new clients are admitted. It returns "" if they always are.
func period(from, until string) string {
	switch {
	case from == "" && until == "":
		return ""
	case until == "":
		return "from " + from
	case from == "":
		return "until " + until
	}
	return "from " + from + " until " + until
}

// switches adds the on/off settings, under their configuration keys.
func switches(p *output.Pairs, set *adminv1.EffectiveSettings) {
	p.Add("keep-expiry", yesNo(set.GetKeepExpiry()))
	p.Add("adopt-unknown", yesNo(set.GetAdoptUnknown()))
	p.Add("nak-offlink-renew", yesNo(set.GetNakOfflinkRenew()))
	p.Add("ipv6-only", yesNo(set.GetIpv6Only()))
	p.Add("rapid-commit", yesNo(set.GetRapidCommit()))
	p.Add("min-secs", output.SpanOrInfinite(set.GetMinSecs()))
	p.Add("echo-client-id", yesNo(set.GetEchoClientId()))
	p.Add("always-broadcast", yesNo(set.GetAlwaysBroadcast()))
	p.Add("option-overload", yesNo(set.GetOptionOverload()))
	p.Add("nul-terminate", yesNo(set.GetNulTerminate()))
	p.Add("add-default-to-121", yesNo(set.GetAddDefaultTo_121()))
	b := set.GetBootp()
	text := "reserved addresses only"
	if b.GetDynamic() {
		text = "addresses from pools, for " + output.SpanOrInfinite(b.GetLease())
	}
	p.Add("BOOTP", text)
	p.Add("BOOTP files", output.Join(b.GetFiles()))
	p.Add("BOOTP strict-files", yesNo(b.GetStrictFiles()))
	p.Add("BOOTP always-options", yesNo(b.GetAlwaysOptions()))
	p.Add("BOOTP short-requests", yesNo(b.GetShortRequests()))
}

// permille formats a value in thousandths as a percentage.
func permille(n uint32) string {
	return strings.TrimSuffix(fmt.Sprintf("%d.%d", n/10, n%10), ".0") + "%"
}

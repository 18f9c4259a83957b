package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/checks"
	"port67/storage/config"
)

// subnetPage is the number of subnets that are requested per page.
const subnetPage = 1000

// subnetNoun returns the commands for subnets.
func (t *tool) subnetNoun() *cobra.Command {
	return noun("subnet", "Show subnets and their usage, and add or delete subnets",
		"Show subnets and their usage, and add or delete subnets.\nTo change a subnet, use dhcpctl config edit.",
		t.subnetList(), t.subnetShow(), t.subnetAdd(), t.subnetDelete())
}

// subnetList returns the command that lists subnets.
func (t *tool) subnetList() *cobra.Command {
	return t.reads(&cobra.Command{
		Use:   "list",
		Short: "List subnets with their usage",
		Long: `List subnets with their usage. If clients get no address because the pools are full,
a note below the list explains why the addresses are unavailable, and how to free some.

A pool that delegates prefixes to routers (IPv6) is shown on a separate line below its
subnet. That line counts prefixes instead of addresses.

  SIZE        addresses in all pools (or the pool limit), not counting reserved addresses
  USED        addresses that no other client can get now, including DECLINED and RELEASED
  DECLINED    out of service, because another device uses them
  RELEASED    released, but still booked for their last client; early-reuse: on avoids this
  FORECAST    when the subnet will be full if usage grows as before; - if it is too early to say
  RANDOM-MAC  (-o wide) used by clients with random hardware addresses, which leave unused leases
              behind; a short lease time for the class random-mac helps

The forecast is a linear extrapolation of the usage that the node has observed for at
least 15 minutes and at most a week (OBSERVED). It does not take working hours into
account.`,
		Example: `  dhcpctl subnet list
  dhcpctl subnet list -o json | jq '.subnets[] | select(.usage.free < 10)'`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			all, err := t.allSubnets(c, t.stale)
			if err != nil {
				return err
			}
			return t.show(all, func(wide bool) error { return t.subnetTable(all.GetSubnets(), wide) })
		},
	})
}

// allSubnets fetches all pages of the subnet list.
func (t *tool) allSubnets(c *cobra.Command, stale bool) (*adminv1.ListSubnetsResponse, error) {
	return t.subnetPages(c, &adminv1.ListSubnetsRequest{Stale: stale})
}

// subnetPages returns the subnets of all pages of a request.
func (t *tool) subnetPages(c *cobra.Command, req *adminv1.ListSubnetsRequest,
) (*adminv1.ListSubnetsResponse, error) {
	all := &adminv1.ListSubnetsResponse{}
	err := pages(func(token string) (string, error) {
		req.PageSize, req.PageToken = subnetPage, token
		page, err := call(t, c, waitDefault, adminv1.NewSubnetServiceClient,
			adminv1.SubnetServiceClient.ListSubnets, req)
		all.Subnets, all.Revision = append(all.Subnets, page.GetSubnets()...), page.GetRevision()
		return page.GetNextPageToken(), err
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// subnetTable prints subnets as a table.
func (t *tool) subnetTable(subnets []*adminv1.Subnet, wide bool) error {
	if len(subnets) == 0 && t.stale {
		fmt.Fprintln(t.err, "no subnets in this node's copy, which may be out of date: see dhcpctl cluster status")
		return nil
	}
	if len(subnets) == 0 {
		fmt.Fprintln(t.err, "no subnets: add them with dhcpctl subnet add")
		return nil
	}
	name := "+NAME"
	if named(subnets) {
		name = "NAME"
	}
	table := columns{names: []string{
		"SUBNET", "SIZE", "USED", "FREE", "DECLINED", "RELEASED", "USE", "FORECAST", "+OBSERVED", "+BOUND",
		"+RANDOM-MAC", "+RESERVATIONS", "+POOLS", "+SHARED-NETWORK", name,
	}}
	for _, s := range subnets {
		u := s.GetUsage()
		table.add(s.GetPrefix(), amount(u.GetSize()), u.GetUsed(), amount(u.GetFree()), u.GetDeclined(),
			u.GetReleased(), percent(u), forecast(s.GetForecast()), observed(s.GetForecast()), u.GetBound(),
			u.GetRandomMac(), s.GetReservationCount(), len(s.GetPools()), orNone(s.GetSharedNetwork()),
			orNone(s.GetName()))
		for _, p := range s.GetPools() {
			if p.GetLength() == 0 {
				continue
			}
			u := p.GetUsage()
			table.add("  "+describePool(p), amount(u.GetSize()), u.GetUsed(), amount(u.GetFree()), u.GetDeclined(),
				u.GetReleased(), percent(u), forecast(p.GetForecast()), observed(p.GetForecast()), u.GetBound(), none,
				none, none, orNone(s.GetSharedNetwork()), orNone(p.GetName()))
		}
	}
	if err := table.print(t.out, wide); err != nil {
		return err
	}
	for _, f := range checks.OfPools(slices.DeleteFunc(slices.Clone(subnets), isFullByDesign)) {
		if f.Remedy != "" {
			fmt.Fprintf(t.err, "%s\n  → %s\n", f.Text, f.Remedy)
		}
	}
	return nil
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
		return "full in about " + roughSpan(f.GetFullIn().AsDuration())
	}
	return none
}

// observed formats the period on which a forecast is based.
func observed(f *adminv1.Forecast) string {
	if f.GetObserved().AsDuration() == 0 {
		return none
	}
	return roughSpan(f.GetObserved().AsDuration())
}

// percent formats the usage in percent. It rounds down, so 100% means full.
func percent(u *adminv1.Usage) string {
	share, ok := shareOf(u)
	if !ok {
		return none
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
func (t *tool) subnetShow() *cobra.Command {
	return t.reads(&cobra.Command{
		Use:   "show PREFIX",
		Short: "Show a subnet with its pools and settings",
		Long: `Show a subnet with its pools, and the settings that its clients get. -o wide also lists
each setting by its key in the configuration file, with the level at which it is set.`,
		Example: "  dhcpctl subnet show 10.67.0.0/16",
		Args:    exactly("PREFIX"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := call(t, c, waitDefault, adminv1.NewSubnetServiceClient,
				adminv1.SubnetServiceClient.GetSubnet, &adminv1.GetSubnetRequest{Prefix: args[0], Stale: t.stale})
			if err != nil {
				return err
			}
			return t.show(resp.GetSubnet(), func(wide bool) error {
				if err := t.subnetPairs(resp.GetSubnet()); err != nil || !wide {
					return err
				}
				return t.settingTable(resp.GetSubnet().GetSettings().GetValues())
			})
		},
	})
}

// settingTable prints the effective settings with their configuration keys, and where each is set.
func (t *tool) settingTable(values []*adminv1.SettingValue) error {
	table := columns{names: []string{"SETTING", "VALUE", "SET BY"}}
	for _, v := range values {
		table.add(v.GetKey(), v.GetValue(), v.GetSource())
	}
	fmt.Fprintln(t.out)
	return table.print(t.out, true)
}

// subnetPairs prints a subnet in human-readable form.
func (t *tool) subnetPairs(s *adminv1.Subnet) error {
	u, set := s.GetUsage(), s.GetSettings()
	var p pairs
	p.add("subnet", s.GetPrefix())
	p.add("name", s.GetName())
	p.add("note", s.GetNote())
	p.add("shared network", s.GetSharedNetwork())
	p.add("relays", joinList(s.GetRelays()))
	if a := s.GetServiceAddress(); a != "" {
		p.add("service address", a+", at "+cmp.Or(s.GetServiceAddressNode(), "no node of the cluster"))
	}
	p.add("use", fmt.Sprintf("%d of %s (%s), %s free, %d bound, %d declined", u.GetUsed(), amount(u.GetSize()),
		percent(u), amount(u.GetFree()), u.GetBound(), u.GetDeclined()))
	p.add("bound to random MACs", fmt.Sprint(u.GetRandomMac()))
	if f := s.GetForecast(); forecast(f) != none {
		p.add("forecast", forecast(f)+", based on the last "+observed(f))
	}
	p.add("open", period(s.GetFrom(), s.GetUntil()))
	p.add("excluded", joinList(s.GetExclude()))
	p.add("reservations", fmt.Sprint(s.GetReservationCount()))
	p.add("allocation", s.GetAllocation())
	p.add("early reuse", yesNo(s.GetEarlyReuse()))
	p.add("lease time", fmt.Sprintf("%s, from %s to %s", spanOrInfinite(set.GetLeaseDefault()),
		spanOrInfinite(set.GetLeaseMin()), spanOrInfinite(set.GetLeaseMax())))
	if d := set.GetPressureMax(); d != nil {
		p.add("when nearly full", fmt.Sprintf("at most %s, if more than %s of a pool is used", spanOrInfinite(d),
			permille(set.GetPressureAbovePermille())))
	}
	p.add("T1, T2", permille(set.GetT1Permille())+", "+permille(set.GetT2Permille()))
	p.add("timer spread", permille(set.GetTimerSpreadPermille()))
	six := strings.Contains(s.GetPrefix(), ":")
	if six {
		settings6(&p, set)
	} else {
		p.add("authoritative", yesNo(set.GetAuthoritative()))
		switches(&p, set)
	}
	p.add("clients identified by", set.GetMatch())
	p.add("firmware handover", yesNo(set.GetFirmwareHandover()))
	p.add("one lease per client", yesNo(set.GetOneLeasePerClient()))
	p.add("next server", set.GetNextServer())
	p.add("server name", set.GetServerName())
	p.add("boot file", set.GetBootFile())
	if !six {
		p.add("reply size", fmt.Sprintf("%d to %d octets", set.GetMinReplySize(), set.GetMaxReplySize()))
	}
	p.add("always sent", joinList(set.GetAlwaysSend()))
	p.add("never sent", joinList(set.GetNeverSend()))
	for _, o := range set.GetOptions() {
		p.add(nameOr(o.GetName(), fmt.Sprintf("option %d", o.GetCode())), o.GetValue())
	}
	if err := p.print(t.out); err != nil || len(s.GetPools()) == 0 {
		return err
	}
	fmt.Fprintln(t.out)
	table := columns{names: []string{
		"POOL", "SIZE", "USED", "FREE", "DECLINED", "USE", "CLASSES", "OPEN", "+NAME",
	}}
	for _, pool := range s.GetPools() {
		u := pool.GetUsage()
		table.add(describePool(pool), amount(u.GetSize()), u.GetUsed(), amount(u.GetFree()), u.GetDeclined(),
			percent(u), orNone(joinList(pool.GetClasses())), orNone(period(pool.GetFrom(), pool.GetUntil())),
			orNone(pool.GetName()))
	}
	return table.print(t.out, named(s.GetPools()))
}

// settings6 adds the IPv6-only settings, under their configuration keys.
func settings6(p *pairs, set *adminv1.EffectiveSettings) {
	for _, v := range set.GetValues() {
		switch v.GetKey() {
		case "lease.preferred", "rapid-commit", "preference", "unicast":
			p.add(v.GetKey(), cmp.Or(map[string]string{"true": "yes", "false": "no"}[v.GetValue()], v.GetValue()))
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
func switches(p *pairs, set *adminv1.EffectiveSettings) {
	p.add("keep-expiry", yesNo(set.GetKeepExpiry()))
	p.add("adopt-unknown", yesNo(set.GetAdoptUnknown()))
	p.add("nak-offlink-renew", yesNo(set.GetNakOfflinkRenew()))
	p.add("ipv6-only", yesNo(set.GetIpv6Only()))
	p.add("rapid-commit", yesNo(set.GetRapidCommit()))
	p.add("min-secs", spanOrInfinite(set.GetMinSecs()))
	p.add("echo-client-id", yesNo(set.GetEchoClientId()))
	p.add("always-broadcast", yesNo(set.GetAlwaysBroadcast()))
	p.add("option-overload", yesNo(set.GetOptionOverload()))
	p.add("nul-terminate", yesNo(set.GetNulTerminate()))
	p.add("add-default-to-121", yesNo(set.GetAddDefaultTo_121()))
	b := set.GetBootp()
	words := "reserved addresses only"
	if b.GetDynamic() {
		words = "addresses from pools, for " + spanOrInfinite(b.GetLease())
	}
	p.add("BOOTP", words)
	p.add("BOOTP files", joinList(b.GetFiles()))
	p.add("BOOTP strict-files", yesNo(b.GetStrictFiles()))
	p.add("BOOTP always-options", yesNo(b.GetAlwaysOptions()))
	p.add("BOOTP short-requests", yesNo(b.GetShortRequests()))
}

// permille formats a value in thousandths as a percentage.
func permille(n uint32) string {
	return strings.TrimSuffix(fmt.Sprintf("%d.%d", n/10, n%10), ".0") + "%"
}

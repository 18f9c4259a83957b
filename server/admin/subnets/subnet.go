package subnets

import (
	"context"
	"math"
	"net/netip"
	"time"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/shortage"
)

// Service implements SubnetService.
type Service struct {
	adminv1.UnimplementedSubnetServiceServer
	api.Backend
	Uses *UsageHistory
}

// ListSubnets returns a page of subnets with their usage.
func (s *Service) ListSubnets(ctx context.Context, req *adminv1.ListSubnetsRequest,
) (*adminv1.ListSubnetsResponse, error) {
	resp := &adminv1.ListSubnetsResponse{}
	var page []*config.CompiledSubnet
	var pageErr error
	// Unlike other lists, this one works before the node has applied its log, because the doctor needs it.
	if !req.GetStale() {
		if err := s.Barrier(ctx); err != nil {
			return nil, err
		}
	}
	s.Cluster.Read(func(v storage.View) {
		resp.Revision = v.Revision()
		if v.Config() != nil {
			page, resp.NextPageToken, pageErr = api.PageOf(v.Config().Subnets(), req.GetPageToken(), req.GetPageSize(),
				func(sub *config.CompiledSubnet) string { return sub.Prefix.String() })
		}
	})
	if pageErr != nil {
		return nil, pageErr
	}
	for _, sub := range page { // Lock per subnet, because counting all subnets would block the log.
		s.Cluster.Read(func(v storage.View) {
			out := s.subnetOf(v, sub)
			if req.GetLeaseAdvice() {
				out.LeaseAdvice = shortage.LeaseMaxAdvice(v, sub.Pools)
			}
			resp.Subnets = append(resp.Subnets, out)
		})
	}
	return resp, nil
}

// GetSubnet returns one subnet with its settings.
func (s *Service) GetSubnet(ctx context.Context, req *adminv1.GetSubnetRequest,
) (*adminv1.GetSubnetResponse, error) {
	prefix, err := api.ParsePrefix("prefix", req.GetPrefix())
	if err != nil {
		return nil, err
	}
	resp := &adminv1.GetSubnetResponse{}
	err = s.Read(ctx, req.GetStale(), func(v storage.View) {
		if v.Config() == nil {
			return
		}
		resp.Revision = v.Revision()
		if sub, ok := v.Config().Subnet(prefix); ok && !sub.Delegates {
			resp.Subnet = s.subnetOf(v, sub)
			resp.Subnet.Settings = settingsWithSources(v.Config().Config, prefix, sub.Effective,
				v.Config().Levels(sub, nil, nil, nil))
			resp.Subnet.Overrides = overridesOf(v.Config(), sub)
		}
	})
	if err != nil {
		return nil, err
	}
	if resp.GetSubnet() == nil {
		return nil, api.ErrNotFound("subnet", prefix.String(), "not configured")
	}
	return resp, nil
}

// subnetOf converts a subnet for the API.
func (s *Service) subnetOf(v storage.View, sub *config.CompiledSubnet) *adminv1.Subnet {
	out := &adminv1.Subnet{
		Prefix:           sub.Prefix.String(),
		Name:             sub.Name,
		Note:             sub.Note,
		Part:             sub.Part,
		KeaId:            sub.KeaNumber(),
		Usage:            usageOfAll(v, sub),
		ReservationCount: int32(len(sub.Reservations) + v.Reservations().Within(sub.Prefix)),
		EarlyReuse:       sub.EarlyReuse,
		Allocation:       string(sub.Allocation),
	}
	out.BoundCount = v.Usage(lease.Range{First: sub.Prefix.Addr(), Last: config.LastAddr(sub.Prefix)}).Bound
	out.ServedWithoutQuorum = sub.WithoutQuorum.Reservations
	if sub.Link.Name != sub.Prefix.String() {
		out.SharedNetwork = sub.Link.Name
	}
	if sub.ServiceAddress.IsValid() {
		out.ServiceAddress = sub.ServiceAddress.String()
		if id, ok := v.ServiceHolder(sub.ServiceAddress); ok {
			holder, _ := v.Node(id)
			out.ServiceAddressNode = holder.Name
		}
	}
	out.From, out.Until = momentOf(sub.From), momentOf(sub.Until)
	out.Relays = humanize.Each(sub.Relays, netip.Addr.String)
	out.Exclude = humanize.Each(sub.Exclude, config.AddrRange.String)
	out.Interfaces, out.Classes = sub.Interfaces, sub.Classes
	for _, p := range sub.Pools {
		out.Pools = append(out.Pools, poolOf(v, p))
	}
	for _, d := range sub.Delegating() {
		p := poolOf(v, d.Pools[0])
		p.Forecast = s.Uses.forecast(d.Prefix, p.GetUsage())
		p.Peak = s.Uses.Peaks.peak(d.Prefix, p.GetUsage().GetUsed(), s.Uses.now())
		out.Pools = append(out.Pools, p)
	}
	out.Shortages = shortagesOf(v, sub)
	out.Forecast = s.Uses.forecast(sub.Prefix, out.Usage)
	out.Peak = s.Uses.Peaks.peak(sub.Prefix, out.GetUsage().GetUsed(), s.Uses.now())
	return out
}

// poolOf converts a pool for the API.
func poolOf(v storage.View, p *config.CompiledPool) *adminv1.Pool {
	return &adminv1.Pool{
		Range: p.Range.String(), Name: p.Name, Note: p.Note, Classes: p.Classes, Usage: usageOf(v, p),
		From: momentOf(p.From), Until: momentOf(p.Until), Length: uint32(p.Length), Limit: p.Limit,
		Closed: whyClosed(v, p),
	}
}

// whyClosed returns the field closed of a pool.
func whyClosed(v storage.View, p *config.CompiledPool) string {
	if v.ClosedUntil(p) != 0 {
		return "is closed to new clients while it recovers"
	}
	return p.ClosedAt(config.Moment(time.Now().Unix()))
}

// sum returns a + b, saturating at math.MaxUint64.
func sum(a, b uint64) uint64 {
	if a > math.MaxUint64-b {
		return math.MaxUint64
	}
	return a + b
}

// usageOfAll counts the addresses in all pools of a subnet, or the prefixes of a delegating subnet.
func usageOfAll(v storage.View, sub *config.CompiledSubnet) *adminv1.Usage {
	out := &adminv1.Usage{}
	for _, p := range sub.Pools {
		u := usageOf(v, p)
		out.Size = sum(out.Size, u.GetSize())
		out.Used += u.GetUsed()
		out.Free = sum(out.Free, u.GetFree())
		out.Bound += u.GetBound()
		out.Declined += u.GetDeclined()
		out.RandomMac += u.GetRandomMac()
		out.Released += u.GetReleased()
	}
	return out
}

// settingsWithSources converts the settings that result from the levels for a subnet's IP version.
func settingsWithSources(c *config.Config, prefix netip.Prefix, e *config.Effective, levels []config.Level,
) (out *adminv1.EffectiveSettings) {
	if prefix.Addr().Is6() {
		out = settings6Of(e)
	} else {
		out = settingsOf(c, e)
	}
	out.Values = valuesOf(levels, prefix, e)
	for _, o := range out.GetOptions() {
		o.Source = sourceOfOption(levels, o.GetCode(), prefix.Addr().Is6())
	}
	return out
}

// settingsOf converts effective settings for the API.
func settingsOf(c *config.Config, e *config.Effective) *adminv1.EffectiveSettings {
	out := &adminv1.EffectiveSettings{
		LeaseDefault: api.SecondsOf(e.LeaseDefault), LeaseMin: api.SecondsOf(e.LeaseMin),
		LeaseMax:   api.SecondsOf(e.LeaseMax),
		T1Permille: uint32(e.T1), T2Permille: uint32(e.T2),
		Match: string(e.Identity.Match), FirmwareHandover: e.Identity.FirmwareHandover,
		OneLeasePerClient: e.Identity.OneLease,
		Authoritative:     e.Authoritative, BootFile: e.BootFile, Options: api.OptionsOf(c, e.Options),
		ServerName: e.ServerName, TimerSpreadPermille: uint32(e.TimerSpread), KeepExpiry: e.KeepExpiry,
		EchoClientId: e.EchoClientID, AlwaysBroadcast: e.AlwaysBroadcast, AdoptUnknown: e.AdoptUnknown,
		NakOfflinkRenew: e.NAKOffLinkRenew, Ipv6Only: e.IPv6Only, RapidCommit: e.RapidCommit,
		MinSecs: api.SecondsOf(e.MinSecs), OptionOverload: e.Layout.OptionOverload,
		NulTerminate: e.Layout.NULTerminate, AddDefaultTo_121: e.Layout.AddDefaultTo121,
		MinReplySize: uint32(e.Layout.MinReplySize), MaxReplySize: uint32(e.Layout.MaxReplySize),
		Bootp:      bootpOf(&e.BOOTP),
		AlwaysSend: namesOf(c, &e.AlwaysSend), NeverSend: namesOf(c, &e.NeverSend),
	}
	if e.PressureMax > 0 {
		out.PressureAbovePermille, out.PressureMax = uint32(e.PressureAbove), api.SecondsOf(e.PressureMax)
	}
	if e.NextServer.IsValid() {
		out.NextServer = e.NextServer.String()
	} else if e.NextNode {
		out.NextServer = "node"
	}
	return out
}

// settings6Of is settingsOf for an IPv6 subnet. It sets the fields that apply to both IP versions. IPv6-only
// settings appear in the field values.
func settings6Of(e *config.Effective) *adminv1.EffectiveSettings {
	out := &adminv1.EffectiveSettings{
		LeaseDefault: api.SecondsOf(e.LeaseDefault), LeaseMin: api.SecondsOf(e.LeaseMin),
		LeaseMax:   api.SecondsOf(e.LeaseMax),
		T1Permille: uint32(e.T1), T2Permille: uint32(e.T2), TimerSpreadPermille: uint32(e.TimerSpread),
		RapidCommit: e.RapidCommit, Match: string(e.Identity.Match), FirmwareHandover: e.Identity.FirmwareHandover,
		OneLeasePerClient: e.Identity.OneLease,
	}
	if e.PressureMax > 0 {
		out.PressureAbovePermille, out.PressureMax = uint32(e.PressureAbove), api.SecondsOf(e.PressureMax)
	}
	if e.Options6 == nil {
		return out
	}
	out.Options = api.Options6Of(e.Options6.Options)
	names := func(codes []uint16) (names []string) {
		for _, code := range codes {
			name, _ := config.Option6{Code: code}.Describe()
			names = append(names, name)
		}
		return names
	}
	out.AlwaysSend, out.NeverSend = names(e.Options6.AlwaysSend), names(e.Options6.NeverSend)
	return out
}

// valuesOf lists a subnet's effective settings, each with the level that sets it.
func valuesOf(levels []config.Level, prefix netip.Prefix, e *config.Effective) (out []*adminv1.SettingValue) {
	for _, s := range config.Inherited(prefix) {
		if value := s.InForce(e); value != "" {
			out = append(out, &adminv1.SettingValue{
				Key: s.Name, Value: value, Source: config.Origin(levels, s.Said),
			})
		}
	}
	return out
}

// momentOf formats the start or end of a period, or returns "" if it is not set.
func momentOf(m config.Moment) string {
	if m == 0 {
		return ""
	}
	return m.String()
}

// bootpOf converts the BOOTP settings for the API.
func bootpOf(e *config.EffectiveBOOTP) *adminv1.BOOTPSettings {
	out := &adminv1.BOOTPSettings{
		Dynamic: e.Dynamic, Lease: api.SecondsOf(e.Lease), StrictFiles: e.StrictFiles,
		AlwaysOptions: e.AlwaysOptions, ShortRequests: e.ShortRequests,
	}
	for _, f := range e.Files {
		out.Files = append(out.Files, f.Name+": "+f.Path)
	}
	return out
}

// namesOf returns the names of the options in a set.
func namesOf(c *config.Config, set *[256]bool) []string {
	var names []string
	definitions := c.Definitions()
	for code, in := range set {
		if in {
			names = append(names, definitions.Name(uint8(code)))
		}
	}
	return names
}

// usageOf counts the addresses or prefixes of a pool. After the pool's limit was lowered, more may be held
// than the limit allows.
func usageOf(v storage.View, p *config.CompiledPool) *adminv1.Usage {
	u := shortage.Usage(v, p)
	u.Size = max(u.Size, u.Held)
	return &adminv1.Usage{
		Size: u.Size, Used: u.Held, Free: u.Size - u.Held, Bound: u.Bound, Declined: u.Declined,
		RandomMac: u.MadeUp, Released: u.Released,
	}
}

// shortagesOf returns the reasons why clients of a subnet currently get no address. A full subnet is not a
// shortage if another subnet on its link has free addresses.
func shortagesOf(v storage.View, sub *config.CompiledSubnet) (out []*adminv1.Shortage) {
	found := shortage.OnLink(v, sub.Link, config.Moment(time.Now().Unix()))
	for i := range found {
		s := &found[i]
		out = append(out, &adminv1.Shortage{
			Text: s.What(), Remedy: s.Remedy(), Pools: alarms.RangesOf(s), Recovering: s.Waits(),
		})
	}
	for _, l := range shortage.OutOfService(v, sub) {
		what, remedy := shortage.Quarantine(v, &l)
		out = append(out, &adminv1.Shortage{Text: what, Remedy: remedy})
	}
	return out
}

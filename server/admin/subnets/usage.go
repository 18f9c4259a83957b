package subnets

import (
	"context"
	"iter"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
)

// poolUsages counts the addresses of each pool in subnets that have several pools. It locks the state for one
// batch of pools at a time.
func poolUsages(cluster api.Cluster) iter.Seq2[usageKey, *adminv1.Usage] {
	return func(yield func(usageKey, *adminv1.Usage) bool) {
		var pools []*config.CompiledPool
		cluster.Read(func(v storage.View) {
			if v.Config() == nil {
				return
			}
			for _, sub := range v.Config().Subnets() {
				if len(sub.Pools) > 1 {
					pools = append(pools, sub.Pools...)
				}
			}
		})
		for chunk := range slices.Chunk(pools, api.CountedAtOnce) {
			var counts []*adminv1.Usage
			cluster.Read(func(v storage.View) {
				for _, p := range chunk {
					counts = append(counts, usageOf(v, p))
				}
			})
			for i, p := range chunk {
				if !yield(usageKey{p.Subnet.Prefix, p.Range}, counts[i]) {
					return
				}
			}
		}
	}
}

// GetSubnetUsage returns this node's samples for a subnet and its pools, and their current usage.
func (s *Service) GetSubnetUsage(_ context.Context, req *adminv1.GetSubnetUsageRequest,
) (*adminv1.GetSubnetUsageResponse, error) {
	prefix, err := api.ParsePrefix("prefix", req.GetPrefix())
	if err != nil {
		return nil, err
	}
	var parts []currentUsage
	s.Cluster.Read(func(v storage.View) {
		if v.Config() == nil {
			return
		}
		sub, ok := v.Config().Subnet(prefix)
		if !ok {
			return
		}
		parts = append(parts, currentUsage{usageKey{subnet: prefix}, "", usageOfAll(v, sub)})
		for _, p := range sub.Pools {
			if len(sub.Pools) > 1 {
				parts = append(parts, currentUsage{usageKey{prefix, p.Range}, p.Range.String(), usageOf(v, p)})
			}
		}
		for _, d := range sub.Delegating() {
			parts = append(parts, currentUsage{usageKey{subnet: d.Prefix}, d.Prefix.String(), usageOfAll(v, d)})
		}
	})
	if parts == nil {
		return nil, api.ErrNotFound("subnet", prefix.String(), "not configured")
	}
	resp := &adminv1.GetSubnetUsageResponse{NodeName: s.SelfName()}
	for _, c := range parts {
		resp.Series = append(resp.Series, s.Uses.past(c))
	}
	return resp, nil
}

// currentUsage is a subnet or a pool with its current usage.
type currentUsage struct {
	usageKey
	name string // name of the pool
	now  *adminv1.Usage
}

// past returns the samples of a subnet or pool, with the current usage as the last sample.
func (u *UsageHistory) past(c currentUsage) *adminv1.UsageSeries {
	u.mu.Lock()
	defer u.mu.Unlock()
	out := &adminv1.UsageSeries{Pool: c.name, Size: c.now.GetSize()}
	add := func(n usageSample) {
		out.Samples = append(out.Samples, &adminv1.UsageSample{
			Time: timestamppb.New(u.begin.Add(n.at).Truncate(time.Second)), Used: n.used,
		})
	}
	if s := u.of[c.usageKey]; s != nil && s.size == c.now.GetSize() {
		for _, n := range s.samples {
			add(n)
		}
	}
	add(usageSample{at: u.now().Sub(u.begin), used: c.now.GetUsed()})
	return out
}

// sourceOfOption names the levels that set an option for all clients in a subnet.
func sourceOfOption(levels []config.Level, code uint32, six bool) string {
	if !six {
		return strings.Join(config.OptionOrigins(levels, uint8(code), nil), ", ")
	}
	return config.Origin(levels, func(s *config.Settings) bool {
		return slices.ContainsFunc(s.Options6, func(o config.Option6) bool { return uint32(o.Code) == code })
	})
}

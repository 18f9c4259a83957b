package configs

import (
	"fmt"
	"slices"

	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation/blocked"
	"port67/storage/reservation/olddevice"
)

// blocksNamed is the maximum number of blocked addresses that a diff describes.
const blocksNamed = 10

// blockWarnings names the blocked addresses that the file of p reserves for new clients.
func (s *Service) blockWarnings(p *planned) (out []string) {
	if p.old == nil {
		return nil
	}
	var finder blocked.Finder
	var first []blocked.Block
	var count int
	frees := s.AllRespond()
	for _, l := range (Scope{}).Lists(p.next.Config) {
		for some := range slices.Chunk(*l.List, api.CountedAtOnce) {
			s.Cluster.Read(func(v storage.View) {
				for i := range some {
					k := p.newBlock(v, &finder, &some[i])
					if k.Cause == blocked.No || k.Cause == blocked.BeingFreed && frees && !k.Bound {
						continue
					}
					count++
					if count <= blocksNamed {
						first = append(first, k)
					}
				}
			})
		}
	}
	for i := range first {
		out = append(out, "after this change, "+api.DescribeBlocked(s.Blocked(&first[i])))
	}
	if count > blocksNamed {
		out = append(out, fmt.Sprintf("in total, %d reserved addresses of this change are blocked: after the "+
			"change, dhcpctl reservation list shows them", count))
	}
	return out
}

// newBlock returns the block of r, a reservation of p, unless its client has the reservation already.
func (p *planned) newBlock(v storage.View, finder *blocked.Finder, r *config.Reservation) blocked.Block {
	before, served := v.Config().SubnetOf(r.Address)
	after, stays := p.next.SubnetOf(r.Address)
	if !served || !stays {
		return blocked.Block{}
	}
	if was, ok := before.ReservationAt(r.Address); ok && was.SameClient(r) {
		return blocked.Block{}
	}
	k := finder.Of(v, r)
	bySetting := olddevice.Declaration{Form: olddevice.BySetting, Now: r}
	switch gone := after.Link.Identity.OldDeviceGone; { // Of knows only the setting that is in force.
	case k.Cause == blocked.BeingFreed && !gone:
		k.Cause = blocked.Booked
	case k.Cause == blocked.Booked && gone && k.CoveredBy(v, bySetting):
		k.Cause = blocked.BeingFreed
	}
	return k
}

package main

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cmd/internal/cli"
	"port67/ops/exporter"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/configfile"
)

// revisionsSearched is the maximum number of revisions in which findSubnets looks.
const revisionsSearched = 500

// findSubnets reads the configuration, and gives each lease without a subnet the one that last contained it.
// A site removes its subnets before it goes back, but Kea and Windows need the subnet of each lease, and a
// delegated prefix lies outside of its subnet.
func (j *exportJob) findSubnets(c *cobra.Command, leases []exporter.Lease) error {
	history, err := j.inv.API(c).ListRevisions(c.Context(),
		&adminv1.ListRevisionsRequest{Stale: j.inv.Stale, AllParts: true, PageSize: revisionsSearched})
	if err != nil {
		return err
	}
	for age, listed := range history.GetRevisions() { // Newest first.
		texts, err := j.inv.API(c).GetConfig(c.Context(),
			&adminv1.GetConfigRequest{Revision: listed.GetRevision(), Stale: j.inv.Stale, AllParts: true})
		if status.Code(err) == codes.NotFound && age > 0 {
			break // The main text of that time is no longer stored.
		}
		if err != nil {
			return err
		}
		conf, problems := configfile.Site{}.Decode(configfile.FilesOf(texts.GetRevision(), texts.GetParts()), nil)
		if conf == nil && age == 0 {
			return fmt.Errorf("%s: the node runs a newer release than this dhcpctl; use the dhcpctl of that release",
				problems[0])
		}
		if conf == nil {
			continue // An earlier release has accepted this text.
		}
		compiled, _ := config.Compile(conf) // Decode has validated it.
		if age == 0 {
			j.subnets = slices.Clone(compiled.Subnets())
			j.serverDUIDs = conf.ServerDUIDs
		}
		if j.placeIn(compiled, leases) {
			break
		}
	}
	return nil
}

// placeIn gives the leases without a subnet their subnets in conf, and reports whether all leases have one.
func (j *exportJob) placeIn(conf *config.Compiled, leases []exporter.Lease) (complete bool) {
	complete = true
	added := make(map[netip.Prefix]bool)
	for i := range leases {
		l := &leases[i]
		if l.Subnet.IsValid() {
			continue
		}
		s, ok := conf.SubnetOf(l.Addr)
		if !ok {
			complete = false
			continue
		}
		l.Subnet = s.Home().Prefix
		if !added[l.Subnet] {
			added[l.Subnet] = true
			j.subnets = append(j.subnets, s.Home())
		}
	}
	return complete
}

// prefixSet holds the values of --subnet.
type prefixSet struct {
	used    map[netip.Prefix]bool // whether the prefix has selected a lease
	lengths []int
}

// parseSubnets reads the values of --subnet.
func (j *exportJob) parseSubnets(c *cobra.Command) (*prefixSet, error) {
	set := &prefixSet{used: make(map[netip.Prefix]bool)}
	for i, text := range j.only {
		p, err := j.inv.SubnetPrefix(c, text)
		j.only[i] = p.String()
		switch {
		case err != nil:
			return nil, err
		case j.separate && p.Addr().Is6() != j.ipv6:
			return nil, cli.Usagef(c, "--subnet %s: export IPv4 without --ipv6, and IPv6 with --ipv6", text)
		}
		set.used[p] = false
		if !slices.Contains(set.lengths, p.Bits()) {
			set.lengths = append(set.lengths, p.Bits())
		}
	}
	return set, nil
}

// selects reports whether a prefix of the set contains the address or the whole subnet of l.
func (s *prefixSet) selects(l *exporter.Lease) (found bool) {
	for _, bits := range s.lengths {
		candidates := []netip.Prefix{netip.PrefixFrom(l.Addr, bits)}
		if bits <= l.Subnet.Bits() {
			candidates = append(candidates, netip.PrefixFrom(l.Subnet.Addr(), bits))
		}
		for _, p := range candidates {
			if _, named := s.used[p.Masked()]; named {
				s.used[p.Masked()], found = true, true
			}
		}
	}
	return found
}

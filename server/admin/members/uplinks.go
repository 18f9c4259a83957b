package members

import (
	"maps"
	"net/netip"
	"slices"

	adminv1 "port67/proto/admin/v1"
)

// describeUplinks sets the routed addresses of the interfaces in resp, and adds the uplinks that serve only
// relay agents.
func (s *Service) describeUplinks(resp *adminv1.ExamineNodeResponse) {
	uplinks := s.Explainer.Uplinks()
	for _, name := range slices.Sorted(maps.Keys(uplinks)) {
		named := func(i *adminv1.ServedInterface) bool { return i.GetName() == name }
		at := slices.IndexFunc(resp.Interfaces, named)
		if at < 0 {
			at, resp.Interfaces = len(resp.Interfaces), append(resp.Interfaces, &adminv1.ServedInterface{Name: name})
		}
		for _, a := range slices.Compact(slices.SortedFunc(slices.Values(uplinks[name]), netip.Addr.Compare)) {
			resp.Interfaces[at].RoutedAddresses = append(resp.Interfaces[at].RoutedAddresses, a.String())
		}
	}
}

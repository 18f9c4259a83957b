package findings

import (
	"fmt"
	"strings"

	"port67/internal/feature"
	"port67/internal/prose"
)

// checkPowerCut suggests without-quorum for the IPv4 subnets that have only reservations. Nothing is wrong
// without it, so the verdict is OK. A single node is its own quorum.
func checkPowerCut(f *Facts, r *Report) {
	var names []string
	for _, s := range f.Subnets {
		if s.GetReservationCount() > 0 && len(s.GetPools()) == 0 && !s.GetServedWithoutQuorum() &&
			!strings.Contains(s.GetPrefix(), ":") {
			names = append(names, s.GetPrefix())
		}
	}
	if len(names) == 0 || len(f.Status.GetNodes()) < 2 || f.Status.GetLevel() < feature.Alone {
		return
	}
	if len(names) > 3 {
		names = append(names[:2], fmt.Sprint(len(names)-2, " more subnets"))
	}
	r.Fine("the reserved devices in %s wait for a quorum after a power cut; to let the first node serve them, "+
		"set without-quorum: {reservations: on} there (docs/datacentre.md)", prose.List(names, "and"))
}

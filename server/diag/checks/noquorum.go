package checks

import (
	"fmt"
	"strings"

	"port67/internal/feature"
	"port67/internal/humanize"
)

// checkPowerCut suggests without-quorum for the IPv4 subnets that have only reservations, and states its
// limit where it is on. Nothing is wrong either way, so the verdict is OK. A single node is its own quorum.
func checkPowerCut(f *Facts, r *Report) {
	if len(f.Status.GetNodes()) < 2 || f.Status.GetLevel() < feature.WithoutQuorum {
		return
	}
	var served, waiting []string
	for _, s := range f.Subnets {
		switch {
		case s.GetServedWithoutQuorum():
			served = append(served, s.GetPrefix())
		case s.GetReservationCount() > 0 && len(s.GetPools()) == 0 && !strings.Contains(s.GetPrefix(), ":"):
			waiting = append(waiting, s.GetPrefix())
		}
	}
	if len(waiting) > 0 {
		r.Add(OK, "", "the reserved devices in %s wait for a quorum after a power cut; to let the first node "+
			"serve them, set without-quorum: {reservations: on} there (docs/operations/power-cut.md)",
			someSubnets(waiting))
	}
	if len(served) > 0 {
		r.Add(OK, "", "after a power cut, the first node serves the reserved devices in %s; a new machine may "+
			"need a quorum for its first lease, and dhcpctl device list --state never-seen lists such machines",
			someSubnets(served))
	}
}

// someSubnets lists a few subnets, and counts the others.
func someSubnets(names []string) string {
	if len(names) > 3 {
		names = append(names[:2], fmt.Sprint(len(names)-2, " more subnets"))
	}
	return humanize.List(names, "and")
}

package alarms

import (
	"fmt"
	"net/netip"
	"slices"

	"port67/internal/humanize"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/membership"
)

// describeNoQuorum says what a node serves without a quorum.
func describeNoQuorum(st *membership.Status) string {
	devices := fmt.Sprint(st.ServedWithoutQuorum, " reserved devices")
	if st.ServedWithoutQuorum == 1 {
		devices = "1 reserved device"
	}
	return memberName(st, st.Self) + " serves " + devices + " alone; other new clients get no address"
}

// noQuorumSubnets returns the names of the subnets whose reserved devices are served without a quorum.
func noQuorumSubnets(c *config.Compiled) (names []string) {
	for _, s := range c.Subnets() {
		if s.WithoutQuorum.Reservations {
			names = append(names, subnetName(s))
		}
	}
	return names
}

// waitingAddresses reports the addresses that wait for a node that is away (safety.md §3, rule 7). A node
// without a leader cannot tell whether they still wait.
func waitingAddresses(c api.Cluster, st *membership.Status) []Impairment {
	var waiting []netip.Addr
	c.Read(func(v storage.View) {
		for _, w := range v.Waits().All() {
			if w.Open() {
				waiting = append(waiting, w.Addr)
			}
		}
	})
	away := api.Awaited(st)
	if waiting = slices.Compact(waiting); len(waiting) == 0 || len(away) == 0 || st.Leader == "" {
		return nil
	}
	nodes := humanize.List(away, "and")
	return []Impairment{impaired(impairedWait, addressesWait.of(nodes, &Alarm{
		Subject: "addresses that wait", Node: away[0],
		Text: "no other device can get " + some(humanize.Each(waiting, netip.Addr.String)) + ", because " + nodes +
			" may still serve the former reservation without a quorum",
	}))}
}

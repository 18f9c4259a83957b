package force

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"port67/storage"
)

// Without returns c for a deletion of address a that does not wait for the named members. Such a member can
// repeat the booking only to the old device, so the operator must state that this device stays off until its
// booking ends. Under without-quorum that booking has no end, so Without refuses.
func Without(c Cluster, a netip.Addr, names []string) (Cluster, error) {
	if len(names) == 0 {
		return c, nil
	}
	var members []storage.Node
	var alone bool
	c.Read(func(v storage.View) {
		members = slices.Clone(v.Nodes())
		alone = servedWithoutQuorum(v, a)
	})
	if alone {
		return nil, fmt.Errorf("%v falls under without-quorum, so node %s may give it to the old device at any "+
			"time: start that node, or switch it off and remove it", a, names[0])
	}
	rest := remaining{Cluster: c, names: names}
	for _, name := range names {
		i := slices.IndexFunc(members, func(n storage.Node) bool { return n.Name == name && !n.Removed })
		if i < 0 {
			return nil, fmt.Errorf("%q is not a member: dhcpctl cluster status lists the names", name)
		}
		if !slices.Contains(c.Silent(), name) {
			return nil, fmt.Errorf("node %s is responding: repeat the command without naming that node", name)
		}
		rest.ids = append(rest.ids, members[i].ID)
	}
	return rest, nil
}

// servedWithoutQuorum reports whether the subnet of a has without-quorum, or a member may still believe so.
func servedWithoutQuorum(v storage.View, a netip.Addr) bool {
	if v.Config() == nil {
		return false
	}
	sub, ok := v.Config().SubnetOf(a)
	return ok && sub.WithoutQuorum.Reservations || len(v.Waits().At(a)) > 0
}

// remaining is a Cluster in which some members count as having confirmed.
type remaining struct {
	Cluster
	names []string
	ids   []storage.NodeID
}

func (r remaining) Silent() []string {
	isNamed := func(name string) bool { return slices.Contains(r.names, name) }
	return slices.DeleteFunc(r.Cluster.Silent(), isNamed)
}

func (r remaining) Confirmed(ctx context.Context) []storage.NodeID {
	return slices.Concat(r.Cluster.Confirmed(ctx), r.ids)
}

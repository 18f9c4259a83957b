package findings

import "slices"

// checkForeign reports DHCP servers on the links that do not belong to the cluster.
func checkForeign(f *Facts, r *Report) {
	var heard []string
	for _, n := range f.Nodes {
		for _, s := range n.Foreign {
			if s.GetKnown() || s.GetHeard() == 0 {
				continue // A single message that names a server does not prove that the server exists.
			}
			if s.GetStray() {
				r.Add(Warning, "if you do not know the server, locate it on the switches "+
					"by its hardware address; if it is legitimate, add it to known-servers",
					"node %s has seen a stray reply from the DHCP server %s (%s) on %s", n.GetNodeName(), s.GetAddress(),
					s.GetHardwareAddress(), s.GetInterface())
				continue
			}
			heard = append(heard, s.GetAddress())
			r.Add(Problem, "locate the server on the switches by its hardware address, and turn it off; if it is "+
				"legitimate, add it to known-servers",
				"node %s sees replies from the DHCP server %s (%s) on %s: clients may get unusable addresses from it",
				n.GetNodeName(),
				s.GetAddress(), s.GetHardwareAddress(), s.GetInterface())
		}
	}
	for _, u := range f.unserved() {
		if u.GetOutcome() == otherServer && !slices.Contains(heard, u.GetServer()) {
			r.addUnserved(u)
		}
	}
	if len(f.Nodes) == 0 {
		r.Fine("not checked: no node could be queried")
	}
	r.Fine("no other DHCP server was seen")
}

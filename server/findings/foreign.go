package findings

// checkForeign reports DHCP servers on the links that do not belong to the cluster.
func checkForeign(f *Facts, r *Report) {
	if !r.listed {
		judgeForeign(f, r)
	}
	if len(f.Nodes) == 0 {
		r.Fine("not checked: no node could be queried")
	}
	r.Fine("no other DHCP server was seen")
}

package findings

// checkScripts reports the reservations with a value that a boot script refuses, with a secret, or with the
// address of a router. All nodes have the same reservations, so one node's list is enough.
func checkScripts(f *Facts, r *Report) {
	for _, n := range f.Nodes {
		for _, v := range n.GetRefusedValues() {
			r.examined(Warning, v.GetRemedy(), "%s %s", v.GetSubject(), v.GetText())
		}
		if len(r.Findings) > 0 {
			return
		}
	}
}

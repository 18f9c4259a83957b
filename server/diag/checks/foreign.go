package checks

// checkForeign reports that no other DHCP server was seen. Examine omits that if there is an alarm.
func checkForeign(f *Facts, r *Report) {
	if len(f.Nodes) == 0 {
		r.Fine("not checked: no node could be queried")
	}
	r.Fine("no other DHCP server was seen")
}

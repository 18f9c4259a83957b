package checks

import "cmp"

// checkClients reports that no clients ask in vain. Examine omits that if there is an alarm.
func checkClients(f *Facts, r *Report) {
	r.Fine("%s", cmp.Or(f.whyUnchecked(),
		"no clients are refused repeatedly because of their link, relay agent or classes"))
}

// checkAddresses reports that no machines share an address. Examine omits that if there is an alarm.
func checkAddresses(f *Facts, r *Report) {
	r.Fine("%s", cmp.Or(f.whyUnchecked(), "no two machines were seen with the same address"))
}

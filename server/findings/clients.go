package findings

import "cmp"

// checkClients reports whether clients ask in vain.
func checkClients(f *Facts, r *Report) {
	if !r.listed {
		judgeClients(f, r)
	}
	r.Fine("%s", cmp.Or(f.whyUnchecked(),
		"no clients are refused repeatedly because of their link, relay agent or classes"))
}

// checkAddresses reports whether several machines use one address.
func checkAddresses(f *Facts, r *Report) {
	if !r.listed {
		judgeAddresses(f, r)
	}
	r.Fine("%s", cmp.Or(f.whyUnchecked(), "no two machines were seen with the same address"))
}

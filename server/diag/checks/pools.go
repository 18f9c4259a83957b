package checks

import (
	"cmp"

	adminv1 "port67/proto/admin/v1"
)

// OfPools returns the address shortages that a node describes for subnets, once for each text.
func OfPools(subnets []*adminv1.Subnet) []Finding {
	r := Report{Check: "pools"}
	at := make(map[string]int) // index in r.Findings, by the text of the finding
	for _, s := range subnets {
		for _, x := range s.GetShortages() {
			i, known := at[x.GetText()]
			if !known {
				r.Add(Warning, x.GetRemedy(), "%s", x.GetText())
				i = len(r.Findings) - 1
				at[x.GetText()] = i
			}
			r.Findings[i].Subnets = append(r.Findings[i].Subnets, s.GetPrefix())
		}
	}
	return r.Findings
}

// checkPools reports that no addresses are short. Examine omits that if there is an alarm.
func checkPools(f *Facts, r *Report) {
	r.Fine("%s", cmp.Or(f.whyUnchecked(), "no link is short of addresses"))
}

// checkLeaseTimes shows the advice about leases that are longer than the default, once for each text. The
// verdict is OK, because a pool that runs short has an alarm.
func checkLeaseTimes(f *Facts, r *Report) {
	var texts []string
	subnets := make(map[string][]string)
	for _, s := range f.Subnets {
		text := s.GetLeaseAdvice()
		if text != "" && subnets[text] == nil {
			texts = append(texts, text)
		}
		subnets[text] = append(subnets[text], s.GetPrefix())
	}
	for _, text := range texts {
		r.Add(OK, "", "in %s, %s", someSubnets(subnets[text]), text)
	}
}

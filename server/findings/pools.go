package findings

import (
	"cmp"
	"slices"

	adminv1 "port67/proto/admin/v1"
)

// link holds the subnets of one link, and the largest size and free count among them.
type link struct {
	subnets    []string
	size, free uint64
	reported   bool // the node has described a shortage on this link
}

// OfPools runs only the pools check, on the given subnets.
func OfPools(subnets []*adminv1.Subnet) []Finding {
	r := Report{Check: "pools"}
	r.addShortages(subnets, nil)
	return r.Findings
}

// checkPools reports whether addresses are short.
func checkPools(f *Facts, r *Report) {
	if !r.listed {
		judgePools(f, r)
		return
	}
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

// addShortages adds the address shortages that the node describes, except those of the pools in refused. A
// full subnet is not a shortage if its clients can use another subnet on the link. Nodes of earlier releases
// send no descriptions, so addShortages also looks at the usage of each link.
func (r *Report) addShortages(subnets []*adminv1.Subnet, refused [][]string) {
	var names []string
	links := make(map[string]*link)
	at := make(map[string]int) // index in r.Findings, by the text of the finding
	for _, s := range subnets {
		name := cmp.Or(s.GetSharedNetwork(), s.GetPrefix())
		l := links[name]
		if l == nil {
			l = &link{}
			links[name], names = l, append(names, name)
		}
		l.subnets = append(l.subnets, s.GetPrefix())
		l.size, l.free = max(l.size, s.GetUsage().GetSize()), max(l.free, s.GetUsage().GetFree())
		for _, x := range s.GetShortages() {
			l.reported = true
			if slices.ContainsFunc(refused, func(pools []string) bool {
				return len(pools) > 0 && slices.Equal(pools, x.GetPools())
			}) {
				continue
			}
			i, known := at[x.GetText()]
			if !known {
				r.Add(Warning, x.GetRemedy(), "%s", x.GetText())
				i = len(r.Findings) - 1
				at[x.GetText()] = i
			}
			r.Findings[i].Subnets = append(r.Findings[i].Subnets, s.GetPrefix())
		}
	}
	for _, name := range names {
		if l := links[name]; l.size > 0 && l.free == 0 && !l.reported {
			r.Add(Warning, "check with dhcpctl lease list whether the addresses are in use",
				"no address is free on %s: new clients get none", name)
			r.Findings[len(r.Findings)-1].Subnets = l.subnets
		}
	}
	if len(names) == 0 {
		r.Fine("not checked: no subnet is known")
	}
	r.Fine("every link that has pools has a free address")
}

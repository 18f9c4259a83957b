package findings

import (
	"cmp"
	"slices"

	adminv1 "port67/proto/admin/v1"
)

// The outcomes of UnservedClients that the checks for pools and for other servers report.
const (
	exhausted   = "exhausted"
	recovering  = "recovering"
	otherServer = "other_server"
)

// unserved returns the causes for which clients get no address from any of the queried nodes. If several
// nodes report a cause, it returns the latest report.
func (f *Facts) unserved() (out []*adminv1.UnservedClients) {
	all := slices.Clone(f.Status.GetUnservedClients())
	for _, n := range f.Nodes {
		all = append(all, n.GetUnservedClients()...)
	}
	for _, u := range all {
		at := slices.IndexFunc(out, func(o *adminv1.UnservedClients) bool {
			return o.GetOutcome() == u.GetOutcome() && o.GetLink() == u.GetLink() && o.GetServer() == u.GetServer() &&
				o.GetLinkAddress() == u.GetLinkAddress() && slices.Equal(o.GetPools(), u.GetPools()) &&
				o.GetPrefixes() == u.GetPrefixes()
		})
		if at < 0 {
			out = append(out, u)
		} else if u.GetAge().AsDuration() < out[at].GetAge().AsDuration() {
			out[at] = u
		}
	}
	return out
}

// addUnserved adds the finding about u. It is only a warning, because anybody can send such messages.
func (r *Report) addUnserved(u *adminv1.UnservedClients) {
	if r.listed {
		return
	}
	r.Findings = append(r.Findings, Finding{
		Check: r.Check, Verdict: Warning, Text: u.GetText(), Remedy: u.GetRemedy(), Subnets: u.GetSubnets(),
		Outcome: u.GetOutcome(), LinkAddress: u.GetLinkAddress(), SuggestedPrefix: u.GetSuggestedPrefix(),
	})
}

// checkClients reports the links whose clients ask in vain, unless another check reports the cause. It also
// reports the options that clients do not get for lack of room.
func checkClients(f *Facts, r *Report) {
	list := f.unserved()
	for _, u := range list {
		if o := u.GetOutcome(); o != exhausted && o != recovering && o != otherServer {
			r.addUnserved(u)
		}
	}
	var options []string
	for _, n := range f.Nodes {
		for _, o := range n.GetOmittedOptions() {
			if !slices.Contains(options, o.GetSubject()) {
				options = append(options, o.GetSubject())
				r.Add(Warning, o.GetRemedy(), "%s %s", o.GetSubject(), o.GetText())
			}
		}
	}
	r.Fine("%s", cmp.Or(f.whyUnchecked(),
		"no clients are refused repeatedly because of their link, relay agent or classes"))
}

// checkAddresses reports the addresses that several machines use. They are only a warning, because one
// machine with two network cards can look the same, and because anybody can send such messages.
func checkAddresses(f *Facts, r *Report) {
	for _, s := range f.Status.GetSharedAddresses() {
		r.Add(Warning, s.GetRemedy(), "%s", s.GetText())
	}
	r.Fine("%s", cmp.Or(f.whyUnchecked(), "no two machines were seen with the same address"))
}

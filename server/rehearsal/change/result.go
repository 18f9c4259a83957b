package change

import (
	"net/netip"
	"strings"

	"port67/server/rehearsal"
)

// Result is the forecast. Each known client outside of UntouchedLinks is counted once: in the Tally, in
// Unserved, in NotPlayed or in Unheard.
type Result struct {
	rehearsal.Tally
	// Unserved is the number of clients that get nothing under either configuration.
	Unserved  int
	NotPlayed [reasons]int
	// Unheard is the number of reserved hosts that only their own messages could judge.
	Unheard int
	// AtRisk is the number of leases whose clients were not played, although the change restricts their
	// addresses to other classes, relay agents or interfaces.
	AtRisk int
	// Unshown lists the boot settings and the values of classes that the change replaces or removes, and that no
	// played message has received.
	Unshown []Value
	// Hostnames has the names that the examples of the groups have sent.
	Hostnames map[*rehearsal.Group]string
	// ReservedNames has the names of the current reservations of those examples.
	ReservedNames map[*rehearsal.Group]string
	// Classes has, for small groups, a class that all clients of the group are in under the current
	// configuration.
	Classes map[*rehearsal.Group]string
	// Holders has an entry for each leased address whose client was played. The value is the group that says why
	// the client loses the address, or nil if the client keeps it.
	Holders map[netip.Addr]*rehearsal.Group
	// Unrouted has a relay agent for each subnet whose relayed clients would no longer get a router, or would
	// get their first address without one.
	Unrouted map[netip.Prefix]netip.Addr
	// UntouchedLinks has the names of the links that the change cannot affect. Their clients are not played.
	UntouchedLinks map[string]bool

	former  int  // devices that count although their leases have ended
	skipped bool // UntouchedLinks have known clients
}

// Headline returns the first line of a report. It also counts what could not be checked.
func (r *Result) Headline() string {
	var sentences []string
	if all, _ := r.Clients(); all+r.Unchecked > 0 {
		sentences = append(sentences, r.Tally.Headline())
		if r.former > 0 {
			sentences = append(sentences, "This includes "+
				rehearsal.Counted(r.former, "device whose lease has", "devices whose leases have")+" ended.")
		}
	}
	if n := len(r.Unshown); n > 0 {
		sentences = append(sentences, rehearsal.Counted(n, "changed value", "changed values")+
			" could not be checked.")
	}
	if n := len(r.UntouchedLinks); r.skipped {
		sentences = append(sentences, rehearsal.Counted(n, "link is unchanged, so its",
			"links are unchanged, so their")+" clients were skipped.")
	}
	return strings.Join(sentences, " ")
}

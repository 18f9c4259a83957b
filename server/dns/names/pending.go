package names

import (
	"math"
	"net/netip"
	"slices"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// rivalsMax is the maximum number of leases with the same name that a PendingName examines. It is low because
// every message with option 81 or 39 needs a PendingName, and thousands of phones may use their model name.
const rivalsMax = 16

// PendingName predicts the DNS name of a client before its address is settled. The client is sent that name,
// which must not resolve to another host.
type PendingName struct {
	hostname string // empty if the client can only get a reserved name
	client   storage.Client
	held     []lease.Lease // the client's existing leases
	rivals   []lease.Lease // leases of all clients that use the same name
	refused  []nameAddress // names and addresses that DNS servers have refused
	holders  []lease.Lease // leases of the addresses for which the client's name is reserved
	basis    Basis
	boots    bool // the client claims its name again, even if it keeps its lease
}

// nameAddress is a name paired with an address.
type nameAddress struct {
	name string
	addr netip.Addr
}

// Expect returns the PendingName of c, whose leases have the given keys. c.Hostname is the name that the
// client sent. If it is empty, the client keeps its previous name.
func Expect(v storage.View, c storage.Client, keys ...lease.Key) *PendingName {
	p := &PendingName{hostname: c.Hostname, client: c}
	for _, k := range keys {
		p.held = append(p.held, v.Held(k)...)
	}
	var last lease.Instant
	for i := range p.held {
		if l := &p.held[i]; c.Hostname == "" && l.Hostname != "" && l.Last >= last {
			p.hostname, last = l.Hostname, l.Last
		}
	}
	s, label := BasisOf(v), config.FirstLabel(p.hostname)
	p.basis = *s
	if _, node := s.node(label); node || c.Unnamed {
		p.hostname = ""
	}
	if p.hostname == "" {
		return p
	}
	p.rivals, _ = v.BoundLeasesHaving(lease.ByName, label, rivalsMax)
	p.rivals = slices.DeleteFunc(p.rivals, func(l lease.Lease) bool { return !s.counts(&l) })
	for _, domain := range v.Config().NameDomains() {
		for _, r := range v.Config().ReservedName(label + "." + domain) {
			if l, ok := v.Lease(r.Address); ok {
				p.holders = append(p.holders, l)
			}
		}
		for _, r := range v.ZoneRecordsNamed(label + "." + domain) {
			if r.Refused != 0 {
				p.refused = append(p.refused, nameAddress{r.Name, r.Addr})
			}
		}
	}
	return p
}

// Booting states whether the client boots or requests an address instead of renewing. It returns p.
func (p *PendingName) Booting(boots bool) *PendingName {
	p.boots = boots && p.basis.claims
	return p
}

// At returns the name that will resolve to the client if it gets address a. It returns "" if there will be
// none, or if p is nil.
func (p *PendingName) At(c *config.Compiled, a netip.Addr) string {
	if p == nil {
		return ""
	}
	s, own := p.basis, lease.Lease{
		Addr: a, Client: p.client.Key, HType: p.client.HType, CHAddr: p.client.CHAddr, Hostname: p.hostname,
		Unnamed: p.client.Unnamed, Start: math.MaxInt64, // A new lease is the newest claim.
	}
	s.config = c
	for i := range p.held {
		if l := &p.held[i]; l.Addr == a && l.Status == lease.Bound {
			if !p.boots {
				own.Start = l.NamedSince()
			}
			if l.Unnamed && p.client.Hostname == "" && !(l.Moved && p.boots) {
				own.Unnamed = true // The client declined a name earlier and sends none now.
			}
		}
	}
	name := c.NameOf(a, "")
	if !own.Unnamed {
		name = s.claimed(&own, p.holder)
	}
	if name == "" || len(c.ReservedName(name)) > 0 {
		return name
	}
	all := []claim{claimOf(name, &own)}
	for i := range p.rivals {
		if l := &p.rivals[i]; l.Addr != a && s.claimed(l, p.holder) == name {
			all = append(all, claimOf(name, l))
		}
	}
	if len(all) > 1 && !slices.Contains(s.winners(all), a) || slices.Contains(p.refused, nameAddress{name, a}) {
		return ""
	}
	return name
}

// holder returns the lease of an address for which the client's name is reserved.
func (p *PendingName) holder(a netip.Addr) (lease.Lease, bool) {
	if i := slices.IndexFunc(p.holders, func(l lease.Lease) bool { return l.Addr == a }); i >= 0 {
		return p.holders[i], true
	}
	return lease.Lease{}, false
}

package imports

import (
	"net/netip"
	"reflect"

	"port67/storage/config"
	"port67/test/conformance"
)

// compare sends the n-th client's messages to their server and then to ours, and records the differences.
func (p *caseRun) compare(n int) error {
	c := &p.c.Clients[n]
	kind := map[Kind]byte{DHCP: typeDiscover, Inform: typeInform, BOOTP: 0}[c.Kind]
	message := func() *conformance.Draft { return c.draft(n, kind, p.at.Addr()) }
	theirs, ours, err := p.both(message, netip.Addr{})
	if err != nil {
		return err
	}
	if theirs != nil {
		p.chosen[n] = []netip.Prefix{netip.PrefixFrom(theirs.YIAddr, 32)}
	}
	if c.Kind != DHCP || theirs == nil || ours == nil || theirs.YIAddr != ours.YIAddr {
		p.note(c.differences(theirs, ours))
		return nil
	}
	request := func() *conformance.Draft {
		d := c.draft(n, typeRequest, p.at.Addr())
		ask(d, optRequested, theirs.YIAddr)
		server, _ := netip.AddrFromSlice(theirs.Get(optServer))
		ask(d, optServer, server)
		return d
	}
	theirACK, ourACK, err := p.both(request, theirs.YIAddr)
	p.note(c.differences(theirACK, ourACK))
	return err
}

// both sends a message to their server and then to ours. Unless the message already names an address, the
// copy for our server requests the address that theirs offered.
func (p *caseRun) both(draft func() *conformance.Draft, named netip.Addr,
) (theirs, ours *conformance.Reply, err error) {
	if theirs, err = p.wire.Hear(draft(), nil, !p.patient); err != nil {
		return nil, nil, err
	}
	d := draft()
	if theirs != nil && d.Kind == typeDiscover && !named.IsValid() {
		ask(d, optRequested, theirs.YIAddr)
	}
	if ours, err = p.node.Hear(d, nil, false); err != nil {
		return nil, nil, err
	}
	if theirs == nil && ours != nil && !p.patient {
		err = errSilence
	}
	return theirs, ours, err
}

// reverse lets our server choose the address for the n-th client, and records a difference if theirs does not
// offer the same address on request.
func (p *caseRun) reverse(n int) error {
	c := &p.c.Clients[n]
	if c.Kind != DHCP || len(p.chosen[n]) == 0 {
		return nil
	}
	ours, err := p.node.Hear(c.draft(n, typeDiscover, p.at.Addr()), nil, false)
	if err != nil || ours == nil {
		return err
	}
	d := c.draft(n, typeDiscover, p.at.Addr())
	ask(d, optRequested, ours.YIAddr)
	theirs, err := p.wire.Hear(d, nil, true)
	if err == nil && theirs != nil && theirs.YIAddr != ours.YIAddr {
		p.note([]Difference{{
			Client: c, What: "choice", Theirs: theirs.YIAddr.String(), Ours: ours.YIAddr.String(), Kind: typeOffer,
		}})
	} else {
		p.comparePools(n, []netip.Prefix{netip.PrefixFrom(ours.YIAddr, 32)})
	}
	return err
}

// comparePools records a difference if the servers, when each was free to choose for the n-th client, chose
// from pools that differ in more than their addresses.
func (p *caseRun) comparePools(n int, ours []netip.Prefix) {
	for i, theirs := range p.chosen[n] {
		if i >= len(ours) {
			return
		}
		a, b := p.poolOf(theirs.Addr()), p.poolOf(ours[i].Addr())
		if a != nil && b != nil && !reflect.DeepEqual(a, b) {
			p.note([]Difference{{
				Client: &p.c.Clients[n], What: "pool", Theirs: formatLease(theirs), Ours: formatLease(ours[i]),
			}})
		}
	}
}

// poolOf returns the subnet's prefix and the imported pool of an address without its range, or nil.
func (p *caseRun) poolOf(a netip.Addr) []any {
	for _, s := range p.config.Subnets {
		for _, pool := range s.Pools {
			if pool.Range.Contains(a) {
				pool.Range = config.AddrRange{}
				return []any{s.Prefix, pool}
			}
		}
	}
	return nil
}

func (p *caseRun) note(found []Difference) { p.found = append(p.found, found...) }

package imports

import (
	"net/netip"

	"port67/test/conformance"
)

// compare sends the n-th client's messages to their server and then to ours, and records the differences.
func (p *caseRun) compare(w *conformance.Wire, n int) error {
	c := &p.c.Clients[n]
	kind := map[Kind]byte{DHCP: typeDiscover, Inform: typeInform, BOOTP: 0}[c.Kind]
	message := func() *conformance.Draft { return c.draft(n, kind, p.at.Addr()) }
	theirs, ours, err := p.both(w, message, netip.Addr{})
	if err != nil {
		return err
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
	theirACK, ourACK, err := p.both(w, request, theirs.YIAddr)
	p.note(c.differences(theirACK, ourACK))
	return err
}

// both sends a message to their server and then to ours. Unless the message already names an address, the
// copy for our server requests the address that theirs offered.
func (p *caseRun) both(w *conformance.Wire, draft func() *conformance.Draft, named netip.Addr,
) (theirs, ours *conformance.Reply, err error) {
	if theirs, err = w.Hear(draft(), nil, true); err != nil {
		return nil, nil, err
	}
	d := draft()
	if theirs != nil && d.Kind == typeDiscover && !named.IsValid() {
		ask(d, optRequested, theirs.YIAddr)
	}
	if ours, err = p.own(d); err != nil {
		return nil, nil, err
	}
	if theirs == nil && ours != nil { // Retry, in case their server was only slow.
		theirs, err = w.Hear(draft(), nil, false)
	}
	return theirs, ours, err
}

// reverse lets our server choose the address for the n-th client, and records a difference if theirs does not
// offer the same address on request.
func (p *caseRun) reverse(w *conformance.Wire, n int) error {
	c := &p.c.Clients[n]
	if c.Kind != DHCP {
		return nil
	}
	ours, err := p.own(c.draft(n, typeDiscover, p.at.Addr()))
	if err != nil || ours == nil {
		return err
	}
	d := c.draft(n, typeDiscover, p.at.Addr())
	ask(d, optRequested, ours.YIAddr)
	theirs, err := w.Hear(d, nil, true)
	if err == nil && theirs != nil && theirs.YIAddr != ours.YIAddr {
		p.note([]Difference{{
			Client: c, What: "choice", Theirs: theirs.YIAddr.String(), Ours: ours.YIAddr.String(), Kind: typeOffer,
		}})
	}
	return err
}

// own returns the reply of the node in this process.
func (p *caseRun) own(d *conformance.Draft) (*conformance.Reply, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.node.Hear(d, nil, false)
}

func (p *caseRun) note(found []Difference) {
	p.mu.Lock()
	p.found = append(p.found, found...)
	p.mu.Unlock()
}

package storage

import "port67/storage/lease"

// Passes reports whether Apply would let a client continue or take over l before its booking ends. The client
// has the identity and the place that are stored in to. Whether it is entitled to the address is not checked.
func (v View) Passes(l, to *lease.Lease) bool {
	link, ok := v.s.linkOf("", l.Addr)
	if !ok {
		return false
	}
	sub, _ := v.s.config.SubnetOf(l.Addr)
	c := v.s.clientOn(&Client{
		Key: to.Client, HType: to.HType, CHAddr: to.CHAddr, RelayInfo: to.RelayInfo, Varies: to.Varies,
		Classes: []string{to.Class}, Succeeds: true,
	}, link)
	return c.holds(sub, l) || c.mayTakeOver(l)
}

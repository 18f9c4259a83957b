package config

import (
	"bytes"
	"net/netip"
	"slices"

	"port67/storage/option"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
)

// compileHosts collects the addresses of the servers and gateways that the configuration names.
func (c *Compiled) compileHosts() {
	definitions := c.Config.Definitions()
	named := make(map[netip.Addr]bool)
	add := func(list ...netip.Addr) {
		for _, a := range list {
			if a.IsValid() && !named[a] {
				named[a] = true
				c.hosts = append(c.hosts, a)
			}
		}
	}
	add(c.Config.KnownServers...)
	for s := range c.Config.everySettings {
		add(s.NextServer)
		for _, o := range s.OptionValues(definitions) {
			add(hostsIn(definitions, o.four)...)
		}
		for _, o := range s.OptionValues6() {
			add(hostsIn6(o.six)...)
		}
	}
	slices.SortFunc(c.hosts, netip.Addr.Compare)
}

// hostsIn returns the addresses of the servers or gateways in a DHCPv4 option.
func hostsIn(definitions *option.Definitions, o Option) (hosts []netip.Addr) {
	fields := definitions.ByCode(o.Code).Type.Fields
	switch {
	case o.Code == opt4.SubnetMask || o.Code == opt4.Broadcast:
	case o.Code == opt4.Routes || o.Code == opt4.MSRoutes:
		for _, via := range routesIn(o.Data) {
			hosts = append(hosts, via)
		}
	case len(fields) == 1 && fields[0].Kind == option.Address:
		return addressesIn(o.Data, 4)
	case o.Code == opt4.TFTPServer:
		if a, err := netip.ParseAddr(string(o.Data)); err == nil {
			hosts = append(hosts, a)
		}
	}
	return hosts
}

// hostsIn6 is hostsIn for DHCPv6.
func hostsIn6(o Option6) (hosts []netip.Addr) {
	const ntpAddress = "\x00\x01\x00\x10" // the code and the length of that sub-option
	for _, data := range o.Data {
		switch o.Code {
		case opt6.DNSServers, opt6.SNTPServers:
			hosts = append(hosts, addressesIn(data, 16)...)
		case opt6.NTPServer:
			if address, ok := bytes.CutPrefix(data, []byte(ntpAddress)); ok {
				hosts = append(hosts, addressesIn(address, 16)...)
			}
		}
	}
	return hosts
}

// addressesIn returns the addresses in data, each of which has size octets.
func addressesIn(data []byte, size int) (out []netip.Addr) {
	for ; len(data) >= size; data = data[size:] {
		a, _ := netip.AddrFromSlice(data[:size])
		out = append(out, a)
	}
	return out
}

// NamesHost reports whether the configuration names a as the address of a server or a gateway. c may be nil.
func (c *Compiled) NamesHost(a netip.Addr) bool {
	if c == nil {
		return false
	}
	_, found := slices.BinarySearchFunc(c.hosts, a, netip.Addr.Compare)
	return found
}

// HostsIn returns the addresses in r for which NamesHost is true. The caller must not modify the slice.
func (c *Compiled) HostsIn(r AddrRange) []netip.Addr {
	first, _ := slices.BinarySearchFunc(c.hosts, r.First, netip.Addr.Compare)
	end, found := slices.BinarySearchFunc(c.hosts, r.Last, netip.Addr.Compare)
	if found {
		end++
	}
	return c.hosts[first:end]
}

// PoolOf returns the pool that contains a. c may be nil.
func (c *Compiled) PoolOf(a netip.Addr) (*CompiledPool, bool) {
	sub, ok := c.SubnetOf(a)
	if !ok {
		return nil, false
	}
	return sub.PoolOf(a)
}

package lease

import (
	"net/netip"
	"slices"
)

// Leases are always indexed by client. The leases of an IA are indexed by the DUID of its machine, which has
// few leases of each kind. All other leases are indexed by their Key.

// clientHash returns the index key of the leases of k. k must not be the Key of a machine.
func clientHash(k Key) uint64 {
	if kind := k.Kind(); kind != Addresses4 {
		return machineHash(k.DUID(), kind)
	}
	return hashOf(byClient, string(k))
}

// machineHash returns the index key of the leases of one kind that belong to the machine with that DUID.
func machineHash(duid string, kind Kind) uint64 { return hashOf(byMachine, duid) + uint64(kind)<<8 }

// ByClient returns the leases of a client by ascending address. For the Key of a DUID, it returns the leases
// of all IAs of that machine. The Key of a hardware address finds leases that were granted by BOOTP, even if
// the client has sent an identifier since.
func (t *Table) ByClient(k Key) []Lease {
	if len(k) > 0 && k[0] == kindDUID {
		return ascending(append(t.ofMachine(k.DUID(), Addresses6), t.ofMachine(k.DUID(), Prefixes)...))
	}
	var out []Lease
	for a := range t.clients.of(clientHash(k)) {
		l, _ := t.Get(a)
		if second, ok := l.second(); l.Client == k || ok && second == k {
			out = append(out, l)
		}
	}
	return ascending(out)
}

// ByMachine returns the leases of the IAs that have the DUID and the kind of k, an IA, by ascending address.
func (t *Table) ByMachine(k Key) []Lease { return ascending(t.ofMachine(k.DUID(), k.Kind())) }

func (t *Table) ofMachine(duid string, kind Kind) (out []Lease) {
	for a := range t.clients.of(machineHash(duid, kind)) {
		if l, _ := t.Get(a); l.Client.Kind() == kind && l.Client.DUID() == duid {
			out = append(out, l)
		}
	}
	return out
}

// MachineMayHave reports whether the machine of k, an IA, may have at least many leases, including past
// leases. If not, the caller need not read them.
func (t *Table) MachineMayHave(k Key, many int) bool {
	n := 0
	for _, kind := range [...]Kind{Addresses6, Prefixes} {
		for range t.clients.of(machineHash(k.DUID(), kind)) {
			if n++; n >= many {
				return true
			}
		}
	}
	return false
}

// sameNames reports whether a and b, leases of one address, are found by the same Keys.
func sameNames(a, b *Lease) bool { return a.Client == b.Client && !a.BOOTP && !b.BOOTP }

// name adds l to the client index under the Keys of its client.
func (t *Table) name(l *Lease) {
	t.clients.add(clientHash(l.Client), l.Addr)
	if k, ok := l.second(); ok {
		t.clients.add(clientHash(k), l.Addr)
	}
	if l.BOOTP {
		t.bootp++
	}
}

func (t *Table) unname(l *Lease) {
	t.clients.remove(clientHash(l.Client), l.Addr)
	if k, ok := l.second(); ok {
		t.clients.remove(clientHash(k), l.Addr)
	}
	if l.BOOTP {
		t.bootp--
	}
}

// The hardware index finds the leases that a machine has under other Keys. It always exists, because Apply
// depends on it. It contains only the leases that the Key of the hardware address does not find.

// hardwareHash returns the key of l in the hardware index, or false if l needs no entry.
func (l *Lease) hardwareHash() (uint64, bool) {
	if l.CHAddr == "" || l.BOOTP || l.underHardware() {
		return 0, false
	}
	return hardwareHash(l.HType, l.CHAddr, l.Client.Kind()), true
}

func hardwareHash(htype uint8, chaddr string, kind Kind) uint64 {
	return hashOf(ByHardware, string([]byte{htype})+chaddr) + uint64(kind)<<8
}

// underHardware reports whether the Key of l is that of its hardware address.
func (l *Lease) underHardware() bool {
	k := l.Client
	return k.IsHardware() && k[1] == l.HType && string(k[2:]) == l.CHAddr
}

// putHardware updates the hardware index for l, which replaces old if had is set. A renewal that changes none
// of the indexed fields costs nothing.
func (t *Table) putHardware(old *Lease, had bool, l *Lease) {
	if had && old.HType == l.HType && old.CHAddr == l.CHAddr && old.Client == l.Client && old.BOOTP == l.BOOTP {
		return
	}
	if had {
		t.removeHardware(old)
	}
	if h, ok := l.hardwareHash(); ok {
		t.hardware.add(h, l.Addr)
	}
}

func (t *Table) removeHardware(l *Lease) {
	if h, ok := l.hardwareHash(); ok {
		t.hardware.remove(h, l.Addr)
	}
}

// ByHardware returns the leases of one kind that belong to the machine with hardware address k, under any
// Key, by ascending address. It returns nil if k is not a hardware address.
func (t *Table) ByHardware(k Key, kind Kind) []Lease {
	if !k.IsHardware() {
		return nil
	}
	htype, chaddr := k[1], string(k[2:])
	var out []Lease
	if kind == Addresses4 {
		out = slices.DeleteFunc(t.ByClient(k), func(l Lease) bool { return !l.Has(htype, chaddr) })
	}
	for a := range t.hardware.of(hardwareHash(htype, chaddr, kind)) {
		if l, ok := t.Get(a); ok && l.Has(htype, chaddr) {
			out = append(out, l)
		}
	}
	return ascending(out)
}

// checkHardware reports the inconsistencies between the hardware index and the leases.
func (t *Table) checkHardware(report func(format string, args ...any)) {
	n := 0
	for l := range t.All(netip.Addr{}) {
		h, ok := l.hardwareHash()
		if !ok {
			continue
		}
		n++
		if !t.hardware.has(h, l.Addr) {
			report("lease of %v: missing from the index of hardware addresses", l.Addr)
		}
	}
	if t.hardware.len() != n {
		report("leases by hardware address: %d, want %d", t.hardware.len(), n)
	}
}

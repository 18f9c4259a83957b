package waiting

import (
	"cmp"
	"net/netip"

	"port67/server/dhcp/outcome"
	"port67/storage/lease"
)

// Weight says how much a waiting device shows about its cause. Nodes send the values, so they never change.
// The weight is 0 if the device is refused on purpose, has only just begun to ask, or seems to have gone.
type Weight uint8

// The weights.
const (
	Stranger Weight = iota + 1 // it may be a scanner, or wait for something other than an address
	Resident                   // it is reserved, or has had a lease
	Proof                      // it keeps asking, and a node has measured the cause
)

// The numbers of devices for an alarm. One or two devices may be broken themselves.
const (
	several = 3
	many    = 10
)

// Device is a device without an address, a router without a prefix, or a device that cannot renew.
type Device struct {
	Cause
	Key      lease.Key
	Hardware string     // raw octets; may be empty
	Relay    netip.Addr // invalid if the device is on a link of the node
	Weight   Weight
	// Besides is true if the device asks for a prefix next to an address, for which it has another entry,
	// or if it renews. It does not count as a device without an address then.
	Besides bool
}

func (d *Device) id() string { return cmp.Or(d.Hardware, string(d.Key)) }

// Distinct returns one element for each device without an address. A device may ask several nodes, on
// several paths, and with both protocols.
func Distinct(devices []Device) (out []Device) {
	at := map[string]int{}
	for _, d := range devices {
		switch i, seen := at[d.id()]; {
		case d.Besides:
		case !seen:
			at[d.id()] = len(out)
			out = append(out, d)
		case cmp.Or(cmp.Compare(d.Weight, out[i].Weight), cmp.Compare(d.Key, out[i].Key)) > 0:
			out[i] = d
		}
	}
	return out
}

// Group holds the devices with one cause. The zero value is empty.
type Group struct {
	// Relay is the lowest Relay of the devices.
	Relay   netip.Addr
	weights map[string]Weight
	harmed  bool // false while the devices only fail to renew
}

// ByCause groups devices, which may come from several nodes.
func ByCause(devices []Device) map[Cause]Group {
	groups := map[Cause]Group{}
	for _, d := range devices {
		g, exists := groups[d.Cause]
		if !exists {
			g = Group{Relay: d.Relay, weights: map[string]Weight{}}
		}
		if d.Relay.Less(g.Relay) {
			g.Relay = d.Relay
		}
		g.weights[d.id()] = max(g.weights[d.id()], d.Weight)
		g.harmed = g.harmed || d.Weight > 0 && (d.Prefixes || !d.Besides)
		groups[d.Cause] = g
	}
	return groups
}

// Len returns the number of devices.
func (g Group) Len() int { return len(g.weights) }

func (g Group) atLeast(least Weight) (devices int) {
	for _, w := range g.weights {
		if w >= least {
			devices++
		}
	}
	return devices
}

// IsOutage reports whether the devices deserve a critical alarm.
func (g Group) IsOutage() bool {
	return g.harmed && (g.atLeast(Proof) > 0 || g.atLeast(Resident) >= several || g.atLeast(Stranger) >= many)
}

// IsSuspicious reports whether the devices deserve at least a warning.
func (g Group) IsSuspicious() bool { return g.IsOutage() || g.atLeast(Stranger) >= several }

// Scattered returns the number of devices that are answered but keep asking on links without an outage, and
// whether these devices together are one. The residents among them must be many, and at least one per cent of
// the leases, because a large site always has some broken devices.
func Scattered(groups map[Cause]Group, leases func() uint64) (devices int, outage bool) {
	residents := 0
	for cause, g := range groups {
		if cause.Outcome == outcome.Offered && !g.IsOutage() {
			devices += g.Len()
			residents += g.atLeast(Resident)
		}
	}
	return devices, residents >= many && uint64(residents)*100 >= leases()
}

package devices

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

// blockNotes says what the block b means for the device t.
func blockNotes(b *block, t *target) []string {
	notes := []string{leaseNote(b, t.known)}
	if len(t.known.GetReservations()) > 0 {
		notes = append(notes, "The reservations stay, but a blocked device does not get its reserved address.")
	}
	if slices.ContainsFunc(t.known.GetReservations(), (*adminv1.Reservation).GetRarp) {
		notes = append(notes, "RARP requests are still answered. Remove rarp from the reservation to end that.")
	}
	notes = append(notes, ipv6Note(b))
	if len(t.otherCards) > 0 {
		notes = append(notes, fmt.Sprintf("Not blocked: %s, with the same DUID or client identifier. If that is "+
			"the same machine, block each hardware address.", humanize.Commas(t.otherCards, deviceIdentifier.String)))
	}
	return append(notes, "If you keep the configuration in a file elsewhere, applying that file lifts the "+
		"block. Add this to its classes:\n  - "+strings.ReplaceAll(b.yaml(), "\n", "\n    "))
}

// leaseNote says how long a blocked device keeps its addresses. d may be nil.
func leaseNote(b *block, d *adminv1.Device) string {
	var kept []string
	for _, l := range d.GetLeases() {
		card := l.GetHardwareAddress()
		blocked := card == "" || slices.Contains(b.words(byHardware), card)
		if l.GetStatus() != adminv1.LeaseStatus_LEASE_STATUS_BOUND || !blocked {
			continue
		}
		until := "permanently"
		if end := cmp.Or(l.GetEndTime(), l.GetBookedTime()); end != nil {
			until = "until " + end.AsTime().Format("2006-01-02 15:04 UTC")
		}
		kept = append(kept, l.GetAddress()+" "+until)
	}
	const limit = " A block does not disconnect the device: to do that, use its switch or access point."
	if len(kept) == 0 {
		return "The device has no running lease, and gets none." + limit
	}
	return "The device can use " + humanize.List(kept, "and") + ", but cannot renew a lease." + limit
}

func ipv6Note(b *block) string {
	const slaac = " Addresses from router advertisements (SLAAC) are not affected."
	duids := humanize.List(b.words(byDUID), "and")
	switch {
	case b.identifiers[0].kind == byDUID:
		return "Only DHCPv6 is blocked, by the DUID " + duids + ". For DHCPv4, block the hardware address of the " +
			"device too." + slaac
	case duids != "":
		return "DHCPv6 is blocked too, by the hardware address and by the DUID " + duids + "." + slaac
	}
	return "DHCPv6 is blocked only where the nodes see the hardware address: on their own links, and behind " +
		"relay agents that add it (option 79). If the device still gets a DHCPv6 lease, block the address of " +
		"that lease too." + slaac
}

// unblockNotes says what the removal of b from c means for the device d, which may be nil.
func unblockNotes(c *config.Config, b *block, d *adminv1.Device) []string {
	var others []string
	for _, f := range d.GetForecasts() {
		for _, name := range ignoringClasses(f.GetExplanation(), c) {
			if name != b.class && !slices.Contains(others, name) {
				others = append(others, name)
			}
		}
	}
	effect := "The device is answered again when it next asks, in DHCPv4 and DHCPv6. If it has stopped " +
		"asking, restart it."
	if len(others) > 0 {
		effect = "The device is still not answered, because it is also in the class " +
			strings.Join(others, ", ") + "."
	}
	return []string{effect, "If you keep the configuration in a file elsewhere, remove the class " + b.class +
		" from that file too. Otherwise applying the file blocks the device again."}
}

package blocked

import (
	"cmp"
	"fmt"
	"sort"
	"strings"

	"port67/storage"
	"port67/storage/lease"
)

// FormatReserved returns the blocked address, or the prefix with its length.
func (k *Block) FormatReserved() string { return lease.FormatUnit(k.Addr, k.Length) }

// Holder returns the card of the lease in the way, or its key if the card does not tell it from the asker.
func (k *Block) Holder() string {
	if k.onOneCard() {
		return k.Lease.Client.String()
	}
	return cmp.Or(lease.FormatHardware([]byte(k.Lease.CHAddr)), k.Lease.Client.String())
}

func (k *Block) onOneCard() bool {
	return k.Asker.Client != "" && k.Asker.CHAddr == k.Lease.CHAddr && (k.Own || k.Lease.CHAddr != "")
}

// Reason describes the lease in the way. until describes the end of the block, such as "for another 5m", and
// may be empty.
func (k *Block) Reason(until string) string {
	l := &k.Lease
	if until != "" {
		until = " " + until
	}
	if k.Cause == Declined {
		return fmt.Sprintf("%v, which is reserved for one client, is out of service%s: %s",
			k.Addr, until, describeQuarantine(l, k.byOperator))
	}
	holder := k.Holder()
	switch {
	case k.Unproven:
		return fmt.Sprintf("%v is booked for %s%s, and that lease does not show whether its holder is the "+
			"reserved device", k.FormatReserved(), holder, until)
	case k.onOneCard():
		holder = OtherIdentity(l)
	case k.Asker.Client == "" && !strings.HasSuffix(string(l.Client), l.CHAddr):
		holder += " (a device that keeps the identifier " + l.Client.String() + " may continue that lease)"
	}
	noun := "address"
	if k.Length != 0 {
		noun = "prefix"
	}
	booked := "the " + noun
	if !k.isExact(l) {
		booked = lease.FormatUnit(l.Addr, l.Bits)
	}
	return fmt.Sprintf("the device cannot get its reserved %s %s%s, because %s is booked for %s",
		noun, k.FormatReserved(), until, booked, holder)
}

// Remedy says how to remove the lease in the way.
func (k *Block) Remedy() string {
	if k.byOperator {
		return fmt.Sprintf("if the quarantine is no longer needed, run dhcpctl lease clear-declined %v", k.Addr)
	}
	if k.Cause == Declined {
		return fmt.Sprintf("find the other device that uses %v, then put the address back into service: "+
			"dhcpctl lease clear-declined %v", k.Addr, k.Addr)
	}
	gone := "that device is off or has taken its new address"
	switch {
	case k.onOneCard():
		gone = "that system has stopped"
	case k.HasIPv6: // A DHCPv6 client keeps its old address next to the new one.
		gone = "that device is off"
	}
	command := k.RemedyCommand()
	if k.Unproven {
		return fmt.Sprintf("if the holder is another device, and %s, run %s", gone, command)
	}
	return fmt.Sprintf("if %s, run %s, and restart this device", gone, command)
}

// RemedyCommand returns the command that removes the booked lease in the way.
func (k *Block) RemedyCommand() string {
	if k.ByHand {
		return "dhcpctl lease delete " + lease.FormatUnit(k.Lease.Addr, k.Lease.Bits) + " --force"
	}
	return k.FreeingCommand()
}

// FreeingCommand returns the command that frees the reserved address or prefix.
func (k *Block) FreeingCommand() string {
	return "dhcpctl reservation update " + k.FormatReserved() + " --old-device-gone"
}

// OtherIdentity describes the holder of l to a device with the same card.
func OtherIdentity(l *lease.Lease) string {
	return fmt.Sprintf("%v, which may be its own firmware, installer or system", l.Client)
}

// DescribeQuarantine says who has taken the address of l out of service.
func DescribeQuarantine(v storage.View, l *lease.Lease) string {
	return describeQuarantine(l, QuarantinedByOperator(v, l))
}

func describeQuarantine(l *lease.Lease, byOperator bool) string {
	switch {
	case byOperator:
		return "an operator has quarantined it"
	case l.Client == lease.FoundInUse:
		return "a node found it in use"
	case l.Client == lease.DeclinedElsewhere:
		return "the former server had taken it out of service"
	}
	return l.Client.String() + " found it in use"
}

// QuarantinedByOperator reports whether an operator has taken the address of the declined lease l out of
// service. Only the audit trail shows that, so the result is false once the trail has dropped the record.
func QuarantinedByOperator(v storage.View, l *lease.Lease) bool {
	trail := v.Trail()
	records := trail.Records()
	subject := "lease " + l.Addr.String()
	first := sort.Search(len(records), func(i int) bool { return records[i].At >= l.Last })
	for i := first; i < len(records) && records[i].At == l.Last; i++ {
		r := &records[i]
		if r.Method == "LeaseService/QuarantineLease" && r.Subject == subject &&
			r.Outcome == storage.Granted.String() {
			return true
		}
	}
	return false
}

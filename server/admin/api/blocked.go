package api

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/force"
	"port67/storage/lease"
	"port67/storage/reservation/blocked"
)

// FindBlocks returns the results of find, one for each item. It reads a few items at a time, so that the log
// does not wait. find may be called again for an item, as in blocked.Finder.Read.
func FindBlocks[T, R any](b Backend, items []T, find func(storage.View, *blocked.Finder, T) R) []R {
	var f blocked.Finder
	found := make([]R, len(items))
	for from := 0; from < len(items); from += CountedAtOnce {
		f.Read(b.Cluster.Read, func(v storage.View) {
			for i := from; i < min(from+CountedAtOnce, len(items)); i++ {
				found[i] = find(v, &f, items[i])
			}
		})
	}
	return found
}

// BlocksOf returns the known blocks of each reservation that has one of these addresses, or a prefix that
// starts there.
func (b Backend) BlocksOf(addresses []netip.Addr) [][]blocked.Block {
	return FindBlocks(b, addresses, func(v storage.View, f *blocked.Finder, a netip.Addr) []blocked.Block {
		return slices.DeleteFunc(f.AllAt(v, a), func(k blocked.Block) bool { return k.Unproven })
	})
}

// BlocksAt is BlocksOf as one list.
func (b Backend) BlocksAt(addresses []netip.Addr) []blocked.Block {
	return slices.Concat(b.BlocksOf(addresses)...)
}

// Blocked converts k for the API, or returns nil if nothing blocks. The state must not be locked.
func (b Backend) Blocked(k *blocked.Block) *adminv1.BlockedAddress {
	if k.Cause == blocked.No {
		return nil
	}
	l := &k.Lease
	out := &adminv1.BlockedAddress{
		Address: k.FormatReserved(), Cause: adminv1.BlockCause(k.Cause), HolderBound: k.Bound,
		UntilTime: b.Wall(max(k.Until, k.Wait.Until)),
	}
	if k.Asker.Addr.IsValid() {
		out.OtherAddress = lease.FormatUnit(k.Asker.Addr, k.Asker.Bits)
	}
	if l.Client != "" {
		out.Client = l.Client.Field()
		out.Holder = k.Holder()
	}
	if k.Cause == blocked.Waiting {
		out.Reason = b.WaitReason(k)
		return out
	}
	var until string
	if end := out.GetUntilTime(); end != nil {
		until = "until " + end.AsTime().Format(time.DateTime) + " UTC"
	}
	out.Reason, out.Remedy = k.Reason(until), k.Remedy()
	if k.Deletable() {
		b.describeBooking(k, out)
	}
	return out
}

// describeBooking adds to out what depends on the members.
func (b Backend) describeBooking(k *blocked.Block, out *adminv1.BlockedAddress) {
	out.MissingNodes = silentMembers(b.Cluster.Status())
	if k.Cause == blocked.BeingFreed && len(out.GetMissingNodes()) == 0 {
		out.Reason = fmt.Sprintf("the cluster frees %v from the lease of %s within a few seconds, because "+
			"old-device-gone is on", out.GetAddress(), out.GetHolder())
		out.Remedy = ""
		if k.Bound {
			out.Remedy = "that device has not released the address, so make sure that it no longer uses the address"
		}
		return
	}
	out.Cause = blocked.Booked
	if away := out.GetMissingNodes(); len(away) > 0 {
		out.Remedy += ". That command needs every node, so it is refused without " + humanize.List(away, "and") +
			b.withoutRemedy(k.Addr, k.RemedyCommand(), away)
	}
}

// AllRespond reports whether every member responds. Otherwise a block with the cause BeingFreed lasts.
func (b Backend) AllRespond() bool { return len(silentMembers(b.Cluster.Status())) == 0 }

// withoutRemedy continues a text with the way to free a by a command without these members, if there is
// one.
func (b Backend) withoutRemedy(a netip.Addr, command string, away []string) string {
	if _, err := force.Without(EveryMember{Backend: b}, a, away); err != nil {
		return ""
	}
	return ". If the old device stays off until its booking and grace period end, an administrator can run " +
		command + " --without-node " + strings.Join(away, ",")
}

// WaitReason describes the wait of k.
func (b Backend) WaitReason(k *blocked.Block) string {
	text := "the former reservation of " + k.Addr.String() + " was served without a quorum, " +
		"so the device gets the address only "
	switch {
	case b.Cluster.Status().Leader == "": // Cluster time stands still.
		return text + "after a wait, which cannot end without a quorum. Start more nodes"
	case k.Wait.Open():
		return text + b.DescribeWait(k.Wait.Lease)
	}
	return text + "from " + b.Cluster.Wall(k.Wait.Until).UTC().Format(time.DateTime) + " UTC"
}

// DescribeBlocked returns the reason and the remedy of x in one line.
func DescribeBlocked(x *adminv1.BlockedAddress) string {
	return strings.TrimSuffix(x.GetReason()+": "+x.GetRemedy(), ": ")
}

// MarkBlocked sets the field blocked of reservations that are in force.
func (b Backend) MarkBlocked(list []*adminv1.Reservation) {
	addresses := make([]netip.Addr, len(list))
	for i, r := range list {
		addresses[i] = StartOf(cmp.Or(r.GetAddress(), r.GetPrefix()))
	}
	for i, blocks := range b.BlocksOf(addresses) {
		for j := range blocks {
			AddBlock(list[i], b.Blocked(&blocks[j]))
		}
	}
}

// AddBlock enters x in r. The block of the address must be entered before the block of the prefix.
func AddBlock(r *adminv1.Reservation, x *adminv1.BlockedAddress) {
	if r.GetBlocked() == nil || r.GetBlocked().GetAddress() == x.GetAddress() {
		r.Blocked = x
		return
	}
	r.Blocked.BlockedPrefix = x
}

// StartOf returns the address in text, or the start of the prefix. It is invalid for any other text.
func StartOf(text string) netip.Addr {
	start, _, _ := strings.Cut(text, "/")
	a, _ := netip.ParseAddr(start)
	return a
}

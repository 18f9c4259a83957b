package stories

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"google.golang.org/protobuf/types/known/fieldmaskpb"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/lease"
)

// staysOff reports whether the pending plan gives a resident another card.
func (o *office) staysOff(resident int) bool {
	return !slices.Equal(o.done.residents[resident].card, o.pending.residents[resident].card)
}

// absent returns the members without which the administrator frees the address of a stopped resident.
func (o *office) absent(d desk, resident int) (names []string) {
	for _, row := range d.Status().Members {
		if !row.Alive && !row.Node.Removed && o.staysOff(resident) {
			names = append(names, row.Node.Name)
		}
	}
	return names
}

// replaceCard gives the reservation of a stopped resident its new card, with a command or a table, and states
// that the old device is gone. The administrator does not look who has the address.
func (o *office) replaceCard(resident int) {
	host := o.done.reserved[resident]
	onlyTheCard := host != 0 && host == o.pending.reserved[resident] && o.staysOff(resident)
	dropsSetting := o.alone && inFile(resident) // The text of the file lacks without-quorum.
	if o.gone || !onlyTheCard || portOf(resident) != "" || dropsSetting {
		return
	}
	r := o.pending.reservation(resident)
	byTable := !inFile(resident) && o.chance.IntN(2) == 0
	o.repeat(func(ctx context.Context, d desk) error {
		if byTable {
			table := fmt.Appendf(nil, "address,mac,hostname\n%s,%s,%s\n", r.GetAddress(), r.GetHardware()[0], r.GetHostname())
			resp, err := d.reservations.ImportReservations(ctx, &adminv1.ImportReservationsRequest{
				Table: table, OldDeviceGone: true, WithoutNodes: o.absent(d, resident),
			})
			o.countFreed("a table", resp.GetFreed())
			return err
		}
		resp, err := d.reservations.UpdateReservation(ctx, &adminv1.UpdateReservationRequest{
			Key: r.GetHostname(), Reservation: r, UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"hardware"}},
			OldDeviceGone: true, WithoutNodes: o.absent(d, resident),
		})
		o.countFreed("a new card", resp.GetFreed())
		return err
	})
}

func (o *office) countFreed(by string, freed *adminv1.FreedAddresses) {
	for range freed.GetAddresses() {
		o.w.count("freed by " + by)
	}
}

// free deletes the lease that a stopped resident still has for its former reservation. The administrator first
// tries the name of the new owner, and then deletes the lease as the console does. The setting makes that
// unnecessary, except at a port.
func (o *office) free(resident int) {
	if o.gone && portOf(resident) == "" {
		return
	}
	old := o.done.residents[resident]
	host := o.done.reserved[resident]
	a := officeAddr(old.six, host)
	ifHeld := func(statement func(context.Context, desk, *lease.Lease) error) command {
		return func(ctx context.Context, d desk) error {
			var l lease.Lease
			d.Read(func(v storage.View) { l, _ = v.Lease(a) })
			if l.CHAddr != string(old.card) {
				return nil
			}
			return statement(ctx, d, &l)
		}
	}
	if owner := slices.Index(o.pending.reserved[:], host); owner >= 0 && o.pending.residents[owner].six == old.six {
		o.attempt(ifHeld(func(ctx context.Context, d desk, _ *lease.Lease) error {
			resp, err := d.reservations.UpdateReservation(ctx, &adminv1.UpdateReservationRequest{
				Key: o.pending.reservation(owner).GetHostname(), OldDeviceGone: true,
			})
			o.countFreed("a name", resp.GetFreed())
			return err
		}))
	}
	o.repeat(ifHeld(func(ctx context.Context, d desk, l *lease.Lease) error {
		absent := o.absent(d, resident)
		_, err := d.leases.DeleteLease(ctx, &adminv1.DeleteLeaseRequest{
			Address: a.String(), Force: true, ExpectedClient: l.Client.String(), WithoutNodes: absent,
		})
		if err == nil && len(absent) > 0 {
			o.w.count("freed without a member")
		} else if err == nil {
			o.w.count("freed by a deletion")
		}
		return err
	}))
}

// followAdvice reads the remedy of each blocked address, and runs its command if its condition is true.
func (o *office) followAdvice(ctx context.Context, d desk) error {
	list, err := d.reservations.ListReservations(ctx, &adminv1.ListReservationsRequest{})
	if err != nil {
		return err
	}
	for _, r := range list.GetReservations() {
		if !o.holdsTrue(r.GetBlocked()) {
			continue
		}
		resp, err := d.reservations.UpdateReservation(ctx, &adminv1.UpdateReservationRequest{
			Key: r.GetBlocked().GetAddress(), OldDeviceGone: true,
		})
		if err != nil {
			return err
		}
		o.countFreed("the advice", resp.GetFreed())
	}
	return nil
}

// holdsTrue reports whether the remedy of a block advises the declaration, on a condition that its holder meets.
func (o *office) holdsTrue(b *adminv1.BlockedAddress) bool {
	advises := func(words string) bool { return strings.Contains(b.GetRemedy(), words) }
	card, err := net.ParseMAC(b.GetHolder())
	if err != nil || len(card) != 6 || !advises("update "+b.GetAddress()+" --old-device-gone") {
		return false
	}
	holder := o.w.clientWith(card)
	hasMoved := holder.address().IsValid() && holder.address().String() != b.GetAddress()
	return advises("is off") && holder.off.Load() || advises("has taken its new address") && hasMoved
}

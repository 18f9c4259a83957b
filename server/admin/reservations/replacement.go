package reservations

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/diag/lastseen"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation/blocked"
	"port67/storage/reservation/olddevice"
)

// CreateReservation creates a reservation, and frees its address if the old device is gone.
func (s *Service) CreateReservation(ctx context.Context, req *adminv1.CreateReservationRequest,
) (*adminv1.CreateReservationResponse, error) {
	create := s.create
	var blocks []blocked.Block
	if req.GetOldDeviceGone() {
		create = s.createOnce
		dry := proto.CloneOf(req)
		dry.ValidateOnly = true
		planned, err := create(ctx, dry)
		if err != nil {
			return nil, err
		}
		added, err := s.claimBetween(ctx, nil, planned.GetReservation(), olddevice.ByIdentifier)
		if err != nil {
			return nil, err
		}
		blocks = s.covered(&added)
	}
	st, err := s.checkDeclaration(ctx, req, blocks)
	if err != nil {
		return nil, err
	}
	resp, err := create(ctx, req)
	if err != nil {
		return nil, err
	}
	resp.Freed, err = st.carryOut(ctx)
	if err != nil {
		return nil, err
	}
	resp.Warnings = append(resp.Warnings, s.noteBlocks(ctx, st, resp.GetReservation(), nil)...)
	return resp, nil
}

// createOnce is create, but accepts that an earlier call has stored the same reservation.
func (s *Service) createOnce(ctx context.Context, req *adminv1.CreateReservationRequest,
) (*adminv1.CreateReservationResponse, error) {
	want := req.GetReservation()
	stored, _, err := s.lookUp(ctx, cmp.Or(want.GetAddress(), want.GetPrefix()), want.GetSubnet())
	if err != nil || len(want.GetOptions())+len(want.GetOptions6())+len(req.GetSettings()) > 0 {
		return s.create(ctx, req)
	}
	entry, err := parseReservation(want)
	if err != nil {
		return nil, err
	}
	normal := entry.Message()
	normal.Subnet = stored.GetSubnet()
	if len(fieldChanges(stored, normal)) > 0 {
		return s.create(ctx, req)
	}
	return &adminv1.CreateReservationResponse{Reservation: stored}, nil // This call has made no revision.
}

// UpdateReservation changes the fields of a reservation that the update mask names, and frees its address if
// the old device is gone.
func (s *Service) UpdateReservation(ctx context.Context, req *adminv1.UpdateReservationRequest,
) (*adminv1.UpdateReservationResponse, error) {
	if mask := req.GetUpdateMask(); mask != nil { // Over REST, the mask names every field of the body.
		mask.Paths = slices.DeleteFunc(mask.Paths, func(name string) bool { return name == "record_revision" })
	}
	if len(req.GetUpdateMask().GetPaths()) == 0 && !req.GetOldDeviceGone() {
		return nil, api.ErrField("update_mask", "empty: it must name the fields to change")
	}
	named := namedAddress(ctx, req)
	steps, warnings, err := s.inBothFamilies(ctx, req)
	if err != nil {
		return nil, err
	}
	was := s.beforeReplacement(ctx, req)
	blocks, before, err := s.statedBlocks(ctx, req, steps, named)
	if err != nil {
		return nil, err
	}
	st, err := s.checkDeclaration(ctx, req, blocks)
	if err != nil {
		return nil, err
	}
	resp, err := s.updateInSteps(ctx, req, steps)
	if err != nil {
		return nil, err
	}
	if req.GetValidateOnly() {
		resp.Previous, _, _ = s.lookUp(ctx, req.GetKey(), req.GetSubnet()) // The update has found it.
	}
	resp.Freed, err = st.carryOut(ctx)
	if err != nil {
		return nil, err
	}
	resp.Warnings = slices.Concat(warnings, resp.GetWarnings(), s.otherFamilyWarnings(was, resp),
		s.noteBlocks(ctx, st, resp.GetReservation(), before), s.noteBlocks(ctx, st, resp.GetOtherFamily(), before))
	return resp, nil
}

// updateInSteps makes the changes that inBothFamilies has returned for req.
func (s *Service) updateInSteps(ctx context.Context, req *adminv1.UpdateReservationRequest,
	steps []*adminv1.UpdateReservationRequest,
) (*adminv1.UpdateReservationResponse, error) {
	resp := &adminv1.UpdateReservationResponse{}
	var revisions []uint64
	for i, step := range steps {
		one, err := s.update(ctx, step)
		switch {
		case err != nil && i > 0 && !req.GetValidateOnly():
			return nil, prefixed(err, steps[0].GetKey()+" was changed, but the change of "+step.GetKey()+" has failed")
		case err != nil:
			return nil, err
		case step == req:
			resp.Reservation = one.GetReservation()
		default:
			resp.OtherFamily = one.GetReservation()
		}
		resp.Revision = one.GetRevision()
		resp.Warnings = append(resp.Warnings, one.GetWarnings()...)
		if one.GetReservation().GetNumber() == 0 && len(step.GetUpdateMask().GetPaths()) > 0 {
			revisions = append(revisions, one.GetRevision())
		}
	}
	if len(revisions) == 2 && revisions[0] != revisions[1] {
		resp.Warnings = append(resp.Warnings, fmt.Sprintf("this change has made two revisions: %d for %s, and "+
			"%d for %s", revisions[0], steps[0].GetKey(), revisions[1], steps[1].GetKey()))
	}
	return resp, nil
}

// tryUpdate returns the reservation that req would give. It leaves the expected revision to the real change,
// whose refusal may have to write a new revision.
func (s *Service) tryUpdate(ctx context.Context, req *adminv1.UpdateReservationRequest,
) (*adminv1.Reservation, error) {
	dry := proto.CloneOf(req)
	dry.ValidateOnly, dry.ExpectedRevision = true, nil
	resp, err := s.update(ctx, dry)
	return resp.GetReservation(), err
}

// lookUp returns the reservation with a key, if the caller may change it, and the current revision.
func (s *Service) lookUp(ctx context.Context, key, subnet string) (*adminv1.Reservation, uint64, error) {
	now, err := s.configInForce(ctx)
	if err != nil {
		return nil, 0, err
	}
	switch r, ok, err := s.findRecord(ctx, key, subnet); {
	case err != nil:
		return nil, 0, err
	case ok:
		return Recorded(s.Backend, &r), now.Revision, api.Allowed(ctx, placeOf(&r))
	}
	in, i, err := findReservation(now.Config, key, subnet)
	if err != nil {
		return nil, 0, err
	}
	r := &(*in.List)[i]
	return Describe(now.Config, in.Scope, r), now.Revision, api.Allowed(ctx, placeIn(in.Scope, r))
}

// blocksOf returns the blocks of the address and the prefix of r. With asksNodes, the device's last message
// counts too, and otherwise the senders in heard.
func (s *Service) blocksOf(ctx context.Context, r *adminv1.Reservation, asksNodes bool, heard ...lease.Lease,
) (blocks []blocked.Block) {
	if r.GetAddress()+r.GetPrefix() == "" {
		return nil
	}
	e, err := parseReservation(r)
	if err != nil {
		return nil
	}
	var finder blocked.Finder
	var mayBeReinstalled bool
	find := func(v storage.View) {
		blocks = finder.All(v, &e.Reservation, heard...)
		mayBeReinstalled = finder.HasOwnHolder(v, &e.Reservation)
	}
	finder.Read(s.Cluster.Read, find)
	if asksNodes && mayBeReinstalled {
		heard = s.refusedSystem(ctx, &e.Reservation)
		finder.Read(s.Cluster.Read, find)
	}
	return blocks
}

// refusedSystem returns the sender of the last DHCPv6 message from a card of r, if it got no address.
func (s *Service) refusedSystem(ctx context.Context, r *config.Reservation) (heard []lease.Lease) {
	a := cmp.Or(r.Address, r.Prefix.Addr())
	if !a.Is6() || len(r.Hardware) == 0 {
		return nil
	}
	var q lastseen.Query
	for _, card := range r.Hardware {
		q.Hardware = append(q.Hardware, string(card))
	}
	list, _ := api.AskLastMessages(ctx, s.Backend, &q)
	m := api.LatestMessage(list, true)
	if m == nil || !m.Outcome.LacksAddress() {
		return nil
	}
	s.Cluster.Read(func(v storage.View) {
		if sub := m.Subnet(v.Config()); sub != nil && sub.Link.Contains(a) {
			heard = append(heard, lease.Lease{
				Client: lease.AddressesKey(0, []byte(m.Client.DUID())), HType: api.Ethernet, CHAddr: m.Hardware,
				RelayInfo: m.RelayInfo, Last: v.Clock(), Firmware: m.Phase == lastseen.Firmware,
			})
		}
	})
	return heard
}

// noteBlocks sets the field blocked of r, a result of st, and returns the warnings about it. r may be nil.
// before are the blocks that were found before the change, whose askers only the nodes may remember.
func (s *Service) noteBlocks(ctx context.Context, st *deletions, r *adminv1.Reservation,
	before []blocked.Block,
) (warnings []string) {
	var heard []lease.Lease
	for i := range before {
		if k := &before[i]; k.Asker.Client.IsIA() && !k.Asker.Addr.IsValid() {
			heard = append(heard, k.Asker)
		}
	}
	for _, k := range s.blocksOf(ctx, r, false, heard...) {
		covered := slices.ContainsFunc(st.blocks, func(o blocked.Block) bool { return o.Addr == k.Addr })
		if !covered || !st.req.GetValidateOnly() {
			warnings = append(warnings, s.markBlock(st.req, r, &k)...)
		}
	}
	return warnings
}

// markBlock is noteBlocks for one block.
func (s *Service) markBlock(req stating, r *adminv1.Reservation, k *blocked.Block) []string {
	x := s.Blocked(k)
	api.AddBlock(r, x)
	text := api.DescribeBlocked(x)
	switch cause := x.GetCause(); {
	case cause == blocked.BeingFreed && !k.Bound,
		cause == blocked.Waiting && !req.GetOldDeviceGone(): // foresee names the waits.
		return nil
	case k.Bound && !k.Own && !k.Unproven:
		text = fmt.Sprintf("%s has a lease for %s, and will lose it; %s", describeHolder(&k.Lease),
			lease.FormatUnit(k.Lease.Addr, k.Lease.Bits), text)
	}
	return []string{text}
}

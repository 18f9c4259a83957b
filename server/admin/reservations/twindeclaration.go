package reservations

import (
	"context"
	"net/netip"
	"slices"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/reservation/blocked"
	"port67/storage/reservation/olddevice"
)

type givenKey struct{}

// WithGivenKey stores the key of an update as the caller has given it, before a name becomes an address.
func WithGivenKey(ctx context.Context, key string) context.Context {
	return context.WithValue(ctx, givenKey{}, key)
}

// namesAddress reports whether the caller of req has named one address, rather than a device.
func namesAddress(ctx context.Context, req *adminv1.UpdateReservationRequest) bool {
	key, ok := ctx.Value(givenKey{}).(string)
	if !ok {
		key = req.GetKey()
	}
	_, err := netip.ParseAddr(configfile.TrimValue(key))
	return err == nil
}

// formOf returns the form of the statement in req.
func formOf(req *adminv1.UpdateReservationRequest, byAddress bool) olddevice.Form {
	paths := req.GetUpdateMask().GetPaths()
	identifiers := []string{"hardware", "client_id", "circuit_id", "remote_id", "relay_id", "class"}
	switch {
	case byAddress && len(paths) == 0:
		return olddevice.ByAddress
	case slices.ContainsFunc(paths, func(path string) bool { return slices.Contains(identifiers, path) }):
		return olddevice.ByIdentifier
	}
	return olddevice.ByReservation
}

// claim is a statement about one reservation, and the block of its address.
type claim struct {
	olddevice.Declaration
	block blocked.Block
}

// claimOf returns the claim of one step of an update.
func (s *Service) claimOf(ctx context.Context, step *adminv1.UpdateReservationRequest, form olddevice.Form,
) (c claim, err error) {
	stored, planned, err := s.beforeAndAfter(ctx, step)
	if err != nil {
		return c, err
	}
	return s.claimBetween(ctx, stored, planned, form)
}

// claimBetween returns the claim of a request that changes stored, which may be nil, into planned.
func (s *Service) claimBetween(ctx context.Context, stored, planned *adminv1.Reservation, form olddevice.Form,
) (c claim, err error) {
	c.Form = form
	c.Was = &config.Reservation{}
	if stored != nil {
		was, err := parseReservation(stored)
		if err != nil {
			return c, err
		}
		c.Was = &was.Reservation
	}
	now, err := parseReservation(planned)
	if err != nil {
		return c, err
	}
	c.Now = &now.Reservation
	c.block = s.blockOf(ctx, planned, true)
	return c, nil
}

// frees reports whether the statement of c covers its block.
func (s *Service) frees(c *claim) (covered bool) {
	s.Cluster.Read(func(v storage.View) { covered = c.block.CoveredBy(v, c.Declaration) })
	return covered
}

// statedBlocks returns the blocks of the steps that the statement of req covers. spared is the block in the
// other IP version if the statement does not cover it.
func (s *Service) statedBlocks(ctx context.Context, req *adminv1.UpdateReservationRequest,
	steps []*adminv1.UpdateReservationRequest, byAddress bool,
) (blocks []blocked.Block, spared blocked.Block, err error) {
	if !req.GetOldDeviceGone() {
		return nil, spared, nil
	}
	named, err := s.claimOf(ctx, req, formOf(req, byAddress))
	if err != nil {
		return nil, spared, err
	}
	if s.frees(&named) {
		blocks = append(blocks, named.block)
	}
	i := slices.IndexFunc(steps, func(step *adminv1.UpdateReservationRequest) bool { return step != req })
	if i < 0 {
		return blocks, spared, nil
	}
	twin, err := s.claimOf(ctx, steps[i], olddevice.ByOtherVersion)
	if err != nil {
		return nil, spared, err
	}
	twin.First = &named.Declaration
	if named.block.Cause != blocked.No {
		twin.Blocker = &named.block.Lease
	}
	if !s.frees(&twin) {
		return blocks, twin.block, nil
	}
	return append(blocks, twin.block), spared, nil
}

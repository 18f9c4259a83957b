package reservations

import (
	"context"
	"net/netip"
	"slices"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/force"
	"port67/storage/lease"
	"port67/storage/reservation/blocked"
	"port67/storage/reservation/olddevice"
	"port67/storage/reservation/pinned"
)

// stating is a request that can state that the old device is gone.
type stating interface {
	GetOldDeviceGone() bool
	GetWithoutNodes() []string
	GetValidateOnly() bool
}

// deletions holds the forced deletions that follow a change of reservations.
type deletions struct {
	api.Deletion
	req     stating
	members force.Cluster
	blocks  []blocked.Block
}

// checkDeclaration returns the deletions that req asks for, or the reason why one would be refused. It is
// called before the change, with the blocks of the planned reservations.
func (s *Service) checkDeclaration(ctx context.Context, req stating, blocks []blocked.Block,
) (*deletions, error) {
	if !req.GetOldDeviceGone() && len(req.GetWithoutNodes()) > 0 {
		return nil, api.ErrField("without_nodes", "applies only together with old_device_gone")
	}
	deletion, err := s.DeletionWithout(ctx, req.GetWithoutNodes())
	if err != nil {
		return nil, err
	}
	st := &deletions{Deletion: deletion, req: req}
	for _, k := range blocks {
		if !req.GetOldDeviceGone() || !k.Deletable() {
			continue
		}
		st.members, err = st.Members(ctx, &k.Lease)
		if err != nil {
			return nil, err
		}
		if err := force.CheckAlive(st.members); err != nil {
			return nil, st.OutcomeOf(&k.Lease, storage.Result{}, err)
		}
		st.blocks = append(st.blocks, k)
	}
	return st, nil
}

// carryOut deletes the leases after the change, unless the request is a dry run. It returns nil if the
// request makes no declaration.
func (st *deletions) carryOut(ctx context.Context) (freed *adminv1.FreedAddresses, err error) {
	if st.req.GetOldDeviceGone() {
		freed = &adminv1.FreedAddresses{}
	}
	if len(st.blocks) > 0 && !st.req.GetValidateOnly() {
		first := st.blocks[0]
		if err := st.OutcomeOf(&first.Lease, storage.Result{}, st.deleteLeases(ctx)); err != nil {
			return nil, prefixed(err, "the reservation is stored, but its address may still be blocked (to finish, "+
				"run "+first.FreeingCommand()+"; dhcpctl reservation list names all blocked addresses)")
		}
	}
	for _, k := range st.blocks {
		k.Cause, k.Wait = blocked.Booked, pinned.Wait{}
		one := st.Blocked(&k)
		one.Address = lease.FormatUnit(k.Lease.Addr, k.Lease.Bits)
		one.Reason, one.Remedy = "", ""
		freed.Addresses = append(freed.Addresses, one)
	}
	return freed, nil
}

// prefixed puts text before the message of err, and keeps its status if it has one.
func prefixed(err error, text string) error {
	if call := api.AsCall(err); call != nil {
		call.Text = text + ": " + call.Text
		return call
	}
	return api.ErrState("STATE", "reservation", text+": "+err.Error())
}

// deleteLeases is force.Delete for the leases that still block, with one confirmation of the members.
func (st *deletions) deleteLeases(ctx context.Context) error {
	if err := st.awaitConfirmedWaits(ctx); err != nil {
		return err
	}
	var finder blocked.Finder
	var blocking []lease.Lease
	planned := st.blocks
	st.blocks = nil
	for _, was := range planned {
		var k blocked.Block
		finder.Read(st.Read, func(v storage.View) { k = finder.At(v, was.Addr, was.Asker) })
		if k.Deletable() && k.Lease.Machine() == was.Lease.Machine() {
			st.blocks = append(st.blocks, k)
			blocking = append(blocking, k.Lease)
		}
	}
	members, author := tolerant{st.members}, api.AuthorOf(ctx)
	released, err := force.ReleaseBound(ctx, members, blocking, author)
	if err != nil {
		return err
	}
	if _, err := force.DeleteUnbound(ctx, members, released, author); err != nil {
		return err
	}
	return st.Barrier(ctx)
}

// tolerant accepts that a lease is gone already, because the leader may delete it at the same time.
type tolerant struct{ force.Cluster }

// Propose implements force.Cluster.
func (t tolerant) Propose(ctx context.Context, c storage.Command) (storage.Result, error) {
	r, err := t.Cluster.Propose(ctx, c)
	if r.Refusal == storage.NoSuchLease {
		return r, nil
	}
	return r, err
}

// awaitConfirmedWaits returns when this node has applied the change, and the leader has confirmed the waits
// of without-quorum that the change has begun. A deletion ends only confirmed waits.
func (st *deletions) awaitConfirmedWaits(ctx context.Context) error {
	const pause = 100 * time.Millisecond
	isOpen := func(k blocked.Block) (open bool) {
		st.Read(func(v storage.View) {
			open = slices.ContainsFunc(v.Waits().At(k.Addr), func(w pinned.Wait) bool { return w.Open() })
		})
		return open
	}
	for range api.ChangeTime / pause {
		if err := st.Barrier(ctx); err != nil || !slices.ContainsFunc(st.blocks, isOpen) {
			return err
		}
		time.Sleep(pause)
	}
	return api.ErrState("STATE", "cluster", "a node has not confirmed the change: see dhcpctl status")
}

type givenKey struct{}

// WithGivenKey stores the key of an update as the caller has given it, before a name becomes an address.
func WithGivenKey(ctx context.Context, key string) context.Context {
	return context.WithValue(ctx, givenKey{}, key)
}

// namedAddress returns the address, or the start of the prefix, that the caller of req has named. It is
// invalid if the caller has named a device.
func namedAddress(ctx context.Context, req *adminv1.UpdateReservationRequest) netip.Addr {
	key, ok := ctx.Value(givenKey{}).(string)
	if !ok {
		key = req.GetKey()
	}
	return api.StartOf(configfile.TrimValue(key))
}

// formOf returns the form of the declaration in req.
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

// claim is a declaration about one reservation, and the blocks of its address and its prefix.
type claim struct {
	olddevice.Declaration
	blocks []blocked.Block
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
	c.blocks = s.blocksOf(ctx, planned, true)
	return c, nil
}

// covered returns the blocks of c that its declaration frees.
func (s *Service) covered(c *claim) (blocks []blocked.Block) {
	s.Cluster.Read(func(v storage.View) { blocks = blocked.Covered(v, c.Declaration, c.blocks) })
	return blocks
}

// statedBlocks returns the blocks of the steps that the declaration of req covers, and all blocks of the
// steps. named is the result of namedAddress.
func (s *Service) statedBlocks(ctx context.Context, req *adminv1.UpdateReservationRequest,
	steps []*adminv1.UpdateReservationRequest, named netip.Addr,
) (stated, all []blocked.Block, err error) {
	if !req.GetOldDeviceGone() {
		return nil, nil, nil
	}
	own, err := s.claimOf(ctx, req, formOf(req, named.IsValid()))
	if err != nil {
		return nil, nil, err
	}
	own.Named = named
	stated = s.covered(&own)
	i := slices.IndexFunc(steps, func(step *adminv1.UpdateReservationRequest) bool { return step != req })
	if i < 0 {
		return stated, own.blocks, nil
	}
	twin, err := s.claimOf(ctx, steps[i], olddevice.ByOtherVersion)
	if err != nil {
		return nil, nil, err
	}
	twin.First = &own.Declaration
	if j := slices.IndexFunc(own.blocks, func(k blocked.Block) bool { return own.IsAbout(k.Addr) }); j >= 0 {
		twin.Blocker = &own.blocks[j].Lease
	}
	return append(stated, s.covered(&twin)...), slices.Concat(own.blocks, twin.blocks), nil
}

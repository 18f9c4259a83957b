package dhcp4

import (
	"net/netip"
	"slices"

	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// Trace records how a Decision and its reply were made, for explanations. Decide and Reply fill it in if Self
// has one, and it never affects them. A nil Trace records nothing and costs nothing.
type Trace struct {
	// By is the source from which the client's link was determined, or 0 if the exchange ended earlier. Where
	// is the address that was used; it is invalid for an interface.
	By    LinkBy
	Where netip.Addr
	// Decision is the result of Decide, including the details that Decide omits when it decides on silence.
	Decision Decision
	Subnet   *config.CompiledSubnet // the subnet that selected the client's link; nil if none
	Mode     storage.Mode           // of a REQUEST or a BOOTREQUEST
	Named    netip.Addr             // the address that the message is about; invalid if none
	ServerID netip.Addr
	// Reservation is the client's reservation on the link. ReservedBy describes the identifier that matched.
	Reservation *config.CompiledReservation
	ReservedBy  string
	// Denied is true if the client is in a class that is not served.
	Denied bool
	// First is the node that should answer first. Chosen is true if the client named it, and Leads if it is
	// first as the leader. Ahead lists the nodes to wait for when the message arrived.
	First         storage.NodeID
	Chosen, Leads bool
	Ahead         []storage.NodeID
	// Search records the search for an address.
	Search storage.Trace

	// Replied is true if Reply was called. Result is its input, and Message and Silence are its results.
	Replied bool
	Result  storage.Result
	Message Message
	Silence outcome.Outcome
	// Effective holds the settings of the reply, which Granted locates. It is nil for a reply without
	// settings.
	Effective *config.Effective
	Granted   Granted
	// Unwithheld is Effective with the settings that a restore withholds. It is nil if none is withheld.
	Unwithheld *config.Effective
}

// Granted identifies the parts of the configuration that the settings of a reply come from.
type Granted struct {
	Subnet      *config.CompiledSubnet
	Pool        *config.CompiledPool        // nil outside of all pools
	Reservation *config.CompiledReservation // nil for a client without one
	AckedTime   lease.Seconds
}

// begin resets the trace, keeping Ahead if the node has waited, and returns a view that records searches in
// t.
func (t *Trace) begin(view storage.View, waited bool) storage.View {
	if t == nil {
		return view
	}
	ahead := t.Ahead
	*t = Trace{}
	if waited {
		t.Ahead = ahead
	}
	return view.Traced(&t.Search)
}

// located records how the client's link was determined. has is the address that the client was assumed to
// have.
func (t *Trace) located(p *clientLink, has netip.Addr) {
	if t == nil {
		return
	}
	t.By, t.Subnet = p.by, p.subnet
	if p.by == ByAddress {
		t.Where = has
	}
}

// searched corrects the record of a search that was given the wish next, if the client's wish is another: the
// node has chosen that free address itself.
func (t *Trace) searched(wish, next netip.Addr) {
	if t == nil || next == wish {
		return
	}
	for i := range t.Search.Steps {
		if step := &t.Search.Steps[i]; step.Addr == next {
			step.Rung = storage.RungFree
		}
	}
}

// passedOver adds the addresses that are in use to the record of the last search, which knew them only as
// taken.
func (t *Trace) passedOver(list []PassedOver) {
	for _, p := range slices.Backward(list) {
		i := slices.IndexFunc(t.Search.Steps, func(step storage.Step) bool { return step.Addr == p.Addr })
		if i < 0 {
			t.Search.Steps = slices.Insert(t.Search.Steps, 0, storage.Step{Rung: storage.RungFree, Addr: p.Addr})
		}
		t.Search.Steps[max(i, 0)].Why = p.Describe()
	}
}

// decided records the decision, whether or not it ends in silence.
func (t *Trace) decided(c *chooser, d *Decision) {
	if t == nil {
		return
	}
	t.Decision, t.Mode, t.Named, t.ServerID = *d, d.mode, d.named, d.serverID
	t.passedOver(d.PassedOver)
	if len(d.Ahead) > 0 {
		t.Ahead = d.Ahead
	}
	switch t.By {
	case ByLinkSelection:
		t.Where, _ = c.query.relayAddr(lease.SubOptionLinkSelection)
	case BySubnetSelection:
		t.Where, _ = c.query.addr(opt4.SubnetSelection)
	case ByGIAddr:
		t.Where = c.query.GIAddr
	case ByAddress, ByInterface:
	}
	t.Denied = d.Classes != nil && d.Config.Denies(d.Classes)
	facts := c.ownFacts()
	first := facts.First()
	t.First, t.Chosen, t.Leads = first.First, first.Chosen, first.Leads
	if d.place.link == nil {
		return
	}
	id := d.identity()
	if r, ok := d.place.link.ReservationFor(&id); ok {
		t.Reservation, t.ReservedBy = r, r.KnownBy(&id)
	}
}

// granted records the settings of a reply.
func (t *Trace) granted(g *grant, pool *config.CompiledPool) {
	if t != nil {
		t.Effective = g.Effective
		t.Unwithheld = g.unwithheld
		t.Granted = Granted{Subnet: g.subnet, Pool: pool, Reservation: g.reservation, AckedTime: g.told}
	}
}

// replied records the reply to a decision.
func (t *Trace) replied(r storage.Result, m *Message, o outcome.Outcome) {
	if t != nil {
		t.Replied, t.Result, t.Message, t.Silence = true, r, *m, o
	}
}

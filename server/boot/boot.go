// Package boot decides what a machine gets when it asks a node for a boot file (design/boot.md#the-servers).
//
// This package is pure.
package boot

import (
	"errors"
	"net/netip"
	"path"
	"strings"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// Request is a request for a boot file.
type Request struct {
	From, Node netip.Addr // the source and the destination
	Name       string     // a result of config.BootFileName
	Folder     string     // the node's boot.folder
	// Outdated is true if the node may have missed changes. A machine could then install itself again.
	Outdated bool
}

// Answer is the decision about a Request. Without Order and Refusal, the machine gets the file in the node's
// folder.
type Answer struct {
	Order   *Order
	Refusal error
	// Stranger is true if the source has no lease, and is in no subnet that boots from the nodes.
	Stranger bool
	// Early is true if the request is for a script, and the source has no lease or the node is outdated. A node
	// can send an ACK before it has applied the lease, so the caller should wait a moment and decide again.
	Early bool
	// Hardware is the hardware address in the source's lease, in raw octets. It may be empty.
	Hardware string
}

// Decide returns the answer to r. Only the source address identifies the machine. Decide fills in no script,
// because that takes too long for the lock of the state.
func Decide(v storage.View, r Request) Answer {
	c := v.Config()
	if c == nil {
		return Answer{Stranger: true, Refusal: errors.New("no configuration")}
	}
	m, leased, declined := config.Machine{Node: r.Node, Address: r.From}, false, false
	if sub, ok := c.SubnetOf(r.From); ok {
		l, has := v.Lease(r.From)
		leased = has && l.StatusAt(v.Clock()) == lease.Bound
		declined = has && l.Status == lease.Declined && l.Withheld > v.Clock()
		if leased || has && l.Reusable > v.Clock() { // The last holder may still use the address.
			holder := c.Holder(&l)
			m.HType, m.Hardware, m.Key = l.HType, l.CHAddr, l.Client
			m.Reservation, _ = sub.Link.ReservationFor(&holder)
		} else {
			m.Reservation, _ = sub.ReservationAt(r.From)
		}
	}
	name := ScriptName(c, r.Folder, r.Name)
	a := ForView(v, &m, name)
	if !a.Stranger && name == "" && r.Name != "" {
		a.Refusal = errors.New("several scripts have this name in another letter case: ask for the exact name")
	}
	script := !a.Stranger && c.Script(name) != nil
	a.Early, a.Stranger = script && (!leased || r.Outdated), a.Stranger && !leased
	if script && r.Outdated {
		a.Refusal = errors.New("the node has lost the leader, so its script may be outdated")
	} else if script && declined {
		a.Refusal = errors.New("the address was declined, so another machine may use it")
	}
	return a
}

// WithoutQuorum is Decide for a source whose reservation the node serves without a quorum. Its labels may be
// outdated, so it gets no script that uses one.
func WithoutQuorum(v storage.View, r Request) Answer {
	c := v.Config()
	sub, _ := c.SubnetOf(r.From)
	reserved, _ := sub.ReservationAt(r.From)
	if reserved.Record != 0 { // Only a record has labels, and each look-up returns a copy of it.
		reserved.Labels = nil
	}
	m := config.Machine{Node: r.Node, Address: r.From, Reservation: reserved}
	if len(reserved.Hardware) == 1 { // The log has no lease that shows which of several cards asks.
		m.HType, m.Hardware = 1, string(reserved.Hardware[0])
	}
	a := For(c, &m, ScriptName(c, r.Folder, r.Name), v.Nodes()...)
	if a.Order != nil {
		a.Order.withoutLabels = true
	}
	return a
}

// ScriptName returns the name of the script that a request means, or else name. A request can spell a script
// in all ways in which it can spell the file that the script hides. If several scripts fit and none exactly,
// the result is empty.
func ScriptName(c *config.Compiled, folder, name string) string {
	short := strings.TrimPrefix(name, config.BootFileName(folder)+"/")
	for _, n := range []string{path.Clean("/" + name)[1:], path.Clean("/" + short)[1:]} {
		if c.Script(n) != nil {
			return n
		}
		fit := ""
		for _, s := range c.Config.BootScripts {
			if !strings.EqualFold(s.Name, n) {
				continue
			} else if fit != "" {
				return ""
			}
			fit = s.Name
		}
		if fit != "" {
			return fit
		}
	}
	return name
}

// ForView is Decide for a machine that is already known.
func ForView(v storage.View, m *config.Machine, name string) Answer {
	a := For(v.Config(), m, name, v.Nodes()...)
	if old := v.OldLabels(); old.Unconfirmed() && a.Order != nil && m.Reservation != nil {
		r, stored := v.Reservations().Get(m.Reservation.Record)
		a.Order.oldLabels = stored && old.Has(&r)
	}
	return a
}

// For is ForView without the precautions of a restore.
func For(c *config.Compiled, m *config.Machine, name string, nodes ...storage.Node) Answer {
	a := Answer{Hardware: m.Hardware}
	if err := admit(c, m, nodes); err != nil {
		a.Stranger, a.Refusal = true, err
	} else if s := c.Script(name); s != nil {
		sub, _ := c.SubnetOf(m.Address)
		r, reserved := sub.ReservationAt(m.Address)
		a.Order = &Order{Script: s, Machine: *m, mustLeave: reserved && !r.Is(m.Reservation)}
	}
	return a
}

package condition

import "errors"

// Local holds the facts about the local node that determine its readiness.
type Local struct {
	Member
	Name          string // the node's name
	Configured    bool   // the node has a configuration
	InTouch       bool   // the node is in contact with the leader
	WithoutQuorum bool   // the node serves reserved devices without a quorum
	Drained       bool   // the node should have no clients
	Shares        bool   // the node has a share of the addresses
	Witness       bool   // the node only has to follow a leader
}

// Unready returns the reason why the node does not serve all clients, or nil. A node without contact with the
// leader renews leases but cannot serve new clients, so clients should be sent to another node.
func (l Local) Unready() error {
	if l.Shares { // The leader has found no better node, as when a VLAN is down on all of them.
		l.findings &^= Blocked
	}
	switch {
	case !l.Sound():
		return errors.New(l.Text())
	case l.Witness && l.InTouch:
		return nil
	case l.Witness:
		return errors.New("no contact with the leader: this witness does not count towards the quorum")
	case !l.Ready():
		return errors.New(l.Text())
	case l.WithoutQuorum:
		return errors.New("no contact with the leader: reserved devices are served, but other new clients are not")
	case !l.Configured && !l.InTouch:
		return errors.New("no contact with the leader: this node has not applied the log yet, and " +
			"serves no clients")
	case !l.Configured:
		return errors.New("no configuration: apply one with dhcpctl config apply FILE")
	case !l.InTouch:
		return errors.New("no contact with the leader: leases are renewed, but new clients get no address here")
	case l.Drained:
		return errors.New("drained: the other nodes serve this node's clients; dhcpctl node undrain " + l.Name +
			" gives it clients again")
	case !l.Shares:
		return errors.New("no share of the addresses yet: the leader assigns one as soon as this node is a voter " +
			"and has caught up with the log")
	}
	return nil
}

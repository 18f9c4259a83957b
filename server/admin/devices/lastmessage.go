package devices

import (
	"context"
	"slices"

	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/diag/lastseen"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation/pinned"
)

// messageIdentifiers returns the device identifiers in a message.
func messageIdentifiers(m *api.LastMessage) []deviceIdentifier {
	return leaseIdentifiers(&lease.Lease{Client: m.Client, CHAddr: m.Hardware})
}

// findMessages searches the last messages for a name or an address, and tells w.part about their senders.
func (s *Service) findMessages(ctx context.Context, w *deviceQuery) (found matchSet[*api.LastMessage]) {
	var q lastseen.Query
	switch {
	case w.client != (api.ClientSelector{}) && !w.both:
		return found // FindDevices asks for these messages when it completes the device.
	case w.client != (api.ClientSelector{}):
		q.Hardware, q.Clients = []string{w.client.Hardware}, []lease.Key{w.client.Key}
	case w.unit.Addr.IsValid():
		q.Address = w.unit.Addr
	case w.clientID != "":
		q.Words, q.Clients = w.part.Forms(), []lease.Key{w.clientID}
		if w.guid != "" {
			q.Hardware = []string{w.guid}
		}
	default:
		q.Words = w.part.Forms()
	}
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	list, _ := api.AskLastMessages(ctx, s.Backend, &q)
	slices.SortStableFunc(list, func(a, b *api.LastMessage) int { return b.Time.Compare(a.Time) })
	for _, m := range list {
		w.part.Learn(&m.Details)
		if m.Client != "" {
			found.take(w, m, q.Is(&m.Details), func() bool {
				circuit, remote := lease.RelayIDs(m.RelayInfo)
				return w.part.Text.In(m.Hostname, m.SentNames[0], m.SentNames[1], circuit, remote,
					config.FormatHardware([]byte(m.Hardware)), m.VendorClass)
			})
		}
	}
	return found
}

// sentName returns the newest name in messages as it was sent, or "" if that name is stored unchanged.
func sentName(messages []*api.LastMessage) string {
	var newest *api.LastMessage
	for _, m := range messages {
		named := m.Hostname != "" || m.SentNames != [2]string{}
		if named && (newest == nil || m.Time.After(newest.Time)) {
			newest = m
		}
	}
	if newest == nil {
		return ""
	}
	return newest.SentName()
}

// gatherMessages adds the last messages of the devices. It returns the nodes that gave no answer.
func (s *Service) gatherMessages(ctx context.Context, g *deviceIndex, conf *config.Compiled) []string {
	var q lastseen.Query
	for _, d := range g.all {
		for _, id := range d.identifiers {
			switch id.kind {
			case byHardware:
				q.Hardware = append(q.Hardware, id.value)
			case byDUID:
				q.Clients = append(q.Clients, lease.DUIDKey([]byte(id.value)))
			case byClient:
				q.Clients = append(q.Clients, lease.Key(id.value))
			case byPlace:
			}
		}
	}
	if len(q.Hardware)+len(q.Clients) == 0 {
		return nil
	}
	list, missing := api.AskLastMessages(ctx, s.Backend, &q)
	of := map[*device][]*api.LastMessage{}
	for _, m := range list {
		if d := g.find(messageIdentifiers(m)); d != nil && !d.isCloneOf(m) {
			of[d] = append(of[d], m)
		}
	}
	for _, d := range g.all {
		d.out.SentName = sentName(of[d])
		for _, ipv6 := range []bool{false, true} {
			if m := api.LatestMessage(of[d], ipv6); m != nil {
				g.add(messageIdentifiers(m))
				d.last = append(d.last, m)
				d.out.LastMessages = append(d.out.LastMessages, m.Describe(conf))
			}
		}
	}
	return missing
}

// isCloneOf reports whether a DHCPv4 message comes from another machine with the device's client identifier.
func (d *device) isCloneOf(m *api.LastMessage) bool {
	return !m.IsIPv6() && m.Hardware != "" && d.identifier(byHardware) != "" &&
		!slices.Contains(d.identifiers, deviceIdentifier{byHardware, m.Hardware}) &&
		lease.GUIDOf(m.Client, m.Hardware) == ""
}

// hasCloneAt reports whether l is the IPv4 lease of another machine with the device's client identifier. The
// device then has a lease of its own on the same link.
func (d *device) hasCloneAt(l *lease.Lease, conf *config.Compiled) bool {
	if conf == nil || !l.Addr.Is4() || slices.Contains(d.identifiers, deviceIdentifier{byHardware, l.CHAddr}) {
		return false
	}
	sub, ok := conf.SubnetOf(l.Addr)
	return ok && slices.ContainsFunc(d.matched, func(own lease.Lease) bool {
		return own.Client == l.Client && pinned.CardsDiffer(own.CHAddr, l.CHAddr) && sub.Link.Contains(own.Addr)
	})
}

// addShared adds the addresses in list that the device shares with another machine.
func (d *device) addShared(list []alarms.SharedAddress) {
	for i := range list {
		s := &list[i]
		uses := func(m storage.Sharer) bool {
			return d.isIdentifiedBy(leaseIdentifiers(&lease.Lease{Client: m.Client, CHAddr: m.CHAddr}))
		}
		if len(d.out.GetSharedAddresses()) < alarms.SharedFindingsMax &&
			slices.ContainsFunc(s.Machines[:], uses) {
			d.out.SharedAddresses = append(d.out.SharedAddresses, s.Describe())
		}
	}
}

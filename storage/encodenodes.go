package storage

import (
	"encoding/binary"
	"slices"

	"port67/storage/lease"
)

func writeNodes(s *State, b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(s.nodes)))
	for i := range s.nodes {
		n := &s.nodes[i]
		b = appendText(b, n.ID)
		b = appendText(b, n.Name)
		b = appendText(b, n.PeerAddr)
		b = appendText(b, n.AdminAddr)
		b = binary.AppendUvarint(b, uint64(len(n.Addresses)))
		for _, a := range n.Addresses {
			b = appendText(b, a.AsSlice())
		}
		b = binary.AppendUvarint(b, uint64(n.Level))
		b = appendText(b, n.Version)
		b = appendBool(b, n.Drained)
		b = appendBool(b, n.Removed)
		b = appendText(b, n.Was)
		b = binary.AppendVarint(b, int64(n.Replaced))
	}
	// Each further part is written only if it, or a later part, is needed.
	ipv6 := slices.ContainsFunc(s.nodes, Node.hasIPv6)
	causes := ipv6 || slices.ContainsFunc(s.nodes, func(n Node) bool { return s.drainCauses[n.ID] != 0 })
	if causes || slices.ContainsFunc(s.nodes, Node.placed) { // Otherwise the section is as in earlier releases.
		for i := range s.nodes {
			b = appendBool(appendText(b, s.nodes[i].Room), s.nodes[i].Witness)
		}
	}
	if causes {
		for i := range s.nodes {
			b = binary.AppendUvarint(b, uint64(s.drainCauses[s.nodes[i].ID]))
		}
	}
	if ipv6 {
		for i := range s.nodes {
			b = binary.AppendUvarint(b, uint64(len(s.nodes[i].Addresses6)))
			for _, a := range s.nodes[i].Addresses6 {
				b = appendText(b, a.AsSlice())
			}
		}
	}
	return b
}

func parseNodes(s *State, p *parser) {
	for range p.count() {
		n := Node{ID: NodeID(p.text()), Name: p.text(), PeerAddr: p.text(), AdminAddr: p.text()}
		for range p.count() {
			n.Addresses = append(n.Addresses, p.addr())
		}
		n.Level, n.Version = p.uint32(), p.text()
		n.Drained, n.Removed = p.bool(), p.bool()
		n.Was, n.Replaced = NodeID(p.text()), lease.Instant(p.varint())
		s.nodes = append(s.nodes, n)
	}
	if len(p.rest) > 0 {
		for i := range s.nodes {
			s.nodes[i].Room, s.nodes[i].Witness = p.text(), p.bool()
		}
	}
	if len(p.rest) > 0 {
		for i := range s.nodes {
			s.setDrainCause(s.nodes[i].ID, DrainCause(p.uint32()))
		}
	}
	if len(p.rest) > 0 {
		for i := range s.nodes {
			for range p.count() {
				s.nodes[i].Addresses6 = append(s.nodes[i].Addresses6, p.addr())
			}
		}
	}
	s.noteNodes()
}

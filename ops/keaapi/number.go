package keaapi

import (
	"context"
	"encoding/binary"
	"math/bits"
	"net/netip"
	"sync"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

// numbers maps between subnets and their Kea subnet IDs, for one revision of the configuration.
type numbers struct {
	revision uint64
	ids      map[string]uint32 // by prefix
	prefixes map[subnetKey]string
}

// subnetKey is a subnet ID with its IP version, because Kea numbers IPv4 and IPv6 subnets separately.
type subnetKey struct {
	v6 bool
	id uint32
}

// of returns the ID of the subnet with a prefix, or 0 if there is no such subnet.
func (n *numbers) of(prefix string) uint32 { return n.ids[prefix] }

// successorOf returns the only IPv4 subnet that overlaps the prefix from which id was derived, or "".
// Programs store such an ID, and it changes with the mask.
func (n *numbers) successorOf(id uint32) (prefix string) {
	const smallest = 30
	middle := netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, id)))
	former := netip.PrefixFrom(middle, 31-bits.TrailingZeros32(id))
	for text, own := range n.ids {
		sub := config.Subnet{Prefix: netip.MustParsePrefix(text)}
		if former.Bits() > smallest || !former.Overlaps(sub.Prefix) {
			continue
		}
		if prefix != "" || own != sub.KeaNumber() {
			return ""
		}
		prefix = text
	}
	return prefix
}

// subnetIDCache caches the subnet IDs, which most commands need and which rarely change.
type subnetIDCache struct {
	mu   sync.Mutex
	last *numbers // nil at first
}

// numbers returns the current subnet IDs.
func (s *server) numbers(ctx context.Context) (*numbers, error) {
	now, err := s.subnets.ListSubnets(ctx, &adminv1.ListSubnetsRequest{PageSize: 1})
	if err != nil {
		return nil, err
	}
	s.idCache.mu.Lock()
	last := s.idCache.last
	s.idCache.mu.Unlock()
	if last != nil && last.revision == now.GetRevision() {
		return last, nil
	}
	n := &numbers{revision: now.GetRevision(), ids: map[string]uint32{}, prefixes: map[subnetKey]string{}}
	for _, v6 := range []bool{false, true} {
		all, err := s.subnetsOf(ctx, &query{v6: v6})
		if err != nil {
			return nil, err
		}
		for _, sub := range all {
			n.ids[sub.GetPrefix()] = sub.GetKeaId()
			if key := (subnetKey{v6, sub.GetKeaId()}); n.prefixes[key] == "" {
				n.prefixes[key] = sub.GetPrefix()
			}
		}
	}
	s.idCache.mu.Lock()
	s.idCache.last = n
	s.idCache.mu.Unlock()
	return n, nil
}

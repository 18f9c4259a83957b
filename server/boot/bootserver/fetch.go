package bootserver

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/lease"
)

// The results of a request.
const running, sent, refused, broken = "running", "sent", "refused", "broken"

// A node remembers the last fetchesPerAddress requests of at least the last addressesKept addresses.
const fetchesPerAddress, addressesKept = 8, 4096

// fetch is the record of one request.
type fetch struct {
	protocol, name, hardware string
	address                  netip.Addr
	began                    time.Time
	result, reason           string
}

// fetches holds the last requests in memory. When newer is full, it replaces older.
type fetches struct {
	mu           sync.Mutex
	newer, older map[netip.Addr][]*fetch
}

// of returns the requests of an address, oldest first.
func (t *fetches) of(a netip.Addr) []*fetch {
	if list, ok := t.newer[a]; ok {
		return list
	}
	return t.older[a]
}

func (t *fetches) put(a netip.Addr, list []*fetch) {
	if _, has := t.newer[a]; t.newer == nil || !has && len(t.newer) >= addressesKept {
		t.older, t.newer = t.newer, map[netip.Addr][]*fetch{}
	}
	t.newer[a] = list
}

func (t *fetches) begin(r request, from netip.Addr, name, hardware string) *fetch {
	f := &fetch{
		protocol: r.protocol, name: lease.OctetsText(name[:min(len(name), 128)]), hardware: hardware,
		address: from, began: time.Now(), result: running,
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	list := slices.Clone(t.of(from))
	if len(list) >= fetchesPerAddress { // Boot loaders try many names, which must not displace the rest.
		i := max(slices.IndexFunc(list[:len(list)-1], func(o *fetch) bool { return o.result == refused }), 0)
		list = slices.Delete(list, i, i+1)
	}
	t.put(from, append(list, f))
	return f
}

// end records the result.
func (t *fetches) end(f *fetch, result string, why error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if f.result = result; why != nil {
		f.reason = why.Error()
	}
}

func (t *fetches) forget(f *fetch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.put(f.address, slices.DeleteFunc(slices.Clone(t.of(f.address)), func(o *fetch) bool { return o == f }))
}

// Fetches returns the last requests from these addresses.
func (s *Server) Fetches(addresses []string) (out []*adminv1.BootFetch) {
	s.fetches.mu.Lock()
	defer s.fetches.mu.Unlock()
	for _, text := range addresses {
		a, _ := netip.ParseAddr(text)
		for _, f := range s.fetches.of(a) {
			out = append(out, &adminv1.BootFetch{
				Node: s.opt.Node, Protocol: f.protocol, File: f.name, Age: durationpb.New(time.Since(f.began)),
				Result: f.result, Reason: f.reason, Address: text,
				HardwareAddress: config.FormatHardware([]byte(f.hardware)),
			})
		}
	}
	return out
}

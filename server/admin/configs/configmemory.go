package configs

import (
	"context"

	"port67/internal/memlimit"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
)

// The number of copies of a decoded configuration that a call holds at its peak.
const (
	ToCompare = 2
	ToApply   = 3
)

// responseCopies is the number of copies of a text on its way to a caller.
const responseCopies = 4

// The bytes that a rehearsal needs (see internal/memlimit/budget.go).
const (
	bytesPerLease   = 40
	bytesPerMessage = 550
	bytesPerClient  = 400 // for the sender of each message
	bytesPerDevice  = 450
	bytesPerObject  = 1000 // for the compiled forms of a subnet, a class or a reservation
)

// ReserveText reserves the memory to parse a configuration text, and for some copies of the result.
func ReserveText(ctx context.Context, text string, copies int64) error {
	result, parsing := configfile.Memory(text)
	return memlimit.Reserve(ctx, "a configuration of this size", max(result*copies, result+parsing))
}

// ReserveOthers reserves the memory for the copies that a change makes of the parts that it does not write.
// Those parts are not parsed.
func (p *State) ReserveOthers(ctx context.Context, next *Next, copies int64) error {
	var size int64
	for _, part := range p.parts {
		if next.text(part.Name) == nil {
			result, _ := configfile.Memory(part.Current().Source)
			size += result
		}
	}
	return memlimit.Reserve(ctx, "a configuration of this size", size*(copies-1))
}

// reserveChange reserves the memory for some copies of next, which is already decoded.
func (p *State) reserveChange(ctx context.Context, next *Next, copies int64) error {
	for i := range next.texts {
		if err := ReserveText(ctx, next.texts[i].source, copies); err != nil {
			return err
		}
	}
	return p.ReserveOthers(ctx, next, copies+1)
}

// ReserveAll reserves the memory to parse and copy the whole configuration.
func (p *State) ReserveAll(ctx context.Context, copies int64) error {
	var results, parsing int64
	for _, part := range p.parts {
		result, more := configfile.Memory(part.Current().Source)
		results += result
		parsing = max(parsing, more)
	}
	return memlimit.Reserve(ctx, "a configuration of this size", max(results*copies, results+parsing))
}

// historyRoom is the memory of a request for parsing earlier revisions, one at a time.
type historyRoom struct {
	ctx      context.Context
	reserved int64
	shortage error // the request must fail with it, because a revision was not read
}

// fits reserves the memory to parse a text, and reports whether the node has that memory.
func (r *historyRoom) fits(text string) bool {
	result, parsing := configfile.Memory(text)
	if more := result + parsing - r.reserved; more > 0 && r.shortage == nil {
		r.shortage = memlimit.Reserve(r.ctx, "the comparison with an earlier revision", more)
		r.reserved += more
	}
	return r.shortage == nil
}

// rehearsalMemory estimates the bytes that a rehearsal needs in addition to its messages.
func (s *Service) rehearsalMemory(old, next *config.Config, messages int) int64 {
	var leases, records int
	s.Cluster.Read(func(v storage.View) { leases, records = v.LeaseCount(), v.Reservations().Len() })
	hosts, others := sizeOf(old)
	nextHosts, nextOthers := sizeOf(next)
	invented := max(0, hosts+records-max(leases, messages))
	clients, devices := messages+invented, min(messages, leases)+invented
	objects := hosts + others + nextHosts + nextOthers
	return int64(leases)*bytesPerLease + int64(invented)*bytesPerMessage + int64(clients)*bytesPerClient +
		int64(devices)*bytesPerDevice + int64(objects)*bytesPerObject
}

// reserveHistory reserves the memory to compare the revisions, two at a time.
func reserveHistory(ctx context.Context, parts []storage.Part) error {
	var longest string
	for _, part := range parts {
		for _, h := range part.History() {
			if len(h.Source) > len(longest) {
				longest = h.Source
			}
		}
	}
	return ReserveText(ctx, longest, ToCompare)
}

// sizeOf returns the number of reservations in c, and of its subnets and classes. c may be nil.
func sizeOf(c *config.Config) (hosts, others int) {
	if c == nil {
		return 0, 0
	}
	for i := range c.Subnets {
		hosts += len(c.Subnets[i].Reservations)
	}
	return hosts + len(c.Reservations), len(c.Subnets) + len(c.Classes)
}

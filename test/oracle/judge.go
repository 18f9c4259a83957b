// Package oracle judges a cluster by what its clients see, and accepts no excuse: no two clients hold one
// address, no running client loses its lease, and a new client is served when the faults have ended.
//
// This package is test machinery.
package oracle

import (
	"fmt"
	"net/netip"
	"slices"
	"time"
)

// Judge records the leases of all clients. Times count from the start of the world. An address is a prefix of
// full length. The zero Judge is ready, and is not safe for concurrent use.
type Judge struct {
	Failures []string
	// Acks counts all grants, and Reuses the grants of an address that another client had before.
	Acks, Reuses int

	holds []hold // the last one of each address
}

type hold struct {
	client  string
	address netip.Prefix
	until   time.Duration
}

// Granted records that a client uses an address from now on.
func (j *Judge) Granted(now time.Duration, client string, address netip.Prefix, until time.Duration) {
	j.Acks++
	overlaps := func(h hold) bool { return h.address.Overlaps(address) }
	for _, h := range j.holds {
		if !overlaps(h) || h.client == client {
			continue
		}
		j.Reuses++
		if now < h.until {
			j.fail(now, "twice: %s gets %v, but %s has %v until %v", client, address, h.client, h.address, h.until)
		}
	}
	j.holds = slices.DeleteFunc(j.holds, overlaps)
	j.holds = append(j.holds, hold{client, address, until})
}

// Left records that a client has stopped using an address by its own decision.
func (j *Judge) Left(now time.Duration, client string, address netip.Prefix) {
	if h := j.find(client, address); h != nil {
		h.until = min(h.until, now)
	}
}

// Denied records that the cluster has refused a renewal.
func (j *Judge) Denied(now time.Duration, client string, address netip.Prefix) {
	if h := j.find(client, address); h != nil && now < h.until {
		j.fail(now, "lost: %s is denied %v, although its lease lasts until %v", client, address, h.until)
	}
	j.Left(now, client, address)
}

// Unserved records that a client has got no address, although the faults have ended.
func (j *Judge) Unserved(now time.Duration, client string) {
	j.fail(now, "unserved: %s gets no address after the faults", client)
}

// Stranded records that a client was denied its running lease at a boot, and has got no other address.
func (j *Judge) Stranded(now time.Duration, client string) {
	j.fail(now, "lost: %s is denied its address at a boot, and gets no other", client)
}

func (j *Judge) find(client string, address netip.Prefix) *hold {
	i := slices.IndexFunc(j.holds, func(h hold) bool { return h.client == client && h.address == address })
	if i < 0 {
		return nil
	}
	return &j.holds[i]
}

func (j *Judge) fail(now time.Duration, format string, args ...any) {
	j.Failures = append(j.Failures, fmt.Sprintf("%s (at %v)", fmt.Sprintf(format, args...), now))
}

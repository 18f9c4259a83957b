package ddnsclient

import (
	"context"

	"port67/server/dns/ddns"
	"port67/storage/config"
	"port67/storage/zone"
)

// CheckResult is the result of a test update on one server of a zone.
type CheckResult struct {
	Server config.ZoneServer
	Err    error // a message for operators; nil if names can be written
}

// Check tests whether each server of a zone accepts updates with a key. It removes records that do not exist,
// so the zone and its serial number do not change.
func (c *Client) Check(ctx context.Context, z *config.Zone, key *zone.Key) []CheckResult {
	m := ddns.Probe(z)
	out := make([]CheckResult, len(z.Servers))
	for i, s := range z.Servers {
		out[i].Server = s
		if z.Key != "" && key == nil {
			out[i].Err = NoKey(z)
			continue
		}
		_, out[i].Err = c.Update(ctx, Target{Server: s, Zone: z.Name, Key: key}, m)
	}
	return out
}

// NoKey returns the problem of a zone whose key the cluster does not have.
func NoKey(z *config.Zone) *Trouble { return trouble("key", "%s", ddns.NoKeyText(z)) }

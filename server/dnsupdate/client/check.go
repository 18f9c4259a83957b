package client

import (
	"context"
	"strings"

	"port67/server/dnsupdate"
	"port67/storage/config"
	"port67/storage/zone"
)

// CheckResult is the result of a test update on one server of a zone.
type CheckResult struct {
	Server config.ZoneServer
	Err    error // a message for operators; nil if names can be written
}

// Checked is another name of CheckResult.
//
// Deprecated: Use CheckResult.
type Checked = CheckResult

// checkedName is the name that Check removes. No client has it, because host names contain no underscore.
const checkedName = "_port67-check"

// Check tests whether each server of a zone accepts updates with a key. It removes records that do not exist,
// so the zone and its serial number do not change.
func (c *Client) Check(ctx context.Context, z *config.Zone, key *zone.Key) []CheckResult {
	name := checkedName + "." + z.Name
	types := []dnsupdate.Type{dnsupdate.TypeA}
	if strings.HasSuffix(z.Name, ".arpa") {
		types = []dnsupdate.Type{dnsupdate.TypePTR}
	} else if z.DHCID {
		types = append(types, dnsupdate.TypeDHCID)
	}
	var m dnsupdate.Message
	for _, t := range types {
		m.Changes = append(m.Changes, dnsupdate.RR{Name: name, Type: t, Class: dnsupdate.ClassAny})
	}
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
func NoKey(z *config.Zone) *Trouble { return trouble("key", "%s", dnsupdate.NoKeyText(z)) }

package node

import (
	"context"

	"port67/server/admin/dnsnames"
	"port67/server/dns/ddns/ddnsclient"
	"port67/server/dns/ddns/gss"
	"port67/server/dns/ddns/writer"
	"port67/storage/config"
	"port67/storage/zone"
)

// newUpdater creates the client for dynamic DNS updates.
func newUpdater() *ddnsclient.Client { return ddnsclient.New(ddnsclient.Options{Signer: gss.New()}) }

// newWriter creates the writer that updates the zones on DNS servers while this node is the leader.
func (n *Node) newWriter() *writer.Writer {
	return writer.New(writer.Options{
		Node: n.cluster.Self(), Leads: n.cluster.LeadsUnrivalled, Reader: n.cluster, Proposer: n.cluster,
		Changes: n.cluster.Changes(), Updater: newUpdater(), Observer: n.counts, Log: n.log,
	})
}

// checkZone asks the servers of a zone whether they accept updates from this node.
func checkZone(ctx context.Context, z *config.Zone, key *zone.Key) []dnsnames.ZoneCheck {
	checked := newUpdater().Check(ctx, z, key)
	out := make([]dnsnames.ZoneCheck, 0, len(checked))
	for _, c := range checked {
		out = append(out, dnsnames.ZoneCheck(c))
	}
	return out
}

// checkKey validates a key for DNS updates.
func checkKey(k zone.Key) error {
	if k.Algorithm != zone.GSSTSIG {
		return nil
	}
	return gss.Check(k)
}

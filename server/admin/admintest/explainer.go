package admintest

import (
	"context"
	"iter"
	"log/slog"
	"net/netip"

	"port67/internal/wallclock"
	"port67/server"
	"port67/server/admin"
	"port67/server/dhcp"
	"port67/server/dhcp/classify"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/lease"
)

// Explainer is the DHCP server of n1, on interface eth0 with 10.67.0.2/16. It only explains messages, and
// answers no clients.
type Explainer struct {
	*server.Server
	// Why is the reason why n1 does not answer clients.
	Why string
	// Prefixes6 are the IPv6 addresses of eth0.
	Prefixes6 []netip.Prefix
}

// Explainer returns an Explainer that uses the state of c.
func (c *Cluster) Explainer() *Explainer { return newExplainer(c) }

func newExplainer(c admin.Cluster) *Explainer {
	return &Explainer{Server: server.New(server.Options{
		Self: Self, Cluster: ClusterID, Reader: c, Timekeeper: timekeeper{c}, Clock: wallclock.System{},
		Logger:      slog.New(slog.DiscardHandler),
		MessagesMax: 1024, WatchedMax: 1024, // It answers no clients, and the usual tables have megabytes.
	})}
}

// Recall implements leases.Recaller. Every client that can be asked to renew does so.
func (*Explainer) Recall(_ context.Context, leases iter.Seq[lease.Lease], _ int,
	tell func(*lease.Lease, outcome.Outcome) error,
) error {
	for l := range leases {
		o := outcome.RenewedWhenAsked
		if l.XID == 0 {
			o = outcome.CannotBeAsked
		}
		if err := tell(&l, o); err != nil {
			return err
		}
	}
	return nil
}

// Served implements api.Explainer.
func (e *Explainer) Served() []dhcp.Ingress {
	return []dhcp.Ingress{{
		IfIndex: 3, Interface: "eth0", Local: netip.MustParseAddr("10.67.0.2"), MTU: 1500,
		Prefixes: []netip.Prefix{netip.MustParsePrefix("10.67.0.2/16")}, Prefixes6: e.Prefixes6,
	}}
}

// Trouble implements api.Explainer.
func (e *Explainer) Trouble() string { return e.Why }

// Uplinks implements api.Explainer. Relay agents reach n1 on eth0, without a routed address.
func (*Explainer) Uplinks() map[string][]netip.Addr { return nil }

// CompiledClasses returns none.
func (*Explainer) CompiledClasses() *classify.Set { return nil }

// timekeeper gives the server the time of a cluster.
type timekeeper struct{ admin.Cluster }

// Leader implements server.Timekeeper.
func (t timekeeper) Leader() storage.NodeID { return t.Status().Leader }

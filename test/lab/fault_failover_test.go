//go:build lab

package lab

import (
	"testing"
	"time"

	"port67/ops/load"
)

// TestFailover_P1 kills the leader of three nodes while clients renew. Every client keeps its address, new
// clients get addresses from the two other nodes, and the killed node knows all leases after its restart.
//
//lab:quick
func TestFailover_P1(t *testing.T) {
	ctx := t.Context()
	r := newRig(t, Options{}, load.Options{NoUnicast: true, Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	const clients = 200
	old := r.load.Add(load.Group{Clients: clients, Rate: 200, Plan: load.Plan{RenewAfter: time.Second}})
	host, err := r.AddHost(ctx, "", LAN, "")
	r.must(err)
	udhcpc, err := r.StartClient(host, Udhcpc, 0)
	r.must(err)
	defer udhcpc.End()
	bound, err := udhcpc.Await(ctx, "bound", 40*time.Second)
	r.must(err)
	r.holding(old, clients)
	r.renewed(old, clients)

	leader := r.leader()
	r.must(r.Node(leader).Kill())
	fresh := r.load.Add(load.Group{Clients: clients, Rate: 200})
	r.must(udhcpc.Renew())
	renewed, err := udhcpc.Await(ctx, "renewed", 40*time.Second)
	r.must(err)
	if renewed.Address != bound.Address {
		t.Errorf("udhcpc renewed %s, want its address %s", renewed.Address, bound.Address)
	}
	r.holding(fresh, clients)
	r.renewed(old, 3*clients)
	if rep := old.Report(); rep.NAKs != 0 || rep.Expired != 0 || rep.Holding != clients {
		t.Errorf("%d NAKs, %d leases expired, %d of %d leases held", rep.NAKs, rep.Expired, rep.Holding, clients)
	}

	r.restart(leader)
	r.steady(leader)
	r.allThere(leader, r.load.Checker().Held(r.load.Now()))
}

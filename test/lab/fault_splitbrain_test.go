//go:build lab

package lab

import (
	"errors"
	"os"
	"testing"
	"time"

	"port67/ops/load"
)

// newPair returns two machines behind one relay agent.
func newPair(t *testing.T) *rig {
	return newRig(t, Options{Nodes: 2}, load.Options{NoUnicast: true, Relays: []load.Relay{via("10.70.0.1", 1, 2)}})
}

// getNothing checks that new clients get no address for some seconds.
func (r *rig) getNothing(when string) {
	r.t.Helper()
	crowd := r.load.Add(load.Group{Clients: 20, Rate: 20})
	<-time.After(4 * time.Second)
	if n := crowd.Bound(); n > 0 {
		r.t.Errorf("%s: %d new clients have got an address", when, n)
	}
}

// rejoinsAfterItStopped follows "A node has leases that the cluster lacks" in
// docs/operations/two-machines.md.
func (o operator) rejoinsAfterItStopped(serving operator) {
	o.t.Helper()
	o.must(o.node.Start())
	o.sees("dhcpctl cluster status", "has taken over without leases that only this node has")
	serving.sees("dhcpctl status", "Node "+o.node.Name+" does not serve")
	serving.types("dhcpctl cluster remove " + o.node.Name)
	token := serving.types("dhcpctl cluster token")
	_ = o.node.Kill() // It may have exited already, because it was removed.
	o.moveDataAside()
	o.joins(token)
	serving.types("dhcpctl cluster forget-old")
	o.must(o.WaitVoters(o.t.Context(), serving.node.Index, 2))
}

// Both machines fail, and one returns from an image.
//
//lab:quick
func TestEmergency_TakeOverFromAnImage(t *testing.T) {
	r := newPair(t)
	n1, n2, image := r.at(1), r.at(2), t.TempDir()
	n1.types("dhcpctl cluster upgrade wait --steady 3s") // A node stores within a second that n2's vote is committed.
	r.must(errors.Join(n1.node.Kill(), os.CopyFS(image, os.DirFS(n1.node.Data()))))
	r.restart(1)
	crowd := r.load.Add(load.Group{Clients: 100, Rate: 50})
	r.bound(crowd, 100)
	before := r.claims()
	<-time.After(2 * time.Second) // The nodes store each other's positions once a second.
	r.must(errors.Join(n1.node.Kill(), n2.node.Kill(), os.RemoveAll(n1.node.Data())))
	r.must(errors.Join(os.CopyFS(n1.node.Data(), os.DirFS(image)), n1.node.Start()))

	said := n1.types(n1.sees("dhcpctl cluster status", `run (dhcpctl cluster take-over) .* may be from an old image`))
	n1.finds(said, `new clients get none from .* for (\d+h\d+m|\d+m)`)
	r.getNothing("after the take-over")
	r.renewAll(crowd, before)
	n2.rejoinsAfterItStopped(n1)
}

// The line is cut, and n1 serves alone until it fails. n2 has heard its clients.
func TestEmergency_SecondTakeOver(t *testing.T) {
	r := newPair(t)
	n1, n2 := r.at(1), r.at(2)
	const advice = `run (dhcpctl cluster take-over) on this side only. `
	r.must(r.Partition(t.Context(), 2, Peers))
	n1.types(n1.sees("dhcpctl cluster status", advice+"That loses no lease"))
	n2.sees("dhcpctl cluster status", advice)
	r.bound(r.load.Add(load.Group{Clients: 50, Rate: 50}), 50)
	r.must(errors.Join(n1.node.Kill(), r.Heal(t.Context(), 2)))
	<-time.After(2 * time.Second)
	n2.types(n2.sees("dhcpctl cluster status", advice+".* have served clients without it"))
	r.getNothing("after the second take-over")
	n1.rejoinsAfterItStopped(n2)
}

// Two machines lose power, the third restores and ends the recovery, and the power returns.
//
//lab:quick
func TestEmergency_OldRoomReturns(t *testing.T) {
	r := newRig(t, Options{}, load.Options{NoUnicast: true, Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	n1, dark := r.at(1), []operator{r.at(2), r.at(3)}
	r.bound(r.load.Add(load.Group{Clients: 50, Rate: 50}), 50)
	r.must(errors.Join(r.Node(2).Kill(), r.Node(3).Kill()))
	n1.types(indented(n1.sees("dhcpctl cluster status", `(?s)The quorum is lost: .*`), 4))
	n1.types("dhcpctl cluster recovery end")
	r.bound(r.load.Add(load.Group{Clients: 50, Rate: 50}), 50)

	r.must(errors.Join(r.Node(2).Start(), r.Node(3).Start()))
	crowd := r.load.Add(load.Group{Clients: 200, Rate: 50})
	for _, o := range dark {
		o.sees("dhcpctl cluster status", "this cluster was replaced by a restored one")
	}
	r.bound(crowd, 200)
	r.allThere(1, r.load.Checker().Held(r.load.Now()))
	forget := n1.sees("dhcpctl cluster status", `old nodes +n\d at .*, n\d at .* is wiped: (dhcpctl .*)`)
	n1.finds(n1.types(forget), "no longer looks for (n.)")
}

// A pair is upgraded under load, and no client notices.
func TestUpgradeRun_TwoMachines(t *testing.T) {
	r, crowd := supervised(t, Options{Nodes: 2}, "systemd did not start it")
	r.install(r.opts.Daemon, r.Nodes()...)
	r.rollsOut(crowd, "v99.0.0")
}

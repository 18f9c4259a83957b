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

// takeOverAdvice finds the command in the status of a node without a quorum.
const takeOverAdvice = `switch the absent machines off, and run: (dhcpctl cluster take-over)`

// rejoinsByItself starts a node whose leases the cluster lacks, and waits until it votes as a new member.
func (o operator) rejoinsByItself(voters int) {
	o.t.Helper()
	o.must(o.node.Start())
	o.sees("ls "+o.node.Data(), `set-aside-`)
	o.must(o.WaitVoters(o.t.Context(), o.node.Index, voters))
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

	said := n1.types(n1.sees("dhcpctl cluster status", takeOverAdvice))
	n1.finds(said, `may be from an (old image)`)
	n1.finds(said, `new clients get none from .* for (\d+h\d+m|\d+m)`)
	r.getNothing("after the take-over")
	r.renewAll(crowd, before)
	n2.rejoinsByItself(2)
}

// The line is cut, and n1 serves alone until it fails. n2 has heard its clients.
func TestEmergency_SecondTakeOver(t *testing.T) {
	r := newPair(t)
	n1, n2 := r.at(1), r.at(2)
	r.must(r.Partition(t.Context(), 2, Peers))
	n1.finds(n1.types(n1.sees("dhcpctl cluster status", takeOverAdvice)), `(n2) will join again automatically`)
	n2.sees("dhcpctl cluster status", takeOverAdvice)
	r.bound(r.load.Add(load.Group{Clients: 50, Rate: 50}), 50)
	r.must(errors.Join(n1.node.Kill(), r.Heal(t.Context(), 2)))
	<-time.After(2 * time.Second)
	n2.finds(n2.types(n2.sees("dhcpctl cluster status", takeOverAdvice)), `have (served) clients without it`)
	r.getNothing("after the second take-over")
	n1.rejoinsByItself(2)
}

// Two machines lose power, the third restores and ends the recovery, and the power returns.
//
//lab:quick
func TestEmergency_OldRoomReturns(t *testing.T) {
	r := newRig(t, Options{}, load.Options{NoUnicast: true, Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	n1, dark := r.at(1), []operator{r.at(2), r.at(3)}
	r.bound(r.load.Add(load.Group{Clients: 50, Rate: 50}), 50)
	r.must(errors.Join(r.Node(2).Kill(), r.Node(3).Kill()))
	n1.types(n1.page("port67d init --restore"))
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
	r.must(dark[0].node.Kill())
	dark[0].moveDataAside()
	dark[0].joins(n1.types("dhcpctl cluster token"))
}

// Both rooms are lost. The operator lets the witness serve, as its status says.
func TestEmergency_LoneWitness(t *testing.T) {
	r := newRig(t, Options{NodeFiles: map[int]string{3: "witness: on\n"}},
		load.Options{NoUnicast: true, Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	witness := r.at(3)
	crowd := r.load.Add(load.Group{Clients: 20, Rate: 20})
	r.bound(crowd, 20)
	before := r.claims()
	r.must(errors.Join(r.Node(1).Kill(), r.Node(2).Kill()))
	command := witness.sees("dhcpctl status", `set witness: off in its node file, restart the node, and run (.*?)\.`)
	witness.types("sed -i 's/witness: on/witness: off/' " + witness.node.NodeFile() + "\nsystemctl stop port67")
	r.must(witness.node.Start())
	witness.sees("dhcpctl status", takeOverAdvice)
	witness.types(command)
	r.renewAll(crowd, before)
}

// A node returns when the survivor of a take-over has been replaced. It knows no running member.
func TestEmergency_UnknownMembers(t *testing.T) {
	r := newRig(t, Options{Nodes: 4, Members: 3}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1, 2, 3)}})
	n1, n2, n3, n4 := r.at(1), r.at(2), r.at(3), r.at(4)
	r.must(errors.Join(n1.node.Kill(), n2.node.Kill()))
	n3.types(n3.sees("dhcpctl status", takeOverAdvice))
	n1.rejoinsByItself(2)
	n4.joins(n3.types("dhcpctl cluster token"))
	r.must(r.WaitVoters(t.Context(), 1, 3))
	r.must(errors.Join(n3.node.Kill(), n2.node.Start()))

	advice := n2.sees("dhcpctl status", `a member that n2 does not know is running.*`)
	if _, err := n2.try("dhcpctl cluster take-over --yes"); err == nil {
		t.Fatal("n2 has taken over beside the cluster")
	}
	n1.types(n1.finds(advice, `run (dhcpctl cluster remove n2)`))
	token := n1.types(n1.finds(advice, `and (dhcpctl cluster token) there`))
	r.must(n2.node.Kill())
	n2.moveDataAside()
	n2.joins(token)
}

// A pair is upgraded under load, and no client notices.
func TestUpgradeRun_TwoMachines(t *testing.T) {
	r, crowd := supervised(t, Options{Nodes: 2}, "systemd did not start it")
	r.install(r.opts.Daemon, r.Nodes()...)
	r.rollsOut(crowd, "v99.0.0")
}

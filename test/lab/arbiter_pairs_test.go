//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"port67/ops/load"
)

// sidesConfig has small pools, so that two nodes that serve alone soon choose the same address.
const sidesConfig = `lease: {default: 10m}
subnets:
  - prefix: 10.67.0.0/16
    pools: [10.67.1.1-10.67.1.32]
  - prefix: 2001:db8:67::/64
    pools:
      - 2001:db8:67::101-2001:db8:67::120
      - {range: 2001:db8:6700::/51, length: 56}
`

const survives = `survives the loss of either node`

// sides is a pair with an arbiter. Each of its real clients reaches only one node.
type sides struct {
	*rig
	visitors []visitor
}

// visitor is a machine with a DHCPv4 client, and a router that requests an IPv6 address and a prefix.
type visitor struct {
	four *Client
	six  *Client6
}

// newSides returns a pair that has a ticket and a client on each side. At the end of the test, all clients
// must have addresses of their own.
func newSides(t *testing.T) *sides {
	s := &sides{rig: newBareRig(t, Options{Nodes: 2, IPv6: true, Config: sidesConfig, Arbiter: true})}
	for _, n := range s.Nodes() {
		_, err := n.Exec(t.Context(), "nft", "add table netdev side; "+
			`add chain netdev side in { type filter hook ingress device "eth0" priority 0; }`)
		s.must(err)
	}
	s.ready()
	s.serves(1)
	s.serves(2)
	return s
}

// ready waits until both nodes say that the pair survives a loss, and returns the leader and the follower.
func (s *sides) ready() (leader, follower int) {
	s.t.Helper()
	s.at(1).sees("dhcpctl cluster status", survives)
	s.at(2).sees("dhcpctl cluster status", survives)
	leader = s.leader()
	return leader, 3 - leader
}

// arrive starts clients that only node i hears.
func (s *sides) arrive(i int) visitor {
	s.t.Helper()
	ctx := s.t.Context()
	host, err := s.AddHost(ctx, "", LAN, "")
	s.must(err)
	router, err := s.AddRouter(ctx, "", LAN)
	s.must(err)
	for _, h := range []*Host{host, router} {
		_, err := s.Node(3-i).Exec(ctx, "nft", "add rule netdev side in ether saddr "+s.cardOf(h)+" drop")
		s.must(err)
	}
	var v visitor
	v.four, err = s.StartClient(host, Udhcpc, 0)
	s.must(err)
	v.six, err = s.StartClient6(router, Dhcpcd, Address|Prefix)
	s.must(err)
	s.visitors = append(s.visitors, v)
	return v
}

// held returns the IPv4 address, the IPv6 address and the prefix that the clients have configured.
func (v visitor) held(ctx context.Context) (all []string) {
	if events := v.four.Events(); len(events) > 0 && events[len(events)-1].Name != "gone" {
		all = append(all, events[len(events)-1].Address)
	}
	for _, ifname := range []string{"eth0", "lan0"} {
		if a, err := v.six.Leased(ctx, ifname); err == nil {
			all = append(all, a.String())
		}
	}
	return all
}

// serves checks that node i gives leases to new clients, and that no two clients share one.
func (s *sides) serves(i int) {
	s.t.Helper()
	v := s.arrive(i)
	s.must(Poll(s.t.Context(), fmt.Sprint("leases from n", i), time.Minute, func(ctx context.Context) error {
		if held := v.held(ctx); len(held) < 3 {
			return fmt.Errorf("the clients have %v", held)
		}
		return nil
	}))
	holders := map[string]string{}
	for _, v := range s.visitors {
		for _, a := range v.held(s.t.Context()) {
			if other, twice := holders[a]; twice {
				s.t.Errorf("P1: %s and %s have %s", other, v.four.Name, a)
			}
			holders[a] = v.four.Name
		}
	}
}

// staysOut checks that node i gives nothing to new clients, for longer than it needs to take over.
func (s *sides) staysOut(i int) {
	s.t.Helper()
	<-time.After(4 * time.Second) // A node still makes offers in the first seconds.
	v := s.arrive(i)
	<-time.After(8 * time.Second)
	if held := v.held(s.t.Context()); len(held) > 0 {
		s.t.Errorf("n%d has given %v, want nothing", i, held)
	}
	v.four.End()
	v.six.End()
}

// renews checks that node i renews the lease of its first client.
func (s *sides) renews(i int) {
	s.t.Helper()
	c := s.visitors[i-1].four
	s.must(c.Renew())
	_, err := c.Await(s.t.Context(), "renewed", 20*time.Second)
	s.must(err)
}

// wins checks that node i takes over by itself, and keeps all leases.
func (s *sides) wins(i int) {
	s.t.Helper()
	s.serves(i)
	s.at(i).sees("dhcpctl cluster status", fmt.Sprintf(`n%d took over automatically`, i))
	known := s.leases(i)
	for _, v := range s.visitors {
		if held := v.held(s.t.Context()); len(held) == 3 && (known[held[0]].Status == "" || known[held[1]].Status == "") {
			s.t.Errorf("P2: n%d lacks a lease of %v", i, held)
		}
	}
}

// takeOvers returns the number of take-overs that node i has begun.
func (s *sides) takeOvers(i int) int { return strings.Count(s.Node(i).Log(), "taking over: ") }

// stored returns the value in the arbiter.
func (s *sides) stored() string {
	b, _ := os.ReadFile(filepath.Join(s.Dir(), "arbiter-value")) // The first call creates the file.
	return strings.TrimSpace(string(b))
}

// awaitBid waits until a node has won the ticket.
func (s *sides) awaitBid() {
	s.t.Helper()
	s.must(Poll(s.t.Context(), "a bid", time.Minute, func(context.Context) error {
		if !strings.Contains(s.stored(), "-") {
			return errors.New("the arbiter holds the ticket")
		}
		return nil
	}))
}

func (s *sides) cut()  { s.must(s.Partition(s.t.Context(), 2, Peers)) }
func (s *sides) heal() { s.must(s.Heal(s.t.Context(), 2)) }

func (s *sides) breakArbiter(fault ArbiterFault, nodes ...int) {
	for _, i := range nodes {
		s.must(s.Node(i).BreakArbiter(fault))
	}
}

// Either machine dies or freezes, and rejoins unaided. A process that is back after 2 s causes no take-over.
func TestArbiter_MachineFails(t *testing.T) {
	s := newSides(t)
	leader, follower := s.ready()
	s.must(s.Node(leader).Kill())
	<-time.After(2 * time.Second)
	s.restart(leader)
	s.ready()
	if n := s.takeOvers(follower); n > 0 {
		t.Errorf("%d take-overs after a restart, want none", n)
	}

	leader, follower = s.ready()
	s.must(s.Node(leader).Kill())
	s.wins(follower)
	s.at(follower).sees("dhcpctl audit list", `(?i)take`)
	s.restart(leader)

	leader, follower = s.ready()
	s.must(s.Node(follower).Stop())
	s.wins(leader)
	s.must(s.Node(follower).Cont())
	s.ready()
	s.serves(follower)
}

// The line is cut, with an arbiter that both nodes reach, that only the follower reaches, and whose replies are
// lost. Then the line flaps.
func TestArbiter_LineIsCut(t *testing.T) {
	s := newSides(t)
	cutWith := func(fault ArbiterFault, leaderWins bool) {
		winner, loser := s.ready()
		s.breakArbiter(fault, winner)
		if !leaderWins {
			winner, loser = loser, winner
		}
		s.cut()
		s.wins(winner)
		s.staysOut(loser)
		s.renews(loser)
		s.breakArbiter(ArbiterWorks, 1, 2)
		s.at(loser).sees("dhcpctl cluster status", fmt.Sprintf(`n%d has (won|taken over)`, winner))
		s.heal()
	}
	cutWith(ArbiterWorks, true)
	cutWith(ArbiterDown, false)
	cutWith(ArbiterLosesReply, true)
	s.ready()
	for _, seconds := range []time.Duration{3, 4, 5, 6} {
		s.cut()
		s.arrive(1)
		s.arrive(2)
		<-time.After(seconds * time.Second)
		s.heal()
		<-time.After(2 * time.Second)
	}
	s.ready()
	s.serves(1)
	s.serves(2)
}

// The winner stalls between its win and its take-over, and the line heals meanwhile. The pair gets a new
// ticket, and survives the next failure.
func TestArbiter_WinnerStalls(t *testing.T) {
	s := newSides(t)
	leader, _ := s.ready()
	s.breakArbiter(ArbiterRepliesLate, leader)
	s.cut()
	s.awaitBid()
	s.must(s.Node(leader).Stop())
	s.breakArbiter(ArbiterWorks, leader)
	s.heal()
	<-time.After(4 * time.Second)
	s.must(s.Node(leader).Cont())
	leader, follower := s.ready()
	if value := s.stored(); strings.Contains(value, "-") {
		t.Errorf("the arbiter holds %q, want a new ticket", value)
	}
	s.must(s.Node(leader).Kill())
	s.wins(follower)
}

// A broken arbiter raises a warning within two minutes, and delays neither clients nor a stop.
//
//lab:long
func TestArbiter_IsBroken(t *testing.T) {
	for _, fault := range []ArbiterFault{ArbiterDown, ArbiterHung, ArbiterEmpty, ArbiterReadOnly} {
		t.Run(string(fault), func(t *testing.T) {
			t.Parallel()
			s := newSides(t)
			s.breakArbiter(fault, 1, 2)
			s.at(1).sees("dhcpctl check cluster", `^DHCP WARNING - .*arbiter`)
			s.serves(1)
			s.must(s.Node(2).Terminate(t.Context()))
			s.serves(1)
			s.breakArbiter(ArbiterWorks, 1, 2)
			s.restart(2)
			s.ready()
		})
	}
}

// A node that stops or restarts never takes over, and neither does a node that starts alone.
func TestArbiter_NodesStopAndStart(t *testing.T) {
	s := newSides(t)
	s.must(s.Node(1).Terminate(t.Context()))
	s.serves(2)
	s.restart(1)

	winner, loser := s.ready()
	s.cut()
	s.must(s.Node(loser).Terminate(t.Context()))
	s.wins(winner)
	s.must(s.Node(loser).Start())
	s.staysOut(loser)
	s.must(s.Node(winner).Kill())
	s.restart(winner)
	s.serves(winner)
	s.heal()

	s.ready()
	s.must(errors.Join(s.Node(1).Kill(), s.Node(2).Kill(), s.Node(loser).Start()))
	s.staysOut(loser)
	if n := s.takeOvers(loser); n > 0 {
		t.Errorf("n%d has begun %d take-overs, want none", loser, n)
	}
}

// The winner dies before its partner votes again. The loser only renews, until a person takes over there.
func TestArbiter_WinnerDies(t *testing.T) {
	s := newSides(t)
	winner, loser := s.ready()
	s.cut()
	s.wins(winner)
	s.must(s.Node(winner).Kill())
	s.heal()
	s.staysOut(loser)
	s.renews(loser)
	o := s.at(loser)
	o.finds(o.types("dhcpctl cluster take-over"), `(may be missing, because n\d has won)`)
	s.staysOut(loser)
	if said := o.sees("dhcpctl status", `(?s).*serves too unless it is switched off.*`); strings.Contains(said, "took over") {
		t.Errorf("the status names an earlier take-over:\n%s", said)
	}
	o.finds(o.types("dhcpctl cluster recovery end --dry-run 2>&1"), `(warning: n\d has won)`)
}

// A person takes over while the arbiter is silent, and then the arbiter returns.
//
//lab:long
func TestArbiter_PersonTakesOver(t *testing.T) {
	s := newSides(t)
	other, here := s.ready()
	s.breakArbiter(ArbiterDown, 1, 2)
	s.cut()
	began := time.Now()
	<-time.After(4 * time.Second)
	o := s.at(here)
	o.finds(o.types("dhcpctl cluster take-over"), `(may be missing, because the arbiter)`)
	if took := time.Since(began); took < time.Minute {
		t.Errorf("the take-over came %v after the cut, while n%d could still win", took, other)
	}
	s.breakArbiter(ArbiterWorks, 1, 2)
	s.awaitBid()
	s.staysOut(other)
	s.heal()
	s.ready()
	s.serves(other)
}

// A pair of the last release is upgraded under load, gets an arbiter, and then survives a crash.
//
//lab:long
func TestArbiter_AfterAnUpgrade(t *testing.T) {
	now := nextRelease(t)
	r := newRig(t, Options{Nodes: 2, Daemon: releases(t)[0].build(t)}, load.Options{
		NoUnicast: true, Relays: []load.Relay{via("10.70.0.1", 1, 2)},
	})
	crowd := r.load.Add(load.Group{Clients: 40_000, Rate: 15, Plan: load.Plan{RenewAfter: 10 * time.Second}})
	r.bound(crowd, 50)
	r.opts.NodeFile = "arbiter: {folder: " + t.TempDir() + "}\n"
	for _, n := range r.Nodes() {
		r.must(n.Terminate(t.Context()))
		r.must(n.writeNodeFile())
		n.Daemon = now
		r.restart(n.Index)
		r.must(r.WaitVoters(t.Context(), n.Index, 2))
		r.steady(n.Index)
	}
	r.at(1).sees("dhcpctl cluster status", survives)
	r.at(1).types("dhcpctl cluster upgrade finalize")
	r.at(1).sees("dhcpctl cluster status", survives)
	r.allAnswered("the upgrade of a pair", crowd.Report())
	leader := r.leader()
	r.must(r.Node(leader).Kill())
	r.bound(crowd, crowd.Bound()+100)
	r.allThere(3-leader, r.load.Checker().Held(r.load.Now()))
}

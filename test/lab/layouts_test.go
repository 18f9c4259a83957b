//go:build lab

package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

// layout is a row of the first table in docs/datacentre.md. Each node is in a rack of its own, and each of the
// first two racks has a floor of clients behind a dhcrelay on its router.
type layout struct {
	*rig
	relays [2]*Background
}

const floorsConfig = `lease: {default: 1h}
subnets:
  - {prefix: 10.81.0.0/24, name: east-floor, pools: [10.81.0.10-10.81.0.250]}
  - {prefix: 10.82.0.0/24, name: west-floor, pools: [10.82.0.10-10.82.0.250]}
`

// newLayout creates one node for each node file. The relay agents send to all nodes that serve clients.
func newLayout(t *testing.T, nodeFiles ...string) *layout {
	t.Helper()
	o := Options{Racks: len(nodeFiles), Nodes: len(nodeFiles), Config: floorsConfig, NodeFiles: map[int]string{}}
	var serving []int
	for i, text := range nodeFiles {
		if o.NodeFiles[i+1] = text + "\n"; !strings.Contains(text, "witness") {
			serving = append(serving, i+1)
		}
	}
	r := &layout{rig: newBareRig(t, o)}
	for floor := 1; floor <= 2; floor++ {
		link := Link(fmt.Sprint("floor", floor))
		r.must(r.addLink(t.Context(), link))
		r.must(r.plug(t.Context(), r.routers[floor-1], "eth2", link, fmt.Sprintf("10.8%d.0.1/24", floor)))
		for i, router := range r.routers {
			if i+1 != floor {
				_, err := router.Exec(t.Context(), "ip", "route", "add", fmt.Sprintf("10.8%d.0.0/24", floor), "via", routerAddr(floor))
				r.must(err)
			}
		}
		r.helpers(floor, serving...)
	}
	return r
}

// helpers starts the relay agent of a floor with other helper addresses.
func (r *layout) helpers(floor int, nodes ...int) {
	r.t.Helper()
	relay := &r.relays[floor-1]
	if *relay != nil {
		(*relay).Kill()
	}
	args := []string{"-id", "eth2", "-iu", "eth0", "-iu", "eth1"}
	for _, i := range nodes {
		args = append(args, r.Node(i).Addr)
	}
	var err error
	*relay, err = r.routers[floor-1].StartRelay(r.t.Context(), args...)
	r.must(err)
}

// served starts a new udhcpc on each floor, and checks that both have an address within a time.
func (r *layout) served(what string, within time.Duration) {
	r.t.Helper()
	began := time.Now()
	var clients []*Client
	for floor := 1; floor <= 2; floor++ {
		host, err := r.AddHost(r.t.Context(), "", Link(fmt.Sprint("floor", floor)), "")
		r.must(err)
		c, err := r.StartClient(host, Udhcpc, 0)
		r.must(err)
		defer c.End()
		clients = append(clients, c)
	}
	for _, c := range clients {
		_, err := c.Await(r.t.Context(), "bound", time.Minute)
		r.must(err)
	}
	took := time.Since(began).Round(100 * time.Millisecond)
	if r.t.Logf("FIGURE %s: both floors are served after %v", what, took); took > within {
		r.t.Errorf("%s: the clients waited for %v, want at most %v", what, took, within)
	}
}

// says waits until the output of a dhcpctl command on node i, or its error, matches a pattern.
func (r *rig) says(i int, command, pattern string) {
	r.t.Helper()
	r.must(Poll(r.t.Context(), command, 2*time.Minute, func(ctx context.Context) error {
		out, err := r.Ctl(ctx, i, strings.Fields(command)...)
		if out = fmt.Sprint(out, err); !regexp.MustCompile(pattern).MatchString(out) {
			return fmt.Errorf("n%d says\n%s\nwant %s", i, out, pattern)
		}
		return nil
	}))
}

// upgrade restarts one node at a time with the next release. Clients are served while each node is stopped.
func (r *layout) upgrade() {
	r.t.Helper()
	next := nextRelease(r.t)
	for _, n := range r.Nodes() {
		r.steady(n.Index)
		r.must(n.Terminate(r.t.Context()))
		r.served("upgrade of "+n.Name, servedWithin)
		n.Daemon = next
		r.restart(n.Index)
	}
	r.steady(1)
	r.says(1, "cluster upgrade status", `(?s)(99\.0\.0.*){3}`)
}

// loseEach kills each node in turn.
func (r *layout) loseEach() {
	r.t.Helper()
	for _, n := range r.Nodes() {
		r.says(n.Index, "cluster status", `if lost .*`+n.Name+`.*: clients (should )?notice nothing`)
		r.must(n.Kill())
		r.served("loss of "+n.Name, servedWithin)
		r.restart(n.Index)
		r.served("return of "+n.Name, servedWithin)
	}
}

func TestLayout_OneRoom(t *testing.T) {
	r := newLayout(t, "", "", "")
	r.served("one room", servedWithin)
	r.says(1, "check cluster -o wide", `^DHCP OK - 3 nodes, can lose 1 more node[^;]*; a new client got an address`)
	r.helpers(2, 2)               // as after two nodes were replaced
	<-time.After(2 * time.Second) // The nodes count the messages of each second together.
	r.served("one helper address", servedWithin)
	const depends = `relay agent 10.82.0.1 for west-floor: depends on n2`
	r.says(1, "cluster status", `but clients would notice the loss of n2\n(?s).*n2: the subnet west-floor gets no answer`)
	r.says(3, "check cluster", `^DHCP WARNING - `+depends)
	r.says(3, "doctor", depends+`(?s).*add n1 \(10.71.0.2\) and n3 \(10.73.0.4\) to the helper addresses`)
	r.says(1, "relay list", `10.81.0.1 +east-floor +n1, n2, n3 .*\n10.82.0.1 +west-floor +n2 .*depends on n2`)
	r.says(1, "node drain n2 --dry-run -o json", `if n2 is stopped: the subnet west-floor gets no answer`)
	r.says(1, "cluster remove n2 --dry-run -o json", `without n2, the subnet west-floor gets no answer`)
	r.says(1, "cluster upgrade wait --steady 1s --within 2s", `no node should be stopped now: if node n2 is stopped`)
	r.must(Poll(t.Context(), "the metrics", time.Minute, func(ctx context.Context) error {
		page, err := r.Node(1).get(ctx, r.Node(1).MetricsURL()+"/metrics")
		for _, want := range []string{`port67_loss_unserved_subnets{node="n2",room=""} 1`, `port67_impairments{kind="relay"} 1`} {
			if err == nil && !strings.Contains(page, want) {
				err = fmt.Errorf("no line %s", want)
			}
		}
		return err
	}))
	r.must(r.Node(1).Terminate(t.Context()))
	r.restart(1)
	r.says(1, "check cluster", depends)
	r.says(3, "relay forget 10.82.0.1", `forgotten`)
	r.says(1, "check cluster", `^DHCP OK`)
	r.served("a relay agent is learned again", servedWithin)
	r.says(1, "check cluster", depends)
	r.says(3, "relay list", "depends on n2") // An election discards the misses that a node has not stored yet.
	r.must(r.Node(2).Kill())
	r.says(1, "check cluster", `^DHCP CRITICAL`)
	r.says(1, "cluster status", `10.82.0.1 for west-floor: its clients get no answer: their messages reach only n2`)
	r.helpers(2, 1, 2, 3)
	r.restart(2)
	r.served("all helper addresses", servedWithin)
	r.says(1, "check cluster", `^DHCP OK`)
	r.upgrade()
}

func TestLayout_ThreeRooms(t *testing.T) {
	r := newLayout(t, "room: east", "room: west", "room: north")
	r.served("three rooms", servedWithin)
	r.says(1, "cluster status", `quorum +can lose 1 more node, or any one room\n`)
	r.loseEach()
	r.upgrade()
}

func TestLayout_TwoRoomsAndAWitness(t *testing.T) {
	r := newLayout(t, "room: east", "room: west", "room: cloud\nwitness: on")
	witness := r.Node(3)
	r.must(witness.Terminate(t.Context()))
	r.must(witness.start("setpriv", "--bounding-set=-all", "--inh-caps=-all", r.opts.Daemon, "run", "--node", witness.NodeFile()))
	r.must(r.WaitServing(t.Context(), 3))
	r.served("a witness", servedWithin)
	if out, err := witness.Exec(t.Context(), "ss", "-Hanuw0"); err != nil || strings.Contains(out, "UNCONN") {
		t.Errorf("the witness has these datagram and raw sockets: %s%v", out, err)
	}
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", witness.PID()))
	r.must(err)
	t.Logf("FIGURE witness: %s", regexp.MustCompile(`VmRSS.*`).Find(status))
	for i := 1; i <= 3; i++ {
		r.says(i, "check cluster", `^DHCP OK - 3 nodes, can lose 1 more node, or any one room [(|]`)
	}
	r.says(3, "doctor", `ok +port +not checked: the node is a witness(?s).*ok +cluster(?s).*ok +interfaces`)
	r.says(1, "node undrain n3", `node n3 is a witness`)
	r.loseEach()
	r.upgrade()
}

// Each relay agent sends only to the node in its own room, so a room is served only if its node has a leader.
//
//lab:long
func TestLayout_LineBetweenTheRooms(t *testing.T) {
	r := newLayout(t, "room: east", "room: west", "room: cloud\nwitness: on")
	r.helpers(1, 1)
	r.helpers(2, 2)
	cuts := []struct {
		name string
		Cut
	}{
		{"the line is down", Cut{What: Peers, With: 2}},
		{"packets from west are lost", Cut{What: Peers, With: 2, In: true}},
		{"east cannot call west", Cut{What: Calls, With: 2, Out: true}},
	}
	for _, c := range cuts {
		r.says(3, "cluster status", `leader +n[12],`)
		r.must(r.Cut(t.Context(), 1, c.Cut))
		r.served(c.name, 20*time.Second)
		for i := 1; i <= 3; i++ {
			r.says(i, "cluster status", `(?s)leader +n3,.*can lose no more nodes.*n3 or room cloud: no new leases anywhere.*`+
				`(n1 cannot call n2|n2 cannot call n1)`)
		}
		r.must(r.Heal(t.Context(), 1))
		began := time.Now()
		r.says(3, "cluster status", `leader +n[12],`)
		t.Logf("FIGURE %s: a room leads again %v after the repair", c.name, time.Since(began).Round(time.Second))
	}
	before := r.term(3)
	p := &sickNode{rig: r.rig, node: r.Node(1)}
	r.must(p.alternate(5*time.Second, 5*time.Second,
		func() error { return r.Cut(t.Context(), 1, cuts[0].Cut) }, func() error { return r.Heal(t.Context(), 1) }))
	<-time.After(3 * time.Minute)
	r.served("the line flaps", 20*time.Second)
	p.cure()
	terms := r.term(3) - before
	if t.Logf("FIGURE the line flaps every 5 s for 3 min: %d elections", terms); terms > 3 {
		t.Errorf("%d elections, want at most 3", terms)
	}
}

func TestLayout_TwoMachines(t *testing.T) {
	r := newLayout(t, "room: east", "room: west")
	r.served("two machines", servedWithin)
	r.says(1, "cluster status", `two nodes +after a failure, run dhcpctl cluster take-over .* add a witness`)
	r.says(1, "cluster take-over --yes", `serves with a majority`)
	identity := func(i int) (s struct {
		Cluster string `json:"cluster_id"`
		Nodes   []struct{ ID string }
	},
	) {
		out, err := r.Ctl(t.Context(), i, "cluster", "status", "-o", "json")
		r.must(err)
		r.must(json.Unmarshal([]byte(out), &s))
		return s
	}
	before, leases := identity(1), 2
	takeOver := func(what string, here int, comeBack func()) {
		r.says(here, "cluster status -o json", `"can_take_over": +true`)
		r.says(here, "doctor", takeOverAdvice)
		began := time.Now()
		_, err := r.Ctl(t.Context(), here, "cluster", "take-over", "--yes")
		r.must(err)
		took := time.Since(began).Round(100 * time.Millisecond)
		if t.Logf("FIGURE %s: the take-over takes %v", what, took); took > 10*time.Second {
			t.Errorf("%s: the take-over takes %v, want at most 10 s", what, took)
		}
		r.served(what, servedWithin)
		comeBack()
		r.must(r.WaitVoters(t.Context(), 3-here, 2))
		// For a second or two more, the survivor's claim is a sign that it serves alone.
		r.says(3-here, "cluster upgrade wait --steady 3s", `the next node can be upgraded`)
		r.says(3-here, "check cluster", `^DHCP WARNING - if one of the two nodes fails.*/two-machines.md\) \|`)
		if leases += 2; len(r.leases(3-here)) != leases || fmt.Sprint(identity(3-here)) != fmt.Sprint(before) {
			t.Errorf("%s: n%d has %v and %v, want %d leases and %v", what, 3-here, r.leases(3-here), identity(3-here), leases, before)
		}
	}
	leader := r.leader()
	r.must(r.Node(leader).Kill())
	takeOver("the leader is lost", 3-leader, func() { r.restart(leader) })
	r.must(r.Partition(t.Context(), 2, Peers))
	takeOver("the other node is only cut off", leader, func() { r.must(r.Heal(t.Context(), 2)) })

	for _, n := range r.Nodes() { // Each node gives up its vote before it stops.
		began := time.Now()
		r.must(n.Terminate(t.Context()))
		r.served("while "+n.Name+" is stopped", servedWithin)
		n.Daemon = nextRelease(t)
		r.restart(n.Index)
		r.must(r.WaitVoters(t.Context(), n.Index, 2))
		r.says(n.Index, "cluster upgrade wait --steady 1s", `the next node can be upgraded`)
		r.served("upgrade of "+n.Name, servedWithin)
		t.Logf("FIGURE the upgrade of %s takes %v", n.Name, time.Since(began).Round(100*time.Millisecond))
	}

	r.must(r.Partition(t.Context(), 2, Peers))
	for i := 1; i <= 2; i++ {
		r.says(i, "cluster take-over --yes", `the cluster continues with`)
	}
	r.must(r.Heal(t.Context(), 2))
	for i := 1; i <= 2; i++ { // One side continues, and covers the leases of the other.
		r.must(r.WaitVoters(t.Context(), i, 2))
		r.says(i, "cluster status", `after a take-over, clients keep their addresses`)
	}
}

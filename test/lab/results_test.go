//go:build lab

package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/ops/load"
)

// The defects of a sickSite.
const (
	noDefect    = "no defect"
	lostReplies = "lost replies"
	lostAcks    = "lost ACKs"
	closedIn    = "a firewall for requests"
	closedOut   = "a firewall for replies"
	noRoute     = "no route"
	fullDisk    = "a full disk"
)

// sickSite is a relay agent, and a defect of some nodes. Agent k serves 10.70.k.0/24 and 2001:db8:k::/64.
type sickSite struct {
	agent   int
	six     bool
	service bool  // the agent sends to the service address
	helpers []int // the nodes that receive its messages, or could
	defect  string
	sick    []int
}

func (s *sickSite) subnet() string {
	if s.six {
		return fmt.Sprintf("2001:db8:%d::/64", s.agent+100)
	}
	return fmt.Sprintf("10.70.%d.0/24", s.agent)
}

func (s *sickSite) relay() string { return netip.MustParsePrefix(s.subnet()).Addr().Next().String() }

// drawSickSite goes through the defects in turn, and leaves the rest to chance.
func drawSickSite(dice *rand.Rand, agent int) sickSite {
	defects := []string{lostReplies, closedIn, lostAcks, noDefect, closedOut, noRoute, fullDisk}
	s := sickSite{agent: agent, defect: defects[agent%len(defects)], helpers: []int{1, 2, 3}}
	switch dice.IntN(4) {
	case 0: // The replies to a link-local address need no route, and do not pass the firewall.
		s.six = s.defect != noRoute && s.defect != closedOut
	case 1:
		s.service = true
	case 2:
		s.helpers = slices.Delete(s.helpers, agent%3, agent%3+1)
	}
	for _, i := range dice.Perm(3)[:[]int{1, 1, 2, 3}[dice.IntN(4)]] {
		if s.defect != noDefect {
			s.sick = append(s.sick, i+1)
		}
	}
	return s
}

// outage reports whether no new client can get an address.
func (s *sickSite) outage() bool {
	if s.defect == fullDisk {
		return len(s.sick) > 1
	}
	return !slices.ContainsFunc(s.helpers, func(i int) bool { return !slices.Contains(s.sick, i) })
}

// resultRig is a cluster of three nodes with clients of both protocols.
type resultRig struct {
	*rig
	crowd   *crowd6
	routers atomic.Int64
	first   int // the agent with the index 0 in the load generator
}

func newResultRig(t *testing.T, sites []sickSite) *resultRig {
	o := Options{IPv6: true, DataSize: "128m", Config: "subnets:\n"}
	o.Config += "  - {prefix: 10.67.0.0/16, service-address: " + serviceAddress + "}\n"
	lo := load.Options{NoUnicast: true}
	for _, s := range sites {
		agent := via(fmt.Sprintf("10.70.%d.1", s.agent), s.helpers...)
		if s.service {
			agent.Servers = []netip.Addr{netip.MustParseAddr(serviceAddress)}
		}
		lo.Relays = append(lo.Relays, agent)
		o.Config += fmt.Sprintf("  - {prefix: 10.70.%[1]d.0/24, pools: [10.70.%[1]d.10-10.70.%[1]d.250]}\n"+
			"  - {prefix: '2001:db8:%[2]d::/64', pools: ['2001:db8:%[2]d::100-2001:db8:%[2]d::fff']}\n", s.agent, s.agent+100)
	}
	r := &resultRig{rig: newRig(t, o, lo), first: sites[0].agent}
	r.crowd = newCrowd6(t, r.Lab)
	var receiver sync.WaitGroup
	receiver.Go(func() { r.crowd.inbox.Receive(r.crowd.relay.Conn) })
	t.Cleanup(func() {
		_ = r.crowd.relay.Conn.Close()
		receiver.Wait()
	})
	r.steady(1)
	return r
}

// ask starts new clients behind the agent of s, which retransmit until they have an address. The result waits
// for them for a time, and reports whether all have one.
func (r *resultRig) ask(s *sickSite, clients int) (served func(time.Duration) bool) {
	var all sync.WaitGroup
	ctx, done := r.t.Context(), make(chan struct{})
	if !s.six {
		plan := load.Plan{Silent: true, Habits: load.Habits{Impatient: true}}
		c := r.load.Add(load.Group{Clients: clients, Via: []int{s.agent - r.first}, Plan: plan})
		all.Go(func() { _ = c.WaitBound(ctx, clients) }) // It fails only when the test ends.
	}
	for i := 0; s.six && i < clients; i++ {
		all.Go(func() {
			n := int(r.routers.Add(1))
			offer, _ := r.crowd.ask(ctx, n, dhcpv6.MessageTypeSolicit, &dhcpv6.OptIANA{IaId: [4]byte{3: 1}})
			r.crowd.ask(ctx, n, dhcpv6.MessageTypeRequest, leased6(offer)...)
		})
	}
	go func() {
		all.Wait()
		close(done)
	}()
	return func(d time.Duration) bool {
		select {
		case <-done:
			return true
		case <-time.After(d):
			return false
		}
	}
}

// afflict sets up the defect of s on node i, and returns the command that repairs it.
func (r *resultRig) afflict(s *sickSite, i int) (repair func()) {
	n, host, port, ack := r.Node(i), r.host, "67", "@th,2000,8 5" // Option 53 comes first.
	if s.six {
		host, port, ack = r.crowd.host, "547", "@th,368,8 7"
	}
	var card *net.Interface
	r.must(n.In(func() (err error) {
		card, err = net.InterfaceByName("eth0")
		return err
	}))
	table := "inet " + n.Name
	drop := func(hook, match string) string {
		return fmt.Sprintf("nft 'table %s { chain c { type filter hook %s priority 0; %s drop; }; }'", table, hook, match)
	}
	on, do, undo := n.Host, "", "nft delete table "+table
	switch reply := "ether saddr " + card.HardwareAddr.String() + " udp sport " + port; s.defect {
	case lostReplies:
		on, do = host, drop("input", reply)
	case lostAcks:
		on, do = host, drop("input", reply+" "+ack)
	case closedIn:
		do = drop("input", "udp dport "+port)
	case closedOut:
		do = drop("output", "udp sport "+port)
	case noRoute:
		do, undo = "ip route add unreachable "+s.subnet(), "ip route del unreachable "+s.subnet()
	case fullDisk:
		undo = "rm " + n.Data() + "/filler"
		do = "cd " + n.Data() + " && fallocate -l $(($(df --output=avail -k . | tail -1) - 6144))k filler"
	}
	shell := func(command string) {
		_, err := on.Exec(r.t.Context(), "sh", "-c", command)
		r.must(err)
	}
	shell(do)
	return func() { shell(undo) }
}

// verdictOf is the part of a status that the test judges.
type verdictOf struct {
	Problems struct {
		Severity, Confirmation string
		Alarms                 []struct{ Details string }
	}
	Losses []struct {
		Node     string
		Stops    bool     `json:"quorum_lost"`
		Subnets  []string `json:"subnets"`
		Unproven []string `json:"unproven_subnets"`
	}
}

func (r *resultRig) verdict(i int) (v verdictOf) {
	out, err := r.Ctl(r.t.Context(), i, "status", "-o", "json")
	r.must(err)
	r.must(json.Unmarshal([]byte(out), &v))
	return v
}

// awaitSeverity waits until all nodes give the verdict a severity, such as CRITICAL or UNSPECIFIED.
func (r *resultRig) awaitSeverity(want string, within time.Duration) error {
	return Poll(r.t.Context(), "the verdict "+want, within, func(context.Context) error {
		for _, n := range r.Nodes() {
			if p := r.verdict(n.Index).Problems; p.Severity != "ALARM_SEVERITY_"+want {
				return fmt.Errorf("%s says %+v", n.Name, p)
			}
		}
		return nil
	})
}

// resultTally counts what the sites have shown.
type resultTally struct{ sites, outages, healthy, kept, slowest atomic.Int64 }

// TestResults_RandomSites gives random sites a defect, and compares the verdict and the forecast with what
// clients get. The sample has four sites.
//
//lab:long
func TestResults_RandomSites(t *testing.T) {
	labs, each := 5, 10
	if !full() {
		labs, each = 2, 2
	}
	var tally resultTally
	t.Cleanup(func() {
		t.Logf("FIGURE %d sites: %d outages, critical after at most %d s; %d healthy without a warning; %d promises kept",
			tally.sites.Load(), tally.outages.Load(), tally.slowest.Load(), tally.healthy.Load(), tally.kept.Load())
	})
	var all sync.WaitGroup
	for seed := range labs {
		all.Go(func() {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				var sites []sickSite
				for dice := rand.New(rand.NewPCG(68, uint64(seed))); len(sites) < each; {
					sites = append(sites, drawSickSite(dice, seed*each+len(sites)))
				}
				r := newResultRig(t, sites)
				for i := range sites {
					r.play(&sites[i], &tally)
				}
			})
		})
	}
	all.Wait()
}

// play judges one site, and then repairs it.
func (r *resultRig) play(s *sickSite, tally *resultTally) {
	r.t.Logf("site %+v", *s)
	if s.six {
		r.crowd.relay.Link = netip.MustParseAddr(s.relay())
	}
	var repairs []func()
	for _, i := range s.sick {
		repairs = append(repairs, r.afflict(s, i))
	}
	if s.defect == fullDisk {
		r.says(1, "status", "The disk of node n. is nearly full")
		r.pass(2 * time.Second) // The leader looks at the disks once a second.
	}
	began, served := time.Now(), r.ask(s, 10)
	switch {
	case s.outage():
		if err := r.awaitSeverity("CRITICAL", time.Minute); err != nil || served(time.Millisecond) {
			r.t.Errorf("site %+v: want an outage that is critical: %v", *s, err)
		}
		took := int64(time.Since(began).Seconds() + 1)
		for old := int64(0); took > old && !tally.slowest.CompareAndSwap(old, took); {
			old = tally.slowest.Load()
		}
		tally.outages.Add(1)
	case !served(s.patience()):
		r.t.Errorf("site %+v: healthy nodes have not served the clients within %v: %+v", *s, s.patience(), r.verdict(1))
	default:
		r.compareForecast(s, tally)
	}
	for _, repair := range repairs {
		repair()
	}
	if !served(2 * time.Minute) {
		r.t.Fatalf("site %+v: no address after the repair", *s)
	}
	r.pass(time.Second) // The nodes look for dropped messages a little later.
	_, err := r.Ctl(r.t.Context(), 1, "relay", "forget", s.relay())
	r.must(err)
	r.must(r.awaitSeverity("UNSPECIFIED", time.Minute))
	r.steady(1)
	tally.sites.Add(1)
}

// patience returns the time within which healthy nodes serve new clients (safety.md L1). A client of DHCPv6
// repeats each of its two messages for up to 7 s before all nodes answer.
func (s *sickSite) patience() time.Duration {
	switch unseen := s.defect == lostReplies || s.defect == lostAcks; {
	case unseen && s.service:
		return time.Minute
	case unseen && s.six:
		return 15 * time.Second
	}
	return 10 * time.Second
}

// compareForecast lets each node answer some clients, which otherwise takes minutes. Then it stops each node
// whose loss clients are said not to notice.
func (r *resultRig) compareForecast(s *sickSite, tally *resultTally) {
	ctx := r.t.Context()
	for _, n := range r.Nodes() {
		_, _ = r.Ctl(ctx, 1, "cluster", "transfer", n.Name) // A node with a trouble is refused.
		r.pass(time.Second)
		if !r.ask(s, 3)(time.Minute) {
			r.t.Fatalf("site %+v: no address while %s leads", *s, n.Name)
		}
	}
	r.says(1, "relay list -o json", `"confirm_time": "`)
	r.pass(10 * time.Second) // The last clients prove an answer by their silence.
	v := r.verdict(1)
	if s.defect == noDefect {
		if len(v.Problems.Alarms) > 0 || !strings.HasPrefix(v.Problems.Confirmation, "a new client got an address") {
			r.t.Errorf("site %+v is healthy, but the verdict is %+v", *s, v.Problems)
		}
		tally.healthy.Add(1)
	} else if v.Problems.Severity == "ALARM_SEVERITY_CRITICAL" {
		r.t.Errorf("site %+v is served, but the verdict is %+v", *s, v.Problems)
	}
	promised := map[string]bool{}
	for _, n := range r.Nodes() {
		for _, l := range r.verdict(n.Index).Losses {
			promised[l.Node] = promised[l.Node] || !l.Stops && !slices.Contains(slices.Concat(l.Subnets, l.Unproven), s.subnet())
		}
	}
	for _, n := range r.Nodes() {
		if !promised[n.Name] {
			if s.defect == noDefect && !s.service {
				r.t.Errorf("site %+v is healthy, and all nodes have answered, but nothing is promised without %s", *s, n.Name)
			}
			continue
		}
		r.must(n.Kill())
		if !r.ask(s, 3)(time.Minute) {
			r.t.Fatalf("site %+v: too optimistic: without %s, the clients get no address", *s, n.Name)
		}
		tally.kept.Add(1)
		r.restart(n.Index)
		r.says(n.Index%3+1, "cluster status", "quorum +can lose 1 more")
	}
}

// holderOf returns the only node that has the service address, after it has had it for a second.
func (r *resultRig) holderOf() int { return settledHolder(r.t, r.Lab, serviceAddress, 1) }

// A node whose firewall closes gives the service address away before its clients retransmit twice, and is not
// ready. It does not get the address back after the repair, because nothing has proven that.
//
//lab:quick
func TestResults_ServiceAddressLeavesAFirewall(t *testing.T) {
	sites := []sickSite{{service: true, defect: closedIn}}
	r, s := newResultRig(t, sites), &sites[0]
	sick := r.holderOf()
	repair := r.afflict(s, sick)
	if !r.ask(s, 1)(10 * time.Second) {
		t.Fatalf("a client has no address after 10 s: %+v", r.verdict(1))
	}
	r.says(sick, "node list", "trouble: it cannot hold") // The client's lease has shown that its agent is real.
	r.says(sick%3+1, "status -o wide", "WARNING(?s:.*)its firewall or rp_filter drops the messages from 10.70.0.1 to UDP port 67")
	for _, n := range r.Nodes() {
		if err := n.Ready(t.Context()); (err != nil) != (n.Index == sick) {
			t.Errorf("n%d is sick, and the readiness of %s is %v", sick, n.Name, err)
		}
	}
	holder := awaitHolder(t, r.Lab, serviceAddress, sick)
	repair()
	r.must(r.Node(sick).Terminate(t.Context()))
	r.restart(sick)
	if now := r.holderOf(); now != holder {
		t.Errorf("the address has moved from n%d to n%d, although n%[1]d serves", holder, now)
	}
}

// The survivor of two machines renews leases at the service address, whichever of them had it.
func TestResults_ServiceAddressWithoutQuorum(t *testing.T) {
	config := strings.Replace(rigConfig, "10.67.0.0/16\n", "10.67.0.0/16\n    service-address: "+serviceAddress+"\n", 1)
	agent := load.Relay{GIAddr: netip.MustParseAddr("10.70.0.1"), Servers: []netip.Addr{netip.MustParseAddr(serviceAddress)}}
	r := newRig(t, Options{Nodes: 2, Config: config}, load.Options{NoUnicast: true, Relays: []load.Relay{agent}})
	settledHolder(t, r.Lab, serviceAddress, 1)
	c := r.load.Add(load.Group{Clients: 3, Plan: load.Plan{RenewAfter: time.Second, Hurries: true, Habits: load.Habits{Impatient: true}}})
	r.holding(c, 3)
	for _, holderFails := range []bool{false, true} {
		lost := settledHolder(t, r.Lab, serviceAddress, 1)
		if !holderFails {
			lost = 3 - lost
		}
		r.must(r.Node(lost).Kill())
		r.pass(5 * time.Second) // The survivor has lost its leader, and the kernel has removed the other address.
		r.renewed(c, 6)
		if has := holders(r.Lab, serviceAddress); !slices.Equal(has, []int{3 - lost}) {
			t.Errorf("without n%d, the nodes %v have the address", lost, has)
		}
		r.restart(lost)
	}
}

// A node whose optional parts cannot open their ports serves clients, says so, and opens the ports later.
func TestResults_OptionalPorts(t *testing.T) {
	r := newRig(t, Options{Nodes: 1, NodeFile: "boot: {folder: /usr/share/doc}\nkea: {listen: '127.0.0.1:8000'}\n"},
		load.Options{Relays: []load.Relay{via("10.70.0.1", 1)}})
	n, ctx := r.Node(1), t.Context()
	r.must(n.Terminate(ctx))
	var others []interface{ Close() error }
	take := func(address string) {
		r.must(n.In(func() error {
			l, err := net.Listen("tcp", address)
			others = append(others, l)
			return err
		}))
	}
	take("127.0.0.1:8000")
	take("127.0.0.1:6703")
	tftp, _, err := n.ListenUDP("udp4", &net.UDPAddr{Port: 69})
	r.must(err)
	out, err := n.Exec(ctx, r.opts.Daemon, "check", "--node", n.NodeFile())
	if err != nil || strings.Count(out, "the node would serve DHCP without this part") != 3 {
		t.Errorf("check says %q, %v; want three warnings", out, err)
	}
	r.must(n.Start())
	r.bound(r.load.Add(load.Group{Clients: 1}), 1)
	for _, part := range []string{"boot.folder", "kea.listen", "metrics.listen"} {
		r.says(1, "alarm list", "warning +The port for "+part+" on node n1 cannot be opened")
	}
	for _, l := range append(others, tftp) {
		r.must(l.Close())
	}
	r.must(Poll(ctx, "all ports are open", time.Minute, func(ctx context.Context) error {
		if out, err := r.Ctl(ctx, 1, "alarm", "list"); err != nil || strings.Contains(out, "port for") {
			return fmt.Errorf("%s: %w", out, err)
		}
		return n.Ready(ctx)
	}))
	r.must(n.Terminate(ctx))
	take(n.Addr + ":6701")
	defer others[len(others)-1].Close()
	if _, err := n.Exec(ctx, r.opts.Daemon, "check", "--node", n.NodeFile()); !strings.Contains(fmt.Sprint(err), "peer.listen: TCP") {
		t.Errorf("check says %v, although another program has the peer port", err)
	}
}

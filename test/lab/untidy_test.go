//go:build lab

package lab

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/internal/humanize"
	"port67/test/clients"
)

// A rule for alarms can be right for each situation alone, and wrong in a network that has them all. So
// TestUntidy plays the harmless situations of test/lab/untidy_healthy_test.go at once on three nodes, each in
// its own VLAN, with a service address and without. "check cluster" must never be critical, every running
// node must stay ready, and the status must count as many devices without an address as the list has.
//
// The outages of test/lab/untidy_outage_test.go then begin in the same site, with ten devices each. Each
// outage must be critical within 60 s, name its cause, list its devices, and end only after the repair. "make
// verify" plays the healthy phase for two minutes, and "sudo make lab LAB=TestUntidy LAB_FULL=1" for 30
// minutes.

// A healthy but untidy site raises no critical alarm, and each outage in it does. The relay agents send to
// all nodes.
//
//lab:heavy
func TestUntidy_NodeAddresses(t *testing.T) { playUntidy(t, false) }

// The relay agents of the untidy site send to a service address.
//
//lab:heavy
func TestUntidy_ServiceAddress(t *testing.T) { playUntidy(t, true) }

func playUntidy(t *testing.T, service bool) {
	s := &untidySite{ctx: t.Context(), service: service}
	healthy := s.addVLANs(healthySituations()...)
	outages := s.addVLANs(outageSituations()...)
	stolen := s.addVLANs(situation{name: "stolen service address", play: (*vlan).addressStolen, causes: "service_address_taken"})
	s.startNodes(t)
	s.startAgents()
	s.running.Go(s.watch)

	third := 35 * time.Second
	if full() {
		third = 10 * time.Minute
	}
	s.running.Go(func() { playAll(healthy) })
	<-time.After(third)
	s.pauseNodes()
	<-time.After(third)
	s.restartNodes()
	<-time.After(third)

	t.Log(s.clock(), "the outages begin")
	playAll(outages)
	if service {
		playAll(stolen)
	}
	<-time.After(10 * time.Second) // The watch fails if an alarm returns.
}

// playAll plays situations at the same time, and waits for their ends.
func playAll(vlans []*vlan) {
	var all sync.WaitGroup
	for _, v := range vlans {
		all.Go(func() { v.play(v) })
	}
	all.Wait()
}

// management is the link of the nodes' second interface. It has no subnet.
const management Link = "management"

// untidySite is three nodes, and a VLAN for each situation. rig.host is the router of the scripted devices.
type untidySite struct {
	*rig
	ctx     context.Context
	service bool
	began   time.Time
	vlans   []*vlan
	running sync.WaitGroup

	inbox4  clients.Inbox[*dhcpv4.DHCPv4]
	inbox6  clients.Inbox[*dhcpv6.Message]
	agent6  *net.UDPConn
	devices atomic.Uint32 // the number of the last scripted device

	configuring sync.Mutex   // guards the keys of the VLANs
	looking     sync.Mutex   // keeps nodes from stopping while the watch asks them
	restarting  atomic.Int64 // the index of a node, or 0
	excused     atomic.Bool  // the whole site has an outage
	view        atomic.Pointer[siteView]
}

func (s *untidySite) clock() string { return fmt.Sprintf("[%.0f s]", time.Since(s.began).Seconds()) }

func (s *untidySite) addVLANs(situations ...situation) (added []*vlan) {
	for _, what := range situations {
		v := &vlan{situation: what, site: s, servers: s.helpers}
		if v.network == "" && v.six {
			v.network = fmt.Sprintf("2001:db8:70:%d::", len(s.vlans))
		} else if v.network == "" {
			v.network = fmt.Sprintf("10.70.%d.", len(s.vlans))
		}
		s.vlans = append(s.vlans, v)
		added = append(added, v)
	}
	return added
}

func (s *untidySite) named(name string) *vlan {
	for _, v := range s.vlans {
		if v.name == name {
			return v
		}
	}
	return nil
}

// helpers returns the addresses to which the relay agents for DHCPv4 send.
func (s *untidySite) helpers() []string {
	if s.service {
		return []string{serviceAddress}
	}
	return humanize.Each(s.Nodes(), func(n *Node) string { return n.Addr })
}

func (s *untidySite) config() string {
	own := "prefix: 10.67.0.0/16"
	if s.service {
		own += ", service-address: " + serviceAddress
	}
	return `lease: {default: 4h, min: 1m}
known-servers: [` + oldServer + `]
limits: {bindings-per-circuit: 4}
classes:
  - name: toys
    test: pkt.option("vendor-class-identifier").startsWith("toy")
deny: [toys]
subnets:
  - {` + own + "}\n" + strings.Join(humanize.Each(s.vlans, (*vlan).subnet), "")
}

// startNodes creates the cluster after its nodes have got their second interface.
func (s *untidySite) startNodes(t *testing.T) {
	s.rig = newBareRig(t, Options{Members: -1, IPv6: true, Config: s.config()})
	t.Cleanup(s.running.Wait)
	s.must(s.addLink(s.ctx, management))
	for _, n := range s.Nodes() {
		s.must(s.plug(s.ctx, n.Host, "eth1", management, fmt.Sprintf("10.66.0.%d/24", n.Index+1)))
		text := strings.Replace(readFile(t, n.NodeFile()), "[eth0]", "[eth0, eth1]", 1)
		s.must(os.WriteFile(n.NodeFile(), []byte(text), 0o600))
	}
	s.opts.Members = len(s.Nodes())
	s.must(s.build(s.ctx))
	s.must(s.makeCluster(s.ctx))
	s.steady(1)
	if s.service {
		settledHolder(t, s.Lab, serviceAddress, 1)
	}
	s.began = time.Now()
	s.view.Store(&siteView{})
}

func (s *untidySite) startAgents() {
	unreadable := func(err error) { s.t.Errorf("a reply cannot be read: %v", err) }
	s.inbox4 = clients.Inbox[*dhcpv4.DHCPv4]{Parse: dhcpv4.FromBytes, Exchange: stepOf, Unreadable: unreadable}
	s.inbox6 = clients.Inbox[*dhcpv6.Message]{Parse: clients.Parse6, Exchange: exchangeOf, Unreadable: unreadable}
	var err error
	s.host, err = s.AddLoad(s.ctx)
	s.must(err)
	s.agent6, _, err = s.host.ListenUDP("udp6", &net.UDPAddr{Port: dhcpv6.DefaultServerPort})
	s.must(err)
	context.AfterFunc(s.ctx, func() { s.agent6.Close() })
	s.running.Go(func() { s.inbox6.Receive(s.agent6) })
	for _, v := range s.vlans {
		if strings.HasPrefix(v.network, "10.70.") {
			v.relayFrom("$1")
		}
	}
}

// pauseNodes stops all nodes for 5 s, as a snapshot of their virtual machines does. The watch continues when
// they have had the time for an election.
func (s *untidySite) pauseNodes() {
	s.looking.Lock()
	defer s.looking.Unlock()
	s.t.Log(s.clock(), "all nodes pause")
	for _, n := range s.Nodes() {
		s.must(n.Stop())
	}
	<-time.After(5 * time.Second)
	for _, n := range s.Nodes() {
		s.must(n.Cont())
	}
	<-time.After(quorumBack)
}

// restartNodes is the rolling restart of the manual. It continues after a refusal, to find further failures.
func (s *untidySite) restartNodes() {
	for _, n := range s.Nodes() {
		out, err := n.Exec(s.ctx, s.opts.Ctl, "--socket", n.Socket(), "cluster", "upgrade", "wait", "--steady", "2s", "--within", "1m")
		if err != nil {
			s.t.Errorf("%s the rolling restart is refused: %v", s.clock(), err)
		}
		s.t.Log(s.clock(), n.Name, "restarts:", strings.TrimSpace(out))
		s.looking.Lock()
		s.restarting.Store(int64(n.Index))
		s.looking.Unlock()
		s.must(n.Terminate(s.ctx))
		<-time.After(5 * time.Second) // The machine reboots, so the other nodes notice its absence.
		s.must(n.Start())
		if err := s.WaitServing(s.ctx, n.Index); err != nil {
			s.t.Error(s.clock(), err)
		}
		s.restarting.Store(0)
	}
}

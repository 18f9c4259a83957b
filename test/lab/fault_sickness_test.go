//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// sickness is a partial failure of one node. proof.md names the reports from which many of them come.
type sickness struct {
	name     string
	follower bool // of a follower instead of the leader
	faults   bool // needs the program that injects faults, which reads a file whenever it reads its clock
	begin    func(*sickNode) error
	// cause matches an impairment on every healthy node; SICK stands for the name of the sick node.
	cause     string
	replaced  bool // another node must lead afterwards
	unready   bool // the sick node must not be ready
	uncounted bool // the cluster must not claim that it can lose another node
}

func sicknesses() []sickness {
	return slices.Concat(sickNetworks(), sickDisks(), sickProcesses())
}

func sickNetworks() []sickness {
	const closed = `n\d and n\d cannot call SICK on port 6701`
	return []sickness{
		{
			name: "the leader's peer port is closed", begin: cutOff(Cut{What: Calls, In: true}), cause: closed,
			replaced: true, unready: true, uncounted: true,
		},
		{
			name: "a follower's peer port is closed", follower: true, begin: cutOff(Cut{What: Calls, In: true}),
			cause: closed, unready: true, uncounted: true,
		},
		{
			name: "a follower cannot call", follower: true, begin: cutOff(Cut{What: Calls, Out: true}),
			cause: `SICK cannot call n\d on port 6701`, unready: true, uncounted: true,
		},
		{name: "the leader loses 30 % of its packets to peers", begin: cutOff(Cut{What: Peers, Percent: 30})},
		{
			name: "large packets to and from the leader are lost", begin: cutOff(Cut{What: Peers, Above: 1200}),
			cause: `large packets from .* to SICK are lost`, replaced: true, uncounted: true,
		},
		{name: "the leader's replies to clients are lost", begin: cutOff(Cut{What: Clients, Out: true})},
		{
			name:  "half of the leader's replies to clients are lost",
			begin: cutOff(Cut{What: Clients, Out: true, Percent: 50}),
		},
		{name: "the leader's replies to clients pass at 8 kbit/s", begin: (*sickNode).throttleReplies},
		{name: "the leader has no route to the relay agents", begin: (*sickNode).loseRoute, unready: true},
		{name: "the leader's gateway to the relay agents is dead", begin: (*sickNode).loseGateway, unready: true},
		{name: "the leader's link flaps every second", begin: (*sickNode).flap},
		{name: "a follower's link flaps every second", follower: true, begin: (*sickNode).flap},
		{name: "a firewall forgets the leader's connections", begin: (*sickNode).forgetConnections},
		{name: "every tenth packet of the leader is corrupted", begin: (*sickNode).corrupt},
		{name: "the leader's link carries 16 kbit/s", begin: (*sickNode).throttle},
	}
}

func sickDisks() []sickness {
	const slow, delay = `the disk of SICK takes [7-9]\d\d ms for a sync`, `{"SyncDelay": 700000000}`
	return []sickness{
		{name: "the leader's syncs take 700 ms", faults: true, begin: broken(delay), cause: slow, replaced: true},
		{name: "a follower's syncs take 700 ms", faults: true, follower: true, begin: broken(delay), cause: slow},
		{
			name: "the leader's disk hangs", faults: true, replaced: true, uncounted: true,
			begin: func(p *sickNode) error {
				p.later(p.node.Kill)
				return broken(`{"SyncDelay": 60000000000}`)(p)
			},
		},
		{name: "the leader's syncs take 900 ms every other second", faults: true, begin: func(p *sickNode) error {
			return p.alternate(time.Second, time.Second,
				func() error { return p.node.Break(`{"SyncDelay": 900000000}`) },
				func() error { return p.node.Break("{}") })
		}},
		{name: "the leader's disk is full", faults: true, begin: (*sickNode).fillDisk, replaced: true},
		{name: "the leader's clock jumps by an hour", faults: true, begin: broken(`{"Wall": 3600000000000}`)},
	}
}

func sickProcesses() []sickness {
	return []sickness{
		{
			name: "the leader's process is stopped", replaced: true, uncounted: true,
			begin: func(p *sickNode) error { p.later(p.node.Cont); return p.node.Stop() },
		},
		{name: "the leader runs for a fifth of the time", begin: func(p *sickNode) error {
			return p.alternate(200*time.Millisecond, 50*time.Millisecond, p.node.Stop, p.node.Cont)
		}},
		{name: "the leader has no file descriptor left", begin: (*sickNode).useUpDescriptors},
		{name: "a follower crashes every second", follower: true, begin: func(p *sickNode) error {
			return p.alternate(100*time.Millisecond, time.Second, p.node.Kill, p.node.Start)
		}},
		{
			name: "the leader dies, and calls to it time out", replaced: true, uncounted: true,
			begin: func(p *sickNode) error { return errors.Join(cutOff(Cut{What: Peers})(p), p.node.Kill()) },
		},
		{
			name: "the leader dies while idle connections occupy all peer ports", replaced: true,
			begin: func(p *sickNode) error { return errors.Join(p.occupyPeerPorts(), p.node.Kill()) },
		},
	}
}

// sickNode is a node with a sickness.
type sickNode struct {
	*rig
	node    *Node
	repairs []func() error
}

// later adds a step to the cure.
func (p *sickNode) later(repair func() error) { p.repairs = append(p.repairs, repair) }

// cure repairs the node, and starts it if it is not running.
func (p *sickNode) cure() {
	repairs := p.repairs
	p.repairs = nil
	for _, repair := range slices.Backward(repairs) {
		if err := repair(); err != nil && !errors.Is(err, ErrStopped) {
			p.t.Error(err)
		}
	}
	if !p.node.Running() {
		p.must(p.node.Start())
	}
}

// exec runs a shell command on the machine of the node.
func (p *sickNode) exec(script string) error {
	_, err := p.node.Exec(p.t.Context(), "sh", "-c", script)
	return err
}

func cutOff(c Cut) func(*sickNode) error {
	return func(p *sickNode) error {
		p.later(func() error { return p.Heal(p.t.Context(), p.node.Index) })
		return p.Cut(p.t.Context(), p.node.Index, c)
	}
}

func broken(faults string) func(*sickNode) error {
	return func(p *sickNode) error {
		p.later(func() error { return p.node.Break("{}") })
		return p.node.Break(faults)
	}
}

// alternate calls begin and end in turn until the cure, and waits for sick and well after them.
func (p *sickNode) alternate(sick, well time.Duration, begin, end func() error) error {
	ctx, cancel := context.WithCancel(p.t.Context())
	ended := make(chan error, 1)
	p.later(func() error { cancel(); return <-ended })
	wait := func(d time.Duration) {
		select {
		case <-ctx.Done():
		case <-time.After(d):
		}
	}
	go func() {
		var err error
		for err == nil && ctx.Err() == nil {
			err = begin()
			wait(sick)
			err = errors.Join(err, end())
			wait(well)
		}
		ended <- err
	}()
	return nil
}

func (p *sickNode) flap() error {
	ctx, i := p.t.Context(), p.node.Index
	return p.alternate(time.Second, time.Second,
		func() error { return p.Partition(ctx, i, Peers|Clients) }, func() error { return p.Heal(ctx, i) })
}

// filter applies nft rules to the packets that the node sends. The cure fails unless one of their counters has
// counted a packet.
func (p *sickNode) filter(rules string) error {
	p.later(func() error {
		return p.exec("nft list table ip sick | grep -q 'packets [1-9]' && nft delete table ip sick")
	})
	return p.exec("nft 'table ip sick { chain out { type filter hook output priority 0; " + rules + "; }; }'")
}

// forgetConnections drops the packets of the connections that exist. New connections work.
func (p *sickNode) forgetConnections() error {
	out, err := p.node.Exec(p.t.Context(), "ss", "-Htn", "state", "established")
	var ports []string
	for _, m := range regexp.MustCompile(`:(\d{5})\b`).FindAllStringSubmatch(out, -1) {
		ports = append(ports, m[1])
	}
	if len(ports) < 2 {
		return errors.Join(err, fmt.Errorf("no connections to the other nodes in %q", out))
	}
	list := strings.Join(slices.Compact(slices.Sorted(slices.Values(ports))), ", ")
	return p.filter("tcp sport { " + list + " } counter drop; tcp dport { " + list + " } counter drop")
}

// corrupt changes an octet of the payload. Virtual interfaces do not verify checksums, so the octet arrives.
func (p *sickNode) corrupt() error {
	const tenth = "meta l4proto tcp oifname eth0 meta length > 70 numgen random mod 10 == 0"
	return p.filter(tenth + " counter @th,360,8 set 0x67")
}

func (p *sickNode) throttle() error {
	p.later(func() error { return p.exec("tc qdisc del dev eth0 root") })
	return p.exec("tc qdisc replace dev eth0 root tbf rate 16kbit burst 2kb latency 2s")
}

func (p *sickNode) fillDisk() error {
	filler := filepath.Join(p.node.Data(), "filler")
	p.later(func() error { return os.Remove(filler) })
	return p.exec("! head -c 200m /dev/zero >" + filler)
}

func (p *sickNode) useUpDescriptors() error {
	undo, err := p.node.UseUpDescriptors()
	if err == nil {
		p.later(undo)
	}
	return err
}

// throttleReplies limits only the datagrams that the node sends, so that it stays a healthy leader.
func (p *sickNode) throttleReplies() error {
	p.later(func() error {
		return p.exec("tc -s qdisc show dev eth0 | grep -q 'overlimits [1-9]' && tc qdisc del dev eth0 root")
	})
	return p.exec("tc qdisc add dev eth0 root handle 1: htb && " +
		"tc class add dev eth0 parent 1: classid 1:2 htb rate 8kbit burst 400 cburst 400 quantum 400 && " +
		"tc filter add dev eth0 parent 1: protocol ip u32 match ip protocol 17 0xff flowid 1:2")
}

// loseRoute removes the node's route to the relay agents.
func (p *sickNode) loseRoute() error {
	p.later(func() error { return p.exec("ip route replace " + loadRoute) })
	return p.exec("ip route replace unreachable 10.70.0.0/16")
}

// loseGateway routes the node's replies through an address that nobody has.
func (p *sickNode) loseGateway() error {
	p.later(func() error { return p.exec("ip route replace " + loadRoute) })
	return p.exec("ip route replace 10.70.0.0/16 via 10.67.0.249")
}

// occupyPeerPorts opens connections that send nothing, as port scanners and health checks do.
func (p *sickNode) occupyPeerPorts() error {
	return p.host.In(func() error {
		for i := range 3 * 300 {
			c, err := net.DialTimeout("tcp", p.Node(i%3+1).Addr+":6701", 10*time.Second)
			if err != nil {
				return err
			}
			p.later(c.Close)
		}
		return nil
	})
}

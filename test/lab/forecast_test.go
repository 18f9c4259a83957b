//go:build lab

package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"port67/ops/load"
)

const (
	agentsPerSite  = 3
	serviceAddress = "10.67.0.67"
)

// randomSite has relay agents with random helper addresses, and random defects.
type randomSite struct {
	first   int // the index of its first relay agent; agent k serves 10.70.k.0/24
	agents  []load.Relay
	cut     [2]int // two nodes that cannot call each other; zeros: none
	noRoute [2]int // a node, and an agent that it has no route to; node 0: none
}

func drawSite(dice *rand.Rand, first, nodes int, serving []int) randomSite {
	s := randomSite{first: first}
	for k := first; k < first+agentsPerSite; k++ {
		agent := via(fmt.Sprintf("10.70.%d.1", k))
		for _, i := range dice.Perm(len(serving))[:1+dice.IntN(len(serving))] {
			agent.Servers = append(agent.Servers, addrOf(serving[i]))
		}
		if dice.IntN(6) == 0 {
			agent.Servers = []netip.Addr{netip.MustParseAddr(serviceAddress)}
		} else if len(agent.Servers) > 1 && dice.IntN(4) == 0 {
			s.noRoute = [2]int{int(agent.Servers[0].As4()[3]) - 1, k}
		}
		s.agents = append(s.agents, agent)
	}
	if ends := dice.Perm(nodes); dice.IntN(3) == 0 {
		s.cut = [2]int{ends[0] + 1, ends[1] + 1}
	}
	return s
}

// forecastTally counts the comparisons, one for each relay agent and failure.
type forecastTally struct{ served, unserved, pessimistic atomic.Int64 }

// TestForecast builds random sites, asks for the forecast, stops each node and each room, and compares. The
// sample is one site.
func TestForecast(t *testing.T) {
	layouts, sites := [][]string{
		{"east", "west", "witness"}, {"east", "west", "north"}, {"east", "east", "west"},
		{"east", "east", "west", "west", "witness"}, {"east", "east", "west", "west", "north"},
		{"east", "east", "west", "witness"},
	}, 5
	if !full() {
		layouts, sites = layouts[:1], 1
	}
	var tally forecastTally
	t.Cleanup(func() {
		t.Logf("FIGURE %d sites: %d served and %d unserved as forecast, %d served against the forecast",
			len(layouts)*sites, tally.served.Load(), tally.unserved.Load(), tally.pessimistic.Load())
	})
	for seed, rooms := range layouts {
		t.Run(strings.Join(rooms, ","), func(t *testing.T) {
			t.Parallel()
			o := Options{Nodes: len(rooms), NodeFiles: map[int]string{}, Config: "subnets:\n"}
			o.Config += "  - {prefix: 10.67.0.0/16, service-address: " + serviceAddress + "}\n"
			var serving []int
			for i, room := range rooms {
				if o.NodeFiles[i+1] = "room: " + room + "\n"; room == "witness" {
					o.NodeFiles[i+1] += "witness: on\n"
				} else {
					serving = append(serving, i+1)
				}
			}
			var all []randomSite
			lo, dice := load.Options{NoUnicast: true}, rand.New(rand.NewPCG(67, uint64(seed)))
			for range sites {
				all = append(all, drawSite(dice, len(lo.Relays), len(rooms), serving))
				lo.Relays = append(lo.Relays, all[len(all)-1].agents...)
			}
			for k := range lo.Relays {
				o.Config += fmt.Sprintf("  - {prefix: 10.70.%[1]d.0/24, pools: [10.70.%[1]d.10-10.70.%[1]d.250]}\n", k)
			}
			r := newRig(t, o, lo)
			for i := range all {
				r.playSite(&all[i], rooms, &tally)
			}
		})
	}
}

// playSite sets up the defects of a site, stops each node and each room with several nodes, and repairs the site.
func (r *rig) playSite(s *randomSite, rooms []string, tally *forecastTally) {
	ctx := r.t.Context()
	r.t.Logf("site %+v", *s)
	if s.cut[0] != 0 {
		r.must(r.Cut(ctx, s.cut[0], Cut{What: Peers, With: s.cut[1]}))
		defer func() { r.must(r.Heal(ctx, s.cut[0])) }()
	}
	if s.noRoute[0] != 0 {
		_, err := r.Node(s.noRoute[0]).Exec(ctx, "ip", "route", "add", "unreachable", fmt.Sprintf("10.70.%d.0/24", s.noRoute[1]))
		r.must(err)
	}
	var failures [][]int
	for i, room := range rooms {
		failures = append(failures, []int{i + 1})
		if i > 0 && rooms[i-1] == room {
			failures = append(failures, []int{i, i + 1})
		}
	}
	for _, lost := range failures {
		name := r.Node(lost[0]).Name
		if len(lost) > 1 {
			name = rooms[lost[0]-1]
		}
		promised := r.forecast(s, name)
		for _, i := range lost {
			r.must(r.Node(i).Kill())
		}
		r.compare(s, name, promised, tally)
		for _, i := range lost {
			r.must(r.Node(i).Start())
		}
	}
}

// newcomers starts one client for each relay agent of a site.
func (r *rig) newcomers(s *randomSite) (crowds []*load.Crowd) {
	for k := range s.agents {
		plan := load.Plan{Silent: true, Habits: load.Habits{Impatient: true}}
		crowds = append(crowds, r.load.Add(load.Group{Clients: 1, Via: []int{s.first + k}, Plan: plan}))
	}
	return crowds
}

// forecast waits until all nodes and relay agents work, and returns for each agent whether any node promises
// that its clients survive the loss of a node or a room.
func (r *rig) forecast(s *randomSite, lost string) (promised [agentsPerSite]bool) {
	r.pass(8 * time.Second) // A broken line is reported some seconds after its ends have started.
	for _, c := range r.newcomers(s) {
		r.bound(c, 1)
	}
	for _, n := range r.Nodes() {
		r.must(Poll(r.t.Context(), "the forecast of "+n.Name, 2*time.Minute, func(ctx context.Context) error {
			var status struct {
				Unjudged []string `json:"unjudged_subnets"`
				Losses   []struct {
					Node, Room string
					Stops      bool     `json:"quorum_lost"`
					Subnets    []string `json:"subnets"`
					Unproven   []string `json:"unproven_subnets"`
				}
				Impairments []struct{ Kind string }
			}
			out, err := r.Ctl(ctx, n.Index, "cluster", "status", "-o", "json")
			if err != nil || json.Unmarshal([]byte(out), &status) != nil {
				return fmt.Errorf("%q: %w", out, err)
			}
			for _, l := range status.Losses {
				if l.Node+l.Room != lost || slices.Contains(status.Impairments, struct{ Kind string }{"subnet"}) {
					continue
				}
				for k := range promised {
					named := slices.Concat(l.Subnets, l.Unproven, status.Unjudged)
					promised[k] = promised[k] || !l.Stops && !slices.Contains(named, fmt.Sprintf("10.70.%d.0/24", s.first+k))
				}
				return nil
			}
			return fmt.Errorf("no forecast for %s, or a subnet gets no answer: %s", lost, out)
		}))
	}
	return promised
}

// compare starts new clients after a failure. Those with a promise must get an address.
func (r *rig) compare(s *randomSite, lost string, promised [agentsPerSite]bool, tally *forecastTally) {
	crowds := r.newcomers(s)
	for k, c := range crowds {
		if promised[k] {
			ctx, cancel := context.WithTimeout(r.t.Context(), 90*time.Second)
			if c.WaitBound(ctx, 1) != nil {
				r.t.Errorf("too optimistic: without %s, the client of agent %d gets no address", lost, s.first+k)
			}
			cancel()
			tally.served.Add(1)
		}
	}
	if slices.Contains(promised[:], false) {
		r.pass(4 * time.Second)
	}
	for k, c := range crowds {
		switch {
		case promised[k]:
		case c.Report().Bound == 0:
			tally.unserved.Add(1)
		default:
			r.t.Logf("without %s, the client of agent %d gets an address against the forecast", lost, s.first+k)
			tally.pessimistic.Add(1)
		}
	}
}

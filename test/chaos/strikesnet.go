package main

import (
	"context"
	"fmt"
	"math/rand/v2"

	"port67/test/lab"
)

// kernelFeatures are the optional features of the kernel.
type kernelFeatures struct{ netem bool }

// explore detects the kernel's features.
func (s *experiment) explore(ctx context.Context) (a kernelFeatures) {
	_, err := s.Relay().Exec(ctx, "tc", "qdisc", "replace", "dev", "eth1", "root", "netem", "delay", "1ms")
	if err == nil {
		a.netem = true
		_, err = s.Relay().Exec(ctx, "tc", "qdisc", "del", "dev", "eth1", "root")
	}
	if err != nil {
		s.say("no netem: %s", short(err))
	}
	return a
}

func noNetem(s *experiment) string {
	if s.can.netem {
		return ""
	}
	return "this kernel has no netem; packets are lost by nftables, and late behind a slow link"
}

func fewNodes(s *experiment) string {
	if len(s.members) > 3 {
		return ""
	}
	return "a ring of three nodes is fully connected"
}

func noRacks(s *experiment) string {
	if s.o.racks > 0 {
		return ""
	}
	return "all nodes are on one link"
}

// darkRack cuts a rack off from the other racks and from the clients.
func darkRack(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
	rack := 1 + dice.IntN(s.o.racks)
	return fmt.Sprint("rack ", rack), s.Uplink(ctx, rack, false)
}

func cutting(who nodePicker, c lab.Cut) strike {
	return each(who, func(ctx context.Context, s *experiment, m *member, _ *rand.Rand) error {
		m.cut = true
		return s.Cut(ctx, m.Index, c)
	})
}

// blocking blocks some of the calls from and to one node, for all connections or only for new ones.
func blocking(who nodePicker) strike {
	return func(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
		what, said := lab.Calls, ","
		if dice.IntN(4) == 0 {
			what, said = lab.NewCalls, ", only new connections,"
		}
		hit, err := each(who, func(ctx context.Context, s *experiment, m *member, dice *rand.Rand) error {
			var cuts []lab.Cut
			for _, other := range s.members {
				ways := dice.IntN(4)
				if c := (lab.Cut{What: what, With: other.Index, In: ways&1 != 0, Out: ways&2 != 0}); other != m &&
					ways != 0 {
					cuts = append(cuts, c)
					said += []string{1: " from ", 2: " to ", 3: " from and to "}[ways] + other.Name
				}
			}
			m.cut = true
			return s.Cut(ctx, m.Index, cuts...)
		})(ctx, s, dice)
		return hit + said, err
	}
}

// parting partitions each pair of nodes for which inTouch returns false. The nodes are numbered in a random
// order.
func parting(inTouch func(a, b, nodes int) bool) strike {
	return func(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
		order := dice.Perm(len(s.members))
		said := ""
		for a, i := range order {
			var cuts []lab.Cut
			for b, j := range order {
				if a != b && !inTouch(a, b, len(order)) {
					cuts = append(cuts, lab.Cut{What: lab.Peers, With: s.members[j].Index})
				}
			}
			s.members[i].cut = true
			if err := s.Cut(ctx, s.members[i].Index, cuts...); err != nil {
				return "", err
			}
			said += " " + s.members[i].Name
		}
		return "in the order" + said, nil
	}
}

func halves(a, b, n int) bool { return (a < n/2) == (b < n/2) }

// bridge leaves one node connected to all others, and the others connected only to that node.
func bridge(a, b, _ int) bool { return a == 0 || b == 0 }

func ring(a, b, n int) bool { return (a+1)%n == b || (b+1)%n == a }

// losing makes every node lose a share of its packets.
func losing(what lab.Traffic) strike {
	return func(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
		percent := 5 + dice.IntN(30)
		_, err := cutting(everyone, lab.Cut{What: what, Percent: percent})(ctx, s, dice)
		return fmt.Sprintf("%d %%, both ways, at every node", percent), err
	}
}

func netem(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
	return s.queue(ctx, dice, "netem", "delay", fmt.Sprintf("%dms", 20+dice.IntN(400)), "50ms", "loss", "5%",
		"duplicate", "5%", "reorder", "10%")
}

// slowLink queues the packets of a node for up to half a second.
func slowLink(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
	rate := fmt.Sprintf("%dkbit", 150+dice.IntN(400))
	return s.queue(ctx, dice, "tbf", "rate", rate, "burst", "4kb", "latency", "500ms")
}

// queue gives a node's interface another queueing discipline.
func (s *experiment) queue(ctx context.Context, dice *rand.Rand, args ...string) (string, error) {
	hit := s.some(dice, 1)
	for _, m := range hit {
		m.slow = true
		argv := append([]string{"qdisc", "replace", "dev", "eth0", "root"}, args...)
		if _, err := m.Exec(ctx, "tc", argv...); err != nil {
			return "", err
		}
	}
	return fmt.Sprint(names(hit), " ", args), nil
}

// quicken reverts queue.
func (s *experiment) quicken(ctx context.Context, m *member) error {
	if !m.slow {
		return nil
	}
	m.slow = false
	_, err := m.Exec(ctx, "tc", "qdisc", "del", "dev", "eth0", "root")
	return err
}

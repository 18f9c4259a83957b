package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	adminv1 "port67/proto/admin/v1"
)

// transferMax is the maximum time that an administrator waits for a transfer of leadership.
const transferMax = 10 * time.Second

// transfer asks one node to hand leadership to another, and describes the result. A refusal is a valid
// result, because there may be no node that can lead or that can be asked.
func transfer(ctx context.Context, asked, to *member) string {
	ctx, cancel := context.WithTimeout(ctx, transferMax)
	defer cancel()
	_, err := adminv1.NewClusterServiceClient(asked.conn).TransferLeadership(ctx,
		&adminv1.TransferLeadershipRequest{Node: to.Name})
	if err != nil {
		return fmt.Sprintf("to %s: not done: %s", to.Name, short(err))
	}
	return "to " + to.Name
}

// moveLeader performs a normal leadership transfer.
func moveLeader(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
	hit := s.some(dice, 1)
	if len(hit) == 0 {
		return names(hit), nil
	}
	return transfer(ctx, hit[0], hit[0]), nil
}

// moveLeaderTo hands leadership to a node that has just become unable to lead. Sometimes it then cuts the
// leader off from its majority while the transfer is pending.
func moveLeaderTo(bad harm) strike {
	return func(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
		from := leader(ctx, s, dice)
		fit := s.some(dice, len(s.members))
		if len(fit) < 2 || len(from) == 0 {
			return names(fit), nil
		}
		to := fit[0]
		if to == from[0] {
			to = fit[1]
		}
		if err := bad(ctx, s, to, dice); err != nil {
			return "", err
		}
		if dice.IntN(2) == 0 {
			return transfer(ctx, from[0], to), nil
		}
		said := make(chan string, 1)
		go func() { said <- transfer(ctx, from[0], to) }()
		err := pass(ctx, time.Duration(dice.IntN(300))*time.Millisecond)
		var others []string
		for _, m := range fit {
			if m != to && m != from[0] && err == nil && m.fit() {
				others = append(others, m.Name)
				err = m.halt()
			}
		}
		return fmt.Sprintf("%s; the others stopped meanwhile: %s", <-said, strings.Join(others, ", ")), err
	}
}

func stopped(_ context.Context, _ *experiment, m *member, _ *rand.Rand) error { return m.halt() }

func slowed(_ context.Context, _ *experiment, m *member, dice *rand.Rand) error {
	m.wrong.SyncDelay = time.Duration(200+dice.IntN(1500)) * time.Millisecond
	return m.tell()
}

// moveLeaderTwice simulates two administrators who transfer leadership to different nodes, at the same time
// or in quick succession.
func moveLeaderTwice(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
	hit := s.some(dice, 2)
	if len(hit) < 2 {
		return names(hit), nil
	}
	said := make([]string, len(hit))
	var all sync.WaitGroup
	for i, m := range hit {
		if err := pass(ctx, time.Duration(dice.IntN(200))*time.Millisecond); err != nil {
			return "", err
		}
		all.Go(func() { said[i] = transfer(ctx, hit[0], m) })
	}
	all.Wait()
	return strings.Join(said, ", "), nil
}

// moveLeaderInElection kills the leader, and requests a transfer to each of the other nodes during the
// election.
func moveLeaderInElection(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
	who, err := killing(leader)(ctx, s, dice)
	said := []string{who + " killed"}
	for _, m := range s.some(dice, len(s.members)) {
		err = pass(ctx, time.Duration(dice.IntN(600))*time.Millisecond)
		if err != nil {
			break
		}
		within, cancel := context.WithTimeout(ctx, 2*time.Second)
		said = append(said, transfer(within, m, m))
		cancel()
	}
	return strings.Join(said, ", "), err
}

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"

	"port67/test/lab"
)

func slowDisk(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
	delay := time.Duration(20+dice.IntN(600)) * time.Millisecond
	who, err := each([]nodePicker{one, leader, everyone}[dice.IntN(3)],
		func(_ context.Context, _ *experiment, m *member, _ *rand.Rand) error {
			m.wrong.SyncDelay = delay
			return m.tell()
		})(ctx, s, dice)
	return fmt.Sprintf("%v for each write at %s", delay, who), err
}

// slowLeader delays the leader's writes for almost as long as a node tolerates (safety.md G3).
func slowLeader(_ context.Context, _ *experiment, m *member, _ *rand.Rand) error {
	m.wrong.SyncDelay = 700 * time.Millisecond
	return m.tell()
}

// hangingDisk blocks a write for longer than a node tolerates (safety.md G3).
func hangingDisk(m *member) { m.excuse, m.wrong.SyncDelay = "the disk does not answer", time.Minute }

// failingDisk makes a write fail, after which the node must exit (safety.md G4).
func failingDisk(m *member) {
	m.excuse, m.wrong.SyncFails = "write failure injected by the faults file", true
}

// spoiling breaks the disk of a node, often the leader's.
func spoiling(how func(*member)) strike {
	return func(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
		who := []nodePicker{one, leader}[dice.IntN(2)]
		return each(who, func(_ context.Context, _ *experiment, m *member, _ *rand.Rand) error {
			how(m)
			return m.tell()
		})(ctx, s, dice)
	}
}

// filling leaves little or no free space on the file systems of some nodes. Without any free space, a node
// may exit (safety.md G4).
func filling(who nodePicker) strike {
	return func(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
		left := []int{0, 500, 2048, 6000}[dice.IntN(4)]
		hit, err := each(who, func(ctx context.Context, _ *experiment, m *member, _ *rand.Rand) error {
			m.excuse = "no space left on device"
			_, err := m.Exec(ctx, "sh", "-c", `cd "$0" && much=$(($(df --output=avail -k . | tail -1) - $1))
			[ $much -le 0 ] || head -c ${much}k /dev/zero >filler || true`, m.Data(), fmt.Sprint(left))
			return err
		})(ctx, s, dice)
		return fmt.Sprintf("%d KiB left at %s", left, hit), err
	}
}

// setBack restores an earlier copy of a node's data folder, as if its virtual machine were rolled back to a
// snapshot. The node must detect this and become a new member (safety.md §6), which it may do once per hour.
func setBack(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
	var m *member
	for _, other := range s.some(dice, len(s.members)) {
		if !other.setBack {
			m = other
		}
	}
	if m == nil {
		return "not again: every node was set back within the hour", nil
	}
	early := filepath.Join(m.Dir, "early")
	lived := time.Duration(2+dice.IntN(10)) * time.Second
	m.setBack = true
	err := inOrder(
		m.kill,
		func() error { return os.RemoveAll(early) },
		func() error { return os.CopyFS(early, os.DirFS(m.Data())) },
		func() error { return m.start(s.dice) },
		func() error { return s.steady(ctx) },
		func() error { return pass(ctx, lived) },
		m.kill,
		func() error { return empty(m.Data()) },
		func() error { return os.CopyFS(m.Data(), os.DirFS(early)) },
		func() error { return m.start(s.dice) },
		func() error {
			return lab.Poll(ctx, "a new member in place of "+m.Name, patience, func(context.Context) error {
				if !strings.Contains(m.Log(), "rejoined as a new member") {
					return fmt.Errorf("%s has not become one", m.Name)
				}
				return nil
			})
		})
	return fmt.Sprintf("%s by more than %v", m.Name, lived), err
}

// inOrder runs the steps in order, and stops at the first error.
func inOrder(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// exchange removes a member permanently, and lets a new node join under the same name.
func exchange(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
	hit := s.some(dice, 2)
	old, other := hit[0], hit[1]
	old.away = true
	// On a slow machine, a step may outlast the timeout of its command, so it is retried if necessary.
	err := lab.Poll(ctx, old.Name+" is removed and ends", patience, func(ctx context.Context) error {
		if !old.Running() {
			return nil
		}
		_, err := s.Ctl(ctx, other.Index, "cluster", "remove", old.Name, "--yes")
		return errors.Join(err, errors.New("it runs"))
	})
	if err != nil {
		return "", err
	}
	err = lab.Poll(ctx, "another "+old.Name+" joins", patience, func(context.Context) error {
		if old.Running() {
			return nil
		}
		return errors.Join(empty(old.Data()), s.Grow(ctx, old.Index))
	})
	old.away = false
	return old.Name, err
}

// empty removes the contents of a folder, which may be a mount point.
func empty(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
	}
	return err
}

package stories

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"google.golang.org/grpc"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/membership/redundancy"
)

// This file plays the steps for take-overs without a majority.

// askTakeOver gives the command once, and does not wait. The operator sits at the machine, without admin.crt.
func (m *machine) askTakeOver() error {
	p := m.running.Load()
	if p == nil {
		return errDown
	}
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		_, err := p.Cluster().TakeOver(ctx, redundancy.TakeOverRequest{})
		m.w.log.Info("ASKED", "machine", m.name, "error", err)
	}()
	return nil
}

// hasTakenOver reports whether a process serves in the recovery of a take-over.
func hasTakenOver(p *process) bool { return p != nil && p.Cluster().InTouch() && p.m.recovers() }

// joinByHand ends the advice of a node that a running member does not know.
const joinByHand = "move its data aside, and join with the token"

// followAdvice replaces the node if its status says so, and otherwise does nothing.
func (m *machine) followAdvice() error {
	isAdvised := func() bool {
		p := m.running.Load()
		return p != nil && strings.Contains(p.Cluster().Status().Obstacle, joinByHand)
	}
	if !m.w.happens(15*time.Second, isAdvised) {
		return nil
	}
	if err := errors.Join(m.remove(), m.wipe()); err != nil {
		return err
	}
	return m.join()
}

// expectStranger requires that the node refuses a take-over, and that its status says the same.
func (m *machine) expectStranger() error {
	for range 5 {
		p := m.running.Load()
		_, err := p.Cluster().TakeOver(context.Background(), redundancy.TakeOverRequest{ValidateOnly: true})
		obstacle := p.Cluster().Status().Obstacle
		if !strings.Contains(fmt.Sprint(err), joinByHand) || !strings.Contains(obstacle, joinByHand) {
			return fmt.Errorf("got the error %q and the obstacle %q, want %q in both", fmt.Sprint(err), obstacle, joinByHand)
		}
		pass(time.Second)
	}
	return nil
}

// commit insists on a command at this node.
func (m *machine) commit(c storage.Command) error {
	return insist(func(ctx context.Context) error {
		p := m.running.Load()
		if p == nil {
			return errDown
		}
		_, err := p.Cluster().Propose(ctx, c)
		return err
	})
}

func (m *machine) openPools() error { return m.commit(storage.EndRecovery{Probe: true}) }

func (m *machine) confirm() error { return m.commit(storage.ConfirmRestore{Credentials: true}) }

// awaitOpenPool waits until the pool of the newcomers is open. Those of the rivals open at the same time.
func (m *machine) awaitOpenPool() error {
	isOpen := func() (open bool) {
		m.running.Load().Cluster().Read(func(v storage.View) {
			pool, _ := v.Config().PoolOf(netip.AddrFrom4([4]byte{10, calm, 0, firstHost}))
			open = v.ClosedUntil(pool) == 0
		})
		return open
	}
	if !m.w.happens(patience, isOpen) {
		return errors.New("the pool stays closed")
	}
	return nil
}

func (m *machine) expectNoRecovery() error {
	if m.w.happens(5*time.Second, m.recovers) {
		return errors.New("the pools are closed")
	}
	return nil
}

// expectRejoined returns a step that requires that the node has replaced a member, or has not.
func expectRejoined(want bool) func(*machine) error {
	return func(m *machine) error {
		if got := m.seenBy(m.running.Load()).Node.Was != ""; got != want {
			return fmt.Errorf("%s is a new member: got %t, want %t", m.name, got, want)
		}
		return nil
	}
}

// expectMembersOnce requires that the status of the node lists no machine twice.
func (m *machine) expectMembersOnce() error {
	seen := map[string]bool{}
	for _, row := range m.running.Load().Cluster().Status().Members {
		if seen[row.Node.Name] && !row.Node.Removed {
			return fmt.Errorf("the status lists %s twice", row.Node.Name)
		}
		seen[row.Node.Name] = seen[row.Node.Name] || !row.Node.Removed
	}
	return nil
}

func (m *machine) noteIndex() error {
	m.w.index = m.running.Load().Cluster().Status().AppliedIndex
	return nil
}

func (m *machine) expectHigherIndex() error {
	if got := m.running.Load().Cluster().Status().AppliedIndex; got <= m.w.index {
		return fmt.Errorf("got the index %d, want one above %d", got, m.w.index)
	}
	return nil
}

// expectWithheld requires that admin.crt works only after a confirmation.
func (m *machine) expectWithheld() error {
	ask := func(conn *grpc.ClientConn) error {
		_, err := adminv1.NewClusterServiceClient(conn).GetStatus(context.Background(), &adminv1.GetStatusRequest{})
		return err
	}
	if err := m.running.Load().call(ask); !strings.Contains(fmt.Sprint(err), "recovery confirm") {
		return fmt.Errorf("got the error %q, want one that names the confirmation", fmt.Sprint(err))
	}
	return errors.Join(m.confirm(), m.running.Load().call(ask))
}

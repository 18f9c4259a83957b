package stories

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/membership"
	"port67/storage/membership/redundancy"
)

// This file plays the steps for n1 and n2 as a pair with an arbiter (see the package comment).

const (
	// pairLease is the lease time of the tenants of a pair.
	pairLease = 30 * time.Second
	// pairPatience covers a check of the arbiter, the wait of a take-over by hand, or a recovery.
	pairPatience = 2 * time.Minute
)

func (w *world) pairStep(verb string, args []string) error {
	if w.arbiter == nil && !(w.rivals && verb == "served") {
		return errors.New("this step needs use-arbiter: see story_test.go")
	}
	switch verb {
	case "served":
		var clients sync.WaitGroup
		clients.Go(func() { w.newcomer(quiet, false) })
		clients.Go(func() { w.newcomer(quiet, true) })
		clients.Wait()
	case "protected":
		return w.await(w.checkProtection)
	case "warned":
		return w.await(func(_ context.Context, p *process) error { return p.checkWarnings(args) })
	case "no-take-over":
		return checkAll(w.machines, checkNoTakeOver)
	case "reunite":
		return w.reunite()
	case "upgrade":
		w.level = 0
	case "finalize":
		return w.onLeader(finalize)
	}
	return nil
}

// switchOnRivals starts clients of both families that compete for small pools. In a pair with an arbiter,
// each reaches only one node.
func (w *world) switchOnRivals() {
	for i := range 8 {
		var only netip.Addr
		if w.arbiter != nil {
			only = w.machines[i/2%2].address
		}
		go w.sendVisitors(tight, i%2 == 0, only)
	}
}

// partner returns the other machine of the pair.
func (m *machine) partner() *machine {
	if m == m.w.machines[0] {
		return m.w.machines[1]
	}
	return m.w.machines[0]
}

// leads reports whether the node has a quorum as the leader.
func (m *machine) leads() bool {
	p := m.running.Load()
	return p != nil && p.Cluster().Leads() && p.Cluster().InTouch()
}

// isOnlyVoter reports whether the node is the only voter in its own view.
func (m *machine) isOnlyVoter() bool {
	p := m.running.Load()
	if p == nil {
		return false
	}
	return !slices.ContainsFunc(p.Cluster().Status().Members, func(r membership.Member) bool {
		return r.Voter != (r.Node.Name == m.name && !r.Node.Removed)
	})
}

func (m *machine) recovers() (recovers bool) {
	if p := m.running.Load(); p != nil {
		p.Cluster().Read(func(v storage.View) { recovers = v.Recovery() != 0 })
	}
	return recovers
}

// watchPair ends the world if both nodes serve alone with open pools, even if no address is given twice.
func (w *world) watchPair() {
	a, b := w.machines[0], w.machines[1]
	for range time.Tick(100 * time.Millisecond) {
		if a.leads() && b.leads() && a.isOnlyVoter() && b.isOnlyVoter() && !a.recovers() && !b.recovers() {
			w.end(errors.New("split: both nodes serve alone"))
		}
	}
}

// await waits until a check holds for all running nodes.
func (w *world) await(check func(context.Context, *process) error) (err error) {
	w.happens(pairPatience, func() bool {
		err = checkAll(w.machines, check)
		return err == nil
	})
	return err
}

func (w *world) checkProtection(_ context.Context, p *process) error {
	s := p.Cluster().Status()
	var ticket string
	p.Cluster().Read(func(v storage.View) { ticket = v.Ticket() })
	if !s.Arbiter.Ready || !w.arbiter.holds(s.ClusterID, ticket) {
		return fmt.Errorf("the pair does not survive the loss of a node: ticket %q, %+v", ticket, s.Arbiter)
	}
	return nil
}

// checkWarnings returns an error unless the status names exactly these nodes as unable to win.
func (p *process) checkWarnings(want []string) error {
	outlook := p.Cluster().Status().Arbiter
	var got []string
	for _, problem := range outlook.Problems {
		got = append(got, problem.Node)
	}
	slices.Sort(got)
	if outlook.Ready || !slices.Equal(got, want) {
		return fmt.Errorf("got %+v, want problems of %v", outlook, want)
	}
	return nil
}

func checkNoTakeOver(_ context.Context, p *process) error {
	if name := p.Cluster().Status().Arbiter.TookOver; name != "" || p.m.isOnlyVoter() {
		return fmt.Errorf("a node has taken over: %q", name)
	}
	return nil
}

// expectWin requires that the node serves alone, and records its automatic take-over.
func (m *machine) expectWin() error {
	if !m.w.happens(servedWithin, func() bool {
		return m.leads() && m.isOnlyVoter() && m.running.Load().Cluster().Status().Arbiter.TookOver == m.name
	}) {
		return errors.New("the node has not taken over automatically")
	}
	return nil
}

// expectNoQuorum requires that the node stays without a quorum for longer than a take-over needs.
func (m *machine) expectNoQuorum() error {
	pass(4 * time.Second) // A node needs 3 s to notice the loss.
	if m.w.happens(8*time.Second, func() bool {
		p := m.running.Load()
		return p != nil && p.Cluster().InTouch()
	}) {
		return errors.New("the node has a quorum")
	}
	return nil
}

// expectAsking returns a step that requires that the status announces an automatic take-over, or does not.
func expectAsking(want bool) func(*machine) error {
	return func(m *machine) error {
		if got := m.running.Load().Cluster().Status().Arbiter.Asks; got != want {
			return fmt.Errorf("the status announces an automatic take-over: got %t, want %t", got, want)
		}
		return nil
	}
}

func (m *machine) expectRecovery() error {
	if !m.w.happens(time.Second, m.recovers) {
		return errors.New("no recovery has begun")
	}
	return nil
}

// freeze separates the machine from its partner, the clients and the arbiter, which get its calls at mend.
func (m *machine) freeze() error {
	m.w.net.cut(m.settings.PeerListen.String())
	m.unplugged.Store(true)
	m.losesReplies.Store(true)
	m.frozen.Store(true)
	return nil
}

// A take-over asks three times for signs from clients. A winner can stall at these questions.
const (
	beforeClaim = 1
	beforeSave  = 3 // The claim is made, but not saved yet.
)

// armStall is called when the node learns of a win.
func (m *machine) armStall() { m.stallIn.CompareAndSwap(0, m.stallAt.Load()) }

// stallIfDue stops the calling goroutine until the step wake.
func (m *machine) stallIfDue() {
	if m.stallIn.Load() <= 0 || m.stallIn.Add(-1) > 0 {
		return
	}
	m.w.log.Info("STALLS", "machine", m.name)
	for m.stallAt.Load() != 0 {
		pass(100 * time.Millisecond)
	}
}

// cutWhenAlone cuts the line when this leader has taken the vote from its partner, before the partner learns it.
func (m *machine) cutWhenAlone() error {
	for end := m.w.now() + servedWithin; !m.isOnlyVoter(); pass(m.w.net.delay / 2) {
		if m.w.now() > end {
			return errors.New("the partner keeps its vote")
		}
	}
	m.w.net.cut(m.settings.PeerListen.String())
	return nil
}

// crashAtRenewal cuts the power when the arbiter has got the next ticket, before the leader learns of that.
func (m *machine) crashAtRenewal() error {
	s := m.running.Load().Cluster().Status()
	var ticket string
	m.running.Load().Cluster().Read(func(v storage.View) { ticket = v.Ticket() })
	for end := m.w.now() + pairPatience; m.w.arbiter.holds(s.ClusterID, ticket); pass(m.w.net.delay / 2) {
		if m.w.now() > end {
			return errors.New("the ticket stays the same")
		}
	}
	return m.crash()
}

// tryTakeOver gives the command once, and accepts a refusal. If a recovery begins, and the partner may have
// served alone, the operator switches the partner off, as the manual demands.
func (m *machine) tryTakeOver() error {
	p, partner := m.running.Load(), m.partner()
	if p == nil {
		return errDown
	}
	ctx, cancel := context.WithTimeout(context.Background(), pairPatience)
	defer cancel()
	result, err := p.Cluster().TakeOver(ctx, redundancy.TakeOverRequest{Credential: new(access.AdminCertificate())[:]})
	m.w.log.Info("TRIED", "machine", m.name, "doubt", result.Doubt, "error", err)
	switch {
	case err != nil:
		m.w.count("by hand: refused")
	case result.Doubt == "":
		m.w.count("by hand: open pools")
	case m.w.arbiter.read(partner).won || m.mayHaveYielded:
		m.w.count("by hand: partner switched off")
		return partner.wipe()
	default:
		m.w.count("by hand: recovery")
	}
	return nil
}

// reunite ends all faults, starts or replaces the machines that are down, and waits until the pools are open.
func (w *world) reunite() error {
	w.mend()
	w.arbiter.repair()
	pair := w.machines[:2]
	for _, m := range pair {
		m.stallAt.Store(0)
		if w.arbiter.read(m).won {
			w.count("wins")
		}
		if m.settings.Data != "" && (m.stopping || m.running.Load() == nil) {
			if err := m.start(); err != nil {
				return err
			}
		}
	}
	for _, m := range pair {
		if m.settings.Data == "" {
			if err := errors.Join(m.remove(), m.join()); err != nil {
				return err
			}
		}
	}
	if err := w.settle(); err != nil {
		return err
	}
	w.arbiter.forgetWins()
	for _, m := range pair {
		m.mayHaveYielded = false
	}
	if !w.happens(pairPatience, func() bool { return !slices.ContainsFunc(pair, (*machine).recovers) }) {
		return errors.New("the recovery does not end")
	}
	return nil
}

func finalize(ctx context.Context, p *process) error {
	return p.call(func(conn *grpc.ClientConn) error {
		request := &adminv1.FinalizeUpgradeRequest{Level: storage.Level}
		_, err := adminv1.NewClusterServiceClient(conn).FinalizeUpgrade(ctx, request)
		return err
	})
}

// block drops the connections that the first machine makes to the second, until mend.
func (w *world) block(names []string) error {
	if len(names) != 2 || w.machine(names[0]) == nil || w.machine(names[1]) == nil {
		return fmt.Errorf("%q are not two machines", strings.Join(names, " "))
	}
	w.net.block(w.machine(names[0]).settings.PeerListen.String(), w.machine(names[1]).settings.PeerListen.String())
	return nil
}

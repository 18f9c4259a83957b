package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"port67/ops/load"
	adminv1 "port67/proto/admin/v1"
	"port67/test/lab"
)

// judge checks the guarantees. load.Checker checks the replies to clients as they arrive; judge collects its
// findings, and inspects the nodes.
type judge struct {
	digests map[uint64]digest // by log index
	leases  int               // the number of leases that were looked up
	leases6 int
}

// digest is a node's digest of its state after an entry.
type digest struct{ node, hex string }

func newJudge() judge { return judge{digests: map[uint64]digest{}} }

// steady waits until the cluster is healthy again, and checks the guarantees: every node takes part, new
// clients are served (L1), all nodes have the same state (L2), and the nodes know all leases that clients
// hold (P2).
func (s *experiment) steady(ctx context.Context) error {
	if err := lab.Poll(ctx, "every node takes part", patience, s.whole); err != nil {
		return err
	}
	if err := s.served(ctx); err != nil {
		return fmt.Errorf("new clients after the repair: %w", err)
	}
	if err := lab.Poll(ctx, "all nodes have the same state", patience, s.agree); err != nil {
		return err
	}
	if err := lab.Poll(ctx, "the leases that the API knows", patience, s.leasesKnown); err != nil {
		return err
	}
	s.look(ctx)
	return nil
}

// settle waits until all permanent clients hold a lease.
func (s *experiment) settle(ctx context.Context) error {
	within, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for _, c := range s.stay {
		if err := c.WaitHolding(within, c.Report().Clients); err != nil {
			return err
		}
	}
	movedOn := func(context.Context) error { return allServed(s.load.Checker().Denials()) }
	if err := lab.Poll(ctx, "an address after each NAK at a boot", patience, movedOn); err != nil {
		return err
	}
	if err := lab.Poll(ctx, "DHCPv6", patience, s.crowd6.settled); err != nil {
		return err
	}
	if err := s.steady(ctx); err != nil {
		return err
	}
	if err := lab.Poll(ctx, "every certificate is renewed", patience, s.certified); err != nil {
		return err
	}
	return s.admins.verdict(ctx)
}

// certified returns an error if a node's certificate has expired by that node's clock.
func (s *experiment) certified(ctx context.Context) error {
	for _, m := range s.members {
		found, err := adminv1.NewClusterServiceClient(m.conn).ExamineNode(ctx, &adminv1.ExamineNodeRequest{})
		if err != nil {
			return fmt.Errorf("%s: %w", m.Name, err)
		}
		today, end := time.Now().Add(m.wrong.Wall), found.GetCertificateExpireTime().AsTime()
		if !today.Before(end) {
			return fmt.Errorf("%s: it is %v, and the certificate was good until %v", m.Name, today, end)
		}
	}
	return nil
}

// look collects the violations that were found so far.
func (s *experiment) look(ctx context.Context) {
	k := s.load.Checker()
	for _, v := range k.Violations() {
		s.report(ctx, v.Then.Client, v.Addr(), "P1: %v", v)
	}
	for _, d := range wrongDenials(k.Denials()) {
		s.report(ctx, d.Client, d.Addr, "P13: %v", d)
	}
	for _, c := range k.Complaints() {
		// Nodes that were partitioned or down may not know of the other nodes' offers, or of declined
		// addresses.
		if !moves(c.Addr) && !s.wasBroken(c.At) && !s.wasBroken(c.Declined) && !s.wasStalled(c.At, c.Declined) {
			s.report(ctx, c.Client, c.Addr, "clients: %v", c)
		}
	}
	faults, _, _, _ := s.crowd6.ledger.verdict()
	for _, f := range faults {
		s.report(ctx, f.client, f.addr, "%s", f.text)
	}
	for _, m := range s.members {
		s.judge.readLog(s, m)
	}
}

// wrongDenials omits the NAKs to clients that boot with an address which a configuration may have taken away
// (safety.md P13). At the end of the run, allServed judges those.
func wrongDenials(all []load.Denial) (wrong []load.Denial) {
	for _, d := range all {
		if !moves(d.Addr) || !strings.HasPrefix(d.Asked, "INIT-REBOOT") {
			wrong = append(wrong, d)
		}
	}
	return wrong
}

// allServed returns an error if a client has got no lease since it was denied its address.
func allServed(denials []load.Denial) error {
	for _, d := range denials {
		if !d.Served {
			return fmt.Errorf("P13: %v, and the client has got no other address", d)
		}
	}
	return nil
}

// wasBroken reports whether a fault was active, or had just been repaired, at a moment of the load's time.
func (s *experiment) wasBroken(at time.Duration) bool {
	return slices.ContainsFunc(s.broken, func(b span) bool { return b.from <= at && at < b.to })
}

// report records a wrong reply to a client once, with all information that the nodes have about it.
func (s *experiment) report(ctx context.Context, client string, a netip.Addr, format string, args ...any) {
	if s.fail(format, args...) {
		s.logEvidence(ctx, client, a)
	}
}

// whole returns an error if the cluster is incomplete. It restarts nodes that have exited by themselves.
func (s *experiment) whole(ctx context.Context) error {
	if err := s.reviveAll(); err != nil {
		return err
	}
	for _, m := range s.members {
		if err := m.undrain(ctx); err != nil {
			return err
		}
	}
	for _, m := range s.members {
		known, err := m.status(ctx)
		if err != nil {
			return err
		}
		well := 0
		for _, n := range known.GetNodes() {
			if n.GetAlive() && n.GetBuckets() > 0 && n.GetTrouble() == "" &&
				(n.GetRole() == adminv1.NodeRole_NODE_ROLE_LEADER || n.GetRole() == adminv1.NodeRole_NODE_ROLE_FOLLOWER) {
				well++
			}
		}
		if well != len(s.members) || len(known.GetNodes()) != well || known.GetLeaderId() == "" {
			return fmt.Errorf("%s sees %d healthy nodes: %v", m.Name, well, known)
		}
	}
	return nil
}

// agree returns an error until one log index has been seen at all nodes. Two different digests for the same
// index are always a violation (P9).
func (s *experiment) agree(ctx context.Context) error {
	// A write that hung at the time of the repair may stop its node only now.
	if err := s.whole(ctx); err != nil {
		return err
	}
	found := make([]*adminv1.GetStatusResponse, len(s.members))
	var all sync.WaitGroup
	for i, m := range s.members {
		all.Go(func() { found[i], _ = m.status(ctx) })
	}
	all.Wait()
	at := map[uint64]int{}
	for i, r := range found {
		if r == nil {
			return errors.New("not every node answers")
		}
		index, name := r.GetAppliedIndex(), s.members[i].Name
		first, known := s.judge.digests[index]
		if !known {
			s.judge.digests[index] = digest{name, r.GetDigest()}
		} else if first.hex != r.GetDigest() {
			s.fail("P9: after log index %d %s has the digest %s, %s has %s", index, first.node, first.hex, name,
				r.GetDigest())
		}
		at[index]++
	}
	if len(at) > 1 {
		return fmt.Errorf("nodes by log index: %v", at)
	}
	return nil
}

// blur is the maximum time by which a lease may end earlier for the cluster than for its client. Cluster time
// counts whole seconds, and may run slightly faster than the client's clock. The grace period covers this
// difference.
const blur = 2 * time.Second

// leasesKnown checks that a node knows every lease that a client holds (P2).
func (s *experiment) leasesKnown(ctx context.Context) error {
	before, before6 := s.load.Checker().Held(s.load.Now()), s.crowd6.ledger.held("", s.load.Now())
	m := s.members[s.dice.IntN(len(s.members))]
	known := map[string]*adminv1.Lease{}
	service := adminv1.NewLeaseServiceClient(m.conn)
	for page := ""; ; {
		r, err := service.ListLeases(ctx, &adminv1.ListLeasesRequest{PageSize: 5000, PageToken: page})
		if err != nil {
			return fmt.Errorf("%s: leases: %w", m.Name, err)
		}
		for _, l := range r.GetLeases() {
			known[l.GetAddress()] = l
		}
		if page = r.GetNextPageToken(); page == "" {
			break
		}
	}
	type key struct {
		addr, client string
		from         time.Duration // A client that released the address and got it again had no lease in between.
	}
	still, end := map[key]bool{}, s.load.Now()+blur
	for _, c := range s.load.Checker().Held(end) {
		still[key{c.Addr.String(), c.Client, c.From}] = true
	}
	for _, c := range before {
		l := known[c.Addr.String()]
		if c.Until > end && still[key{c.Addr.String(), c.Client, c.From}] && !holds(l, c) {
			s.fail("P2: %s holds %s, told by %s at %v; %s knows %v", c.Client, c.Addr, c.Server, c.From, m.Name, l)
		}
	}
	s.judge.leases += len(before)
	s.judge.leases6 += len(before6)
	for _, c := range lost6(before6, s.crowd6.ledger.held("", end), end, known) {
		s.report(ctx, c.client, c.unit.Addr(), "P2: %s holds %v from %v to %v; %s knows %v", c.client, c.unit,
			c.from, c.promised, m.Name, known[c.name()])
	}
	return nil
}

func holds(l *adminv1.Lease, c load.Claim) bool {
	return l.GetStatus() == adminv1.LeaseStatus_LEASE_STATUS_BOUND &&
		(strings.EqualFold(l.GetHardwareAddress(), c.Client) || l.GetClient() == c.Client)
}

// ended checks that a node that exited by itself had a documented reason.
func (j *judge) ended(s *experiment, m *member) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	how := m.Wait(ctx)
	lines := strings.Split(strings.TrimSpace(m.Log()), "\n")
	last := lines[len(lines)-1]
	if m.excuse == "" || !regexp.MustCompile(m.excuse).MatchString(last) {
		s.fail("%s exited by itself (%v): %s", m.Name, how, last)
		return
	}
	s.say("  %s exited by itself, as expected: %s", m.Name, last)
}

// defects matches lines that must not appear in any log, whatever the faults.
var defects = regexp.MustCompile(
	`(?m)^.*(DATA RACE|panic|fatal error:|the states of the nodes differ|this is a defect).*$`)

// readLog checks the lines that a node has logged since the last call.
func (j *judge) readLog(s *experiment, m *member) {
	f, err := os.Open(m.LogFile())
	if err != nil {
		s.fail("%v", err)
		return
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		s.fail("%v", err)
		return
	}
	b := make([]byte, info.Size()-m.read)
	n, _ := f.ReadAt(b, m.read) // The rest is read next time.
	m.read += int64(n)
	for _, line := range defects.FindAllString(string(b[:n]), 3) {
		s.fail("%s: %s", m.Name, line)
	}
}

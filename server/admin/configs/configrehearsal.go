package configs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"iter"
	"maps"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"port67/internal/memlimit"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/leases"
	"port67/server/diag/lastseen"
	"port67/server/rehearsal"
	"port67/server/rehearsal/change"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

const (
	// rehearsalTime is the maximum duration of a rehearsal, including the wait for other rehearsals.
	rehearsalTime = 20 * time.Second
	// groupsMax is the maximum number of groups of affected clients in a response.
	groupsMax = 100
	// valuesMax is the maximum number of unchecked values that a response names.
	valuesMax = 10
	// strandedMax is the maximum number of stranded leases that a diff lists.
	strandedMax = 1000
	// memoryCheckEvery is the number of batches of clients between two checks of the memory.
	memoryCheckEvery = 256
)

var errRehearsalsBusy = errors.New("this node is busy with other previews; try again, or use another node")

// forecast adds to resp which clients would notice p, and which of them would lose their addresses (see
// package server/rehearsal/change). A rehearsal that fails does not fail the call, because the leases still
// show the worst effects.
func (s *Service) forecast(ctx context.Context, now *State, p *planned, resp *adminv1.DiffConfigResponse) {
	next := p.next
	ctx, release := memlimit.Step(ctx)
	defer release()
	o := change.Options{Config: next.Config, Commands: p.ended.deletions(""), Devices: p.devices}
	played, missing, err := s.rehearse(ctx, now.Config, o)
	if err != nil {
		played, resp.Rehearsal = new(change.Result), &adminv1.Rehearsal{Failure: err.Error()}
	} else {
		resp.Rehearsal = rehearsalOf(played)
		resp.Rehearsal.MissingNodes = missing
	}
	relayed := newlyRelayed(now.Compiled, next)
	maps.Copy(relayed, played.Unrouted)
	for _, subnet := range slices.SortedFunc(maps.Keys(relayed), netip.Prefix.Compare) {
		resp.Warnings = append(resp.Warnings, unrouted(subnet, relayed[subnet]))
	}
	resp.Warnings = resp.Warnings[:min(len(resp.Warnings), warningsMax)]
	if now.Compiled == nil {
		return
	}
	var losers []netip.Addr
	for a, cause := range played.Holders {
		if cause != nil {
			losers = append(losers, a)
		}
	}
	for _, within := range change.TouchedPrefixes(now.Compiled, next, losers) {
		s.addStranded(resp, s.leasesOf(ctx, played.Devices, within), now, next, played)
	}
	var listed []*adminv1.Lease
	for _, stranded := range resp.GetStranded() {
		listed = append(listed, stranded.GetLease())
	}
	leases.AddHeard(ctx, s.Backend, listed)
}

// leasesOf yields the leases in a prefix. It may skip those that belong to none of the devices.
func (s *Service) leasesOf(ctx context.Context, devices change.Devices, within netip.Prefix,
) iter.Seq[lease.Lease] {
	if devices == nil {
		return s.Walk(ctx, within, netip.Addr{})
	}
	return s.Sift(ctx, devices.Signatures(), within, netip.Addr{})
}

// addStranded adds those of the leases to resp whose clients cannot keep their addresses.
func (s *Service) addStranded(resp *adminv1.DiffConfigResponse, all iter.Seq[lease.Lease], now *State,
	next *config.Compiled, played *change.Result,
) {
	for l := range all {
		cause, wasPlayed := played.Holders[l.Addr]
		if wasPlayed && cause == nil || l.StatusAt(now.Now) != lease.Bound {
			continue
		}
		if sub, ok := now.Compiled.SubnetOf(l.Addr); ok && played.UntouchedLinks[sub.Link.Name] {
			continue
		}
		why := next.Strands(now.Compiled, &l)
		if why == "" && wasPlayed {
			why = valid(cause.Why)
		}
		if why == "" {
			continue
		}
		if resp.StrandedCount++; len(resp.Stranded) < strandedMax {
			out := s.LeaseOf(&l, now.Compiled, now.Now)
			out.ReservationName = leases.CurrentName(s.Backend, &l)
			resp.Stranded = append(resp.Stranded, &adminv1.StrandedLease{Lease: out, Reason: why})
		}
	}
}

// newlyRelayed returns a relay agent of each IPv4 subnet that next adds with relay agents but without a
// router. No client has asked there yet, so a rehearsal cannot show that.
func newlyRelayed(old, next *config.Compiled) map[netip.Prefix]netip.Addr {
	out := map[netip.Prefix]netip.Addr{}
	for _, sub := range next.Subnets() {
		p, relays := sub.Prefix, sub.Relays
		if len(relays) == 0 || p.Addr().Is6() || old == nil {
			continue
		}
		if _, known := old.Subnet(p); !known && len(sub.Neighbours()) == len(relays) {
			out[p] = relays[0]
		}
	}
	return out
}

// unrouted returns the warning about a subnet whose clients behind a relay agent get no router.
func unrouted(subnet netip.Prefix, relay netip.Addr) string {
	remedy := "set the option routers"
	if subnet.Contains(relay) {
		remedy = fmt.Sprintf("add options: {routers: [%v]}", relay)
	}
	return fmt.Sprintf("subnet %v: the clients behind the relay agent %v get no router, so they cannot reach "+
		"other networks or renew by unicast: %s", subnet, relay, remedy)
}

// rehearse returns which clients would notice the change in o, and the nodes whose messages are missing. It
// adds the other options. The state is locked only to freeze it.
func (s *Service) rehearse(ctx context.Context, old *config.Config, o change.Options,
) (*change.Result, []string, error) {
	ctx, cancel := context.WithTimeout(ctx, rehearsalTime)
	defer cancel()
	select {
	case s.Rehearsing <- struct{}{}:
		defer func() { <-s.Rehearsing }()
	case <-ctx.Done():
		return nil, nil, errRehearsalsBusy
	}
	messages, missing, err := s.messages(ctx, o.Devices.Query())
	if err != nil {
		return nil, nil, err
	} else if ctx.Err() != nil {
		return nil, nil, errRehearsalsBusy
	}
	if err := memlimit.Reserve(ctx, "the preview", s.rehearsalMemory(old, o.Config, len(messages))); err != nil {
		return nil, nil, err
	}
	memlimit.Economize(ctx)
	o.Now = time.Now()
	o.Messages = messages
	o.Served = s.Explainer.Served()
	o.Classes = s.Explainer.CompiledClasses()
	turns, err := newNetworkTurns()
	if err != nil {
		return nil, nil, err
	}
	defer turns.close()
	var batches int
	var shortage error
	o.Continue = func() bool {
		turns.give()
		batches++
		if batches%memoryCheckEvery == 0 { // The estimate may have been too low.
			shortage = memlimit.Reserve(ctx, "the preview", 0)
		}
		return ctx.Err() == nil && shortage == nil
	}
	var clock lease.Instant
	o.State = s.Snapshots.Freeze(func(v storage.View) { clock = v.Clock() })
	o.At = s.Cluster.Wall(clock)
	result, err := change.Rehearse(o)
	if err == nil {
		nameExamples(result, o.Messages)
	}
	return result, missing, cmp.Or(err, shortage)
}

// nameExamples gives the examples of the groups the names that lists show: that of a reservation, or else the
// name as the client has sent it.
func nameExamples(r *change.Result, messages []change.Message) {
	groups, _ := r.Groups()
	names := map[string]string{}
	for _, g := range groups[:min(len(groups), groupsMax)] {
		if card, ok := api.ParseHardware(g.Example); ok {
			names[string(card)] = ""
		}
	}
	var parser lastseen.Parser
	const cardAt, cardEnd = 28, 34 // in a DHCPv4 message; parsing all messages would take too long
	for _, m := range messages {
		if p := m.Message.Payload; len(p) > cardEnd {
			if name, wanted := names[string(p[cardAt:cardEnd])]; wanted && name == "" {
				sent := api.LastMessage{Details: parser.Details(m.Message)}
				names[string(p[cardAt:cardEnd])] = sent.SentName()
			}
		}
	}
	for _, g := range groups[:min(len(groups), groupsMax)] {
		card, _ := api.ParseHardware(g.Example)
		r.Hostnames[g] = cmp.Or(r.ReservedNames[g], names[string(card)], r.Hostnames[g])
	}
}

// networkTurns lets a node with one processor receive messages during a long computation. Go looks at the
// network only when a processor has nothing to run, and otherwise every 10 ms. runtime.Gosched does not
// change that, and the shortest sleep takes 1 ms. So the computation waits for a pipe, which Go reports
// together with all sockets that are ready.
type networkTurns struct{ r, w *os.File }

func newNetworkTurns() (t networkTurns, err error) {
	t.r, t.w, err = os.Pipe()
	return t, err
}

// give returns after Go has looked at the network. With several processors it returns at once, because
// another processor does that.
func (t networkTurns) give() {
	if runtime.GOMAXPROCS(0) > 1 {
		return
	}
	go func() { _, _ = t.w.Write([]byte{0}) }() // An empty pipe accepts one byte.
	_, _ = t.r.Read(make([]byte, 1))
}

func (t networkTurns) close() { _, _ = t.r.Close(), t.w.Close() }

// rehearsalOf converts a forecast for the API.
func rehearsalOf(r *change.Result) *adminv1.Rehearsal {
	all, unchanged := r.Clients()
	groups, _ := r.Groups()
	out := &adminv1.Rehearsal{
		ClientCount: uint64(all), AffectedCount: uint64(all - unchanged), GroupCount: uint64(len(groups)),
		UnservedCount: uint64(r.Unserved), Summary: valid(r.Headline()),
		UnchangedLinkCount: uint64(len(r.UntouchedLinks)),
	}
	for _, g := range groups[:min(len(groups), groupsMax)] {
		one := &adminv1.AffectedClients{
			Title: g.Title(), ClientCount: uint64(len(g.Clients)), What: g.What, Before: valid(g.Before),
			After: valid(g.After), Example: g.Example, ExampleHostname: valid(r.Hostnames[g]), Cause: g.Keyword,
			Why: valid(g.Why), Remedy: valid(g.Remedy), ClientClass: r.Classes[g],
		}
		if g.Keyword == rehearsal.CauseOtherValue { // The operator has just written that value.
			one.Remedy = ""
		}
		if g.Subnet.IsValid() {
			one.Subnet = g.Subnet.String()
		}
		out.Groups = append(out.Groups, one)
	}
	for reason, words := range [len(r.NotPlayed)]struct{ keyword, why string }{
		change.NoMessage: {"no_message", "a lease exists, but the last DHCP message is not available"},
		change.IncompleteMessage: {
			"incomplete_message", "the last message, such as a RELEASE, lacks the options that classes test",
		},
		change.UnknownLink: {
			"unknown_link", "the last message reached another node, on an interface without a subnet",
		},
		change.Stopped: {"time_limit", "the preview has reached its time limit of " + rehearsalTime.String()},
	} {
		if n := r.NotPlayed[reason]; n > 0 {
			out.NotPlayed = append(out.NotPlayed, &adminv1.UnplayedClients{
				Reason: words.keyword, ClientCount: uint64(n),
				Text: rehearsal.Counted(n, "client was", "clients were") + " not checked: " + words.why + ".",
			})
		}
	}
	if n := r.AtRisk; n > 0 {
		out.NotPlayed = append(out.NotPlayed, &adminv1.UnplayedClients{
			Reason: "address_at_risk",
			Text: "Clients that were not checked may lose " + rehearsal.Counted(n, "address", "addresses") + ", " +
				"because the change restricts classes, relay agents or interfaces.",
		})
	}
	if n := r.Unheard; n > 0 {
		out.NotPlayed = append(out.NotPlayed, &adminv1.UnplayedClients{
			Reason: "unheard_host", ClientCount: uint64(n),
			Text: rehearsal.Counted(n, "reserved host was", "reserved hosts were") + " not checked: the answer " +
				"depends on classes or on the link, and no node remembers a message that shows them.",
		})
	}
	for _, v := range r.Unshown[:min(len(r.Unshown), valuesMax)] {
		out.NotPlayed = append(out.NotPlayed, &adminv1.UnplayedClients{
			Reason: "unshown_value",
			Text:   valid("This changed value was not checked, because no known client gets it: " + v.String() + "."),
		})
	}
	return out
}

// gapsOf returns the reasons why a diff may lack stranded leases, for a caller that does not get r.
func gapsOf(r *adminv1.Rehearsal) (warnings []string) {
	if r.GetFailure() != "" {
		return []string{"no client was checked: " + r.GetFailure()}
	}
	for _, n := range r.GetNotPlayed() {
		if n.GetReason() == "time_limit" || n.GetReason() == "address_at_risk" {
			warnings = append(warnings, n.GetText())
		}
	}
	return warnings
}

// valid replaces invalid UTF-8, which values from clients can contain and protocol buffers refuse.
func valid(s string) string { return strings.ToValidUTF8(s, "\ufffd") }

// messages returns the remembered messages that match q, and the nodes whose messages are missing. Several
// nodes usually receive the same message. So it asks one node at a time, and keeps one copy of each message.
func (s *Service) messages(ctx context.Context, q *lastseen.Query,
) (all []change.Message, missing []string, err error) {
	st, seed, places := s.Cluster.Status(), maphash.MakeSeed(), map[uint64]int{}
	for i := range st.Members {
		member, known := &st.Members[i], len(all)
		if member.Node.Removed {
			continue
		}
		asking, release := memlimit.Step(ctx)
		list, err := api.AskLastMessagesOf(asking, s.Backend, member, q)
		release()
		if errors.As(err, new(*memlimit.ShortageError)) {
			return nil, nil, fmt.Errorf("node %s %w", member.Node.Name, err)
		} else if err != nil {
			missing = append(missing, member.Node.Name+" "+err.Error())
		}
		for _, m := range list {
			received := change.Message{Message: &m, Own: member.Node.ID == st.Self}
			key := maphash.Bytes(seed, m.Payload) + maphash.String(seed, m.Link)
			if at, ok := places[key]; !ok {
				places[key] = len(all)
				all = append(all, received)
			} else if m.Supersedes(all[at].Message) {
				all[at] = received
			}
		}
		if err := memlimit.Reserve(ctx, "the preview", int64(len(all)-known)*bytesPerMessage); err != nil {
			return nil, nil, err
		}
		memlimit.Economize(ctx)
	}
	return all, missing, nil
}

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	adminv1 "port67/proto/admin/v1"
)

const (
	adminsMax = 3
	// behindMax is the maximum number of changes that may be missing from record. The cluster remembers 32
	// revisions.
	behindMax = 12
)

// admins are administrators who concurrently change and read the configuration, at any node. Their results
// must be linearizable.
//
// Every change has a unique comment, and the revisions are recorded while the cluster still remembers them.
// So at the end it is known for every change whether it took effect, even if its administrator got no answer.
type admins struct {
	*eventLog
	members []*member
	seed    uint64

	mu      sync.Mutex
	history []porcupine.Operation
	open    map[string]bool   // changes that were not answered, by comment
	undone  map[string]string // changes that were reported as not made, with the error, by comment
	record  map[uint64]string // comments by revision
	texts   map[uint64]content
	newest  uint64 // the newest revision in any answer
	seen    uint64 // the newest revision in record
	marks   int
}

func newAdmins(d *eventLog, members []*member, seed uint64) *admins {
	return &admins{
		eventLog: d, members: members, seed: seed, open: map[string]bool{}, undone: map[string]string{},
		record: map[uint64]string{}, texts: map[uint64]content{},
	}
}

// start runs the administrators until stop is called.
func (c *admins) start(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var all sync.WaitGroup
	for i := range adminsMax {
		all.Go(func() {
			dice := diceOf(c.seed, uint64(10+i))
			for pass(ctx, time.Duration(300+dice.IntN(1200))*time.Millisecond) == nil {
				c.work(ctx, i, dice)
			}
		})
	}
	all.Go(func() {
		dice := diceOf(c.seed, 9)
		for pass(ctx, time.Second) == nil {
			c.write(ctx, c.members[dice.IntN(len(c.members))])
		}
	})
	return func() {
		cancel()
		all.Wait()
	}
}

// write records the revisions that a node remembers.
func (c *admins) write(ctx context.Context, m *member) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	r, err := adminv1.NewConfigServiceClient(m.conn).ListRevisions(ctx, &adminv1.ListRevisionsRequest{})
	if err != nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, v := range r.GetRevisions() {
		if was, known := c.record[v.GetRevision()]; known && was != v.GetComment() {
			c.fail("API: revision %d was made by %q, and now by %q", v.GetRevision(), was, v.GetComment())
		}
		c.record[v.GetRevision()] = v.GetComment()
		c.seen = max(c.seen, v.GetRevision())
	}
	return true
}

// work makes one call as an administrator.
func (c *admins) work(ctx context.Context, admin int, dice *rand.Rand) {
	m := c.members[dice.IntN(len(c.members))]
	verbs := []verb{show, show, show, list, list, apply, apply, reserve, reserve, unbook, unbook, restore}
	w := request{verb: verbs[dice.IntN(len(verbs))], which: dice.IntN(reservable)}
	c.mu.Lock()
	if w.verb != show && w.verb != list && c.newest > c.seen+behindMax {
		w.verb = show
	}
	if dice.IntN(3) > 0 {
		w.expected = c.newest
	}
	c.marks++
	w.content = content{mark: c.marks, reserved: dice.Uint32() % (1 << reservable)}
	comment := fmt.Sprintf("change %d", c.marks)
	if w.verb == restore {
		w.back = c.newest - min(c.newest, dice.Uint64N(behindMax))
		known := false
		if w.content, known = c.texts[w.back]; !known {
			w.verb = show
		}
	}
	c.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, 6*time.Second)
	defer cancel()
	op := porcupine.Operation{ClientId: admin, Input: w, Call: int64(c.now()), Metadata: comment}
	said, err := w.say(ctx, m, comment)
	op.Output, op.Return = said, int64(c.now())
	c.note(op, err)
}

// say sends a request to a node.
func (w request) say(ctx context.Context, m *member, comment string) (said answer, err error) {
	configs, reservations := adminv1.NewConfigServiceClient(m.conn), adminv1.NewReservationServiceClient(m.conn)
	var expected *uint64
	if w.expected != 0 {
		expected = &w.expected
	}
	switch w.verb {
	case show:
		r, err := configs.GetConfig(ctx, &adminv1.GetConfigRequest{})
		if err != nil {
			return said, err
		}
		said.revision = r.GetRevision().GetRevision()
		said.content, err = read(r.GetRevision().GetSource())
		return said, err
	case list:
		r, err := reservations.ListReservations(ctx, &adminv1.ListReservationsRequest{})
		said.revision = r.GetRevision()
		for i := range reservable {
			if slices.ContainsFunc(r.GetReservations(), func(x *adminv1.Reservation) bool {
				return x.GetAddress() == address(i)
			}) {
				said.content.reserved |= 1 << i
			}
		}
		return said, err
	case apply:
		r, err := configs.ApplyConfig(ctx, &adminv1.ApplyConfigRequest{
			Source: w.content.text(), ExpectedRevision: expected, Comment: comment, Overwrite: true,
		})
		said.revision = r.GetRevision()
		return said, err
	case restore:
		r, err := configs.RollbackConfig(ctx, &adminv1.RollbackConfigRequest{
			Revision: w.back, ExpectedRevision: expected, Comment: comment,
		})
		said.revision, said.same = r.GetRevision(), r.GetUnchanged()
		return said, err
	case reserve:
		r, err := reservations.CreateReservation(ctx, &adminv1.CreateReservationRequest{
			Reservation: &adminv1.Reservation{
				Address: address(w.which), Hardware: []string{hardware(w.which)},
				Rarp: true, // It selects the file, so the change is a revision.
			},
			ExpectedRevision: expected, Comment: comment,
		})
		said.revision = r.GetRevision()
		return said, err
	}
	r, err := reservations.DeleteReservation(ctx, &adminv1.DeleteReservationRequest{
		Key: address(w.which), ExpectedRevision: expected, Comment: comment,
	})
	said.revision = r.GetRevision()
	return said, err
}

// note records a call and its result.
func (c *admins) note(op porcupine.Operation, err error) {
	w, said, comment := op.Input.(request), op.Output.(answer), op.Metadata.(string)
	reads := w.verb == show || w.verb == list
	c.mu.Lock()
	defer c.mu.Unlock()
	code, reason := status.Code(err), reasonOf(err)
	switch {
	case err == nil:
		c.newest = max(c.newest, said.revision)
		if w.verb == show {
			c.texts[said.revision] = said.content
		}
	case reads:
		if code == codes.Unknown { // The text could not be parsed.
			c.fail("API: %v", err)
		}
		return // A call without an answer cannot have a wrong answer.
	case reason == "REVISION" && w.expected != 0:
		said.moved = true
	case w.verb == reserve && code == codes.InvalidArgument, w.verb == unbook && code == codes.NotFound:
		said.no = true
	case reason == "NO_QUORUM" || reason == "OVERLOADED" || reason == "REVISION":
		c.undone[comment] = short(err)
		return
	case code == codes.Unavailable || code == codes.DeadlineExceeded || code == codes.Canceled:
		c.open[comment] = true
	default:
		c.fail("API: %s was answered by: %v", w.verb, err)
		return
	}
	if said.moved || said.no {
		c.undone[comment] = short(err)
	}
	op.Output = said
	c.history = append(c.history, op)
}

// reasonOf returns the machine-readable reason of an error.
func reasonOf(err error) string {
	for _, d := range status.Convert(err).Details() {
		switch d := d.(type) {
		case *errdetails.ErrorInfo:
			return d.GetReason()
		case *errdetails.PreconditionFailure:
			return d.GetViolations()[0].GetType()
		}
	}
	return ""
}

// verdict returns an error if the administrators' results are not linearizable.
func (c *admins) verdict(ctx context.Context) error {
	for !c.write(ctx, c.members[0]) {
		if err := pass(ctx, time.Second); err != nil {
			return err
		}
	}
	made := map[string]uint64{}
	for revision, comment := range c.record {
		if other := made[comment]; other != 0 {
			c.fail("API: %q was made twice, as revisions %d and %d", comment, min(revision, other),
				max(revision, other))
		}
		if said, ok := c.undone[comment]; ok {
			c.fail("API: %q was made as revision %d, but the answer was: %s", comment, revision, said)
		}
		made[comment] = revision
	}
	if len(c.record) != int(c.seen) {
		return fmt.Errorf("%d of %d revisions were seen; the changes cannot be checked", len(c.record), c.seen)
	}
	var history []porcupine.Operation
	for _, op := range c.history {
		if comment := op.Metadata.(string); c.open[comment] {
			if made[comment] == 0 {
				continue // A change that did not take effect has no revision.
			}
			op.Output, op.Return = answer{revision: made[comment]}, int64(c.now())
		}
		history = append(history, op)
	}
	c.history = history
	model := promise(revisionModel{revision: 1})
	result, info := porcupine.CheckOperationsVerbose(model, history, time.Minute)
	if result == porcupine.Ok {
		return nil
	}
	return c.explain(model, info, result)
}

// explain describes the point at which linearization fails.
func (c *admins) explain(model porcupine.Model, info porcupine.LinearizationInfo,
	result porcupine.CheckResult,
) error {
	longest := 0
	for _, order := range info.PartialLinearizations()[0] {
		longest = max(longest, len(order))
	}
	var lines []string
	for _, op := range c.history[max(0, longest-5):min(len(c.history), longest+5)] {
		lines = append(lines, fmt.Sprintf("%d–%d admin %d: %s", op.Call/1e6, op.Return/1e6, op.ClientId,
			model.DescribeOperation(op.Input, op.Output)))
	}
	return fmt.Errorf("API: the calls are not linearizable (%v); near these calls:\n  %s",
		result, strings.Join(lines, "\n  "))
}

package capture

import (
	"slices"
	"time"

	adminv1 "port67/proto/admin/v1"
)

// Queue sorts the messages of several nodes by time. The zero Queue is empty.
type Queue struct{ waiting []arrival }

// arrival is a message, with the time when it arrived from its node.
type arrival struct {
	node    string
	message *adminv1.CapturedMessage
	at      time.Time
}

// Add queues a message that arrived from a node at now.
func (q *Queue) Add(node string, m *adminv1.CapturedMessage, now time.Time) {
	i := len(q.waiting)
	for i > 0 && q.waiting[i-1].message.GetTime().AsTime().After(m.GetTime().AsTime()) {
		i--
	}
	q.waiting = slices.Insert(q.waiting, i, arrival{node, m, now})
}

// Pass passes the messages to show, oldest first, and stops at the first message that arrived after until.
func (q *Queue) Pass(until time.Time, show func(node string, m *adminv1.CapturedMessage) error) error {
	for len(q.waiting) > 0 && !q.waiting[0].at.After(until) {
		first := q.waiting[0]
		q.waiting = q.waiting[1:]
		if err := show(first.node, first.message); err != nil {
			return err
		}
	}
	return nil
}

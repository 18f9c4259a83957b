package api

import (
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/storage"
	"port67/storage/access"
	"port67/storage/lease"
)

// Calendar returns the calendar that dates the instants before end. Later instants are dated by their
// distance from now, with Cluster.Wall (design/time.md#dates).
func (b Backend) Calendar() (c *lease.Calendar, end lease.Instant) {
	b.Cluster.Read(func(v storage.View) { c, end = v.Calendar(), v.Clock()+1 })
	if c == nil {
		return nil, 0
	}
	if b.Cluster.InTouch() {
		if _, current := b.Cluster.Upper(); current {
			return c, c.SteadySince()
		}
	}
	return c, end
}

// Date converts an instant to wall time. It must not be called while the state is locked.
func (b Backend) Date(i lease.Instant) time.Time { return b.dates().date(i) }

// Wall is Date for the API. It returns nil if the instant is unset or Never.
func (b Backend) Wall(i lease.Instant) *timestamppb.Timestamp { return b.dates().wall(i) }

// Deadline is Wall for the end of a duration that continues during an outage, such as a client's lease time.
func (b Backend) Deadline(start, end lease.Instant) *timestamppb.Timestamp {
	return b.dates().deadline(start, end)
}

// dates converts several instants with one result of Backend.Calendar.
type dates struct {
	cluster  Cluster
	calendar *lease.Calendar
	end      lease.Instant
}

func (b Backend) dates() dates {
	c, end := b.Calendar()
	return dates{b.Cluster.Cluster, c, end}
}

func (d dates) date(i lease.Instant) time.Time {
	if i > 0 && i < d.end {
		return time.Unix(d.calendar.Wall(i), 0)
	}
	return d.cluster.Wall(i)
}

func (d dates) wall(i lease.Instant) *timestamppb.Timestamp {
	if i == 0 || i == lease.Never {
		return nil
	}
	return timestamppb.New(d.date(i).Truncate(time.Second))
}

func (d dates) deadline(start, end lease.Instant) *timestamppb.Timestamp {
	out := d.wall(end)
	if out != nil && start < d.end {
		out.Seconds = min(out.GetSeconds(), d.calendar.Wall(start)+int64(end-start))
	}
	return out
}

// TimeLeft returns the time until a token expires, in cluster time or in wall time, whichever is less.
func (b Backend) TimeLeft(t *access.Token) time.Duration {
	left := int64(t.Expires - b.Clock())
	if c, dated := b.Calendar(); t.Created < dated {
		left -= max(0, b.Cluster.Wall(t.Created).Unix()-c.Wall(t.Created))
	}
	return time.Duration(max(0, left)) * time.Second
}

package splitbrain

import (
	"encoding/json"
	"slices"
	"time"
)

const (
	// saveEvery is the interval at which a node stores that it still has a quorum.
	saveEvery  = time.Minute
	periodsMax = 64
)

// period is a time in which this node had a quorum, in seconds since 1970. In a recovery, a quorum
// counts only from the first lease on.
type period struct{ From, To int64 }

// service is a node's record of its periods with a quorum. After a crash, the last period ends up to
// saveEvery too early.
type service struct {
	periods []period
	since   time.Time // the start of the current period, by the monotonic clock; zero: there is none
	saved   time.Time
}

// note records whether the node has a quorum at wall. It returns the new content of the file, or nil if none
// is due. last is true when the node stops.
func (s *service) note(quorum bool, wall int64, last bool) []byte {
	changed := quorum == s.since.IsZero()
	switch {
	case quorum && changed:
		s.since = time.Now()
		s.periods = append(s.periods[max(0, len(s.periods)+1-periodsMax):], period{wall, wall})
	case quorum:
		s.periods[len(s.periods)-1].To = wall
	default:
		s.since = time.Time{}
	}
	if !changed && !(quorum && (last || time.Since(s.saved) >= saveEvery)) {
		return nil
	}
	s.saved = time.Now()
	content, _ := json.Marshal(s.periods)
	return content
}

// served returns when the node last had a quorum, or 0 if that is unknown.
func (s *service) served() int64 {
	if len(s.periods) == 0 {
		return 0
	}
	return s.periods[len(s.periods)-1].To
}

// covers reports whether the node had a quorum age seconds before wall.
func (s *service) covers(wall, age int64) bool {
	at := wall - age
	return !s.since.IsZero() && int64(time.Since(s.since).Seconds()) >= age ||
		slices.ContainsFunc(s.periods, func(p period) bool { return p.From <= at && at <= p.To })
}

// missed reports whether the node was off or had no quorum age seconds before wall. It is false for a moment
// before the first period, of which the node knows nothing.
func (s *service) missed(wall, age int64) bool {
	return len(s.periods) > 0 && wall-age > s.periods[0].From && !s.covers(wall, age)
}

// secondsSince returns for how long the node has had a quorum after the wall time at.
func (s *service) secondsSince(at int64) (seconds int64) {
	for _, p := range s.periods {
		seconds += max(0, p.To-max(p.From, at))
	}
	return seconds
}

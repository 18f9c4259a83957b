package activity

import (
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/localstore"
)

const (
	minuteKey = "minute"
	perMinute = int64(time.Minute / period)
	day       = 24 * time.Hour
)

// noteMinutes notes the sum of the last minute whose samples are complete. Of the notes that several nodes
// write for a minute, the note with the most samples remains.
func (r *Recorder) noteMinutes() {
	r.mu.Lock()
	defer r.mu.Unlock()
	last := (r.complete - overlap) / perMinute * perMinute
	if last == r.noted {
		return
	}
	r.noted = last
	var samples int64
	for n := last - perMinute + 1; n <= last; n++ {
		samples += int64(len(r.samples[n]))
	}
	if end := endOf(last).UnixMilli(); samples > 0 {
		r.Memory.Add(&localstore.Note{
			Key: minuteKey, Start: end, End: end, Keep: day.Milliseconds(), Weight: localstore.Heavy, Rank: samples,
			Body: localstore.Encode(r.sum(last-perMinute+1, last)),
		})
	}
}

// Day returns the sums of all nodes for each minute of the last day that ends at since or later.
func (r *Recorder) Day(since time.Time) *adminv1.GetActivityResponse {
	resp := &adminv1.GetActivityResponse{Period: durationpb.New(time.Minute)}
	for _, n := range r.Memory.List(minuteKey) {
		s, end := new(adminv1.ActivitySample), time.UnixMilli(n.GetEnd())
		if !end.Before(since) && time.Since(end).Abs() <= day && proto.Unmarshal(n.GetBody(), s) == nil {
			resp.Samples = append(resp.Samples, s)
		}
	}
	return resp
}

package subnets

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/atomicfile"
	adminv1 "port67/proto/admin/v1"
)

const (
	day = 24 * time.Hour
	// peaksSavedEvery is the longest time for which a new peak is only in memory, unless the node stops.
	peaksSavedEvery = 10 * time.Minute
)

// Peaks holds the highest usage of each day of the last week, for every subnet and pool of prefixes. The
// samples cannot tell that, because they are thinned out. A file keeps the peaks through a restart.
type Peaks struct {
	Path string // empty if there is no file
	Log  *slog.Logger

	mu      sync.Mutex
	of      map[netip.Prefix]*peakWeek
	changed bool // since the last save
	saved   time.Time
}

// peakWeek holds the peaks of one subnet. Later releases read it, so its JSON names never change.
type peakWeek struct {
	Since time.Time `json:"since"` // the first measurement
	Days  []dayPeak `json:"days"`  // oldest first
}

type dayPeak struct {
	Used uint64    `json:"used"`
	Time time.Time `json:"time"`
}

// Load reads the file. Without a readable file, the node starts without peaks.
func (p *Peaks) Load() {
	text, err := os.ReadFile(p.Path)
	if err == nil {
		err = json.Unmarshal(text, &p.of)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		p.of = nil
		p.Log.Warn("the peaks of the subnets cannot be read; leases are not affected", "file", p.Path, "error", err)
	}
	maps.DeleteFunc(p.of, func(_ netip.Prefix, w *peakWeek) bool { return w == nil })
}

// record notes the usage of a subnet.
func (p *Peaks) record(prefix netip.Prefix, used uint64, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now = now.UTC().Truncate(time.Second)
	if p.of == nil {
		p.of = map[netip.Prefix]*peakWeek{}
	}
	if p.of[prefix] == nil {
		p.of[prefix] = &peakWeek{Since: now}
	}
	w := p.of[prefix]
	today := slices.IndexFunc(w.Days, func(d dayPeak) bool {
		return d.Time.Truncate(day).Equal(now.Truncate(day))
	})
	switch {
	case today < 0:
		w.Days = append(w.Days, dayPeak{Used: used, Time: now})
	case used > w.Days[today].Used:
		w.Days[today] = dayPeak{Used: used, Time: now}
	default:
		return
	}
	p.changed = true
}

// isOld reports whether a peak lies outside the last week. After a wrong clock it can lie in the future.
func (d dayPeak) isOld(now time.Time) bool {
	return now.Sub(d.Time) > sampleAge || d.Time.Sub(now) > day
}

// save drops the old peaks, and writes the others. Unless the node is stopping, it does so only every few
// minutes.
func (p *Peaks) save(now time.Time, stopping bool) {
	p.mu.Lock()
	if !p.changed || !stopping && now.Sub(p.saved) < peaksSavedEvery {
		p.mu.Unlock()
		return
	}
	maps.DeleteFunc(p.of, func(_ netip.Prefix, w *peakWeek) bool {
		w.Days = slices.DeleteFunc(w.Days, func(d dayPeak) bool { return d.isOld(now) })
		return len(w.Days) == 0
	})
	text, err := json.Marshal(p.of)
	p.changed = false
	p.saved = now
	p.mu.Unlock()
	if err == nil && p.Path != "" {
		err = atomicfile.Write(p.Path, text, atomicfile.Options{})
	}
	if err != nil {
		p.Log.Warn("the peaks of the subnets cannot be saved; leases are not affected", "error", err)
	}
}

// peak returns the highest usage of the last week, including the present one.
func (p *Peaks) peak(prefix netip.Prefix, used uint64, now time.Time) *adminv1.Peak {
	p.mu.Lock()
	defer p.mu.Unlock()
	highest := dayPeak{Used: used, Time: now.Truncate(time.Second)}
	var observed time.Duration
	if w := p.of[prefix]; w != nil {
		observed = min(max(0, now.Sub(w.Since)), sampleAge).Truncate(time.Second)
		for _, d := range slices.Backward(w.Days) {
			if !d.isOld(now) && d.Used >= highest.Used {
				highest = d
			}
		}
	}
	return &adminv1.Peak{
		Used:     highest.Used,
		Time:     timestamppb.New(highest.Time),
		Observed: durationpb.New(observed),
	}
}

package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// triesMax is the maximum number of worlds that are run to shrink a failed world.
const triesMax = 300

// Shrink returns the verdict on a smaller world than that of v, which violates the same guarantee. The
// smaller world has fewer faults, devices and nodes, and runs for a shorter time.
func Shrink(v Verdict) Verdict {
	if v.story != nil {
		return shrinkStory(v)
	}
	s := shrinker{promise: v.promise(), left: triesMax, best: v}
	for s.smaller = true; s.smaller; {
		s.smaller = false
		s.leaveOut(s.best.injected, 1, func(o *Options) *[]int { return &o.Spared })
		s.leaveOut(s.best.World.Devices+machinesMax, 0, func(o *Options) *[]int { return &o.Absent })
		for n := 1; n < s.best.World.Nodes; n++ {
			o := s.best.World
			o.Nodes = n
			s.try(o)
		}
		for o := s.best.World; o.Lasts > 2*time.Minute; {
			o.Lasts /= 2
			s.try(o)
		}
	}
	return play(s.best.World, true)
}

// shrinker is the search for a smaller world.
type shrinker struct {
	promise string
	left    int
	smaller bool // this round has found a smaller world
	best    Verdict
}

// try runs a world, and keeps it as the best so far if it violates the same guarantee.
func (s *shrinker) try(o Options) bool {
	if s.left == 0 {
		return false
	}
	s.left--
	v := play(o, false)
	if v.promise() != s.promise {
		return false
	}
	s.best, s.smaller = v, true
	return true
}

// leaveOut removes as many as possible of the count items that are numbered from first. It tries halves, then
// smaller and smaller parts.
func (s *shrinker) leaveOut(count, first int, of func(*Options) *[]int) {
	for size := (count + 1) / 2; size > 0; size /= 2 {
		for from := first; from < first+count; from += size {
			o := s.best.World
			out := slices.Clone(*of(&o))
			for i := from; i < min(from+size, first+count); i++ {
				if !slices.Contains(out, i) {
					out = append(out, i)
				}
			}
			if len(out) > len(*of(&o)) {
				*of(&o) = out
				s.try(o)
			}
		}
	}
}

// promise returns the name of the first violated guarantee, or "" if there is none.
func (v *Verdict) promise() string {
	if len(v.Failures) == 0 {
		return ""
	}
	name, _, _ := strings.Cut(v.Failures[0], ":")
	return name
}

// Report describes a failed world: the violations, the command to replay it, its faults, and its last events.
func (v *Verdict) Report() string {
	if v.story != nil {
		return fmt.Sprintf("%s\nsave this as test/sim/testdata/NAME.story:\n%vwhat happened last:\n%s",
			v.Failures[0], v.story, v.Tail)
	}
	var b strings.Builder
	o := &v.World
	fmt.Fprintf(&b, "%s\nreplay: %s\n", v.Failures[0], v.Replay())
	fmt.Fprintf(&b, "%d nodes, up to %d clients, %d addresses on each link; what went wrong:\n", o.Nodes,
		o.Devices+machinesMax-len(o.Absent), o.Pool)
	for _, line := range v.Schedule {
		b.WriteString(line + "\n")
	}
	b.WriteString("what happened last:\n" + v.Tail)
	return b.String()
}

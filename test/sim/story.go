package sim

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// story is all that happens to a plain world. It is drawn before the world runs, so it means the same after a
// change of the product or of the simulator (design/testing.md#plain-worlds).
type story struct {
	nodes     int
	addresses int    // the size of each pool on the link of the clients
	lease     int    // the first lease time, in seconds
	relays    int    // 1 if the clients are behind a relay agent, otherwise 0
	chance    uint64 // the seed for the fate of single messages, and for the errors of clocks
	steps     []step
}

// step is one line of a story, such as "1m30s leader is cut off for 5m0s".
type step struct {
	at        time.Duration
	who, does string
	lasts     time.Duration // 0 for a step without a duration
}

const storyHead = "nodes %d, addresses %d, lease %ds, relays %d, chance %d"

// String returns the text that parseStory reads.
func (s *story) String() string {
	lines := []string{fmt.Sprintf(storyHead, s.nodes, s.addresses, s.lease, s.relays, s.chance)}
	for _, one := range s.steps {
		lines = append(lines, one.String())
	}
	return strings.Join(lines, "\n") + "\n"
}

func (s step) String() string {
	text := fmt.Sprintf("%-9v %s %s", s.at, s.who, s.does)
	if s.lasts > 0 {
		text += " for " + s.lasts.String()
	}
	return text
}

// parseStory reads a story. Empty lines, and lines that begin with #, are ignored.
func parseStory(text string) (*story, error) {
	s := &story{}
	for i, line := range strings.Split(text, "\n") {
		var err error
		switch line = strings.TrimSpace(line); {
		case line == "" || line[0] == '#':
		case s.nodes == 0:
			_, err = fmt.Sscanf(line, storyHead, &s.nodes, &s.addresses, &s.lease, &s.relays, &s.chance)
		default:
			err = s.parseStep(line)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	if len(s.steps) == 0 {
		return nil, fmt.Errorf("the story has no steps: write %q, and then one step per line", storyHead)
	}
	return s, nil
}

var stepSyntax = regexp.MustCompile(`^(\S+) +(\S+) (.+?)(?: for (\S+))?$`)

// parseStep appends the step of a line.
func (s *story) parseStep(line string) (err error) {
	parts := stepSyntax.FindStringSubmatch(line)
	if parts == nil {
		return fmt.Errorf("%q is not a step: write a time, a subject and an action", line)
	}
	next := step{who: parts[2], does: parts[3]}
	if next.at, err = time.ParseDuration(parts[1]); err != nil {
		return err
	}
	if next.lasts, err = time.ParseDuration(cmp.Or(parts[4], "0")); err != nil {
		return err
	}
	a, known := actionCalled(next.does)
	if !known || !slices.Contains(s.subjects(a), next.who) {
		return fmt.Errorf("%q is not a step: use a subject and an action of steps.go or plaincut.go", line)
	}
	s.steps = append(s.steps, next)
	return nil
}

// storyLasts is the length of a drawn story. With the default grace period, an address goes to another client
// four to seven minutes after its last renewal.
const storyLasts = 10 * time.Minute

// drawStory returns the story of a seed.
func drawStory(seed uint64) *story {
	w := newWorld(seed)
	s := &story{
		nodes: pick(w, 1, 2, 3, 3, 3, 3, 3, 5), addresses: pick(w, 1, 2, 2, 2), lease: pick(w, 60, 60, 90, 120),
		relays: pick(w, 0, 1), chance: seed,
	}
	divided := s.nodes >= 3 && w.oneIn(2)
	if divided { // The other side gives away the addresses of clients that keep asking.
		at, lasts := w.between(30*time.Second, 90*time.Second), w.between(6*time.Minute, 8*time.Minute)
		who := pick(w, "leader", "follower")
		s.steps = append(s.steps, step{at.Round(time.Second), who, cutOffWithClients, lasts.Round(time.Second)})
	}
	for i, who := range cast {
		stays := w.oneIn(8) || divided && slices.Contains(companions, who)
		s.drawClient(w, who, i < earlyClients, stays)
	}
	s.drawFaults(w, s.nodes < 3 || divided)
	s.sort()
	return s
}

func (s *story) sort() {
	slices.SortStableFunc(s.steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })
}

func pick[T any](w *world, choices ...T) T { return choices[w.chance.IntN(len(choices))] }

// drawClient adds the steps of a client. Early clients fill the pools. Most of them soon leave, and return at
// about the time when their addresses go to the other clients.
func (s *story) drawClient(w *world, who string, early, stays bool) {
	const grid = 10 * time.Second // It makes clients ask at the same moment.
	var at time.Duration
	add := func(soonest, latest time.Duration, choices ...string) {
		at += w.between(soonest, latest).Round(grid)
		if at < storyLasts {
			s.steps = append(s.steps, step{at: at, who: who, does: pick(w, choices...)})
		}
	}
	if !early {
		at = w.between(time.Minute, 4*time.Minute).Round(grid)
	}
	add(5*time.Second, 20*time.Second, "boots")
	if early && !stays {
		add(0, time.Minute, "falls silent", "falls silent", "releases")
		add(5*time.Minute, 12*time.Minute, "boots", "starts afresh", "repeats its request")
	}
	for at < storyLasts {
		add(0, 6*time.Minute, "boots", "starts afresh", "rebinds")
	}
}

// drawFaults adds faults of some kinds. Half of them begin within milliseconds of another step, and so in the
// middle of an exchange. fragile means that the quorum may need every node.
func (s *story) drawFaults(w *world, fragile bool) {
	names := []string{"crashes"}
	for _, name := range slices.Sorted(maps.Keys(actions)) {
		if actions[name].client == nil && w.oneIn(2) {
			names = append(names, name)
		}
	}
	for range 3 + w.chance.IntN(12) {
		at := w.between(0, storyLasts).Round(time.Second)
		if w.oneIn(2) {
			at = pick(w, s.steps...).at + w.between(0, 10*time.Millisecond).Round(time.Millisecond)
		}
		does := pick(w, names...)
		a := actions[does]
		who, longest := pick(w, s.subjects(a)...), min(a.longest, storyLasts-at)
		if who == "all" || fragile { // No address changes hands without a quorum.
			longest = min(longest, time.Minute)
		}
		s.steps = append(s.steps, step{at, who, does, w.between(0, longest).Round(time.Second)})
	}
}

// shrinkStory returns the verdict on a part of the story of v that breaks the same rule.
func shrinkStory(v Verdict) Verdict {
	for size := len(v.story.steps) / 2; size > 0; {
		before := len(v.story.steps)
		for from := before - size; from >= 0; from -= size {
			shorter := *v.story
			shorter.steps = slices.Delete(slices.Clone(shorter.steps), from, from+size)
			if next := shorter.play(v.World, false); next.promise() == v.promise() {
				v = next
			}
		}
		if len(v.story.steps) == before {
			size /= 2
		}
	}
	return v.story.play(v.World, true)
}

package conformance

import (
	"context"
	"fmt"
	"sync"
)

// Verdict is the result of one vector.
type Verdict struct {
	Played bool
	Seen   []string // nil if all expectations were met
	Err    error
}

// together is the number of vectors that are played in parallel. Most of them wait for silence.
const together = 24

// PlayAll plays n vectors over a link, many in parallel, and returns the result of each. Vectors that decline
// addresses come last, because some servers assign addresses in another order after a DECLINE. ours means
// that the server is Port67.
func PlayAll(ctx context.Context, n int, about func(i int) (q Question, declines bool),
	play func(i int) ([]string, error), ours bool,
) []Verdict {
	verdicts := make([]Verdict, n)
	for _, last := range []bool{false, true} {
		turns := make(chan struct{}, together)
		var all sync.WaitGroup
		for i := range n {
			q, declines := about(i)
			if q.Only == InProcess || q.Only == Ours && !ours || declines != last || ctx.Err() != nil {
				continue
			}
			turns <- struct{}{}
			all.Go(func() {
				defer func() { <-turns }()
				seen, err := play(i)
				if err != nil {
					err = fmt.Errorf("%s: %w", q.Title(), err)
				}
				verdicts[i] = Verdict{Played: true, Seen: seen, Err: err}
			})
		}
		all.Wait()
	}
	return verdicts
}

//go:build lab || conformance

package conformance

import (
	"context"
	"testing"

	"port67/test/lab"
)

func match(t *testing.T) *Match {
	all := table()
	m := &Match{
		Protocol: DHCPv4, Peers: Peers(),
		Node: lab.Options{Config: string(ourConfig), LogLevel: "debug", Log: t.Output()},
		Play: func(ctx context.Context, end, at *lab.Host, ours bool) ([]Verdict, error) {
			w, err := NewWire(ctx, end, at, ours)
			if err != nil {
				return nil, err
			}
			defer w.Close()
			if err := w.WaitAnswers(ctx); err != nil {
				return nil, err
			}
			return w.PlayAll(ctx, all), nil
		},
		PlayAlone: func(i int) ([]string, error) {
			s, err := NewCore()
			if err != nil {
				return nil, err
			}
			return all[i].Play(i, s)
		},
	}
	for i := range all {
		m.Questions = append(m.Questions, all[i].question())
	}
	return m
}

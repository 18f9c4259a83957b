//go:build lab || conformance

package table6

import (
	"context"
	"testing"

	"port67/test/conformance"
	"port67/test/lab"
)

func match(t *testing.T) *conformance.Match {
	all := table()
	m := &conformance.Match{
		Protocol: conformance.DHCPv6, Peers: Peers(), Notes: notes,
		Node: lab.Options{IPv6: true, Config: string(ourConfig), LogLevel: "debug", Log: t.Output()},
		Play: func(ctx context.Context, end, at *lab.Host, ours bool) ([]conformance.Verdict, error) {
			w, err := NewWire(ctx, end, at, ours)
			if err != nil {
				return nil, err
			}
			defer w.Close()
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
	for _, v := range all {
		m.Questions = append(m.Questions, v.Question)
	}
	return m
}

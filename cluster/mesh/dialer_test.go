package mesh

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"testing"
	"time"

	peerv1 "port67/proto/peer/v1"
	"port67/test/testenv"
)

// dialerWith returns a Dialer whose resolver answers after a time, or never if answer is empty. Only the
// address live accepts connections, and the others are silent.
func dialerWith(after time.Duration, live string, answer ...string) *Dialer {
	return &Dialer{
		Logger: slog.New(slog.DiscardHandler),
		Connect: func(ctx context.Context, addr, _, _ string) (net.Conn, error) {
			if addr != live+":6701" {
				<-ctx.Done()
			}
			return nil, ctx.Err()
		},
		LookUp: func(context.Context, string, string) (out []netip.Addr, err error) {
			if pass(after); len(answer) == 0 {
				return nil, errors.New("no answer")
			}
			for _, a := range answer {
				out = append(out, netip.MustParseAddr(a))
			}
			return out, nil
		},
	}
}

// connectsAfter dials like a node, with two seconds for each attempt, and returns -1 if no attempt succeeds.
func connectsAfter(d *Dialer) time.Duration {
	defer pass(time.Minute) // The last lookup ends.
	for began := time.Now(); time.Since(began) < time.Minute; pass(100 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		_, err := d.Dial(ctx, "n1.example.org:6701", "n1", "")
		if cancel(); err == nil {
			return time.Since(began).Truncate(time.Second)
		}
	}
	return -1
}

func TestDialer_L1(t *testing.T) {
	const old, moved = "192.0.2.1", "192.0.2.2"
	for name, tt := range map[string]struct {
		dialer    *Dialer
		remembers bool
		want      time.Duration
	}{
		"the first resolver is down":             {dialerWith(5*time.Second, old, old), false, 5 * time.Second},
		"the same, after a restart":              {dialerWith(5*time.Second, old, old), true, 0},
		"all resolvers are down":                 {dialerWith(20*time.Second, old), false, -1},
		"all resolvers are down after a restart": {dialerWith(20*time.Second, old), true, 0},
		"the node has moved":                     {dialerWith(time.Millisecond, moved, moved), true, 2 * time.Second},
		"its first address is dead":              {dialerWith(time.Millisecond, moved, old, moved), false, 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) {
				if before := dialerWith(0, old, old); tt.remembers {
					connectsAfter(before)
					if err := before.Save(tt.dialer.Load); err != nil {
						t.Fatal(err)
					}
				}
				if got := connectsAfter(tt.dialer); got != tt.want {
					t.Errorf("connected after %v, want %v", got, tt.want)
				}
				if fault := tt.dialer.fault("n1"); (fault == peerv1.CallFault_CALL_FAULT_NAME) != (tt.want < 0) {
					t.Errorf("the fault is %v", fault)
				}
			})
		})
	}
}

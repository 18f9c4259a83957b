package stories

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"

	adminv1 "port67/proto/admin/v1"
)

// steadyFor is the time for which an expectation must hold, because nodes need some seconds to notice a fault.
const steadyFor = 15 * time.Second

// expect waits until a check holds for the running nodes among machines, and keeps holding for steadyFor.
func expect(machines []*machine, check func(context.Context, *process) error) error {
	began := time.Now()
	var holdsSince time.Time
	for {
		err := checkAll(machines, check)
		switch {
		case err != nil && time.Since(began) >= patience:
			return err
		case err != nil:
			holdsSince = time.Time{}
		case holdsSince.IsZero():
			holdsSince = time.Now()
		case time.Since(holdsSince) >= steadyFor:
			return nil
		}
		pass(2 * time.Second)
	}
}

func checkAll(machines []*machine, check func(context.Context, *process) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	result := errors.New("no node runs")
	for _, m := range machines {
		p := m.running.Load()
		if p == nil {
			continue
		}
		result = check(ctx, p)
		if result != nil {
			return fmt.Errorf("%s: %w", m.name, result)
		}
	}
	return result
}

func (w *world) expectReady() error {
	return expect(w.machines, func(_ context.Context, p *process) error { return p.Unready() })
}

// expectAlarms waits until the named machines, or else all, list exactly the named kinds of alarms. It ends
// the random losses of the clients' messages, because these losses cause alarms of their own.
func (w *world) expectAlarms(words []string) error {
	w.lossless.Store(true)
	var machines []*machine
	var want []string
	for _, word := range words {
		if m := w.machine(word); m != nil {
			machines = append(machines, m)
		} else {
			want = append(want, word)
		}
	}
	if machines == nil {
		machines = w.machines
	}
	slices.Sort(want)
	return expect(machines, func(ctx context.Context, p *process) error {
		return p.call(func(conn *grpc.ClientConn) error {
			list, err := adminv1.NewAlarmServiceClient(conn).ListAlarms(ctx, &adminv1.ListAlarmsRequest{})
			if err != nil {
				return err
			}
			return checkKinds(slices.DeleteFunc(list.GetAlarms(), ignored), want)
		})
	})
}

func checkKinds(alarms []*adminv1.Alarm, want []string) error {
	var got []string
	var details strings.Builder
	for _, a := range alarms {
		got = append(got, a.GetKind())
		fmt.Fprintf(&details, "\n%s: %s", a.GetKind(), a.GetDetails())
	}
	slices.Sort(got)
	got = slices.Compact(got)
	if !slices.Equal(got, want) {
		return fmt.Errorf("alarms %v, want %v%s", got, want, &details)
	}
	return nil
}

// ignored reports whether an alarm is a notice, or is about the crowded link, which is always full.
func ignored(a *adminv1.Alarm) bool {
	return a.GetSeverity() < adminv1.AlarmSeverity_ALARM_SEVERITY_WARNING || a.GetSubnet() == "10.1.0.0/24"
}

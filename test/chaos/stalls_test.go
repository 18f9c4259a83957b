package main

import (
	"slices"
	"testing"
	"time"
)

func TestStalls(t *testing.T) {
	const log = `time=2026-01-01T12:00:05.000Z level=DEBUG msg=exchange outcome=offered took=843.07ms interface=eth0
time=2026-01-01T12:00:06.000Z level=DEBUG msg=exchange outcome=offered took=12.5µs interface=eth0
time=2026-01-01T12:00:10.000Z level=DEBUG msg=exchange outcome=not_holder took=1.5s interface=eth0
time=2026-01-01T12:00:20.000Z level=INFO msg="snapshot taken" took=3s node=n1
`
	got := stalls(log, time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC))
	if want := []span{{6500 * time.Millisecond, 12 * time.Second}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

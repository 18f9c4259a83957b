//go:build lab

package lab

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

// A client sends a RELEASE for the pool's only address to a paused node, and then gets the address again from
// another node. When the paused node resumes, it forwards the stale RELEASE. No other client gets the
// address, although released addresses are reused at once.
func TestChaos_P8_ReleaseAtAPausedNode(t *testing.T) {
	ctx := t.Context()
	l, err := New(ctx, Options{Log: t.Output(), Config: `
subnets:
  - prefix: 10.67.0.0/16
    early-reuse: on
    pools:
      - range: 10.67.1.1-10.67.1.1
`})
	if err != nil {
		t.Fatal(err)
	}
	defer closeLab(t, l)
	begin := func(name string, kind ClientKind) *Client {
		t.Helper()
		return startClient(t, l, addHost(t, l, name, LAN, ""), kind, 0)
	}
	user := begin("user", Dhclient)
	first, err := user.Await(ctx, "bound", 20*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	var paused *Node
	for _, n := range l.Nodes() {
		if n.Addr == first.Server {
			paused = n
		}
	}
	if err := paused.Stop(); err != nil {
		t.Fatal(err)
	}
	if err := user.Release(ctx); err != nil {
		t.Fatal(err)
	}
	again := startClient(t, l, user.Host, Dhclient, 0)
	again.passed = len(again.Events())
	if e, err := again.Await(ctx, "bound", 20*time.Second); err != nil || e.Address != first.Address || e.Server == first.Server {
		t.Fatalf("%+v, %v: want %s of another node than before", e, err, first.Address)
	}
	if err := paused.Cont(); err != nil {
		t.Fatal(err)
	}
	other := begin("other", Udhcpc)
	if e, err := other.Await(ctx, "bound", 5*time.Second); err == nil {
		t.Errorf("another client has %+v, too", e)
	}
	leases, err := l.Ctl(ctx, paused.Index%3+1, "lease", "list")
	if err != nil || !strings.Contains(leases, "bound") {
		t.Errorf("%v\n%s\nwant the address bound", err, leases)
	}
	metrics, err := paused.Metrics(ctx)
	if err != nil || !regexp.MustCompile(`port67_packets_total\{.*outcome="not_holder".*\} 1`).MatchString(metrics) {
		counted := regexp.MustCompile(`port67_packets_total\{.*"release"\} [1-9].*`).FindAllString(metrics, -1)
		t.Errorf("%v: the old RELEASE was not ignored: %q", err, counted)
	}
}

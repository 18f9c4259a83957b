//go:build lab

package lab

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

const (
	sourceEvery  = 2 * time.Second
	sourceConfig = `reservation-sources: [{name: netbox, url: "http://10.67.0.60:8080/", every: 2s, start-paused: on}]
limits: {per-client: off} # The servers ask much more often than real clients.
`
)

// netbox serves the manual's export template, rendered by Jinja2.
type netbox struct {
	table atomic.Value
	read  chan struct{} // receives after an answer, if the test waits for it
}

func (n *netbox) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Authorization") != "Bearer nbt_key.word" {
		w.WriteHeader(http.StatusForbidden)
		return
	}
	fmt.Fprint(w, n.table.Load())
	select {
	case n.read <- struct{}{}:
	default:
	}
}

// renderNetBox returns the table for an inventory with that many servers.
func renderNetBox(t *testing.T, servers int) string {
	t.Helper()
	_, template, _ := strings.Cut(readFile(t, "../../docs/operations/inventory.md"), "```jinja\n")
	template, _, _ = strings.Cut(template, "```")
	python := exec.CommandContext(t.Context(), "/usr/bin/python3", "testdata/netbox.py", fmt.Sprint(servers))
	python.Stdin, python.Stderr = strings.NewReader(template), t.Output()
	out, err := python.Output()
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}

// The reservations follow the table of the manual's template. A new server gets its address within the
// interval plus 2 s, also if the leader is killed just before it would read the row.
//
//lab:alone
func TestSource_NetBox(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	l, err := New(ctx, Options{Config: sourceConfig + DefaultConfig + "  - prefix: 2001:db8:67::/64\n", Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	defer closeLab(t, l)
	inventory, servers := &netbox{read: make(chan struct{})}, 12
	inventory.table.Store(renderNetBox(t, servers))
	var port net.Listener
	if err := addHost(t, l, "netbox", LAN, "10.67.0.60/16").In(func() error {
		port, err = net.Listen("tcp", "10.67.0.60:8080")
		return err
	}); err != nil {
		t.Fatal(err)
	}
	web := &http.Server{Handler: inventory, ReadHeaderTimeout: time.Minute}
	go func() { _ = web.Serve(port) }() // Serve always returns an error after Close.
	defer web.Close()
	// sees repeats a command until its output matches, and returns the match.
	sees := func(command, pattern string) (found string) {
		t.Helper()
		if err := Poll(ctx, command, 30*time.Second, func(ctx context.Context) error {
			out, err := l.Ctl(ctx, 2, strings.Fields(strings.TrimPrefix(command, "dhcpctl "))...)
			if found = regexp.MustCompile(pattern).FindString(out); found == "" {
				return fmt.Errorf("got %v\n%swant %q", err, out, pattern)
			}
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		return found
	}
	token := filepath.Join(l.Dir(), "token.txt")
	if err := os.WriteFile(token, []byte("nbt_key.word\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, refusal := l.Ctl(ctx, 2, "source", "sync", "netbox", "--dry-run")
	sees(regexp.MustCompile(`dhcpctl source key set netbox`).FindString(fmt.Sprint(refusal))+" --authorization "+token, "set")
	sees("source sync netbox --dry-run", `15 reservations to add`)
	sees("source show netbox", `^0 reservations`)
	sees(sees("source show netbox", `dhcpctl source resume netbox`), "resumed")
	sees("source show netbox", `^15 reservations, 1 row refused.*\ncolumns: address → address.*\n.*labels: os, image\nrow 5 \(10.67.0.103\): no identifier.*\n$`)
	sees("reservation list -o wide", `(?s)10.67.0.101 +02:67:00:00:ab:01 +web-1 +\S+ +web "1", left +- +image=base,? os=debian-12 +- +netbox\n`+
		`10.67.0.102 +02:67:00:00:ab:02 +- +\S+ +- +- +- .*2001:db8:67::101 +02:67:00:00:ab:01`)

	c := newCrowd4(t, l)
	for _, kill := range []bool{false, true} {
		servers++
		took := timeNewServer(ctx, t, l, c, inventory, servers, kill)
		t.Logf("FIGURE interval %v, leader killed %v: the server has its address after %v", sourceEvery, kill, took)
		if took > sourceEvery+2*time.Second {
			t.Errorf("leader killed %v: got %v, want at most the interval plus 2 s", kill, took)
		}
	}

	inventory.table.Store(renderNetBox(t, 0))
	sees(sees("alarm list -o json", `dhcpctl source sync netbox --dry-run`), `removed, if accepted +10.67.0.111`)
	sees(sees("alarm list -o json", `dhcpctl source accept netbox \w+`), fmt.Sprint(servers, " removed"))
	sees("source list", `netbox .* 3 +1 +-\n`)
}

// timeNewServer adds server n to the inventory just after the leader has read it, and returns the time until
// the server has a lease of its address. The server sends a DISCOVER every 100 ms.
func timeNewServer(ctx context.Context, t *testing.T, l *Lab, c *crowd4, inventory *netbox, n int, kill bool) time.Duration {
	t.Helper()
	table, want := renderNetBox(t, n), net.IPv4(10, 67, 0, byte(110+n))
	leader, err := l.Leader(ctx)
	if err != nil {
		t.Fatal(err)
	}
	select {
	case <-inventory.read:
	case <-ctx.Done():
		t.Fatal("the leader does not read the table")
	}
	inventory.table.Store(table)
	began, killed := time.Now(), false
	for bound := false; !bound; {
		if ctx.Err() != nil {
			t.Fatalf("server %d does not get %v", n, want)
		}
		if kill && !killed && time.Since(began) > sourceEvery-200*time.Millisecond {
			if killed = true; l.Node(leader).Kill() != nil {
				t.Fatal("the leader cannot be killed")
			}
		}
		turn, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		if offer, _ := c.ask(turn, n, dhcpv4.WithMessageType(dhcpv4.MessageTypeDiscover)); offer != nil && offer.YourIPAddr.Equal(want) {
			bound = c.bind(ctx, n, "") == nil && c.addrs[n].String() == want.String()
		} else {
			<-turn.Done()
		}
		cancel()
	}
	took := time.Since(began)
	if killed {
		if err := l.Node(leader).Start(); err != nil {
			t.Fatal(err)
		}
	}
	return took
}

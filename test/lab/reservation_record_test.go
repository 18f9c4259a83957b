//go:build lab

package lab

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

// An operator creates a reservation and lets the cluster choose the address, which does not change the
// configuration. After the node that handled the command is killed, the machine gets the address from a
// remaining node, and no other client gets it.
func TestReservationRecord(t *testing.T) {
	ctx := t.Context()
	l := newLab(t, Options{Nodes: 3, Log: t.Output()})
	defer closeLab(t, l)
	host := addHost(t, l, "", LAN, "")
	link, err := host.Exec(ctx, "ip", "-br", "link", "show", "eth0")
	if err != nil {
		t.Fatal(err, link)
	}
	hardware := strings.Fields(link)[2]
	out, err := l.Ctl(ctx, 1, "reservation", "add", "--subnet", "10.67.0.0/16", "--hardware", hardware, "--name", "Printer 2")
	if err != nil {
		t.Fatal(err, out)
	}
	address := regexp.MustCompile(`10\.67\.\d+\.\d+`).FindString(out)
	if history, err := l.Ctl(ctx, 2, "config", "history"); err != nil || strings.Count(history, "\n") != 2 {
		t.Errorf("%v\n%s\nwant one revision: the configuration is as it was", err, history)
	}
	if err := l.Nodes()[0].Kill(); err != nil {
		t.Fatal(err)
	}
	another := addHost(t, l, "", LAN, "")
	for _, h := range []*Host{another, host} {
		client := startClient(t, l, h, Udhcpc, 60)
		bound, err := client.Await(ctx, "bound", 40*time.Second)
		if err != nil || (bound.Address == address) != (h == host) {
			t.Errorf("%s has %s, %v; for the first is reserved %s", h.Name, bound.Address, err, address)
		}
		client.End()
	}
	found, err := l.Ctl(ctx, 3, "reservation", "list", "--search", "printer 2", "-o", "wide")
	if err != nil || !strings.Contains(found, address) {
		t.Errorf("%v: %s", err, found)
	}
}

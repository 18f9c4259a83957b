//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// dhcpctl captures the exchanges between a single-node cluster and a real client. tshark decodes the packets
// correctly, including the checksums, and finds the outcome of each exchange in the packet comments.
func TestCaptureCommand(t *testing.T) {
	ctx := t.Context()
	l := newLab(t, Options{Nodes: 1, Log: t.Output()})
	defer closeLab(t, l)
	host := addHost(t, l, "", LAN, "")
	file := filepath.Join(l.Dir(), "capture.pcapng")
	capturing, err := l.Node(1).Host.StartBackground(l.opts.Ctl, "--socket", l.Node(1).Socket(), "capture", "-w", file,
		"--count", "4")
	if err != nil {
		t.Fatal(err)
	}
	awaitOutput(t, capturing, "capturing on n1")
	client := startClient(t, l, host, Udhcpc, 0)
	defer client.End()
	bound, err := client.Await(ctx, "bound", 40*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	awaitOutput(t, capturing, "4 messages, 0 more dropped")

	c := &Capture{File: file}
	got, err := c.Filter(ctx, "ip.checksum.status == 1 && udp.checksum.status == 1 || dhcp", "dhcp.option.dhcp",
		"ip.src", "frame.interface_name", "frame.comment")
	if err != nil {
		t.Fatal(err)
	}
	server := l.Node(1).Addr
	want := []string{
		"1\t0.0.0.0\tn1:eth0\tn1: offered: ", "2\t" + server + "\tn1:eth0\t", "3\t0.0.0.0\tn1:eth0\tn1: acknowledged: ",
		"5\t" + server + "\tn1:eth0\t",
	}
	if !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("tshark reads\n%s\nwant lines that begin with\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if acks, err := c.Filter(ctx, "dhcp.option.dhcp == 5 && dhcp.ip.your == "+bound.Address); err != nil || len(acks) != 1 {
		t.Errorf("the ACK of %s: %v, %v", bound.Address, acks, err)
	}
	// A captured client message can be passed to dhcpctl explain, as docs/operations/diagnosis.md describes.
	heard, err := c.Filter(ctx, "dhcp.option.dhcp == 1", "udp.payload")
	packet := filepath.Join(l.Dir(), "heard.hex")
	if err = errors.Join(err, os.WriteFile(packet, []byte(strings.Join(heard, "\n")), 0o600)); err != nil {
		t.Fatal(err)
	}
	out, err := l.Ctl(ctx, 1, "explain", "--packet", packet, "--interface", "eth0")
	if err != nil || !strings.Contains(out, bound.Address) {
		t.Errorf("explained without the address %s: %v\n%s", bound.Address, err, out)
	}
}

// In a cluster of three nodes with one node paused, dhcpctl writes the packets of the other two nodes to one
// file, in chronological order. Both nodes received the client's messages, and one node answered.
func TestCaptureCommand_AllNodes(t *testing.T) {
	ctx := t.Context()
	l := newLab(t, Options{Nodes: 3, Log: t.Output()})
	defer closeLab(t, l)
	n1, data := l.Node(1), func(name string) string { return filepath.Join(l.Node(1).Data(), name) }
	dhcpctl := func(args ...string) *Background {
		t.Helper()
		b, err := n1.Host.StartBackground("env", append([]string{"XDG_CONFIG_HOME=" + l.Dir(), l.opts.Ctl}, args...)...)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	awaitOutput(t, dhcpctl("context", "add", "lab", "--server", n1.Addr+":6702", "--ca", data("ca.crt"), "--cert",
		data("admin.crt"), "--key", data("admin.key")), "context lab saved")
	one := dhcpctl("--context", "lab", "capture", "--node", "n2")
	defer one.Kill()
	awaitOutput(t, one, "capturing on n2, press Ctrl-C to stop")

	if err := l.Node(3).Stop(); err != nil {
		t.Fatal(err)
	}
	defer l.Node(3).Cont()
	file := filepath.Join(l.Dir(), "all.pcapng")
	all := dhcpctl("--context", "lab", "capture", "--all-nodes", "-w", file)
	awaitOutput(t, all, "capturing on n1, n2, press Ctrl-C to stop")
	if out := all.Output(); !strings.Contains(out, "not captured: node n3: no answer in time") {
		t.Errorf("of a frozen node dhcpctl says %s", out)
	}
	host := addHost(t, l, "", LAN, "")
	client := startClient(t, l, host, Udhcpc, 0)
	defer client.End()
	if _, err := client.Await(ctx, "bound", 40*time.Second); err != nil {
		t.Fatal(err)
	}
	awaitOutput(t, one, "REQUEST") // Once stopped, the capture of all nodes also has this message.
	if err := errors.Join(all.Signal(syscall.SIGINT), all.Wait(ctx)); err != nil {
		t.Fatal(err)
	}

	c := &Capture{File: file}
	got := map[string]int{}
	lines, err := c.Filter(ctx, "dhcp", "frame.interface_name", "dhcp.option.dhcp")
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range lines {
		got[l]++
	}
	if got["n1:eth0\t1"] == 0 || got["n2:eth0\t1"] == 0 || got["n1:eth0\t5"]+got["n2:eth0\t5"] != 1 {
		t.Errorf("want a DISCOVER by n1 and n2 each, and one ACK; got\n%s", strings.Join(lines, "\n"))
	}
	if back, err := c.Filter(ctx, "frame.time_delta < 0"); err != nil || len(back) > 0 {
		t.Errorf("%v, out of order: %v", err, back)
	}
}

// awaitOutput waits until the output of a program contains text.
func awaitOutput(t *testing.T, b *Background, text string) {
	t.Helper()
	err := Poll(t.Context(), "a program that writes "+text, 40*time.Second, func(context.Context) error {
		if out := b.Output(); !strings.Contains(out, text) {
			return fmt.Errorf("it wrote %q", out)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// dhcpctl probe simulates a client on the nodes' link, which releases its address again, and a client behind
// a relay agent.
func TestProbeCommand(t *testing.T) {
	ctx := t.Context()
	l, err := New(ctx, Options{Nodes: 1, Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	defer closeLab(t, l)
	host, err := l.AddHost(ctx, "", LAN, "")
	if err != nil {
		t.Fatal(err)
	}
	for _, probe := range []struct {
		on   *Host
		args []string
		want []string
	}{
		{host, []string{"--interface", "eth0"}, []string{
			"DISCOVER from 02:67:", "OFFER 10.67.", " by 10.67.0.2 after ", "domain-name-servers        10.67.0.53",
		}},
		{host, []string{"--interface", "eth0", "--bind"}, []string{"REQUEST 10.67.", "ACK 10.67.", "RELEASE 10.67."}},
		{l.Relay(), []string{"--relay", "10.68.0.1", "--dhcp-server", "10.67.0.2", "--circuit-id", "port-7"}, []string{
			"OFFER 10.68.0.", "routers                    10.68.0.1", "port-7",
		}},
	} {
		out, err := probe.on.Exec(ctx, l.opts.Ctl, append([]string{"probe", "--wait", "1s"}, probe.args...)...)
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range probe.want {
			if !strings.Contains(out, want) {
				t.Errorf("probe %v: %q is not in\n%s", probe.args, want, out)
			}
		}
	}
	out, err := l.Relay().Exec(ctx, l.opts.Ctl, "load", "--relay", "10.68.0.1", "--dhcp-server", "10.67.0.2", "--clients", "50",
		"--rate", "50", "--hold", "2s", "--renew", "500ms", "--yes")
	if err != nil || !strings.Contains(out, "clients 50: bound 50, holding a lease 0,") {
		t.Errorf("load: %v\n%s", err, out)
	}
	err = Poll(ctx, "the address given back", 20*time.Second, func(ctx context.Context) error {
		out, err := l.Ctl(ctx, 1, "lease", "list", "--status", "released")
		if err == nil && !strings.Contains(out, "10.67.") {
			err = fmt.Errorf("released are %s", out)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	l.Node(1).Kill()
	out, err = host.Exec(ctx, l.opts.Ctl, "probe", "--interface", "eth0", "--wait", "200ms")
	if err == nil || !strings.Contains(err.Error(), "no server answered") {
		t.Errorf("without a server: %s, %v", out, err)
	}
}

//go:build lab

package lab

import (
	"context"
	"encoding/hex"
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"
)

// dhcpcd renews when it gets a DHCPFORCERENEW (RFC 3203), on the servers' link and behind a relay agent. Any
// node can send the message, even after the node that bound the client was killed and restarted. The client
// rejects a message that is not authenticated with its nonce (RFC 6704 §3.1.4, W-055).
func TestForceRenew(t *testing.T) {
	ctx := t.Context()
	l := newLab(t, Options{Relay: true, Log: t.Output()})
	defer closeLab(t, l)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	capture, err := l.CaptureLink(ctx, LAN)
	must(err)
	var clients []*Client
	var bound []Event
	for _, link := range []Link{LAN, Far} {
		host, err := l.AddHost(ctx, "", link, "")
		must(err)
		c, err := l.StartClient(host, Dhcpcd, 0)
		must(err)
		defer c.End()
		e, err := c.Await(ctx, "bound", 40*time.Second)
		must(err)
		clients, bound = append(clients, c), append(bound, e)
	}
	binder := int(netip.MustParseAddr(bound[0].Server).As4()[3]) - 1
	must(l.Node(binder).Kill())
	must(l.Node(binder).Start())
	must(l.WaitServing(ctx, binder))

	for _, i := range []int{binder%3 + 1, binder} {
		out, err := l.Ctl(ctx, i, "lease", "renew", "--all")
		if err != nil {
			t.Fatalf("%v\n%s\n%s", err, out, clients[0].Output())
		}
		for j, c := range clients {
			if !strings.Contains(out, bound[j].Address+" ") || strings.Count(out, " renewed ") != len(clients) {
				t.Errorf("n%d says\n%s, want both clients renewed", i, out)
			}
			_, err := c.Await(ctx, "renewed", 20*time.Second)
			must(err)
		}
	}
	must(capture.Stop())

	told, err := capture.Filter(ctx, "dhcp.option.dhcp == 9 && ip.dst == "+bound[0].Address, "ip.src", "udp.payload")
	must(err)
	acks, err := capture.Filter(ctx, "dhcp.option.dhcp == 5 && ip.dst == "+bound[0].Address, "udp.payload")
	must(err)
	if len(told) != 2 || len(acks) == 0 {
		t.Fatalf("%d DHCPFORCERENEWs and %d ACKs to %s, want one for each telling", len(told), len(acks), bound[0].Address)
	}
	forge(t, l, clients[0], bound[0].Address, strings.Fields(told[1])[1], acks[len(acks)-1])
}

// forge replays a DHCPFORCERENEW to c from another host, with the XID of the following exchange and a higher
// replay counter. Only the digest is invalid.
func forge(t *testing.T, l *Lab, c *Client, address, told, ack string) {
	t.Helper()
	message, err := hex.DecodeString(strings.ReplaceAll(told, ":", ""))
	if err != nil {
		t.Fatal(err)
	}
	last, err := hex.DecodeString(strings.ReplaceAll(ack, ":", ""))
	if err != nil {
		t.Fatal(err)
	}
	copy(message[4:8], last[4:8])
	const counter = 240 + 3 + 6 + 2 + 3 // after the cookie, options 53 and 54, and the header of option 90
	message[counter+4]++
	host := addHost(t, l, "", LAN, "10.67.0.77/16")
	if err := host.In(func() error {
		conn, err := net.DialUDP("udp4", &net.UDPAddr{Port: 67}, &net.UDPAddr{IP: net.ParseIP(address), Port: 68})
		if err != nil {
			return err
		}
		defer conn.Close()
		_, err = conn.Write(message)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	if err := Poll(t.Context(), "the client refuses it", 10*time.Second, func(context.Context) error {
		if !strings.Contains(c.Output(), "authentication failed") {
			return errors.New(c.Output())
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(c.Output(), "Force Renew from"); n != 2 {
		t.Errorf("the client renewed %d times on somebody's word, want 2\n%s", n, c.Output())
	}
}

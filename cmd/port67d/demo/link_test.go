package demo

import (
	"context"
	"net/netip"
	"testing"

	"port67/server"
	"port67/server/dhcp/outcome"
	"port67/server/diag/tap"
	"port67/server/listen"
)

// A broadcast arrives on the node's own link.
func TestLink_Broadcast(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	l := AttachLink(listen.Options{
		Tap: new(tap.Tap), Admit: func(server.Datagram) bool { return true },
		Serve: func(_ context.Context, in server.Datagram) (outcome.Outcome, server.Pending) {
			defer cancel()
			at := in.Ingress
			if got, want := at.Src.String()+" "+at.Dst.String()+" "+at.Local.String(),
				"0.0.0.0:68 255.255.255.255 192.0.2.1"; got != want {
				t.Errorf("source, destination and own address: got %s, want %s", got, want)
			}
			return outcome.Duplicate, nil
		},
	}, netip.MustParseAddr("192.0.2.1"), nil)
	l.Receive(netip.MustParseAddrPort("0.0.0.0:68"), netip.MustParseAddr("255.255.255.255"), make([]byte, 300))
	if err := l.Run(ctx); err != nil {
		t.Error(err)
	}
}

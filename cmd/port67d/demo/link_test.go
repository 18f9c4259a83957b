package demo

import (
	"context"
	"testing"

	"port67/server"
	"port67/server/dhcp/outcome"
	"port67/server/diag/tap"
	"port67/server/listen"
)

// The devices of Open broadcast on the node's own link.
func TestOpen(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	l, err := OpenLink(listen.Options{
		Tap: new(tap.Tap), Admit: func(server.Datagram) bool { return true },
		Serve: func(_ context.Context, in server.Datagram) outcome.Outcome {
			defer cancel()
			at := in.Ingress
			if got, want := at.Src.String()+" "+at.Dst.String()+" "+at.Local.String(),
				"0.0.0.0:68 255.255.255.255 192.0.2.1"; got != want {
				t.Errorf("source, destination and own address: got %s, want %s", got, want)
			}
			return outcome.Duplicate
		},
	}, func() bool { return true })
	if err == nil {
		err = l.Run(ctx)
	}
	if err != nil {
		t.Error(err)
	}
}

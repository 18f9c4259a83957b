package main

import (
	"bytes"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
)

// A node can listen on an address that the host does not have yet, and logs a warning about it.
func TestListenTCP_AddressThatComesLater(t *testing.T) {
	for _, address := range []string{"192.0.2.67:0", "[2001:db8::67]:0"} {
		l, err := listenTCP("tcp", address)
		if err != nil {
			t.Errorf("%s: %v", address, err)
			continue
		}
		l.Close()
	}
	var log bytes.Buffer
	warnOfAddresses(nodeSettings{
		PeerListen: netip.MustParseAddrPort("192.0.2.67:6701"), AdminListen: "0.0.0.0:6702", MetricsListen: "127.0.0.1:6703",
	}, slog.New(slog.NewTextHandler(&log, nil)))
	if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "key=peer.listen address=192.0.2.67") {
		t.Errorf("log:\n%s\nwant one line, about peer.listen", text)
	}
}

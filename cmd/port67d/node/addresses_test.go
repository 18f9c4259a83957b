package node

import (
	"bytes"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
)

func TestWarnOfAddresses(t *testing.T) {
	var log bytes.Buffer
	warnOfAddresses(Settings{
		PeerListen: netip.MustParseAddrPort("192.0.2.67:6701"), AdminListen: "0.0.0.0:6702", MetricsListen: "127.0.0.1:6703",
	}, slog.New(slog.NewTextHandler(&log, nil)))
	if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "key=peer.listen address=192.0.2.67") {
		t.Errorf("log:\n%s\nwant one line, about peer.listen", text)
	}
}

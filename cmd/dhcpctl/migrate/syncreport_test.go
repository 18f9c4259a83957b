package migrate

import (
	"strings"
	"testing"

	"port67/cmd/dhcpctl/invocation"
	"port67/ops/importer/syncguard"
)

func TestErrReported_HasTheReasonButIsNotPrintedAgain(t *testing.T) {
	reason := syncguard.Refusal{File: "dhcpd.conf", Line: 7, Text: "host a is left out", Remedy: "correct it"}
	err := errReported("the other hosts are served", []syncguard.Refusal{reason, reason})
	const want = "dhcpd.conf:7: host a is left out: correct it (the other hosts are served; --dry-run lists 2 reasons)"
	if err.Error() != want {
		t.Errorf("got %q, want %q", err, want)
	}
	var printed strings.Builder
	inv := invocation.New(invocation.Terminal{Err: &printed}, "")
	if code := inv.Explain(err); code != invocation.ExitRefused || printed.Len() > 0 {
		t.Errorf("got exit code %d and %q, want 1 and no text", code, &printed)
	}
}

package alarms

import (
	"errors"
	"strings"
	"testing"

	"port67/server"
	"port67/server/dhcp/outcome"
	"port67/storage"
)

func TestUnservedClientsOf_NamesTheFaultOfTheLastClient(t *testing.T) {
	failed := func(client string, f outcome.SendFault) server.Attempt {
		return server.Attempt{Client: client, Failure: &outcome.SendError{Fault: f, Err: errors.New(f.String())}}
	}
	u := &server.UnservedClients{Confirming: failed("a", outcome.NoRoute), Last: failed("b", outcome.Firewalled)}
	u.Outcome = outcome.SendFailed
	r := unservedReport{UnservedClients: u}
	r.describe(storage.View{})
	got := UnservedClientsOf([]unservedReport{r})[0]
	if text := got.GetText(); !strings.HasPrefix(text, "b asked") || !strings.HasSuffix(text, ": firewall") ||
		got.GetRemedy() != outcome.Firewalled.Remedy() {
		t.Errorf("got %q with the remedy %q, want client b and the firewall in both", text, got.GetRemedy())
	}
}

package alarms

import (
	"testing"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/membership"
)

// A lost data folder is critical, but the verdict must not claim that devices get no address.
func TestVerdict_OfALostDataFolder(t *testing.T) {
	lost := dataFolderLost.of("n1", &Alarm{})
	for want, list := range map[string][]*Alarm{
		"a node would lose its data at a restart": {lost, noMargin.of("", &Alarm{})},
		"devices get no address, or a wrong one":  {lost, quorumLost.of("", &Alarm{})},
	} {
		if severity, got := verdictOf(list); got != want || severity != critical {
			t.Errorf("got %v, %q, want a critical %q", severity, got, want)
		}
	}
}

// The margin names a failure that clients would notice, but not a failure whose effect is only unproven.
func TestMarginWith(t *testing.T) {
	for want, loss := range map[string]*adminv1.Loss{
		"can lose 1 more node": {Node: "n2", UnprovenSubnets: []string{"voice"}},
		"can lose 1 more node, but clients would notice the loss of n2": {Node: "n2", Subnets: []string{"voice"}},
	} {
		if got := MarginWith(&membership.Status{Leader: "n1", FailureTolerance: 1}, []*adminv1.Loss{loss}).Text; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// The console shows the short forms without taking the text apart.
func TestMarginWith_ShortForms(t *testing.T) {
	const either, noticed = "survives the loss of either node", ", but clients would notice the loss of n2"
	const unreached = "n1 leads, but this node cannot reach it"
	members := []membership.Member{{Node: storage.Node{ID: "1", Name: "n1"}}}
	for _, tt := range []struct {
		status membership.Status
		want   Margin
	}{
		{
			membership.Status{Leader: "1", Arbiter: membership.Arbiter{Ready: true, Checked: 4 * time.Second}},
			Margin{either, either + " (arbiter checked 4 s ago)" + noticed, either + noticed},
		},
		{
			membership.Status{LeaderOfOthers: "1", Members: members},
			Margin{"leader not responding", unreached, unreached},
		},
	} {
		if got := MarginWith(&tt.status, []*adminv1.Loss{{Node: "n2", QuorumLost: true}}); got != tt.want {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}

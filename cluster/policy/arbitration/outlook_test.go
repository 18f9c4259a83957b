package arbitration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"port67/cluster/policy/arbitration"
	"port67/internal/feature"
	"port67/storage"
	"port67/storage/membership"
)

// outlookCase is a healthy pair as n1 sees it, before a test changes it.
type outlookCase struct {
	membership.Status
	n1, n2 arbitration.Report
	ticket string
}

func outlookAfter(change func(*outlookCase)) membership.Arbiter {
	good := arbitration.Report{HasArbiter: true, Checked: true, Ticket: "t", Stored: "t", Age: 5 * time.Second}
	c := &outlookCase{Status: membership.Status{Self: "a", Leader: "a", Level: feature.Tickets}, n1: good, n2: good, ticket: "t"}
	for i, id := range []storage.NodeID{"a", "b"} {
		node := storage.Node{ID: id, Name: fmt.Sprint("n", i+1), Level: feature.Tickets}
		c.Members = append(c.Members, membership.Member{Node: node, Voter: true, Alive: true})
	}
	change(c)
	return arbitration.Outlook(&c.Status, c.ticket, map[storage.NodeID]arbitration.Report{"a": c.n1, "b": c.n2})
}

func TestOutlook_SaysWhoCanWinOrWhyNot(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*outlookCase)
		want   string
	}{
		"healthy":        {func(*outlookCase) {}, "true [a b] [] "},
		"no key":         {func(c *outlookCase) { c.n2, c.ticket = arbitration.Report{}, "" }, "false [] [{n2 no_key }] "},
		"unreachable":    {func(c *outlookCase) { c.n2.Fault = membership.ArbiterFails }, "false [a] [{n2 unreachable }] "},
		"another folder": {func(c *outlookCase) { c.n2.Stored = "" }, "false [a] [{n2 other_ticket }] "},
		"a new ticket":   {func(c *outlookCase) { c.n2.Ticket = "s" }, "false [a] [] the nodes are still agreeing on a ticket"},
		"a stopped node": {func(c *outlookCase) { c.Members[1].Alive = false }, "false [] [] n2 is not responding"},
		"a learner":      {func(c *outlookCase) { c.Members[1].Voter, c.n2.Stored = false, "" }, "false [] [] n2 has no vote yet"},
		"a successor":    {func(c *outlookCase) { c.ticket = "tu" }, "true [a b] [] "},
		"a copy": {func(c *outlookCase) {
			c.ticket, c.n1.Ticket, c.n1.Stored, c.n2.Ticket = "tu", "tu", "tu", "tu"
		}, "false [a] [{n2 other_ticket }] "},
		"a full disk": {
			func(c *outlookCase) { c.Members[1].Voter, c.Members[1].DiskLow = false, true },
			"false [] [] n2 has no vote while its disk is nearly full",
		},
		"a lower feature level": {
			func(c *outlookCase) { c.Level, c.ticket = feature.Tickets-1, "" },
			"false [] [] the upgrade is not finalized",
		},
		"three members": {
			func(c *outlookCase) { c.Members = append(c.Members, membership.Member{Alive: true}) },
			"false [] [] an arbiter works only for exactly two members",
		},
		"no arbiter": {func(c *outlookCase) { c.n1, c.n2 = arbitration.Report{}, arbitration.Report{} }, "false [] [] "},
	} {
		a := outlookAfter(tt.change)
		if got := fmt.Sprintf("%v %v %v %s", a.Ready, a.CanWin, a.Problems, a.Obstacle); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestOutlook_NamesTheWinnerOnlyToTheLoser(t *testing.T) {
	for _, tt := range []struct {
		bidder, leader storage.NodeID
		want           string
	}{{"b", "", "n2"}, {"a", "", ""}, {"b", "b", ""}} {
		a := outlookAfter(func(c *outlookCase) { c.Leader, c.n1.Stored = tt.leader, arbitration.Bid("t", tt.bidder) })
		if a.Winner != tt.want {
			t.Errorf("%+v: got the winner %q", tt, a.Winner)
		}
	}
}

func TestOutlook_ShowsAnErrorAsOneShortLine(t *testing.T) {
	for detail, want := range map[string]string{
		"no\r\n\x1b[2Jentry \xff":  "no [2Jentry ?",
		strings.Repeat("x", 1<<20): strings.Repeat("x", 200) + "…",
	} {
		a := outlookAfter(func(c *outlookCase) { c.n2.Fault, c.n2.Detail = membership.ArbiterFails, detail })
		if got := a.Problems[0].Detail; got != want {
			t.Errorf("got %.300q, want %q", got, want)
		}
	}
}

func TestOutlook_TheAPIOutlastsTheWait(t *testing.T) {
	terms := arbitration.ByHand(arbitration.Log{Ticket: "t"}, arbitration.Unknown, 0, "n2")
	if terms.Wait != membership.TakeOverWaitMax {
		t.Errorf("a take-over waits for %v, but the API expects %v", terms.Wait, membership.TakeOverWaitMax)
	}
}

package arbitration

import (
	"testing"
	"time"

	"port67/storage/membership"
)

const ticket = "5eed"

// whole returns the facts of a node in a healthy pair, at the time 0.
func whole(leads bool) Facts {
	return Facts{HasArbiter: true, Ticket: ticket, Quorum: true, Leads: leads, Pair: true, Partner: sees(ticket, 0)}
}

// sees returns the report of a node that has checked the arbiter for ticket.
func sees(stored string, fault membership.ArbiterFault) *Report {
	return &Report{HasArbiter: true, Checked: true, Ticket: ticket, Stored: stored, Fault: fault}
}

// checked returns the judge of a node that has had the facts f, and has then checked the arbiter.
func checked(f Facts, r *Report) *Judge {
	j := new(Judge)
	j.Next(f)
	j.Checked(0, *r)
	return j
}

// cutOff returns the facts of a node that has lost the quorum.
func cutOff(now time.Duration) Facts {
	return Facts{Now: now, HasArbiter: true, Ticket: ticket, Pair: true}
}

func wantStep(t *testing.T, j *Judge, f Facts, want Step) {
	t.Helper()
	if got := j.Next(f); got != want {
		t.Errorf("at %v: got the step %d, want %d", f.Now, got, want)
	}
}

func TestNext_WhenANodeAsks(t *testing.T) {
	detach := func(f *Facts) { f.Detached = true }
	for _, test := range []struct {
		name   string
		led    bool
		after  time.Duration
		change func(*Facts)
		want   bool
	}{
		{name: "the leader, too early", led: true, after: 3*time.Second - 1},
		{name: "the leader", led: true, after: 3 * time.Second, want: true},
		{name: "the follower, too early", after: 5*time.Second - 1},
		{name: "the follower", after: 5 * time.Second, want: true},
		{name: "a leader without links, too early", led: true, after: 8*time.Second - 1, change: detach},
		{name: "a leader without links", led: true, after: 8 * time.Second, change: detach, want: true},
		{name: "a follower without links, too early", after: 8*time.Second - 1, change: detach},
		{name: "at the last moment", after: time.Minute, want: true},
		{name: "too late", after: time.Minute + 1},
		{name: "with a quorum", after: 9 * time.Second, change: func(f *Facts) { f.Quorum = true }},
		{name: "without a ticket", after: 9 * time.Second, change: func(f *Facts) { f.Ticket = "" }},
		{name: "without an arbiter", after: 9 * time.Second, change: func(f *Facts) { f.HasArbiter = false }},
		{name: "outside a pair", after: 9 * time.Second, change: func(f *Facts) { f.Pair = false }},
	} {
		f := cutOff(test.after)
		if test.change != nil {
			test.change(&f)
		}
		if got := checked(whole(test.led), sees(ticket, 0)).Next(f) == Ask; got != test.want {
			t.Errorf("%s: asks is %t, want %t", test.name, got, test.want)
		}
	}
}

func TestNext_ANodeThatNeverHadAQuorumOnlyChecks(t *testing.T) {
	wantStep(t, new(Judge), cutOff(9*time.Second), Check)
}

func TestNext_AfterAnAnswer(t *testing.T) {
	for stored, want := range map[string]Step{
		"":                Ask,
		ticket:            Ask,
		Bid(ticket, "me"): Ask, // The take-over has failed.
		Bid(ticket, "it"): Rest,
		"another":         Rest,
	} {
		t.Run(stored, func(t *testing.T) {
			j := checked(whole(true), sees(ticket, 0))
			wantStep(t, j, cutOff(4*time.Second), Ask)
			j.Asked("me", ticket, stored)
			wantStep(t, j, cutOff(4*time.Second+AskEvery-1), Rest)
			wantStep(t, j, cutOff(4*time.Second+AskEvery), want)
		})
	}
}

func TestNext_ALostTicketCountsAgainOnlyAfterACheckWithAQuorum(t *testing.T) {
	for quorum, want := range map[bool]Step{false: Rest, true: Ask} {
		j := checked(whole(false), sees(ticket, 0))
		j.Asked("me", ticket, "another")
		f := whole(false)
		f.Quorum = quorum
		j.Next(f)
		j.Checked(0, *sees(ticket, 0))
		wantStep(t, j, cutOff(6*time.Second), want)
	}
}

func TestNext_TheLeaderKeepsATicket(t *testing.T) {
	failed := sees("", membership.ArbiterFails)
	for _, test := range []struct {
		name   string
		own    *Report
		change func(*Facts)
		want   Step
	}{
		{"all is well", sees(ticket, 0), func(*Facts) {}, Rest},
		{"the arbiter is empty", sees("", 0), func(*Facts) {}, Issue},
		{"a node has won", sees(Bid(ticket, "it"), 0), func(*Facts) {}, Issue},
		{"a follower", sees("", 0), func(f *Facts) { f.Leads = false }, Rest},
		{"a claim is open", sees("", 0), func(f *Facts) { f.Claims = true }, Rest},
		{"the partner has not reported", sees("", 0), func(f *Facts) { f.Partner = nil }, Rest},
		{"the partner lacks the key", sees(ticket, 0), func(f *Facts) { f.Partner = new(Report) }, Withdraw},
		{"the leader lacks the key", sees(ticket, 0), func(f *Facts) { f.HasArbiter = false }, Withdraw},
		{"a third node votes", sees(ticket, 0), func(f *Facts) { f.Pair = false }, Withdraw},
		{"only the partner can win", failed, func(*Facts) {}, Rest},
		{"only the leader can win", sees(ticket, 0), func(f *Facts) { f.Partner = failed }, Rest},
		{"no node can win", failed, func(f *Facts) { f.Partner = failed }, Withdraw},
		{"the ticket has changed", sees(ticket, 0), func(f *Facts) { f.Ticket = "next" }, Check},
		{"a minute has passed", sees(ticket, 0), func(f *Facts) { f.Now = time.Minute }, Check},
		{"59 s have passed", sees(ticket, 0), func(f *Facts) { f.Now = 59 * time.Second }, Rest},
		{"10 s after a fault", failed, func(f *Facts) { f.Now = 10 * time.Second }, Check},
	} {
		t.Run(test.name, func(t *testing.T) {
			f := whole(true)
			j := checked(f, test.own)
			test.change(&f)
			wantStep(t, j, f, test.want)
		})
	}
}

func TestNext_OneIssuePerCheck(t *testing.T) {
	j := checked(whole(true), sees("", 0))
	wantStep(t, j, whole(true), Issue)
	wantStep(t, j, whole(true), Rest)
}

func TestNext_AForgetfulArbiterGetsOneTicketIn10s(t *testing.T) {
	f := whole(true)
	j := checked(f, sees("", 0))
	wantStep(t, j, f, Issue)
	j.Checked(0, *sees("", 0))
	wantStep(t, j, f, Rest)
	f.Now = 10 * time.Second
	j.Checked(f.Now, *sees("", 0))
	wantStep(t, j, f, Issue)
}

func TestNext_ChecksWhenTheQuorumReturns(t *testing.T) {
	j := checked(whole(true), sees(ticket, 0))
	wantStep(t, j, cutOff(time.Second), Rest)
	f := whole(true)
	f.Now = 2 * time.Second
	wantStep(t, j, f, Check)
}

func TestNext_AfterATakeOver(t *testing.T) {
	for _, test := range []struct {
		name      string
		automatic bool
		stored    string
		want      Step
	}{
		{"automatic", true, "", Withdraw},
		{"by hand, won", false, Bid(ticket, "me"), Withdraw},
		{"by hand, lost", false, Bid(ticket, "it"), Withdraw},
		{"by hand, empty arbiter", false, "", Spoil},
		{"by hand, wrong arbiter", false, "another", Spoil},
	} {
		t.Run(test.name, func(t *testing.T) {
			j := new(Judge)
			j.Asked("me", ticket, test.stored)
			f := whole(true)
			f.Pair = false
			f.TookOver = true
			f.Automatic = test.automatic
			wantStep(t, j, f, test.want)
		})
	}
}

func TestNext_TheMinuteBeginsAtTheLastContact(t *testing.T) {
	for _, test := range []struct {
		name     string
		hardy    bool
		contacts []time.Duration // in seconds
		want     time.Duration
	}{
		{"no contact", true, nil, 60},
		{"a slow partner", true, []time.Duration{50, 100}, 160},
		{"a partner that returns too late", true, []time.Duration{50, 111}, 110},
		{"before the upgrade is finalized", false, []time.Duration{50}, 60},
	} {
		j := checked(whole(true), sees(ticket, 0))
		for _, at := range test.contacts {
			f := cutOff(at * time.Second)
			f.Hardy = test.hardy
			f.Contact = true
			j.Next(f)
		}
		end := test.want * time.Second
		if j.Deadline() != end || !j.MayWin(cutOff(end)) || j.MayWin(cutOff(end+1)) {
			t.Errorf("%s: got the deadline %v, want that the node asks until %v", test.name, j.Deadline(), end)
		}
	}
}

func TestNext_NothingShortensThePauseAfterAFailedCheck(t *testing.T) {
	j := checked(Facts{HasArbiter: true}, &Report{Fault: membership.ArbiterFails})
	wantStep(t, j, cutOff(time.Second), Rest) // The node has applied the ticket.
	f := whole(false)
	f.Now = 10*time.Second - 1
	wantStep(t, j, f, Rest)
	f.Now++
	wantStep(t, j, f, Check)
}

func TestNext_TheLeaderRenewsTheTicket(t *testing.T) {
	for _, test := range []struct {
		name         string
		leads, hardy bool
		stored       string
		after        time.Duration
		want         Step
	}{
		{"too early", true, true, ticket, time.Minute - 1, Rest},
		{"after a minute", true, true, ticket, time.Minute, Renew},
		{"a successor is not committed", true, true, Successor(ticket, "next"), time.Minute, Renew},
		{"a bid gets no successor", true, true, Bid(ticket, "it"), time.Minute, Issue},
		{"a follower", false, true, ticket, time.Minute, Rest},
		{"before the upgrade is finalized", true, false, ticket, time.Minute, Rest},
	} {
		t.Run(test.name, func(t *testing.T) {
			f := whole(test.leads)
			f.Hardy = test.hardy
			j := checked(f, sees(ticket, 0))
			f.Now = test.after
			j.Checked(f.Now, *sees(test.stored, 0))
			wantStep(t, j, f, test.want)
		})
	}
}

func TestSuccessor_SharesOneWinnerWithItsPredecessor(t *testing.T) {
	next := Successor(ticket, "aaaa")
	third := Successor(next, "bbbb")
	for _, test := range []struct {
		ticket, stored string
		want           Verdict
	}{
		{ticket, Bid(next, "me"), Won},
		{ticket, Bid(next, "it"), Lost},
		{next, Bid(third, "me"), Won},
		{ticket, next, Unknown},
		{ticket, Bid(third, "me"), Unknown},
		{next, Bid(ticket, "me"), Unknown}, // a copy of the arbiter
		{next, Bid(Successor(ticket, "cccc"), "me"), Unknown},
	} {
		if got := VerdictOf("me", test.ticket, test.stored); got != test.want {
			t.Errorf("%+v: got the verdict %d", test, got)
		}
	}
	log := Log{Ticket: ticket}
	if !log.Add(next, false).Has(ticket) || !log.Add(next, true).Has(ticket) {
		t.Error("the entry of a successor voids a win, want that the win counts")
	}
	if log.Add("", false).Add(next, false).Has(ticket) {
		t.Error("a successor hides a withdrawal, want that no win counts")
	}
}

func TestDisks_PartnerAbsent(t *testing.T) {
	const s = time.Second
	for name, test := range map[string]struct {
		disks Disks
		want  bool
	}{
		"only the partner is slow":     {Disks{NoQuorumFor: 3 * s, PartnerSlow: true, FastFor: 10 * s}, true},
		"there has just been a quorum": {Disks{NoQuorumFor: 3*s - 1, PartnerSlow: true, FastFor: 10 * s}, false},
		"neither is slow":              {Disks{NoQuorumFor: 9 * s, FastFor: 10 * s}, false},
		"both are slow":                {Disks{NoQuorumFor: 9 * s, PartnerSlow: true}, false},
		"the array has just recovered": {Disks{NoQuorumFor: 9 * s, PartnerSlow: true, FastFor: 10*s - 1}, false},
	} {
		if got := test.disks.PartnerAbsent(); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}

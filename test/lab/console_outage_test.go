//go:build lab

package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// shows waits until a query has a result or, if want is false, until it has none.
func (p *prometheus) shows(t *testing.T, query string, want bool) {
	t.Helper()
	err := Poll(t.Context(), query, 30*time.Second, func(ctx context.Context) error {
		var answer struct{ Result []json.RawMessage }
		err := p.ask(ctx, "query?query="+url.QueryEscape(query), &answer)
		if err == nil && (len(answer.Result) > 0) != want {
			err = fmt.Errorf("got %s", answer.Result)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestOutage_AndTheMorningAfter watches a lost quorum with dhcpctl, Prometheus and a browser. Then all nodes are
// killed, and the only node that saw the outage stays lost. The others must still show it.
//
//lab:heavy
func TestOutage_AndTheMorningAfter(t *testing.T) {
	l := newLab(t, Options{Log: t.Output()})
	t.Cleanup(func() { closeLab(t, l) })
	ctx, must := t.Context(), func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	says := func(node int, want string, args ...string) {
		t.Helper()
		must(Poll(ctx, want, time.Minute, func(ctx context.Context) error {
			out, _ := l.Ctl(ctx, node, args...) // A check exits with its state.
			if !regexp.MustCompile(want).MatchString(out) {
				return errors.New(out)
			}
			t.Log(out)
			return nil
		}))
	}
	addAdministrator(t, l, "ada", "correct horse")
	p, b := startPrometheus(t, l), newBrowser(t)
	b.logIn(l.Node(1), "ada", "correct horse")
	b.see("No alarms")
	b.until(`!/not known yet whether|no new client/i.test(text("main"))`)
	b.open("Nodes")
	b.see("No new client")
	b.open("Overview")
	says(1, `^OK: no problem is known`, "status")

	b.log.provoke(outageErrors)
	must(errors.Join(l.Node(2).Kill(), l.Node(3).Kill()))
	client := startClient(t, l, addHost(t, l, "", LAN, ""), Udhcpc, 3600)
	defer client.End()
	says(1, `(?s)^CRITICAL.*1 waiting for one.*critical +The quorum is lost \(1 device`, "status")
	says(1, `^DHCP CRITICAL - the quorum is lost`, "check", "cluster")
	p.shows(t, `ALERTS{alertname="Port67QuorumLost", kind="quorum_lost", severity="critical"}`, true)
	b.until(`text(".alarm-list .critical").includes("The quorum is lost") && document.querySelector(".plot .mark.critical")`)
	b.picture("outage")

	must(errors.Join(l.Node(2).Start(), l.Node(3).Start()))
	_, err := client.Await(ctx, "bound", time.Minute)
	must(err)
	const outage = `\d\d:\d\d:\d\d +\S+ +1 +critical +The quorum is lost +1 +n1`
	for node := 2; node <= 3; node++ {
		says(node, `^OK`, "status")
		says(node, outage, "alarm", "history")
	}
	p.shows(t, `ALERTS{severity="critical"}`, false)
	for _, next := range []string{"n2", "n3"} { // At least the second call changes the leader.
		says(2, ``, "cluster", "transfer", next)
	}
	says(2, `n3 leads in term \d+, because n2 was asked to hand over`, "alarm", "history", "-o", "wide")
	says(2, ``, "node", "drain", "n3")
	says(2, `leads in term \d+, because n3 was drained`, "alarm", "history", "-o", "wide")
	says(2, ``, "node", "undrain", "n3")

	for _, n := range l.Nodes() {
		must(n.Kill())
	}
	must(errors.Join(l.Node(2).Start(), l.Node(3).Start()))
	says(2, `(?s)became the leader.*`+outage, "alarm", "history")
	says(2, `^DHCP WARNING - node n1 is not responding`, "check", "cluster")
	p.shows(t, `ALERTS{alertname="Port67NoMargin"}`, true)
	b = newBrowser(t)
	b.logIn(l.Node(2), "ada", "correct horse")
	b.until(`document.querySelector(".plot .mark.critical") && text(".mark-legend").includes("critical alarm")`)
	b.do("unfold the alarm", click(`//summary[contains(., "Node n1 is not responding")]`))
	b.do("mute it", click(`//details[@open]//button[text()="Mute…"]`))
	b.do("a reason", chromedp.SetValue("dialog [name=reason]", "waits for a new disk"))
	b.press("Mute")
	b.see("waits for a new disk")
	b.picture("morning")
	says(3, `^DHCP OK`, "check", "cluster")
	p.shows(t, `ALERTS{kind!=""}`, false)
	b.open("Past alarms")
	b.see("The quorum is lost")
	b.picture("past-alarms")
}

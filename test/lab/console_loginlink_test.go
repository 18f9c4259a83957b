//go:build lab

package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// lateChangesScript holds back the request for the changes of the revisions until releaseChanges is called.
const lateChangesScript = `(() => {
  const original = window.fetch;
  const released = new Promise((resolve) => { window.releaseChanges = resolve; });
  window.fetch = async (url, options) => {
    if (url.includes("changes=true")) await released;
    return original(url, options);
  };
})()`

// TestLoginLink simulates a user behind a load balancer. The login link is opened on a different node than
// the one that created it, and the session stays valid on the other nodes after the creating node fails. The
// test also checks that the history lists the changes of an import.
//
//lab:heavy
func TestLoginLink(t *testing.T) {
	l := newLab(t, Options{Log: t.Output()})
	t.Cleanup(func() { closeLab(t, l) })
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	maker, err := l.Follower(t.Context())
	must(err)
	link, err := l.Ctl(t.Context(), maker, "console")
	must(err)
	devices := filepath.Join(t.TempDir(), "devices.csv")
	var table strings.Builder
	table.WriteString("mac,ip,hostname\n")
	for i := range 9 {
		fmt.Fprintf(&table, "02:67:09:00:00:%02d,10.67.9.%d,printer-%d\n", i, 100+i, i+1)
	}
	must(os.WriteFile(devices, []byte(table.String()), 0o600))
	_, err = l.Ctl(t.Context(), maker, "import", "csv", devices, "--apply")
	must(err)

	b := newBrowser(t)
	b.openLink(l.Node(maker%3+1), link)
	b.do("delay the changes", chromedp.Evaluate[chromedp.Void](lateChangesScript))
	b.open("Configuration")
	b.see("printer-6 and 3 more")
	b.do("show all", click(`//summary[text()="Show all"]`))
	b.do("let the changes arrive", chromedp.Evaluate[chromedp.Void]("releaseChanges()"))
	b.see("subnet 10.68.0.0/24 added")
	b.see("10.67.9.108 printer-9 created")
	b.picture("history")

	must(l.Node(maker).Kill())
	third := l.Node((maker+1)%3 + 1)
	b.do("another node", chromedp.Navigate("https://"+forward(t, third, third.Addr+":6702")+"/"), chromedp.WaitVisible("nav a"))
	b.see("Leases per second")
}

// TestLoginLink_WithoutQuorum follows the remedy of a failed login on the last of three nodes, before and after
// a restart of that node. The view stays read-only when the quorum returns.
//
//lab:heavy
func TestLoginLink_WithoutQuorum(t *testing.T) {
	r := newBareRig(t, Options{Config: "lease: {default: 1h}\nsubnets: [{prefix: 10.67.0.0/16, pools: [10.67.1.7-10.67.1.7]}]\n"})
	addAdministrator(t, r.Lab, "ada", "correct horse")
	r.bindUdhcpc(t, 3600)
	o := r.at(3)
	o.sees("dhcpctl lease list", `10\.67\.1\.7`)
	r.must(r.Node(1).Kill())
	r.must(r.Node(2).Kill())
	b := newBrowser(t)
	b.log.provoke(outageErrors)
	notice := func(text string) {
		t.Helper()
		b.do("the notice "+text, chromedp.WaitVisible(`//aside/p[contains(text(), "`+text+`")]`))
	}
	enter := func(name, loss string) {
		t.Helper()
		o.sees("dhcpctl status", "first loss of an address: "+loss)
		b.logIn(o.node, "ada", "correct horse")
		b.see("run dhcpctl console as root")
		b.picture(name + "-login")
		link := o.finds(o.types("dhcpctl console"), `(#/link/\S+)`)
		b.do("paste the link", chromedp.Evaluate[chromedp.Void](fmt.Sprintf("location.hash = %q", link)))
		notice("This view is read-only")
		notice("First loss of an address: " + loss)
		b.see("As n3 sees it: quorum lost")
		b.picture(name)
	}
	enter("no-quorum", "from about")
	b.open("Leases")
	b.see("10.67.1.7")
	b.do("open the account's menu", click(`//*[@id="who"]//button`))
	b.press("Log out")
	b.do("log out", chromedp.WaitVisible(".login"))

	r.must(o.node.Kill())
	r.must(o.node.Start())
	enter("no-quorum-restarted", "unknown")
	notice("It has restarted")

	r.must(r.Node(1).Start())
	notice("The quorum is back")
	b.open("Leases")
	b.see("10.67.1.7")
	b.picture("no-quorum-ended")
	if trail := o.types("dhcpctl audit list -o json"); strings.Contains(trail, "CreateLoginLink") {
		t.Errorf("the audit trail has a record of a view, want none:\n%s", trail)
	}
}

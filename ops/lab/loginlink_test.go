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

// TestLoginLink simulates a user behind a load balancer. The login link is opened on a different node than
// the one that created it, and the session stays valid on the other nodes after the creating node fails. The
// test also checks that the history lists the changes of an import.
//
//lab:heavy
func TestLoginLink(t *testing.T) {
	l := newLab(t, Options{Log: t.Output()})
	defer closeLab(t, l)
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

	b := newBrowser(t, func(any) {})
	b.openLink(l.Node(maker%3+1), link)
	b.open("Configuration")
	b.see("printer-6 and 3 more")
	b.do("show all", click(`//summary[text()="Show all"]`))
	b.see("10.67.9.108 printer-9 created")
	b.picture("history")

	must(l.Node(maker).Kill())
	third := l.Node((maker+1)%3 + 1)
	b.do("another node", chromedp.Navigate("https://"+forward(t, third, third.Addr+":6702")+"/"), chromedp.WaitVisible("nav a"))
	b.see("Leases per second")
}

//go:build lab

package lab

import (
	"strconv"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// TestManual searches the manual in a browser without a login, and follows links that leave the guide.
func TestManual(t *testing.T) {
	l := newLab(t, Options{Nodes: 1, Log: t.Output()})
	t.Cleanup(func() { closeLab(t, l) })
	b := newBrowser(t)
	manual := "https://" + forward(t, l.Node(1), l.Node(1).Addr+":6702") + "/manual/"
	for i, c := range []struct{ query, page string }{
		{"add node", "install.md"},
		{"change lease time", "leases.md"},
		{"who had an ip", "history.md"},
		{"how do I upgrade", "upgrade.md"},
	} {
		b.do("search for "+c.query, chromedp.Navigate(manual), chromedp.SendKeys("[name=q]", c.query+kb.Enter),
			chromedp.WaitVisible(".found"))
		b.picture("manual-search-" + strconv.Itoa(i+1))
		b.do("open "+c.page, click(`(//ol[@class="found"]//a[contains(@href, "/`+c.page+`#")])[1]`),
			chromedp.WaitVisible("article :target"))
	}
	for i, c := range []struct{ page, link, then string }{
		{"safety.md", "design/clients.md#", "article :target"},
		{"limits.md", "proof.md#", "article :target"},
		{"operations/README.md", "reference.yaml", "#example-configuration"},
	} {
		b.do("follow the link to "+c.link, chromedp.Navigate(manual+c.page),
			click(`(//article//a[contains(@href, "`+c.link+`")])[1]`), chromedp.WaitVisible(c.then))
		b.picture("manual-link-" + strconv.Itoa(i+1))
	}
}

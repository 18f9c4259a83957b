//go:build lab

package lab

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// leasedScript returns an IPv4 address, an IPv6 address and a delegated prefix that have a lease, or fewer
// while the devices start.
const leasedScript = `Promise.all(["10.10.0.0/24", "2001:db8:10::/64", "2001:db8:6400::/48"].map(async (subnet) => {
  const { leases } = await (await fetch("/v1/leases?subnet=" + subnet)).json();
  return leases.find((l) => l.status === "LEASE_STATUS_BOUND")?.address ?? [];
})).then((found) => found.flat())`

// TestConsole_MissingWithoutQuorum opens the pages of addresses with and without a lease, and of a missing
// subnet, first on a healthy node and then on a node that is cut off.
//
//lab:heavy
func TestConsole_MissingWithoutQuorum(t *testing.T) {
	link := startDemo(t)
	b := serverRoom{browser: newBrowser(t)}
	b.do("open the link", chromedp.Navigate(link))
	b.see("This is a simulation")
	b.until(`(` + leasedScript + `.then((found) => { window.leased = found; }), window.leased?.length === 3)`)
	leased, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]string]("window.leased"))
	if err != nil {
		t.Fatal(err)
	}
	open := func(page, text string) {
		b.anew(page, text)
		b.until(`!document.querySelector("main .stale")`)
	}
	openAll := func() {
		for _, address := range leased {
			open("leases/"+address, "Lease ends")
		}
		inPrefix := strings.Replace(leased[2], "/56", "9", 1)
		open("leases/"+inPrefix, "Prefix"+leased[2])
		for _, address := range []string{"10.10.0.9", "2001:db8:10::9", "2001:db8:77::/56"} {
			open("leases/"+address, "No client has this address.")
		}
		open("subnets/10.77.0.0/24", "subnet 10.77.0.0/24: not configured")
		open("map/10.77.0.0/24", "subnet 10.77.0.0/24: not configured")
	}
	openAll()

	// The console moves to a node that has a leader, so all lines must be cut.
	b.visit("explain", "Explain")
	for _, line := range []string{"n1/n2", "n1/n3", "n2/n3"} {
		b.shows(fmt.Sprintf(`fetch("/dev/lines/%s/cut", {method: "POST"}).then((a) => a.statusText)`, line), "OK")
	}
	b.until(`document.body.classList.contains("no-quorum")`)
	openAll()

	// After a reload, the page sends its first requests before it knows that the quorum is lost.
	open("leases/"+leased[0], "Lease ends")
	b.do("reload", chromedp.Reload())
	b.reads("main", "Lease ends")
}

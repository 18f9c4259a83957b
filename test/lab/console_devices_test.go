//go:build lab

package lab

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// TestDevices finds, labels and configures the devices of the simulated site, without YAML. The list is used
// by keyboard alone.
//
//lab:heavy
func TestDevices(t *testing.T) {
	link := startDemo(t)
	b := newBrowser(t)
	b.wear(look{"desk", "light", 1280, 800})
	b.do("open the link", chromedp.Navigate(link))
	b.see("This is a simulation")
	b.pressByKeyboard("Plant faults")
	b.open("All devices")
	rows := func(want string) {
		t.Helper()
		b.until(`[...document.querySelectorAll(".devices .title")].map((a) => a.text).join() === "` + want + `"`)
	}
	b.do("search", chromedp.Focus("[name=search]"), chromedp.KeyEvent("drücker"))
	rows("Büro-Drücker")
	b.until(`decodeURI(location.hash) === "#/devices?search=drücker" && text(".devices tbody").includes("Office")`)

	b.do("open a filtered list", chromedp.Evaluate[chromedp.Void](`location.hash = "#/devices?search=raspberry&order_by=name+desc"`))
	rows("raspberrypi-2,raspberrypi-1")
	b.pressByKeyboard("Select this page")
	b.pressByKeyboard("Label…")
	b.do("type the label", chromedp.WaitVisible("dialog"), chromedp.KeyEvent("bench=7"+kb.Enter))
	b.until(`document.querySelectorAll(".devices .pin").length === 2 && text(".devices .tag") === "bench=7"`)
	b.picture("devices")

	b.open("Reservations")
	b.until(`text("main").includes("raspberrypi-1")`)
	address, err := chromedp.Run(b.ctx, chromedp.Text(`//tr[contains(., "raspberrypi-1")]//a`))
	if err != nil {
		t.Fatal(err)
	}
	addOption := func(name, value string) {
		t.Helper()
		b.do("add "+name, chromedp.SendKeys("dialog [role=combobox]", name), chromedp.WaitVisible("#option-0"),
			// KeyEvent sends the character even if the page has handled the key, and would submit the form.
			chromedp.Evaluate[chromedp.Void](`document.activeElement.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter" })), undefined`),
			chromedp.WaitVisible(`dialog [name="options.`+name+`"]`), chromedp.KeyEvent(value+kb.Enter))
	}
	b.choose(strings.TrimSpace(address), "Change")
	addOption("domain-name-servers", "192.0.2.99")
	b.see("was changed")
	b.do("explain", chromedp.Evaluate[chromedp.Void](`fetch("/v1/devices?search=raspberrypi-1").then((r) => r.text()).then((t) => { window.told = t; })`))
	b.until(`JSON.stringify(JSON.parse(window.told ?? "{}").devices?.[0].forecasts)?.includes("192.0.2.99")`)

	b.open("Reservations")
	b.choose(strings.TrimSpace(address), "Change")
	b.fill("hardware", "02:67:00:00:99:99")
	b.press("Change")
	b.until(`/has a lease for [0-9.]+, and will lose it/.test(text("dialog [role=alert]"))`)
	b.picture("reservation-warning")
	b.press("Change")
	b.see("02:67:00:00:99:99")

	b.open("Subnets")
	b.pressByKeyboard("Global options…")
	b.do("choose IPv4", chromedp.KeyEvent(kb.Enter), chromedp.WaitVisible(`dialog [name="options.domain-name"]`))
	addOption("ntp-servers", "192.0.2.123")
	b.until(`text("dialog .changed").includes("+   ntp-servers: 192.0.2.123")`)
	b.press("Apply")
	b.until(`!document.querySelector("dialog")`)

	b.open("Overview")
	b.do("add the missing subnet", click(`//a[text()="Add subnet…"]`), chromedp.WaitVisible("dialog"))
	b.until(`["pools", "routers"].map((n) => document.querySelector("dialog [name=" + n + "]").value).join() === "10.99.0.128-10.99.0.254,10.99.0.1"`)
	b.press("Preview")
	b.until(`text("dialog .verdict").includes("3 get an address for the first time")`)
}

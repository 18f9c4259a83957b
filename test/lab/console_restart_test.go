//go:build lab

package lab

import (
	"testing"

	"github.com/chromedp/chromedp"
)

// TestConsole_Restart keeps one tab open while all nodes are killed and started, and while its login ends
// during an edit. The tab is never reloaded, and the form keeps its input.
//
//lab:heavy
func TestConsole_Restart(t *testing.T) {
	r := newBareRig(t, Options{Config: colleaguesConfig})
	b := colleague(r, "ada")
	b.logIn(r.Node(1), "ada", colleaguePassword)
	b.until(`document.querySelector(".alarm-state.good")`)
	b.log.provoke(outageErrors)
	for _, n := range r.Nodes() {
		r.must(n.Kill())
	}
	b.until(`/not responding.*grey data is from .* ago/.test(text("#doubts"))`)
	b.until(`getComputedStyle(document.querySelector(".survival")).filter !== "none"`)
	b.picture("old-data")

	b.open("Reservations")
	b.press("New reservation…")
	b.fill("address", "10.70.0.11")
	b.do("type", chromedp.SendKeys("dialog [name=hardware]", serverCard(1)))
	b.press("Reserve")
	b.reads("dialog .problem", "This node is not responding")
	for _, n := range r.Nodes() {
		r.must(n.Start())
	}
	b.until(`document.querySelector("#doubts").hidden && text("#margin").includes("can lose 1 more node")`)
	b.see("No reservations yet.")

	b.log.provoke(refusalErrors(401, "/v1/"))
	b.do("end the login", chromedp.Evaluate[chromedp.Void](
		`fetch("/session", {method: "DELETE"}).then(() => {})`, chromedp.EvalAwaitPromise))
	b.see("Your login has ended")
	b.do("log in again", chromedp.SendKeys("[name=name]", "ada"),
		chromedp.SendKeys("[name=password]", colleaguePassword))
	b.press("Log in")
	b.submit("Reserve")
	b.reads("#done", "The reservation of 10.70.0.11 was created.")
	b.reads("tbody", "10.70.0.11")
}

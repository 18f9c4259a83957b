//go:build lab

package lab

import (
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// lateAnswerScript holds back the answer to a new configuration. It defines releaseAnswer when the node has
// answered.
const lateAnswerScript = `(() => {
  const original = window.fetch;
  window.fetch = async (url, options) => {
    const answer = await original(url, options);
    if (url === "/v1/config:apply") await new Promise((resolve) => { window.releaseAnswer = resolve; });
    return answer;
  };
})()`

// unavailableScript answers the requests for the status with 503 and the value of window.reason, if it is set.
const unavailableScript = `(() => {
  const original = window.fetch;
  window.fetch = async (url, options) => url === "/v1/cluster" && window.reason
    ? Response.json({ message: "try again", details: [{ reason: window.reason }] }, { status: 503 })
    : original(url, options);
})()`

// run runs a script in the page.
func (b *browser) run(script string) {
	b.t.Helper()
	b.do("run a script", chromedp.Evaluate[chromedp.Void](script))
}

// TestConsole_Dialogs cancels forms before and after their change is sent, and checks the choices of the
// form for tokens.
//
//lab:heavy
func TestConsole_Dialogs(t *testing.T) {
	r := newBareRig(t, Options{Nodes: 1, Config: colleaguesConfig})
	b := colleague(r, "ada")
	b.ctl("user", "update", "ada", "--role", "administrator")
	b.ctl("user", "add", "bob", "--role", "viewer", "--no-password")
	b.ctl("user", "add", "eve", "--role", "viewer", "--no-password")
	b.ctl("user", "update", "eve", "--disabled")
	b.logIn(r.Node(1), "ada", colleaguePassword)
	b.see("Leases per second")

	b.visit("accounts", "eve")
	b.press("New token…")
	b.shows(`[...document.querySelectorAll("dialog option")].map((o) => o.value).join()`, ",ada,bob")
	b.press("Cancel")

	b.visit("subnets", "New subnet…")
	b.press("New subnet…")
	b.fill("prefix", "10.79.0.0/24")
	b.previews()
	b.run(lateAnswerScript)
	b.press("Apply")
	b.until("window.releaseAnswer")
	b.press("Cancel")
	b.see("The change was already sent")
	b.run("releaseAnswer()")
	b.see("The subnet 10.79.0.0/24 was added.")
	b.shows(texts("dialog, #results .pending"), "")

	b.visit("subnets", "New subnet…")
	b.press("New subnet…")
	b.do("type", chromedp.SendKeys("dialog [name=name]", "Hall"))
	b.press("Cancel")
	b.reads("dialog", "Your input is not saved. Discard it?")
	b.picture("discard")
	b.shows(`document.activeElement.textContent`, "Keep editing")
	b.press("Keep editing")
	b.shows(texts("dialog .warn, dialog form > .row button"), "Cancel|Preview")
	b.do("go on typing", chromedp.KeyEvent(" 2"), chromedp.KeyEvent(kb.Escape))
	b.reads("dialog", "Discard it?")
	b.shows(`document.querySelector("dialog [name=name]").value`, "Hall 2")
	b.submit("Discard")
}

// restartedScript answers all requests except for logins with the status 503 while window.restarted is true.
const restartedScript = `(() => {
  const original = window.fetch;
  window.fetch = async (url, options) => window.restarted && options?.method !== "POST"
    ? Response.json({message: "not caught up", details: [{reason: "NO_QUORUM"}]}, {status: 503})
    : original(url, options);
})()`

// TestConsole_TopBar checks that the top bar tells a lost quorum from other failures, that a user learns of
// changed rights and of a changed login, and that a failed logout leaves old data grey.
//
//lab:heavy
func TestConsole_TopBar(t *testing.T) {
	r := newBareRig(t, Options{Nodes: 1, Config: colleaguesConfig})
	b := colleague(r, "ada")
	b.logIn(r.Node(1), "ada", colleaguePassword)
	b.see("Leases per second")
	b.run(unavailableScript)
	b.run(`window.reason = "NO_QUORUM"`)
	b.until(`text("#margin.bad") === "no quorum"`)
	b.run(`window.reason = "BUSY"`)
	b.until(`text("#margin.bad") === "this node is not responding"`)
	b.run(`window.reason = ""`)

	b.ctl("user", "update", "ada", "--role", "viewer")
	b.reads("#results", "Your rights have changed. You now have the role viewer.")
	b.ctl("user", "update", "ada", "--role", "editor")
	b.reads("#results", "You now have the role editor.")

	b.ctl("user", "update", "ada", "--role", "administrator")
	b.do("open the account's menu", click(`//*[@id="who"]//button`))
	b.press("Log out")
	b.see("You are logged out.")
	b.logIn(r.Node(1), "ada", colleaguePassword)
	b.see("Leases per second")
	b.visit("accounts", "New account…")

	// Another tab logs in as somebody else.
	b.ctl("user", "add", "bob", "--role", "viewer", "--password-file", filepath.Join(r.Dir(), "password"))
	b.run(`void fetch("/session", {method: "POST",
		body: JSON.stringify({name: "bob", password: "` + colleaguePassword + `"})})`)
	b.reads("#results", "You are now logged in as bob.")
	b.reads("#who", "bob")

	b.visit("leases/10.70.0.100", "No client has this address.")
	b.run(restartedScript)
	b.run(`window.restarted = true`)
	const grey = `text("main .stale").includes("No client") && text("#doubts").includes("grey data is from")`
	b.until(grey)
	b.do("open the account's menu", click(`//*[@id="who"]//button`))
	b.press("Log out")
	b.reads("#results", "You are still logged in")
	b.until(grey)

	// A page that cannot learn who is logged in still offers the logout.
	b.run(`window.restarted = false`)
	b.do("open the account's menu", click(`//*[@id="who"]//button`))
	b.press("Log out")
	b.see("You are logged out.")
	b.run(`window.restarted = true`)
	b.do("log in", chromedp.SendKeys("[name=name]", "ada"), chromedp.SendKeys("[name=password]", colleaguePassword))
	b.press("Log in")
	b.reads("#page", "Log out")
	b.run(`window.restarted = false; document.querySelector("#page button").click()`)
	b.see("You are logged out.")
}

// TestConsole_Absent opens the pages of things that do not exist, which must cause no error in the browser's
// log, and the page of a device that only its switch port identifies.
//
//lab:heavy
func TestConsole_Absent(t *testing.T) {
	const delegating = "  - {prefix: 2001:db8:71::/64, pools: [{range: 2001:db8:7000::/48, length: 56}]}\n"
	r := newBareRig(t, Options{Nodes: 1, Config: colleaguesConfig + delegating})
	b := colleague(r, "ada")
	b.ctl("reservation", "add", "--address", "10.70.0.17", "--circuit-id", "Gi1/0/7")
	b.logIn(r.Node(1), "ada", colleaguePassword)
	b.see("Leases per second")
	for _, address := range []string{"10.70.0.100", "2001:db8:70::5", "2001:db8:1000::/56"} {
		b.anew("leases/"+address, "No client has this address.")
	}
	b.reads("main", "No configured subnet contains it.")
	b.log.provoke(refusalErrors(400, `/v1/(addresses:find|leases:history)\?address=(10.70.0.999|\.\.)`))
	for _, text := range []string{"10.70.0.999", ".."} {
		b.anew("leases/"+text, "is not an IP address")
	}
	b.ctl("reservation", "add", "--address", "2001:db8:71::50", "--client-id", "duid:00030001026700000a01")
	b.anew("leases/2001:DB8:71:0::50", "Delete reservation")
	b.ctl("reservation", "add", "--subnet", "2001:db8:71::/64", "--prefix", "2001:db8:7000:ab00::/56",
		"--client-id", "duid:00030001026700000a02")
	b.anew("leases/2001:db8:7000:ab12::1", "Prefix2001:db8:7000:ab00::/56")
	b.anew("subnets/Nope", "No subnet has the name “Nope”.")
	b.ctl("lease", "quarantine", "10.70.0.100")
	b.anew("leases/10.70.0.100/32", "End quarantine")
	b.reads("main", "declined")
	b.until(`text("main").includes("Event") && !/id:00|Prefix|Lease time|Device details/.test(text("main"))`)
	b.visit("subnets/2001:db8:70::/64", "Change subnet…")
	b.ctl("subnet", "delete", "2001:db8:70::/64", "--yes")
	b.reads("main", "not configured")

	b.visit("device/10.70.0.17", "This reservation is for a network location")
	b.shows(`document.querySelector("h1").textContent + "|" + document.title`,
		"Device / circuit-id:Gi1/0/7|circuit-id:Gi1/0/7 · Port67")
}

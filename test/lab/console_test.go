//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// pageTime is the timeout for any action in the console, including a commit and an election.
const pageTime = 40 * time.Second

// browser is a Chromium tab that shows the console of a node. It saves the screenshot of a failure in
// build/console, and with LAB_FULL=1 all screenshots.
type browser struct {
	t   *testing.T
	ctx context.Context
	dir string
	log *errorLog
}

// newBrowser starts a browser. Each error in its log fails the test, unless the test has called log.provoke.
func newBrowser(t *testing.T) *browser {
	t.Helper()
	b := &browser{t: t, dir: filepath.Join("..", "..", "build", "console"), log: newErrorLog(t)}
	if err := os.MkdirAll(b.dir, 0o755); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := chromedp.NewContext(t.Context(), chromedp.WithListener(b.log.record),
		chromedp.WithAllocatorOptions(chromedp.Headless, chromedp.NoSandbox, chromedp.DisableGPU, chromedp.IgnoreCertErrors,
			// Chromium leaves files behind when it is killed.
			chromedp.Env("TMPDIR="+os.Getenv(programsVariable))))
	t.Cleanup(cancel)
	if err := chromedp.Do(ctx); err != nil { // Chromium runs until the context that starts it is cancelled.
		t.Fatal(err)
	}
	b.ctx = ctx
	return b
}

// do runs the steps. If a step fails, do takes a screenshot and ends the test with the text of the page.
func (b *browser) do(what string, steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, pageTime)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		text, _ := chromedp.Run(b.ctx, chromedp.Text("body"))
		b.picture("failed")
		b.t.Fatalf("%s: %v\n%s", what, err, text)
	}
}

// see waits until the page shows the given text.
func (b *browser) see(text string) {
	b.t.Helper()
	b.do("see "+text, chromedp.WaitVisible(`//main//*[contains(text(), "`+text+`")]`))
}

// press clicks the button with exactly this label. If several buttons match, it clicks the last, because a
// dialog comes last in the page.
func (b *browser) press(text string) {
	b.t.Helper()
	b.do("press "+text, click(`(//button[text()="`+text+`"])[last()]`))
}

// discard cancels a form with input, which asks first.
func (b *browser) discard() {
	b.t.Helper()
	b.press("Cancel")
	b.press("Discard")
}

// complaints is a script that lists accessibility problems for users with low vision, without a mouse or with
// a small screen.
const complaints = `(() => {
  const found = [];
  const page = document.documentElement;
  if (page.scrollWidth > page.clientWidth) found.push("the page is " + page.scrollWidth + " wide, the screen " + page.clientWidth);
  if (document.querySelectorAll("h1").length !== 1) found.push("not one heading");
  for (const e of document.querySelectorAll("a[href], button, input, select, textarea")) {
    const name = e.ariaLabel || e.labels?.[0]?.textContent || e.textContent || e.querySelector("img")?.alt;
    if (e.checkVisibility() && !name?.trim()) found.push("without a name: " + e.outerHTML);
    if (e.tabIndex > 0) found.push("out of turn: " + e.outerHTML);
  }
  return found.concat(pale());

  // What WCAG 2 calls contrast has to be 4.5 at least: of the letters to all that is painted below them.
  function pale() {
    const paint = document.createElement("canvas").getContext("2d", { willReadFrequently: true });
    const known = {};
    const luminance = (colours) => known[colours] ??= measured(colours);
    const measured = (colours) => {
      paint.clearRect(0, 0, 1, 1);
      for (paint.fillStyle of colours) paint.fillRect(0, 0, 1, 1);
      const [r, g, b] = [...paint.getImageData(0, 0, 1, 1).data].map((v) => v / 255)
        .map((v) => v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4);
      return 0.2126 * r + 0.7152 * g + 0.0722 * b;
    };
    const found = new Set();
    const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
    while (texts.nextNode()) {
      const e = texts.currentNode.parentElement;
      if (!texts.currentNode.data.trim() || !e.checkVisibility({ opacityProperty: true }) || e.matches(":disabled")) continue;
      const below = [];
      for (let a = e; a; a = a.parentElement) below.unshift(getComputedStyle(a).backgroundColor);
      const [light, dark] = [luminance(below), luminance([...below, getComputedStyle(e).color])].sort((a, b) => b - a);
      const contrast = (light + 0.05) / (dark + 0.05);
      if (contrast < 4.5) found.add("contrast " + contrast.toFixed(1) + ": " + e.tagName + " " + e.className);
    }
    return [...found];
  }
})()`

// look is a screen size in CSS pixels, with a light or dark colour scheme.
type look struct {
	name, scheme  string
	width, height int64
}

// picture takes screenshots of the page on a phone in dark mode and on a desktop in light mode, and checks
// that the page is usable on both. It runs axe-core only on the desktop, because that check is slow.
func (b *browser) picture(name string) {
	b.t.Helper()
	for _, l := range []look{{"phone", "dark", 390, 844}, {"desk", "light", 1280, 800}} {
		b.wear(l)
		b.judge(name, l)
	}
	b.runAxe(name)
}

// wear sets the tab's screen size and colour scheme.
func (b *browser) wear(l look) {
	b.t.Helper()
	_, err := chromedp.Run(b.ctx, func(ctx context.Context, target *chromedp.Target) (none chromedp.Void, err error) {
		if _, err = chromedp.EmulateViewport(l.width, l.height)(ctx, target); err != nil {
			return none, err
		}
		return chromedp.Call(ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: l.scheme}},
		})
	})
	if err != nil {
		b.t.Errorf("%s: %v", l.name, err)
	}
}

// judge reports the accessibility problems and the layout faults of the page and saves a screenshot.
func (b *browser) judge(name string, l look) {
	b.t.Helper()
	found, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]string](complaints))
	misplaced, wrong := chromedp.Run(b.ctx, chromedp.Evaluate[[]string](layoutFaults))
	err = errors.Join(err, wrong)
	for _, c := range append(found, misplaced...) {
		b.t.Errorf("%s on a %s: %s", name, l.name, c)
	}
	if err == nil && !full() && name != "failed" {
		return // Screenshots are only for human review, and take much of the browser's time.
	}
	png, failed := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
	if err = errors.Join(err, failed); err == nil {
		err = os.WriteFile(filepath.Join(b.dir, name+"-"+l.name+".png"), png, 0o644)
	}
	if err != nil {
		b.t.Errorf("picture of %s: %v", name, err)
	}
}

// addAdministrator creates an administrator account for the console.
func addAdministrator(t *testing.T, l *Lab, name, password string) {
	t.Helper()
	secret := filepath.Join(l.Dir(), "password")
	if err := os.WriteFile(secret, []byte(password+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Ctl(t.Context(), 1, "user", "add", name, "--role", "administrator", "--password-file", secret); err != nil {
		t.Fatal(err)
	}
}

// logIn logs in to the console of a node with a password.
func (b *browser) logIn(n *Node, name, password string) {
	b.t.Helper()
	b.do("log in", chromedp.Navigate("https://"+forward(b.t, n, n.Addr+":6702")+"/"), chromedp.WaitVisible(".login"),
		chromedp.SendKeys("[name=name]", name), chromedp.SendKeys("[name=password]", password))
	b.press("Log in")
}

// openLink opens the console of a node with a login link printed by dhcpctl console.
func (b *browser) openLink(n *Node, link string) {
	b.t.Helper()
	_, secret, _ := strings.Cut(strings.TrimSpace(link), "#")
	b.do("open the link", chromedp.Navigate("https://"+forward(b.t, n, n.Addr+":6702")+"/#"+secret),
		chromedp.WaitVisible("nav a"))
}

// open follows the navigation links to a page using the keyboard: first its tab, then the page itself.
func (b *browser) open(page string) {
	b.t.Helper()
	tabs := map[string]string{
		"Doctor": "Overview", "All devices": "Devices", "Leases": "Devices", "Reservations": "Devices", "Names": "Devices", "Explain": "Devices",
		"Past alarms": "Activity", "Events": "Activity", "Audit": "Activity", "Configuration": "Settings", "Nodes": "Settings", "Accounts": "Settings",
	}
	if tab, ok := tabs[page]; ok {
		b.open(tab)
	}
	link := `//nav/a[text()="` + page + `"]`
	b.do("open "+page, chromedp.WaitVisible(link), chromedp.Evaluate[chromedp.Void](fmt.Sprintf(
		`[...document.querySelectorAll("nav a")].find((a) => a.text === %q).focus()`, page)),
		chromedp.KeyEvent("\r"), chromedp.WaitVisible(link+`[@aria-current="page"]`))
}

// choose opens the menu of a row and selects an action that shows a dialog.
func (b *browser) choose(row, action string) {
	b.t.Helper()
	b.do("open the menu of "+row, click(`//button[@aria-label="Actions for `+row+`"]`))
	b.do("choose "+action, chromedp.Focus(`//*[@role="menuitem"][text()="`+action+`"]`), chromedp.KeyEvent("\r"),
		chromedp.WaitVisible("dialog"))
}

// forward proxies a local TCP port to an address in a node's namespace, so that programs outside the lab can
// connect. It returns the local address.
func forward(t *testing.T, n *Node, to string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			var far net.Conn
			if n.In(func() (err error) {
				far, err = net.Dial("tcp", to)
				return err
			}) != nil {
				near.Close()
				continue
			}
			go func() {
				io.Copy(far, near)
				far.Close()
			}()
			go func() {
				io.Copy(near, far)
				near.Close()
			}()
		}
	}()
	return l.Addr().String()
}

// TestConsole performs an administrator's tasks in a browser: log in, find a client, reserve its address,
// apply a configuration and roll it back, read the audit log, watch a node fail, and continue following the
// events on another node.
//
//lab:heavy
//lab:quick
func TestConsole(t *testing.T) {
	l := newLab(t, Options{Log: t.Output()})
	t.Cleanup(func() { closeLab(t, l) })
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	host, err := l.AddHost(t.Context(), "", LAN, "")
	must(err)
	client, err := l.StartClient(host, Udhcpc, 3600)
	must(err)
	defer client.End()
	bound, err := client.Await(t.Context(), "bound", pageTime)
	must(err)
	addAdministrator(t, l, "ada", "correct horse")

	victim, err := l.Follower(t.Context())
	must(err)
	asked := 1
	if victim == asked {
		asked = 2
	}
	b := newBrowser(t)
	b.logIn(l.Node(asked), "ada", "correct horse")
	b.see("can lose 1 more node")
	b.see("Leases per second")
	b.picture("overview")

	b.open("Leases")
	b.do("search", chromedp.SendKeys("[name=search]", bound.Address),
		chromedp.WaitVisible(`//td/a[text()="`+bound.Address+`"]`))
	b.picture("leases")
	b.do("its device", click(`//td/a[contains(@href, "#/device/")]`))
	b.see("udhcp ") // The vendor class ends with the version.
	b.press("Reserve…")
	b.until(`document.querySelector("dialog [name=address]") !== null`) // The lease is read first.
	b.shows(`document.querySelector("dialog [name=address]").value`, bound.Address)
	b.press("Cancel")
	b.do("its pool", click(`//dd/a[text()="10.67.1.0-10.67.255.250"]`), chromedp.WaitVisible("td > [aria-current]"))
	b.open("Leases")
	b.choose(bound.Address, "Reserve")
	b.until(`document.querySelector("dialog [name=address]") !== null`)
	b.log.provoke(refusalErrors(400, "/v1/reservations"))
	b.do("an address elsewhere", chromedp.SetValue("dialog [name=address]", "192.0.2.1"))
	b.press("Reserve")
	b.do("see why not", chromedp.WaitVisible(`//dialog//*[contains(text(), "192.0.2.1 is in no")]`))
	b.picture("dialog")
	b.do("this one", chromedp.SetValue("dialog [name=address]", bound.Address))
	b.press("Reserve")
	b.see("· reserved")
	b.do("open", click(`//td/a[text()="`+bound.Address+`"]`))
	b.press("Change reservation")
	b.do("a name", chromedp.SetValue("dialog [name=hostname]", "plotter"))
	b.press("Change")
	b.see(" · plotter")
	b.picture("lease")
	b.press("Undo")
	b.do("its name is gone", chromedp.WaitNotPresent(`//dd[contains(., "plotter")]`))
	for _, page := range []string{"Reservations", "Names", "Subnets", "Explain"} {
		b.open(page)
		b.picture(strings.ToLower(strings.Fields(page)[0]))
	}
	b.open("Subnets")
	b.do("one of them", click(`//td/a[text()="10.67.0.0/16"]`))
	b.see("All pools")
	b.picture("subnet")
	b.press("New pool…")
	b.log.provoke(refusalErrors(400, "/v1/subnets:draftPool"))
	b.do("a pool elsewhere", chromedp.SendKeys("dialog [name=range]", "192.0.2.1"))
	b.press("Preview")
	b.do("see why not", chromedp.WaitVisible(`//dialog//span[contains(text(), "192.0.2.1 lies outside")]`))
	b.do("a pool", chromedp.SetValue("dialog [name=range]", "10.67.0.200-10.67.0.209"))
	b.press("Preview")
	b.do("see the difference", chromedp.WaitVisible(`//dialog//ins[contains(text(), "10.67.0.200-10.67.0.209")]`))
	b.do("see the clients", chromedp.WaitVisible(`//dialog//p[contains(text(), " address and settings")]`))
	b.picture("preview")
	b.press("Cancel")
	b.do("the form again", chromedp.WaitVisible("dialog [name=range]"))
	b.discard()
	b.do("an address by keyboard", click(`//a[text()="Address map"]`), chromedp.Focus(".map a"),
		chromedp.KeyEvent(kb.ArrowDown), chromedp.KeyEvent(kb.ArrowRight))
	b.picture("map")
	b.do("go there", chromedp.KeyEvent("\r"), chromedp.WaitVisible(`//h1/span[text()="10.67.1.17"]`))
	b.do("find the device", chromedp.SetValue("[name=device]", bound.Address), chromedp.Focus("[name=device]"),
		chromedp.KeyEvent("\r"), chromedp.WaitVisible(`//h2[text()="Messages on all nodes"]`))
	b.see("OFFER " + bound.Address)
	b.press("Show messages")
	for i := range 3 {
		b.see(l.Node(i+1).Name + " is listening")
	}
	b.picture("device")
	b.open("Doctor")
	b.see("dhcpctl doctor also checks the firewall")
	b.picture("doctor")
	b.open("Accounts")
	b.press("New account…")
	b.do("bob", chromedp.SendKeys("dialog [name=name]", "bob"), chromedp.SendKeys("dialog [name=password]", "battery staple"))
	b.press("Create")
	b.see("viewer")
	b.choose("bob", "Change")
	b.do("a role", chromedp.SetValue("dialog [name=role]", "ROLE_OPERATOR"))
	b.press("Change")
	b.see("operator")
	b.picture("accounts")

	text := chromedp.CSS(".editor textarea")
	b.open("Configuration")
	b.see("Revision 1, in force") // Reservations do not create revisions.
	b.see(": hostname plotter instead of")
	source, err := chromedp.Run(b.ctx, chromedp.Value(text))
	must(err)
	b.log.provoke(refusalErrors(400, "/v1/config:diff"))
	b.do("a mistake", chromedp.SetValue(text, "leese: {}\n"+source))
	b.press("Preview")
	b.see("Line 1, column 1")
	b.picture("mistake")
	b.correctMistake()
	b.highlights()
	b.open("Accounts")
	b.do("skip the navigation", chromedp.Focus(".skip"), chromedp.KeyEvent("\r"))
	b.see("New account…")
	b.open("Configuration")
	b.see("Your changes")
	b.do("a change", chromedp.SetValue(text, strings.Replace(source, "max: 24h", "max: 12h", 1)))
	b.press("Preview")
	b.do("see the verdict", chromedp.WaitVisible(".verdict.is-good, .verdict.is-warn"))
	b.picture("apply")
	b.press("Apply")
	b.see("Revision 2 is in force.")
	b.do("roll back", click(`//tr[td[1][text()="1"]]//button[text()="Roll back"]`))
	b.do("see the verdict", chromedp.WaitVisible("dialog .verdict"))
	b.picture("rollback")
	b.press("Roll back")
	b.see("as revision 3")
	b.picture("configuration")

	b.open("Audit")
	b.see("revision 3, a rollback: lease.max changed from 12h to 24h")
	b.picture("audit")
	b.do("only reservations", chromedp.SendKeys("[name=search]", "Reservation"),
		chromedp.WaitNotPresent(`//td[contains(., "RollbackConfig")]`))
	b.see("ReservationService/CreateReservation")
	b.press("Export all for verification")
	b.see("Exported: ")

	b.changeSubnets()
	b.open("Nodes")
	b.choose(l.Node(victim).Name, "Drain")
	b.press("Drain")
	b.see("drained")
	b.do("its page", click(`//td/a[text()="`+l.Node(victim).Name+`"]`))
	b.press("Undrain…")
	b.press("Undrain")
	b.see("serving")
	b.picture("node")

	b.open("Overview")
	b.see("can lose 1 more node")
	must(l.Node(victim).Kill())
	b.see("can lose no more")
	b.until(`text(".alarm-list").includes("Node ` + l.Node(victim).Name + ` is not responding")`)
	b.picture("failure")

	b.leavesDuringASearch("Events")
	b.leavesDuringASearch("Leases")
	b.open("Events")
	b.see("not responding")
	b.see("revision 3 in force")
	b.picture("events")
	must(l.Node(victim).Start())
	b.see("over: node")
	b.log.provoke(outageErrors)
	must(l.Node(asked).Kill())
	b.see(l.Node(asked).Name + " is not responding.")
	_, err = l.Leader(t.Context()) // The killed node may have been the leader.
	must(err)
	other := 6 - victim - asked
	link, err := chromedp.Run(b.ctx, chromedp.AttributeValue(`//main//a[text()="`+l.Node(other).Name+`"]`, "href"))
	must(err)
	_, page, _ := strings.Cut(link.Value, "#")
	b.do("go on elsewhere", chromedp.Navigate("https://"+forward(t, l.Node(other), l.Node(other).Addr+":6702")+"/#"+page))
	b.see("Live at " + l.Node(other).Name)
	_, err = l.Ctl(t.Context(), other, "lease", "release", bound.Address)
	must(err)
	b.see(" released: ")

	must(l.Node(victim).Kill())
	b.open("Overview")
	b.until(`text(".survival").includes("quorum lost")`)
	b.picture("outage")
	b.open("Configuration")
	b.see("Revision 6, in force")
}

// changeSubnets sets an option of a pool, deletes the pool and undoes the deletion, which makes three
// revisions. It also checks the forms that open with values.
func (b *browser) changeSubnets() {
	b.t.Helper()
	const pool = "10.67.1.0-10.67.255.250"
	b.do("follow a finding", chromedp.Evaluate[chromedp.Void](`location.hash = "#/subnets?new=10.70.0.0/24&router=10.70.0.1"`),
		chromedp.WaitVisible("dialog [name=prefix]"))
	if got := b.typed("prefix") + " " + b.typed("routers"); got != "10.70.0.0/24 10.70.0.1" {
		b.t.Errorf("the form has %q, want the prefix and the router of the link", got)
	}
	b.do("see inherited values", chromedp.WaitVisible(".inherited"))
	b.shows(`document.querySelector("[name=dns_servers]").placeholder + " " + `+texts("[name=dns_servers] ~ .inherited"),
		"10.67.0.53 Inherited from the global settings.")
	b.picture("new-subnet")
	b.press("Cancel")
	b.do("a subnet", click(`//td/a[text()="10.67.0.0/16"]`))
	b.press("New reservation…")
	b.do("a free address", chromedp.WaitVisible(`//dialog//span[contains(text(), "is the next free address")]`))
	b.press("Cancel")
	b.choose(pool, "Change")
	b.do("search an option", chromedp.SendKeys("dialog [role=combobox]", "ntp"))
	b.do("choose it", click(`//li[1]/span[text()="ntp-servers"]`))
	b.do("its value", chromedp.SendKeys(`dialog [name="options.ntp-servers"]`, "10.67.0.9, 10.67.0.8"),
		chromedp.SetValue("dialog [name=name]", "Guests"))
	b.press("Preview")
	b.do("see the option", chromedp.WaitVisible(`//dialog//ins[contains(text(), "ntp-servers: [10.67.0.9, 10.67.0.8]")]`))
	b.press("Apply")
	b.see("Guests")
	b.choose(pool, "Delete")
	b.press("Delete")
	b.see("No pools")
	b.press("Undo")
	b.see("Guests")
}

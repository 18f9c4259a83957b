//go:build lab

package lab

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// startDemo runs port67d dev as the user nobody, and returns the link that it prints.
func startDemo(t *testing.T) string {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	l := newLab(t, Options{Nodes: 1, Members: -1, Log: t.Output()})
	t.Cleanup(func() { closeLab(t, l) })
	must(l.build(t.Context()))
	dir, err := os.MkdirTemp("", "demo") // The user cannot enter the folders of the lab.
	must(err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	const nobody = 65534
	must(os.Chown(dir, nobody, nobody))
	_, err = run(t.Context(), "install", l.opts.Daemon, dir)
	must(err)
	dev := exec.CommandContext(t.Context(), filepath.Join(dir, "port67d"), "dev")
	dev.Env, dev.Stderr = []string{"TMPDIR=" + dir}, t.Output()
	dev.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	out, err := dev.StdoutPipe()
	must(err)
	began := time.Now()
	must(dev.Start())
	t.Cleanup(func() { dev.Wait() })
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if strings.Contains(lines.Text(), "/#/link/") {
			t.Logf("FIGURE port67d dev is ready after %v", time.Since(began).Round(time.Millisecond))
			return strings.TrimSpace(lines.Text())
		}
	}
	t.Fatal("port67d dev has printed no link")
	return ""
}

// until waits until a JavaScript expression is true. In the expression, text(selector) returns the text of an
// element, and number(selector) its digits as a number.
func (b *browser) until(condition string) {
	b.t.Helper()
	script := `((text) => ((number) => Boolean(` + condition + `))((s) => Number(text(s).replace(/[^\d.]/g, ""))))(
		(s) => document.querySelector(s)?.textContent ?? "")`
	b.do(condition, func(ctx context.Context, _ *chromedp.Target) (none chromedp.Void, _ error) {
		return none, Poll(ctx, "the page", pageTime, func(ctx context.Context) error {
			if is, err := chromedp.Run(ctx, chromedp.Evaluate[bool](script)); !is {
				return cmp.Or(err, errors.New("the condition is false"))
			}
			return nil
		})
	})
}

// pressByKeyboard presses Tab until the element with a text has the focus, and then Enter.
func (b *browser) pressByKeyboard(text string) {
	b.t.Helper()
	for range 200 {
		if at, _ := chromedp.Run(b.ctx, chromedp.Evaluate[string]("document.activeElement.textContent")); at == text {
			b.do("press "+text, chromedp.KeyEvent(kb.Enter))
			return
		}
		b.do("go to "+text, chromedp.KeyEvent(kb.Tab))
	}
	b.t.Fatalf("the key Tab does not reach %q", text)
}

// TestDemo plays the first minutes of a new user, without root and without a mouse. make screenshot takes the
// picture for the README from it.
//
//lab:heavy
func TestDemo(t *testing.T) {
	link := startDemo(t)
	b := newBrowser(t)
	desk := look{"desk", "light", 1280, 830}
	b.wear(desk)
	b.do("open the link", chromedp.Navigate(link))
	b.until(`text(".survival").includes("can lose 1 more node, or any one room")`)
	b.until(`document.querySelectorAll(".topology .room").length === 3 && text(".topology").includes("10.10.0.1")`)
	b.until(`document.querySelector(".survival.is-good") && text(".alarm-state").includes("No alarms")`)
	pass := func(seconds int) { // The graphs of the picture need a past.
		for range seconds / 20 {
			if full() {
				b.until(fmt.Sprint("Date.now() > ", time.Now().Add(20*time.Second).UnixMilli()))
			}
		}
	}
	pass(60)

	b.do("note the state", chromedp.Evaluate[chromedp.Void](
		`window.leader = document.querySelector(".topology .is-leader .name").textContent.slice(2)`))
	b.log.provoke(outageErrors)
	b.pressByKeyboard("Stop the leader")
	b.until(`text(".topology .node.is-bad").includes(leader) && text(".topology .is-leader")`)
	b.until(`text(".survival").includes("can lose no more nodes. 2 of 3 nodes running")`)
	b.until(`text(".alarm-list").includes(leader + " is not responding")`)
	b.until(`document.body.textContent.includes("now 2 of 3 nodes") && number(".graph b") > 0`)
	b.until(`new RegExp("^n. took over [0-9.]+ m?s after " + leader + " stopped. No device has lost").test(text(".story"))`)
	b.until(`text(".survival.is-good strong") === "Every device that asks gets an address."`)
	pass(20)
	b.judge("failover", desk)

	b.pressByKeyboard("Plant faults")
	b.until(`text(".survival").includes("1 critical alarm") && text("#critical").includes("1")`)
	b.see("10 devices get no address.") // The alarm begins with fewer.
	b.pressByKeyboard("10 devices get no address.")
	b.until(`document.querySelectorAll(".devices tbody tr").length === 10 && text(".devices").includes("no free address")`)
	b.open("Overview")
	b.see("This is a simulation")

	b.pressByKeyboard("Switch on 2,000 devices")
	b.until(`number("#dev-with-address") > 2000 && text("#dev-held-twice") === "0"`)
	b.picture("crowd")
	heir, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](
		`document.querySelector(".topology .is-leader .name").textContent.slice(2)`))
	if err != nil {
		t.Fatal(err)
	}

	leader, err := chromedp.Run(b.ctx, chromedp.Evaluate[string]("leader"))
	if err != nil {
		t.Fatal(err)
	}
	b.pressByKeyboard("Show node")
	b.until(`document.querySelector(".of-node details")?.open && text(".of-node").includes("Start the node")`)
	b.open("Overview")
	b.see("This is a simulation")
	b.pressByKeyboard("Start " + leader)
	b.until(`text(".survival").includes("can lose 1 more node")`)
	b.until(`document.querySelector(".alarmed #margin.good") && getComputedStyle(document.querySelector("#margin")).color === getComputedStyle(document.body).color`)
	b.pressByKeyboard("Cut n1–n3")
	b.until(`text(".topology .line.is-bad").includes("between n1 and n3 is cut")`)
	b.pressByKeyboard("Mend n1–n3")
	b.until(`!text(".topology .line.is-bad") && text("#dev-held-twice") === "0"`)

	for _, name := range []string{"n1", "n2", "n3"} { // One node shows the machines of all.
		b.do("open "+name, chromedp.Evaluate[chromedp.Void](`location.hash = "#/nodes/`+name+`"`))
		b.until(`text("main").includes("/` + name + `/data") && /request\s*[a-z_]+\s*[1-9]/.test(text("main"))`)
		if name == heir { // It has led while the devices started. A follower may leave all new clients to it.
			b.until(`/request\s*acknowledged\s*[1-9]/.test(text("main"))`)
		}
	}
	b.searchDemo()
}

// searchDemo checks that the search field leads to subnets and nodes, whether or not the list has appeared.
func (b *browser) searchDemo() {
	b.t.Helper()
	find := func(keys string) {
		b.do("open the audit", chromedp.Evaluate[chromedp.Void](`location.hash = "#/audit"`))
		b.until(`text("h1") === "Audit"`)
		b.do("type "+keys, slash, chromedp.KeyEvent(keys))
	}
	for _, c := range []struct{ typed, shown string }{
		{"lab", `location.hash === "#/subnets/10.40.0.0/24" && text("main").includes("Pools")`},
		{"10.40.0.0/24", `location.hash === "#/subnets/10.40.0.0/24"`},
		{"N2", `text("h1") === "Nodes / n2"`},
		{"10.40.0.255", `text("main").includes("See which clients had this address before")`},
	} {
		find(c.typed + kb.Enter)
		b.until(c.shown)
	}
	find("n2")
	b.until(`text("#suggestion-0 bdi") === "n2" && text("#suggestion-0 .kind") === "node"`)
	b.do("open the node", chromedp.KeyEvent(kb.ArrowDown+kb.Enter))
	b.until(`text("h1") === "Nodes / n2"`)
}

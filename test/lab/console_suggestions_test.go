//go:build lab

package lab

import (
	"context"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// holdAnswer is a script that delays the answer to the next request for suggestions until release is called.
// The promise of release resolves after the page has received the answer.
const holdAnswer = `(() => {
  const real = fetch;
  window.fetch = async (url, options) => {
    if (!url.includes("suggestions")) return real(url, options);
    window.fetch = real;
    const text = await (await real(url, options)).text();
    await new Promise((resume) => {
      window.release = () => { resume(); setTimeout(() => document.body.dataset.held = "released"); };
      document.body.dataset.held = "waiting";
    });
    return { ok: true, text: async () => text };
  };
})()`

// slash presses the key / like a keyboard. chromedp.KeyEvent types the character even if the page cancels the
// key.
func slash(ctx context.Context, _ *chromedp.Target) (none chromedp.Void, err error) {
	_, err = chromedp.Call(ctx, input.DispatchKeyEvent,
		input.DispatchKeyEventParams{Type: "keyDown", Key: "/", Text: "/"})
	return none, err
}

// The search field suggests devices and subnets, and works by keyboard.
//
//lab:heavy
func TestSuggestions(t *testing.T) {
	l := newLab(t, Options{Nodes: 1, Log: t.Output(), Config: `
subnets:
  - {prefix: 10.67.0.0/16, name: Küche 1/Ost, pools: [10.67.1.0-10.67.1.99]}
  - {prefix: 10.70.0.0/24, name: cameras, pools: [10.70.0.10-10.70.0.19]}
`})
	t.Cleanup(func() { closeLab(t, l) })
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	host, err := l.AddHost(t.Context(), "", LAN, "")
	must(err)
	client, err := l.StartClient(host, Udhcpc, 3600, "hostname:Küchen-Waage")
	must(err)
	defer client.End()
	link, err := l.Ctl(t.Context(), 1, "console")
	must(err)
	b := newBrowser(t)
	b.openLink(l.Node(1), link)
	_, err = client.Await(t.Context(), "bound", pageTime)
	must(err)
	script := func(code string) chromedp.Action[chromedp.Void] { return chromedp.Evaluate[chromedp.Void](code) }
	want := func(what, condition string) {
		t.Helper()
		if holds, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](condition)); !holds {
			t.Errorf("%s: %s is false; error: %v", what, condition, err)
		}
	}
	const field, option = `document.querySelector("[role=combobox]")`, `//li[@role="option"]`

	b.do("type", slash, chromedp.KeyEvent("küch"), chromedp.WaitVisible(option+`[2]/bdi[text()="Küchen-Waage"]`))
	want("the slash is not typed", field+`.value === "küch" && `+field+`.ariaExpanded === "true"`)
	b.do("select the last", chromedp.KeyEvent(kb.ArrowUp), chromedp.WaitVisible(option+`[2][@aria-selected="true"]`))
	want("the selection is announced", field+`.getAttribute("aria-activedescendant") === "suggestion-1"`)
	b.picture("suggestions")
	b.do("close", chromedp.KeyEvent(kb.Escape), chromedp.WaitVisible(`[role=combobox][aria-expanded=false]`))
	b.do("reopen", chromedp.KeyEvent(kb.ArrowDown), chromedp.WaitVisible(option+"[2]"))
	b.do("open the device", chromedp.KeyEvent(kb.ArrowDown+kb.ArrowDown+kb.Enter),
		chromedp.WaitVisible(`//dd[text()="Küchen-Waage"]`))

	b.do("ask slowly", script(holdAnswer), slash, chromedp.KeyEvent("k"),
		chromedp.WaitVisible("[data-held=waiting]"))
	b.do("ask again", chromedp.KeyEvent(kb.Backspace+"cam"), chromedp.WaitVisible(option+`/bdi[text()="cameras"]`),
		script("release()"), chromedp.WaitVisible("[data-held=released]"))
	want("the late answer is dropped", `!document.querySelector("#suggestions").textContent.includes("Küch")`)
	b.do("click", chromedp.Click(option), chromedp.WaitVisible(`//h1/span[text()="10.70.0.0/24"]`))

	b.press("Change subnet…")
	b.do("press / in a dialog", chromedp.WaitVisible("dialog"), chromedp.Focus("dialog button"), slash)
	want("the dialog keeps the focus", `document.activeElement.closest("dialog") !== null`)
	b.do("open the leases by name", script(`location.hash = "#/leases?subnet=Küche 1/Ost"`),
		chromedp.WaitVisible(`//td//*[text()="Küchen-Waage"]`), chromedp.SendKeys("[name=search]", "0/1"))
	want("another field keeps the slash", `document.activeElement.value === "0/1"`)
	b.do("open the subnet by name", script(`location.hash = "#/subnets/küche 1/ost"`),
		chromedp.WaitVisible(`//h1/span[text()="10.67.0.0/16"]`), chromedp.WaitVisible(`//h2[text()="Pools"]`))
	b.do("open the map by name", script(`location.hash = "#/map/cameras"`),
		chromedp.WaitVisible(`a[href="#/leases/10.70.0.10"]`))
	b.do("mistype a name", script(`location.hash = "#/map/camers"`))
	b.see("No subnet has the name “camers”.")
}

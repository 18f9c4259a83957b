//go:build lab

package lab

import (
	"strings"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// noteClicks is a script that collects the elements that begin to listen for clicks from now on.
const noteClicks = `(() => {
  window.clickable = new WeakSet();
  const listen = Element.prototype.addEventListener;
  Element.prototype.addEventListener = function (type, ...rest) {
    if (type === "click") clickable.add(this);
    listen.call(this, type, ...rest);
  };
})()`

// beginWalk is a script that moves the focus to the start of the page's content, and watches where it goes.
// A live page may draw a control again, or move it, so a control is recognised by its place or by its markup.
// It may also drop a control, such as the oldest event.
const beginWalk = `(() => {
  const main = document.querySelector("main");
  const controls = "a[href], button, input, select, textarea, summary, [tabindex]";
  const placeOf = (e) => (e === main ? "" : placeOf(e.parentElement) + "/" + [...e.parentElement.children].indexOf(e));
  const describe = (e) => e.outerHTML.slice(0, 120);
  const byOtherKeys = (e) => e.getAttribute("tabindex") === "-1" || e.type === "radio" && !e.checked;
  const wanted = [...main.querySelectorAll("*")]
    .filter((e) => e.onclick || clickable.has(e) || e.matches(controls))
    .filter((e) => e.checkVisibility({ visibilityProperty: true }) && !e.disabled && !byOtherKeys(e))
    .map((e) => [placeOf(e), e.outerHTML, describe(e)]);
  const reached = new Set();
  const faults = new Set();
  const over = new AbortController();
  window.walk = { ended: false };
  main.focus();
  addEventListener("keyup", () => {
    const e = document.activeElement;
    if (walk.ended ||= !main.contains(e)) return;
    reached.add(placeOf(e)).add(e.outerHTML);
    const marked = getComputedStyle(e.closest(".editor") ?? e).outlineStyle !== "none" ||
      e.type === "datetime-local"; // The browser marks the parts of such a field.
    if (!marked) faults.add("the focus has no mark: " + describe(e));
    const shown = [...e.getClientRects()].some((r) => r.bottom > 0 && r.top < innerHeight && r.right > 0 && r.left < innerWidth);
    if (!shown) faults.add("the focus is outside the screen: " + describe(e));
  }, { signal: over.signal });
  walk.faults = () => {
    over.abort();
    if (!walk.ended) faults.add("the focus stays in the page, at " + describe(document.activeElement));
    for (const [place, markup, words] of wanted) {
      const missed = !reached.has(place) && !reached.has(markup);
      if (missed && main.innerHTML.includes(markup)) faults.add("Tab does not reach " + words);
    }
    return [...faults].slice(0, 5);
  };
})()`

// walk presses Tab until the focus leaves the page's content. It reports the controls that the focus skips,
// and those at which a user cannot see it. noteClicks must have run before the page was opened.
func (b *browser) walk(page string, l look) {
	b.t.Helper()
	b.do("begin to walk through "+page, chromedp.Evaluate[chromedp.Void](beginWalk))
	for range 100 {
		b.do("walk through "+page, chromedp.KeyEvent(strings.Repeat(kb.Tab, 10)))
		if ended, _ := chromedp.Run(b.ctx, chromedp.Evaluate[bool]("walk.ended")); ended {
			break
		}
	}
	faults, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]string]("walk.faults()"))
	if err != nil {
		b.t.Fatal(err)
	}
	for _, f := range faults {
		b.t.Errorf("%s on a %s: %s", page, l.name, f)
	}
}

//go:build lab

package lab

import "github.com/chromedp/chromedp"

// lateSearchScript types into the search field, follows a link, and lets the delayed search run before the
// console has noticed the new URL. It returns the URL's fragment.
const lateSearchScript = `(() => {
  const original = window.setTimeout;
  let search;
  window.setTimeout = (delayed) => { search = delayed; };
  document.querySelector("[name=search]").dispatchEvent(new Event("input", { bubbles: true }));
  window.setTimeout = original;
  location.hash = "#/subnets";
  search();
  return location.hash;
})()`

// leavesDuringASearch checks that the delayed search of a page does not undo a click on a link.
func (b *browser) leavesDuringASearch(page string) {
	b.t.Helper()
	b.open(page)
	b.do("its list", chromedp.WaitVisible("main table"))
	b.shows(lateSearchScript, "#/subnets")
	b.see("New subnet…")
}

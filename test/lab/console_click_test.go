//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"

	"github.com/chromedp/chromedp"
)

// clickScript clicks the first element that an XPath expression finds, with the events of a mouse. If a user
// could not click the element, the script returns the reason instead.
const clickScript = `((path) => {
  const e = document.evaluate(path, document, null, XPathResult.FIRST_ORDERED_NODE_TYPE).singleNodeValue;
  if (!e?.checkVisibility()) return "it is not on the page";
  if (e.matches(":disabled")) return "it is disabled";
  e.scrollIntoViewIfNeeded();
  const box = e.getClientRects()[0];
  const top = document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2);
  if (!e.contains(top)) return "it is covered by " + top?.outerHTML.slice(0, 200);
  if (top.dispatchEvent(new MouseEvent("mousedown", { bubbles: true, cancelable: true }))) e.focus();
  e.click();
  return "";
})(%q)`

// click waits until a user could click an element, and clicks it once. One script finds and clicks the
// element, because a page that renders a new status between these steps would lose the click.
func click(path string) chromedp.Action[chromedp.Void] {
	return func(ctx context.Context, _ *chromedp.Target) (none chromedp.Void, _ error) {
		return none, Poll(ctx, "a click on "+path, pageTime, func(ctx context.Context) error {
			obstacle, err := chromedp.Run(ctx, chromedp.Evaluate[string](fmt.Sprintf(clickScript, path)))
			if obstacle != "" {
				return errors.New(obstacle)
			}
			return err
		})
	}
}

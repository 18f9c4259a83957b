//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

const dailyConfig = `subnets:
  - prefix: 10.67.0.0/24
    note: |
      First line.
      Second line.
    pools: [10.67.0.100-10.67.0.199]
  - prefix: 2001:db8:67::/64
    pools: ["2001:db8:67::1000-2001:db8:67::1fff", {range: "2001:db8:1000::/48", length: 56}]
  - prefix: 10.70.0.0/24
  - prefix: 2001:db8:70::/64
`

// dailyJobs is a node whose console is open for the administrator ada.
type dailyJobs struct {
	*browser
	l *Lab
}

// TestConsoleSubnetsAndDevices excludes addresses, blocks a device and deletes subnets in a browser, in both
// IP versions, while a second account works in another browser.
//
//lab:heavy
func TestConsoleSubnetsAndDevices(t *testing.T) {
	l := newLab(t, Options{Nodes: 1, IPv6: true, Config: dailyConfig, Log: t.Output()})
	t.Cleanup(func() { closeLab(t, l) })
	ada := dailyJobs{newBrowser(t), l}
	bob := dailyJobs{newBrowser(t), l}
	ada.enterAs("ada", "--role", "administrator")
	bob.enterAs("bob", "--role", "editor")

	ada.excludeAgainst(bob, "10.67.0.0/24", "10.67.0.100-10.67.0.119", "10.67.0.105")
	ada.excludeAgainst(bob, "2001:db8:67::/64", "2001:db8:67::1000/120, 2001:db8:1000::/52", "2001:db8:67::1005")
	if text := ada.ctl("config", "show"); !strings.Contains(text, "    note: |\n      First line.\n") {
		t.Errorf("got\n%s\nwant the note as it was written", text)
	}
	ada.goTo("map/10.67.0.0/24")
	ada.until(`document.querySelector('.map .excluded[aria-label="10.67.0.119, excluded"]')`)
	ada.until(`document.querySelector('.map .free[aria-label="10.67.0.120, free"]')`)
	ada.picture("map-exclusions")

	key := ada.blockAndUnblock()
	ada.deleteWithReservation("10.70.0.0/24", "10.70.0.5")
	ada.deleteWithReservation("2001:db8:70::/64", "2001:db8:70::5")

	bob.log.provoke(refusalErrors(401, "/v1/"))
	bob.do("log out", chromedp.Evaluate[chromedp.Void](`fetch("/session", {method: "DELETE"}).then(() => {})`, chromedp.EvalAwaitPromise))
	bob.enterAs("cy", "--role", "editor", "--subnet", "2001:db8:67::/64")
	for page, want := range map[string]string{"subnets/10.67.0.0/24": "", "subnets/2001:db8:67::/64": "New reservation…"} {
		bob.goTo(page)
		bob.until(fmt.Sprintf(`text("h1").includes(%q) && text("main").includes("Reservations: 1")`, strings.TrimPrefix(page, "subnets/")))
		bob.shows(texts("main .row > button:not(.plain), main .heading > button"), want)
	}
	bob.goTo("device/" + key)
	bob.see("Identity")
	bob.shows(texts("main .row.end > button"), "Reserve…")
}

func (j dailyJobs) must(err error) {
	j.t.Helper()
	if err != nil {
		j.t.Fatal(err)
	}
}

func (j dailyJobs) ctl(args ...string) string {
	j.t.Helper()
	out, err := j.l.Ctl(j.t.Context(), 1, args...)
	j.must(err)
	return out
}

// enterAs creates an account, and logs in with it.
func (j dailyJobs) enterAs(name string, flags ...string) {
	j.t.Helper()
	secret := filepath.Join(j.l.Dir(), "password")
	j.must(os.WriteFile(secret, []byte("correct horse\n"), 0o600))
	j.ctl(append([]string{"user", "add", name, "--password-file", secret}, flags...)...)
	j.logIn(j.l.Node(1), name, "correct horse")
	j.do("see the tabs", chromedp.WaitVisible("nav a"))
}

func (j dailyJobs) goTo(page string) {
	j.t.Helper()
	j.do("go to "+page, chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`location.hash = %q`, "#/"+page)))
}

// confirm waits for the verdict of a preview, and presses its button.
func (j dailyJobs) confirm(button string) {
	j.t.Helper()
	j.do("see the verdict", chromedp.WaitVisible(".verdict.is-good, .verdict.is-warn, .verdict.is-bad"))
	j.press(button)
	j.do("the dialog closes", chromedp.WaitNotPresent("dialog"))
}

// excludeAgainst edits the exclusions of a subnet while other changes them and the name. It then reserves
// the excluded address.
func (j dailyJobs) excludeAgainst(other dailyJobs, subnet, exclusions, address string) {
	j.t.Helper()
	for _, b := range []dailyJobs{j, other} {
		b.goTo("subnets/" + subnet)
		b.until(fmt.Sprintf(`text("h1").includes(%q)`, subnet))
		b.press("Change subnet…")
		b.do("see the form", chromedp.WaitVisible("dialog [name=exclude]"))
	}
	other.fill("exclude", address)
	other.fill("name", "Named "+address)
	other.press("Preview")
	other.confirm("Apply")

	j.fill("exclude", exclusions)
	j.press("Preview")
	j.until(fmt.Sprintf(`text("#wrong-exclude").includes("Somebody else has changed exclude to “%s”")`, address))
	j.picture("exclusions-form")
	j.press("Preview")
	j.confirm("Apply")
	j.see(strings.Split(exclusions, ", ")[0])
	j.see("Named " + address)

	j.press("New reservation…")
	j.do("see the form", chromedp.WaitVisible("dialog [name=address]"))
	j.fill("address", address)
	j.fill("hardware", "02:67:00:00:0e:01")
	j.press("Reserve")
	j.until(`text("dialog").includes("is excluded from the pools")`)
	j.do("reserve anyway", click(`//dialog//button[contains(@class, "main")]`), chromedp.WaitNotPresent("dialog"))
	j.see("Reservations: 1")
	j.goTo("leases/" + address)
	j.see("The pools exclude ")
}

// blockAndUnblock blocks a real client of DHCPv4 and DHCPv6, and lets it in again. It returns its hardware
// address.
func (j dailyJobs) blockAndUnblock() string {
	j.t.Helper()
	const reason = `<b>lost</b> "twice" // || true`
	ctx := j.t.Context()
	host, err := j.l.AddRouter(ctx, "", LAN)
	j.must(err)
	card, err := host.Exec(ctx, "cat", "/sys/class/net/eth0/address")
	j.must(err)
	key := strings.TrimSpace(card)
	// start starts both clients, and waits until the summary of the last message of each matches words.
	start := func(words string) {
		j.t.Helper()
		four, err := j.l.StartClient(host, Udhcpc, 3600)
		j.must(err)
		defer four.End()
		six, err := j.l.StartClient6(host, Dhclient, Address)
		j.must(err)
		defer six.End()
		j.must(Poll(ctx, "two messages: "+words, pageTime, func(context.Context) error {
			page, _, _ := strings.Cut(j.ctl("device", key), "\n\n")
			if len(regexp.MustCompile(words).FindAllString(page, -1)) != 2 {
				return errors.New(page)
			}
			return nil
		}))
	}
	start("got ")
	j.goTo("device/" + key)
	j.press("Block…")
	j.do("see the form", chromedp.WaitVisible("dialog [name=reason]"))
	j.fill("reason", reason)
	j.press("Preview")
	j.until(`["cannot renew a lease", "by the DUID"].every((s) => text("dialog").includes(s))`)
	j.until(`!text("dialog").includes(" UTC")`)
	j.picture("block")
	j.confirm("Block")
	j.see("This device is blocked")
	j.picture("blocked-device")
	start("the device is blocked")

	j.goTo("blocked")
	j.until(fmt.Sprintf(`text("tbody").includes(%q)`, reason))
	j.picture("blocked-devices")
	j.press("Unblock…")
	j.confirm("Unblock")
	j.see("No device is blocked")
	start("got |its addresses belong to this link")
	return key
}

func (j dailyJobs) deleteWithReservation(subnet, address string) {
	j.t.Helper()
	j.ctl("reservation", "add", "--address", address, "--hardware", "02:67:00:00:0e:02")
	j.goTo("subnets/" + subnet)
	j.choose(subnet, "Delete subnet")
	j.until(`text("dialog").includes("Also delete 1 reservation")`)
	j.do("delete it too", click(`//dialog//input[@name="delete_records"]`))
	j.log.provoke(refusalErrors(400, "/v1/config:apply"))
	j.ctl("block", "add", serverCard(uint8(len(subnet)))) // An unrelated revision comes first.
	j.press("Delete")
	j.until(`text("dialog").includes("This is a fresh preview")`)
	j.confirm("Delete")
	j.see("and 1 reservation were deleted")
	if list := j.ctl("reservation", "list"); strings.Contains(list, address) {
		j.t.Errorf("got\n%s\nwant no reservation of %s", list, address)
	}
	j.press("Undo")
	j.must(Poll(j.t.Context(), "the subnet returns", pageTime, func(ctx context.Context) error {
		_, err := j.l.Ctl(ctx, 1, "subnet", "show", subnet)
		return err
	}))
	if list := j.ctl("block", "list"); !strings.Contains(list, serverCard(uint8(len(subnet)))) {
		j.t.Errorf("got\n%s\nwant the block that came before the deletion", list)
	}
}

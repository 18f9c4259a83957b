//go:build lab

package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
)

const colleaguesConfig = `subnets:
  - prefix: 10.67.0.0/16
    pools: [10.67.1.0-10.67.1.99]
  - {prefix: 10.70.0.0/24, name: four, note: old, pools: [10.70.0.100-10.70.0.199]}
  - prefix: 2001:db8:70::/64
    name: six
    note: old
`

const colleaguePassword = "correct horse"

// sharedSubnet is a subnet of colleaguesConfig, with values for its IP version.
type sharedSubnet struct {
	subnet, name, reserved, outside string
	code, option, value             string // an option, with its code as Windows writes it
	added                           [2]string
	buttons                         string // of a reserved address that has no lease
}

func sharedSubnets() []sharedSubnet {
	return []sharedSubnet{
		{
			"10.70.0.0/24", "four", "10.70.0.11", "10.70.0.211", "042", "ntp-servers", "10.70.0.1",
			[2]string{"10.71.0.0/24", "10.72.0.0/24"},
			"Quarantine|Change reservation|Delete reservation",
		},
		{
			"2001:db8:70::/64", "six", "2001:db8:70::11", "2001:db8:70::1:11", "023", "dns-servers", "2001:db8:70::1",
			[2]string{"2001:db8:71::/64", "2001:db8:72::/64"},
			"Change reservation|Delete reservation", // The node quarantines only bound IPv6 addresses.
		},
	}
}

// ctl runs dhcpctl on the first node.
func (b serverRoom) ctl(args ...string) {
	b.t.Helper()
	_, err := b.rig.Ctl(b.t.Context(), 1, args...)
	b.rig.must(err)
}

// colleague adds an editor, and starts a browser for that account.
func colleague(r *rig, name string, flags ...string) serverRoom {
	r.t.Helper()
	b := serverRoom{browser: newBrowser(r.t), rig: r}
	secret := filepath.Join(r.Dir(), "password")
	r.must(os.WriteFile(secret, []byte(colleaguePassword), 0o600))
	b.ctl(append([]string{"user", "add", name, "--role", "editor", "--password-file", secret}, flags...)...)
	return b
}

// TestColleagues lets two editors change the same reservations and subnets at once, in both IP versions.
//
//lab:heavy
func TestColleagues(t *testing.T) {
	r := newBareRig(t, Options{Nodes: 1, Config: colleaguesConfig})
	ada, bob := colleague(r, "ada"), colleague(r, "bob")
	ada.logIn(r.Node(1), "ada", colleaguePassword)
	bob.logIn(r.Node(1), "bob", colleaguePassword)
	ada.see("Leases per second")
	bob.see("Leases per second")
	ada.shows(`document.querySelector("#who button").ariaLabel`, "Actions for the account ada")
	for i, s := range sharedSubnets() {
		ada.ctl("reservation", "add", "--address", s.reserved, "--hardware", serverCard(uint8(i)),
			"--label", `"dn=ou=lab, dc=example"`)
		shareReservation(ada, bob, s)
		ada.ctl("reservation", "add", "--address", s.reserved, "--hardware", serverCard(uint8(i)),
			"--hardware", serverCard(uint8(i+8)), "--expect-revision", ada.revision())
		shareReservationInFile(ada, bob, s)
		shareSubnet(ada, bob, s)
		shareText(ada, bob, s)
	}
}

// revision returns the current revision. A new reservation that expects it goes into the configuration file.
func (b serverRoom) revision() string {
	return b.rig.at(1).sees("dhcpctl config show", `# Revision (\d+)`)
}

// anew opens a page with fresh data.
func (b serverRoom) anew(page, text string) {
	b.t.Helper()
	b.visit("explain", "Explain")
	b.visit(page, text)
}

// submit presses the button of a dialog, and waits until the dialog has closed.
func (b serverRoom) submit(button string) {
	b.t.Helper()
	b.press(button)
	b.until(`!document.querySelector("dialog")`)
}

// bothChoose opens the same dialog of a reservation in two browsers.
func bothChoose(ada, bob serverRoom, address, action string) {
	ada.t.Helper()
	for _, b := range []serverRoom{ada, bob} {
		b.anew("reservations", address)
		b.choose(address, action)
	}
}

func shareReservation(ada, bob serverRoom, s sharedSubnet) {
	stored := func(pattern string) {
		ada.t.Helper()
		ada.rig.says(1, "reservation list -o wide", s.reserved+" .*"+pattern)
	}
	bothChoose(ada, bob, s.reserved, "Change")
	ada.fill("note", "by the lift")
	ada.fill("labels", ada.typed("labels")+`, place="hall, row=2"`)
	bob.fill("name", "Plotter")
	bob.fill("labels", bob.typed("labels")+", rack=b12")
	bob.do("search a code", chromedp.SendKeys("dialog [role=combobox]", s.code))
	bob.do("choose it", click(`//li[1]/span[text()="`+s.option+`"]`))
	bob.do("its value", chromedp.SendKeys(`dialog [name="options.`+s.option+`"]`, s.value))
	ada.submit("Change")
	bob.submit("Change")
	stored("Plotter +by the lift +dn=ou=lab, dc=example, place=hall, row=2, rack=b12 +" + s.option)
	ada.press("Undo")
	stored("Plotter +- +dn=ou=lab, dc=example, rack=b12 +" + s.option)

	bothChoose(ada, bob, s.reserved, "Change")
	ada.fill("name", "Scanner")
	bob.fill("name", "Copier")
	ada.submit("Change")
	bob.press("Change")
	bob.reads("dialog .problem", "ada has changed this reservation in the meantime: name is now “Scanner”")
	bob.picture("colleague-conflict")
	stored("Scanner")
	bob.submit("Change")
	stored("Copier")

	ada.choose(s.reserved, "Delete")
	ada.press("Delete")
	ada.reads("dialog .problem", "name is now “Copier”")
	ada.submit("Delete")
}

func shareReservationInFile(ada, bob serverRoom, s sharedSubnet) {
	bothChoose(ada, bob, s.reserved, "Change")
	ada.fill("hostname", "door")
	bob.fill("address", s.outside)
	bob.submit("Change")
	ada.submit("Change")
	ada.rig.says(1, "config show", `(?s)`+s.outside+`.*door|door.*`+s.outside)
}

// previewSubnet fills a field of a subnet's form, and opens the preview.
func (b serverRoom) previewSubnet(s sharedSubnet, field, value string) {
	b.t.Helper()
	b.anew("subnets/"+s.subnet, "Change subnet…")
	b.press("Change subnet…")
	b.do("the form", chromedp.WaitVisible("dialog [name="+field+"]"))
	b.fill(field, value)
	b.previews()
}

// previews opens the preview, and waits for its verdict.
func (b serverRoom) previews() {
	b.t.Helper()
	b.press("Preview")
	b.do("the verdict", chromedp.WaitVisible(".verdict.is-good, .verdict.is-warn, .verdict.is-bad"))
}

func shareSubnet(ada, bob serverRoom, s sharedSubnet) {
	bob.log.provoke(refusalErrors(400, "/v1/config:apply"))
	ada.previewSubnet(s, "name", s.name+"-hall")
	bob.previewSubnet(s, "note", "new")
	bob.fill("comment", "ticket 7")
	ada.submit("Apply")
	bob.press("Apply")
	bob.reads("dialog", "This is a fresh preview")
	bob.shows(texts("dialog h2.bad")+` + document.querySelector("[name=comment]").value`, "ticket 7")
	bob.picture("colleague-fresh")
	bob.submit("Apply")
	ada.rig.says(1, "config show", `name: `+s.name+`-hall,?\s+note: new`)

	ada.previewSubnet(s, "note", "of ada")
	bob.previewSubnet(s, "note", "of bob")
	ada.submit("Apply")
	bob.press("Apply")
	bob.reads("dialog .verdict", "1 change by other users would be undone")
	bob.reads("dialog", "the change by ada in revision")
	ada.rig.says(1, "config show", `-hall,?\s+note: of ada`)
	bob.submit("Apply")
	ada.rig.says(1, "config show", `-hall,?\s+note: of bob`)
}

// appendSubnet adds a subnet at the end of the editor's text.
func (b serverRoom) appendSubnet(prefix string) {
	b.t.Helper()
	b.anew("configuration", ", in force")
	b.do("type", chromedp.Evaluate[chromedp.Void](fmt.Sprintf(
		`document.querySelector(".editor textarea").value += %q`, "  - prefix: "+prefix+"\n")))
}

func shareText(ada, bob serverRoom, s sharedSubnet) {
	ada.appendSubnet(s.added[0])
	bob.appendSubnet(s.added[1])
	ada.previews()
	ada.submit("Apply")
	bob.previews()
	bob.reads("dialog", "was applied while you were editing")
	bob.submit("Apply")
	ada.rig.says(1, "subnet list", "(?s)"+s.added[0]+".*"+s.added[1])

	// A rollback is meant to undo, so its fresh preview names the further loss.
	ada.anew("configuration", "Roll back")
	ada.do("roll back", click(`(//button[text()="Roll back"])[1]`))
	ada.reads("dialog", "subnet "+s.added[1]+"would be removedthe change by bob in revision")
	ada.picture("colleague-undone")
	ada.ctl("subnet", "delete", s.added[0], "--yes")
	ada.log.provoke(refusalErrors(400, "/v1/config:rollback"))
	ada.press("Roll back")
	ada.reads("dialog", "This is a fresh preview")
	ada.submit("Roll back")
	ada.rig.says(1, "subnet list", s.added[0])
}

// TestColleagues_Rights checks that an editor of some addresses is offered only the forms for these addresses.
//
//lab:heavy
func TestColleagues_Rights(t *testing.T) {
	r := newBareRig(t, Options{Nodes: 1, Config: colleaguesConfig})
	b := colleague(r, "eve", "--subnet", "10.70.0.0/25", "--subnet", "2001:db8:70::/112")
	for i, s := range sharedSubnets() {
		b.ctl("reservation", "add", "--address", s.reserved, "--hardware", serverCard(uint8(i)))
		b.ctl("reservation", "add", "--address", s.outside, "--hardware", serverCard(uint8(i+8)))
	}
	b.logIn(r.Node(1), "eve", colleaguePassword)
	b.see("Leases per second")
	b.visit("reservations", "10.70.0.211")
	const menus = `[...document.querySelectorAll("td button.menu")].map((e) => e.ariaLabel).join()`
	b.shows(menus, "Actions for 10.70.0.11,Actions for 2001:db8:70::11")
	b.press("New reservation…")
	b.reads("dialog", "10.70.0.100 is the next free address")
	b.press("Cancel")
	for _, s := range sharedSubnets() {
		b.anew("leases/"+s.reserved, "Reserved for")
		b.shows(texts("main .row button"), s.buttons)
		b.anew("leases/"+s.outside, "Reserved for")
		b.shows(texts("main .row button"), "")
	}

	b.visit("configuration", "your account is restricted to subnets")
	b.shows(`String(document.querySelector(".editor textarea").readOnly)`, "true")
	b.picture("colleague-locked")
	b.press("Try changes without saving")
	b.press("Preview")
	b.do("the preview", chromedp.WaitVisible("dialog .verdict"))
	b.shows(texts("dialog .top button"), "Close")

	b.ctl("user", "update", "eve", "--role", "viewer")
	b.do("the new role", chromedp.Evaluate[chromedp.Void](`import("./api.js").then((m) => { window.me = m.me; })`))
	b.until(`window.me?.role === "ROLE_VIEWER"`)
	b.visit("reservations", "10.70.0.211")
	b.shows(menus+" + "+texts("main .buttons button"), "")
}

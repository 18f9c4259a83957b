//go:build lab

package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
)

const (
	partsMain = `subnets:
  - prefix: 10.67.0.0/16
    pools: [10.67.1.0-10.67.1.99]
`
	partsBMC = `part: bmc
options: {domain-name-servers: [10.70.0.53]}
subnets:
  - {prefix: 10.70.0.0/24, name: four, note: old, pools: [10.70.0.100-10.70.0.199]}
  - prefix: 10.70.1.0/24
`
	partsRacks = "part: racks\nsubnets:\n  - prefix: 10.80.0.0/24\n"

	partChoice = "select[name=part]"
	editorText = `document.querySelector(".editor textarea").value`
)

// withParts logs in as ada on a node that has the main text as revision 1, the part bmc as revision 2 and the
// part racks as revision 3. flags are those of her account.
func withParts(t *testing.T, flags ...string) serverRoom {
	t.Helper()
	r := newBareRig(t, Options{Nodes: 1, Config: partsMain})
	b := colleague(r, "ada", flags...)
	b.applyText(partsBMC)
	b.applyText(partsRacks)
	b.logIn(r.Node(1), "ada", colleaguePassword)
	b.see("Leases per second")
	return b
}

// applyText applies a text with dhcpctl.
func (b serverRoom) applyText(text string) {
	b.t.Helper()
	file := filepath.Join(b.rig.Dir(), "part.yaml")
	b.rig.must(os.WriteFile(file, []byte(text), 0o600))
	b.ctl("config", "apply", file, "--yes")
}

// enter gives an element the value of a script, with the events of a user's input.
func (b serverRoom) enter(selector, value string) {
	b.t.Helper()
	b.do("find "+selector, chromedp.WaitVisible(chromedp.CSS(selector)))
	b.run(fmt.Sprintf(`{
		const e = document.querySelector(%q);
		e.value = %s;
		for (const type of ["input", "change"]) e.dispatchEvent(new Event(type, { bubbles: true }));
	}`, selector, value))
}

// choosePart chooses a part on the configuration page, and waits for the state of its text.
func (b serverRoom) choosePart(part, state string) {
	b.t.Helper()
	b.enter(partChoice, fmt.Sprintf("%q", part))
	b.reads(".bar", state)
}

// replaceInEditor replaces the first occurrence of a text in the editor.
func (b serverRoom) replaceInEditor(old, next string) {
	b.t.Helper()
	b.enter(".editor textarea", fmt.Sprintf("%s.replace(%q, %q)", editorText, old, next))
}

// listsRevisions waits until the history has exactly these revisions.
func (b serverRoom) listsRevisions(numbers string) {
	b.t.Helper()
	b.until(fmt.Sprintf("%s === %q", texts("main tbody td:first-child"), numbers))
}

// TestConsoleParts_Editor edits and rolls back one part while other parts change.
//
//lab:heavy
func TestConsoleParts_Editor(t *testing.T) {
	b := withParts(t)
	b.visit("configuration", "Revision 1, in force")
	b.shows(texts(partChoice+" option"), "main|bmc|racks")
	b.replaceInEditor("10.67.1.99", "10.67.1.88")
	b.choosePart("bmc", "Revision 2, in force")
	b.listsRevisions("2")
	b.replaceInEditor("note: old", "note: new")
	b.applyText(partsRacks + "  - prefix: 10.80.1.0/24\n")
	b.previews()
	b.shows(texts("dialog #question"), "Apply part bmc to all nodes?")
	b.shows(`String(document.querySelector("dialog").innerText.includes("while you were editing"))`, "false")
	b.submit("Apply")
	b.reads(".bar", "Revision 5, in force")
	b.listsRevisions("5|2")
	b.picture("parts-editor")

	// A change of the same part is merged.
	b.replaceInEditor("note: new", "note: newer")
	b.ctl("subnet", "add", "10.70.2.0/24", "--part", "bmc")
	b.previews()
	b.reads("dialog", "Revision 6 was applied while you were editing")
	b.submit("Apply")
	b.rig.says(1, "config show --part bmc", `(?s)note: newer.*10\.70\.2\.0`)

	b.listsRevisions("7|6|5|2")
	b.do("show", click(`//tr[td[1][text()="5"]]//button[text()="Show"]`))
	b.reads(".bar", "Revision 5, not in force")
	b.shows(editorText+`.match(/note: \w+/)?.[0]`, "note: new")
	b.do("roll back", click(`//tr[td[1][text()="2"]]//button[text()="Roll back"]`))
	b.reads("dialog", "Roll back part bmc to revision 2?")
	b.submit("Roll back")
	b.rig.says(1, "config show --part bmc", `(?s)Revision 8 .*note: old`)

	b.choosePart("main", "Your changes to revision 1")
	b.previews()
	b.submit("Apply")
	b.rig.says(1, "config show", `(?s)Revision 9 .*10\.67\.1\.88`)

	b.choosePart("racks", "Revision 4, in force")
	b.ctl("config", "delete", "--part", "racks", "--yes")
	b.reads(".bar", "The part racks does not exist")
	b.listsRevisions("10|4|3")
	b.do("restore it", click(`//tr[td[1][text()="4"]]//button[text()="Roll back"]`))
	b.reads("dialog", "Roll back part racks")
	b.submit("Roll back")
	b.reads(".bar", "Revision 11, in force")
}

// TestConsoleParts_OtherText previews texts that belong to another part, or that break another part.
//
//lab:heavy
func TestConsoleParts_OtherText(t *testing.T) {
	b := withParts(t)
	b.visit("configuration", "Revision 1, in force")
	b.log.provoke(refusalErrors(400, "/v1/config:diff"))
	b.enter(".editor textarea", fmt.Sprintf("%q", partsMain+"  - prefix: 10.80.0.0/24\n"))
	b.press("Preview")
	b.reads(".errors", "In part racks: ")
	b.shows(texts(".editor .marked, .errors button"), "")

	b.choosePart("bmc", "Revision 2, in force")
	b.enter(".editor textarea", fmt.Sprintf("%q", partsMain+"  - prefix: 10.68.0.0/24\n"))
	b.previews()
	b.reads("dialog", "so it replaces the main text. It does not change part bmc.")
	b.shows(texts("dialog .top button"), "Cancel|Replace the main text")
	b.press("Cancel")

	b.enter(".editor textarea", fmt.Sprintf("%q", partsRacks+"  - prefix: 10.80.1.0/24\n"))
	b.previews()
	b.picture("parts-other")
	b.submit("Replace part racks")
	b.reads(".bar", "Revision 4, in force")
	b.shows(`document.querySelector("`+partChoice+`").value`, "racks")
	b.choosePart("bmc", "Revision 2, in force")
}

// TestConsoleParts_First checks that a site without parts has no choice of part, and creates the first part.
//
//lab:heavy
func TestConsoleParts_First(t *testing.T) {
	r := newBareRig(t, Options{Nodes: 1, Config: partsMain})
	b := colleague(r, "ada")
	b.logIn(r.Node(1), "ada", colleaguePassword)
	b.see("Leases per second")
	const choices = `String([...document.querySelectorAll("[name=part]")].some((e) => e.checkVisibility()))`
	b.visit("subnets", "New subnet…")
	b.press("New subnet…")
	b.do("the node's answers", chromedp.WaitVisible("dialog .inherited"))
	b.shows(choices, "false")
	b.press("Cancel")
	b.visit("configuration", "Revision 1, in force")
	b.shows(choices, "false")

	b.enter(".editor textarea", fmt.Sprintf("%q", partsBMC))
	b.previews()
	b.reads("dialog", "so it creates part bmc. It does not change the main text.")
	b.submit("Create part bmc")
	b.reads(".bar", "Revision 2, in force")
	b.shows(choices, "true")
	b.choosePart("main", "Revision 1, in force")
}

// changedLineCount is a script that counts the removed and the added lines in a preview.
const changedLineCount = `String(document.querySelectorAll("dialog del, dialog ins").length)`

// TestConsoleParts_Overtaken changes a part between the preview of a form and its confirmation.
//
//lab:heavy
func TestConsoleParts_Overtaken(t *testing.T) {
	b := withParts(t)
	b.log.provoke(refusalErrors(400, "/v1/config:apply"))
	b.previewSubnet(sharedSubnets()[0], "note", "new")
	b.ctl("subnet", "add", "10.70.2.0/24", "--part", "bmc")
	b.press("Apply")
	b.reads("dialog", "This is a fresh preview")
	b.shows(changedLineCount, "2")
	b.submit("Apply")
	b.rig.says(1, "config show --part bmc", `(?s)note: new.*10\.70\.2\.0`)
}

// TestConsoleParts_Forms changes the subnets of a part that does not have the newest revision.
//
//lab:heavy
func TestConsoleParts_Forms(t *testing.T) {
	b := withParts(t)
	b.previewSubnet(sharedSubnets()[0], "note", "new")
	b.shows(changedLineCount, "2")
	b.ctl("subnet", "add", "10.80.2.0/24", "--part", "racks")
	b.submit("Apply")
	b.rig.says(1, "config show --part bmc", "note: new")

	b.visit("subnets", "New subnet…")
	b.press("New subnet…")
	b.enter("dialog "+partChoice, `"bmc"`)
	b.reads("dialog", "Inherited from part bmc.")
	b.fill("prefix", "10.70.3.0/24")
	b.picture("parts-subnet")
	b.previews()
	b.reads("dialog", "In the text of part bmc")
	b.submit("Apply")
	b.rig.says(1, "config show --part bmc", `10\.70\.3\.0`)

	b.anew("subnets", "10.70.1.0/24")
	b.choose("10.70.1.0/24", "Delete")
	b.submit("Delete")
	b.ctl("subnet", "add", "10.68.0.0/24")
	b.press("Undo")
	b.see("was restored")
	b.rig.says(1, "subnet list", `(?s)10\.68\.0\.0.*10\.70\.1\.0`)

	b.anew("subnets", "10.68.0.0/24")
	b.choose("10.68.0.0/24", "Delete")
	b.submit("Delete")
	b.ctl("subnet", "add", "10.80.1.0/24", "--part", "racks")
	b.press("Undo")
	b.see("was restored")
	b.rig.says(1, "subnet list", `(?s)10\.68\.0\.0.*10\.80\.1\.0`)

	b.visit("overview", "Leases per second")
	b.until(`document.querySelector("main").innerHTML.includes("Revision 2 by")`)
}

// TestConsoleParts_Team checks that a restricted account can change exactly its own part, and that an
// administrator can lift the restriction.
//
//lab:heavy
func TestConsoleParts_Team(t *testing.T) {
	b := withParts(t, "--subnet", "10.70.0.0/16", "--part", "bmc")
	b.visit("configuration", "Revision 2, in force")
	b.replaceInEditor("note: old", "note: new")
	b.previews()
	b.submit("Apply")
	b.rig.says(1, "config show --part bmc", "note: new")
	b.enter(".editor textarea", fmt.Sprintf("%q", partsRacks+"  - prefix: 10.70.9.0/24\n"))
	b.previews()
	b.shows(texts("dialog .top button"), "Close")
	b.press("Close")
	b.choosePart("racks", "Revision 3, in force")
	b.reads("main", "your account may write only these parts: bmc")
	b.shows(`String(document.querySelector(".editor textarea").readOnly)`, "true")

	b.anew("subnets/10.80.0.0/24", "Pools")
	b.shows(texts("main .row button"), "")
	b.previewSubnet(sharedSubnets()[0], "note", "newer")
	b.submit("Apply")
	b.visit("subnets", "New subnet…")
	b.shows(texts("main .row.end button"), "New subnet…")
	b.press("New subnet…")
	b.do("the choice", chromedp.WaitVisible("dialog "+partChoice))
	b.shows(texts("dialog "+partChoice+" option"), "bmc")
	b.fill("prefix", "10.70.3.0/24")
	b.previews()
	b.submit("Apply")
	b.rig.says(1, "config show --part bmc", `(?s)note: newer.*10\.70\.3\.0`)

	bob := colleague(b.rig, "bob")
	bob.ctl("user", "update", "bob", "--role", "administrator")
	bob.logIn(b.rig.Node(1), "bob", colleaguePassword)
	bob.see("Leases per second")
	bob.visit("accounts", "10.70.0.0/16")
	bob.choose("ada", "Change")
	bob.fill("subnets", "")
	bob.submit("Change")
	b.anew("subnets", "Global options…")
}

//go:build lab

package lab

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// wrongInput is an invalid value for a form field, with the error message that is expected next to the field.
type wrongInput struct{ field, value, why string }

// complaint is a script that returns the error message next to a field of the open dialog. Run it after the
// dialog has shown the result of a submission.
const complaint = `(name) => {
  const input = document.querySelector("dialog [name=" + name + "]");
  return input.ariaInvalid === "true" ? input.nextElementSibling.textContent
    : "nothing here, but: " + [...document.querySelectorAll("dialog .wrong, dialog .problem")].map((e) => e.textContent).join(" | ");
}`

// refuses enters each input into the open form and submits it. It checks that the error message appears next
// to the field and that the input is preserved, and then restores the field's previous value.
func (b *browser) refuses(send string, inputs ...wrongInput) {
	b.t.Helper()
	for _, in := range inputs {
		before := b.typed(in.field)
		b.fill(in.field, in.value)
		b.press(send)
		b.do(in.field+" "+in.value+": see why not", chromedp.WaitVisible("dialog .wrong, dialog .problem"))
		said, err := chromedp.Run(b.ctx, chromedp.Evaluate[string]("("+complaint+")('"+in.field+"')"))
		if err != nil || !strings.Contains(said, in.why) {
			b.t.Errorf("%s, %.40q: want %q beside it, got %q (%v)", in.field, in.value, in.why, said, err)
		}
		if now := b.typed(in.field); now != in.value {
			b.t.Errorf("%s: %.40q was typed, and is %.40q now", in.field, in.value, now)
		}
		b.fill(in.field, before)
	}
}

// typed returns the value of a field in the open dialog.
func (b *browser) typed(field string) string {
	b.t.Helper()
	value, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](`document.querySelector("dialog [name=`+field+`]").value`))
	if err != nil {
		b.t.Fatalf("%s: %v", field, err)
	}
	return value
}

// fill sets a field of the open dialog to value, which may be empty, and clears earlier error messages.
func (b *browser) fill(field, value string) {
	b.t.Helper()
	_, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](fmt.Sprintf(
		`document.querySelectorAll("dialog .wrong, dialog .problem").forEach((e) => e.remove()); document.querySelector("dialog [name=%s]").value = %q`,
		field, value)))
	if err != nil {
		b.t.Fatalf("%s: %v", field, err)
	}
}

// TestForms enters typical user mistakes into each form of the console, and checks that the error message
// appears next to the field. It then checks that the forms save valid input.
//
//lab:heavy
func TestForms(t *testing.T) {
	l := newLab(t, Options{Log: t.Output(), Nodes: 1})
	t.Cleanup(func() { closeLab(t, l) })
	addAdministrator(t, l, "ada", "correct horse")
	b := newBrowser(t)
	b.logIn(l.Node(1), "ada", "correct horse")

	b.log.provoke(refusalErrors(400, "/v1/(reservations|subnets:draft|accounts)"),
		refusalErrors(409, "/v1/(subnets:draft|accounts)"))
	b.open("Reservations")
	b.press("New reservation…")
	b.fill("address", "10.67.0.50")
	b.fill("hardware", "02:67:00:00:00:50")
	long := strings.Repeat("x", 5000)
	b.refuses("Reserve",
		wrongInput{"address", "10.67.0", "is not an"}, wrongInput{"address", "192.0.2.1", "is in no configured subnet"},
		wrongInput{"address", "10.67.0.0", "network or broadcast"}, wrongInput{"prefix", "2001:db8::/129", "prefix"},
		wrongInput{"hardware", "02:67", "is not a hardware address"}, wrongInput{"hardware", "", "no identifier"},
		wrongInput{"client_id", "printer", "client"}, wrongInput{"client_id", "duid:1", "DUID"},
		wrongInput{"hostname", "second printer", "not a host name"}, wrongInput{"name", long[:256], "at most 255"},
		wrongInput{"note", long, "at most 4096"}, wrongInput{"labels", "rack", "use the form rack=b12"},
		wrongInput{"labels", "=b12", "use the form"}, wrongInput{"labels", "rack=1, rack=2", "is listed twice"})
	b.picture("reservation-refused")
	b.fill("labels", "rack=b12, place=hall, left")
	b.press("Reserve")
	b.see("10.67.0.50")

	inDialog := func(text string) {
		t.Helper()
		b.do("see "+text, chromedp.WaitVisible(`//dialog//*[contains(text(), "`+text+`")]`))
	}
	b.press("Import a table…")
	b.do("paste an ambiguous table", chromedp.SendKeys("dialog [name=pasted]",
		"bmc_ip,host_ip,host_mac,bmc_password\n10.67.0.51,10.67.0.52,02:67:00:00:00:52,word\n"))
	inDialog("could each be the column for address")
	b.picture("import-ambiguous")
	b.press("address=host_ip, hardware=host_mac")
	inDialog("host_ip → address")
	inDialog("bmc_password (a secret)")
	b.picture("import-named")
	b.press("Import")
	b.see("02:67:00:00:00:52")

	b.open("Subnets")
	b.press("New subnet…")
	b.fill("prefix", "10.69.0.0/24")
	b.refuses("Preview",
		wrongInput{"prefix", "10.69.0.1/24", "10.69.0.0/24"}, wrongInput{"prefix", "10.67.0.0/16", "already exists"},
		wrongInput{"prefix", "office", "prefix"}, wrongInput{"pools", "10.70.0.1-10.70.0.9", "lies outside"},
		wrongInput{"pools", "10.69.0.9-10.69.0.1", "ends before it begins"}, wrongInput{"routers", "router", "address"},
		wrongInput{"dns_servers", "10.67.0", "address"}, wrongInput{"relays", "10.69.0", "address"},
		wrongInput{"lease_time", "8 apples", "8"}, wrongInput{"lease_time", "8", "8"}, wrongInput{"name", long[:256], "255"})
	b.press("Cancel")
	b.do("one of them", click(`//td/a[text()="10.67.0.0/16"]`))
	b.press("Change subnet…")
	b.do("the form", chromedp.WaitVisible("dialog [name=routers]"))
	b.refuses("Preview", wrongInput{"routers", "10.67.0", "address"}, wrongInput{"relays", "x", "address"},
		wrongInput{"lease_time", "1 day", "1"}, wrongInput{"note", long, "4096"})
	b.fill("name", "Hall 2")
	b.picture("subnet-form")
	b.press("Preview")
	b.do("see the difference", chromedp.WaitVisible(`//dialog//ins[contains(text(), "name: Hall 2")]`))
	b.press("Apply")
	b.see("Hall 2")
	b.choose("10.67.1.0-10.67.255.250", "Change")
	b.refuses("Preview", wrongInput{"range", "10.68.0.1-10.68.0.9", "lies outside"}, wrongInput{"range", "all", "range"},
		wrongInput{"name", long[:256], "255"})
	b.fill("name", "Guests")
	b.press("Preview")
	b.do("see the difference", chromedp.WaitVisible(`//dialog//ins[contains(text(), "name: Guests")]`))
	b.press("Apply")
	b.see("Guests")

	b.open("Accounts")
	b.press("New account…")
	b.fill("name", "bob")
	b.fill("password", "battery staple")
	b.refuses("Create", wrongInput{"name", "ada", "ada"}, wrongInput{"name", "bob b", "name"},
		wrongInput{"subnets", "office", "prefix"}, wrongInput{"subnets", "10.67.0.1/16", "10.67.0.0/16"})
}

//go:build lab

package lab

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestTeamAccounts has two administrators in two browsers, on different nodes. Ada comes by a link that she
// has made herself. Both edit one account, and in the end Bob disables Ada.
//
//lab:heavy
func TestTeamAccounts(t *testing.T) {
	l := newLab(t, Options{Log: t.Output()})
	t.Cleanup(func() { closeLab(t, l) })
	ctl := func(node int, args ...string) string {
		t.Helper()
		out, err := l.Ctl(t.Context(), node, args...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	addAdministrator(t, l, "bob", "correct horse")
	ctl(1, "user", "add", "ada", "--role", "administrator", "--no-password")
	ctl(1, "user", "add", "eve", "--role", "editor", "--no-password")
	ctl(1, "user", "token", "add", "eve", "--for", "grafana")
	token := filepath.Join(l.Dir(), "token")
	if err := os.WriteFile(token, []byte(ctl(1, "user", "token", "add", "ada")), 0o600); err != nil {
		t.Fatal(err)
	}
	link := ctl(1, "--server", l.Node(1).Addr+":6702", "--ca", filepath.Join(l.Node(1).Data(), "ca.crt"), "--token-file", token, "console")

	ada, bob := newBrowser(t), newBrowser(t)
	ada.openLink(l.Node(2), link)
	bob.logIn(l.Node(3), "bob", "correct horse")
	ada.open("Accounts")
	bob.open("Accounts")
	editOneAccount(ada, bob)

	id, _, _ := strings.Cut(strings.Split(ctl(1, "user", "token", "list", "eve"), "\n")[1], " ")
	ada.see("grafana")
	ada.picture("accounts-tokens")
	ada.choose("token "+id, "Revoke")
	ada.press("Revoke")
	ada.do("the token is gone", chromedp.WaitNotPresent(`//main//*[text()="grafana"]`))
	if trail := ctl(3, "audit", "list", "--user", "ada", "-o", "wide"); !strings.Contains(trail, "token "+id+" removed") {
		t.Errorf("ada's changes lack the token %s:\n%s", id, trail)
	}

	ada.log.provoke(refusalErrors(403, "/v1/(accounts|tokens)"))
	ctl(1, "user", "update", "ada", "--role", "operator")
	ada.do("reload", chromedp.Reload())
	ada.see("Your role is operator. To manage accounts")
	ada.do("no form", chromedp.WaitNotPresent(`//button[text()="New account…"]`))
	ada.open("Audit")
	ada.see("Only administrators can read the old and new values.")
	bob.open("Audit")
	bob.see("account eve: subnets from all to 10.67.0.0/16, 2001:db8::/48")
	bob.picture("audit-values")

	bob.open("Accounts")
	ada.log.provoke(refusalErrors(401, "/v1/"))
	bob.choose("ada", "Change")
	bob.do("disable", click(`//dialog//input[@name="disabled"]`))
	bob.saveAccount()
	for node := 1; node <= 3; node++ {
		ctl(node, "user", "list") // The node has then applied the change.
		n := l.Node(node)
		ada.do("ada is out", chromedp.Navigate("https://"+forward(t, n, n.Addr+":6702")+"/"), chromedp.WaitVisible(".login"))
	}
}

// editOneAccount lets two people change different fields of the account eve, and then the same field.
func editOneAccount(ada, bob *browser) {
	ada.t.Helper()
	ada.choose("eve", "Change")
	bob.choose("eve", "Change")
	bob.do("disable", click(`//dialog//input[@name="disabled"]`))
	bob.saveAccount()
	ada.fill("subnets", "2001:db8::/48, 10.67.0.0/16")
	ada.saveAccount()
	ada.see("10.67.0.0/16, 2001:db8::/48")
	ada.see(" disabled")

	ada.choose("eve", "Change")
	bob.choose("eve", "Change")
	bob.fill("role", "ROLE_OPERATOR")
	bob.saveAccount()
	ada.fill("role", "ROLE_VIEWER")
	ada.press("Change")
	ada.do("the conflict", chromedp.WaitVisible(`//dialog//p[contains(text(), "Somebody else has changed role from editor to operator")]`))
	ada.saveAccount()
	ada.see("viewer")
}

// saveAccount saves the open form of an account, and waits until it closes.
func (b *browser) saveAccount() {
	b.t.Helper()
	b.press("Change")
	b.do("the form closes", chromedp.WaitNotPresent("dialog"))
}

package main

import (
	"fmt"
	"slices"
	"strings"

	"port67/server/boot"
	"port67/storage"
	"port67/storage/access"
)

// describeWithdrawn lists what may have been withdrawn after the backup, and what the restore does about it.
// v is the prepared state, saved has the accounts of the backup, and ctl is the command line of dhcpctl.
func describeWithdrawn(v storage.View, saved *access.Book, ctl string) string {
	var text strings.Builder
	list := func(heading string, items []string, advice ...string) {
		if len(items) > 0 {
			text.WriteString(heading + "\n  " + strings.Join(items, "\n  ") + "\n")
			text.WriteString(strings.Join(append(advice, ""), "\n"))
		}
	}
	text.WriteString("Later changes are lost: repeat those that withdrew something, such as blocks of devices,\n" +
		"and deletions of reservations or keys. All logins and client certificates have ended.\n")
	book := v.Accounts()
	waiting, working := v.WaitingCredentials().Describe(&book)
	list("These were withdrawn after the time of --until, and stay withdrawn:", laterWithdrawals(saved, &book))
	list("These credentials work, unless you disable or revoke them again:", working)
	list("These credentials wait:", waiting,
		"Disable or revoke those that were withdrawn after the backup. Then release the others:",
		"  "+ctl+" cluster recovery confirm --credentials")
	withheld := boot.FindWithheld(v.Config(), v.OldLabels(), v.Reservations())
	if more := withheld.Machines - len(withheld.Examples); more > 0 {
		withheld.Examples = append(withheld.Examples, fmt.Sprintf("and %d more", more))
	}
	list("These machines get no boot script or option that depends on labels, which could install them again:",
		withheld.Examples, "Remove the labels that were removed after the backup. Then release the others:",
		"  "+ctl+" cluster recovery confirm --labels")
	return text.String()
}

// laterWithdrawals names the rights and credentials of saved that now lacks, except logins and certificates.
func laterWithdrawals(saved, now *access.Book) (out []string) {
	for _, was := range saved.Accounts() {
		switch a, _ := now.Account(was.Name); {
		case a.Disabled && !was.Disabled:
			out = append(out, a.Name+": the account, which is disabled now")
		case a.Role != was.Role || !slices.Equal(a.Subnets, was.Subnets):
			out = append(out, a.Name+": a part of its rights")
		}
		if a, _ := now.Account(was.Name); a.Password != was.Password {
			out = append(out, a.Name+": the password, so the account needs a new one")
		}
	}
	for _, t := range saved.Tokens() {
		if _, kept := now.Token(t.Hash); !kept && !t.Session && !t.IsCertificate() {
			out = append(out, t.Account+": "+t.Describe())
		}
	}
	slices.Sort(out)
	return out
}

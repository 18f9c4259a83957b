package alarms

import (
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"port67/server/admin/localstore"
	"port67/storage/access"
)

func TestAdminCertificate_InUse(t *testing.T) {
	for daysLeft, want := range map[int]int{300: 0, 20: 0, 10: 1, -1: 1, -15: 0} {
		ev, alarms := &Evaluator{Memory: &localstore.Store{}}, raised{}
		end := time.Now().AddDate(0, 0, daysLeft)
		ev.NoteAdminCertificate(&x509.Certificate{NotBefore: end.AddDate(-1, 0, 0), NotAfter: end})
		ev.addCredentials(alarms)
		if len(alarms) != want {
			t.Errorf("%d days left: got %v, want %d alarms", daysLeft, alarms, want)
		}
	}
}

func TestToken_OfAMonthlyJob(t *testing.T) {
	ev := &Evaluator{Memory: &localstore.Store{}}
	token := &access.Token{Account: "robot", Name: "report", Role: access.Viewer, Expires: 90 * 86400}
	ev.NoteToken(token, 29*24*time.Hour)
	if len(ev.inUse(tokenPrefix)) != 1 {
		t.Error("a call 29 days before the expiry does not count")
	}
	const want = `"report" a new token (dhcpctl user token add robot --role viewer)`
	if got := replacement(token); !strings.Contains(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestCertificate_IsNotCalledAToken(t *testing.T) {
	cert := &access.Token{Account: "robot", Authority: [32]byte{1}}
	if got, want := credentialName(cert), "certificate "+cert.ID()+" of robot"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

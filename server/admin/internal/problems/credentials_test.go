package problems

import (
	"crypto/x509"
	"testing"
	"time"

	"port67/server/admin/internal/memory"
)

func TestAdminCertificate_InUse(t *testing.T) {
	for daysLeft, want := range map[int]int{300: 0, 20: 0, 10: 1, -1: 0} {
		fi, alarms := &Finder{Memory: &memory.Store{}}, raised{}
		end := time.Now().AddDate(0, 0, daysLeft)
		fi.NoteAdminCertificate(&x509.Certificate{NotBefore: end.AddDate(-1, 0, 0), NotAfter: end})
		fi.addCredentials(alarms)
		if len(alarms) != want {
			t.Errorf("%d days left: got %v, want %d alarms", daysLeft, alarms, want)
		}
	}
}

package accounts

import (
	"crypto/sha256"
	"log/slog"
	"testing"
	"time"

	"port67/server/admin/api"
	"port67/server/admin/authz"
)

func TestView_Expires(t *testing.T) {
	begun := time.Now()
	now := begun
	s := Service{Logins: NewLogins(func() time.Time { return now }, func() {})}
	s.Log = slog.New(slog.DiscardHandler)
	hash := sha256.Sum256([]byte(s.beginView(t.Context(), authz.Link{}).GetToken()))
	for age, valid := range map[time.Duration]bool{4*time.Hour - time.Second: true, 4 * time.Hour: false} {
		now = begun.Add(age)
		if is, err := s.IdentifyView(new(api.Caller), hash); !is || (err == nil) != valid {
			t.Errorf("after %v: %v, %v, want valid: %v", age, is, err, valid)
		}
	}
}

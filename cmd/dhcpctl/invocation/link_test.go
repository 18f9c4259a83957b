//go:build linux

package invocation

import (
	"strings"
	"testing"
	"time"

	"port67/server/admin/admintest"
)

// The remedy for a certificate error distinguishes an expired certificate from a certificate of another
// cluster.
func TestTrustRemedy(t *testing.T) {
	ours := admintest.NewAuthority(t)
	cert, key, _ := ours.Files(t, ours.Named(t, "port67://"+admintest.ClusterID+"/admin/ada"))
	for _, c := range []struct {
		link *Link
		now  time.Time
		want string
	}{
		{&Link{Cert: cert, Key: key}, time.Now(), "belong to its cluster"},
		{&Link{Cert: cert, Key: key}, time.Now().Add(48 * time.Hour), cert + " expired on "},
		{&Link{Cert: cert, Key: key, Token: "token"}, time.Now().Add(48 * time.Hour), "belong to its cluster"},
	} {
		if got := c.link.trustRemedy(c.now); !strings.Contains(got, c.want) {
			t.Errorf("%+v at %v: %q, want %q in it", c.link.Token, c.now, got, c.want)
		}
	}
}

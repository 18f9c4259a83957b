package admin_test

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"port67/internal/test/bulk"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
)

func TestOldSite_ShortListsBeginWithThePresent(t *testing.T) {
	bulk.Postpone(t)
	c, err := admintest.Old()
	if err != nil {
		t.Fatal(err)
	}
	refused := admintest.Relayed(0x31, "10.99.0.1", "\x35\x01", "\x0ccamera")
	c.Receive("n3", time.Now().Add(time.Second), "10.99.0.1", refused)
	conn := serveRemembering(t, c)
	wantFirst := func(search, want string) {
		t.Helper()
		var got string
		for ctx := deadline(t); !strings.HasPrefix(got, want); { // A suggestion omits what a slow machine delays.
			resp, err := adminv1.NewSearchServiceClient(conn).Suggest(ctx, &adminv1.SuggestRequest{Search: search})
			if err != nil {
				t.Fatalf("%s: got %s, %v; want %s first", search, got, err, want)
			}
			got = ""
			for _, d := range resp.GetDevices() {
				got += d.GetKey() + " "
			}
		}
	}
	wantFirst("lapt", "02:67:00:00:00:05")
	wantFirst("printer", "02:67:00:00:00:01")
	wantFirst("camera", "02:67:00:00:00:08 02:67:00:00:00:31")

	_, err = adminv1.NewLeaseServiceClient(conn).DeleteLease(deadline(t), &adminv1.DeleteLeaseRequest{Address: "laptop"})
	if got := wantCode(t, err, codes.InvalidArgument).Message(); !strings.Contains(got, "one of 10.67.1.5") {
		t.Errorf("got %s, want the running laptop as the first candidate", got)
	}

	c.Advance(24 * time.Hour) // No laptop has a lease now, and the most recent one comes first.
	conn = serve(t, c)
	wantFirst("laptop", "02:67:00:00:00:05")
}

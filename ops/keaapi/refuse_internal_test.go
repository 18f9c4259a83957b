package keaapi

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// The admin API denies the certificate of a disabled account. A program must not take that for an outage.
func TestRefuse(t *testing.T) {
	for code, want := range map[codes.Code]int{
		codes.PermissionDenied: http.StatusForbidden,
		codes.Unauthenticated:  http.StatusUnauthorized,
		codes.Unavailable:      http.StatusServiceUnavailable,
	} {
		w := httptest.NewRecorder()
		refuse(w, status.Error(code, "refused"))
		if w.Code != want {
			t.Errorf("%v: got status %d, want %d", code, w.Code, want)
		}
	}
}

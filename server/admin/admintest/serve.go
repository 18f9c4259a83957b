package admintest

import (
	"context"
	"testing"

	"port67/server/admin"
)

// Serve runs an admin server until the test ends.
func Serve(t testing.TB, o admin.Options) *admin.Server {
	t.Helper()
	s, err := admin.NewServer(o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- s.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("admin server: %v", err)
		}
	})
	return s
}

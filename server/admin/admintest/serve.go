package admintest

import (
	"context"
	"testing"

	"port67/server/admin"
)

// NewServer is admin.NewServer. Options without DHCP get the fakes of Answers.Fill.
func NewServer(o admin.Options) (*admin.Server, error) {
	if o.DHCP == nil {
		o = Answers{}.Fill(o)
	}
	return admin.NewServer(o)
}

// Serve runs the result of NewServer until the test ends.
func Serve(t testing.TB, o admin.Options) *admin.Server {
	t.Helper()
	s, err := NewServer(o)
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

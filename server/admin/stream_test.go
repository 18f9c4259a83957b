package admin

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/test/testenv"
)

// stalledStream is a stream whose caller reads nothing, so SendMsg blocks until the call has ended.
type stalledStream struct {
	grpc.ServerStream
	over chan struct{}
}

func (u stalledStream) SendMsg(any) error {
	<-u.over
	return context.Canceled
}

func TestStream_WhoTakesNothingLosesItsPlace(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		over := make(chan struct{})
		defer close(over)
		began := time.Now()
		s := &callerStream{ServerStream: stalledStream{over: over}, server: &Server{}, admitted: began}
		if err := s.SendMsg(nil); status.Code(err) != codes.Unavailable || time.Since(began) != sendTimeout {
			t.Errorf("got %v after %v, want that the place is needed after %v", err, time.Since(began), sendTimeout)
		}
	})
}

package invocation

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

// lostAnswerError is the error of a change that was sent, and whose answer has not arrived. It keeps the code
// of the call, so the exit code is the same as for a call that only reads.
type lostAnswerError struct{ code codes.Code }

// Error returns the message for the user.
func (e *lostAnswerError) Error() string { return e.GRPCStatus().Err().Error() }

// GRPCStatus returns the error as the status of a call.
func (e *lostAnswerError) GRPCStatus() *status.Status {
	cause := "the connection ended before the answer arrived"
	if e.code == codes.DeadlineExceeded {
		cause = "no answer arrived in time"
	}
	return status.New(e.code, "outcome unknown: the change was sent, but "+cause+
		": check whether the change was made before you repeat the command")
}

// isChange reports whether a request changes something. Every such request offers a dry run
// (design/admin.md#lost-answers).
func isChange(req any) bool {
	change, ok := req.(interface{ GetValidateOnly() bool })
	return ok && !change.GetValidateOnly()
}

// afterSending returns the error to report for a change that was sent. A node adds details to its own errors
// with these codes.
func afterSending(err error) error {
	s := status.Convert(err)
	interrupted := s.Code() == codes.Unavailable || s.Code() == codes.DeadlineExceeded ||
		s.Code() == codes.Canceled
	if interrupted && len(s.Details()) == 0 {
		return &lostAnswerError{s.Code()}
	}
	return err
}

// noticeLostAnswers returns the dial options that report a lostAnswerError. They must be the last options, so
// that they see each attempt separately.
func noticeLostAnswers() []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithChainUnaryInterceptor(watchCall),
		grpc.WithChainStreamInterceptor(watchStream),
	}
}

// watchCall implements grpc.UnaryClientInterceptor.
func watchCall(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn,
	invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
) error {
	var node peer.Peer // It stays empty unless the call gets onto a connection.
	err := invoke(ctx, method, req, reply, conn, append([]grpc.CallOption{grpc.Peer(&node)}, opts...)...)
	if node.Addr == nil || !isChange(req) {
		return err
	}
	return afterSending(err)
}

// watchStream implements grpc.StreamClientInterceptor.
func watchStream(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string,
	open grpc.Streamer, opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	stream, err := open(ctx, desc, conn, method, opts...)
	if err != nil {
		return nil, err
	}
	return &watchedStream{ClientStream: stream}, nil
}

// watchedStream is a stream that knows whether it has sent a change.
type watchedStream struct {
	grpc.ClientStream
	sentChange bool
}

// SendMsg implements grpc.ClientStream.
func (s *watchedStream) SendMsg(m any) error {
	s.sentChange = isChange(m)
	return s.ClientStream.SendMsg(m)
}

// RecvMsg implements grpc.ClientStream.
func (s *watchedStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if !s.sentChange {
		return err
	}
	return afterSending(err)
}

package devices

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage"
)

// askAgain is the delay before a failed capture on another node is retried.
const askAgain = 5 * time.Second

// WatchMessages streams the messages that any node receives from a device or sends to it, until the caller
// disconnects.
func (s *Service) WatchMessages(req *adminv1.WatchMessagesRequest,
	stream grpc.ServerStreamingServer[adminv1.WatchMessagesResponse],
) error {
	wanted := &adminv1.CaptureMessagesRequest{Hardware: req.GetHardware()}
	if wanted.GetHardware() == "" {
		wanted.ClientId = req.GetClientId()
	}
	if wanted.GetHardware() == "" && wanted.GetClientId() == "" {
		return api.StatusOf(api.ErrField("hardware",
			"missing: give the device's hardware address or client identifier"))
	}
	if _, err := filterOf(wanted); err != nil {
		return api.StatusOf(err)
	}
	ctx, cancel := context.WithCancel(stream.Context())
	told := make(chan *adminv1.WatchMessagesResponse)
	tell := func(r *adminv1.WatchMessagesResponse) error {
		select {
		case told <- r:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	var listeners sync.WaitGroup
	defer listeners.Wait()
	defer cancel()
	ended := make(chan error, 1)
	self := s.SelfName()
	listeners.Go(func() {
		here := &localCaptureStream{ServerStream: stream, ctx: ctx, tell: tell, node: self}
		ended <- s.Captures.CaptureMessages(wanted, here)
	})
	for _, n := range s.Others.Members() {
		listeners.Go(func() { s.listen(ctx, &n, wanted, tell) })
	}
	for {
		select {
		case r := <-told:
			if err := stream.Send(r); err != nil {
				return err
			}
		case err := <-ended: // The local capture failed, so the caller should use another node.
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// listen forwards another node's capture and retries after errors, until ctx ends.
func (s *Service) listen(ctx context.Context, to *storage.Node, wanted *adminv1.CaptureMessagesRequest,
	tell func(*adminv1.WatchMessagesResponse) error,
) {
	for ctx.Err() == nil {
		err := s.capture(ctx, to, wanted, tell)
		why := status.Convert(err).Message()
		if errors.Is(err, io.EOF) {
			why = "the node has ended the capture"
		}
		told := tell(&adminv1.WatchMessagesResponse{NodeName: to.Name, Trouble: why})
		if told != nil || errors.Is(err, api.ErrNoToken) {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(askAgain):
		}
	}
}

// capture forwards another node's capture until the stream ends.
func (s *Service) capture(ctx context.Context, to *storage.Node, wanted *adminv1.CaptureMessagesRequest,
	tell func(*adminv1.WatchMessagesResponse) error,
) error {
	ctx, conn, err := s.Others.Dial(ctx, to)
	if err != nil {
		return err
	}
	defer conn.Close()
	messages, err := adminv1.NewCaptureServiceClient(conn).CaptureMessages(ctx, wanted)
	if err != nil {
		return err
	}
	for {
		m, err := messages.Recv()
		if err != nil {
			return err
		}
		if err := tell(&adminv1.WatchMessagesResponse{NodeName: to.Name, Message: m.GetMessage()}); err != nil {
			return err
		}
	}
}

// localCaptureStream is the stream that receives this node's own capture.
type localCaptureStream struct {
	grpc.ServerStream
	ctx  context.Context //nolint:containedctx // A gRPC stream has to carry its context.
	tell func(*adminv1.WatchMessagesResponse) error
	node string
}

// Context implements grpc.ServerStream.
func (c *localCaptureStream) Context() context.Context { return c.ctx }

// Send implements grpc.ServerStreamingServer.
func (c *localCaptureStream) Send(m *adminv1.CaptureMessagesResponse) error {
	return c.tell(&adminv1.WatchMessagesResponse{NodeName: c.node, Message: m.GetMessage()})
}

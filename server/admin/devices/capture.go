package devices

import (
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/diag/tap"
	"port67/storage/config"
)

// endingWait is the maximum time that a captured message waits for the outcome of its exchange.
const endingWait = time.Second

// Captures implements CaptureService.
type Captures struct {
	adminv1.UnimplementedCaptureServiceServer
	api.Backend

	Stopping  <-chan struct{}
	Tap       *tap.Tap
	Explainer api.Explainer
}

// CaptureMessages streams the messages that this node receives and sends, until the caller disconnects.
func (s *Captures) CaptureMessages(req *adminv1.CaptureMessagesRequest,
	stream grpc.ServerStreamingServer[adminv1.CaptureMessagesResponse],
) error {
	wanted, err := filterOf(req)
	if err != nil {
		return api.StatusOf(err)
	}
	c, err := s.Tap.Capture(wanted)
	if err != nil {
		return api.StatusOf(api.ErrReason(codes.ResourceExhausted, api.ReasonOverloaded, err.Error()+
			": end one, or ask another node"))
	}
	defer c.Close()
	first := &adminv1.CaptureMessagesResponse{NodeName: s.SelfName()}
	for _, in := range s.Explainer.Served() {
		first.Interfaces = append(first.Interfaces, in.Interface)
	}
	if err := stream.Send(first); err != nil {
		return err
	}
	return api.StatusOfStream(stream.Context(), s.pass(c, stream))
}

// pass sends the captured messages to the stream.
func (s *Captures) pass(c *tap.Capture,
	stream grpc.ServerStreamingServer[adminv1.CaptureMessagesResponse],
) error {
	ctx := stream.Context()
	for {
		select {
		case m := <-c.Messages():
			if !c.Pressed() {
				awaitEnding(ctx.Done(), m)
			}
			if err := stream.Send(&adminv1.CaptureMessagesResponse{Message: messageOf(m, c)}); err != nil {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		case <-s.Stopping:
			return api.ErrReason(codes.Unavailable, api.ReasonStopping,
				"the node is stopping: continue on another node")
		}
	}
}

// awaitEnding waits until the outcome of m's exchange is known, or until m is endingWait old.
func awaitEnding(done <-chan struct{}, m *tap.Message) {
	select {
	case <-m.Ended():
		return
	default:
	}
	timer := time.NewTimer(min(endingWait, endingWait-time.Since(m.At)))
	defer timer.Stop()
	select {
	case <-m.Ended():
	case <-timer.C:
	case <-done:
	}
}

// messageOf converts a message for the API.
func messageOf(m *tap.Message, c *tap.Capture) *adminv1.CapturedMessage {
	word, meaning := m.Ending()
	return &adminv1.CapturedMessage{
		Time: timestamppb.New(m.At), Interface: m.Interface, Sent: m.Sent, Source: m.Src.String(),
		Destination: m.Dst.String(), Type: m.Type(), Hardware: config.FormatHardware(m.ClientHardware()),
		Outcome: word, OutcomeMeaning: meaning, Payload: m.Payload, Dropped: c.Dropped(m.Interface),
	}
}

// filterOf builds the capture filter for a request.
func filterOf(req *adminv1.CaptureMessagesRequest) (f tap.Filter, err error) {
	f.Interface = req.GetInterface()
	if f.Hardware, err = hardwareOf(req.GetHardware()); err != nil {
		return f, err
	}
	if text := req.GetClientId(); text != "" {
		if f.ClientID, err = config.ParseClientID(text); err != nil {
			return f, api.ErrField("client_id", "%v", err)
		}
	}
	if text := req.GetAddress(); text != "" {
		f.Address, err = api.ParseAddr("address", text)
	}
	return f, err
}

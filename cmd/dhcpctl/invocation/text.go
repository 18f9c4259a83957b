package invocation

import (
	"cmp"
	"context"
	"fmt"
	"unicode/utf8"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"

	"port67/cmd/internal/cli"
)

// ExplainEncoding returns the dial options that name the text of a request that is not UTF-8. The command
// line is not checked instead, because the name of a file may have any bytes.
func ExplainEncoding() []grpc.DialOption {
	call := func(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn,
		invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
	) error {
		return blameText(req, invoke(ctx, method, req, reply, conn, opts...))
	}
	stream := func(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string,
		open grpc.Streamer, opts ...grpc.CallOption,
	) (grpc.ClientStream, error) {
		s, err := open(ctx, desc, conn, method, opts...)
		if err != nil {
			return nil, err
		}
		return textStream{s}, nil
	}
	return []grpc.DialOption{grpc.WithChainUnaryInterceptor(call), grpc.WithChainStreamInterceptor(stream)}
}

// textStream is a stream whose errors name a text that is not UTF-8.
type textStream struct{ grpc.ClientStream }

// SendMsg implements grpc.ClientStream.
func (s textStream) SendMsg(m any) error { return blameText(m, s.ClientStream.SendMsg(m)) }

// blameText replaces the error of a call if its request has a text that is not UTF-8, because such a request
// cannot be sent.
func blameText(req any, err error) error {
	m, ok := req.(proto.Message)
	if !ok || status.Code(err) != codes.Internal {
		return err
	}
	return cmp.Or(protorange.Range(m.ProtoReflect(), checkText), err)
}

// checkText returns a usage error if the last value of a path, or its key in a map, is not UTF-8.
func checkText(path protopath.Values) error {
	last := path.Index(-1)
	values := []any{last.Value.Interface()}
	if last.Step.Kind() == protopath.MapIndexStep {
		values = append(values, last.Step.MapIndex().Interface())
	}
	for _, value := range values {
		if text, ok := value.(string); ok && !utf8.ValidString(text) {
			return &cli.UsageError{
				Text:    fmt.Sprintf("%.100q is not valid UTF-8: set the terminal or the script to UTF-8", text),
				Command: "dhcpctl",
			}
		}
	}
	return nil
}

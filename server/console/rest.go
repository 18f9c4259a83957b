package console

import (
	"context"
	"fmt"
	"net/http"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	adminv1 "port67/proto/admin/v1"
	"port67/proto/admin/v1/rest"
)

// marshal encodes messages as dhcpctl does: with the field names of the .proto files, and including fields
// that have default values.
var marshal = protojson.MarshalOptions{UseProtoNames: true, EmitDefaultValues: true}

// newREST returns the handler for /v1, which translates requests into calls on api. It writes the same JSON
// as dhcpctl. Authorization is the only header that it forwards.
func newREST(api *grpc.ClientConn) (http.Handler, error) {
	json := &runtime.JSONPb{MarshalOptions: marshal}
	var mux *runtime.ServeMux
	refuse := func(w http.ResponseWriter, r *http.Request, err error) {
		runtime.HTTPError(r.Context(), mux, json, w, r, err)
	}
	mux = runtime.NewServeMux(
		runtime.WithMiddlewares(withoutResends(refuse), withEveryInput(refuse)),
		runtime.WithErrorHandler(writeError),
		runtime.WithDisablePathLengthFallback(), // It would answer a POST from curl -d like a GET.
		runtime.WithMarshalerOption(runtime.MIMEWildcard, json),
		runtime.WithMarshalerOption(eventStream, &eventWriter{json}),
		runtime.WithIncomingHeaderMatcher(func(string) (string, bool) { return "", false }),
		runtime.WithOutgoingHeaderMatcher(func(string) (string, bool) { return "", false }),
	)
	return withResume(mux), rest.Register(context.Background(), mux, api)
}

// refuseFunc answers a request with an error, in the form of the gateway.
type refuseFunc func(http.ResponseWriter, *http.Request, error)

// eventStream is the media type of server-sent events.
const eventStream = "text/event-stream"

// withResume lets a browser that reconnects resume after the last event that it received.
func withResume(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if last := r.Header.Get("Last-Event-ID"); last != "" && r.URL.Path == "/v1/events" {
			r = r.Clone(r.Context())
			wanted := r.URL.Query()
			wanted.Set("after", last)
			r.URL.RawQuery = wanted.Encode()
		}
		next.ServeHTTP(w, r)
	})
}

// eventWriter writes the messages of a stream as server-sent events. A cluster event has its position as the
// ID.
type eventWriter struct{ *runtime.JSONPb }

// Marshal implements runtime.Marshaler. The gateway wraps each message of a stream, and the final error, in a
// map.
func (e *eventWriter) Marshal(v any) ([]byte, error) {
	text, err := e.JSONPb.Marshal(v)
	switch chunk := v.(type) {
	case map[string]any:
		if m, ok := chunk["result"].(*adminv1.WatchEventsResponse); ok {
			return fmt.Appendf(nil, "id: %s\ndata: %s", m.GetEvent().GetPosition(), text), err
		}
	case map[string]proto.Message:
	default:
		return text, err
	}
	return fmt.Appendf(nil, "data: %s", text), err
}

// Delimiter implements runtime.Delimited.
func (*eventWriter) Delimiter() []byte { return []byte("\n\n") }

// StreamContentType implements runtime.StreamContentType.
func (*eventWriter) StreamContentType(any) string { return eventStream }

// openAPI serves the description of the API.
func openAPI(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(rest.OpenAPI) // A write fails only if the client has disconnected.
}

package console

import (
	"fmt"
	"net/http"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	adminv1 "port67/proto/admin/v1"
)

// livePause is the interval between status updates to a browser.
const livePause = time.Second

// live streams this node's view of the cluster as server-sent events, until the browser disconnects, the
// login expires or the node stops.
type live struct{ cluster adminv1.ClusterServiceClient }

func (l live) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	again := time.NewTicker(livePause)
	defer again.Stop()
	for begun := false; ; begun = true {
		status, err := l.cluster.GetStatus(callOf(r), &adminv1.GetStatusRequest{})
		if err != nil {
			if !begun {
				refuse(w, err)
			}
			return
		}
		text, err := marshal.Marshal(status)
		if err != nil {
			return
		}
		w.Header().Set("Content-Type", "text/event-stream")
		if _, err := fmt.Fprintf(w, "data: %s\n\n", text); err != nil {
			return
		}
		if http.NewResponseController(w).Flush() != nil {
			return
		}
		select {
		case <-again.C:
		case <-r.Context().Done():
			return
		}
	}
}

// marshal encodes messages as dhcpctl does: with the field names of the .proto files, and including fields
// that have default values.
var marshal = protojson.MarshalOptions{UseProtoNames: true, EmitDefaultValues: true}

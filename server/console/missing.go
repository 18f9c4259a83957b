package console

import (
	"context"
	"net/http"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// missingHeader marks a GET of the console.
const missingHeader = "Port67-Missing"

// writeError answers a request with an error. If a marked GET asks for a missing object, the status is 200,
// because a browser logs the status 404 as an error (design/admin.md#missing-objects).
func writeError(ctx context.Context, mux *runtime.ServeMux, m runtime.Marshaler,
	w http.ResponseWriter, r *http.Request, err error,
) {
	_, hasRoute := runtime.RPCMethod(ctx)
	marked := r.Method == http.MethodGet && r.Header.Get(missingHeader) != ""
	if marked && hasRoute && status.Code(err) == codes.NotFound {
		err = &runtime.HTTPStatusError{HTTPStatus: http.StatusOK, Err: err}
	}
	runtime.DefaultHTTPErrorHandler(ctx, mux, m, w, r, err)
}

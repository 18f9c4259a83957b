package console

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
)

// session logs browsers in and out. The login token is stored in a cookie that scripts cannot read and other
// sites cannot use.
type session struct{ access adminv1.AccessServiceClient }

// describe answers like GET /v1/whoami, but with an empty object if nobody is logged in, because a browser
// logs the status 401 as an error.
func (s session) describe(w http.ResponseWriter, r *http.Request) {
	body := []byte("{}")
	user, err := s.access.WhoAmI(callOf(r), &adminv1.WhoAmIRequest{})
	if err == nil {
		body, err = marshal.Marshal(user)
	}
	if err != nil && status.Code(err) != codes.Unauthenticated {
		refuse(w, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(body) // A write fails only if the client has disconnected.
}

// begin logs in with a name and a password, or with a one-time link, and sets the cookie.
func (s session) begin(w http.ResponseWriter, r *http.Request) {
	var body struct{ Name, Password, Link string }
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		http.Error(w, "the request must be JSON with a name and a password, or with a link", http.StatusBadRequest)
		return
	}
	resp, err := s.access.Login(r.Context(), &adminv1.LoginRequest{
		Name: body.Name, Password: body.Password, Link: body.Link,
	})
	if err != nil {
		refuse(w, err)
		return
	}
	http.SetCookie(w, admin.LoginCookie(resp.GetToken(), 0))
}

// end logs out and deletes the cookie, even if the login has already expired. If the cluster cannot revoke
// the login, end answers 409, which a browser can tell from the error of a proxy.
func (s session) end(w http.ResponseWriter, r *http.Request) {
	http.SetCookie(w, admin.LoginCookie("", -1))
	if r.Header.Get("Authorization") == "" {
		return
	}
	_, err := s.access.Logout(callOf(r), &adminv1.LogoutRequest{})
	switch status.Code(err) {
	case codes.OK, codes.Unauthenticated, codes.FailedPrecondition: // No login remains.
	default:
		refuse(w, status.Error(codes.Aborted, status.Convert(err).Message()))
	}
}

// callOf returns the context for an API call on behalf of request r, with the request's token.
func callOf(r *http.Request) context.Context {
	if token := r.Header.Get("Authorization"); token != "" {
		return metadata.AppendToOutgoingContext(r.Context(), "authorization", token)
	}
	return r.Context()
}

// refuse writes the error of an API call in the format of the REST API.
func refuse(w http.ResponseWriter, err error) {
	s := status.Convert(err)
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(runtime.HTTPStatusFromCode(s.Code()))
	// A write fails only if the client has disconnected.
	_ = json.NewEncoder(w).Encode(map[string]any{"code": s.Code(), "message": s.Message()})
}

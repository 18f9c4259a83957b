package admin

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/protoadapt"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/reservation"
)

// The reasons in ErrorInfo details. Programs may rely on them.
const (
	reasonNoQuorum   = "NO_QUORUM"
	reasonOverloaded = "OVERLOADED"
	reasonUnknown    = "OUTCOME_UNKNOWN"
	reasonRefused    = "REFUSED"
	reasonStopping   = "STOPPING"
	reasonIdle       = "IDLE"
	reasonDomain     = "port67"
)

// callError is an error with a gRPC code. statusOf converts all other errors to this type.
type callError struct {
	code    codes.Code
	text    string
	details []protoadapt.MessageV1
}

// Error returns the readable text.
func (e *callError) Error() string { return e.text }

// errDenied returns a PermissionDenied error.
func errDenied(format string, args ...any) error {
	return &callError{code: codes.PermissionDenied, text: fmt.Sprintf(format, args...)}
}

// errUnauthenticated returns the error for a caller without credentials.
func errUnauthenticated() error {
	return &callError{
		code: codes.Unauthenticated,
		text: "caller unknown: log in and send the token, or use a client certificate or the local socket",
	}
}

// errNotFound returns a NotFound error for the object with this kind and name.
func errNotFound(kind, name, text string) error {
	return &callError{
		code: codes.NotFound, text: kind + " " + name + ": " + text,
		details: []protoadapt.MessageV1{&errdetails.ResourceInfo{ResourceType: kind, ResourceName: name}},
	}
}

// errField returns an InvalidArgument error for one field of the request.
func errField(field, format string, args ...any) error {
	text := fmt.Sprintf(format, args...)
	return &callError{code: codes.InvalidArgument, text: field + ": " + text, details: []protoadapt.MessageV1{
		&errdetails.BadRequest{FieldViolations: []*errdetails.BadRequest_FieldViolation{
			{Field: field, Description: text},
		}},
	}}
}

// inside prefixes an error about a part of a request with the path of that part.
func inside(path string, err error) error {
	var call *callError
	if !errors.As(err, &call) {
		return fmt.Errorf("%s: %w", path, err)
	}
	out := &callError{code: call.code, text: path + ": " + call.text}
	for _, d := range call.details {
		if bad, ok := d.(*errdetails.BadRequest); ok {
			bad = proto.CloneOf(bad)
			for _, v := range bad.GetFieldViolations() {
				v.Field = path + "." + v.GetField()
			}
			d = bad
		}
		out.details = append(out.details, d)
	}
	return out
}

// errReservation returns the error for a problem with a record, naming the affected field.
func errReservation(p storage.ReservationProblem, r *reservation.Record) error {
	if field := fieldOf(p, r); field != "" {
		return errField("reservation."+field, "%s", p.Why)
	}
	return errField("reservation", "%s", p.Why)
}

// fieldOf returns the API field that a problem with r affects, or "" if it affects the whole reservation.
func fieldOf(p storage.ReservationProblem, r *reservation.Record) string {
	if p.Field == reservation.FieldClient {
		return string(r.KnownBy())
	}
	return string(p.Field)
}

// errProblems returns the error for an invalid configuration text, with one field violation per problem. Each
// description begins with the file, line and column.
func errProblems(problems []configfile.Problem) error {
	bad := &errdetails.BadRequest{}
	for _, p := range problems {
		bad.FieldViolations = append(bad.FieldViolations, &errdetails.BadRequest_FieldViolation{
			Field: "source", Description: p.String(), Reason: "INVALID_CONFIG",
		})
	}
	text := fmt.Sprintf("configuration: %d problems", len(problems))
	if len(problems) == 1 {
		text = "configuration: 1 problem"
	}
	return &callError{code: codes.InvalidArgument, text: text, details: []protoadapt.MessageV1{bad}}
}

// errRevision returns the error for a configuration that is not at the revision that the caller expects.
func errRevision(expected, actual uint64) error {
	text := fmt.Sprintf("revision %d expected, but the configuration is at %d: check the change, and try again",
		expected, actual)
	return errState("REVISION", "config", text)
}

// errState returns a FailedPrecondition error.
func errState(kind, subject, text string) error {
	return &callError{code: codes.FailedPrecondition, text: text, details: []protoadapt.MessageV1{
		&errdetails.PreconditionFailure{Violations: []*errdetails.PreconditionFailure_Violation{
			{Type: kind, Subject: subject, Description: text},
		}},
	}}
}

// errReason returns an error with an ErrorInfo reason, for a valid request that cannot be served now.
func errReason(code codes.Code, reason, text string) error {
	return &callError{code: code, text: text, details: []protoadapt.MessageV1{
		&errdetails.ErrorInfo{Reason: reason, Domain: reasonDomain},
	}}
}

// errRefusal converts a refused command to an error. subject names the object that was to be changed.
func errRefusal(subject string, r storage.Result) error {
	text := subject + ": " + refusalText(r.Refusal)
	if r.Detail != "" {
		text = subject + ": " + r.Detail
	}
	code := refusalCode(r.Refusal)
	if code == codes.FailedPrecondition {
		return errState(refusalKind(r.Refusal), subject, text)
	}
	return errReason(code, reasonRefused, text)
}

// refusalCode maps a refusal to a gRPC code.
func refusalCode(r storage.Refusal) codes.Code {
	switch r {
	case storage.Granted:
		return codes.OK
	case storage.NoSuchLease, storage.NoSuchNode, storage.NoSuchLink, storage.UnknownClient:
		return codes.NotFound
	case storage.InvalidConfig, storage.NotOnLink, storage.NotInPool, storage.BadKey, storage.BadReservation:
		return codes.InvalidArgument
	case storage.BadToken:
		return codes.PermissionDenied
	case storage.Exhausted, storage.TooMany, storage.RateLimited:
		return codes.ResourceExhausted
	case storage.WrongEpoch:
		return codes.Aborted
	case storage.AlreadyFounded:
		return codes.AlreadyExists
	case storage.Internal:
		return codes.Internal
	case storage.InUse, storage.Reserved, storage.NotYours, storage.OutOfService, storage.NotHolder,
		storage.HolderWaits, storage.Moved, storage.WrongRevision, storage.StillBooked, storage.WrongLevel,
		storage.TooSoon,
		storage.Unfounded, storage.Filtered, storage.BadAccount:
		return codes.FailedPrecondition
	}
	return codes.Internal
}

// refusalKind names the precondition that failed.
func refusalKind(r storage.Refusal) string {
	switch r {
	case storage.WrongRevision:
		return "REVISION"
	case storage.StillBooked:
		return "STILL_BOOKED"
	case storage.NotHolder, storage.NotYours, storage.InUse, storage.Reserved:
		return "HOLDER"
	}
	return "STATE"
}

// refusalText returns the message for a refusal that has no detail.
func refusalText(r storage.Refusal) string {
	switch r {
	case storage.NoSuchLease:
		return "no lease: no client has had this address"
	case storage.StillBooked:
		return "still booked for its client: wait, or force the deletion if the device is off"
	case storage.NotHolder:
		return "no client has this lease, so it cannot be released"
	case storage.NoSuchNode:
		return "not a member of the cluster"
	case storage.WrongRevision:
		return "the configuration has changed in the meantime: check the change, and try again"
	case storage.InvalidConfig:
		return "not a valid configuration"
	case storage.OutOfService:
		return "declined, in quarantine"
	case storage.Internal:
		return "the command is invalid; this is a bug: please report it with the log of the node"
	}
	return fmt.Sprintf("refused (%d)", r)
}

// statusOf converts any error to a gRPC status. An unmapped error becomes Internal, and its text is not sent,
// so the caller of statusOf must log it.
func statusOf(err error) error {
	if err == nil {
		return nil
	}
	var call *callError
	switch {
	case errors.As(err, &call):
	case errors.Is(err, storage.ErrNoLeader):
		call = asCall(errReason(codes.Unavailable, reasonNoQuorum, storage.ErrNoLeader.Error()))
	case errors.Is(err, storage.ErrOverloaded):
		call = asCall(errReason(codes.ResourceExhausted, reasonOverloaded, err.Error()))
	case errors.Is(err, storage.ErrUnknown):
		call = asCall(errReason(codes.DeadlineExceeded, reasonUnknown,
			storage.ErrUnknown.Error()+": check whether the change was made before you try again"))
	case errors.Is(err, storage.ErrRefused):
		call = asCall(errState("STATE", "cluster", err.Error()))
	case errors.Is(err, context.Canceled):
		call = &callError{code: codes.Canceled, text: "the caller has disconnected"}
	case errors.Is(err, context.DeadlineExceeded):
		call = asCall(errReason(codes.Unavailable, reasonNoQuorum,
			"no answer from a leader in time: the cluster has no quorum, or is electing a leader"))
	default:
		if s, ok := status.FromError(err); ok {
			return s.Err()
		}
		call = &callError{code: codes.Internal, text: "internal error: the node's log has the details"}
	}
	s := status.New(call.code, call.text)
	if detailed, err := s.WithDetails(call.details...); err == nil {
		s = detailed
	}
	return s.Err()
}

// asCall returns the callError that one of the constructors above made.
func asCall(err error) *callError {
	var call *callError
	errors.As(err, &call)
	return call
}

// errInvalid returns the error for an edit that would make the configuration invalid.
func errInvalid(problems []config.Problem) error {
	bad := &errdetails.BadRequest{}
	for _, p := range problems {
		bad.FieldViolations = append(bad.FieldViolations, &errdetails.BadRequest_FieldViolation{
			Field: p.Path, Description: p.Path + ": " + p.Text, Reason: "INVALID_CONFIG",
		})
	}
	return &callError{
		code: codes.InvalidArgument, text: "the edit would make the configuration invalid",
		details: []protoadapt.MessageV1{bad},
	}
}

package api

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/protoadapt"

	"port67/internal/humanize"
	"port67/internal/memlimit"
	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/reservation"
)

// The reasons in ErrorInfo details. Programs may rely on them.
const (
	ReasonNoQuorum   = "NO_QUORUM"
	ReasonOverloaded = "OVERLOADED"
	reasonUnknown    = "OUTCOME_UNKNOWN"
	ReasonRefused    = "REFUSED"
	ReasonStopping   = "STOPPING"
	ReasonIdle       = "IDLE"
	ReasonPassword   = "WRONG_PASSWORD"
	ReasonDomain     = "port67"
)

// CallError is an error with a gRPC code. StatusOf converts all other errors to this type.
type CallError struct {
	Code    codes.Code
	Text    string
	Details []protoadapt.MessageV1
}

// Error returns the readable text.
func (e *CallError) Error() string { return e.Text }

// ErrDenied returns a PermissionDenied error.
func ErrDenied(format string, args ...any) error {
	return &CallError{Code: codes.PermissionDenied, Text: fmt.Sprintf(format, args...)}
}

// ErrUnauthenticated returns the error for a caller without credentials.
func ErrUnauthenticated() error {
	return &CallError{
		Code: codes.Unauthenticated,
		Text: "caller unknown: log in and send the token, or use a client certificate or the local socket",
	}
}

// ErrNotFound returns a NotFound error for the object with this kind and name.
func ErrNotFound(kind, name, text string) error {
	return &CallError{
		Code: codes.NotFound, Text: kind + " " + name + ": " + text,
		Details: []protoadapt.MessageV1{&errdetails.ResourceInfo{ResourceType: kind, ResourceName: name}},
	}
}

// ErrField returns an InvalidArgument error for one field of the request.
func ErrField(field, format string, args ...any) error {
	text := fmt.Sprintf(format, args...)
	return &CallError{Code: codes.InvalidArgument, Text: field + ": " + text, Details: []protoadapt.MessageV1{
		&errdetails.BadRequest{FieldViolations: []*errdetails.BadRequest_FieldViolation{
			{Field: field, Description: text},
		}},
	}}
}

// Inside prefixes an error about a part of a request with the path of that part.
func Inside(path string, err error) error {
	var call *CallError
	if !errors.As(err, &call) {
		return fmt.Errorf("%s: %w", path, err)
	}
	out := &CallError{Code: call.Code, Text: path + ": " + call.Text}
	for _, d := range call.Details {
		if bad, ok := d.(*errdetails.BadRequest); ok {
			bad = proto.CloneOf(bad)
			for _, v := range bad.GetFieldViolations() {
				v.Field = path + "." + v.GetField()
			}
			d = bad
		}
		out.Details = append(out.Details, d)
	}
	return out
}

// ErrReservation returns the error for a problem with a record, naming the affected field.
func ErrReservation(p storage.ReservationProblem, r *reservation.Record) error {
	if field := FieldOf(p, r); field != "" {
		return ErrField("reservation."+field, "%s", p.Why)
	}
	return ErrField("reservation", "%s", p.Why)
}

// FieldOf returns the API field that a problem with r affects, or "" if it affects the whole reservation.
func FieldOf(p storage.ReservationProblem, r *reservation.Record) string {
	if p.Field == reservation.FieldClient {
		return string(r.KnownBy())
	}
	return string(p.Field)
}

// ErrProblems returns the error for an invalid configuration text, with one field violation per problem. Each
// description begins with the file, line and column. A second detail has the same problems as data.
func ErrProblems(problems []configfile.Problem) error {
	bad, typed := &errdetails.BadRequest{}, &adminv1.ConfigProblems{}
	for _, p := range problems {
		typed.Problems = append(typed.Problems, &adminv1.ConfigProblem{
			Line: uint32(p.Line), Column: uint32(p.Column), Path: p.Path, Text: p.Text,
		})
		bad.FieldViolations = append(bad.FieldViolations, &errdetails.BadRequest_FieldViolation{
			Field: "source", Description: p.String(), Reason: "INVALID_CONFIG",
		})
	}
	n := len(problems)
	text := fmt.Sprintf("configuration: %d %s", n, humanize.Plural(n, "problem", "problems"))
	return &CallError{Code: codes.InvalidArgument, Text: text, Details: []protoadapt.MessageV1{bad, typed}}
}

// ErrRevision returns the error for a configuration that is not at the revision that the caller expects.
func ErrRevision(expected, actual uint64) error {
	text := fmt.Sprintf("revision %d expected, but the configuration is at %d: check the change, and try again",
		expected, actual)
	return ErrState("REVISION", "config", text)
}

// ErrState returns a FailedPrecondition error.
func ErrState(kind, subject, text string) error {
	return &CallError{Code: codes.FailedPrecondition, Text: text, Details: []protoadapt.MessageV1{
		&errdetails.PreconditionFailure{Violations: []*errdetails.PreconditionFailure_Violation{
			{Type: kind, Subject: subject, Description: text},
		}},
	}}
}

// ErrReason returns an error with an ErrorInfo reason, by which programs recognise the error.
func ErrReason(code codes.Code, reason, text string) error {
	return &CallError{Code: code, Text: text, Details: []protoadapt.MessageV1{
		&errdetails.ErrorInfo{Reason: reason, Domain: ReasonDomain},
	}}
}

// ErrRefusal converts a refused command to an error. subject names the object that was to be changed.
func ErrRefusal(subject string, r storage.Result) error {
	text := subject + ": " + RefusalText(r.Refusal)
	if r.Detail != "" {
		text = subject + ": " + r.Detail
	}
	code := refusalCode(r.Refusal)
	if code == codes.FailedPrecondition {
		return ErrState(refusalKind(r.Refusal), subject, text)
	}
	return ErrReason(code, ReasonRefused, text)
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

// RefusalText returns the message for a refusal that has no detail.
func RefusalText(r storage.Refusal) string {
	switch r {
	case storage.NoSuchLease:
		return "no lease: no client has had this address, or its lease was deleted"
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

// StatusOf converts any error to a gRPC status. An unmapped error becomes Internal, and its text is not sent,
// so the caller of StatusOf must log it.
func StatusOf(err error) error {
	if err == nil {
		return nil
	}
	var call *CallError
	switch {
	case errors.As(err, &call):
	case errors.Is(err, storage.ErrNoLeader):
		call = AsCall(ErrReason(codes.Unavailable, ReasonNoQuorum, storage.ErrNoLeader.Error()))
	case errors.Is(err, storage.ErrOverloaded), errors.As(err, new(*memlimit.ShortageError)):
		call = AsCall(ErrReason(codes.ResourceExhausted, ReasonOverloaded, err.Error()))
	case errors.Is(err, storage.ErrUnknown):
		call = AsCall(ErrReason(codes.DeadlineExceeded, reasonUnknown,
			storage.ErrUnknown.Error()+": check whether the change was made before you try again"))
	case errors.Is(err, storage.ErrRefused):
		call = AsCall(ErrState("STATE", "cluster", err.Error()))
	case errors.Is(err, context.Canceled):
		call = &CallError{Code: codes.Canceled, Text: "the caller has disconnected"}
	case errors.Is(err, context.DeadlineExceeded):
		call = AsCall(ErrReason(codes.Unavailable, ReasonNoQuorum,
			"no answer from a leader in time: the cluster has no quorum, or is electing a leader"))
	default:
		if s, ok := status.FromError(err); ok {
			return s.Err()
		}
		call = &CallError{Code: codes.Internal, Text: "internal error: the node's log has the details"}
	}
	s := status.New(call.Code, call.Text)
	if detailed, err := s.WithDetails(call.Details...); err == nil {
		s = detailed
	}
	return s.Err()
}

// StatusOfStream is StatusOf for a long stream, whose deadline says nothing about the cluster.
// ctx is the stream's context.
func StatusOfStream(ctx context.Context, err error) error {
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() != nil {
		return status.Error(codes.DeadlineExceeded, "the stream has reached its deadline: call again to continue")
	}
	return StatusOf(err)
}

// AsCall returns the CallError that one of the constructors above made.
func AsCall(err error) *CallError {
	var call *CallError
	errors.As(err, &call)
	return call
}

// ErrInvalid returns the error for an edit that would make the configuration invalid.
func ErrInvalid(problems []config.Problem) error {
	bad := &errdetails.BadRequest{}
	for _, p := range problems {
		bad.FieldViolations = append(bad.FieldViolations, &errdetails.BadRequest_FieldViolation{
			Field: p.Path, Description: p.Path + ": " + p.Text, Reason: "INVALID_CONFIG",
		})
	}
	return &CallError{
		Code: codes.InvalidArgument, Text: "the edit would make the configuration invalid",
		Details: []protoadapt.MessageV1{bad},
	}
}

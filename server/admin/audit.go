package admin

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"port67/internal/wallclock"
	adminv1 "port67/proto/admin/v1"
	peerv1 "port67/proto/peer/v1"
	"port67/server/admin/api"
	"port67/server/admin/authz"
	"port67/server/admin/localstore"
	"port67/storage"
	"port67/storage/access"
)

// pendingPause is the interval at which a node tries to commit the audit records that wait for a quorum.
const pendingPause = 500 * time.Millisecond

// needsRecord reports whether the server must see to it that a call of a method leaves an audit record. That
// is the rule for every method that is not named here, so a new method cannot be forgotten.
func needsRecord(method string) bool {
	if need, _ := authz.NeedOf(method); need.Role <= access.Viewer {
		return false // These methods only read, or change the caller's own session or password by the log.
	}
	switch method {
	case adminv1.DeviceService_WatchMessages_FullMethodName,
		adminv1.CaptureService_CaptureMessages_FullMethodName,
		adminv1.ClusterService_ExamineNode_FullMethodName, adminv1.ClusterService_ListPrograms_FullMethodName,
		adminv1.EventService_TestReceiver_FullMethodName, adminv1.NameService_CheckZone_FullMethodName,
		adminv1.AccessService_ListAccounts_FullMethodName, adminv1.AccessService_ListAPITokens_FullMethodName:
		return false // These methods only read.
	case adminv1.ConfigService_ApplyConfig_FullMethodName, adminv1.SourceService_SyncSource_FullMethodName,
		adminv1.ReservationService_UpdateReservation_FullMethodName,
		adminv1.ReservationService_ChangeReservations_FullMethodName,
		adminv1.ReservationService_ImportReservations_FullMethodName,
		adminv1.LeaseService_ClearDeclined_FullMethodName, adminv1.ConfigService_RollbackConfig_FullMethodName,
		adminv1.NameService_RetryNames_FullMethodName, adminv1.ClusterService_FinalizeUpgrade_FullMethodName:
		// Jobs call these methods whether or not there is something to change. They change only the log, where
		// each command carries its record.
		return false
	case adminv1.SourceService_ReportSync_FullMethodName:
		return false // A timer calls this method every few seconds, and it changes only an alarm.
	}
	return true
}

// auditCall writes the audit record of a call that has written none itself.
func (s *Server) auditCall(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler,
) (any, error) {
	ctx, receipt := api.WithReceipt(ctx)
	resp, err := next(ctx, req)
	s.settle(ctx, info.FullMethod, req, receipt, err)
	return resp, err
}

// auditStream is auditCall for streams.
func (s *Server) auditStream(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo,
	next grpc.StreamHandler,
) error {
	ctx, receipt := api.WithReceipt(stream.Context())
	audited := &auditedStream{ServerStream: stream, ctx: ctx}
	err := next(srv, audited)
	s.settle(ctx, info.FullMethod, audited.request, receipt, err)
	return err
}

// auditedStream is a stream whose context has a receipt. It remembers its request.
type auditedStream struct {
	grpc.ServerStream
	ctx     context.Context //nolint:containedctx // A gRPC stream has to carry its context.
	request any
}

// Context implements grpc.ServerStream.
func (s *auditedStream) Context() context.Context { return s.ctx }

// RecvMsg implements grpc.ServerStream.
func (s *auditedStream) RecvMsg(m any) error {
	s.request = m
	return s.ServerStream.RecvMsg(m)
}

// settle writes the record that a finished call still owes. A call that fails owes a record only if it has
// noted a change, or if it is a take-over with an unknown result. Without a quorum, the record waits in the
// memory of the nodes.
func (s *Server) settle(ctx context.Context, method string, req any, receipt *api.Receipt, err error) {
	subject, owed := receipt.Owed()
	if dry, can := req.(interface{ GetValidateOnly() bool }); !owed || !needsRecord(method) ||
		can && dry.GetValidateOnly() {
		return
	}
	if err != nil && subject == "" {
		unknown := errors.Is(err, storage.ErrUnknown) || errors.Is(err, context.DeadlineExceeded) ||
			errors.Is(err, context.Canceled)
		if !unknown || method != adminv1.ClusterService_TakeOver_FullMethodName {
			return
		}
		subject = "the cluster, with an unknown result"
	}
	ctx, origin := context.WithoutCancel(ctx), api.CallerOf(ctx).Origin(subject)
	if s.commitRecord(ctx, &origin) == nil {
		return
	}
	now := time.Now()
	if err := s.memory.Spread(ctx, &localstore.Note{
		Key: fmt.Sprint(s.pendingPrefix(), now.UnixNano()), Start: now.UnixMilli(), End: now.UnixMilli(),
		Keep: localstore.Keep.Milliseconds(), Weight: localstore.Heavy,
		Body: localstore.Encode(&peerv1.PendingAudit{
			Author: origin.Author, Role: uint32(origin.Role), Source: origin.Source, Method: origin.Method,
			Subject: strings.ToValidUTF8(origin.Subject, "?"),
		}),
	}); err != nil {
		s.opt.Log.Warn("an audit record waits for a quorum, and is lost if this node stops before that",
			"author", origin.Author, "method", path.Base(method), "subject", subject, "error", err)
	}
}

// pendingPrefix begins the keys of the notes with this node's waiting audit records.
func (s *Server) pendingPrefix() string { return "audit " + string(s.opt.Cluster.Self()) + " " }

// commitRecord adds the record of a finished change to the audit trail.
func (s *Server) commitRecord(ctx context.Context, origin *access.Origin) error {
	st := s.opt.Cluster.Status()
	if st.Leader == "" || st.FailureTolerance < 0 {
		return storage.ErrNoLeader
	}
	record := storage.Audited{Command: storage.Conclude{}, Origin: *origin}
	if _, beyond := storage.Beyond(record, st.Level); beyond {
		record.Command = storage.Tick{}
	}
	ctx, cancel := context.WithTimeout(ctx, api.BarrierTime)
	defer cancel()
	_, err := s.opt.Cluster.Propose(ctx, record)
	return err
}

// commitPending commits the audit records that have waited for a quorum, until ctx ends. A note without a
// body has been committed.
func (s *Server) commitPending(ctx context.Context) error {
	for wallclock.Sleep(ctx, pendingPause) {
		for _, n := range s.memory.List(s.pendingPrefix()) {
			p := new(peerv1.PendingAudit)
			if len(n.GetBody()) == 0 || proto.Unmarshal(n.GetBody(), p) != nil {
				continue
			}
			if s.commitRecord(ctx, &access.Origin{
				Author: p.GetAuthor(), Role: access.Role(p.GetRole()), Source: p.GetSource(), Method: p.GetMethod(),
				Subject: p.GetSubject(), Wall: time.UnixMilli(n.GetStart()).Unix(),
			}) != nil {
				break
			}
			s.memory.Add(&localstore.Note{
				Key: n.GetKey(), Start: n.GetStart(), End: n.GetEnd(), Keep: n.GetKeep(), Rank: 1,
			})
			_ = s.memory.Save() // Save logs its error.
		}
	}
	return nil
}

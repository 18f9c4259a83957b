package backups

import (
	"bufio"
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"port67/internal/memlimit"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/admin/localstore"
	"port67/storage"
	"port67/storage/backup"
	"port67/storage/lease"
)

const (
	// chunkLen is the maximum number of backup bytes in one message.
	chunkLen = 64 << 10
	// sealedLenMax is the maximum size of the sealed identity. A typical identity has about 300 bytes.
	sealedLenMax = 4 << 10
)

// Service implements BackupService.
type Service struct {
	adminv1.UnimplementedBackupServiceServer
	api.Backend
	Snapshots api.Snapshots
	Memory    *localstore.Store
	Budget    *memlimit.Budget
}

// CreateBackup streams a backup that includes everything committed before the call.
func (s *Service) CreateBackup(req *adminv1.CreateBackupRequest,
	stream grpc.ServerStreamingServer[adminv1.CreateBackupResponse],
) error {
	return api.StatusOf(s.create(req, stream))
}

func (s *Service) create(req *adminv1.CreateBackupRequest,
	stream grpc.ServerStreamingServer[adminv1.CreateBackupResponse],
) error {
	recipients, err := backup.Recipients(req.GetRecipients())
	if err != nil {
		return api.ErrField("recipients", "%v", err)
	}
	if len(req.GetSealed()) > sealedLenMax {
		return api.ErrField("sealed", "%d bytes long, but the maximum is %d", len(req.GetSealed()), sealedLenMax)
	}
	// A node without a quorum may have missed the revocation of a token or a certificate.
	stale := req.GetStale() && isLocal(stream.Context())
	st := s.Cluster.Status()
	if stale && st.Unapplied > 0 {
		return api.ErrReason(codes.Unavailable, api.ReasonNoQuorum, fmt.Sprintf("%s: a backup would lack %d log "+
			"entries, so none was created", alarms.UnappliedText, st.Unapplied))
	}
	for _, m := range st.Members {
		if m.Node.ID == s.Cluster.Self() && !m.Condition().Answers() {
			return api.ErrState("STATE", m.Node.Name, "node "+m.Node.Name+": its state may be wrong: "+m.Trouble+
				": create the backup on another node")
		}
	}
	ctx, release := s.Budget.Open(stream.Context())
	defer release()
	if err := s.reserve(ctx, req); err != nil {
		return err
	}
	// Take the time first, so that the backup contains everything up to that time.
	m := backup.Manifest{Created: time.Now().UTC().Truncate(time.Second), Sealed: req.GetSealed()}
	if len(req.GetAfter()) > 0 {
		api.NeedsNoRecord(ctx) // An incremental backup has no keys, and a timer creates one every minute.
	} else if err := s.record(ctx, stale); err != nil {
		return adviseStale(ctx, err)
	}
	if !stale {
		if err := s.Barrier(ctx); err != nil {
			return adviseStale(ctx, err)
		}
	}
	content, key, err := s.content(&m, req.GetAfter())
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(chunkWriter{stream}, chunkLen)
	if err := backup.Write(out, &m, content, key, recipients); err != nil {
		return err
	}
	if err := out.Flush(); err != nil {
		return err
	}
	s.Memory.Add(alarms.BackupNote(time.Now()))
	return nil
}

func isLocal(ctx context.Context) bool { return api.CallerOf(ctx).Way == "socket" }

// adviseStale names the way to a backup without a quorum, if err says that no leader has answered. It does
// not matter whether the audit record was committed, because no backup was made.
func adviseStale(ctx context.Context, err error) error {
	noAnswer := errors.Is(err, storage.ErrUnknown) || errors.Is(err, context.DeadlineExceeded)
	if !noAnswer && !errors.Is(err, storage.ErrNoLeader) {
		return err
	}
	remedy := "add --stale to dhcpctl backup create"
	if !isLocal(ctx) {
		remedy = "run dhcpctl backup create FILE --passphrase-file FILE --stale as root on the node"
	}
	return api.ErrReason(codes.Unavailable, api.ReasonNoQuorum,
		"no backup was created, because this node has no quorum: "+
			"to back up its own copy of the data, which may be outdated, "+remedy)
}

// reserve reserves the memory for a full backup. It streams the leases, but holds the texts of all revisions
// in a buffer that grows.
func (s *Service) reserve(ctx context.Context, req *adminv1.CreateBackupRequest) error {
	if len(req.GetAfter()) > 0 {
		return nil
	}
	var texts int64
	s.Cluster.Read(func(v storage.View) {
		for _, part := range v.Parts() {
			for _, h := range part.History() {
				texts += int64(len(h.Source))
			}
		}
	})
	return memlimit.Reserve(ctx, "the backup", 2*texts)
}

// record writes the audit record for a full backup, because such a backup exports the cluster's keys. The
// backup includes the record. Without a quorum the record cannot be committed. A stale backup is then still
// created, and its record waits for a quorum.
func (s *Service) record(ctx context.Context, stale bool) error {
	if !stale {
		return s.Cluster.Act(ctx, "backup", func() error { return nil })
	}
	ctx, cancel := context.WithTimeout(ctx, api.BarrierTime)
	defer cancel()
	if err := s.Cluster.Act(ctx, "backup", func() error { return nil }); err != nil {
		s.NoteChange(ctx, "backup", "the audit record waits for a quorum: "+err.Error())
	}
	return nil
}

// content returns the content of a backup and the key that signs it, and fills in m. The content is the whole
// state or, if ends is not empty, the changes after the first end that this node knows.
//
// The node keeps the digest after each entry that it has applied since it restored a snapshot. So an
// incremental backup can neither continue a different history nor start before the entry with the cluster's
// keys.
func (s *Service) content(m *backup.Manifest, ends []*adminv1.BackupEnd) (io.WriterTo, []byte, error) {
	var key []byte
	var clock lease.Instant
	describe := func(v storage.View) {
		m.Describe(v)
		_, key = v.CA()
		if n, ok := v.Node(s.Cluster.Self()); ok {
			m.Node, m.Version = n.Name, n.Version
		}
		for _, end := range ends {
			digest, known := v.DigestAt(end.GetIndex())
			if known && m.After == 0 && hex.EncodeToString(digest[:]) == end.GetDigest() {
				m.After = end.GetIndex()
			}
		}
		clock = v.Clock()
	}
	if len(ends) == 0 {
		state := s.Snapshots.Freeze(describe)
		return state, key, nil
	}
	s.Cluster.Read(describe)
	if m.After == 0 {
		return nil, nil, api.ErrState("LOG", "after",
			"this node does not know where the newest backup ends, because "+
				"the node was restarted or too much has changed since then: create a full backup")
	}
	m.Zero = s.Cluster.Wall(clock).Unix() - int64(clock)
	return backup.Changes(func(put func(uint64, []byte) error) error {
		return s.Snapshots.Entries(m.After, m.Index, func(index uint64, entry []byte) error {
			if bytes.Contains(entry, m.Authority) { // A restore accepts only files of one authority.
				return api.ErrState("LOG", "after",
					"the certificate authority has been replaced since the newest backup: create a full backup")
			}
			return put(index, entry)
		})
	}), key, nil
}

// chunkWriter is an io.Writer that sends its input as messages of a backup stream.
type chunkWriter struct {
	stream grpc.ServerStreamingServer[adminv1.CreateBackupResponse]
}

// Write implements io.Writer. It does not retain b, because gRPC has encoded the message when Send returns.
func (c chunkWriter) Write(b []byte) (int, error) {
	for rest := b; len(rest) > 0; {
		n := min(len(rest), chunkLen)
		if err := c.stream.Send(&adminv1.CreateBackupResponse{Chunk: rest[:n]}); err != nil {
			return len(b) - len(rest), err
		}
		rest = rest[n:]
	}
	return len(b), nil
}

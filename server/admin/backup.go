package admin

import (
	"bufio"
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/backup"
	"port67/storage/config"
	"port67/storage/lease"
)

const (
	// chunkLen is the maximum number of backup bytes in one message.
	chunkLen = 64 << 10
	// sealedLenMax is the maximum size of the sealed identity. A typical identity has about 300 bytes.
	sealedLenMax = 4 << 10
)

// backups implements BackupService.
type backups struct {
	adminv1.UnimplementedBackupServiceServer
	backend
}

// CreateBackup streams a backup that includes everything committed before the call.
func (s *backups) CreateBackup(req *adminv1.CreateBackupRequest,
	stream grpc.ServerStreamingServer[adminv1.CreateBackupResponse],
) error {
	return statusOf(s.create(req, stream))
}

func (s *backups) create(req *adminv1.CreateBackupRequest,
	stream grpc.ServerStreamingServer[adminv1.CreateBackupResponse],
) error {
	recipients, err := backup.Recipients(req.GetRecipients())
	if err != nil {
		return errField("recipients", "%v", err)
	}
	if len(req.GetSealed()) > sealedLenMax {
		return errField("sealed", "%d bytes long, but the maximum is %d", len(req.GetSealed()), sealedLenMax)
	}
	st := s.cluster.Status()
	if req.GetStale() && st.Unapplied > 0 {
		return errReason(codes.Unavailable, reasonNoQuorum, fmt.Sprintf("%s: a backup would lack %d log "+
			"entries, so none was created", unappliedText, st.Unapplied))
	}
	for _, m := range st.Members {
		if m.Node.ID == s.cluster.Self() && m.Trouble != "" {
			return errState("STATE", m.Node.Name, "node "+m.Node.Name+": its state may be wrong: "+m.Trouble+
				": create the backup on another node")
		}
	}
	ctx := stream.Context()
	// Take the time first, so that the backup contains everything up to that time.
	m := backup.Manifest{Created: time.Now().UTC().Truncate(time.Second), Sealed: req.GetSealed()}
	if len(req.GetAfter()) == 0 {
		if err := s.record(ctx, req.GetStale()); err != nil {
			return err
		}
	}
	if !req.GetStale() {
		if err := s.barrier(ctx); err != nil {
			return err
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
	return out.Flush()
}

// record writes the audit record for a full backup, because such a backup exports the cluster's keys. The
// backup includes the record. Without a quorum the record cannot be committed. A stale backup is then still
// created, and is noted only in the node's log.
func (s *backups) record(ctx context.Context, stale bool) error {
	if !stale {
		_, err := s.propose(ctx, "backup", storage.Tick{})
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, barrierTime)
	defer cancel()
	if _, err := s.propose(ctx, "backup", storage.Tick{}); err != nil {
		s.noteChange(ctx, "backup", "no audit record: "+err.Error())
	}
	return nil
}

// content returns the content of a backup and the key that signs it, and fills in m. The content is the whole
// state or, if ends is not empty, the changes after the first end that this node knows.
//
// The node keeps the digest after each entry that it has applied since it restored a snapshot. So an
// incremental backup can neither continue a different history nor start before the entry with the cluster's
// keys.
func (s *backups) content(m *backup.Manifest, ends []*adminv1.BackupEnd) (io.WriterTo, []byte, error) {
	var key []byte
	var clock lease.Instant
	describe := func(v storage.View) {
		m.Describe(v)
		_, key = v.CA()
		if n, ok := v.Node(s.cluster.Self()); ok {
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
		state := s.cluster.Freeze(describe)
		return state, key, nil
	}
	s.cluster.Read(describe)
	if m.After == 0 {
		return nil, nil, errState("LOG", "after", "this node does not know where the newest backup ends, because "+
			"the node was restarted or too much has changed since then: create a full backup")
	}
	m.Zero = s.cluster.Wall(clock).Unix() - int64(clock)
	return backup.Changes(func(put func(uint64, []byte) error) error {
		return s.cluster.Entries(m.After, m.Index, put)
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

// closedPoolsNamed is the maximum number of closed pools that the status names.
const closedPoolsNamed = 3

// recovery describes the recovery after a restore from a backup, and returns when it ends and the number of
// closed pools. All results are zero if the cluster is not recovering.
func (s *clusters) recovery() (words string, end *timestamppb.Timestamp, closedPools *uint32) {
	var until, doubt lease.Instant
	var closed []string
	var pools int
	s.cluster.Read(func(v storage.View) {
		until, doubt = v.Recovery(), v.Doubt()
		for _, p := range v.SlowPools() {
			until = max(until, p.Until)
		}
		if until == 0 {
			return
		}
		for _, p := range v.Config().AllPools() {
			pools++
			if v.ClosedUntil(p) != 0 {
				closed = append(closed, closedPoolWords(v, p))
			}
		}
	})
	const restored = "after a restore, "
	switch n := len(closed); {
	case n > 0:
		if n > closedPoolsNamed {
			closed = append(closed[:closedPoolsNamed], fmt.Sprintf("and %d more", n-closedPoolsNamed))
		}
		return fmt.Sprintf(restored+"clients keep their addresses, but new clients get none from %d of %d "+
			"pools (%s)", n, pools, strings.Join(closed, "; ")), s.wall(until), new(uint32(n))
	case until == 0 && doubt == 0:
		return "", nil, nil
	}
	return restored + "an address is probed before a new client gets it", s.wall(max(until, doubt)), new(uint32)
}

// closedPoolWords names a pool that is closed to new clients, and says for how many minutes.
func closedPoolWords(v storage.View, p *config.CompiledPool) string {
	words := p.Range.First.String() + "-" + p.Range.Last.String()
	if until := v.ClosedUntil(p); until != lease.Never {
		minutes := (int64(v.Clock().Until(until)) + 59) / 60
		words += " for " + strings.TrimSuffix((time.Duration(minutes)*time.Minute).String(), "0s")
	} else {
		words += " until you end the recovery"
	}
	if v.IsSlow(p) {
		words += ", because BOOTP clients do not renew"
	}
	return words
}

// EndRecovery ends the recovery at an operator's request.
func (s *clusters) EndRecovery(ctx context.Context, req *adminv1.EndRecoveryRequest,
) (*adminv1.EndRecoveryResponse, error) {
	if err := s.barrier(ctx); err != nil {
		return nil, err
	}
	if old := s.cluster.Status().Predecessor; old != "" {
		return nil, errState("STATE", "recovery", "recovery: "+old+"; "+predecessorRemedy)
	}
	if words, _, _ := s.recovery(); words == "" {
		return nil, errState("STATE", "recovery", "recovery: the cluster is not recovering")
	}
	if req.GetValidateOnly() {
		return &adminv1.EndRecoveryResponse{}, nil
	}
	_, err := s.propose(ctx, "recovery", storage.EndRecovery{
		Author: authorOf(ctx), Probe: req.GetProbe(),
	})
	if err != nil {
		return nil, err
	}
	return &adminv1.EndRecoveryResponse{}, nil
}

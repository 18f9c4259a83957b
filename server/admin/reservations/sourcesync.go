package reservations

import (
	"context"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// This file stores the results of dhcpctl sync (see the package comment).

const (
	syncSubject = "the result of dhcpctl sync"
	// The maximum lengths of the stored texts, in bytes.
	syncHostMax    = 253
	syncTroubleMax = 1000
	syncEveryMax   = 365 * 24 * time.Hour
)

// ReportSync commits the result of a run if it is news, or if the last note is old.
func (s *Sources) ReportSync(ctx context.Context, req *adminv1.ReportSyncRequest,
) (*adminv1.ReportSyncResponse, error) {
	run, err := syncRunOf(req)
	if err != nil {
		return nil, err
	}
	part := config.PartNamed(req.GetPart())
	state, err := s.syncState(ctx, part)
	if err != nil {
		return nil, err
	}
	if req.GetValidateOnly() || !alarms.SyncNeedsNote(s.Records.Backend, state, run) {
		return &adminv1.ReportSyncResponse{}, nil
	}
	return &adminv1.ReportSyncResponse{}, s.Records.commitNote(ctx, storage.NoteSync{Part: part, Run: run})
}

// syncRunOf validates a report, and returns it in the form that the cluster stores.
func syncRunOf(req *adminv1.ReportSyncRequest) (storage.SyncRun, error) {
	every := req.GetEvery().AsDuration()
	run := storage.SyncRun{
		Host:    oneLine(req.GetHost(), syncHostMax),
		Trouble: oneLine(req.GetTrouble(), syncTroubleMax),
		Every:   lease.Seconds(every / time.Second),
		Trial:   req.GetTrial(),
	}
	switch {
	case run.Host == "":
		return run, api.ErrField("host", "name the machine on which the command ran")
	case run.Trouble == "" && (run.Trial || req.GetTrouble() != ""):
		return run, api.ErrField("trouble", "say why the run has failed")
	case req.GetEvery() != nil && (every < time.Second || every > syncEveryMax):
		return run, api.ErrField("every", "%v is out of range: use an interval from 1s to 8760h", every)
	}
	return run, nil
}

// ForgetSync deletes the stored result.
func (s *Sources) ForgetSync(ctx context.Context, req *adminv1.ForgetSyncRequest,
) (*adminv1.ForgetSyncResponse, error) {
	part := config.PartNamed(req.GetPart())
	state, err := s.syncState(ctx, part)
	if err == nil && part != "" && state == (storage.SyncState{}) {
		err = api.ErrNotFound("part", part, "the cluster knows no run of dhcpctl sync for this part")
	}
	if err == nil && !req.GetValidateOnly() {
		_, err = s.Records.Propose(ctx, syncSubject, storage.NoteSync{Part: part, Forget: true})
	}
	return &adminv1.ForgetSyncResponse{}, err
}

// syncState returns the result of a part, even if another node has just committed it. It fails if the feature
// level is too low for such results.
func (s *Sources) syncState(ctx context.Context, part string) (state storage.SyncState, err error) {
	if why := config.CheckPartName(part); part != "" && why != "" {
		return state, api.ErrField("part", "%s", why)
	}
	if err := api.MayWritePart(ctx, part); err != nil {
		return state, err
	}
	if err := s.Records.Barrier(ctx); err != nil {
		return state, err
	}
	if r, beyond := storage.Beyond(storage.NoteSync{Part: part}, s.Records.Cluster.Level()); beyond {
		return state, api.ErrRefusal("sync", r)
	}
	s.Records.Cluster.Read(func(v storage.View) { state = v.Part(part).Sync() })
	return state, nil
}

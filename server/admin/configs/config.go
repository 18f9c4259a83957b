package configs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/memlimit"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
)

// Service implements ConfigService.
type Service struct {
	adminv1.UnimplementedConfigServiceServer
	api.Backend
	Snapshots api.Snapshots
	Explainer api.Explainer
	// EditSubnets makes edits of subnets and pools, and EditBlocks makes edits of blocks.
	EditSubnets, EditBlocks Editor
	// Rehearsing is a semaphore that allows one rehearsal at a time.
	Rehearsing chan struct{}
	// compared is the text of the latest diff. It is usually applied next, and a large text is slow to parse.
	compared atomic.Pointer[parsedText]
}

// GetConfig returns one revision of a text.
func (s *Service) GetConfig(ctx context.Context, req *adminv1.GetConfigRequest,
) (*adminv1.GetConfigResponse, error) {
	now, err := Current(ctx, s.Backend, req.GetStale())
	if err != nil {
		return nil, err
	}
	part := now.Part(config.PartNamed(req.GetPart()))
	revision := cmp.Or(req.GetRevision(), now.Revision)
	found, ok := RevisionIn(part.droppedFiles, revision)
	if !ok {
		found, ok = part.inForceAt(revision)
	}
	switch {
	case revision == 0:
		return nil, api.ErrNotFound("config", "0", "no configuration yet: apply one")
	case part.Revision == 0, ok && found.Source == "" && part.Name != "":
		return nil, errNoPart("part", req.GetPart())
	case !ok:
		return nil, errNoRevision(revision)
	}
	resp := &adminv1.GetConfigResponse{}
	if resp.Revision, err = revisionWithText(ctx, part.Name, &found); err != nil {
		return nil, err
	}
	for _, stored := range now.parts[1:] {
		h, kept := now.Part(stored.Name).inForceAt(revision)
		if !kept && req.GetAllParts() && stored.Created != 0 && stored.Created <= revision {
			return nil, errNoRevision(revision)
		}
		if h.Source == "" || stored.Name == part.Name {
			continue
		}
		other := revisionOf(ctx, stored.Name, &h)
		if req.GetAllParts() {
			if other, err = revisionWithText(ctx, stored.Name, &h); err != nil {
				return nil, err
			}
		}
		resp.Parts = append(resp.Parts, other)
	}
	return resp, nil
}

// errNoRevision returns the error for a revision that is not stored.
func errNoRevision(revision uint64) error {
	return api.ErrNotFound("revision", strconv.FormatUint(revision, 10),
		"no longer kept: see the list of revisions")
}

// revisionOf converts a revision of a part for the caller, without its text.
func revisionOf(ctx context.Context, part string, h *storage.Revision) *adminv1.Revision {
	return &adminv1.Revision{
		Revision: h.Revision, Author: h.Author, Comment: CommentFor(ctx, h.Comment),
		CreateTime: timestamppb.New(time.Unix(h.Wall, 0)), Part: part,
	}
}

// revisionWithText is revisionOf with the text.
func revisionWithText(ctx context.Context, part string, h *storage.Revision) (*adminv1.Revision, error) {
	if err := memlimit.Reserve(ctx, "the text", int64(len(h.Source))*responseCopies); err != nil {
		return nil, err
	}
	text, err := TextFor(ctx, part, sourceOf(h))
	if err != nil {
		return nil, err
	}
	r := revisionOf(ctx, part, h)
	r.Source = configfile.WithHeading(text, configfile.Origin{Revision: h.Revision, Wall: h.Wall}, h.Author)
	return r, nil
}

// ListRevisions returns the stored revisions, newest first, without their text.
func (s *Service) ListRevisions(ctx context.Context, req *adminv1.ListRevisionsRequest,
) (*adminv1.ListRevisionsResponse, error) {
	now, err := Current(ctx, s.Backend, req.GetStale())
	if err != nil {
		return nil, err
	}
	parts := []storage.Part{now.stored(config.PartNamed(req.GetPart()))}
	switch {
	case req.GetAllParts() && req.GetPart() != "":
		return nil, api.ErrField("part", "cannot be combined with all_parts")
	case req.GetAllParts():
		parts = now.parts
	case parts[0].Name != "" && len(parts[0].History()) == 0:
		return nil, errNoPart("part", req.GetPart())
	}
	var all []*adminv1.Revision
	for _, part := range parts {
		for _, h := range part.History() {
			all = append(all, revisionOf(ctx, part.Name, &h))
		}
	}
	slices.SortStableFunc(all, func(a, b *adminv1.Revision) int {
		return cmp.Compare(b.GetRevision(), a.GetRevision())
	})
	page, next, err := api.PageOf(all, req.GetPageToken(), req.GetPageSize(), func(r *adminv1.Revision) string {
		return fmt.Sprint(r.GetRevision(), r.GetPart())
	})
	if err != nil {
		return nil, err
	}
	if req.GetChanges() {
		if err := reserveHistory(ctx, parts); err != nil {
			return nil, err
		}
		for _, part := range parts {
			DescribeChanges(page, part, now.Config)
		}
	}
	return &adminv1.ListRevisionsResponse{Revisions: page, NextPageToken: next}, nil
}

// ListConfigParts returns the main text and the named parts.
func (s *Service) ListConfigParts(ctx context.Context, req *adminv1.ListConfigPartsRequest,
) (*adminv1.ListConfigPartsResponse, error) {
	now, err := Current(ctx, s.Backend, req.GetStale())
	if err != nil || now.Config == nil {
		return &adminv1.ListConfigPartsResponse{}, err
	}
	resp := &adminv1.ListConfigPartsResponse{}
	for _, t := range now.Config.Texts() {
		resp.Parts = append(resp.Parts, &adminv1.ConfigPart{
			Name:        config.NameOfPart(t.Part),
			SubnetCount: uint32(len(t.Subnets)),
			Revision:    revisionOf(ctx, t.Part, new(now.stored(t.Part).Current())),
		})
	}
	return resp, nil
}

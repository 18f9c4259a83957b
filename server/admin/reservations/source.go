package reservations

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"strings"
	"sync"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/notify"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/receiver"
)

// Sources implements SourceService, and reads the sources that have a URL
// (design/configuration.md#reservation-sources).
type Sources struct {
	adminv1.UnimplementedSourceServiceServer
	Records *Service
	// Identity returns this node's certificate, for servers that request one.
	Identity func() (tls.Certificate, *x509.CertPool, error)

	readers sync.Map // *reader by the name of the source
}

// ListSources returns the sources with their status.
func (s *Sources) ListSources(ctx context.Context, req *adminv1.ListSourcesRequest,
) (*adminv1.ListSourcesResponse, error) {
	if err := s.Records.Readable(ctx, req.GetStale()); err != nil {
		return nil, err
	}
	resp := &adminv1.ListSourcesResponse{}
	for _, one := range alarms.SourceReports(s.Records.Backend) {
		st, at := &one.State.Status, sourceView{Source: one.Source, state: one.State}
		out := &adminv1.Source{
			Name: at.Name, Url: at.URL, Paused: at.state.Paused, Authorized: at.key().Authorization != "",
			Reservations: st.Records, Refused: st.Refused, Digest: st.Digest, Trouble: one.Trouble, Remedy: one.Remedy,
			UpdateTime: s.Records.Wall(at.state.Updated),
		}
		if !api.EditsConfig(ctx) {
			out.Url = config.HideURL(at.URL)
		}
		for line := range strings.FieldsFuncSeq(st.Problems, func(r rune) bool { return r == '\n' }) {
			if remark, is := strings.CutPrefix(line, remarkMark); is {
				out.Remarks = append(out.Remarks, remark)
			} else {
				out.Problems = append(out.Problems, line)
			}
		}
		if at.Name == req.GetName() {
			out.WaitingDevices = s.Records.waitingDevices(at.Name)
		}
		resp.Sources = append(resp.Sources, out)
	}
	return resp, nil
}

// withURL returns the view of a source that must have a URL.
func (s *Sources) withURL(ctx context.Context, name string) (*sourceView, error) {
	at, err := s.Records.viewSource(ctx, name)
	if err == nil && at.URL == "" {
		err = api.ErrState("STATE", name, "source "+name+" has no url: add one to the configuration, or deliver "+
			"the table with dhcpctl import csv FILE --source "+name)
	}
	return at, err
}

// SyncSource reads the URL of a source now.
func (s *Sources) SyncSource(ctx context.Context, req *adminv1.SyncSourceRequest,
) (*adminv1.SyncSourceResponse, error) {
	if req.GetAccept() != "" && api.CallerOf(ctx).Role < access.Editor {
		return nil, api.ErrDenied("%s may not accept removals: that needs the role editor", api.AuthorOf(ctx))
	}
	if _, err := s.withURL(ctx, req.GetName()); err != nil {
		return nil, err
	}
	result, err := s.read(ctx, req)
	return &adminv1.SyncSourceResponse{Result: result}, err
}

// PauseSource pauses or resumes a source.
func (s *Sources) PauseSource(ctx context.Context, req *adminv1.PauseSourceRequest,
) (*adminv1.PauseSourceResponse, error) {
	at, err := s.Records.viewSource(ctx, req.GetName())
	if err == nil && !req.GetValidateOnly() {
		subject := "source " + at.Name + ": paused"
		if req.GetResume() {
			subject = "source " + at.Name + ": resumed"
		}
		_, err = s.Records.Propose(ctx, subject, storage.PauseSource{Name: at.Name, Paused: !req.GetResume()})
		if err == nil && req.GetResume() && alarms.IsUnfinished(at.state.Status.Trouble) {
			at.begun = true
			err = cmp.Or(s.Records.Barrier(ctx), s.Records.note(ctx, at, troubleNote(""), true))
		}
	}
	return &adminv1.PauseSourceResponse{}, err
}

// PutSourceKey sets or deletes the credentials for the URL of a source.
func (s *Sources) PutSourceKey(ctx context.Context, req *adminv1.PutSourceKeyRequest,
) (*adminv1.PutSourceKeyResponse, error) {
	at, err := s.withURL(ctx, req.GetName())
	if err != nil {
		return nil, err
	}
	k := receiver.Key{Receiver: at.Name, Authorization: req.GetAuthorization(), Authority: req.GetAuthority()}
	if why := k.Wrong(); why != "" { // The same limits apply.
		return nil, api.ErrField("key", "%s", strings.ReplaceAll(why, "receiver", "source"))
	}
	if err := notify.CheckAuthority(k.Authority); err != nil {
		return nil, api.ErrField("authority", "%v", err)
	}
	switch token := k.Authorization; {
	case token == "" || strings.Contains(token, " "):
	case strings.HasPrefix(token, "nbt_"):
		k.Authorization = "Bearer " + token
	default:
		k.Authorization = "Token " + token
	}
	c, subject := storage.PutSourceKey{Name: at.Name}, "source key "+at.Name
	if old := at.key(); req.GetDelete() {
		subject += ": deleted"
	} else {
		c.Key = storage.SourceKey{
			Origin: at.Origin(), Authorization: cmp.Or(k.Authorization, old.Authorization),
			Authority: cmp.Or(string(k.Authority), old.Authority),
		}
	}
	if !req.GetValidateOnly() {
		_, err = s.Records.Propose(ctx, subject, c)
	}
	return &adminv1.PutSourceKeyResponse{}, err
}

package events

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/notify"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/history"
	"port67/storage/receiver"
)

const (
	// waitingMin is the minimum age at which an event counts as waiting for a receiver, because delivery
	// progress is recorded only every few seconds.
	waitingMin = 10 * time.Second
	// waitingReads is the maximum number of journal batches that are searched for a waiting event.
	waitingReads = 16
)

// receiverOf returns a configured receiver and its key. The key is nil if there is none.
func receiverOf(v storage.View, name string) (r *config.Receiver, key *receiver.Key) {
	if v.Config() == nil {
		return nil, nil
	}
	for i := range v.Config().Config.Receivers {
		if one := v.Config().Config.Receivers[i]; one.Name == name {
			r = &one
		}
	}
	if k, ok := v.ReceiverKey(name); ok {
		key = &k
	}
	return r, key
}

func errNoReceiver(name string) error {
	return api.ErrNotFound("receiver", name, "not listed under event-receivers in the configuration: dhcpctl "+
		"receiver list shows the configured receivers")
}

// ListReceivers returns the receivers and their delivery progress.
func (s *Service) ListReceivers(ctx context.Context, req *adminv1.ListReceiversRequest,
) (*adminv1.ListReceiversResponse, error) {
	resp := &adminv1.ListReceiversResponse{}
	var noted []receiver.Receiver
	var wishes []*config.Receiver
	err := s.Read(ctx, req.GetStale(), func(v storage.View) {
		for _, at := range v.Receivers() {
			r, key := receiverOf(v, at.Name)
			if r == nil {
				continue
			}
			noted, wishes = append(noted, at), append(wishes, r)
			resp.Receivers = append(resp.Receivers, &adminv1.Receiver{
				Name: r.Name, Target: r.Target(), LogIndex: at.Index, Trouble: at.Why, Stopped: at.Stopped,
				Dropped: at.Dropped, Signed: key != nil && len(key.Secrets) > 0,
				Authorized: key != nil && key.Authorization != "",
			})
		}
	})
	for i, r := range resp.Receivers {
		if !api.EditsConfig(ctx) {
			r.Target = config.HideURL(r.GetTarget())
		}
		if noted[i].Since != 0 {
			r.TroubleTime = timestamppb.New(s.Date(noted[i].Since))
		}
		r.WaitingTime = s.waitingFor(wishes[i], noted[i].Place)
	}
	return resp, err
}

// waitingFor returns the time of the oldest event in this node's journal that was not delivered to a
// receiver.
func (s *Service) waitingFor(r *config.Receiver, at receiver.Place) *timestamppb.Timestamp {
	next, err := s.Journal.Follow(history.Position{Index: at.Index, Ordinal: at.Ordinal})
	for range waitingReads {
		if err != nil {
			return nil
		}
		var list []history.Entry
		list, err = next()
		for i := range list {
			if notify.Wants(r, &list[i]) {
				if time.Since(time.Unix(list[i].Wall, 0)) < waitingMin {
					return nil
				}
				return api.TimeOf(list[i].Wall)
			}
		}
		if len(list) == 0 {
			return nil
		}
	}
	return nil
}

// TestReceiver sends an event to a receiver.
func (s *Service) TestReceiver(ctx context.Context, req *adminv1.TestReceiverRequest,
) (*adminv1.TestReceiverResponse, error) {
	var r *config.Receiver
	var key *receiver.Key
	err := s.Read(ctx, false, func(v storage.View) { r, key = receiverOf(v, req.GetName()) })
	switch {
	case err != nil:
		return nil, err
	case r == nil:
		return nil, errNoReceiver(req.GetName())
	}
	now := time.Now()
	resp := &adminv1.TestReceiverResponse{}
	if err := s.Test(ctx, r, key, &adminv1.Event{
		Kind: adminv1.EventKind_EVENT_KIND_TEST, Time: timestamppb.New(now),
		Id:   fmt.Sprintf("test-%d", now.UnixNano()),
		Text: "test from node " + s.SelfName() + ", by " + api.AuthorOf(ctx),
	}); err != nil {
		resp.Trouble = err.Error()
	}
	return resp, nil
}

// ResumeReceiver resumes the delivery of events to a receiver.
func (s *Service) ResumeReceiver(ctx context.Context, req *adminv1.ResumeReceiverRequest,
) (*adminv1.ResumeReceiverResponse, error) {
	name, resp := req.GetName(), &adminv1.ResumeReceiverResponse{}
	var r *config.Receiver
	if err := s.Read(ctx, false, func(v storage.View) { r, _ = receiverOf(v, name) }); err != nil {
		return nil, err
	}
	if r == nil {
		return nil, errNoReceiver(name)
	}
	_, err := s.Submit(ctx, "receiver "+name, storage.ResumeReceiver{Receiver: name}, req.GetValidateOnly())
	return resp, err
}

// PutReceiverKey sets the credentials for a receiver.
func (s *Service) PutReceiverKey(ctx context.Context, req *adminv1.PutReceiverKeyRequest,
) (*adminv1.PutReceiverKeyResponse, error) {
	k := receiver.Key{
		Receiver: req.GetName(), Authorization: req.GetAuthorization(), Authority: req.GetAuthority(),
	}
	if len(req.GetSecret()) > 0 {
		k.Secrets = [][]byte{req.GetSecret()}
	}
	if why := k.Wrong(); why != "" {
		return nil, api.ErrField("key", "%s", why)
	}
	if err := notify.CheckAuthority(k.Authority); err != nil {
		return nil, api.ErrField("authority", "%v", err)
	}
	resp := &adminv1.PutReceiverKeyResponse{}
	_, err := s.Submit(ctx, "receiver key "+k.Receiver, storage.PutReceiverKey{Key: k}, req.GetValidateOnly())
	return resp, err
}

// DeleteReceiverKey deletes the key of a receiver.
func (s *Service) DeleteReceiverKey(ctx context.Context, req *adminv1.DeleteReceiverKeyRequest,
) (*adminv1.DeleteReceiverKeyResponse, error) {
	name, known := req.GetName(), false
	if err := s.Read(ctx, false, func(v storage.View) { _, known = v.ReceiverKey(name) }); err != nil {
		return nil, err
	}
	resp := &adminv1.DeleteReceiverKeyResponse{}
	if !known {
		return nil, api.ErrNotFound("receiver key", name, "not found: dhcpctl receiver list shows which receivers "+
			"have a key")
	}
	_, err := s.Submit(ctx, "receiver key "+name, storage.DeleteReceiverKey{Receiver: name},
		req.GetValidateOnly())
	return resp, err
}

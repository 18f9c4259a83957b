package devices

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/dhcp/classify"
	"port67/storage/config"
	"port67/storage/configfile"
)

// ListDeviceBlocks returns a page of the blocked devices.
func (s *Service) ListDeviceBlocks(ctx context.Context, req *adminv1.ListDeviceBlocksRequest,
) (*adminv1.ListDeviceBlocksResponse, error) {
	s = s.served()
	now, err := configs.Current(ctx, s.Backend, true)
	if err != nil {
		return nil, err
	}
	page, next, err := api.PageOf(blocksIn(now.Config), req.GetPageToken(), req.GetPageSize(),
		func(b block) string { return b.class })
	resp := &adminv1.ListDeviceBlocksResponse{NextPageToken: next}
	if err != nil || len(page) == 0 {
		return resp, err
	}
	listed := map[deviceIdentifier]*adminv1.DeviceBlock{}
	for i := range page {
		out := page[i].message()
		resp.Blocks = append(resp.Blocks, out)
		for _, id := range page[i].identifiers {
			listed[id] = out
		}
	}
	r, err := s.roster(ctx)
	if err != nil {
		return nil, err
	}
	for d := range r.all(false) {
		if out := listed[deviceIdentifier{d.identity.by, d.identity.id}]; out != nil {
			out.Name = cmp.Or(out.GetName(), d.name)
		}
	}
	return resp, nil
}

// DraftDeviceBlock returns the current configuration text with a device blocked or unblocked.
func (s *Service) DraftDeviceBlock(ctx context.Context, req *adminv1.DraftDeviceBlockRequest,
) (*adminv1.DraftDeviceBlockResponse, error) {
	reason, err := parseReason(req.GetReason())
	if err != nil {
		return nil, err
	}
	now, err := configs.Current(ctx, s.Backend, false)
	if err != nil {
		return nil, err
	}
	if now.Config == nil {
		return nil, api.ErrNotFound("config", "0", "no configuration yet: apply one")
	}
	if err := configs.ReserveText(ctx, now.Source, 1); err != nil {
		return nil, err
	}
	if req.GetUnblock() {
		return s.draftUnblock(ctx, &now, req.GetDevice())
	}
	t, err := s.targetOf(ctx, req.GetDevice())
	if err != nil {
		return nil, err
	}
	b := t.blockIn(now.Config)
	isNew := b == nil
	if isNew {
		b = &block{class: freeName(now.Config, t.identifiers[0])}
	}
	b.add(t.identifiers)
	b.reason = cmp.Or(reason, b.reason)
	var source string
	var edited bool
	if isNew {
		source, edited = b.at.Add(now.Source, b.yaml())
	} else {
		source, edited = b.at.Set(now.Source, "test", configfile.Quoted(b.test()))
	}
	if err := checkDraft(now.Config, source, edited, b, b.test()); err != nil {
		return nil, err
	}
	return &adminv1.DraftDeviceBlockResponse{
		Source:   source,
		Revision: now.Revision,
		Block:    b.message(),
		Notes:    blockNotes(b, t),
		Comment:  strings.TrimSuffix("block "+b.identifiers[0].String()+": "+b.reason, ": "),
	}, nil
}

// draftUnblock removes the block that words name, by its class or by its device.
func (s *Service) draftUnblock(ctx context.Context, now *configs.State, words string,
) (*adminv1.DraftDeviceBlockResponse, error) {
	var b *block
	all := blocksIn(now.Config)
	if i := slices.IndexFunc(all, func(b block) bool { return b.class == textfile.Trim(words) }); i >= 0 {
		b = &all[i]
		words = b.identifiers[0].String()
	}
	t, err := s.targetOf(ctx, words)
	if err != nil && b == nil {
		return nil, err
	}
	t = cmp.Or(t, &target{}) // A class can be removed even if its device is ambiguous.
	b = cmp.Or(b, t.blockIn(now.Config))
	if b == nil {
		return nil, api.ErrNotFound("block", t.identifiers[0].String(), "not in the list of blocked "+
			"devices: if a class of your own ignores the device, change that class in the configuration")
	}
	source, edited := b.at.Remove(now.Source)
	if err := checkDraft(now.Config, source, edited, b, ""); err != nil {
		return nil, err
	}
	return &adminv1.DraftDeviceBlockResponse{
		Source:   source,
		Revision: now.Revision,
		Block:    b.message(),
		Notes:    unblockNotes(now.Config, b, t.known),
		Comment:  "unblock " + b.identifiers[0].String(),
	}, nil
}

// checkDraft returns an error unless source was edited, is valid, and differs from old only in the class of
// b. That class must have this test, or be absent if test is empty.
func checkDraft(old *config.Config, source string, edited bool, b *block, test string) error {
	byHand := api.ErrState("TEXT", "config", fmt.Sprintf("the class %s cannot be changed here, because of the "+
		"layout of the configuration text: change it in the text", b.class))
	if !edited {
		return byHand
	}
	c, problems := configfile.Decode("config", []byte(source), classify.Accept)
	if len(problems) > 0 {
		return api.ErrState("STATE", b.class, fmt.Sprintf("after this change of the class %s, the configuration "+
			"would be invalid: %s: %s", b.class, problems[0].Path, problems[0].Text))
	}
	written := ""
	if i := slices.IndexFunc(c.Classes, func(k config.Class) bool { return k.Name == b.class }); i >= 0 {
		written = c.Classes[i].Test
	}
	class := &config.Step{Kind: config.StepClass, Name: b.class}
	elsewhere := func(change config.Change) bool { return !change.At.Within(class) }
	c.CopyPins(old)
	if written != test || slices.ContainsFunc(config.Diff(old, c, nil).Changes, elsewhere) {
		return byHand
	}
	return nil
}

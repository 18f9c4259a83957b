package devices

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"port67/internal/feature"
	"port67/internal/humanize"
	"port67/internal/memlimit"
	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/admin/leases"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/blocklist"
	"port67/storage/configfile"
	"port67/storage/lease"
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

// DraftDeviceBlock returns the current main text with a device blocked or unblocked.
func (s *Service) DraftDeviceBlock(ctx context.Context, req *adminv1.DraftDeviceBlockRequest,
) (*adminv1.DraftDeviceBlockResponse, error) {
	now, err := configs.Current(ctx, s.Backend, false)
	if err != nil {
		return nil, err
	}
	d := &blockDraft{now: &now, Next: now.Next()}
	resp, err := s.editBlock(ctx, d, req)
	if err != nil {
		return nil, err
	}
	resp.Source, resp.Revision, err = configs.DraftFor(ctx, &now, &d.Next)
	return resp, err
}

// EditBlocks is the configs.Editor for blocks.
func (s *Service) EditBlocks(ctx context.Context, now *configs.State, next configs.Next,
	edits []*adminv1.ConfigEdit,
) (configs.Next, []string, error) {
	d := &blockDraft{now: now, Next: next}
	for _, e := range edits {
		if _, err := s.editBlock(ctx, d, e.GetBlock()); err != nil {
			return next, nil, err
		}
	}
	return d.Next, nil, nil
}

// blockDraft is a configuration whose blocks are being changed.
type blockDraft struct {
	configs.Next
	now *configs.State
}

// source returns the main text so far.
func (d *blockDraft) source() string { return d.Source(d.now, "") }

// blockRequest has the fields of a draft and of an edit.
type blockRequest interface {
	GetDevice() string
	GetReason() string
	GetUnblock() bool
	GetTable() []byte
}

// editBlock changes d, and describes the change.
func (s *Service) editBlock(ctx context.Context, d *blockDraft, req blockRequest,
) (*adminv1.DraftDeviceBlockResponse, error) {
	reason, err := parseReason(req.GetReason())
	if err != nil {
		return nil, err
	}
	if d.Config == nil {
		return nil, api.ErrNotFound("config", "0", "no configuration yet: apply one")
	}
	ctx, release := memlimit.Step(ctx)
	defer release()
	if err := configs.ReserveText(ctx, d.source(), 1); err != nil {
		return nil, err
	}
	switch hasTable := len(req.GetTable()) > 0; {
	case hasTable && (req.GetUnblock() || req.GetDevice() != ""):
		return nil, api.ErrField("table", "cannot be combined with device or unblock")
	case hasTable:
		return s.draftTable(ctx, d, req.GetTable(), reason)
	case req.GetUnblock():
		return s.draftUnblock(ctx, d, req.GetDevice())
	}
	return s.draftBlock(ctx, d, req.GetDevice(), reason)
}

// checkLevel returns an error if the cluster's feature level does not allow a block of id.
func (s *Service) checkLevel(field string, id blocklist.Identifier, needsGUID bool) error {
	var level uint32
	s.Cluster.Read(func(v storage.View) { level = v.Level() })
	refusal := func(what string, needed int) error {
		return api.ErrRefusal(field, storage.Result{Refusal: storage.WrongLevel, Detail: fmt.Sprintf(
			"blocking %s needs feature level %d: upgrade all nodes to this release, then run "+
				"dhcpctl cluster upgrade finalize", what, needed)})
	}
	switch {
	case id.IsPrefix && level < feature.PrefixBlocks:
		return refusal("a vendor prefix", feature.PrefixBlocks)
	case needsGUID && level < feature.GUIDs:
		return refusal("an InfiniBand port", feature.GUIDs)
	}
	return nil
}

// draftBlock adds or changes the block of the device or the vendor prefix that text names.
func (s *Service) draftBlock(ctx context.Context, d *blockDraft, text, reason string,
) (*adminv1.DraftDeviceBlockResponse, error) {
	t, err := s.targetOf(ctx, text)
	if err != nil {
		return nil, err
	}
	if err := s.checkLevel("device", t.first(), t.needsGUID()); err != nil {
		return nil, err
	}
	b := t.blockIn(indexBlocks(d.Config))
	isNew := b == nil
	if isNew {
		b = &block{class: blocklist.NamesIn(d.Config).NewClass(t.first(), "").Name, vendor: t.vendor}
	}
	b.add(t.identifiers)
	b.reason = cmp.Or(reason, b.reason)
	var source string
	var edited bool
	if isNew {
		source, edited = b.at.Add(d.source(), b.yaml())
	} else {
		source, edited = b.at.Set(d.source(), "test", configfile.Quoted(b.test()))
	}
	if err := d.accept(source, edited, b, b.test()); err != nil {
		return nil, err
	}
	return &adminv1.DraftDeviceBlockResponse{
		Block:   b.message(),
		Notes:   blockNotes(b, t, s.Cluster.Wall(d.now.Now)),
		Comment: strings.TrimSuffix("block "+b.key()+": "+b.reason, ": "),
	}, nil
}

// draftUnblock removes the block that text names, by its class or by its device.
func (s *Service) draftUnblock(ctx context.Context, d *blockDraft, text string,
) (*adminv1.DraftDeviceBlockResponse, error) {
	var b *block
	all := blocksIn(d.Config)
	if i := slices.IndexFunc(all, func(b block) bool { return b.class == textfile.Trim(text) }); i >= 0 {
		b = &all[i]
		text = b.key()
	}
	t, err := s.targetOf(ctx, text)
	if err != nil && b == nil {
		return nil, err
	}
	t = cmp.Or(t, &target{}) // A class can be removed even if its device is ambiguous.
	index := indexBlocks(d.Config)
	b = cmp.Or(b, t.blockIn(index))
	ofVendor := index.ofVendor(t.identifiers)
	if b == nil && ofVendor != nil {
		return nil, api.ErrNotFound("block", t.first().String(), "the device has no block of its own, but its "+
			"vendor prefix has: to unblock all devices with that prefix, run "+ofVendor.deleteCommand())
	}
	if b == nil {
		return nil, api.ErrNotFound("block", t.first().String(), "not in the list of blocked "+
			"devices: if a class of your own ignores the device, change that class in the configuration")
	}
	notes := unblockNotes(d.Config, b, ofVendor, t.known)
	source, edited := b.at.Remove(d.source())
	if err := d.accept(source, edited, b, ""); err != nil {
		return nil, err
	}
	return &adminv1.DraftDeviceBlockResponse{
		Block:   b.message(),
		Notes:   notes,
		Comment: "unblock " + b.key(),
	}, nil
}

// accept makes source the main text of d, if it was edited, is valid, and differs only in the class of b.
// That class must have this test, or be absent if test is empty.
func (d *blockDraft) accept(source string, edited bool, b *block, test string) error {
	old := d.Config
	byHand := api.ErrState("TEXT", "config", fmt.Sprintf("the class %s cannot be changed here, because of the "+
		"layout of the configuration text: change it in the text", b.class))
	if !edited {
		return byHand
	}
	c, problems := d.Site(d.now).Decode([]configfile.File{{Name: "config", Text: source}}, nil,
		configs.AcceptAfter(old))
	if len(problems) > 0 {
		return api.ErrState("STATE", b.class, fmt.Sprintf("after this change of the class %s, the configuration "+
			"would be invalid: %s: %s", b.class, problems[0].Path, problems[0].Text))
	}
	written := ""
	if i := slices.IndexFunc(c.Classes, func(k config.Class) bool { return k.Name == b.class }); i >= 0 {
		written = c.Classes[i].Test
	}
	class := &config.Step{Kind: config.StepClass, Name: b.class}
	elsewhere := func(change config.Change) bool { return !change.At.Within(class) && !change.MayBeFilled() }
	c.CopyPins(old)
	if written != test || slices.ContainsFunc(config.Diff(old, c, nil).Changes, elsewhere) {
		return byHand
	}
	d.Next = d.With(c, "", source)
	return nil
}

// block is a class that keeps one device, or the devices of one vendor, from being answered (see package
// storage/config/blocklist).
type block struct {
	at          configfile.ClassAt
	class       string
	identifiers []deviceIdentifier // hardware addresses first, and then DUIDs
	vendor      string             // the octets of a vendor prefix, if there are no identifiers
	reason      string
}

// blockable converts a hardware address or a DUID.
func blockable(id deviceIdentifier) blocklist.Identifier {
	return blocklist.Identifier{IsDUID: id.kind == byDUID, Value: id.value}
}

// blocked returns the identifiers of the class.
func (b *block) blocked() (ids []blocklist.Identifier) {
	if b.vendor != "" {
		return []blocklist.Identifier{{IsPrefix: true, Value: b.vendor}}
	}
	for _, id := range b.identifiers {
		ids = append(ids, blockable(id))
	}
	return ids
}

// key returns the words that name b in a request.
func (b *block) key() string { return b.blocked()[0].String() }

// deleteCommand returns the command that removes b. The quotes keep a shell from expanding the *.
func (b *block) deleteCommand() string {
	if b.vendor != "" {
		return "dhcpctl block delete '" + b.key() + "'"
	}
	return "dhcpctl block delete " + b.key()
}

// test returns the expression of the class.
func (b *block) test() string { return blocklist.Test(b.blocked(), b.reason) }

// yaml returns the class as an element of classes, without the dash.
func (b *block) yaml() string {
	return "name: " + b.class + "\ntest: " + configfile.Quoted(b.test()) + "\nignore: on"
}

// blockOf reads a class as a block. It returns false for any other class.
func blockOf(c *config.Class) (block, bool) {
	ids, reason := blocklist.Read(c)
	b := block{class: c.Name, reason: reason}
	for _, id := range ids {
		switch {
		case id.IsPrefix:
			b.vendor = id.Value
		case id.IsDUID:
			b.add([]deviceIdentifier{{byDUID, id.Value}})
		default:
			b.add([]deviceIdentifier{{byHardware, id.Value}})
		}
	}
	return b, len(ids) > 0
}

// blocksIn returns the blocks of a configuration, which may be nil.
func blocksIn(c *config.Config) (all []block) {
	if c == nil {
		return nil
	}
	for i := range c.Classes {
		if b, ok := blockOf(&c.Classes[i]); ok {
			b.at = configfile.ClassAt(i)
			all = append(all, b)
		}
	}
	return all
}

// withoutOtherBlocks removes the blocks of other devices from the classes of an explanation, because there
// may be hundreds.
func withoutOtherBlocks(classes []*adminv1.ExplainClass, c *config.Config) []*adminv1.ExplainClass {
	isBlock := map[string]bool{}
	for _, b := range blocksIn(c) {
		isBlock[b.class] = true
	}
	return slices.DeleteFunc(classes, func(k *adminv1.ExplainClass) bool {
		return isBlock[k.GetName()] && k.GetVerdict() == "false"
	})
}

// nameBlock replaces the general words about an ignored client in x, if a block is the only cause.
func nameBlock(x *adminv1.ExplainResponse, c *config.Config) {
	if x.GetOutcome() != outcome.Filtered.String() {
		return
	}
	names := ignoringClasses(x, c)
	for _, b := range blocksIn(c) {
		if slices.Equal(names, []string{b.class}) {
			x.OutcomeMeaning = "The device is blocked."
			x.OutcomeRemedy = "If the device should be served, unblock it: " + b.deleteCommand()
			if b.vendor != "" {
				x.OutcomeMeaning = "The device is blocked by its vendor prefix."
				x.OutcomeRemedy = "If all devices with this prefix should be served, unblock it: " + b.deleteCommand()
			}
			x.OutcomeAdvice = new(x.GetOutcomeRemedy())
		}
	}
}

// hasEnded reports whether a lease has ended for its client at the time now. The lease stays bound until its
// booking ends.
func hasEnded(l *adminv1.Lease, now time.Time) bool {
	return l.GetEndTime() != nil && !l.GetEndTime().AsTime().After(now)
}

// endBlockedLeases turns the ended leases of blocked devices into past leases. Any other device may have
// renewed its lease at a node that has forgotten the renewal since.
func (s *Service) endBlockedLeases(ctx context.Context, r *roster) {
	blocks := indexBlocks(r.now.Config)
	if len(blocks) == 0 {
		return
	}
	var traces []*trace
	var held []*adminv1.Lease
	for i := range r.traces[:r.leases] {
		t := &r.traces[i]
		if t.kind != boundLease || blocks.of(deviceIdentifier{t.by, t.id}) == nil {
			continue
		}
		var l lease.Lease
		s.Cluster.Read(func(v storage.View) { l, _ = v.Lease(t.addr) })
		traces = append(traces, t)
		held = append(held, s.LeaseOf(&l, r.now.Compiled, r.now.Now))
	}
	leases.AddHeard(ctx, s.Backend, held)
	now := s.Cluster.Wall(r.now.Now)
	for i, l := range held {
		if hasEnded(l, now) {
			traces[i].kind = pastLease
		}
	}
}

// blockIndex finds a block by any of its identifiers.
type blockIndex map[blocklist.Identifier]*block

func indexBlocks(c *config.Config) blockIndex {
	index := blockIndex{}
	all := blocksIn(c)
	for i := range all {
		for _, id := range all[i].blocked() {
			index[id] = &all[i]
		}
	}
	return index
}

// of returns the block of the first identifier that has one, or else that of a vendor prefix, or nil.
func (x blockIndex) of(ids ...deviceIdentifier) *block {
	for _, id := range ids {
		if b := x[blockable(id)]; b != nil && (id.kind == byHardware || id.kind == byDUID) {
			return b
		}
	}
	return x.ofVendor(ids)
}

// ofVendor returns the block of the longest vendor prefix of the first card that has one, or nil.
func (x blockIndex) ofVendor(ids []deviceIdentifier) *block {
	for _, id := range ids {
		if id.kind != byHardware {
			continue
		}
		for _, prefix := range blocklist.OfCard(id.value)[1:] {
			if b := x[prefix]; b != nil {
				return b
			}
		}
	}
	return nil
}

// add adds the identifiers that b lacks.
func (b *block) add(ids []deviceIdentifier) {
	for _, id := range ids {
		if !slices.Contains(b.identifiers, id) {
			b.identifiers = append(b.identifiers, id)
		}
	}
	slices.SortStableFunc(b.identifiers, func(x, y deviceIdentifier) int { return cmp.Compare(x.kind, y.kind) })
}

// words returns the identifiers of one kind as text.
func (b *block) words(kind identifierKind) (all []string) {
	for _, id := range b.identifiers {
		if id.kind == kind && kind == byDUID {
			all = append(all, hex.EncodeToString([]byte(id.value)))
		} else if id.kind == kind {
			all = append(all, id.String())
		}
	}
	return all
}

// message converts b, which may be nil, for the API.
func (b *block) message() *adminv1.DeviceBlock {
	if b == nil {
		return nil
	}
	out := &adminv1.DeviceBlock{
		Class:             b.class,
		HardwareAddresses: b.words(byHardware),
		Duids:             b.words(byDUID),
		Reason:            b.reason,
		Key:               b.key(),
	}
	if b.vendor != "" {
		out.HardwarePrefix = b.key()
	}
	return out
}

// parseReason returns a reason as a block can hold it.
func parseReason(text string) (string, error) {
	text = blocklist.CleanReason(text)
	if n := utf8.RuneCountInString(text); n > blocklist.ReasonMax {
		return "", api.ErrField("reason", "%d characters long, but the maximum is %d", n, blocklist.ReasonMax)
	}
	return text, nil
}

// cardsOnlyNote says what a block without a DUID means for DHCPv6.
const cardsOnlyNote = "DHCPv6 is blocked only where the nodes see the hardware address: on their own " +
	"links, and behind relay agents that add it (option 79)."

// blockNotes says what the block b means for the device t.
func blockNotes(b *block, t *target, now time.Time) []string {
	if b.vendor != "" {
		return []string{"All devices with the prefix " + b.key() + " are blocked, even if they have a " +
			"reservation. They can use their running leases, but cannot renew them.", cardsOnlyNote}
	}
	notes := []string{leaseNote(b, t.known, now)}
	if len(t.known.GetReservations()) > 0 {
		notes = append(notes, "The reservations stay, but a blocked device does not get its reserved address.")
	}
	if slices.ContainsFunc(t.known.GetReservations(), (*adminv1.Reservation).GetRarp) {
		notes = append(notes, "RARP requests are still answered. Remove rarp from the reservation to end that.")
	}
	notes = append(notes, ipv6Note(b))
	if len(t.otherCards) > 0 {
		notes = append(notes, fmt.Sprintf("Not blocked: %s, with the same DUID or client identifier. If that is "+
			"the same machine, block each hardware address.", humanize.Commas(t.otherCards, deviceIdentifier.String)))
	}
	return notes
}

// leaseNote says how long a blocked device keeps its addresses. d may be nil.
func leaseNote(b *block, d *adminv1.Device, now time.Time) string {
	var kept []string
	for _, l := range d.GetLeases() {
		card := l.GetHardwareAddress()
		blocked := card == "" || slices.Contains(b.words(byHardware), card)
		if l.GetStatus() != adminv1.LeaseStatus_LEASE_STATUS_BOUND || !blocked || hasEnded(l, now) {
			continue
		}
		until := "permanently"
		if end := cmp.Or(l.GetEndTime(), l.GetBookedTime()); end != nil {
			until = "until " + end.AsTime().Format("2006-01-02 15:04 UTC")
		}
		kept = append(kept, l.GetAddress()+" "+until)
	}
	const limit = " A block does not disconnect the device: to do that, use its switch or access point."
	if len(kept) == 0 {
		return "The device has no running lease, and gets none." + limit
	}
	return "The device can use " + humanize.List(kept, "and") + ", but cannot renew a lease." + limit
}

func ipv6Note(b *block) string {
	const slaac = " Addresses from router advertisements (SLAAC) are not affected."
	duids := humanize.List(b.words(byDUID), "and")
	switch {
	case b.identifiers[0].kind == byDUID:
		return "Only DHCPv6 is blocked, by the DUID " + duids + ". For DHCPv4, block the hardware address of the " +
			"device too." + slaac
	case duids != "":
		return "DHCPv6 is blocked too, by the hardware address and by the DUID " + duids + "." + slaac
	}
	return cardsOnlyNote + " If the device still gets a DHCPv6 lease, block the address of that lease " +
		"too." + slaac
}

// unblockNotes says what the removal of b from c means for the device d, which may be nil. ofVendor is the
// block of the device's vendor prefix, or nil.
func unblockNotes(c *config.Config, b, ofVendor *block, d *adminv1.Device) []string {
	var others []string
	if ofVendor != nil {
		others = append(others, ofVendor.class)
	}
	for _, f := range d.GetForecasts() {
		for _, name := range ignoringClasses(f.GetExplanation(), c) {
			if name != b.class && !slices.Contains(others, name) {
				others = append(others, name)
			}
		}
	}
	effect := "The device is answered again when it next asks, in DHCPv4 and DHCPv6. If it has stopped " +
		"asking, restart it."
	if b.vendor != "" {
		effect = "All devices with the prefix " + b.key() + " are answered again when they next ask, unless " +
			"another block or class applies to them."
	}
	if len(others) > 0 {
		effect = "The device is still not answered, because it is also in the class " +
			strings.Join(others, ", ") + "."
	}
	return []string{effect, "If you keep the configuration in a file elsewhere, remove the class " + b.class +
		" from that file too. Otherwise applying the file blocks the device again."}
}

// target is the device or the vendor prefix that a request blocks or unblocks.
type target struct {
	vendor      string             // the octets of a vendor prefix; the other fields are then empty
	identifiers []deviceIdentifier // its cards, and the DUIDs that no other card uses
	otherCards  []deviceIdentifier // they share an identifier with it, and may belong to another machine
	known       *adminv1.Device
}

// first returns the identifier that names t.
func (t *target) first() blocklist.Identifier {
	if t.vendor != "" {
		return blocklist.Identifier{IsPrefix: true, Value: t.vendor}
	}
	return blockable(t.identifiers[0])
}

// needsGUID reports whether t is named by a GUID that the device does not send as its hardware address.
func (t *target) needsGUID() bool {
	id := t.first()
	inLease := func(l *adminv1.Lease) bool { return l.GetHardwareAddress() == id.String() }
	inMessage := func(m *adminv1.LastMessage) bool { return m.GetHardwareAddress() == id.String() }
	return !id.IsDUID && len(id.Value) == lease.GUIDLen &&
		!slices.ContainsFunc(t.known.GetLeases(), inLease) &&
		!slices.ContainsFunc(t.known.GetLastMessages(), inMessage)
}

// identifierIn returns the hardware address or the DUID that text spells out.
func identifierIn(text string) (deviceIdentifier, bool) {
	c, ok := api.ParseWholeClient(text)
	if !ok {
		return deviceIdentifier{}, false
	}
	id := (&deviceQuery{client: c}).identifiers()[0]
	return id, id.kind == byHardware || id.kind == byDUID && !isBare(text)
}

// isBare reports whether text has only hex digits and separators. A mistyped hardware address may look like
// a DUID.
func isBare(text string) bool {
	_, err := config.ParseHardware(text)
	return err == nil
}

// targetOf returns the device that text names. Only a hardware address or a DUID can name an unknown device.
func (s *Service) targetOf(ctx context.Context, text string) (*target, error) {
	text = textfile.Trim(text)
	if text == "" {
		return nil, api.ErrField("device", "missing: give the hardware address or the name of a device")
	}
	if blocklist.IsPattern(text) {
		prefix, err := blocklist.ParsePrefix(text)
		if err != nil {
			return nil, api.ErrField("device", "%v", err)
		}
		return &target{vendor: prefix.Value}, nil
	}
	id, spelt := identifierIn(text)
	if !spelt {
		_, d, err := s.named(ctx, "device", text, (*roster).presentAs)
		if err != nil {
			return nil, err
		}
		id = deviceIdentifier{d.identity.by, d.identity.id}
	}
	if id.kind != byHardware && id.kind != byDUID {
		return nil, api.ErrField("device", "%.80q has neither a known hardware address nor a DUID: give its "+
			"hardware address, or write a class with ignore: on", text)
	}
	_, g, err := s.findDevices(ctx, &adminv1.FindDevicesRequest{Search: id.String()})
	if err != nil {
		return nil, err
	}
	d := g.of[id]
	if d == nil { // The search has found the text within the identifiers of other devices.
		return &target{identifiers: []deviceIdentifier{id}}, nil
	}
	t := d.target(id)
	if len(t.otherCards) > 0 && (!spelt || id.kind != byHardware) {
		return nil, api.ErrField("device", "%.80q has several hardware addresses, which may belong to several "+
			"machines: use one of %s", text, api.Candidates(d.cards(), deviceIdentifier.String))
	}
	return t, nil
}

// blockIn returns the block of t, or nil. The block of another card with the same DUID is not that of t.
func (t *target) blockIn(index blockIndex) *block {
	if t.vendor != "" {
		return index[t.first()]
	}
	for _, id := range t.identifiers {
		b := index[blockable(id)]
		if b != nil && (id == t.identifiers[0] || id.kind == byHardware || b.identifiers[0].kind == byDUID) {
			return b
		}
	}
	return nil
}

// cards returns the hardware addresses of the device.
func (d *device) cards() []deviceIdentifier {
	return slices.DeleteFunc(slices.Clone(d.identifiers), func(id deviceIdentifier) bool {
		return id.kind != byHardware
	})
}

// target returns the identifiers that certainly belong to the same machine as id. Cards belong together if
// one reservation lists them. A common DUID does not prove that, because cloned machines share it.
func (d *device) target(id deviceIdentifier) *target {
	cards := d.cards()
	if id.kind != byHardware && len(cards) > 0 {
		id = cards[0]
	}
	own := block{identifiers: []deviceIdentifier{id}}
	for _, r := range d.out.GetReservations() {
		if id.kind != byHardware || !slices.Contains(r.GetHardware(), id.String()) {
			continue
		}
		for _, text := range r.GetHardware() {
			if card, err := config.ParseHardware(text); err == nil {
				own.add([]deviceIdentifier{{byHardware, string(card)}})
			}
		}
	}
	others := slices.DeleteFunc(cards, func(card deviceIdentifier) bool {
		return slices.Contains(own.identifiers, card)
	})
	for _, duid := range d.identifiers {
		if duid.kind == byDUID && len(others) == 0 {
			own.add([]deviceIdentifier{duid})
		}
	}
	return &target{identifiers: own.identifiers, otherCards: others, known: d.out}
}

package devices

import (
	"context"
	"slices"

	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage/config"
)

// target is the device that a request blocks or unblocks.
type target struct {
	identifiers []deviceIdentifier // its cards, and the DUIDs that no other card uses
	otherCards  []deviceIdentifier // they share an identifier with it, and may belong to another machine
	known       *adminv1.Device
}

// identifierIn returns the hardware address or the DUID that words spell out.
func identifierIn(words string) (deviceIdentifier, bool) {
	c, ok := api.ParseWholeClient(words)
	if !ok {
		return deviceIdentifier{}, false
	}
	id := (&deviceQuery{client: c}).identifiers()[0]
	return id, id.kind == byHardware || id.kind == byDUID && !isBare(words)
}

// isBare reports whether words are only hex digits and separators. A mistyped hardware address may look like
// a DUID.
func isBare(words string) bool {
	_, err := config.ParseHardware(words)
	return err == nil
}

// targetOf returns the device that words name. Only a hardware address or a DUID can name an unknown device.
func (s *Service) targetOf(ctx context.Context, words string) (*target, error) {
	words = textfile.Trim(words)
	if words == "" {
		return nil, api.ErrField("device", "missing: give the hardware address or the name of a device")
	}
	id, spelt := identifierIn(words)
	if !spelt {
		_, d, err := s.named(ctx, "device", words, (*roster).presentAs)
		if err != nil {
			return nil, err
		}
		id = deviceIdentifier{d.identity.by, d.identity.id}
	}
	if id.kind != byHardware && id.kind != byDUID {
		return nil, api.ErrField("device", "%.80q has neither a known hardware address nor a DUID: give its "+
			"hardware address, or write a class with ignore: on", words)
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
			"machines: use one of %s", words, api.Candidates(d.cards(), deviceIdentifier.String))
	}
	return t, nil
}

// blockIn returns the block of t, or nil. The block of another card with the same DUID is not that of t.
func (t *target) blockIn(c *config.Config) *block {
	index := indexBlocks(c)
	for _, id := range t.identifiers {
		b := index[id]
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
		for _, words := range r.GetHardware() {
			if card, err := config.ParseHardware(words); err == nil {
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

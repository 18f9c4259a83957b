package devices

import (
	"cmp"
	"context"
	"encoding/hex"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/gopacket/gopacket/macs"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/reservationapi"
	"port67/server/dhcp/outcome"
	"port67/storage/config"
	"port67/storage/lease"
)

// ListDevices returns a page of devices.
func (s *Service) ListDevices(ctx context.Context, req *adminv1.ListDevicesRequest,
) (*adminv1.ListDevicesResponse, error) {
	size, err := api.PageSize(req.GetPageSize())
	if err != nil {
		return nil, err
	}
	ranking, err := api.RankingFor[int32](cmp.Or(req.GetOrderBy(), "name"), req.GetPageToken(), size)
	if err != nil {
		return nil, err
	}
	keyOf := sortKeys[ranking.Field]
	if keyOf == nil {
		return nil, api.ErrField("order_by", "%q is not an order: use name, address, subnet, manufacturer, "+
			"last_time or state, optionally followed by desc", req.GetOrderBy())
	}
	s = s.served()
	filter, err := s.FilterFor(req, adminv1.AddressFamily_ADDRESS_FAMILY_UNSPECIFIED, "")
	if err != nil {
		return nil, err
	}
	r, err := s.roster(ctx)
	if err != nil {
		return nil, err
	}
	wanted := deviceFilter{req: req, leases: &filter, manufacturer: map[string]bool{}}
	wanted.identifier = filter.Search.IsIdentifier()
	wanted.hardware = wanted.identifier &&
		slices.ContainsFunc(filter.Search.Forms(), func(form string) bool { return !strings.Contains(form, ".") })
	var counts [adminv1.DeviceState_DEVICE_STATE_NEVER_SEEN + 1]uint64
	var key, tie []byte
	for d := range r.all(ranking.Descending) { // Most devices then lose against the page at once.
		if !wanted.matches(r, d) {
			continue
		}
		if counts[d.state]++; len(req.GetStates()) == 0 || slices.Contains(req.GetStates(), d.state) {
			key, tie = keyOf(key[:0], r, d), append(append(tie[:0], byte(d.identity.by)), d.identity.id...)
			ranking.Add(key, tie, d.start)
		}
	}
	resp := &adminv1.ListDevicesResponse{MissingNodes: r.missing, Totals: &adminv1.DeviceTotals{
		WithoutAddress: counts[adminv1.DeviceState_DEVICE_STATE_WITHOUT_ADDRESS],
		WithAddress:    counts[adminv1.DeviceState_DEVICE_STATE_WITH_ADDRESS],
		Inactive:       counts[adminv1.DeviceState_DEVICE_STATE_INACTIVE],
		NeverSeen:      counts[adminv1.DeviceState_DEVICE_STATE_NEVER_SEEN],
	}}
	var page []int32
	page, resp.NextPageToken = ranking.Page()
	var d summary
	owners := map[netip.Addr]*adminv1.ListedDevice{}
	blocks := indexBlocks(r.now.Config)
	for _, start := range page {
		r.summarize(start, &d)
		out := r.describe(&d)
		out.CircuitId = d.circuit()
		resp.Devices = append(resp.Devices, out)
		var ids []deviceIdentifier
		for t := range r.chain(start) {
			if t.kind == reserved {
				owners[t.addr] = out
			}
			ids = append(ids, deviceIdentifier{t.by, t.id})
		}
		out.Block = blocks.of(ids...).message()
	}
	s.markBlocked(owners)
	return resp, nil
}

// circuit returns the circuit ID of a device, as its lease or else its last message shows it.
func (d *summary) circuit() string {
	info := d.place.relay
	if info == "" && d.last != nil {
		info = d.last.RelayInfo
	}
	circuit, _ := lease.RelayOption(info, lease.SubOptionCircuitID)
	return lease.OctetsText(circuit)
}

// markBlocked sets the field blocked of devices, which owners has by their reserved addresses.
func (s *Service) markBlocked(owners map[netip.Addr]*adminv1.ListedDevice) {
	addresses := slices.SortedFunc(maps.Keys(owners), netip.Addr.Compare)
	for i, found := range s.BlocksOf(addresses) {
		owner := owners[addresses[i]]
		for _, k := range found {
			owner.Blocked = append(owner.Blocked, s.Blocked(&k))
		}
	}
}

// sortKeys has the functions that append a device's sort key, by the value of order_by. It never changes.
var sortKeys = map[string]func([]byte, *roster, *summary) []byte{
	"name":      func(key []byte, _ *roster, d *summary) []byte { return api.NaturalKey(key, d.name) },
	"last_time": func(key []byte, _ *roster, d *summary) []byte { return api.TimeKey(key, d.seen) },
	"state": func(key []byte, _ *roster, d *summary) []byte {
		return api.NaturalKey(append(key, byte(d.state)), d.name)
	},
	"manufacturer": func(key []byte, _ *roster, d *summary) []byte {
		return api.NaturalKey(key, manufacturerOf(d.hardware()))
	},
	"subnet": func(key []byte, r *roster, d *summary) []byte {
		if sub := r.subnet(d); sub != nil {
			return api.AddressKey(append(api.NaturalKey(key, sub.Name), 0), sub.Prefix.Addr())
		}
		return key
	},
	"address": func(key []byte, r *roster, d *summary) []byte {
		var lowest netip.Addr
		for t := range r.addresses(d) {
			if !lowest.IsValid() || t.addr.Less(lowest) {
				lowest = t.addr
			}
		}
		return api.AddressKey(key, lowest)
	},
}

// deviceFilter selects devices by all fields of a request except its states.
type deviceFilter struct {
	req          *adminv1.ListDevicesRequest
	leases       *api.LeaseFilter
	identifier   bool            // the search text may be a part of an address
	hardware     bool            // the search text may be a part of a hardware address
	manufacturer map[string]bool // whether the text occurs in a name; there are few names, and many devices
}

func (f *deviceFilter) matches(r *roster, d *summary) bool {
	return (f.req.Reserved == nil || f.req.GetReserved() == d.reserved) &&
		(f.req.RandomHardware == nil || f.req.GetRandomHardware() == d.isRandom()) &&
		(f.req.GetSubnet() == "" || f.inSubnet(r, d)) && (f.leases.Search.IsEmpty() || f.hasText(r, d))
}

func (f *deviceFilter) inSubnet(r *roster, d *summary) bool {
	for t := range r.addresses(d) {
		if f.leases.Has(t.addr) {
			return true
		}
	}
	if d.state == adminv1.DeviceState_DEVICE_STATE_WITH_ADDRESS {
		return false
	}
	sub := r.subnet(d)
	return sub != nil && f.leases.Has(sub.Prefix.Addr())
}

func (f *deviceFilter) hasText(r *roster, d *summary) bool {
	text := f.leases.Search.Text
	for name := range r.names(d) {
		if name != "" && text.In(name) {
			return true
		}
	}
	for t := range r.chain(d.start) {
		if record := r.extras[t.extra].record; record != nil {
			for _, l := range record.Labels {
				if text.In(l.Key + "=" + l.Value) {
					return true
				}
			}
		}
		if t.kind == reserved && t.by == byPlace && text.In(r.extras[t.extra].places()...) {
			return true
		}
		if t.vendor != 0 && text.In(r.vendors[t.vendor]) {
			return true
		}
	}
	if circuit := d.circuit(); circuit != "" && text.In(circuit) {
		return true
	}
	for card := range r.cards(d) {
		if f.hardware && text.In(config.FormatHardware([]byte(card))) {
			return true
		}
	}
	for t := range r.addresses(d) {
		if f.identifier && text.In(lease.FormatUnit(t.addr, t.bits)) {
			return true
		}
	}
	name := manufacturerOf(d.hardware())
	has, known := f.manufacturer[name]
	if !known {
		has = text.In(name)
		f.manufacturer[name] = has
	}
	return has || d.hardware() == "" && text.In(d.key())
}

// hardware returns the raw octets of the device's hardware address, or "".
func (d *summary) hardware() string {
	if d.identity.by != byHardware {
		return ""
	}
	return d.identity.id
}

func (d *summary) isRandom() bool {
	return (&lease.Lease{HType: api.Ethernet, CHAddr: d.hardware()}).MadeUp()
}

func (d *summary) key() string {
	if d.identity.by == byPlace && d.identity.addr.IsValid() { // Its first identifier need not be unique.
		return d.identity.addr.String()
	} else if d.identity.by == byPlace {
		place, _, _ := strings.Cut(d.identity.id, " ")
		return place
	}
	return deviceIdentifier{d.identity.by, d.identity.id}.String()
}

// String returns the search text that finds the device with this identifier.
func (id deviceIdentifier) String() string {
	switch id.kind {
	case byHardware:
		return config.FormatHardware([]byte(id.value))
	case byDUID:
		return reservationapi.DUIDMark + hex.EncodeToString([]byte(id.value))
	case byClient:
		return lease.Key(id.value).String()
	case byPlace:
	}
	return id.value
}

// manufacturerOf returns the owner of a hardware address in the IEEE's registry of 24-bit prefixes, or "".
func manufacturerOf(hardware string) string {
	const ethernetLen, local = 6, 0x02
	if len(hardware) != ethernetLen || hardware[0]&local != 0 {
		return ""
	}
	name := macs.ValidMACPrefixMap[[3]byte{hardware[0], hardware[1], hardware[2]}]
	if name == "IEEE Registration Authority" || name == "Private" { // Several companies share the prefix.
		return ""
	}
	return name
}

// describe converts a device for the API.
func (r *roster) describe(d *summary) *adminv1.ListedDevice {
	out := &adminv1.ListedDevice{
		Key: d.key(), Name: d.name, State: d.state, HardwareAddress: config.FormatHardware([]byte(d.hardware())),
		Manufacturer: manufacturerOf(d.hardware()), RandomHardware: d.isRandom(), LastTime: api.TimeOf(d.seen),
		Reserved: d.reserved, Labels: map[string]string{},
	}
	if d.last != nil && d.state != adminv1.DeviceState_DEVICE_STATE_WITH_ADDRESS && d.last.Leases[0].Time == 0 {
		out.Reason = d.last.DescribeOutcome()
	}
	if w := d.waiting; w != nil && w.Outcome == outcome.Offered {
		out.Reason = "is answered, but keeps asking"
	} else if w != nil && out.GetReason() == "" {
		out.Reason = "its messages have the outcome " + w.Outcome.String()
	}
	if sub := r.subnet(d); sub != nil {
		out.Subnet, out.SubnetName = sub.Prefix.String(), sub.Name
	}
	byAddress := func(a, b *trace) int { return a.addr.Compare(b.addr) }
	for _, t := range slices.SortedFunc(r.addresses(d), byAddress) {
		out.Addresses = append(out.Addresses, lease.FormatUnit(t.addr, t.bits))
	}
	out.VendorClass = r.vendors[d.place.vendor]
	for t := range r.chain(d.start) {
		out.VendorClass = cmp.Or(out.GetVendorClass(), r.vendors[t.vendor])
		if record := r.extras[t.extra].record; record != nil {
			for _, l := range record.Labels {
				out.Labels[l.Key] = l.Value
			}
		}
	}
	return out
}

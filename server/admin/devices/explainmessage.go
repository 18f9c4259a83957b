package devices

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"strings"

	"port67/server/admin/api"
	"port67/server/dhcp4"
	"port67/server/rehearsal"
	"port67/storage/config"
	"port67/storage/option"
)

// Offsets of the fields of a message (RFC 2131 §2), and minimum message sizes.
const (
	ciaddrAt  = 12
	giaddrAt  = 24
	packetMin = 240
	bootpSize = 300
)

// The options that a request can describe (RFC 2132, RFC 3004, RFC 4578, RFC 3046).
const (
	optionHostname     = 12
	optionAsked        = 50
	optionType         = 53
	optionServer       = 54
	optionRequested    = 55
	optionVendorClass  = 60
	optionClientID     = 61
	optionUserClass    = 77
	optionRelayInfo    = 82
	optionArchitecture = 93
)

// draft is a message under construction.
type draft struct {
	dhcp4.Query
	err error // the first error
}

func (m *draft) has(code uint8) bool {
	_, ok := m.Options.Get(code)
	return ok
}

// fail records err unless there is an earlier error.
func (m *draft) fail(err error) {
	if m.err == nil {
		m.err = err
	}
}

// message builds the described message.
func (d *messageBuilder) message(ciaddr netip.Addr) ([]byte, error) {
	req := d.req
	m := &draft{}
	m.XID, m.CIAddr, m.GIAddr = binary.BigEndian.Uint32([]byte(explainXID)), ciaddr, d.giaddr
	if req.GetBroadcast() {
		m.Flags = 0x8000
	}
	if d.giaddr.IsValid() {
		m.Hops = 1
	}
	d.client(m)
	d.kind(m)
	for _, a := range []struct {
		field, text string
		code        uint8
	}{
		{"requested_address", cmp.Or(req.GetRequestedAddress(), req.GetAsked()), optionAsked},
		{"server_id", req.GetServerId(), optionServer},
	} {
		addr, err := d.optionalAddr(a.field, a.text)
		if err != nil {
			m.fail(err)
		} else if addr.IsValid() {
			m.Options.Append(a.code, addr.AsSlice())
		}
	}
	if s := req.GetHostname(); s != "" {
		m.Options.Append(optionHostname, []byte(s))
	}
	if s := req.GetVendorClass(); s != "" {
		m.Options.Append(optionVendorClass, []byte(s))
	}
	if s := req.GetUserClass(); s != "" {
		m.Options.Append(optionUserClass, []byte(s))
	}
	if req.Architecture != nil {
		m.Options.Append(optionArchitecture, binary.BigEndian.AppendUint16(nil, uint16(req.GetArchitecture())))
	}
	d.others(m)
	agent, err := d.agent()
	m.fail(err)
	if info := agent.Info4(); len(info) > 0 {
		m.Options.Append(optionRelayInfo, info)
	}
	d.inherit(m)
	b := rehearsal.Encode4(&m.Query)
	return append(b, make([]byte, max(0, bootpSize-len(b)))...), m.err
}

// client writes the client's hardware address and client identifier.
func (d *messageBuilder) client(m *draft) {
	hw, err := hardwareOf(d.req.GetHardware())
	if m.fail(err); len(hw) > 0 {
		m.HType, m.HLen = 1, byte(len(hw))
		copy(m.CHAddr[:], hw)
	}
	if text := d.req.GetClientId(); text != "" {
		id, err := config.ParseClientID(text)
		if err != nil {
			m.fail(api.ErrField("client_id", "%v", err))
			return
		}
		m.Options.Append(optionClientID, id)
	}
	if d.req.GetHardware() == "" && d.req.GetClientId() == "" {
		m.fail(api.ErrField("hardware", "missing: the client is not identified: give its hardware address, its "+
			"client identifier, or both"))
	}
}

// hardwareOf parses the field hardware of a request, which may be empty.
func hardwareOf(text string) ([]byte, error) {
	if hw, ok := api.ParseHardware(text); ok || text == "" {
		return hw, nil
	}
	return nil, api.ErrField("hardware", "%q is not an Ethernet address: use the form 02:67:00:00:00:01", text)
}

// kind writes the type of the message.
func (d *messageBuilder) kind(m *draft) {
	switch word := strings.ToLower(d.req.GetMessage()); word {
	case "", "discover":
		m.Options.Append(optionType, []byte{byte(dhcp4.Discover)})
	case "request":
		m.Options.Append(optionType, []byte{byte(dhcp4.Request)})
	case "inform":
		m.Options.Append(optionType, []byte{byte(dhcp4.Inform)})
	case "bootp":
	default:
		m.fail(api.ErrField("message", "%s: use one of discover, request, inform, bootp", word))
	}
}

// others writes the client's additional options and its parameter request list.
func (d *messageBuilder) others(m *draft) {
	definitions := d.config.Config.Definitions()
	for _, o := range d.req.GetOptions() {
		def, err := definitions.Find(o.GetName())
		if err != nil {
			m.fail(api.ErrField("options", "%v", err))
			continue
		}
		data, _, err := definitions.Encode(def, valueOf(def, o.GetValue()))
		if err != nil {
			m.fail(api.ErrField("options", "option %s: %v", o.GetName(), err))
			continue
		}
		m.Options.Append(def.Code, data)
	}
	var list []byte
	for _, name := range d.req.GetRequested() {
		def, err := definitions.Find(name)
		if err != nil {
			m.fail(api.ErrField("requested", "%v", err))
			continue
		}
		list = append(list, def.Code)
	}
	if len(list) > 0 {
		m.Options.Append(optionRequested, list)
	}
}

// valueOf converts an option value to the form that the registry expects. Lists are split at commas.
func valueOf(def option.Def, text string) any {
	if !def.Type.List || !strings.Contains(text, ",") {
		return text
	}
	var items []any
	for item := range strings.SplitSeq(text, ",") {
		items = append(items, strings.TrimSpace(item))
	}
	return items
}

// agent returns the identifiers that the relay agent adds.
func (d *messageBuilder) agent() (a rehearsal.Agent, err error) {
	for _, s := range []struct {
		field, text string
		to          *[]byte
	}{
		{"circuit_id", d.req.GetCircuitId(), &a.CircuitID},
		{"remote_id", d.req.GetRemoteId(), &a.RemoteID},
		{"relay_id", d.req.GetRelayId(), &a.RelayID},
	} {
		if s.text == "" {
			continue
		}
		if *s.to, err = config.ParseRelayValue(s.text); err != nil { // As in reservations.
			return a, api.ErrField(s.field, "%v", err)
		}
		if len(*s.to) > 255 && d.req.GetDuid() == "" {
			return a, api.ErrField(s.field, "%d octets long, but the maximum is 255", len(*s.to))
		}
	}
	return a, nil
}

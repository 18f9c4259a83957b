package kea

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"port67/storage/config"
	"port67/storage/option/opt6"
	"port67/storage/option6"
)

// encapsulated6 maps the code of an option to the space of the options that it encapsulates.
var encapsulated6 = map[uint16]string{
	56: ntp6,
	94: "s46-cont-mape-options", 95: "s46-cont-mapt-options", 96: "s46-cont-lw-options",
}

// Kea's definitions of the options of RFC 7598.
var (
	ruleOf46 = optionForm{
		name: "s46-rule", fields: []string{"uint8", "uint8", "uint8", "ipv4-address", "ipv6-prefix"},
		encapsulates: "s46-rule-options",
	}
	routerOf46 = optionForm{name: "s46-br", fields: []string{"ipv6-address"}}
	portsOf46  = optionForm{name: "s46-portparams", fields: []string{"uint8", "psid"}}
)

// docsis6 is a space in which Kea defines the cable modem options. Kea sends only the options in docsisSent.
const (
	docsis6    = "docsis3-v6"
	docsisSent = "vendor-4491"
)

// ntp6 is the space encapsulated by option 56.
const ntp6 = "v6-ntp-server-suboptions"

// inside6 holds the options of Kea's built-in spaces.
var inside6 = []definedOption{
	{optionRef{ntp6, 1}, optionForm{name: "ntp-server-address", fields: []string{"ipv6-address"}}},
	{optionRef{ntp6, 2}, optionForm{name: "ntp-server-multicast", fields: []string{"ipv6-address"}}},
	{optionRef{ntp6, 3}, optionForm{name: "ntp-server-fqdn", fields: []string{"fqdn"}}},
	{optionRef{"s46-cont-mape-options", 89}, ruleOf46},
	{optionRef{"s46-cont-mape-options", 90}, routerOf46},
	{optionRef{"s46-cont-mapt-options", 89}, ruleOf46},
	{optionRef{"s46-cont-mapt-options", 91}, optionForm{name: "s46-dmr", fields: []string{"ipv6-prefix"}}},
	{optionRef{"s46-cont-lw-options", 90}, routerOf46},
	{optionRef{"s46-cont-lw-options", 92}, optionForm{
		name: "s46-v4v6bind", fields: []string{"ipv4-address", "ipv6-prefix"}, encapsulates: "s46-v4v6bind-options",
	}},
	{optionRef{"s46-rule-options", 93}, portsOf46},
	{optionRef{"s46-v4v6bind-options", 93}, portsOf46},
	{optionRef{docsisSent, 2}, optionForm{name: "device-type", fields: []string{"string"}}},
	{optionRef{docsisSent, 10}, optionForm{name: "vendor-type", fields: []string{"string"}}},
}

// vendorNames6 maps Kea's names of enterprise sub-options to ours, where they differ.
var vendorNames6 = map[string]string{"config-file": "configuration-file"}

// standardForm6 returns Kea's definition of a DHCPv6 option.
func standardForm6(def option6.Def) optionForm {
	f := formOf(def.Name, def.Type)
	switch inner := encapsulated6[def.Code]; {
	case def.Code == opt6.VendorOptions:
		f.fields = []string{"uint32"}
	case def.Code == opt6.Civic:
		f.fields = []string{"uint8", "uint16", "binary"}
	case def.Code == opt6.NISDomain || def.Code == opt6.NISPDomain:
		f.array = true // Kea sends all the names.
	case inner != "":
		f.fields, f.encapsulates = []string{"empty"}, inner
	case def.Space != "":
		f.fields = nil // Kea does not know the option, so the value is raw octets.
	}
	return f
}

// standardSub6 looks up an option in one of Kea's built-in spaces, by name or code.
func standardSub6(in, name string, code *uint32) (definedOption, bool) {
	is := func(c uint32, n string) bool { return code == nil && n == name || code != nil && c == *code }
	known := in
	if in == docsis6 {
		known = docsisSent
	}
	for _, o := range inside6 {
		if o.optionRef.name == known && is(o.code, o.optionForm.name) {
			return definedOption{optionRef{in, o.code}, o.optionForm}, true
		}
	}
	if ours := vendorNames6[name]; ours != "" {
		name = ours
	}
	if enterprise, ok := enterpriseOf(known); ok {
		for _, o := range option6.SubOptions(enterprise) {
			if is(uint32(o.Code), o.Name) {
				return definedOption{optionRef{in, uint32(o.Code)}, formOf(o.Name, o.Type)}, true
			}
		}
	}
	return definedOption{}, false
}

// enterpriseOf returns the enterprise number of a space that belongs to option 125 or to DHCPv6 option 17.
func enterpriseOf(in string) (uint32, bool) {
	number, ok := strings.CutPrefix(in, enterprisePrefix)
	v, isNumber := parseUint(number, 32)
	return uint32(v), ok && isNumber
}

// setOption6 adds a DHCPv6 option to s, including its encapsulated options.
func (t *translator) setOption6(s *settings, d *optionEntry, data []optionEntry) {
	code := uint16(d.code)
	if t.instead6(s, d) {
		return
	}
	in := d.form.encapsulates
	if code == opt6.VendorOptions && len(d.octets) == 4 {
		in = enterprisePrefix + strconv.FormatUint(uint64(binary.BigEndian.Uint32(d.octets)), 10)
	}
	value := append(slices.Clone(d.octets), t.suboptions(in, data, 0).octets()...)
	instances := option6.Instances(code, value)
	if len(instances) > 1 {
		t.changed(d.at, "converted to one option for each time source (RFC 5908 §4)", "")
	}
	if len(d.classes) > 0 {
		o := &config.Option6{Code: code, Data: instances}
		s.guarded = append(s.guarded, guardedOption{
			at: d.at, six: o, GuardedOption: config.GuardedOption{Classes: d.classes},
		})
	} else {
		for _, one := range instances {
			s.add6(code, one)
		}
	}
	if !d.at.told {
		t.taken(d.at)
	}
}

// add6 adds a DHCPv6 option to s, or another instance if s already has the option.
func (s *settings) add6(code uint16, value []byte) {
	i := slices.IndexFunc(s.Options6, func(o config.Option6) bool { return o.Code == code })
	if i < 0 {
		s.Options6 = append(s.Options6, config.Option6{Code: code, Data: [][]byte{value}})
		return
	}
	s.Options6[i].Data = append(s.Options6[i].Data, value)
	if code == opt6.VendorOptions {
		slices.SortFunc(s.Options6[i].Data, bytes.Compare) // Sort by enterprise number.
	}
}

// instead6 translates options that are settings here. It reports whether d is such an option.
func (t *translator) instead6(s *settings, d *optionEntry) bool {
	switch {
	case len(d.classes) > 0:
		return false
	case d.code == opt6.Preference && len(d.octets) == 1:
		s.Preference = &d.octets[0]
		s.note("preference", d.at)
		t.changed(d.at, fmt.Sprintf("converted to preference: %d", d.octets[0]), "")
	case d.code == opt6.Unicast && len(d.octets) == 16:
		s.Unicast = config.UnicastAnswer
		s.note("unicast", d.at)
		t.changed(d.at,
			"converted to unicast: answer; the unicast address is not sent to new clients (RFC 9915)", "")
	default:
		return false
	}
	return true
}

// defaultPreference sets the preference of a server that sends none (RFC 9915 §18.3.9).
func (t *translator) defaultPreference(obj *node) {
	if t.draft.Preference == nil {
		t.draft.Preference = new(uint8)
		t.remarkOn(obj, "preference", "not set: Kea's default of 0 was set explicitly; with the default here, "+
			"255, clients do not wait for other servers")
	}
}

// suboptionAlone6 puts enterprise sub-options into option 17 if the level does not set that option, because
// Kea sends them anyway.
func (t *translator) suboptionAlone6(s *settings, d *optionEntry, data []optionEntry) {
	enterprise, ok := enterpriseOf(d.in)
	if d.in == docsis6 {
		t.omit(d.at, "Kea accepts the options of this space but never sends them",
			"change the space to "+docsisSent)
		return
	}
	if !ok {
		t.omit(d.at, "no option at this level encapsulates the space "+d.in, "set the encapsulating option")
		return
	}
	value := binary.BigEndian.AppendUint32(nil, enterprise)
	s.add6(opt6.VendorOptions, append(value, t.suboptions(d.in, data, 0).octets()...))
	s.note(id6(opt6.VendorOptions).key(), d.at)
}

// setting6 removes a setting from s if key names a setting that is specific to DHCPv6.
func (r *remover) setting6(s *settings, key, rest string, p config.Problem) bool {
	switch key {
	case "options6":
		return r.option(s, ofDHCPv6, rest, p)
	case "always-send6":
		s.AlwaysSend6 = nil
	case "never-send6":
		s.NeverSend6 = nil
	case "preference":
		s.Preference = nil
	case "rapid-commit":
		s.RapidCommit = nil
	default:
		return false
	}
	r.leave(s, key, p)
	return true
}

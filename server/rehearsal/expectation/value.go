package expectation

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/server/rehearsal"
	"port67/storage/config"
	"port67/storage/option"
	"port67/storage/option/opt4"
	"port67/storage/option6"
)

// The keys of gets and never that rehearsal does not name, and the two words that every key accepts.
const (
	keyPrefix, keyLength, keyClasses = "prefix", "length", "classes"
	none, anything                   = "none", "any"
)

// valueKeys returns the keys of gets and never.
func valueKeys() []string {
	return []string{
		rehearsal.WhatAddress, keyPrefix, keyLength, rehearsal.WhatLeaseTime, rehearsal.WhatBootFile,
		rehearsal.WhatNextServer, rehearsal.WhatServerName, "options", "options6", keyClasses, rehearsal.WhatAnswer,
	}
}

// value is one key of gets or never.
type value struct {
	entry
	line    int
	never   bool
	version version
	code    uint16 // of the option that carries the value, or 0
	idle    string // a class of the value that has no effect, so that the server does not run its test
	// items are the elements of the value in a canonical form, and ranges those of an address or a prefix. Both
	// are empty for none and any.
	items  []string
	ranges []config.AddrRange
}

// newValue validates e.
func newValue(c *config.Compiled, d *option.Definitions, e entry) (v *value, err error) {
	if w := keyword(e.value); w != "" && (e.key != keyClasses || e.group != "") {
		e.value = w
	}
	v = &value{entry: e}
	switch {
	case e.group != "":
		return v, v.readOption(d)
	case e.key == keyPrefix || e.key == keyLength:
		v.version = 6
	case e.key == rehearsal.WhatBootFile:
		v.version, v.code = 4, opt4.BootFile
	case e.key == rehearsal.WhatNextServer || e.key == rehearsal.WhatServerName:
		v.version = 4
	}
	if m, ok := e.value.(option.Mapping); ok && e.key == rehearsal.WhatLeaseTime && len(m) > 0 {
		return nil, errors.New("a client gets one lease time: write a duration, as in lease: 1h")
	}
	list, err := words(e.value)
	if err != nil {
		return nil, err
	}
	if e.value == none || e.value == anything {
		if e.key == keyClasses {
			return nil, errors.New("every client is in the class known or unknown: name a class")
		}
		return v, nil
	}
	for _, s := range list {
		if keyword(s) != "" {
			return nil, fmt.Errorf("%s cannot be part of a list: remove the word, or the other values", s)
		}
		if s, err = v.readItem(c, s); err != nil {
			return nil, err
		}
		v.items = append(v.items, s)
	}
	return v, nil
}

// keyword returns none or anything if v is that word in any case, alone or as a list, and otherwise "".
func keyword(v any) string {
	s, _ := word(v)
	if s = strings.ToLower(s); s != none && s != anything {
		return ""
	}
	return s
}

// readItem returns the canonical form of one element of a value that is not an option.
func (v *value) readItem(c *config.Compiled, s string) (string, error) {
	switch v.key {
	case rehearsal.WhatAddress, keyPrefix:
		parse := config.ParseAddrRange
		if strings.Contains(s, ":") || v.key == keyPrefix {
			parse = config.ParseAddrRange6
		}
		r, err := parse(s)
		switch {
		case err != nil:
			return "", err
		case r.Last.Less(r.First):
			return "", fmt.Errorf("%s is empty: write the lower address first", s)
		case v.version != 0 && v.version != versionOf(r.First):
			return "", errors.New("the list has IPv4 and IPv6 addresses: write one expectation for each version")
		}
		v.version, v.ranges = versionOf(r.First), append(v.ranges, r)
	case keyLength:
		n, err := strconv.ParseUint(strings.TrimPrefix(s, "/"), 10, 8)
		if err != nil || n == 0 || n > 128 {
			return "", fmt.Errorf("%q is not a prefix length: use a number such as 56", s)
		}
		return strconv.FormatUint(n, 10), nil
	case rehearsal.WhatLeaseTime:
		t, err := config.ParseSeconds(s)
		return config.FormatSeconds(t), err
	case rehearsal.WhatNextServer:
		a, err := config.ParseIPv4(s)
		if a.IsUnspecified() {
			err = errors.New("0.0.0.0 means no next server: write none")
		}
		return a.String(), err
	case keyClasses:
		valid := classNames(c)
		if slices.Contains(valid, s) {
			break
		}
		if !slices.ContainsFunc(c.Config.Classes, func(class config.Class) bool { return class.Name == s }) {
			return "", fmt.Errorf("the configuration does not use class %s%s: use one of %s", s,
				option.Suggest(s, valid), strings.Join(valid[:min(len(valid), 20)], ", "))
		}
		v.idle = s
	case rehearsal.WhatAnswer:
		return "", fmt.Errorf("%q is not valid: use %s or %s", s, none, anything)
	}
	return s, nil
}

// classNames returns the classes whose tests the server runs.
func classNames(c *config.Compiled) []string {
	return append([]string{config.Known, config.Unknown}, c.Named...)
}

// readOption validates an option, and finds its items.
func (v *value) readOption(d *option.Definitions) (err error) {
	if v.version, v.code, err = findOption(d, v.entry); err != nil {
		return err
	}
	if v.code == opt4.LeaseTime && v.version == 4 {
		return errors.New("the option is the lease time: use the key lease")
	}
	if !testable(v.version, v.code) {
		return errors.New("the option is part of the protocol and is not compared: remove it")
	}
	if v.value == none || v.value == anything {
		return nil
	}
	options, err := encodeOption(d, v.entry)
	if err == nil {
		v.items = itemsOf(d, v.version, v.code, decodeOption(d, v.version, options))
	}
	return err
}

// testable reports whether an option of an answer follows from the configuration.
func testable(v version, code uint16) bool {
	if v == 6 {
		return option6.Refused(code) == ""
	}
	return config.RefusedOption(uint8(code)) == "" && !slices.Contains([]uint16{
		opt4.RequestedAddress, opt4.ParameterList, opt4.MaxSize, opt4.ClientID, opt4.RapidCommit, opt4.FQDN,
		opt4.RelayInfo, opt4.Authentication, opt4.MachineID, opt4.SubnetSelection, opt4.NonceCapable,
	}, code)
}

// decodeOption returns the value of the instances of one option, as in the configuration.
func decodeOption(d *option.Definitions, v version, same []rehearsal.Option) any {
	if v == 6 {
		data := make([][]byte, len(same))
		for i, o := range same {
			data[i] = o.Data
		}
		slices.SortFunc(data, bytes.Compare) // as in an Answer
		def := option6.ByCode(same[0].Code)
		decoded, _ := def.Value(data)
		return decoded
	}
	decoded, err := d.Decode(d.ByCode(uint8(same[0].Code)), same[0].Data)
	if err != nil {
		return option.Raw(same[0].Data)
	}
	return decoded
}

// itemsOf returns the elements of an option that is a list, or else the whole value as one element.
func itemsOf(d *option.Definitions, v version, code uint16, decoded any) (items []string) {
	list, ok := decoded.([]any)
	fields := len(option6.ByCode(code).Type.Fields)
	if v == 4 {
		fields = len(d.ByCode(uint8(code)).Type.Fields)
	}
	if !ok || fields > 1 || len(list) == 0 {
		list = []any{decoded}
	}
	for _, item := range list {
		items = append(items, option.Format(item))
	}
	return items
}

// pointless returns why no configuration changes whether v holds, with the remedy, or "".
func (v *value) pointless(c *client) string {
	switch {
	case v.never && v.idle != "":
		return "class " + v.idle + " has no effect in the configuration: remove the class from the list"
	case v.group == "" && (v.key == keyPrefix || v.key == keyLength) && !c.Delegation:
		return "the client asks for no prefix: add delegation: on to the client"
	case v.group == "" && c.Inform && (v.key == rehearsal.WhatAddress || v.key == rehearsal.WhatLeaseTime):
		return "a client that informs gets no lease: remove this key, or the key message"
	case v.never && v.value != none && v.group != "" && len(c.request) > 0 &&
		!slices.Contains(c.codes[v.version], v.code):
		return "the client does not request the option: add the option to request"
	}
	return ""
}

// found returns the part of t that v is about, as a value of the file, and its items. Both are nil if t does
// not have the part.
func (v *value) found(d *option.Definitions, t *rehearsal.Trial) (any, []string) {
	key := v.key
	if v.group != "" {
		other := func(o rehearsal.Option) bool { return o.Code != v.code }
		same := slices.DeleteFunc(slices.Clone(t.Options), other)
		if len(same) > 0 {
			decoded := decodeOption(d, v.version, same)
			return decoded, itemsOf(d, v.version, v.code, decoded)
		}
		if v.version == 6 {
			return nil, nil
		}
		// An Answer has these options in the fields of the header.
		key = map[uint16]string{
			opt4.BootFile: rehearsal.WhatBootFile, opt4.TFTPServer: rehearsal.WhatServerName,
		}[v.code]
	}
	items := slices.DeleteFunc(partOf(key, t), func(s string) bool { return s == "" })
	switch len(items) {
	case 0:
		return nil, nil
	case 1:
		return items[0], items
	}
	list := make([]any, len(items))
	for i, s := range items {
		list[i] = s
	}
	return list, items
}

// partOf returns the items of a part of t that is not an option. They may be empty.
func partOf(key string, t *rehearsal.Trial) (items []string) {
	switch {
	case key == keyClasses:
		return slices.Clone(t.Classes)
	case key == rehearsal.WhatAnswer && t.Kind != rehearsal.Silence:
		return []string{t.Kind.String()}
	case key == rehearsal.WhatLeaseTime && t.HasAddress():
		return []string{config.FormatSeconds(t.LeaseTime)}
	case key == rehearsal.WhatBootFile:
		items = []string{t.BootFile}
		for _, o := range t.Options { // The option differs from the header, and firmware may use either.
			if o.Code == opt4.BootFile {
				items = append(items, string(o.Data))
			}
		}
		return items
	case key == rehearsal.WhatServerName:
		return []string{t.ServerName}
	case key == rehearsal.WhatNextServer && t.NextServer.IsValid():
		return []string{t.NextServer.String()}
	}
	for _, l := range t.Leases {
		switch {
		case key == rehearsal.WhatAddress && l.Bits == 0, key == keyPrefix && l.Bits > 0:
			items = append(items, l.String())
		case key == keyLength && l.Bits > 0:
			items = append(items, strconv.Itoa(int(l.Bits)))
		}
	}
	return items
}

// holds reports whether t fulfils v.
func (v *value) holds(d *option.Definitions, t *rehearsal.Trial) bool {
	_, got := v.found(d, t)
	switch {
	case v.value == none || v.value == anything:
		return (len(got) > 0) == (v.value == anything) != v.never
	case v.never:
		return !slices.ContainsFunc(got, v.lists)
	case v.key == keyClasses && v.group == "":
		return !slices.ContainsFunc(v.items, func(s string) bool { return !slices.Contains(got, s) })
	case v.group != "":
		return slices.Equal(got, v.items)
	}
	return len(got) > 0 && !slices.ContainsFunc(got, func(s string) bool { return !v.lists(s) })
}

// lists reports whether an item of an answer is among the items of v. For never, a delegated prefix only has
// to overlap a range, and case is ignored, as in domain names.
func (v *value) lists(item string) bool {
	if v.ranges == nil {
		return slices.ContainsFunc(v.items, func(s string) bool {
			return s == item || v.never && strings.EqualFold(s, item)
		})
	}
	first, _ := netip.ParseAddr(item)
	last := first
	if p, err := netip.ParsePrefix(item); err == nil {
		first, last = p.Addr(), config.LastAddr(p)
	}
	if v.never {
		first, last = last, first
	}
	return slices.ContainsFunc(v.ranges, func(r config.AddrRange) bool {
		return r.First.Compare(first) <= 0 && last.Compare(r.Last) <= 0
	})
}

// shown returns a line of a diff, without its sign.
func (v *value) shown(content any) string {
	return v.key + ": " + cmp.Or(option.Format(content), `""`)
}

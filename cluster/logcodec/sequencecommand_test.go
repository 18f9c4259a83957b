package logcodec_test

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"port67/storage"
	"port67/storage/access"
	"port67/storage/lease"
)

// clientWord matches a client: the last octet of its hardware address, and its key if it sends one.
var clientWord = regexp.MustCompile(`^card([0-9]{1,2})(?:\+(.+))?$`)

var modes = map[string]storage.Mode{
	"Selecting":  storage.Selecting,
	"InitReboot": storage.InitReboot,
	"Renewing":   storage.Renewing,
	"Rebinding":  storage.Rebinding,
	"BOOTP":      storage.BOOTP,
	"Rapid":      storage.Rapid,
}

// command returns the command that the words of a step describe.
func (p *player) command(words []string) (storage.Command, error) {
	if len(words) == 0 {
		return nil, errors.New("a command is missing")
	}
	switch words[0] {
	case "Audited":
		return p.audited(words[1:])
	case "Batch":
		return p.batch(words[1:])
	case "SetConfig":
		return p.setConfig(words[1:])
	}
	for _, kind := range kinds() {
		if kindOf(kind) == words[0] {
			return p.withFields(kind, words[1:])
		}
	}
	return nil, fmt.Errorf("%s is no kind of command", words[0])
}

func kindOf(c storage.Command) string { return reflect.TypeOf(c).Name() }

// audited returns the Audited whose Diff the first words set, around the command in the other words.
func (p *player) audited(words []string) (storage.Command, error) {
	n := 0
	for n < len(words) && strings.HasPrefix(words[n], "Diff.") {
		n++
	}
	c, err := p.command(words[n:])
	if err != nil {
		return nil, err
	}
	a := storage.Audited{Origin: access.Origin{Author: "anna", Wall: p.wall()}, Command: c}
	return p.withFields(a, words[:n])
}

func (p *player) batch(words []string) (storage.Command, error) {
	var b storage.Batch
	for part := range strings.SplitSeq(strings.Join(words, " "), " | ") {
		c, err := p.command(strings.Fields(part))
		if err != nil {
			return nil, err
		}
		b.Commands = append(b.Commands, c)
	}
	return b, nil
}

func (p *player) setConfig(words []string) (storage.Command, error) {
	if len(words) == 0 || p.sequence.configs[words[0]] == "" {
		return nil, errors.New("SetConfig must be followed by the name of a configuration")
	}
	decoded, err := p.sequence.config(words[0])
	if err != nil {
		return nil, err
	}
	decoded = withFilledMaximums(decoded, p.view().Level())
	c := storage.SetConfig{Expected: p.view().Revision(), Config: decoded, Source: words[0], Wall: p.wall()}
	return p.withFields(c, words[1:])
}

// withFields returns c with the fields that the words set.
func (p *player) withFields(c storage.Command, words []string) (storage.Command, error) {
	v := reflect.New(reflect.TypeOf(c)).Elem()
	v.Set(reflect.ValueOf(c))
	within := ""
	for _, word := range words {
		var err error
		switch path, value, hasValue := strings.Cut(word, "="); {
		case clientWord.MatchString(word):
			err = setClient(v, word)
		case hasValue:
			err = p.setField(v, within+path, value)
		case strings.HasSuffix(word, ":"):
			within = strings.TrimSuffix(word, ":") + "."
		default:
			err = p.setField(v, within+word, "true")
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", word, err)
		}
	}
	return v.Interface().(storage.Command), nil
}

// setClient sets Key, HType and CHAddr, which are fields of a command or of its Client.
func setClient(v reflect.Value, word string) error {
	if client := v.FieldByName("Client"); client.Kind() == reflect.Struct {
		v = client
	}
	if !v.FieldByName("HType").IsValid() {
		return errors.New("the command has no client")
	}
	parts := clientWord.FindStringSubmatch(word)
	last, err := strconv.ParseUint(parts[1], 16, 8)
	card := []byte{2, 0x67, 0, 0, 0, byte(last)}
	key := lease.HardwareKey(1, card)
	if parts[2] != "" {
		key, err = lease.ParseKey(parts[2])
	}
	v.FieldByName("Key").SetString(string(key))
	v.FieldByName("HType").SetUint(1)
	v.FieldByName("CHAddr").SetString(string(card))
	return err
}

// setField sets the field at a path such as Changes.0.Record.Address. A list grows to the index in the path.
func (p *player) setField(v reflect.Value, path, value string) error {
	for name := range strings.SplitSeq(path, ".") {
		index, err := strconv.ParseUint(name, 10, 8)
		isSaved := func(field string) bool { return savedName(field) == name }
		switch {
		case v.Kind() == reflect.Slice && err == nil:
			for v.Len() <= int(index) {
				v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem())))
			}
			v = v.Index(int(index))
		case v.Kind() == reflect.Struct && v.FieldByNameFunc(isSaved).IsValid():
			v = v.FieldByNameFunc(isSaved)
		default:
			return fmt.Errorf("%s has no field %s", v.Type(), name)
		}
	}
	return p.setValue(v, value)
}

func (p *player) setValue(v reflect.Value, text string) (err error) {
	switch field := v.Addr().Interface().(type) {
	case *netip.Addr:
		*field, err = netip.ParseAddr(text)
	case *netip.Prefix:
		*field, err = netip.ParsePrefix(text)
	case *lease.Key:
		*field, err = lease.ParseKey(text)
	case *bool:
		*field, err = strconv.ParseBool(text)
	case *storage.Mode:
		*field = modes[text]
		if *field == 0 {
			err = errors.New("no such mode")
		}
	case *lease.Instant:
		var offset int64
		offset, err = offsetFromNow(text)
		*field = p.now + lease.Instant(offset)
	case *int64:
		*field, err = offsetFromNow(text)
		*field += p.wall()
	case *[]byte:
		*field, err = octetsOf(text)
	case *[32]byte:
		copy(field[:], text)
	default:
		return p.setByKind(v, text)
	}
	return err
}

func (p *player) setByKind(v reflect.Value, text string) error {
	switch {
	case v.Kind() == reflect.String:
		octets, err := octetsOf(text)
		v.SetString(string(octets))
		return err
	case v.CanUint() && text == "level":
		v.SetUint(uint64(p.level))
		return nil
	case v.CanUint():
		n, err := strconv.ParseUint(text, 10, v.Type().Bits())
		v.SetUint(n)
		return err
	case v.Kind() == reflect.Slice || v.Kind() == reflect.Array:
		return p.setList(v, strings.Split(text, ","))
	}
	return fmt.Errorf("setValue cannot set a %s yet", v.Type())
}

// setList sets a slice to the elements, or fills an array by repeating them.
func (p *player) setList(v reflect.Value, elements []string) error {
	if v.Kind() == reflect.Slice {
		v.Set(reflect.MakeSlice(v.Type(), len(elements), len(elements)))
	}
	for i := range v.Len() {
		if err := p.setValue(v.Index(i), elements[i%len(elements)]); err != nil {
			return err
		}
	}
	return nil
}

func octetsOf(text string) ([]byte, error) {
	if digits, ok := strings.CutPrefix(text, "hex:"); ok {
		return hex.DecodeString(digits)
	}
	if digits, ok := strings.CutPrefix(text, "blanks:"); ok {
		n, err := strconv.ParseUint(digits, 10, 31)
		return bytes.Repeat([]byte{' '}, int(n)), err
	}
	return []byte(text), nil
}

func offsetFromNow(text string) (int64, error) {
	offset, ok := strings.CutPrefix(text, "now")
	if !ok {
		return 0, errors.New("write a time as now, now+SECONDS or now-SECONDS")
	}
	return strconv.ParseInt(cmp.Or(offset, "0"), 10, 64)
}

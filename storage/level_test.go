package storage

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"port67/storage/config"
	"port67/storage/lease"
	"port67/test/bulk"
)

// use is one way to use a feature in a command: a field that is set, or a value in a field.
type use struct {
	name  string
	level uint32
	set   func(command reflect.Value)
}

// zeroCommands returns the zero value of every kind of command, except Audited. It reads the source, so that no kind
// can be forgotten.
func zeroCommands(t *testing.T) (out []Command) {
	t.Helper()
	found := map[string]bool{"Audited": true}
	for _, row := range commandKinds {
		out = append(out, row.zero)
		found[reflect.TypeOf(row.zero).Name()] = true
	}
	files, _ := filepath.Glob("*.go")
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`(?m)^func \((?:\w+ )?(\w+)\) command\(\)`).FindAllSubmatch(source, -1) {
			if name := string(m[1]); !found[name] && !strings.HasSuffix(file, "_test.go") {
				t.Errorf("%s: the command %s has no row in commandKinds", file, name)
			}
		}
	}
	return out
}

// releasedLevels holds the levels of the commands and fields of earlier releases, such as storage.Client.Varies.
type releasedLevels map[string]uint32

func readReleased(t *testing.T) releasedLevels {
	t.Helper()
	text, err := os.ReadFile("testdata/levels.txt")
	if err != nil {
		t.Fatal(err)
	}
	out := releasedLevels{}
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) > 1 && words[0] != "#" {
			level, err := strconv.ParseUint(words[0], 10, 32)
			if err != nil {
				t.Fatal(err)
			}
			for _, field := range words[2:] {
				out[strings.TrimSuffix(words[1]+"."+field, ".*")] = uint32(level)
			}
		}
	}
	return out
}

// level returns the level of a command or field. A name that no release had belongs to this release.
func (r releasedLevels) level(name string) uint32 {
	if level, ok := r[name]; ok {
		return level
	}
	return Level
}

// fields returns a use for each field below at, which has the type of and is reached through the fields in
// path. A field needs the highest level on its path.
func (r releasedLevels) fields(of reflect.Type, path []string, level uint32, at func(reflect.Value) reflect.Value,
) (out []use) {
	switch k := of.Kind(); {
	case k == reflect.Interface: // the parts of Audited and Batch
		return nil
	case k == reflect.Pointer || k == reflect.Slice || k == reflect.Array:
		return r.fields(of.Elem(), path, level, func(c reflect.Value) reflect.Value { return firstOf(at(c)) })
	case k != reflect.Struct || of.PkgPath() == "net/netip":
		return []use{{strings.Join(path, " > "), level, func(c reflect.Value) { setSample(at(c)) }}}
	}
	for i := range of.NumField() {
		name := of.String() + "." + of.Field(i).Name
		if of.Field(i).IsExported() && !slices.Contains(path, name) {
			out = append(out, r.fields(of.Field(i).Type, append(slices.Clip(path), name), max(level, r.level(name)),
				func(c reflect.Value) reflect.Value { return at(c).Field(i) })...)
		}
	}
	return out
}

// firstOf returns the target of a pointer or the first element of a list, which it creates if necessary.
func firstOf(v reflect.Value) reflect.Value {
	if v.Kind() == reflect.Pointer {
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		return v.Elem()
	}
	if v.Len() == 0 {
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		if d, ok := v.Index(0).Addr().Interface().(*config.OptionDefinition); ok {
			d.Code = 1 // Sub-option 0 is a feature of its own.
		}
	}
	return v.Index(0)
}

func setSample(v reflect.Value) {
	switch p := v.Addr().Interface().(type) {
	case *netip.Addr:
		*p = addr("10.67.0.1")
	case *netip.Prefix:
		*p = netip.MustParsePrefix("10.67.0.0/16")
	case *netip.AddrPort:
		*p = netip.MustParseAddrPort("10.67.0.1:53")
	default:
		switch {
		case v.CanInt():
			v.SetInt(1)
		case v.CanUint():
			v.SetUint(1)
		case v.Kind() == reflect.Bool:
			v.SetBool(true)
		default:
			v.SetString("x")
		}
	}
}

// valueUses returns the features of a kind of command that are values in older fields.
func valueUses(kind Command, fields []use) (out []use) {
	ia := reflect.ValueOf(lease.AddressesKey(1, []byte("duid")))
	for _, path := range []string{"Key", "Client", "Client.Key"} {
		at := func(v reflect.Value) reflect.Value {
			for name := range strings.SplitSeq(path, ".") {
				if v.Kind() == reflect.Struct {
					v = v.FieldByName(name)
				} else {
					return reflect.Value{}
				}
			}
			return v
		}
		if v := at(reflect.ValueOf(kind)); v.IsValid() && v.Type() == ia.Type() {
			out = append(out, use{"an IA in " + path, max(3, fields[0].level), func(c reflect.Value) { at(c).Set(ia) }})
		}
	}
	if _, ok := kind.(SetConfig); !ok {
		return out
	}
	in := func(name string, level uint32, set func(*config.Config)) use {
		return use{name, level, func(c reflect.Value) {
			set(firstOf(c.FieldByName("Config")).Addr().Interface().(*config.Config))
		}}
	}
	large := strings.Repeat("#", sourceLenMaxLevel2+1)
	return append(out,
		use{"a large text", 3, func(c reflect.Value) { c.FieldByName("Source").SetString(large) }},
		in("an IPv6 subnet", 3, func(c *config.Config) {
			c.Subnets = append(c.Subnets, config.Subnet{Prefix: netip.MustParsePrefix("2001:db8::/64")})
		}),
		in("many classes", 3, func(c *config.Config) { c.Classes = append(c.Classes, make([]config.Class, 1025)...) }),
		in("sub-option 0", 3, func(c *config.Config) {
			c.OptionSpaces = append(c.OptionSpaces, config.OptionSpace{Options: make([]config.OptionDefinition, 1)})
		}),
		in("a site's option", 12, func(c *config.Config) { c.Options = append(c.Options, config.Option{Code: 156}) }),
		in("no home agent", 3, func(c *config.Config) { c.Options = append(c.Options, config.Option{Code: 68}) }),
		in("_ in a host name", 3, func(c *config.Config) {
			c.Reservations = append(c.Reservations, config.Reservation{Hostname: "a_b"})
		}),
		in("pkt.file or pkt.sname in a class", 5, func(c *config.Config) {
			c.Classes = append(c.Classes, config.Class{Name: "asks", Test: `(pkt) .sname == b""`})
		}),
		in("preference in always-send6", 4, func(c *config.Config) { c.AlwaysSend6 = append(c.AlwaysSend6, 7) }),
		in("client-fqdn in always-send6", 10, func(c *config.Config) { c.AlwaysSend6 = append(c.AlwaysSend6, 39) }),
	)
}

// usesOf returns all uses of a kind of command. The first is the command without any field.
func (r releasedLevels) usesOf(kind Command) []use {
	of := reflect.TypeOf(kind)
	out := []use{{of.String(), r.level(of.String()), func(reflect.Value) {}}}
	out = append(out, r.fields(of, nil, out[0].level, func(c reflect.Value) reflect.Value { return c })...)
	return append(out, valueUses(kind, out)...)
}

// commandWith returns a command of that kind with all these uses.
func commandWith(kind Command, uses ...use) Command {
	c := reflect.New(reflect.TypeOf(kind)).Elem()
	for _, u := range uses {
		u.set(c)
	}
	return c.Interface().(Command)
}

// gated returns an error unless c passes the gate at that level, and is refused at the level below.
func gated(c Command, level uint32) error {
	if _, beyond := Beyond(c, level); beyond || MinLevel(c) != level {
		return fmt.Errorf("needs feature level %d, want %d", MinLevel(c), level)
	}
	if r, beyond := Beyond(c, level-1); level > 1 && (!beyond || r.Refusal != WrongLevel) {
		return fmt.Errorf("at feature level %d: got %v, want %v", level-1, r.Refusal, WrongLevel)
	}
	return nil
}

// Every command, field and key needs the level of the release that introduced it, in every place where it can
// be. A new one needs Level: give it a row in commandKinds or commandLevels, or a Since in its config.Key.
func TestLevel_P16_EveryCommandFieldAndKeyHasItsLevel(t *testing.T) {
	r, used := readReleased(t), make([]bool, len(commandLevels))
	for _, kind := range append(zeroCommands(t), Audited{}) {
		for _, u := range r.usesOf(kind) {
			c := commandWith(kind, u)
			if a, ok := c.(Audited); ok {
				a.Command = Tick{}
				c = a
			}
			if err := gated(c, u.level); err != nil {
				t.Errorf("%s: %v", u.name, err)
			}
			for i, row := range commandLevels {
				used[i] = used[i] || row.level == u.level && row.matches(c)
			}
		}
	}
	if i := slices.Index(used, false); i >= 0 {
		t.Errorf("no command of this test needs the row for %q: add its value to the function valueUses",
			commandLevels[i].what)
	}
}

// No feature of a lower level hides a feature of a higher level: neither alone, nor with all the others, nor in
// another part of a Batch.
func TestLevel_P16_RefusedNextToEveryLowerFeature(t *testing.T) {
	r, combinations := readReleased(t), 0
	// check builds a command only if the command is in the sample, because building takes most of the time.
	check := func(build func() Command, u use, with string) {
		t.Helper()
		combinations++
		if combinations%bulk.Size(1, 53) != 0 {
			return
		}
		if err := gated(build(), u.level); err != nil {
			t.Fatalf("%s, with %s: %v", u.name, with, err)
		}
	}
	type part struct {
		use
		command Command
	}
	var parts []part
	for _, kind := range zeroCommands(t) {
		uses := r.usesOf(kind)
		for _, u := range uses {
			lower := slices.DeleteFunc(slices.Clone(uses), func(o use) bool { return o.level >= u.level })
			for _, o := range lower {
				check(func() Command { return commandWith(kind, o, u) }, u, o.name)
			}
			withAll := func() Command { return Audited{Command: commandWith(kind, append(lower, u)...)} }
			check(withAll, u, "all lower features")
			if joins(kind) {
				parts = append(parts, part{u, commandWith(kind, u)})
			}
		}
	}
	for _, p := range parts {
		p.level = max(p.level, r.level("storage.Batch"))
		for _, o := range parts {
			if o.level < p.level {
				check(func() Command { return Batch{[]Command{o.command, p.command}} }, p.use, o.name+" before it")
				check(func() Command { return Batch{[]Command{p.command, o.command}} }, p.use, o.name+" after it")
			}
		}
	}
	t.Logf("%d combinations", combinations)
}

// The release of level 4 wrote its keys into logs of level 3 if the configuration had an IPv6 subnet or a large
// text. The gate refuses such a command, but Apply must agree with that release.
func TestLevel_P16_ReplaysWhatLevel4LetPass(t *testing.T) {
	chat := func(c *config.Config) {
		c.Receivers = []config.Receiver{{Name: "chat", URL: "https://chat.example.org/hook", Format: "text"}}
	}
	six := func(c *config.Config) {
		c.Subnets = append(c.Subnets, config.Subnet{Prefix: netip.MustParsePrefix("2001:db8::/64")})
	}
	for _, test := range []struct {
		level uint32
		c     SetConfig
		want  Refusal
	}{
		{3, SetConfig{Config: office(chat, six)}, Granted},
		{3, SetConfig{Config: office(chat), Source: strings.Repeat("#", sourceLenMaxLevel2+1)}, Granted},
		{3, SetConfig{Config: office(chat)}, WrongLevel},
		{2, SetConfig{Config: office(chat, six)}, WrongLevel},
	} {
		if _, beyond := Beyond(test.c, test.level); !beyond {
			t.Errorf("a key of level 4 passes the gate at level %d", test.level)
		}
		newWorldAt(t, test.level, nil).want(test.want, test.c)
	}
}

package configfile

import (
	"cmp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"port67/storage/config"
)

// The forms of all mappings in the file, including the keys that need special code. None of these variables
// ever changes.
var (
	tables      = config.Keys()
	settingKeys = keysOfSettings()

	relayForm      = formOf(keysOf(tables.Relay, nil, nil)...)
	zoneForm       = formOf(keysOf(tables.Zone, nil, nil)...)
	receiverForm   = formOf(keysOf(tables.Receiver, nil, nil)...)
	sourceForm     = formOf(keysOf(tables.Source, nil, nil)...)
	definitionForm = formOf(keysOf(tables.OptionDefinition, nil, nil)...)
	spaceForm      = formOf(keysOf(tables.OptionSpace, map[string]key[config.OptionSpace]{
		"options": definitions(func(s *config.OptionSpace) *[]config.OptionDefinition { return &s.Options }),
	}, nil)...)
	classForm = formOf(keysOf(tables.Class, map[string]key[config.Class]{
		"test":     expression("test", func(c *config.Class) *string { return &c.Test }),
		"template": expression("template", func(c *config.Class) *string { return &c.Template }),
	}, settingKeys)...)
	networkForm     = formOf(keysOf(tables.SharedNetwork, nil, settingKeys)...)
	poolForm        = formOf(keysOf(tables.Pool, nil, settingKeys)...)
	reservationForm = formOf(keysOf(tables.Reservation, nil, settingKeys)...)
	subnetForm      = formOf(keysOf(tables.Subnet, map[string]key[config.Subnet]{
		"pools": replaced(poolsOf, listOf(poolsOf, poolForm, readPool)),
		"reservations": mappingsOf(func(s *config.Subnet) *[]config.Reservation { return &s.Reservations },
			reservationForm),
	}, settingKeys)...)
	fileForm = formOf(slices.Concat(keysOf(tables.File, map[string]key[config.Config]{
		"ddns-zones": replacingOf(func(c *config.Config) *[]config.DNSZone { return &c.Zones }, zoneForm),
		"event-receivers": replacingOf(func(c *config.Config) *[]config.Receiver { return &c.Receivers },
			receiverForm),
		"reservation-sources": replacingOf(func(c *config.Config) *[]config.Source { return &c.Sources },
			sourceForm),
		"relays": replacingOf(func(c *config.Config) *[]config.Relay { return &c.Relays }, relayForm),
		"option-definitions": definitions(func(c *config.Config) *[]config.OptionDefinition {
			return &c.OptionDefinitions
		}),
		"option-spaces": mappingsOf(func(c *config.Config) *[]config.OptionSpace {
			return &c.OptionSpaces
		}, spaceForm),
		"boot-scripts": {take: (*decoder).bootScripts, write: writeBootScripts},
		"classes":      mappingsOf(func(c *config.Config) *[]config.Class { return &c.Classes }, classForm),
		"shared-networks": matched(func(c *config.Config) *[]config.SharedNetwork { return &c.SharedNetworks },
			networkForm, "name", func(a, b *config.SharedNetwork) bool { return a.Name == b.Name }),
		"subnets": matched(func(c *config.Config) *[]config.Subnet { return &c.Subnets }, subnetForm,
			"prefix", func(a, b *config.Subnet) bool { return a.Prefix == b.Prefix }),
		"reservations": mappingsOf(func(c *config.Config) *[]config.Reservation { return &c.Reservations },
			reservationForm),
	}, settingKeys), []key[config.Config]{
		{name: "subnets6", refused: "list IPv6 subnets under subnets"},
	})...)
)

func poolsOf(s *config.Subnet) *[]config.Pool { return &s.Pools }

// keysOfSettings builds the keys of the inherited settings. They are recursive, because by-class contains
// settings.
func keysOfSettings() []key[config.Settings] {
	byClass := new(form[config.ClassSettings])
	keys := keysOf(tables.Settings, map[string]key[config.Settings]{
		"bootp.files": {take: (*decoder).bootFiles, text: bootFilesText},
		"options":     {take: dhcp4.read, write: dhcp4.write},
		"always-send": dhcp4.codes(func(s *config.Settings) *[]uint8 { return &s.AlwaysSend },
			config.RefusedOption),
		"never-send": dhcp4.codes(func(s *config.Settings) *[]uint8 { return &s.NeverSend },
			func(code uint8) string { return config.Unsendable(code, true) }),
		"options6":     {take: dhcp6.read, write: dhcp6.write},
		"always-send6": dhcp6.codes(func(s *config.Settings) *[]uint16 { return &s.AlwaysSend6 }, nil),
		"never-send6":  dhcp6.codes(func(s *config.Settings) *[]uint16 { return &s.NeverSend6 }, nil),
		"by-class":     mappingsOf(func(s *config.Settings) *[]config.ClassSettings { return &s.ByClass }, byClass),
	}, nil)
	i := slices.IndexFunc(keys, func(k key[config.Settings]) bool { return k.name == "lease" })
	keys[i] = orSingleTime(keys[i])
	*byClass = *formOf(keysOf(tables.ByClass, nil, keys)...)
	return keys
}

// orSingleTime extends the key lease, whose value is a mapping, by the form lease: 1h.
func orSingleTime(group key[config.Settings]) key[config.Settings] {
	usual := valueOf(entryOf(tables.Settings, "lease.default"))
	return key[config.Settings]{
		name: group.name,
		take: func(d *decoder, path string, n ast.Node, s *config.Settings) {
			if _, ok := scalarText(n); !ok {
				s.Lease.Single = false
				group.take(d, path, n, s)
				return
			}
			var read config.Settings
			usual.take(d, path, n, &read)
			switch t := read.Lease.Default; {
			case t == nil:
			case *t == 0: // Validation would report two keys that the file does not have.
				d.report(startOf(n), path, "0s is not a lease time: must be at least 1s")
			default:
				s.Lease = config.LeaseTimes{Default: t, Max: new(*t), Single: true}
			}
		},
		text: func(w *writer, s *config.Settings) string {
			if s.Lease.Single {
				return usual.text(w, s)
			}
			return group.text(w, s)
		},
	}
}

// readPool reads a pool: a range by itself, or a mapping with a range in it.
func readPool(d *decoder, path string, n ast.Node, p *config.Pool) {
	if _, ok := scalarText(n); ok {
		d.at[path+".range"] = positionOf(n.GetToken())
		poolForm.keys[poolForm.at["range"].key].take(d, path+".range", n, p)
		return
	}
	mapping(d, path, n, p, poolForm)
}

// definitions returns the key for a list of option or sub-option definitions.
func definitions[H any](at func(*H) *[]config.OptionDefinition) key[H] {
	return listOf(at, definitionForm, func(d *decoder, path string, n ast.Node, o *config.OptionDefinition) {
		mapping(d, path, n, o, definitionForm)
		if _, coded := d.at[path+".code"]; !coded {
			d.report(positionOf(n.GetToken()), path, "code missing: add the number of the option")
		}
	})
}

// expression returns a key whose value is an expression. It records where the expression begins in the file.
func expression(name string, at func(*config.Class) *string) key[config.Class] {
	k := valueOf(entryOf(tables.Class, name))
	take := k.take
	k.take = func(d *decoder, path string, n ast.Node, c *config.Class) {
		take(d, path, n, c)
		*at(c) = strings.TrimRight(*at(c), " \n")
		if begin, ok := insideOf(n, *at(c)); ok {
			d.inside[path] = begin
		}
	}
	return k
}

// entryOf returns the entry with that name, which must exist.
func entryOf[H any](entries []config.Entry[H], name string) *config.Entry[H] {
	for i := range entries {
		if entries[i].Name == name {
			return &entries[i]
		}
	}
	return nil
}

// bootFiles reads the names and paths of boot files. Their order in the file is irrelevant.
func (d *decoder) bootFiles(path string, n ast.Node, s *config.Settings) {
	b := &s.BOOTP
	pairs, ok := d.pairs(path, n)
	if !ok {
		return
	}
	for _, p := range pairs {
		name := keyText(p)
		if where, ok := d.text(path+"."+name, p.Value); ok {
			b.Files = append(b.Files, config.BootFile{Name: name, Path: where})
		}
	}
	slices.SortFunc(b.Files, func(x, y config.BootFile) int { return cmp.Compare(x.Name, y.Name) })
}

func bootFilesText(_ *writer, s *config.Settings) string {
	files := make([]string, 0, len(s.BOOTP.Files))
	for _, f := range s.BOOTP.Files {
		files = append(files, quote(f.Name)+": "+quote(f.Path))
	}
	if len(files) == 0 {
		return ""
	}
	return "{" + strings.Join(files, ", ") + "}"
}

package configfile

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"port67/internal/humanize"
	"port67/storage/config"
	"port67/storage/option"
)

// listedKeysMax is the maximum number of valid keys that the error for an unknown key lists.
const listedKeysMax = 10

// unknownKey returns the error for the key name in a mapping that accepts only the keys valid. top is true
// at the top of the file, where a problem has no path that says where it is.
func unknownKey(name string, top bool, valid []string) string {
	text := fmt.Sprintf("unknown key %q", name)
	if top {
		text += " at the top of the file"
	}
	for _, ours := range wordsFor(name) {
		if slices.Contains(valid, ours) {
			return text + ": use " + ours + " instead"
		}
	}
	if group, inner, dotted := strings.Cut(name, "."); dotted && slices.Contains(valid, group) {
		return fmt.Sprintf("%s: a dot means a nested mapping: write %s: {%s: …}", text, group, inner)
	}
	if places := keyPlaces()[name]; len(places) > 0 {
		return text + ": it belongs " + humanize.List(places, "or")
	}
	if near := config.Suggest(name, valid); near != "" {
		return text + near
	}
	if _, ok := option.Known(name); ok {
		return text + ": it is a DHCP option and belongs under options"
	}
	for _, ours := range wordsFor(name) {
		if places := keyPlaces()[ours]; len(places) > 0 {
			return text + ": use " + ours + " " + humanize.List(places, "or")
		}
	}
	if len(valid) > listedKeysMax {
		return text + ": see docs/configuration.md for the valid keys"
	}
	return text + ": use one of " + strings.Join(valid, ", ")
}

// keyPlaces maps each key to descriptions of the places in the file where it is valid. Only errors need
// the map, so it is built at its first use.
var keyPlaces = sync.OnceValue(func() map[string][]string {
	levels := []string{ // in the order of the bits of config.Levels
		"at the top of the file", "in a shared network", "in a subnet", "in a pool", "in a class",
		"in a reservation",
	}
	places := make(map[string][]string)
	for i, level := range levels {
		inherited := slices.DeleteFunc(slices.Clone(tables.Settings), func(e config.Entry[config.Settings]) bool {
			return e.Levels != 0 && e.Levels&(1<<i) == 0
		})
		addPlaces(places, level, inherited)
	}
	addPlaces(places, levels[0], tables.File)
	addPlaces(places, levels[1], tables.SharedNetwork)
	addPlaces(places, levels[2], tables.Subnet)
	addPlaces(places, levels[3], tables.Pool)
	addPlaces(places, levels[4], tables.Class)
	addPlaces(places, levels[5], tables.Reservation)
	addPlaces(places, "under relays", tables.Relay)
	addPlaces(places, "under ddns-zones", tables.Zone)
	addPlaces(places, "under event-receivers", tables.Receiver)
	addPlaces(places, "under reservation-sources", tables.Source)
	addPlaces(places, "under option-definitions", tables.OptionDefinition)
	addPlaces(places, "under option-spaces", tables.OptionSpace)
	return places
})

// addPlaces adds the keys of entries to places, without duplicates. mapping describes the place of the
// entries themselves. The place of a nested key, such as max in lease.max, is its group.
func addPlaces[H any](places map[string][]string, mapping string, entries []config.Entry[H]) {
	for i := range entries {
		if entries[i].Inherited != nil {
			continue
		}
		path := strings.Split(entries[i].Name, ".")
		for depth, name := range path {
			where := mapping
			if depth > 0 {
				where = "under " + strings.Join(path[:depth], ".")
			}
			if !slices.Contains(places[name], where) {
				places[name] = append(places[name], where)
			}
		}
	}
}

// wordsFor returns the Port67 keys that correspond to a key of Kea, dhcpd or dnsmasq.
func wordsFor(name string) []string {
	switch name {
	case "subnet", "network", "cidr":
		return []string{"prefix"}
	case "subnet4":
		return []string{"subnets"}
	case "range", "pool", "dhcp-range":
		return []string{"pools", "range"}
	case "mac", "mac-address", "hw-address", "ethernet", "hardware-ethernet":
		return []string{"hardware"}
	case "ip", "ip-address", "fixed-address":
		return []string{"address"}
	case "host", "hosts", "dhcp-host":
		return []string{"reservations"}
	case "client-classes", "class":
		return []string{"classes"}
	case "valid-lifetime", "lease-time", "default-lease-time", "max-lease-time", "min-lease-time":
		return []string{"lease"}
	case "filename":
		return []string{"boot-file-name"}
	}
	if strings.HasPrefix(name, "option-") || name == "option" {
		return []string{"options"}
	}
	return nil
}

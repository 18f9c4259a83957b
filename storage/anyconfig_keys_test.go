package storage

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"port67/storage/config"
	"port67/storage/configfile"
)

// undrawnKeys are the keys that drawnFile omits. A name that ends with a dot stands for a group of keys.
// Every other key, and so every new key, must be drawn.
var undrawnKeys = strings.Fields(
	// They shape a reply, within the lease time that the log has granted.
	`lease.preferred t1 t2 timer-spread echo-client-id always-broadcast next-server server-name no-boot-file
	boot-file-name option-overload nul-terminate add-default-to-121 min-reply-size max-reply-size bootp.files
	bootp.always-options preference unicast options always-send never-send options6 always-send6 never-send6
	option-definitions option-spaces server-identifier ` +
		// They decide whether a node passes a message to the log, and for which link. The clients of the test
		// send every kind of message.
		`nak-offlink-renew nak-unknown-links nak-denied ipv6-only rapid-commit min-secs probe. bootp.strict-files
	bootp.short-requests limits.discover-per-circuit limits.discover-per-relay limits.discover-per-interface
	limits.per-client limits.strangers relay-trust. relays interfaces interface-ids service-address server-duids ` +
		// withPart adds it to a drawn text.
		`part ` +
		// They belong to other services, or are notes.
		`ddns. ddns-zones event-receivers reservation-sources leasequery. known-servers boot-scripts
	boot-all-subnets rarp name note kea-id user-context keep`)

func isUndrawn(key string) bool {
	group, _, _ := strings.Cut(key, ".")
	return slices.Contains(undrawnKeys, key) || slices.Contains(undrawnKeys, group+".")
}

// keyCoverage holds each key that a level allows, and whether a valid file has had it there.
type keyCoverage map[string]bool

// keyLevel is a level of the configuration, for one IP version or for both.
type keyLevel struct {
	name   string
	kind   config.Levels
	family config.Family
}

func (l keyLevel) allows(k config.Key) bool {
	family := k.Family == config.AnyFamily || l.family == config.AnyFamily || k.Family == l.family
	return family && (k.Levels == 0 || k.Levels&l.kind != 0)
}

func (l keyLevel) inner(name string, kind config.Levels) keyLevel {
	return keyLevel{l.family.String() + " " + name, kind, l.family}
}

// noteKeys notes which of keys the mapping h has.
func noteKeys[H any](c keyCoverage, level keyLevel, keys []config.Entry[H], h *H) {
	for _, k := range keys {
		switch {
		case k.Inherited != nil:
			settings := k.Inherited(h)
			noteKeys(c, level, config.Keys().Settings, settings)
			for i := range settings.ByClass {
				byClass := keyLevel{"by-class of " + level.name, config.InClass, level.family}
				noteKeys(c, byClass, config.Keys().ByClass, &settings.ByClass[i])
			}
		case level.allows(k.Key) && !isUndrawn(k.Name):
			name := level.name + ": " + k.Name
			c[name] = c[name] || k.Said(h)
		}
	}
}

func (c keyCoverage) note(file *config.Config) {
	keys := config.Keys()
	noteKeys(c, keyLevel{name: "top", kind: config.AtTop}, keys.File, file)
	for i := range file.Classes {
		noteKeys(c, keyLevel{name: "class", kind: config.InClass}, keys.Class, &file.Classes[i])
	}
	for i := range file.SharedNetworks {
		level := keyLevel{name: "shared network", kind: config.InNetwork}
		noteKeys(c, level, keys.SharedNetwork, &file.SharedNetworks[i])
	}
	for i := range file.Reservations {
		level := keyLevel{name: "global reservation", kind: config.InReservation}
		noteKeys(c, level, keys.Reservation, &file.Reservations[i])
	}
	for i := range file.Subnets {
		s := &file.Subnets[i]
		of := keyLevel{family: config.IPv4Only}
		if s.Prefix.Addr().Is6() {
			of.family = config.IPv6Only
		}
		noteKeys(c, of.inner("subnet", config.InSubnet), keys.Subnet, s)
		for j := range s.Pools {
			noteKeys(c, of.inner("pool", config.InPool), keys.Pool, &s.Pools[j])
		}
		for j := range s.Reservations {
			noteKeys(c, of.inner("reservation", config.InReservation), keys.Reservation, &s.Reservations[j])
		}
	}
}

// The keys and their levels come from the tables of package config, and are looked up in decoded files.
func TestAnyConfig_DrawsEveryKeyAtEveryLevel(t *testing.T) {
	coverage := keyCoverage{}
	decoded := map[string]bool{} // Decoding is slow, so only a file with a new value is decoded.
	for seed := range uint64(400) {
		f := drawnFile{seed: seed}
		text := f.text()
		var fresh []string
		for key, values := range f.written {
			for _, value := range values {
				if !decoded[key+value] {
					fresh = append(fresh, key+value)
				}
			}
		}
		if len(fresh) == 0 {
			continue
		}
		if file, _ := configfile.Decode("dhcp.yaml", []byte(text)); file != nil {
			coverage.note(file)
			for _, value := range fresh {
				decoded[value] = true
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(coverage)) {
		if !coverage[name] {
			t.Errorf("%s is never drawn: add it to drawnFile or, if the log does not read it, to undrawnKeys", name)
		}
	}
	for _, byClassOf := range []string{"top", "shared network", "IPv4 pool", "IPv6 reservation"} {
		if name := "by-class of " + byClassOf + ": lease.default"; !coverage[name] {
			t.Errorf("%s is never drawn", name)
		}
	}
	t.Logf("%d pairs of level and key", len(coverage))
}

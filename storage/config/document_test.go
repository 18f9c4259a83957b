package config

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"port67/storage/option"
	"port67/storage/option6"
)

var update = flag.Bool("update", false, "regenerate docs/options.md and docs/configuration.md")

// docs/options.md matches the registry, and docs/configuration.md matches the key tables.
func TestDocument_IsTheTruth(t *testing.T) {
	for path, want := range map[string]string{
		"../../docs/options.md": document(), "../../docs/configuration.md": settingsDocument(),
	} {
		if *update {
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := os.ReadFile(path); err != nil || string(got) != want {
			t.Errorf("%s is not up to date (%v): run go test ./storage/config -update", path, err)
		}
	}
}

// settingsDocument lists all keys of the file.
func settingsDocument() string {
	var b strings.Builder
	b.WriteString("# Configuration keys\n\n" +
		"Every key of `dhcp.yaml`. This page is generated from the tables in `storage/config`.\n\n" +
		"- A dot means a nested mapping: `lease.max` is written `lease: {max: 24h}`.\n" +
		"- [reference.yaml](../storage/configfile/reference.yaml) is an example with all keys.\n" +
		"- The settings of a node are in [port67d.md](port67d.md#node-file).\n" +
		"- Keys marked *IPv6* apply only to IPv6: see [IPv6](operations/ipv6.md).\n\n" +
		"## Inherited settings\n\n" +
		"You can set these keys at the top of the file, or in a shared network, subnet, pool, class or reservation,\n" +
		"unless the table lists specific levels. The innermost level that sets a key takes " +
		"precedence, in this order:\n" +
		"reservation, class, pool, subnet, shared network, top.\n\n" +
		"| key | value | default | what it does | levels | source |\n| --- | --- | --- | --- | --- | --- |\n")
	for _, k := range withGroups(Keys().Settings) {
		fmt.Fprintf(&b, "| %s | %s | %s |\n", columns(&k), k.Levels, k.Source)
	}
	k := Keys()
	section(&b, "Top of the file", "These keys apply to the whole cluster.", k.File)
	section(&b, "Shared networks", "", k.SharedNetwork)
	section(&b, "Subnets", "", k.Subnet)
	section(&b, "Pools", "A pool that has only a range can be written as just that range.", k.Pool)
	section(&b, "Reservations", "A reservation is for a device, for a place, or for the clients of a class.", k.Reservation)
	section(&b, "Classes", "The expressions are explained in [classes.md](operations/classes.md).", k.Class)
	section(&b, "Settings by class", "", k.ByClass)
	section(&b, "Options by class", "In `options`, a value can be a mapping with these keys, or a list of such mappings.", k.Guarded)
	section(&b, "Zones of DNS servers", "See [names.md](operations/names.md).", k.Zone)
	section(&b, "Event receivers", "See [events.md](operations/events.md).", k.Receiver)
	section(&b, "Reservation sources", "See [inventory.md](operations/inventory.md).", k.Source)
	section(&b, "Relay agents", "", k.Relay)
	section(&b, "Option definitions", "", k.OptionDefinition)
	section(&b, "Option spaces", "", k.OptionSpace)
	return b.String()
}

// section lists the keys of one kind of mapping.
func section[H any](b *strings.Builder, title, text string, keys []Entry[H]) {
	fmt.Fprintf(b, "\n## %s\n\n", title)
	if text != "" {
		b.WriteString(text + "\n\n")
	}
	b.WriteString("| key | value | default | what it does | source |\n| --- | --- | --- | --- | --- |\n")
	keys = withGroups(keys)
	for i := range keys {
		if k := &keys[i]; k.Inherited == nil {
			fmt.Fprintf(b, "| %s | %s |\n", columns(k), k.Source)
		} else {
			b.WriteString("| … | | | All [inherited settings](#inherited-settings). | |\n")
		}
	}
}

// columns returns the columns that all tables have for a key.
func columns[H any](k *Entry[H]) string {
	kind, preset := k.Kind, k.Default
	if k.Bounds != "" {
		kind += ", " + k.Bounds
	}
	if anchor := map[string]string{
		"by-class": "settings-by-class", "relays": "relay-agents", "ddns-zones": "zones-of-dns-servers", "event-receivers": "event-receivers", "reservation-sources": "reservation-sources", "option-definitions": "option-definitions",
		"option-spaces": "option-spaces", "classes": "classes", "shared-networks": "shared-networks",
		"subnets": "subnets", "pools": "pools", "reservations": "reservations", "options": "option-definitions",
	}[k.Name]; anchor != "" && strings.HasPrefix(kind, "list of") {
		kind = "[" + kind + "](#" + anchor + ")"
	}
	if preset != "" {
		preset = "`" + preset + "`"
	}
	text := regexp.MustCompile(`docs/([\w/-]+\.md)`).ReplaceAllString(k.Text, "[$1]($1)")
	text = strings.NewReplacer("\n", "<br>", "<", "&lt;").Replace(text)
	if k.Family == IPv6Only {
		text = "*IPv6.* " + text
	}
	return fmt.Sprintf("`%s` | %s | %s | %s", k.Name, kind, preset, text)
}

// withGroups returns keys with an entry for each group, such as lease, before the group's first key.
func withGroups[H any](keys []Entry[H]) (out []Entry[H]) {
	for i, k := range keys {
		for _, g := range Keys().Groups {
			if strings.HasPrefix(k.Name, g.Name+".") && (i == 0 || !strings.HasPrefix(keys[i-1].Name, g.Name+".")) {
				out = append(out, Entry[H]{Key: g, field: field[H]{Kind: "mapping"}})
			}
		}
		out = append(out, k)
	}
	return out
}

// document lists all options.
func document() string {
	var b strings.Builder
	b.WriteString("# Options\n\n" +
		"Every DHCPv4 option that has a name in Port67, with the type of its value and an example. This page is\n" +
		"generated from `storage/option/registry.go`.\n\n" +
		"- For a record, the value column shows the name and type of each field. Write a " +
		"record as a mapping of its\n" +
		"  fields, or as a list in field order.\n" +
		"- You can also write any value as raw octets: `hex:` followed by pairs of hex " +
		"digits. If the type is hex, you can\n" +
		"  also write `text:` followed by a text.\n" +
		"- `search-list` is a list of domain names, and `ipv4-address-group` a list of addresses. `resolver` is a\n" +
		"  mapping of `priority`, `name`, `addresses` and `params` (`alpn`, `no-default-alpn`, `port`, `dohpath` or\n" +
		"  `keyNUMBER`). `counted-text` and `user-classes` are length-prefixed texts, or raw octets.\n" +
		"- `sub-options of SPACE` is a mapping of sub-option names or codes. `vendor-options` is such a mapping under\n" +
		"  the name of its space, or raw octets. `enterprise-options` contains one such " +
		"mapping under the number or space of\n" +
		"  each enterprise.\n" +
		"- Some options cannot be configured directly. Their example column says why, and " +
		"names the key to set\n" +
		"  instead if there is one.\n" +
		"- If your devices use a code in their own way, as some phones use 156, redefine the code in\n" +
		"  `option-definitions`. Answers to a leasequery keep the standard meaning of the codes 91, 92, 151 to 157\n" +
		"  and 221. You can redefine every code except those that the server sets or interprets:\n" +
		"  " + reservedCodes() + ".\n\n" +
		"| code | name | IANA's name | value | example | source |\n| --- | --- | --- | --- | --- | --- |\n")
	for _, o := range option.Standard() {
		example := "`" + o.Example + "`"
		if why := RefusedOption(o.Code); why != "" {
			example = "*" + why + "*"
		}
		fmt.Fprintf(&b, "| %d | `%s` | %s | %s | %s | %s |\n", o.Code, o.Name, o.Title, o.Type, example, o.RFC)
	}
	b.WriteString("\n## Codes without a name\n\n" +
		"Configure these options by code with raw octets, or name them in " +
		"`option-definitions`. Some codes were\n" +
		"assigned to options that were never used, and were returned to IANA (RFC 3679 §2). " +
		"The configuration\n" +
		"does not accept the names of those options.\n\n" + nameless() + "\n## Spaces of sub-options\n\n" +
		"These spaces are built in; `option-spaces` defines others. If a space has an enterprise number, its\n" +
		"sub-options can be sent in option 125 under that number. \"Ends with End\" means " +
		"that an End sub-option closes\n" +
		"option 43.\n")
	for _, s := range option.StandardSpaces() {
		fmt.Fprintf(&b, "\n### %s\n\n%s", s.Name, s.RFC)
		if s.Enterprise != 0 {
			fmt.Fprintf(&b, "; enterprise %d", s.Enterprise)
		}
		if s.End {
			b.WriteString("; ends with End")
		}
		b.WriteString("\n\n| code | name | value |\n| --- | --- | --- |\n")
		for _, o := range s.Options {
			fmt.Fprintf(&b, "| %d | `%s` | %s |\n", o.Code, o.Name, o.Type)
		}
	}
	b.WriteString("\n## DHCPv6 options\n\n" +
		"Use these names in `options6`. Configure other options by code, with raw octets.\n\n" +
		"| code | name | value | example | source |\n| --- | --- | --- | --- | --- |\n")
	for _, o := range option6.Standard() {
		kind, example := "sub-options of "+o.Space, "`"+o.Example+"`"
		switch {
		case len(o.Type.Fields) > 0:
			kind = o.Type.String()
		case o.Space == "":
			kind = "sub-options by enterprise"
		}
		if why := option6.Refused(o.Code); why != "" {
			example = "*" + why + "*"
		}
		fmt.Fprintf(&b, "| %d | `%s` | %s | %s | %s |\n", o.Code, o.Name, kind, example, o.RFC)
	}
	return b.String()
}

// reservedCodes lists the codes that cannot be redefined.
func reservedCodes() string {
	var codes []string
	for code := range uint8(255) {
		if option.Reserved(code) {
			codes = append(codes, fmt.Sprint(code))
		}
	}
	return strings.Join(codes, ", ")
}

// nameless lists the codes that have no name.
func nameless() string {
	known := new(Config).Definitions()
	var ranges []string
	for code := 1; code <= 254; code++ {
		first := code
		for code <= 254 && known.ByCode(uint8(code)).Name == "" {
			code++
		}
		switch {
		case code == first:
		case code == first+1:
			ranges = append(ranges, fmt.Sprint(first))
		default:
			ranges = append(ranges, fmt.Sprintf("%d to %d", first, code-1))
		}
	}
	return strings.Join(ranges, ", ") + ".\n"
}

package configfile

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"port67/storage/config"
	"port67/storage/option"
	"port67/storage/option6"
)

// This file describes the configuration file as a JSON Schema (draft 7), for editors. It is generated
// from the tables of keys, and accepts every valid file. Values have more notations than a schema can
// describe, so it checks only the keys, the structure and the values that are chosen from a list.

type object = map[string]any

// Schema returns the schema.
func Schema() []byte {
	t := config.Keys()
	b := builder{groups: t.Groups, definitions: object{}}
	b.settings = properties(&b, t.Settings)
	for name, s := range b.settings { // The settings occur at six levels.
		b.definitions["setting-"+name], b.settings[name] = s, schemaReference("setting-"+name)
	}
	for name, keys := range map[string]object{
		"classes": properties(&b, t.Class), "shared-networks": properties(&b, t.SharedNetwork),
		"subnets": properties(&b, t.Subnet), "pools": properties(&b, t.Pool),
		"reservations": properties(&b, t.Reservation), "by-class": properties(&b, t.ByClass),
		"relays": properties(&b, t.Relay), "ddns-zones": properties(&b, t.Zone),
		"event-receivers": properties(&b, t.Receiver), "reservation-sources": properties(&b, t.Source),
		"option-definitions": properties(&b, t.OptionDefinition), "option-spaces": properties(&b, t.OptionSpace),
	} {
		b.definitions[name] = schemaMapping(keys)
	}
	b.definitions["pools"].(object)["type"] = []string{"object", "string"} // A pool may be its range alone.
	b.definitions["setting-lease"].(object)["type"] = []string{"object", "string", "null"}
	root := schemaMapping(properties(&b, t.File))
	root["$schema"], root["title"] = "http://json-schema.org/draft-07/schema#", "Port67 configuration"
	root["definitions"] = b.definitions
	text, _ := json.MarshalIndent(root, "", "  ") // Maps and strings cannot fail.
	return append(text, '\n')
}

type builder struct {
	groups                []config.Key
	settings, definitions object
}

func schemaReference(name string) object { return object{"$ref": "#/definitions/" + name} }

// schemaMapping returns the schema of a mapping with only these keys. A key without a value is null.
func schemaMapping(keys object) object {
	return object{"type": []string{"object", "null"}, "properties": keys, "additionalProperties": false}
}

// properties returns the schemas of the keys of a table, by name.
func properties[H any](b *builder, entries []config.Entry[H]) object {
	all := object{}
	for i := range entries {
		e := &entries[i]
		if e.Inherited != nil {
			for name, s := range b.settings {
				all[name] = s
			}
			continue
		}
		in, parts := all, strings.Split(e.Name, ".")
		for n, part := range parts[:len(parts)-1] {
			if in[part] == nil {
				in[part] = b.group(strings.Join(parts[:n+1], "."))
			}
			in = in[part].(object)["properties"].(object)
		}
		s := schemaValueOf(e)
		if s["description"] = e.Text; e.Default != "" {
			s["description"] = e.Text + " Default: " + e.Default + "."
		}
		in[parts[len(parts)-1]] = s
	}
	return all
}

// group returns the schema of a key that only encloses other keys.
func (b *builder) group(name string) object {
	s := schemaMapping(object{})
	if i := slices.IndexFunc(b.groups, func(k config.Key) bool { return k.Name == name }); i >= 0 {
		s["description"] = b.groups[i].Text
	}
	return s
}

// choice matches the kind of a value that is one of several words.
var choice = regexp.MustCompile(`^[a-z0-9-]+(, [a-z0-9-]+)+$`)

// schemaValueOf returns the schema of a key's value.
func schemaValueOf[H any](e *config.Entry[H]) object {
	scalar := []string{"string", "number", "boolean", "null"}
	switch {
	case e.Kind == "list of mappings":
		items := strings.Replace(e.Name, "options", "option-definitions", 1) // of an option space
		return object{"type": []string{"array", "null"}, "items": schemaReference(items)}
	case e.Name == "options", e.Name == "options6":
		return options(e.Name == "options6")
	case e.Elements != nil:
		return object{"type": append(scalar, "array"), "items": object{"type": scalar}}
	case e.Read == nil:
		return object{}
	case e.Kind == "on or off":
		return oneOf([]string{"on", "off"}, "true", "false", "yes", "no")
	case choice.MatchString(e.Kind):
		return oneOf(strings.Split(e.Kind, ", "))
	}
	return object{"type": scalar}
}

// oneOf returns the schema of a value that is one of some words, in any case. Editors offer only the usual
// words. YAML may read a word such as off as a boolean.
func oneOf(usual []string, others ...string) object {
	var pattern strings.Builder
	for _, r := range strings.Join(slices.Concat(usual, others), "|") {
		if unicode.IsLetter(r) {
			pattern.WriteString("[" + string(r) + string(unicode.ToUpper(r)) + "]")
		} else {
			pattern.WriteRune(r)
		}
	}
	return object{
		"type": []string{"string", "boolean"}, "pattern": "^(" + pattern.String() + ")$", "examples": usual,
		"patternErrorMessage": "Use one of " + strings.Join(usual, ", ") + ".",
	}
}

// options returns the schema of a mapping of options. It allows further keys, because a configuration can
// define options, and can name them by their codes.
func options(ipv6 bool) object {
	keys := object{}
	add := func(name, example string) { keys[name] = object{"description": "Example: " + example} }
	if ipv6 {
		for _, def := range option6.Standard() {
			if option6.Refused(def.Code) == "" {
				add(def.Name, def.Example)
			}
		}
	} else {
		for _, def := range option.Standard() {
			if config.RefusedOption(def.Code) == "" {
				add(def.Name, def.Example)
			}
		}
	}
	return object{"type": []string{"object", "null"}, "properties": keys}
}

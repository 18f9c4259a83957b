package reservations

import (
	"regexp"
	"slices"
	"strings"

	"port67/storage/config"
)

// labelUse lists the keys of the labels that have an effect in a configuration.
type labelUse struct {
	scripts []string // in the placeholders of boot scripts
	// withheld are the labels of scripts that change no DHCP reply.
	withheld []string
	followed []string // in classes and in templates of options
}

// labelPlaceholder matches the placeholder of a label in a valid template, or two literal braces.
var labelPlaceholder = regexp.MustCompile(`\{\{\{\{|\{\{\s*label\.(.+?)\s*\}\}`)

// labelsIn returns the keys of the labels in the placeholders of a text.
func labelsIn(text string) (keys []string) {
	for _, match := range labelPlaceholder.FindAllStringSubmatch(text, -1) {
		if match[1] != "" {
			keys = append(keys, match[1])
		}
	}
	return keys
}

// labelUseOf returns the use of labels in c.
func labelUseOf(c *config.Compiled) labelUse {
	var scripts []string
	for _, s := range c.Config.BootScripts {
		scripts = append(scripts, s.Labels()...)
	}
	scripts, replies := distinct(scripts), labelsOfReplies(c)
	return labelUse{scripts, without(scripts, replies), replies}
}

// UsedLabels returns the keys of the labels that have an effect in c.
func UsedLabels(c *config.Compiled) []string {
	use := labelUseOf(c)
	return distinct(slices.Concat(use.scripts, use.followed))
}

// labelsOfReplies returns the keys of the labels that are classes, or are in templates of options.
func labelsOfReplies(c *config.Compiled) (keys []string) {
	for _, name := range c.Named {
		if c.IsLabel(name) {
			key, _, _ := strings.Cut(strings.TrimPrefix(name, "label:"), "=")
			keys = append(keys, key)
		}
	}
	var level func(s *config.Settings)
	level = func(s *config.Settings) { // A template is stored in wire format, with its placeholders as text.
		for _, o := range s.Guarded {
			if o.Template {
				keys = append(keys, labelsIn(string(o.Data))...)
			}
		}
		for _, o := range s.Guarded6 {
			if o.Template {
				keys = append(keys, labelsIn(string(slices.Concat(o.Data...)))...)
			}
		}
		for i := range s.ByClass {
			level(&s.ByClass[i].Settings)
		}
	}
	file := c.Config
	level(&file.Settings)
	for i := range file.Parts {
		level(&file.Parts[i].Settings)
	}
	for i := range file.Classes {
		level(&file.Classes[i].Settings)
	}
	for i := range file.SharedNetworks {
		level(&file.SharedNetworks[i].Settings)
	}
	for i := range file.Subnets {
		level(&file.Subnets[i].Settings)
		for j := range file.Subnets[i].Pools {
			level(&file.Subnets[i].Pools[j].Settings)
		}
	}
	return distinct(keys) // A reservation in the file has no labels, so its templates do not count.
}

func distinct(keys []string) []string { return slices.Compact(slices.Sorted(slices.Values(keys))) }

// without returns the keys that are not in others.
func without(keys, others []string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return slices.Contains(others, key) })
}

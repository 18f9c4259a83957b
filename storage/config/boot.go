package config

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"port67/internal/feature"
	"port67/storage/config/placeholder"
	"port67/storage/option"
	"port67/storage/option/opt4"
)

// BootScript is a text that the nodes serve as a boot file, with its placeholders filled in for each machine.
type BootScript struct {
	Name string `json:"name"`
	Text string `json:"text"`
}

// The maximum sizes of one script and of all scripts, in bytes.
const scriptMax, scriptsMax = 64 << 10, 1 << 20

var bootScriptsKey = Entry[Config]{
	Key: Key{Name: "boot-scripts", Since: feature.BootServer, Text: "Texts that the nodes serve over TFTP and " +
		"HTTP, by file name. A script can contain the placeholders of an option's `template`. If a placeholder " +
		"has no value for a machine, the machine gets \"not found\". A script hides a file of the same name in " +
		"`boot.folder`. Each script can have 64 KiB, and all together 1 MiB. Scripts are not secret. See " +
		"docs/operations/netboot.md."},
	field: field[Config]{Kind: "mapping", Said: func(c *Config) bool { return len(c.BootScripts) > 0 }},
	parts: func(f *flattener, _ *item, c *Config) {
		for _, s := range c.BootScripts {
			script := f.leaf(nil, "boot script", s.Name, "")
			for i, line := range slices.Collect(strings.Lines(s.Text)) {
				f.leaf(script, "", "line "+strconv.Itoa(i+1), strconv.Quote(line))
			}
		}
	},
}

// nextServer returns the setting next-server, which is an address or the word node.
func nextServer() value {
	out := nonZero(servers.called("IPv4 address, or node"),
		func(s *Settings, e *Effective) (*netip.Addr, *netip.Addr) { return &s.NextServer, &e.NextServer })
	address := out
	out.Said = func(s *Settings) bool { return s.NextNode || address.Said(s) }
	out.Read = func(s *Settings, text string) error {
		if s.NextNode = text == placeholderNode; s.NextNode {
			s.NextServer = netip.Addr{}
			return nil
		}
		return address.Read(s, text)
	}
	out.Write = func(s *Settings) string {
		if s.NextNode {
			return placeholderNode
		}
		return address.Write(s)
	}
	out.inherit = func(e *Effective, s *Settings) {
		if s.NextNode || s.NextServer.IsValid() {
			e.NextServer, e.NextNode = s.NextServer, s.NextNode
		}
	}
	out.holds = func(e *Effective) (string, bool) {
		if e.NextNode {
			return placeholderNode, false
		}
		return address.holds(e)
	}
	return out
}

// BootFileName returns the name under which a requested path is looked up. Firmware adds slashes, and Windows
// sends backslashes. The result may contain "..".
func BootFileName(path string) string {
	parts := strings.FieldsFunc(path, func(r rune) bool { return r == '/' || r == '\\' })
	return strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "." }), "/")
}

func (v *validator) bootScripts() {
	total := 0
	for i, s := range v.config.BootScripts {
		path := "boot-scripts." + s.Name
		switch total += len(s.Text); {
		case s.Name == "" || s.Name != BootFileName(s.Name) || slices.Contains(strings.Split(s.Name, "/"), "..") ||
			len(s.Name) > 255 || strings.ContainsFunc(s.Name, func(r rune) bool { return r <= ' ' || r > '~' }):
			v.problem(path, "%q is not a file name: use a relative path of at most 255 visible ASCII characters, "+
				"such as boot.ipxe", s.Name)
		case i > 0 && v.config.BootScripts[i-1].Name >= s.Name:
			v.problem(path, "is listed twice or out of order: list each script once")
		case s.Text == "" || !utf8.ValidString(s.Text):
			v.problem(path, "is empty or not valid UTF-8: write the text of the script")
		case len(s.Text) > scriptMax:
			v.problem(path, "%d bytes: at most %d", len(s.Text), scriptMax)
		}
		if err := eachPlaceholder(s.Text, func(_, _, _ string) {}); err != nil {
			v.problem(path, "%v", err)
		}
	}
	if total > scriptsMax {
		v.problem("boot-scripts", "%d bytes in total: at most %d", total, scriptsMax)
	}
}

// Script returns the script with that name, or nil.
func (c *Compiled) Script(name string) *BootScript {
	i, ok := slices.BinarySearchFunc(c.Config.BootScripts, name, func(s BootScript, name string) int {
		return strings.Compare(s.Name, name)
	})
	if !ok {
		return nil
	}
	return &c.Config.BootScripts[i]
}

// bootFinder finds the settings that send clients to a node, and collects the files that these settings name.
type bootFinder struct {
	definitions *option.Definitions
	files       []string
}

// text reports whether a text or an option's value has the placeholder node.
func (f *bootFinder) text(v any) (uses bool) {
	_, _ = placeholder.MapTexts(v, func(text string) (string, error) { // The function never fails.
		var b bootSettings
		b.addURLs([]byte(text), true)
		for _, s := range b.urls {
			if name := s.files[0]; s.servers[0] == answeringNode && isFileName(name) {
				f.files = append(f.files, BootFileName(name))
			}
		}
		return text, nil
	})
	_ = eachPlaceholder(v, func(name, _, _ string) { uses = uses || name == placeholderNode }) // v is valid.
	return uses
}

// isFileName reports whether a name is neither that of a folder, nor has a placeholder or a variable.
func isFileName(name string) bool {
	return BootFileName(name) != "" && !strings.HasSuffix(name, "/") && !strings.ContainsAny(name, "{$%")
}

// level reports whether a level or its by-class settings send clients to a node.
func (f *bootFinder) level(level *Settings) (uses bool) {
	for s := range level.all {
		uses = uses || s.NextNode
		if !s.hasTemplate() {
			continue
		}
		for _, o := range append(s.OptionValues(f.definitions), s.OptionValues6()...) {
			uses = o.Template && f.text(o.Value()) || uses
		}
	}
	return uses
}

// inherited collects the boot files of e, if clients fetch them from a node.
func (f *bootFinder) inherited(e *Effective) {
	if !e.NextNode {
		return
	}
	plain, _ := e.Option(opt4.BootFile)
	names := []string{e.BootFile, string(plain)}
	for _, o := range e.guarded {
		if o.Code == opt4.BootFile && !o.template {
			names = append(names, string(o.Data))
		}
	}
	for _, name := range names {
		if name = strings.TrimRight(name, "\x00"); name != "" && !strings.HasSuffix(name, "/") &&
			!strings.Contains(name, "://") {
			f.files = append(f.files, BootFileName(name))
		}
	}
}

// compileBoot determines the subnets whose clients may fetch boot files, and the files that the nodes need.
func (c *Compiled) compileBoot() {
	if !c.Config.anywhere(func(s *Settings) bool { return s.NextNode || s.hasTemplate() }) {
		return
	}
	c.definitions = c.Config.Definitions()
	f := bootFinder{definitions: c.definitions}
	inText, onLink := map[string]bool{}, map[netip.Prefix]bool{}
	for _, t := range c.Config.Texts() {
		outer := &Config{Settings: t.Settings, Classes: t.Classes, Reservations: t.Reservations}
		for s := range outer.everySettings {
			inText[t.Part] = f.level(s) || inText[t.Part]
		}
	}
	for i := range c.Config.SharedNetworks {
		if n := &c.Config.SharedNetworks[i]; f.level(&n.Settings) {
			for _, p := range n.Subnets {
				onLink[p] = true
			}
		}
	}
	for _, s := range c.bySubnet {
		s.Boots = f.level(&s.Settings) || inText[""] || inText[s.Part] || onLink[s.Prefix]
		if s.Prefix.Addr().Is4() {
			f.inherited(s.Effective)
		}
		for _, p := range s.Pools {
			s.Boots = f.level(&p.Settings) || s.Boots
			f.inherited(p.Effective)
		}
		for i := range s.Reservations {
			s.Boots = f.level(&s.Reservations[i].Settings) || s.Boots
		}
		c.Boots = c.Boots || s.Boots
	}
	for _, s := range c.Config.BootScripts {
		f.text(s.commands())
	}
	slices.Sort(f.files)
	isScript := func(name string) bool { return c.Script(name) != nil }
	c.BootFiles = slices.DeleteFunc(slices.Compact(f.files), isScript)
}

package config

import (
	"bytes"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"port67/internal/feature"
	"port67/storage/config/placeholder"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
)

var bootAllSubnetsKey = Entry[Config]{
	Key: Key{Name: "boot-all-subnets", Default: "off", Since: feature.AllSubnets, Text: "Serve boot files and " +
		"scripts to all subnets. Otherwise the nodes serve these files only to subnets whose settings can " +
		"name a node as the boot server. Use this key if clients learn the boot server in another way, " +
		"such as from a proxy DHCP server."},
	field: toggle(func(c *Config) *bool { return &c.BootAllSubnets }),
}

// answeringNode stands for the node that answers in a list of servers. No host has that name.
const answeringNode = "{{node}}"

// bootSource says that clients ask each of these servers, which are addresses or host names, for these files.
type bootSource struct{ servers, files []string }

// BootsAt reports whether a setting that applies in s can send a client to a node for its boot files. isNode
// reports whether an address leads to a node. A host name may lead to a node, too.
func (s *CompiledSubnet) BootsAt(isNode func(netip.Addr) bool) bool {
	return s.Boots || slices.ContainsFunc(s.bootServers, func(servers []string) bool {
		return slices.ContainsFunc(servers, func(server string) bool {
			a, err := netip.ParseAddr(server)
			return err != nil || isNode(a)
		})
	})
}

func sortedSet(list []string) []string {
	slices.Sort(list)
	return slices.Compact(list)
}

// bootSettings holds what one level says about booting, for any class.
type bootSettings struct {
	next  []string     // next-server; empty for 0.0.0.0
	named []string     // server-name, and the options 66 and 150
	files []string     // other than URLs
	hosts []string     // of the URLs that a node could serve
	urls  []bootSource // those of these URLs that name a boot file
}

// urlsIn returns the words of a text that contain a URL, without their queries.
func urlsIn(text string) (words []string) {
	ends := func(r rune) bool { return r <= ' ' || strings.ContainsRune("\"'`?#;|&<>", r) }
	for line := range strings.Lines(text) {
		if !strings.Contains(line, "://") {
			continue
		}
		line = strings.Join(strings.Fields(line), " ")
		line = strings.ReplaceAll(strings.ReplaceAll(line, "{{ ", "{{"), " }}", "}}")
		for word := range strings.FieldsFuncSeq(line, ends) {
			if _, rest, isURL := strings.Cut(word, "://"); isURL {
				words = append(words, word[:len(word)-len(rest)]+beforeUnmatched(rest))
			}
		}
	}
	return words
}

// beforeUnmatched returns text up to a parenthesis that closes none in text. A path may have parentheses, and
// a shell has them around commands.
func beforeUnmatched(text string) string {
	open := 0
	for i, c := range text {
		if c == '(' {
			open++
		} else if c == ')' {
			if open--; open < 0 {
				return text[:i]
			}
		}
	}
	return text
}

// commands returns the text of s without its comment lines.
func (s *BootScript) commands() string {
	return strings.Join(slices.DeleteFunc(slices.Collect(strings.Lines(s.Text)), func(line string) bool {
		return strings.HasPrefix(strings.TrimSpace(line), "#")
	}), "")
}

// addURLs adds the URLs in text to b. isFile is true if the text names boot files.
func (b *bootSettings) addURLs(text []byte, isFile bool) {
	if !bytes.Contains(text, []byte("://")) {
		return
	}
	for _, word := range urlsIn(string(text)) {
		scheme, rest, _ := strings.Cut(word, "://")
		host, path, _ := strings.Cut(rest, "/")
		port := ""
		if i := strings.LastIndexByte(host, ':'); i > strings.LastIndexByte(host, ']') {
			host, port = host[:i], host[i+1:]
		}
		scheme, host = strings.ToLower(scheme), strings.Trim(host, "[]")
		tftp := strings.HasSuffix(scheme, "tftp") && (port == "" || port == "69")
		http := strings.HasSuffix(scheme, "http") &&
			(port == strconv.Itoa(BootHTTPPort) || port == "" && host == answeringNode)
		if host != "" && (tftp || http) {
			if b.hosts = append(b.hosts, host); isFile {
				if plain, err := url.PathUnescape(path); err == nil {
					path = plain
				}
				b.urls = append(b.urls, bootSource{[]string{host}, []string{path}})
			}
		}
	}
}

// addOption adds a DHCPv4 option to b.
func (b *bootSettings) addOption(code uint8, data []byte, template bool) {
	b.addURLs(data, code == opt4.BootFile)
	switch {
	case len(data) == 0 || bytes.Contains(data, []byte("://")):
	case code == opt4.BootFile:
		b.files = append(b.files, strings.TrimRight(string(data), "\x00"))
	case code == opt4.TFTPServer:
		host, _, _ := strings.Cut(strings.ReplaceAll(strings.TrimRight(string(data), "\x00"), "/", ":"), ":")
		b.named = append(b.named, host)
	case code == opt4.TFTPAddresses:
		for four := range slices.Chunk(data, 4) {
			if a, ok := netip.AddrFromSlice(four); template && a.String() == placeholder.Node4 {
				b.named = append(b.named, answeringNode)
			} else if ok {
				b.named = append(b.named, a.String())
			}
		}
	}
}

// bootSettingsOf reads e for one IP version.
func bootSettingsOf(e *Effective, six bool) (b bootSettings) {
	if six {
		if e.Options6 != nil {
			for _, o := range e.Options6.Options {
				b.addURLs(bytes.Join(o.Data, []byte(" ")), o.Code == opt6.BootFileURL)
			}
			for _, o := range e.Options6.guarded {
				b.addURLs(bytes.Join(o.Data, []byte(" ")), o.Code == opt6.BootFileURL)
			}
		}
		return b
	}
	if e.NextNode {
		b.next = []string{answeringNode}
	} else if e.NextServer.IsValid() && !e.NextServer.IsUnspecified() {
		b.next = []string{e.NextServer.String()}
	}
	b.addOption(opt4.TFTPServer, []byte(e.ServerName), false)
	b.addOption(opt4.BootFile, []byte(e.BootFile), false)
	for _, f := range e.BOOTP.Files {
		b.addOption(opt4.BootFile, []byte(f.Path), false)
	}
	for _, o := range e.Options {
		b.addOption(o.Code, o.Data, false)
	}
	for _, o := range e.guarded {
		b.addOption(o.Code, o.Data, o.template)
	}
	return b
}

// bootExceptions combines the settings that only some clients of a subnet get: those of classes and
// reservations. It keeps a server without a file and a file without a server apart, because these complete
// the settings of each subnet, and their product could be large.
type bootExceptions struct {
	servers     []string // all that are named
	next, files []string // those that lack their counterpart
	redirects   bool     // some clients get a next-server
	// outerServers and outerFiles are the counterparts that the subnets and their pools provide.
	outerServers, outerFiles []string
}

// ownBootSettings is bootSettingsOf for what s says without inheriting.
func ownBootSettings(s *Settings, six bool) bootSettings {
	e := &Effective{ // It is cheaper than under, and there may be a hundred thousand reservations.
		NextServer: s.NextServer, NextNode: s.NextNode, ServerName: s.ServerName, BootFile: s.BootFile,
		Options: s.Options, guarded: guardedUnder(nil, s), BOOTP: EffectiveBOOTP{Files: s.BOOTP.Files},
	}
	if six && len(s.Options6)+len(s.Guarded6) > 0 {
		e.Options6 = defaultSettings().under(s).Options6
	}
	return bootSettingsOf(e, six)
}

// addException adds s to x.
func (c *Compiled) addException(x *bootExceptions, s *Settings, six bool) {
	b := ownBootSettings(s, six)
	c.bootSources = append(c.bootSources, b.urls...)
	x.servers = append(x.servers, slices.Concat(b.next, b.named, b.hosts)...)
	x.redirects = x.redirects || b.next != nil
	switch servers := b.servers(); {
	case b.files == nil:
		x.next = append(x.next, b.next...)
	case servers != nil:
		c.bootSources = append(c.bootSources, bootSource{servers, b.files})
	case s.NextServer.IsUnspecified():
		x.servers = append(x.servers, answeringNode)
	default:
		x.files = append(x.files, b.files...)
	}
}

// servers returns the servers that have the files of b, or nil if b names none.
func (b *bootSettings) servers() []string {
	if b.next != nil {
		return b.next
	}
	return b.named
}

// compileBootSources determines the boot servers of each subnet, and the files that clients ask them for.
func (c *Compiled) compileBootSources() {
	texts := c.Config.Texts()
	for _, six := range []bool{false, true} {
		var all []*bootExceptions
		collect := func(settings func(func(*Settings) bool)) *bootExceptions {
			x := new(bootExceptions)
			for s := range settings {
				c.addException(x, s, six)
			}
			if x.servers == nil && x.files == nil {
				return nil
			}
			x.servers, all = sortedSet(x.servers), append(all, x)
			return x
		}
		ofText := func(t *Config) *bootExceptions {
			outer := &Config{Settings: Settings{ByClass: t.ByClass}, Classes: t.Classes, Reservations: t.Reservations}
			return collect(outer.everySettings)
		}
		everywhere := ofText(texts[0])
		inPart := map[string]*bootExceptions{}
		for _, t := range texts[1:] {
			inPart[t.Part] = ofText(t)
		}
		onLink := map[netip.Prefix]*bootExceptions{}
		for _, n := range c.Config.SharedNetworks {
			x := collect((&Settings{ByClass: n.ByClass}).all)
			for _, p := range n.Subnets {
				onLink[p] = x
			}
		}
		for _, s := range c.bySubnet {
			if s.Prefix.Addr().Is6() != six {
				continue
			}
			inner := &Config{Settings: Settings{ByClass: slices.Clone(s.ByClass)}, Reservations: s.Reservations}
			for _, p := range s.Pools {
				inner.ByClass = append(inner.ByClass, p.ByClass...)
			}
			c.addBootSubnet(s, slices.DeleteFunc([]*bootExceptions{everywhere, inPart[s.Part], onLink[s.Prefix],
				collect(inner.everySettings)}, func(x *bootExceptions) bool { return x == nil }))
		}
		for _, x := range all {
			c.bootSources = append(c.bootSources, bootSource{sortedSet(x.outerServers), x.files},
				bootSource{x.next, sortedSet(x.outerFiles)})
		}
	}
	c.loaded = map[string]bool{}
	bootSettings{urls: c.bootSources}.addNames(c.loaded)
	var scripts bootSettings
	for _, s := range c.Config.BootScripts {
		scripts.addURLs([]byte(s.commands()), true)
	}
	c.bootSources = append(c.bootSources, scripts.urls...)
}

// addBootSubnet adds the settings of s and of its pools, with the exceptions that apply in s.
func (c *Compiled) addBootSubnet(s *CompiledSubnet, exceptions []*bootExceptions) {
	levels, own := []*Effective{s.Effective}, []string(nil)
	for _, p := range s.Pools {
		levels = append(levels, p.Effective)
	}
	redirects := slices.ContainsFunc(exceptions, func(x *bootExceptions) bool { return x.redirects })
	inExceptions := slices.ContainsFunc(exceptions, func(x *bootExceptions) bool { return x.files != nil })
	for _, e := range slices.Compact(levels) {
		b := bootSettingsOf(e, s.Prefix.Addr().Is6())
		c.bootSources = append(c.bootSources, b.urls...)
		own = append(own, slices.Concat(b.next, b.named, b.hosts)...)
		servers := b.servers()
		if b.next == nil && (b.files != nil || inExceptions) { // Such a client asks the DHCP server.
			if own = append(own, answeringNode); servers == nil && !redirects {
				servers = []string{answeringNode}
			}
		}
		if b.files != nil {
			c.bootSources = append(c.bootSources, bootSource{servers, b.files})
		}
		for _, x := range exceptions {
			x.outerServers, x.outerFiles = append(x.outerServers, servers...), append(x.outerFiles, b.files...)
		}
	}
	if own != nil {
		s.bootServers = append(s.bootServers, sortedSet(own))
	}
	for _, x := range exceptions {
		s.bootServers = append(s.bootServers, x.servers)
	}
}

package config

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"port67/storage/config/placeholder"
	"port67/storage/option/opt4"
	"port67/storage/reservation"
)

// For the alarm boot_files_missing, an empty file counts as missing, and so does a file that the node would
// refuse. Files that the configuration names in another way, such as with a node's address, only cause a
// warning of doctor, because the site may run another TFTP server on that host. A missing file with a name
// such as {{hostname}}.efi also causes only that warning, because not every reserved machine may need its
// file.

// BootFilesAt returns, sorted, the files other than scripts that clients are told to fetch from the node with
// the addresses of isNode. Unlike BootFiles, it covers servers that are named by address, classes and
// reservations, and it fills in templates and scripts for each reservation, including those in records, which
// may be nil. It omits the files of servers that are named by a host name. It cannot find files that a
// vendor's sub-options name, or that a script names with a relative name or a variable.
func (c *Compiled) BootFilesAt(isNode func(netip.Addr) bool, records iter.Seq[reservation.Record]) []string {
	named := map[string]bool{}
	add := func(sources ...bootSource) {
		for _, s := range sources {
			if slices.ContainsFunc(s.servers, func(server string) bool {
				a, err := netip.ParseAddr(server)
				return server == answeringNode || err == nil && (a == standIn(a.Is6()) || isNode(a))
			}) {
				for _, name := range s.files {
					named[name] = true
				}
			}
		}
	}
	add(bootSource{[]string{answeringNode}, c.BootFiles})
	add(c.bootSources...)
	c.playBoots(records, add)
	if records != nil {
		for r := range records {
			add(c.ownSources(&r)...)
		}
	}
	var files []string
	for name := range named { //lint:sorted the result is sorted
		if file := BootFileName(name); isFileName(name) && c.Script(file) == nil {
			files = append(files, file)
		}
	}
	return sortedSet(files)
}

// ownSources returns the sources of a record that has its own boot settings.
func (c *Compiled) ownSources(r *reservation.Record) (out []bootSource) {
	if len(r.Options)+len(r.Extras) == 0 {
		return nil
	}
	for _, s := range c.SubnetsFor(r) {
		six := s.Prefix.Addr().Is6()
		host := s.recorded(r)
		own, all := ownBootSettings(&host.Settings, six), bootSettingsOf(host.Effective, six)
		out = append(out, own.urls...)
		servers := all.servers()
		isOther := func(server string) bool { return server != answeringNode }
		if servers == nil && !slices.ContainsFunc(slices.Concat(s.bootServers...), isOther) {
			servers = []string{answeringNode} // No class can send the client to another server.
		}
		if own.files != nil || own.servers() != nil {
			out = append(out, bootSource{servers, all.files})
		}
	}
	return out
}

// IsBootFile reports whether a setting gives a name as a boot file. Such a name must be that of a file,
// whereas a script may also name a folder.
func (c *Compiled) IsBootFile(name string) bool { return c.loaded[name] }

// standIn returns the address that stands for the answering node in a template that is filled in.
func standIn(six bool) netip.Addr {
	if six {
		return netip.MustParseAddr(placeholder.Node6)
	}
	return netip.MustParseAddr(placeholder.Node4)
}

// bootPlayer finds the boot files whose names depend on the machine, or on several of its options.
type bootPlayer struct {
	*Compiled
	add     func(...bootSource)
	scripts []playedScript
	named   map[string]bool // the boot files that any setting names
	// byLabel holds the tests of the classes that depend on a label.
	byLabel map[string]string
	casts   map[bootAudience]*bootCast
}

// playedScript is a script with a placeholder in the path of a URL that a node could serve.
type playedScript struct {
	name, urls string
	// needs lists all its placeholders, and varies those in urls. seen holds the values that these have had.
	needs, varies []string
	seen          map[string]bool
}

// bootAudience identifies the machines that have the same settings before their templates are filled in.
type bootAudience struct {
	level   *Effective
	sub     *CompiledSubnet
	classes string
}

// bootCast describes how the machines of an audience boot.
type bootCast struct {
	roles []bootRole
	named map[string]bool // the boot files that their settings name
	// unnamed lists the servers that a role asks if its settings name no server: the node that answers. The
	// list is empty if another role names a server, because a client can have both roles, and then asks that
	// one.
	unnamed []string
}

// bootRole is one way in which a machine can appear, such as its firmware or its loader.
type bootRole struct {
	classes []string
	*Effective
}

// playBoots calls add with the sources of a machine in each subnet and pool, and of each reserved machine.
func (c *Compiled) playBoots(records iter.Seq[reservation.Record], add func(...bootSource)) {
	p := bootPlayer{
		Compiled: c, add: add, scripts: playedScripts(c.Config.BootScripts), named: map[string]bool{},
		byLabel: map[string]string{}, casts: map[bootAudience]*bootCast{},
	}
	needed := p.scripts != nil
	for s := range c.Config.everySettings {
		needed = needed || s.hasTemplate() ||
			slices.ContainsFunc(s.Options, func(o Option) bool { return o.Code == opt4.LoaderConfig }) ||
			slices.ContainsFunc(s.Guarded, func(o GuardedOption) bool { return o.Code == opt4.LoaderConfig })
	}
	if !needed {
		return
	}
	for s := range c.Config.everySettings {
		ownBootSettings(s, false).addNames(p.named)
		ownBootSettings(s, true).addNames(p.named)
	}
	for i := range c.Config.Classes {
		if k := &c.Config.Classes[i]; strings.Contains(k.Test, labelClass+valueMark) {
			p.byLabel[k.Name] = k.Test
		}
	}
	p.playFile()
	if records == nil {
		return
	}
	for r := range records {
		for _, s := range c.SubnetsFor(&r) {
			p.play(s, nil, s.recorded(&r))
		}
	}
}

// playFile plays the subnets, pools and reservations of the configuration. A global reservation without an
// address is played in one of the subnets with the same boot settings.
func (p *bootPlayer) playFile() {
	seen := map[string]bool{}
	for _, s := range p.bySubnet {
		p.play(s, nil, nil)
		for _, pool := range s.Pools {
			p.play(s, pool, nil)
		}
		for _, r := range s.byAddr { //lint:sorted the result is sorted
			p.play(s, nil, r)
		}
		others := s.Reserved
		settings := fmt.Sprint(bootSettingsOf(s.Effective, s.Prefix.Addr().Is6()))
		if s.Link.global != nil && !seen[settings] {
			seen[settings] = true
			//lint:sorted the result is sorted
			others = slices.AppendSeq(slices.Clip(others), maps.Values(s.Link.global.byKey))
		}
		for _, r := range others {
			if !r.Address.IsValid() {
				p.play(s, nil, r)
			}
		}
	}
}

// addNames adds the names of the boot files in b to a set.
func (b bootSettings) addNames(to map[string]bool) {
	for _, s := range append(slices.Clip(b.urls), bootSource{files: b.files}) {
		for _, name := range s.files {
			to[BootFileName(name)] = true
		}
	}
}

// playedScripts reduces scripts to the parts that decide about their files, because there may be a hundred
// thousand machines.
func playedScripts(all []BootScript) (out []playedScript) {
	placeholdersIn := func(text string) (names []string) {
		_ = eachPlaceholder(text, func(name, _, _ string) { names = append(names, name) }) // The scripts are valid.
		return sortedSet(names)
	}
	for _, s := range all {
		urls := strings.Join(slices.DeleteFunc(urlsIn(s.commands()), func(word string) bool {
			var b bootSettings
			b.addURLs([]byte(word), true)
			return b.urls == nil || !strings.Contains(b.urls[0].files[0], "{{")
		}), " ")
		if urls != "" {
			needs, varies := placeholdersIn(s.Text), placeholdersIn(urls)
			out = append(out, playedScript{s.Name, urls, needs, varies, map[string]bool{}})
		}
	}
	return out
}

// sourcesFor returns the sources that the script gives m, unless an earlier machine had the same.
func (s *playedScript) sourcesFor(m *Machine) []bootSource {
	values := ""
	for _, name := range s.needs {
		v, err := m.value(name, "", "")
		if err != nil {
			return nil
		} else if slices.Contains(s.varies, name) {
			values += v + "\n"
		}
	}
	var b bootSettings
	if !s.seen[values] {
		text, _ := expand(s.urls, m.value) // All values exist.
		b.addURLs([]byte(text), true)
		s.seen[values] = true
	}
	return b.urls
}

// play adds the sources of the machine with the reservation r, or of any machine if r is nil.
func (p *bootPlayer) play(s *CompiledSubnet, pool *CompiledPool, r *CompiledReservation) {
	six, cast := s.Prefix.Addr().Is6(), p.castOf(s, pool, r)
	m := Machine{Node: standIn(six), Reservation: r}
	if r != nil {
		if m.Address = r.Address; len(r.Hardware) > 0 {
			m.HType, m.Hardware = htypeEthernet, string(r.Hardware[0])
		}
	}
	for i := 0; r != nil && (s.bootServers != nil || p.Config.BootAllSubnets) && i < len(p.scripts); i++ {
		if script := &p.scripts[i]; cast.named[script.name] || !p.named[script.name] { // A loader may ask for it.
			p.add(script.sourcesFor(&m)...)
		}
	}
	for _, role := range cast.roles {
		p.add(p.sources(role.Effective, p.Fill(role.Effective, role.classes, &m, six), cast.unnamed, six)...)
	}
}

// castOf returns the cast of machines like that of r. Only a message tells the classes of a machine other
// than its labels, so each of these classes is tried alone.
func (p *bootPlayer) castOf(s *CompiledSubnet, pool *CompiledPool, r *CompiledReservation) *bootCast {
	own, audience := []string{Unknown}, bootAudience{level: s.Effective, sub: s}
	var possible []string // of the classes in byLabel
	if r != nil {
		own, audience.level = p.AppendLabels([]string{Known}, r), r.Effective
		for class, test := range p.byLabel { //lint:sorted the result is sorted
			if slices.ContainsFunc(r.Labels, func(l reservation.Label) bool {
				return strings.Contains(test, labelClass+valueMark+l.Key+"="+l.Value)
			}) {
				possible = append(possible, class)
			}
		}
	} else if pool != nil {
		audience.level = pool.Effective
	}
	audience.classes = strings.Join(slices.Concat(own, sortedSet(possible)), "\n")
	if cast := p.casts[audience]; cast != nil {
		return cast
	}
	cast := &bootCast{named: map[string]bool{}, unnamed: []string{answeringNode}}
	six, seen := s.Prefix.Addr().Is6(), map[string]bool{}
	for _, class := range append([]string{own[0]}, p.Named...) {
		if p.IsLabel(class) || p.byLabel[class] != "" && !slices.Contains(possible, class) {
			continue
		}
		classes := append(slices.Clip(own), class)
		e := p.EffectiveFor(s, pool, r, classes)
		asWritten := p.Fill(e, classes, nil, six)
		b := bootSettingsOf(asWritten, six)
		if b.addNames(cast.named); b.next != nil {
			cast.unnamed = nil
		}
		sources := p.sources(e, asWritten, nil, six)
		if text := fmt.Sprint(sources); sources != nil && !seen[text] {
			cast.roles, seen[text] = append(cast.roles, bootRole{classes, e}), true
		}
	}
	p.casts[audience] = cast
	return cast
}

// sources returns the sources of the URLs in filled, of the loader's configuration, and of a boot file that
// comes from a template. plain has the same settings without their templates.
func (p *bootPlayer) sources(plain, filled *Effective, unnamed []string, six bool) (out []bootSource) {
	b := bootSettingsOf(filled, six)
	servers := b.servers()
	if servers == nil && b.files != nil {
		servers = unnamed
	}
	for _, o := range filled.Options { // A template that names a node in a URL names a file, in any option.
		if was, _ := plain.Option(o.Code); o.Space == "" && string(was) != string(o.Data) {
			b.addURLs(o.Data, true)
		}
	}
	if out = b.urls; !slices.Equal(bootSettingsOf(plain, six).files, b.files) {
		out = append(out, bootSource{servers, b.files})
	}
	name := p.loaderConfig(filled)
	if six || name == "" {
		return out
	}
	if host, file, found := strings.Cut(name, "::"); found && !strings.Contains(name, "://") {
		if name = file; host != "" {
			servers = []string{host}
		}
	}
	var loader bootSettings
	loader.addOption(opt4.BootFile, []byte(name), false)
	return append(append(out, loader.urls...), bootSource{servers, loader.files})
}

// loaderConfig returns the name or URL of the configuration that option 209 names, or "" if the boot file
// does not show that the loader is PXELINUX or U-Boot. A relative name begins in the folder of the boot file.
// PXELINUX prefers the prefix in option 210, and writes an absolute name as HOST::NAME, in which HOST may be
// empty. Settings without a boot file may be meant for U-Boot. They count only if the boot file is a folder,
// or if the site names no boot file at all, because they are otherwise meant for clients that do not boot.
func (p *bootPlayer) loaderConfig(e *Effective) string {
	text := func(code uint8) string {
		data, _ := e.Option(code)
		return strings.TrimRight(string(data), "\x00")
	}
	name, file := text(opt4.LoaderConfig), cmp.Or(text(opt4.BootFile), e.BootFile)
	folder := file[:strings.LastIndexAny(file, `/\`)+1]
	switch loader := strings.ToLower(file[len(folder):]); {
	case name == "":
		return ""
	case loader == "" && (folder != "" || len(p.named) == 0):
		return folder + name
	case !strings.Contains(loader, "pxelinux") && !strings.Contains(loader, "syslinux"):
		return ""
	case strings.Contains(name, "::") || strings.Contains(name, "://"):
		return name
	}
	return cmp.Or(text(opt4.LoaderPrefix), folder) + name
}

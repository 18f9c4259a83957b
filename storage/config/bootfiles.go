package config

import (
	"cmp"
	"fmt"
	"iter"
	"net/netip"
	"path"
	"slices"
	"strings"

	"port67/internal/storage/placeholder"
	"port67/storage/reservation"
)

const optionLoaderConfig, optionLoaderPrefix = 209, 210 // RFC 5071 §4, §5

// BootFilesAt returns, sorted, the files other than scripts that clients are told to fetch from the node with
// the addresses of isNode. Unlike BootFiles, it covers servers that are named by address, classes and
// reservations, and it fills in templates and scripts for each reservation, including those in records, which
// may be nil. It omits the files of servers that are named by a host name.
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
	var files []string
	for name := range named { //tidy:sorted the result is sorted
		if file := BootFileName(name); file != "" && !strings.HasSuffix(name, "/") &&
			!strings.ContainsAny(name, "{$%") && c.Script(file) == nil {
			files = append(files, file)
		}
	}
	return sortedSet(files)
}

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
	scripts []BootScript // those with a placeholder in the path of a URL that a node could serve
	roles   map[bootAudience][]bootRole
}

// bootAudience identifies the machines that have the same settings before their templates are filled in.
type bootAudience struct {
	level  *Effective
	sub    *CompiledSubnet
	labels string
}

// bootRole is one way in which a machine can appear, such as its firmware or its loader.
type bootRole struct {
	classes []string
	*Effective
}

// playBoots calls add with the sources of a machine in each subnet and pool, and of each reserved machine.
func (c *Compiled) playBoots(records iter.Seq[reservation.Record], add func(...bootSource)) {
	p := bootPlayer{Compiled: c, add: add, roles: map[bootAudience][]bootRole{}}
	for _, s := range c.Config.BootScripts {
		var b bootSettings
		if b.addURLs([]byte(s.Text), true); dependsOnMachine(b.urls) {
			p.scripts = append(p.scripts, s)
		}
	}
	if p.scripts == nil && !c.Config.anywhere(func(s *Settings) bool {
		return s.hasTemplate() ||
			slices.ContainsFunc(s.Options, func(o Option) bool { return o.Code == optionLoaderConfig }) ||
			slices.ContainsFunc(s.Guarded, func(o GuardedOption) bool { return o.Code == optionLoaderConfig })
	}) {
		return
	}
	for _, s := range c.bySubnet {
		p.play(s, nil, nil)
		for _, pool := range s.Pools {
			p.play(s, pool, nil)
		}
		for _, r := range s.byAddr { //tidy:sorted the result is sorted
			p.play(s, nil, r)
		}
		for _, r := range s.Reserved {
			if !r.Address.IsValid() {
				p.play(s, nil, r)
			}
		}
	}
	if records == nil {
		return
	}
	for r := range records {
		if s, ok := c.Subnet(r.Subnet); ok {
			p.play(s, nil, s.recorded(&r))
		}
	}
}

// dependsOnMachine reports whether the name of a file has a placeholder.
func dependsOnMachine(sources []bootSource) bool {
	return slices.ContainsFunc(sources, func(s bootSource) bool {
		return slices.ContainsFunc(s.files, func(name string) bool { return strings.Contains(name, "{{") })
	})
}

// play adds the sources of the machine with the reservation r, or of any machine if r is nil.
func (p *bootPlayer) play(s *CompiledSubnet, pool *CompiledPool, r *CompiledReservation) {
	six := s.Prefix.Addr().Is6()
	m := Machine{Node: standIn(six), Reservation: r}
	if r != nil {
		if m.Address = r.Address; len(r.Hardware) > 0 {
			m.HType, m.Hardware = htypeEthernet, string(r.Hardware[0])
		}
		for _, script := range p.scripts {
			if text, err := script.For(&m); err == nil && (s.bootServers != nil || p.Config.BootAllSubnets) {
				var b bootSettings
				b.addURLs([]byte(text), true)
				p.add(b.urls...)
			}
		}
	}
	for _, role := range p.rolesOf(s, pool, r) {
		p.add(playedSources(role.Effective, p.Fill(role.Effective, role.classes, &m, six), six)...)
	}
}

// rolesOf returns the roles in which machines like that of r get further files. Only a message tells the
// classes of a machine other than its labels, so each of these classes is tried alone.
func (p *bootPlayer) rolesOf(s *CompiledSubnet, pool *CompiledPool, r *CompiledReservation) []bootRole {
	own, audience := []string{Unknown}, bootAudience{level: s.Effective, sub: s}
	if r != nil {
		own, audience.level = p.AppendLabels([]string{Known}, r), r.Effective
	} else if pool != nil {
		audience.level = pool.Effective
	}
	audience.labels = strings.Join(own, "\n")
	roles, known := p.roles[audience]
	if known {
		return roles
	}
	six, seen := s.Prefix.Addr().Is6(), map[string]bool{}
	for _, class := range append([]string{own[0]}, p.Named...) {
		if p.IsLabel(class) {
			continue
		}
		classes := append(slices.Clip(own), class)
		e := p.EffectiveFor(s, pool, r, classes)
		sources := playedSources(e, p.Fill(e, classes, nil, six), six)
		if words := fmt.Sprint(sources); sources != nil && !seen[words] {
			roles, seen[words] = append(roles, bootRole{classes, e}), true
		}
	}
	p.roles[audience] = roles
	return roles
}

// playedSources returns the sources of the URLs in filled, of the loader's configuration, and of a boot file
// that comes from a template. plain has the same settings without their templates.
func playedSources(plain, filled *Effective, six bool) (out []bootSource) {
	b := bootSettingsOf(filled, six)
	servers := b.servers()
	if servers == nil && b.files != nil { // The client asks the DHCP server.
		servers = []string{answeringNode}
	}
	if out = b.urls; !slices.Equal(bootSettingsOf(plain, six).files, b.files) {
		out = append(out, bootSource{servers, b.files})
	}
	name := loaderConfig(filled)
	if six || name == "" {
		return out
	}
	if host, file, found := strings.Cut(name, "::"); found && !strings.Contains(name, "://") {
		if name = file; host != "" {
			servers = []string{host}
		}
	}
	var loader bootSettings
	loader.addOption(optionBootFile, []byte(name), false)
	return append(append(out, loader.urls...), bootSource{servers, loader.files})
}

// loaderConfig returns the name or URL under which PXELINUX or U-Boot fetches its configuration, if option 209
// names it. Other loaders ignore that option. A relative name begins at the prefix in option 210, or else in
// the folder of the boot file. PXELINUX writes an absolute name as HOST::NAME, in which HOST may be empty.
func loaderConfig(e *Effective) string {
	text := func(code uint8) string { data, _ := e.Option(code); return strings.TrimRight(string(data), "\x00") }
	folder, loader := path.Split(cmp.Or(text(optionBootFile), e.BootFile))
	switch name := text(optionLoaderConfig); {
	case name == "" || loader != "" && !strings.Contains(strings.ToLower(loader), "linux"):
		return ""
	case strings.Contains(name, "::") || strings.Contains(name, "://"):
		return name
	default:
		return cmp.Or(text(optionLoaderPrefix), folder) + name
	}
}

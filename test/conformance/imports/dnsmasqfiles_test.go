//go:build lab

package imports

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"port67/test/conformance"
)

//lab:quick
func TestDnsmasq_Generated(t *testing.T) { playGenerated(t, Dnsmasq(), generateDnsmasq, 25) }

// dnsmasqFile is a file for dnsmasq that is being generated. It has up to two links: the server's own, 67, and
// 68 behind a relay agent.
type dnsmasqFile struct {
	*rand.Rand
	four, six bool
	links     []int
	lines     []string
	tags      []string          // the tags that clients can have, whatever their range
	rangeTags map[bool][]string // by whether the range is for IPv6
	values    int               // the number of values so far, so that each line has its own
}

// dnsmasqMachines is the number of machines that can have a dhcp-host.
const dnsmasqMachines = 4

func generateDnsmasq(r *rand.Rand) Case {
	family := r.IntN(5)
	f := &dnsmasqFile{Rand: r, four: family != 0, six: family <= 2, rangeTags: make(map[bool][]string)}
	f.links = [][]int{{67}, {67}, {68}, {67, 68}, {67, 68}}[r.IntN(5)]
	f.settings()
	f.setters()
	for n := range dnsmasqMachines {
		if f.oneIn(3) {
			continue
		}
		f.host(n, 0)
		if f.oneIn(10) || n == dnsmasqMachines-1 && f.oneIn(4) {
			f.host(n, 1)
		}
	}
	f.wildcards()
	f.derived()
	for _, link := range f.links {
		f.each(func(six bool) { f.ranges(link, six) })
	}
	f.each(f.options)
	if f.oneIn(5) {
		f.add("dhcp-ignore=tag:%s", f.tag(f.tags))
	}
	c := f.files()
	c.Clients = f.clients()
	return c
}

func (f *dnsmasqFile) add(format string, args ...any) {
	f.lines = append(f.lines, fmt.Sprintf(format, args...))
}

func (f *dnsmasqFile) oneIn(n int) bool { return f.IntN(n) == 0 }

func (f *dnsmasqFile) oneOf(list ...string) string { return list[f.IntN(len(list))] }

// maybe returns text in one of n cases.
func (f *dnsmasqFile) maybe(n int, text string) string {
	if f.oneIn(n) {
		return text
	}
	return ""
}

// each calls add for each protocol of the file.
func (f *dnsmasqFile) each(add func(six bool)) {
	if f.four {
		add(false)
	}
	if f.six {
		add(true)
	}
}

// tag returns one of the tags or its negation.
func (f *dnsmasqFile) tag(tags []string) string { return f.maybe(4, "!") + f.oneOf(tags...) }

// condition returns up to two different tags, each followed by a comma.
func (f *dnsmasqFile) condition(tags []string) string {
	first, second := f.tag(tags), f.tag(tags)
	if f.oneIn(4) && strings.TrimPrefix(first, "!") != strings.TrimPrefix(second, "!") {
		return "tag:" + first + ",tag:" + second + ","
	}
	return "tag:" + first + ","
}

func (f *dnsmasqFile) settings() {
	f.tags = []string{"known"}
	f.add("dhcp-duid=32473,01:02:03")
	for _, line := range []string{
		"port=0", "dhcp-authoritative", "dhcp-sequential-ip", "dhcp-no-override", "domain=example.org",
	} {
		if f.oneIn(2) {
			f.add("%s", line)
		}
	}
	if f.four && f.oneIn(8) {
		f.add("domain=own.example.org,10.%d.0.0/16", f.links[0])
	}
	if slices.Contains(f.links, 68) { // The importer cannot know dnsmasq's defaults behind a relay agent.
		f.each(func(six bool) {
			f.add("dhcp-option=%s", map[bool]string{false: "3,10.99.0.1", true: "option6:23,[2001:db8::53]"}[six])
		})
	}
	if f.oneIn(15) {
		f.add("dhcp-ignore-clid")
	}
}

// setters adds lines that set tags by the messages of clients.
func (f *dnsmasqFile) setters() {
	lines := []string{
		"dhcp-vendorclass=set:%s,enterprise:32473,acme", "dhcp-userclass=set:%s,iPXE", "dhcp-mac=set:%s,02:67:01:*:*:*",
	}
	if f.four {
		lines = append(lines, "dhcp-vendorclass=set:%s,PXEClient", "dhcp-match=set:%s,option:client-arch,7",
			"dhcp-match=set:%s,175", "dhcp-match=set:%s,60,bmc", "dhcp-circuitid=set:%s,port-7",
			"dhcp-remoteid=set:%s,0a:0b", "dhcp-subscrid=set:%s,flat-3", "dhcp-name-match=set:%s,lap*")
	}
	if f.six {
		lines = append(lines, "dhcp-match=set:%s,option6:61,00:07", "dhcp-match=set:%s,option6:15")
	}
	for range f.IntN(4) {
		tag := f.oneOf("a", "b", "c", "red")
		f.add(f.oneOf(lines...), tag)
		f.tags = append(f.tags, tag)
	}
}

func dnsmasqHardware(n int) string { return fmt.Sprintf("02:67:%02x:00:00:%02x", n%2, n+1) }

// dnsmasqID is the client identifier and DUID of the last machine. It contains the hardware address, because
// otherwise a file does not show that a line with the identifier and a line with the address mean one device.
const dnsmasqID = "\x00\x03\x00\x01\x02\x67\x01\x00\x00\x04"

// host adds the k-th line for the n-th machine.
func (f *dnsmasqFile) host(n, k int) {
	words := []string{dnsmasqHardware(n)}
	if n == dnsmasqMachines-1 && f.oneIn(2) {
		words[0] = "id:" + strings.ReplaceAll(fmt.Sprintf("% x", dnsmasqID), " ", ":")
	}
	if !f.oneIn(3) {
		tag := f.oneOf("red", "blue", fmt.Sprint("host", n))
		words = append(words, "set:"+tag)
		f.tags = append(f.tags, tag)
	}
	link, block, last := f.links[f.IntN(len(f.links))], f.IntN(3), 20+2*n+k
	if f.four && f.oneIn(2) {
		words = append(words, fmt.Sprintf("10.%d.%d.%d", link, block, last))
	} else if f.six && f.oneIn(8) {
		words = append(words, "tag:dhcpv6")
	}
	if f.six && f.oneIn(2) {
		// An address without a prefix is outside the pools, because dnsmasq would also give it to other clients.
		words = append(words, f.oneOf(fmt.Sprintf("[2001:db8:%d::%d:%d]", link, block, last), fmt.Sprintf("[::%d]", last)))
	}
	words = append(words, f.maybe(3, fmt.Sprintf("name%d-%d", n, k)), f.maybe(5, f.oneOf("45m", "infinite")),
		f.maybe(7, "ignore"))
	f.add("dhcp-host=%s", strings.Join(slices.DeleteFunc(words, func(w string) bool { return w == "" }), ","))
}

func (f *dnsmasqFile) wildcards() {
	if f.oneIn(8) {
		f.add("dhcp-host=02:67:01:*:*:*,set:blue")
		f.tags = append(f.tags, "blue")
	}
	if f.oneIn(12) {
		f.add("dhcp-host=*:*:*:*:*:*,ignore")
	}
}

func (f *dnsmasqFile) derived() {
	for _, tag := range []string{"d", "e"} {
		if f.oneIn(5) {
			f.add("tag-if=set:%s,%s", tag, strings.TrimSuffix(f.condition(f.tags), ","))
			f.tags = append(f.tags, tag)
		}
	}
}

func (f *dnsmasqFile) ranges(link int, six bool) {
	for block := range 1 + f.IntN(3) {
		head := f.maybe(3, f.condition(f.tags))
		if f.oneIn(2) {
			tag := fmt.Sprintf("range%d", len(f.lines))
			head += "set:" + tag + ","
			f.rangeTags[six] = append(f.rangeTags[six], tag)
		}
		first, last := fmt.Sprintf("10.%d.%d.10", link, block+1), fmt.Sprintf("10.%d.%d.99", link, block+1)
		mask := "255.255.0.0"
		if six {
			first, last = fmt.Sprintf("2001:db8:%d::%d:10", link, block+1), fmt.Sprintf("2001:db8:%d::%d:99", link, block+1)
			mask = "64"
		}
		if f.oneIn(6) {
			last = "static"
		}
		f.add("dhcp-range=%s%s,%s,%s%s", head, first, last, mask, f.oneOf("", ",10m", ",2h", ",2h", ",1d"))
	}
}

// options adds lines for a few options, so that the lines compete.
func (f *dnsmasqFile) options(six bool) {
	forms := [][]string{
		{"dhcp-option=%soption:router,10.99.9.%d", "dhcp-option=%s3,10.99.8.%d", "dhcp-option=%s3 # %d"},
		{"dhcp-option=%s6,10.67.9.%d,10.67.0.53", "dhcp-option=%soption:dns-server,0.0.0.0,10.67.9.%d"},
		{"dhcp-option=%soption:ntp-server,10.67.9.%d", "dhcp-option-force=%s42,10.67.8.%d"},
		{"dhcp-option=%s15,d%d.example.org", "dhcp-option=%s15 # %d"},
		{"dhcp-option=%soption:domain-search,d%d.test", "dhcp-option=%soption:mtu,14%02d"},
		{"dhcp-option=%s121,10.%d.0.0/16,10.67.0.1", `dhcp-option=%s252,"http://example.org/%d"`},
		{"dhcp-boot=%sfile%d.efi", "dhcp-boot=%sfile%d.efi,,10.67.0.9", "dhcp-boot=%sfile%d.efi,boot,10.67.0.8"},
		{"dhcp-option=%soption:bootfile-name,file%d.efi", "dhcp-option=%soption:server-ip-address,10.67.9.%d"},
		{"dhcp-option=%svendor:acme,%d,text", "dhcp-option=%sencap:175,%d,text"},
	}
	if six {
		forms = [][]string{
			{"dhcp-option=%soption6:dns-server,[2001:db8::%d]", "dhcp-option=%soption6:23,[2001:db8::%d],[::]"},
			{"dhcp-option=%soption6:bootfile-url,http://example.org/%d", "dhcp-option-force=%soption6:59,tftp://x/%d"},
			{"dhcp-option=%soption6:domain-search,d%d.example.org,example.org"},
			{"dhcp-option=%soption6:ntp-server,[2001:db8::%d]", "dhcp-option=%soption6:sntp-server,[2001:db8::%d]"},
		}
	}
	tags := slices.Concat(f.tags, f.rangeTags[six], f.rangeTags[six])
	for _, i := range f.Perm(len(forms))[:1+f.IntN(3)] {
		conditions := []string{f.condition(tags), f.condition(tags), ""}
		f.Shuffle(len(conditions), reflect.Swapper(conditions))
		for _, when := range slices.Compact(conditions[:1+f.IntN(3)]) {
			f.values++
			f.add(f.oneOf(forms[i]...), when, f.values)
		}
	}
}

// files returns the lines, of which some may be in included files.
func (f *dnsmasqFile) files() Case {
	c := Case{Files: make(Files)}
	layout := [][3]string{
		{}, {}, {},
		{"dhcp-host=", "hosts", "dhcp-hostsfile=hosts"},
		{"dhcp-option=", "options", "dhcp-optsfile=options"},
		{"dhcp-range=", "more/ranges.conf", "conf-dir=more,*.conf"},
	}[f.IntN(6)]
	prefix, name, include := layout[0], layout[1], layout[2]
	for _, line := range f.lines {
		value, moves := strings.CutPrefix(line, prefix)
		switch {
		case prefix == "" || !moves:
			c.Config += line + "\n"
		case strings.HasSuffix(name, ".conf"):
			c.Files[name] += line + "\n"
		default:
			c.Files[name] += value + "\n"
		}
	}
	if len(c.Files) > 0 {
		c.Config += include + "\n"
	}
	return c
}

// clients returns the machines and three strangers on each link and in each protocol.
func (f *dnsmasqFile) clients() (out []Client) {
	for _, link := range f.links {
		for n := range dnsmasqMachines + 3 {
			f.each(func(six bool) {
				c := f.client(link, six)
				c.Hardware = dnsmasqHardware(n)
				if n == dnsmasqMachines-1 {
					c.ClientID = dnsmasqID
				}
				c.Name = fmt.Sprintf("%s on link %d %s %q", c.Hardware, link, c.Kind,
					[]string{c.Vendor, c.User, c.Firmware, c.Info, fmt.Sprint(c.Options)})
				out = append(out, c)
			})
		}
	}
	return out
}

func (f *dnsmasqFile) client(link int, six bool) Client {
	c := Client{
		Vendor:     f.oneOf("", "", "acme-bmc", "PXEClient:Arch:00007"),
		Enterprise: 32473,
		User:       f.maybe(3, "iPXE"),
		Firmware:   f.oneOf("", "\x00\x00", "\x00\x07"),
	}
	if six {
		c.Kind = Kind(f.oneOf(string(Address6), string(Address6), string(Both6), string(Inform6)))
		if link != 67 {
			c.Relay = fmt.Sprintf("2001:db8:%d::1", link)
		}
		return c
	}
	if link != 67 {
		c.Relay = fmt.Sprintf("10.%d.0.1", link)
		c.Info = f.oneOf("", "\x01\x06port-7", "\x02\x02\x0a\x0b\x06\x06flat-3")
	}
	if f.oneIn(3) {
		c.Options = append(c.Options, conformance.Option{Code: 175, Data: []byte{19, 1, 1}})
	}
	if f.oneIn(4) {
		c.Options = append(c.Options, conformance.Option{Code: 12, Data: []byte("laptop")})
	}
	if f.oneIn(6) {
		c.Lease = 300
	}
	return c
}

//go:build lab

package imports

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/kea"
)

//lab:quick
func TestISC_Generated(t *testing.T) {
	s := ISC()
	s.Usual = append(s.Usual, usualLifetimes6()...)
	s.Usual = append(s.Usual, Usual{
		"option 39 has the flag N, because the cluster does not update the DNS", func(d *Difference) bool {
			return d.What == "option6 39" && strings.Replace(d.Theirs, "[00 ", "[04 ", 1) == d.Ours
		},
	}, Usual{"dhcpd has no fixed order among the subnets of a shared network", func(d *Difference) bool {
		inSecond := func(a string) bool { return strings.HasPrefix(a, "10.69.") || strings.HasPrefix(a, "2001:db8:69") }
		return d.What == "pool" && inSecond(d.Theirs) != inSecond(d.Ours)
	}}, Usual{"the preference is sent only in an ADVERTISE", func(d *Difference) bool {
		return d.What == "option6 7" && d.Ours == ""
	}})
	playGenerated(t, forClients(s), generateISC, 8)
}

// forClients returns s with a report that omits the entries about the node, such as its interfaces. They
// explain no difference, and the server needs their statements to run.
func forClients(s *Server) *Server {
	whole := s.Import
	s.Import = func(name string, src []byte, files Files) (*kea.Imported, error) {
		in, err := whole(name, src, files)
		if err == nil {
			in.Report.Entries = slices.DeleteFunc(in.Report.Entries, func(e importer.Entry) bool {
				return e.Concern == importer.ForOthers
			})
		}
		return in, err
	}
	return s
}

// usualLifetimes6 returns the intended differences in the times of DHCPv6 leases.
func usualLifetimes6() []Usual {
	return []Usual{
		{"we send the default T1 and T2 instead of leaving them to the client", func(d *Difference) bool {
			return d.Theirs == "0" && (strings.HasSuffix(d.What, " T1") || strings.HasSuffix(d.What, " T2"))
		}},
		{"all IAs of a reply have the same T1 and T2, as RFC 9915 requires", func(d *Difference) bool {
			return d.Client.Kind == Both6 && (strings.HasSuffix(d.What, " T1") || strings.HasSuffix(d.What, " T2"))
		}},
		{"the preferred lifetime is rounded down to a thousandth of the lease time", func(d *Difference) bool {
			theirs, _ := strconv.Atoi(d.Theirs) // A missing time counts as 0.
			ours, _ := strconv.Atoi(d.Ours)
			return followsPreferred(d) && ours <= theirs && theirs-ours <= 44
		}},
	}
}

// followsPreferred reports whether d is in the preferred lifetime, or in a time that is derived from it.
func followsPreferred(d *Difference) bool {
	_, time, _ := strings.Cut(d.What, " ")
	return slices.Contains([]string{"preferred", "T1", "T2"}, time)
}

// site holds what the generators for dhcpd and Kea share: the protocol, the networks and the clients.
type site struct {
	r       *rand.Rand
	six     bool
	serial  int
	clients []Client
}

// The networks of a site, by the second part of their addresses. The server is on localNet. secondNet can
// share a link with relayedNet.
const localNet, relayedNet, secondNet = 67, 68, 69

func newSite(r *rand.Rand) site { return site{r: r, six: r.IntN(2) == 0} }

func (s *site) oneIn(n int) bool { return s.r.IntN(n) == 0 }

func (s *site) any(list ...string) string { return list[s.r.IntN(len(list))] }

// next returns a new number, so that a value shows which statement it comes from.
func (s *site) next() int {
	s.serial++
	return s.serial
}

// byProtocol returns the text for the protocol of the site.
func (s *site) byProtocol(four, six string) string {
	if s.six {
		return six
	}
	return four
}

// address returns the n-th address of a network.
func (s *site) address(network, n int) string {
	return fmt.Sprintf(s.byProtocol("10.%d.0.%d", "2001:db8:%d::%d"), network, n)
}

// fill replaces each # in text with three new digits, and each @ with a new address outside the site.
func (s *site) fill(text string) string {
	for strings.Contains(text, "@") {
		text = strings.Replace(text, "@", s.address(99, s.next()), 1)
	}
	for strings.Contains(text, "#") {
		text = strings.Replace(text, "#", fmt.Sprintf("%03d", s.next()), 1)
	}
	return text
}

// addClient adds a client with random classes on the link of a network, and returns its hardware address.
func (s *site) addClient(name string, network int) string {
	c := Client{
		Hardware: fmt.Sprintf("02:67:00:00:01:%02x", len(s.clients)),
		Vendor:   s.any("", "", "acme"),
		User:     s.any("", "", "gold", "iron"),
	}
	if network != localNet {
		c.Relay = s.address(relayedNet, 1)
	}
	if s.six {
		c.Kind = []Kind{Address6, Address6, Prefix6, Both6}[s.r.IntN(4)]
	} else if s.oneIn(4) {
		c.Lease = []uint32{400, 5000, 100000}[s.r.IntN(3)]
	}
	c.Name = fmt.Sprintf("%s in %d (%s/%s/%s/%d)", name, network, c.Kind, c.Vendor, c.User, c.Lease)
	s.clients = append(s.clients, c)
	return c.Hardware
}

// addStrangers adds clients without reservations on both links.
func (s *site) addStrangers() {
	for i := range 6 {
		s.addClient(fmt.Sprint("stranger ", i), localNet+i%2)
	}
}

// iscFile is a configuration of dhcpd under construction, with one statement per line.
type iscFile struct {
	site
	lines []string
	depth int
}

func generateISC(r *rand.Rand) Case {
	f := &iscFile{site: newSite(r)}
	f.definitions()
	f.settings("file")
	f.classes()
	f.maybeGroup(func() { f.subnet(localNet) })
	if f.oneIn(2) {
		f.subnet(relayedNet)
	} else {
		f.block("shared-network far", func() {
			f.settings("network")
			f.subnet(relayedNet)
			f.subnet(secondNet)
		})
	}
	for range r.IntN(3) {
		f.maybeGroup(func() { f.host(localNet + r.IntN(2)) })
	}
	f.addStrangers()
	return Case{Config: strings.Join(f.lines, "\n") + "\n", Clients: f.clients}
}

func (f *iscFile) add(format string, args ...any) {
	f.lines = append(f.lines, strings.Repeat("  ", f.depth)+fmt.Sprintf(format, args...))
}

func (f *iscFile) block(head string, body func()) {
	f.add("%s {", head)
	f.depth++
	body()
	f.depth--
	f.add("}")
}

func (f *iscFile) maybeGroup(body func()) {
	if !f.oneIn(3) {
		body()
		return
	}
	f.block("group", func() {
		f.settings("group")
		body()
	})
}

func (f *iscFile) definitions() {
	f.add("%s", f.byProtocol("option space ztp;", "option space ztp code width 2 length width 2;"))
	f.add("option ztp.image code 1 = text;")
	f.add("option ztp.script code 2 = text;")
	if f.six {
		f.add("option vsio.ztp code 32473 = encapsulate ztp;")
		f.add("option dhcp6.rack code 240 = text;")
		f.add("option dhcp6.user-class code 15 = string;")
		f.add("option dhcp6.vendor-class code 16 = string;")
		return
	}
	f.add("option rack code 240 = text;")
	f.add("%s", f.any("vendor-option-space ztp;", "option ztp-options code 43 = encapsulate ztp;",
		"option ztp-options code 241 = encapsulate ztp;", "option vendor.ztp code 32473 = encapsulate ztp;"))
	if f.oneIn(3) {
		f.add("option vendor.own code 9 = string;")
		f.add("option vendor.own 01:01:01;")
	}
}

// statement returns a setting for a kind of scope.
func (f *iscFile) statement(scope string) string {
	times := []string{"default-lease-time 4#", "max-lease-time 6#", "min-lease-time 1#"}
	if f.six {
		times = append(times, "preferred-lifetime 2#")
	}
	list := []string{
		`option ztp.image "image-#"`, `option ztp.script "script-#"`, strings.Join(times, "; "),
		fmt.Sprint("option dhcp-renewal-time ", 50+f.r.IntN(50)),
	}
	list = append(list, times...)
	if f.six {
		list = append(list, "option dhcp6.name-servers @, @", "option dhcp6.name-servers @",
			`option dhcp6.domain-search "d#.example.org"`, `option dhcp6.rack "rack-#"`,
			`option dhcp6.bootfile-url "tftp://[@]/boot"`, "option dhcp-rebinding-time 1#",
			fmt.Sprint("option dhcp6.preference ", f.r.IntN(256)))
	} else {
		list = append(list, "option domain-name-servers @, @", "option domain-name-servers @",
			`option domain-name "d#.example.org"`, `option rack "rack-#"`, `filename "file-#"`, "next-server @",
			`server-name "server-#"`, `option domain-search "d#.example.org"`,
			`option host-name "name-#"`, "use-host-decl-names "+f.any("on", "off"))
	}
	if scope == "host" {
		list = append(list, `option fqdn.fqdn "name-#.example.org"`)
	}
	if scope != "pool" && scope != "branch" && f.oneIn(12) {
		list = []string{"deny unknown-clients", "allow unknown-clients", "boot-unknown-clients off"}
		if f.six || scope == "class" || scope == "host" {
			list = append(list, "deny booting")
		}
	}
	return f.fill(f.any(list...))
}

// test returns a test that some of the clients pass.
func (f *iscFile) test() string {
	if f.six {
		return f.any(`substring(option dhcp6.user-class, 2, 4) = "gold"`, "exists dhcp6.user-class",
			`substring(option dhcp6.vendor-class, 6, 4) = "acme"`, "not exists dhcp6.vendor-class")
	}
	return f.any(`option user-class = "gold"`, "exists user-class", `option user-class != "iron"`,
		`substring(option vendor-class-identifier, 0, 2) = "ac"`, "not exists vendor-class-identifier")
}

func (f *iscFile) settings(scope string) {
	for range f.r.IntN(3) {
		f.add("%s;", f.statement(scope))
	}
	if !f.oneIn(6) {
		return
	}
	branch := func() { f.add("%s;", f.statement("branch")) }
	f.block("if "+f.test(), branch)
	if f.oneIn(2) {
		f.block(f.any("else", "elsif "+f.test()), branch)
	}
}

// classes declares the classes a and b.
func (f *iscFile) classes() {
	f.block(`class "a"`, func() {
		f.add("match if %s;", f.test())
		f.settings("class")
	})
	if f.oneIn(2) {
		f.block(`class "b"`, func() {
			f.add("match if %s;", f.test())
			f.settings("class")
		})
		return
	}
	f.block(`class "b"`, func() {
		f.add("match %s;", f.byProtocol("option user-class", "substring(option dhcp6.user-class, 2, 4)"))
		f.settings("class")
	})
	f.add(`subclass "b" "iron";`)
	f.block(`subclass "b" "gold"`, func() { f.settings("class") })
}

func (f *iscFile) subnet(network int) {
	head := fmt.Sprintf("subnet %s netmask 255.255.0.0", f.address(network, 0))
	f.block(f.byProtocol(head, fmt.Sprintf("subnet6 2001:db8:%d::/64", network)), func() {
		if !f.six && f.oneIn(2) {
			f.add("option routers %s;", f.address(network, 1))
		}
		f.settings("subnet")
		if f.oneIn(2) {
			f.pool(network, 100)
		}
		if network == secondNet || f.oneIn(2) { // dhcpd can add a second bare range to an unrelated pool.
			f.pool(network, 150)
		} else {
			f.ranges(network, 150)
		}
		if f.oneIn(3) {
			f.host(network)
		}
	})
}

func (f *iscFile) ranges(network, first int) {
	f.add("%s %s %s;", f.byProtocol("range", "range6"), f.address(network, first), f.address(network, first+40))
	if f.six && network != secondNet && f.oneIn(3) { // A host and its prefix are in one subnet.
		f.add("prefix6 2001:db8:%d%d:: 2001:db8:%[1]d%[2]d:ff00:: /56;", network, first/10)
	}
}

func (f *iscFile) pool(network, first int) {
	f.block(f.byProtocol("pool", "pool6"), func() {
		for range f.r.IntN(3) {
			f.add("%s %s;", f.any("allow", "deny"),
				f.any(`members of "a"`, `members of "b"`, "unknown-clients", "known-clients"))
		}
		f.settings("pool")
		f.ranges(network, first)
	})
}

func (f *iscFile) host(network int) {
	n := len(f.clients)
	name := fmt.Sprint("host", n)
	visits := network
	if f.oneIn(4) {
		visits = localNet + f.r.IntN(2)
	}
	hardware := f.addClient(name, visits)
	f.block("host "+name, func() {
		if f.six && !f.oneIn(4) {
			f.add("host-identifier option dhcp6.client-id 00:03:00:01:%s;", hardware)
		} else {
			f.add("hardware ethernet %s;", hardware)
		}
		if !f.oneIn(3) {
			f.add("%s %s;", f.byProtocol("fixed-address", "fixed-address6"), f.address(network, 10+n))
		}
		if f.six && f.oneIn(4) {
			f.add("fixed-prefix6 2001:db8:f%d::/56;", n)
		}
		if f.oneIn(12) {
			f.add("deny booting;")
		}
		f.settings("host")
	})
}

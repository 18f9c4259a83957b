package dnsmasq

import (
	"net/netip"
	"slices"
	"strings"

	"port67/ops/importer"
	"port67/storage/option/opt4"
)

// The options that concern network boot. The boot server is not sent as an option, and its code is also the
// slot of dhcp-boot, because the option applies only to clients without a dhcp-boot.
const (
	bootSlot = 255
)

// bootKeys are the fields of a dhcp-boot in Kea's format. A set of fields has bit i for bootKeys[i].
var bootKeys = []string{"boot-file-name", "server-hostname", "next-server"}

// dhcpBoot reads a dhcp-boot.
func (t *translator) dhcpBoot(l *line) {
	o := &opt{line: *l, code: bootSlot}
	when, rest := conditionOf(words(l.value))
	rest = append(rest, "", "")
	o.when = when
	o.boot = []string{rest[0], rest[1], strings.TrimRight(strings.Join(rest[2:], ","), ",")} // As in dnsmasq.
	if o.boot[0] != "" {
		t.Had(importer.BootFile, l.Place, false)
	}
	t.bootFields |= o.fields()
	t.opts = append(t.opts, o)
}

// fields returns the set of the file and the server name, if a dhcp-boot has them.
func (o *opt) fields() (set uint8) {
	for i, value := range o.boot[:2] {
		if value != "" {
			set |= 1 << i
		}
	}
	return set
}

// defaultBootServer adds the line that dnsmasq implies: it names itself as the boot server in every reply.
// The line is needed only if clients boot from the network.
func (t *translator) defaultBootServer() {
	at := t.tftp.enabled
	for _, o := range t.opts {
		if at.Line == 0 && slices.Contains([]uint16{bootSlot, opt4.TFTPServer, opt4.BootFile}, o.slot()) {
			at = o.Place
		}
	}
	if at.Line != 0 && len(t.subnets) > 0 {
		at.Element = "boot server"
		t.opts = append(t.opts, &opt{line: line{Place: at}, code: bootSlot, rank: rankDefault, used: true})
	}
}

// reportTwoBootFiles reports that a client can have both a dhcp-boot and the option for the boot file.
func (t *translator) reportTwoBootFiles() {
	i := slices.IndexFunc(t.opts, func(o *opt) bool { return o.used && o.boot != nil && o.boot[0] != "" })
	if i >= 0 && slices.ContainsFunc(t.opts, func(o *opt) bool { return o.used && o.slot() == opt4.BootFile }) {
		t.Say(t.opts[i].Place, importer.Changed, "if a dhcp-boot and the option bootfile-name apply to the same "+
			"client, dnsmasq sends both names; here the first is in the file field, and the second in the option",
			"keep only one of them for each client")
	}
}

// boot sets the boot fields of a level. A client gets all fields from one line, whereas here each field is
// inherited separately. So an entry excludes the clients of earlier lines that lack one of its fields.
func (t *translator) boot(level *importer.Value, list []choice, own netip.Addr) {
	values := make([]*importer.Value, len(list))
	later := make([]uint8, len(list)+1) // the fields of this and all later lines
	has := make([]uint8, len(list))
	for i, c := range slices.Backward(list) {
		c.used = true
		values[i], has[i] = t.bootOf(c.opt, own)
		later[i] = later[i+1] | has[i]
	}
	var lacking []string
	var lacks uint8
	for i, c := range list {
		if has[i] != 0 {
			except := ""
			if lacks&has[i] != 0 {
				except = t.anyOf(c.Place, "other-boot-lines", lacking)
				lacking = []string{except}
			}
			to := within(level, c.Place, c.guard, except)
			for k, key := range values[i].Keys {
				to.Set(key, values[i].Items[k])
			}
		}
		if missing := later[i+1] &^ has[i]; missing != 0 {
			lacking, lacks = append(lacking, c.guard), lacks|missing
		}
	}
}

// within returns the object for settings of a level that apply to the clients of guard, without those of the
// class except. Both may be empty.
func within(level *importer.Value, at importer.Place, guard, except string) *importer.Value {
	if guard == "" && except == "" {
		return level
	}
	v := &importer.Value{Place: at, Form: importer.Object}
	if guard != "" {
		v.Add("client-classes", importer.NewText(at, guard))
	}
	if except != "" && "not-"+except != guard {
		v.Add("client-classes", importer.NewText(at, "not-"+except))
	}
	level.Add("by-class", v)
	return v
}

// bootOf returns the fields of a line, and their set.
func (t *translator) bootOf(o *opt, own netip.Addr) (*importer.Value, uint8) {
	boot := append(slices.Clone(o.boot), "", "", "")
	if len(o.octets) >= 4 {
		boot[2] = netip.AddrFrom4([4]byte(o.octets)).String()
	}
	t.staysWithDnsmasq(o.Place, bare(boot[0]), bare(boot[1]))
	boot[2] = t.bootServer(o, bare(boot[2]), own)
	v, set := &importer.Value{Place: o.Place, Form: importer.Object}, uint8(0)
	for i, key := range bootKeys {
		if boot[i] != "" {
			v.Set(key, importer.NewText(o.Place, bare(boot[i])))
			set |= 1 << i
		}
	}
	if o.boot == nil && o.rank != rankDefault {
		t.Had(importer.Option, o.Place, set != 0)
	}
	return v, set
}

// bootServer returns the address of the server that a line names, which defaults to dnsmasq's. It returns ""
// if the address is unknown.
func (t *translator) bootServer(o *opt, name string, own netip.Addr) string {
	server, err := netip.ParseAddr(name)
	switch {
	case t.tftp.moves && (name == "" || err == nil && (server.IsUnspecified() || server == own)):
		return "node" // The nodes replace dnsmasq's TFTP server.
	case err == nil && !server.IsUnspecified():
	case err != nil && name != "":
		if server = t.resolve(name); !server.IsValid() {
			t.Say(o.Place, importer.Omitted, name+" is a host name that is not in the hosts files", "set next-server")
			return ""
		}
	case !own.IsValid():
		t.Say(o.Place, importer.Omitted,
			"clients load boot files from the dnsmasq host, whose address is not in the configuration",
			"set next-server, or run the import on the dnsmasq host with --local")
		return ""
	default:
		server = own
		t.SayFor(importer.ForBootFiles, o.Place, importer.Changed,
			"by default dnsmasq announces itself as the boot server: "+own.String(),
			"keep its TFTP service running, or change next-server")
	}
	t.staysWithDnsmasq(o.Place, server.String())
	return server.String()
}

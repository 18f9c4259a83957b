package dnsmasq

import (
	"bytes"
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"port67/ops/importer"
	"port67/storage/option/opt4"
)

// tftpServer describes the TFTP server of dnsmasq.
type tftpServer struct {
	lines   []*line
	enabled importer.Place  // the line that turns the server on
	moves   bool            // the nodes replace the server
	folder  *importer.Value // tftp-root, if the nodes replace the server
}

func isTFTP(key string) bool {
	return strings.HasPrefix(key, "tftp-") || strings.HasSuffix(key, "-tftp")
}

// obstacle returns why the nodes would deliver other files than dnsmasq does with a line, or "".
func (t *translator) obstacle(l *line) string {
	localRoot := func(o *opt) bool {
		return o.code == opt4.RootPath && o.vendor == "" && o.inside == 0 && bytes.HasPrefix(o.octets, []byte("/"))
	}
	switch {
	case l.key == "tftp-unique-root":
		return "the nodes have no folder for each machine"
	case l.key == "tftp-secure":
		return "the nodes select the files that they send by mode, not by owner"
	case l.key == "tftp-root" && len(words(l.value)) > 1:
		return "the nodes have no folder for each interface"
	case l.key == "enable-tftp" && l.value != "":
		return "the nodes do not restrict TFTP to interfaces"
	case l.key == "enable-tftp" && slices.ContainsFunc(t.opts, localRoot):
		return "option 17 names no host, so machines mount their root from the boot server; the nodes have no NFS"
	}
	return ""
}

// planTFTP decides whether the nodes replace dnsmasq's TFTP server, and reports the lines of that server.
func (t *translator) planTFTP() {
	s := &t.tftp
	for _, l := range s.lines {
		if l.key == "enable-tftp" {
			s.enabled = l.Place
		}
	}
	on := s.enabled.Line != 0
	s.moves = on && !slices.ContainsFunc(s.lines, func(l *line) bool { return t.obstacle(l) != "" })
	for _, l := range s.lines {
		if s.moves && l.key == "tftp-root" {
			s.folder = importer.NewText(l.Place, bare(l.value))
		}
	}
	relayed := slices.ContainsFunc(t.subnets, func(s *subnet) bool { return !cmp.Or(t.own(s), s.via).IsValid() })
	for _, l := range s.lines {
		switch why := t.obstacle(l); {
		case !on:
			t.Say(l.Place, importer.Imported, "dnsmasq ignores the setting without enable-tftp", "")
		case s.moves:
			t.movedTFTP(l)
		case why == "":
			t.Say(l.Place, importer.Imported, "dnsmasq remains the TFTP server", "")
		case l.key == "tftp-unique-root" && strings.EqualFold(l.value, "mac") && relayed:
			t.Say(l.Place, importer.Omitted, why+", and without its own leases dnsmasq does not know the hardware "+
				"address of a machine behind a router", "name the folders by IP address, with tftp-unique-root=ip")
		default:
			t.SayFor(importer.ForBootFiles, l.Place, importer.Omitted, why+", so dnsmasq remains the boot server",
				"keep its TFTP service running")
		}
	}
}

// movedTFTP reports a line of a TFTP server that the nodes replace.
func (t *translator) movedTFTP(l *line) {
	v, why, todo := importer.Changed, "this is configured on each node", ""
	switch l.key {
	case "enable-tftp":
		why = "wherever dnsmasq was the boot server, the nodes replace it (next-server: node)"
		if todo = "copy the files with their full paths into a folder"; t.tftp.folder != nil {
			todo = "copy " + t.tftp.folder.Text + " to the same path"
		}
		todo += " on each node, set boot.folder in node.yaml, and check the files with dhcpctl doctor; scripts " +
			"that use next-server for NFS or HTTP need the address of the old host instead"
	case "tftp-mtu":
		todo = "in node.yaml, set boot.tftp-block-size to this MTU less 32"
	case "tftp-no-blocksize":
		todo = "in node.yaml, set boot.tftp-block-size to 512"
	case "tftp-single-port":
		todo = "in node.yaml, turn on boot.tftp-single-port"
	case "tftp-port-range":
		v, why = importer.Omitted, "the nodes send from any port, which a firewall may block"
		todo = "in node.yaml, turn on boot.tftp-single-port, and allow port 69"
	case "tftp-root", "tftp-lowercase", "tftp-max", "tftp-no-fail", "quiet-tftp":
		v, why = importer.Imported, ""
	default:
		t.untranslated(l)
		return
	}
	t.SayFor(importer.ForBootFiles, l.Place, v, why, todo)
}

// staysWithDnsmasq reports a line that still sends clients to dnsmasq's TFTP server, although the nodes
// replace that server. Each text may be an address or a URL.
func (t *translator) staysWithDnsmasq(at importer.Place, texts ...string) {
	for _, text := range texts {
		host, _, _ := strings.Cut(strings.TrimPrefix(text, "tftp://"), "/")
		a, _ := netip.ParseAddr(strings.Trim(host, "[]"))
		if t.tftp.moves && slices.Contains(t.addresses, a) {
			t.SayFor(importer.ForBootFiles, at, importer.Changed, "the value still names the dnsmasq host",
				"keep its TFTP service running, or name the node: see docs/operations/netboot.md")
		}
	}
}

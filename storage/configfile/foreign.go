package configfile

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// foreignServer is a server whose configurations dhcpctl import accepts, with a pattern that recognizes them.
type foreignServer struct {
	product, command string
	text             *regexp.Regexp
}

// structuredServers have files in JSON or XML, which no other server could read.
var structuredServers = []foreignServer{
	{"Kea", "kea", regexp.MustCompile(`^\s*[\[{](?s:.*)"Dhcp[46]"\s*:`)},
	{"a Windows DHCP server", "microsoft", regexp.MustCompile(`(?i)^\s*(?:<(?s:.*))?<DHCPServer\b`)},
}

// foreignServers adds the servers whose files can only be guessed from a typical line.
var foreignServers = slices.Concat(structuredServers, []foreignServer{
	{"ISC dhcpd", "isc", regexp.MustCompile(`(?m)^\s*(?:` +
		`subnet\s+\S+\s+netmask\s|subnet6\s+\S+/\d|` +
		`(?:shared-network|host|group|class|pool)\b[^:;{]*\{|` +
		`include\s+"[^"]*"\s*;|` +
		`option\s+[\w.-]+\s+[^;]*;|` +
		`(?:default|max|min)-lease-time\s+\d+\s*;|` +
		`(?:not\s+)?authoritative\s*;|` +
		`(?:ddns-update-style|log-facility|next-server|filename)\s+\S+\s*;)`)},
	{"dnsmasq", "dnsmasq", regexp.MustCompile(`(?m)^\s*(?:` +
		`(?:dhcp-[a-z-]+|interface|listen-address|conf-dir|conf-file|domain|server|address)=\S|` +
		`(?:enable-tftp|tftp-root|pxe-[a-z-]+)=\S|` +
		`(?:domain-needed|bogus-priv|expand-hosts|no-resolv|bind-interfaces)\s*$)`)},
})

// recognizedLen is the size of the beginning by which a file is recognized. The patterns are slow.
const recognizedLen = 1 << 20

// commentsAhead matches comments at the start of a Kea configuration.
var commentsAhead = regexp.MustCompile(`^(?:\s+|#[^\n]*|//[^\n]*|/\*(?s:.*?)\*/)+`)

// Foreign returns the product that a foreign configuration belongs to, and the command that imports it. Both
// are empty if the text is not recognized.
func Foreign(text string) (product, command string) {
	product, format := Recognize(text)
	if product == "" {
		return "", ""
	}
	return product, "dhcpctl import " + format + " FILE"
}

// Recognize is Foreign, but returns only the subcommand of dhcpctl import, such as kea.
func Recognize(text string) (product, subcommand string) { return recognize(text, foreignServers) }

// RecognizeStructured is Recognize for the files that leave no doubt. It is quick for all other files.
func RecognizeStructured(text string) (product, subcommand string) {
	return recognize(text, structuredServers)
}

func recognize(text string, servers []foreignServer) (product, subcommand string) {
	text = text[:min(len(text), recognizedLen)]
	body := strings.TrimPrefix(text, commentsAhead.FindString(text))
	for _, s := range servers {
		if s.text.MatchString(body) {
			return s.product, s.command
		}
	}
	return "", ""
}

// foreign returns a single problem if text is the configuration of another server, or nil.
func foreign(name, text string) []Problem {
	product, command := Foreign(text)
	if product == "" {
		return nil
	}
	text = fmt.Sprintf("this is a configuration of %s: convert it with %s", product, command)
	return []Problem{{File: name, Text: text}}
}

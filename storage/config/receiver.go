package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/internal/feature"
)

// Receiver is a destination for the cluster's events, by webhook or syslog.
type Receiver struct {
	Name string `json:"name"`
	// URL is the target of webhooks, and Syslog the target of syslog messages, in the syntax of ParseTarget.
	// Exactly one is set.
	URL    string `json:"url,omitempty"`
	Syslog string `json:"syslog,omitempty"`
	// Format is the body of the webhooks; if it is empty, FormatStandard applies.
	Format WebhookFormat `json:"format,omitempty"`
	// Events lists the kinds of events to send; if it is empty, EventsUsual applies.
	Events []EventKind `json:"events,omitempty"`
	// Subnets restricts lease and reservation events to these prefixes; if it is empty, all are sent.
	Subnets []netip.Prefix `json:"subnets,omitempty"`
}

// WebhookFormat selects the body of a webhook.
type WebhookFormat string

// The formats. All except FormatStandard are for chats, which refuse fields that they do not know.
const (
	FormatStandard WebhookFormat = "standard"
	FormatText     WebhookFormat = "text"
	FormatDiscord  WebhookFormat = "discord"
	FormatTeams    WebhookFormat = "teams"
)

// IsChat reports whether r gets only the texts of events, without a signature.
func (r *Receiver) IsChat() bool { return r.Format != "" && r.Format != FormatStandard }

// EventKind is a kind of event that a receiver can subscribe to.
type EventKind string

// The kinds of events.
const (
	EventLease       EventKind = "lease" // all lease events except renewals and imports
	EventRenewal     EventKind = "renewal"
	EventImport      EventKind = "import" // of a lease from another server
	EventReservation EventKind = "reservation"
	EventNode        EventKind = "node"
	EventConfig      EventKind = "config"
	EventAlarm       EventKind = "alarm"
)

// EventsUsual returns the default kinds of events: all except renewals and imports.
func EventsUsual() []EventKind {
	return []EventKind{EventLease, EventReservation, EventNode, EventConfig, EventAlarm}
}

const (
	receiversMax  = 32
	targetLenMax  = 2048
	syslogPort    = 514
	syslogTLSPort = 6514 // RFC 5425 §4.1
)

// Wants reports whether r receives events of a kind.
func (r *Receiver) Wants(kind EventKind) bool {
	if len(r.Events) == 0 {
		return slices.Contains(EventsUsual(), kind)
	}
	return slices.Contains(r.Events, kind)
}

// Covers reports whether r receives events about address a.
func (r *Receiver) Covers(a netip.Addr) bool {
	return len(r.Subnets) == 0 ||
		slices.ContainsFunc(r.Subnets, func(p netip.Prefix) bool { return p.Contains(a) })
}

// Target returns the destination of r as it is written in the file.
func (r *Receiver) Target() string {
	return cmp.Or(r.URL, r.Syslog)
}

// Target is the parsed destination of a receiver.
type Target struct {
	Scheme string // http or https; udp, tcp or tls for syslog
	Host   string // a name or an address, without brackets
	Port   uint16 // never 0
}

// ParseTarget reads the scheme, host and port of a URL. It refuses a URL with a user name or password,
// because secrets do not belong in the configuration. Errors quote no part of s, because its path may be a
// secret, and the parts of an invalid URL cannot be told apart.
func ParseTarget(s string) (Target, error) {
	scheme, rest, ok := strings.Cut(s, "://")
	t := Target{Scheme: strings.ToLower(scheme)}
	ports := map[string]uint16{
		"http": 80, "https": 443, "udp": syslogPort, "tcp": syslogPort, "tls": syslogTLSPort,
	}
	if t.Port = ports[t.Scheme]; !ok || t.Port == 0 {
		return t, errors.New("the URL does not begin with https:// or, for syslog, with tls://, tcp:// or udp://")
	}
	host := rest
	if i := strings.IndexAny(rest, "/?#"); i >= 0 {
		host = rest[:i]
	}
	switch {
	case len(s) > targetLenMax:
		return t, fmt.Errorf("%d octets: at most %d", len(s), targetLenMax)
	case strings.Contains(host, "@"):
		return t, fmt.Errorf("the URL must not contain a user name or password: remove it, and run dhcpctl " +
			"receiver key set NAME --authorization FILE")
	case strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' }) || strings.Contains(s, "#"):
		return t, errors.New("the URL contains a character that is not allowed: percent-encode it, as in %20")
	}
	if i := strings.LastIndex(host, ":"); i > strings.LastIndex(host, "]") {
		port, err := strconv.ParseUint(host[i+1:], 10, 16)
		if err != nil || port == 0 {
			return t, errors.New("the text after the host is not a port: use 1 to 65535")
		}
		host, t.Port = host[:i], uint16(port)
	}
	t.Host = strings.ToLower(strings.Trim(host, "[]"))
	a, err := netip.ParseAddr(t.Host)
	switch {
	case err == nil:
		if why := WhyNoReceiver(a); why != "" {
			return t, fmt.Errorf("%s", why)
		}
	case host != t.Host && strings.HasPrefix(host, "["), CheckHostname(t.Host) != nil:
		return t, errors.New("the text after :// is not a host: use an address, or a name such as ipam.example.org")
	}
	return t, nil
}

// WhyNoReceiver returns why events must not be sent to an address, or "" if they may. The rule also applies
// to addresses that a name resolves to. Cloud machines fetch their credentials from some of these addresses.
func WhyNoReceiver(a netip.Addr) string {
	a = a.Unmap().WithZone("")
	services := []string{"100.100.100.200", "192.0.0.192", "fd00:ec2::254", "fd20:ce::254"}
	switch {
	case a.IsLinkLocalUnicast() || slices.Contains(services, a.String()):
		return a.String() + " is a link-local or cloud metadata address, to which nodes do not connect: use " +
			"another address"
	case !a.IsValid() || a.IsUnspecified() || a.IsMulticast() || a == broadcast:
		return a.String() + " is not a valid address for a server"
	}
	return ""
}

// receivers checks the event receivers.
func (v *validator) receivers() {
	if n := len(v.config.Receivers); n > receiversMax {
		v.problem("event-receivers", "%d entries: at most %d", n, receiversMax)
	}
	first := make(map[string]int)
	for i := range v.config.Receivers {
		r, path := &v.config.Receivers[i], "event-receivers["+strconv.Itoa(i)+"]"
		checkValues(v, path, receiverKeys, r)
		if other, twice := first[r.Name]; twice {
			v.problem(path+".name", "%s is also the name of event-receivers[%d]: use a unique name", r.Name, other)
		}
		first[r.Name] = i
		switch {
		case r.Name == "":
			v.problem(path+".name", "missing: add the name that dhcpctl receiver uses for this receiver")
		case r.URL == "" && r.Syslog == "":
			v.problem(path, "neither url nor syslog is set: add a destination, such as url: "+
				"https://ipam.example.org/dhcp")
		case r.URL != "" && r.Syslog != "":
			v.problem(path+".syslog", "cannot be combined with url: define two receivers")
		case r.Format != "" && r.Syslog != "":
			v.problem(path+".format", "applies only to webhooks: remove the key, or replace syslog with url")
		}
	}
}

// exposedReceivers warns of webhooks that are sent unencrypted, or that each node would send to itself.
func (v *validator) exposedReceivers(c *Config) {
	for i := range c.Receivers {
		r, path := &c.Receivers[i], "event-receivers["+strconv.Itoa(i)+"].url"
		t, err := ParseTarget(r.URL)
		if r.URL == "" || err != nil {
			continue
		}
		if a, err := netip.ParseAddr(t.Host); t.Host == "localhost" || err == nil && a.IsLoopback() {
			v.problem(path, "%s is a different server on each node: use an address that all nodes can reach, "+
				"because the current leader sends the events", t.Host)
		} else if t.Scheme == "http" {
			v.problem(path, "without TLS, others on the network can read who has which address: use https://")
		}
	}
}

// targets returns the form of URLs with one of these schemes.
func targets(kind string, schemes ...string) form[string] {
	return form[string]{
		kind: kind, parse: asIs, format: func(s string) string { return s }, quotes: QuotesAsText,
		wrong: func(s string) string {
			t, err := ParseTarget(s)
			switch {
			case err != nil:
				return err.Error()
			case !slices.Contains(schemes, t.Scheme):
				return fmt.Sprintf("the URL must begin with %s://", strings.Join(schemes, ":// or "))
			}
			return ""
		},
	}
}

var receiverKeys = []Entry[Receiver]{
	{
		Key:   Key{Name: "name", Text: "The name of the receiver in `dhcpctl receiver` and in alarms. Required."},
		field: plain(idents, func(r *Receiver) *string { return &r.Name }),
		names: true,
	},
	{
		Key: Key{Name: "url", Source: "Standard Webhooks", Text: "The URL to which webhooks are sent. " +
			"Webhooks are signed with the key that `dhcpctl receiver key set` creates."},
		field: plain(targets("URL", "https", "http"), func(r *Receiver) *string { return &r.URL }),
	},
	{
		Key: Key{Name: "syslog", Source: "RFC 5424, RFC 5425", Text: "The syslog server to send to, instead " +
			"of `url`: `tls://HOST`, `tcp://HOST` or `udp://HOST`. Add `:PORT` unless the port is 6514 for TLS, or " +
			"514 for TCP and UDP."},
		field: plain(targets("URL", "tls", "tcp", "udp"), func(r *Receiver) *string { return &r.Syslog }),
	},
	{
		Key: Key{Name: "format", Default: "standard", Since: feature.Chats,
			Text: "The body of the webhooks. Use `text` for " +
				"Slack, Mattermost and Google Chat, `discord` for Discord, and `teams` for a workflow of Microsoft " +
				"Teams. These three formats need no signing key."},
		field: plain(oneOf(FormatStandard, FormatText, FormatDiscord, FormatTeams),
			func(r *Receiver) *WebhookFormat { return &r.Format }),
	},
	{
		Key: Key{Name: "events", Default: "[lease, reservation, node, config, alarm]", Text: "The kinds of " +
			"events to send. `lease` covers all lease events except renewals and imported leases; add " +
			"`renewal` or `import` to include these."},
		field: list(
			oneOf(EventLease, EventRenewal, EventImport, EventReservation, EventNode, EventConfig, EventAlarm),
			func(r *Receiver) *[]EventKind { return &r.Events }),
	},
	{
		Key: Key{Name: "subnets", Text: "Send lease and reservation events only for these prefixes. Default: " +
			"all."},
		field: list(prefixes, func(r *Receiver) *[]netip.Prefix { return &r.Subnets }),
	},
}

package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/internal/feature"
	"port67/storage/lease"
)

// Source is an inventory that owns reservations (design/configuration.md#reservation-sources).
type Source struct {
	Name string `json:"name"`
	// URL is the table that the leader reads. If it is empty, a job delivers the table.
	URL string `json:"url,omitempty"`
	// Subnets restricts the source to these prefixes; if it is empty, the source may reserve any address.
	Subnets     []netip.Prefix `json:"subnets,omitempty"`
	Every       lease.Seconds  `json:"every,omitempty"`        // 0: see Interval
	MaxRemovals *uint32        `json:"max_removals,omitempty"` // nil: see LossesMax
	Columns     []string       `json:"columns,omitempty"`      // in the notation of package config
	StartPaused bool           `json:"start_paused,omitempty"`
}

const sourcesMax = 32

// Source returns the source with that name, or nil. c may be nil.
func (c *Compiled) Source(name string) *Source {
	for i := 0; c != nil && i < len(c.Config.Sources); i++ {
		if s := &c.Config.Sources[i]; s.Name == name {
			return s
		}
	}
	return nil
}

// Covers reports whether s may reserve a.
func (s *Source) Covers(a netip.Addr) bool {
	return len(s.Subnets) == 0 ||
		slices.ContainsFunc(s.Subnets, func(p netip.Prefix) bool { return p.Contains(a) })
}

// Interval returns the time between two tables, or 0 for a job that has no schedule.
func (s *Source) Interval() lease.Seconds {
	if s.Every == 0 && s.URL != "" {
		return 60
	}
	return s.Every
}

// LossesMax returns the number of devices that may lose their reserved address through one table, if the
// source has that many records.
func (s *Source) LossesMax(records int) int {
	if s.MaxRemovals != nil {
		return int(*s.MaxRemovals)
	}
	return max(records/10, 10)
}

// Origin returns the scheme, host and port of the URL, or "" without a URL (RFC 6454 §4).
func (s *Source) Origin() string {
	t, err := ParseTarget(s.URL)
	if err != nil {
		return ""
	}
	if strings.Contains(t.Host, ":") {
		t.Host = "[" + t.Host + "]"
	}
	return fmt.Sprintf("%s://%s:%d", t.Scheme, t.Host, t.Port)
}

// sources checks the reservation sources.
func (v *validator) sources() {
	list := v.config.Sources
	if len(list) > sourcesMax {
		v.problem("reservation-sources", "%d entries: at most %d", len(list), sourcesMax)
		return
	}
	for i := range list {
		s, path := &list[i], "reservation-sources["+strconv.Itoa(i)+"]"
		checkValues(v, path, sourceKeys, s)
		switch first := slices.IndexFunc(list, func(o Source) bool { return o.Name == s.Name }); {
		case s.Name == "":
			v.problem(path+".name", "missing: add the name that dhcpctl source uses for this source")
		case first < i:
			v.problem(path+".name", "%s is also the name of reservation-sources[%d]: use a unique name", s.Name, first)
		}
	}
}

// exposedSources warns of tables that are read without TLS.
func (v *validator) exposedSources(c *Config) {
	for i := range c.Sources {
		path := "reservation-sources[" + strconv.Itoa(i) + "].url"
		if strings.HasPrefix(c.Sources[i].Origin(), "http:") {
			v.problem(path, "without TLS, others on the network can read the token and change the table: use https://")
		}
	}
}

// tableURLs is the form of a source's URL. It reports the mistakes itself for which ParseTarget gives advice
// about receivers.
var tableURLs = func() form[string] {
	f := targets("URL", "https", "http")
	wrong := f.wrong
	f.wrong = func(s string) string {
		scheme, rest, _ := strings.Cut(strings.ToLower(s), "://")
		switch host, _, _ := strings.Cut(rest, "/"); {
		case strings.Contains(host, "@"):
			return "the URL must not contain a user name or password: remove it, and run dhcpctl source key set NAME"
		case scheme != "https" && scheme != "http":
			return "the URL must begin with https:// or http://"
		}
		return wrong(s)
	}
	return f
}()

var sourceKeys = []Entry[Source]{
	{
		Key: Key{Name: "name", Text: "The name of the source in `dhcpctl source`, in alarms and in its " +
			"reservations. Required."},
		field: plain(idents, func(s *Source) *string { return &s.Name }),
		names: true,
	},
	{
		Key: Key{Name: "url", Text: "The URL from which the leader reads the table, with the token from `dhcpctl " +
			"source key set`. The answer must have the status 200 and arrive within 60 s. Its size is limited to 64 " +
			"MiB, or to a sixteenth of the node's memory if that is less. Redirects are not followed. Without this " +
			"key, a job delivers the table with `dhcpctl import csv --source`."},
		field: plain(tableURLs, func(s *Source) *string { return &s.URL }),
	},
	{
		Key: Key{Name: "subnets", Text: "The prefixes in which the source may reserve addresses. Rows with " +
			"other addresses are refused, and the source's earlier reservations outside these prefixes " +
			"become manual ones. Default: all."},
		field: list(prefixes, func(s *Source) *[]netip.Prefix { return &s.Subnets }),
	},
	{
		Key: Key{Name: "every", Text: "The interval at which the leader reads `url`; the default is 1m. Without " +
			"`url`, this key is the interval at which your job delivers the table. Each delivery is then " +
			"recorded in the Raft log, and an alarm is raised if a table is 5 minutes late."},
		field: plain(positive(spans, 1).within("at most 31d", "%s: %s",
			func(d lease.Seconds) bool { return d <= 31*86400 }), func(s *Source) *lease.Seconds { return &s.Every }),
	},
	{
		Key: Key{Name: "max-removals", Text: "The maximum number of reservations that the source may remove " +
			"within 10 minutes. Moving a reservation to another address or device counts as a removal. A " +
			"reservation also counts as removed if it loses its host name, or if it loses a label because " +
			"the inventory's table no longer has the label's column. If a table would remove more than " +
			"this maximum or has no rows, only its additions are applied until a person accepts the other " +
			"changes. For labels that affect booting, see docs/operations/inventory.md. Default: 10% of " +
			"the source's reservations, and at least 10."},
		field: pointer(wholeNumber[uint32](0, 1_000_000), func(s *Source) **uint32 { return &s.MaxRemovals }),
	},
	{
		Key: Key{Name: "columns", Since: feature.NamedColumns, Text: "The meaning of the table's columns, such " +
			"as `address=host_ip`. See docs/operations/inventory.md. By default, columns are recognized by " +
			"their headings."},
		field: list(namedColumns, func(s *Source) *[]string { return &s.Columns }),
	},
	{
		Key: Key{Name: "start-paused", Default: "off", Since: feature.NamedColumns, Text: "Pause the source when " +
			"it is added or gets another `url`, so that you can check its table before `dhcpctl source resume` " +
			"puts the table in force."},
		field: toggle(func(s *Source) *bool { return &s.StartPaused }),
	},
}

var namedColumns = func() form[string] {
	f := words.called("FIELD=HEADING")
	f.wrong = func(s string) string {
		if _, err := ParseColumn(s); err != nil {
			return err.Error()
		}
		return ""
	}
	return f
}()

package main

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"net/url"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"port67/cluster"
	"port67/cmd/port67d/node"
	"port67/ops/keaapi"
	"port67/server/admin/sso"
	"port67/server/boot/tftp"
	"port67/server/diag/lastseen"
	"port67/storage/access"
	"port67/storage/config"
)

// settingKey is one key of the node file. The same table serves the file, the flags, the environment and
// docs/port67d.md.
type settingKey struct {
	path    string // as in the file: peer.listen
	text    string // description
	value   string // description of the valid values
	example string // example value; list items are separated by commas
	preset  string // the default, written like the example; empty if there is none
	unset   string // behaviour without a value, if there is no default
	list    bool
	// mayBeEmpty means that an empty flag is a valid list, which overrides that of the file.
	mayBeEmpty bool
	take       func(s *node.Settings, word rawValue) error
}

// help returns the help text of the key's flag.
func (k settingKey) help() string {
	text := k.text
	if k.example != "" && k.example != k.preset {
		text += ", as in " + k.example
	}
	switch {
	case k.preset != "":
		text += " (default " + k.preset + ")"
	case k.unset != "":
		text += " (default: " + k.unset + ")"
	}
	return text
}

// flag is the key's command-line flag: peer.listen is --peer-listen.
func (k settingKey) flag() string { return "--" + strings.ReplaceAll(k.path, ".", "-") }

// env is the key's environment variable: peer.listen is PORT67_PEER_LISTEN.
func (k settingKey) env() string {
	return "PORT67_" + strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(k.path))
}

// split splits the value of a flag or variable at commas, if the key is a list.
func (k settingKey) split(value string) []string {
	if !k.list {
		return []string{value}
	}
	if value == "" {
		return nil
	}
	return strings.Split(value, ",")
}

// settingKeys returns all keys in the order of the documentation.
func settingKeys() []settingKey {
	one := func(take func(s *node.Settings, v string) error) func(*node.Settings, rawValue) error {
		return func(s *node.Settings, word rawValue) error { return take(s, strings.Join(word.values, "")) }
	}
	path := func(at func(*node.Settings) *string) func(*node.Settings, rawValue) error {
		return one(func(s *node.Settings, v string) error { return takePath(at(s), v) })
	}
	onOff := func(at func(*node.Settings) *bool) func(*node.Settings, rawValue) error {
		return one(func(s *node.Settings, v string) error { return takeSwitch(at(s), v) })
	}
	listen := func(at func(*node.Settings) *string) func(*node.Settings, rawValue) error {
		return one(func(s *node.Settings, v string) (err error) {
			*at(s), err = listenAddress(v)
			return err
		})
	}
	return slices.Concat([]settingKey{
		{path: "name", text: "name of this node, unique in the cluster",
			value: "1 to 63 letters, digits, hyphens and dots", example: "n1",
			unset: "the host name without its domain", take: one(takeName)},
		{path: "data", text: "folder for the data of this " +
			"node", value: absolutePath, example: defaultData, preset: defaultData,
			take: path(func(s *node.Settings) *string { return &s.Data })},
		{path: "interfaces", text: "interfaces on which clients are served", value: "interface " +
			"names", example: "eth0,eth1",
			unset: "all that are up and have an address, except loopback", list: true, take: takeInterfaces},
		{path: "peer.listen", text: "address and port on which this node listens for other nodes",
			value: "address with a port; required", example: "10.67.0.2:6701", take: one(takePeerListen)},
		{path: "peer.advertise", text: "address and port that other nodes use to reach this node",
			value: "address or name, with a port", example: "n1.example.org:6701", unset: "peer.listen",
			take: one(takePeerAdvertise)},
		{path: "admin.listen", text: "address and port of the web console and the admin API", value: listenValue,
			example: "10.67.0.2:6702", unset: "only the local socket",
			take: listen(func(s *node.Settings) *string { return &s.AdminListen })},
		{path: "admin.socket", text: "path of the local socket for dhcpctl",
			value:   absolutePath + " of at most 107 bytes",
			example: defaultSocket, preset: defaultSocket, take: one(takeSocket)},
		{path: "admin.group", text: "group that may use the local socket, besides root and the node's own user",
			value: "group on this host", example: "netops", unset: defaultGroup + ", if it exists", take: one(takeGroup)},
		{path: "metrics.listen", text: "address and port of /metrics for Prometheus, /healthz and " +
			"/readyz", value: listenValue,
			example: "127.0.0.1:6703", unset: "off",
			take: listen(func(s *node.Settings) *string { return &s.MetricsListen })},
		{path: "metrics.profiles", text: "also serve Go profiles at metrics.listen, under /debug/pprof",
			value: switchValue, example: "off", preset: "off",
			take: onOff(func(s *node.Settings) *bool { return &s.Profiles })},
	}, certificateKeys(path), roomKeys(one, onOff), arbiterKeys(one, path), keaKeys(listen, onOff),
		bootKeys(one, path, onOff), historyKeys(one, path), []settingKey{
			{path: "traces.endpoint", text: "URL of an OpenTelemetry collector (gRPC)",
				value: "URL with a port; http means no TLS", example: "https://otel.example.org:4317",
				unset: "none", take: one(takeTracesEndpoint)},
			{path: "traces.share", text: "percentage of client exchanges that are traced",
				value: "above 0%, at most 100%", example: "0.1%", preset: "1%", take: one(takeTracesShare)},
			{path: "ready-file", text: "file that exists, and is updated, while this node serves all clients",
				value: absolutePath, example: "/run/port67/ready", unset: "none",
				take: path(func(s *node.Settings) *string { return &s.ReadyFile })},
			{path: "allow-slow-disk", text: "start even if the disk of the data folder is too slow for a fast failover",
				value: switchValue, example: "off", preset: "off",
				take: onOff(func(s *node.Settings) *bool { return &s.AllowSlowDisk })},
			{path: "log.level", text: "log level: debug, info, warn or error",
				value: "debug, info, warn or error", example: "info", preset: "info", take: one(takeLogLevel)},
			{path: "log.format", text: "log format: text or json", value: "text or json", example: "text", preset: "text",
				take: one(takeLogFormat)},
		}, signInKeys())
}

// historyKeys returns the keys for the lease history and the lease log. one and path build parsers for single
// values.
func historyKeys(one func(func(*node.Settings, string) error) func(*node.Settings, rawValue) error,
	path func(func(*node.Settings) *string) func(*node.Settings, rawValue) error,
) []settingKey {
	return []settingKey{
		{path: "history.size", text: "maximum size of the lease history on this node (off: no history)",
			value: "off, or from 8MiB to 1024GiB", example: "1GiB", preset: "256MiB", take: one(takeHistorySize)},
		{path: "history.clients", text: "number of clients whose last message this node remembers (off: none)",
			value: "off, or from 100 to 1000000", example: "200000", preset: strconv.Itoa(lastseen.ClientsDefault),
			take: one(takeHistoryClients)},
		{path: "lease-log.folder", text: "folder for the lease log (a record of who had which address)",
			value: absolutePath, example: "/var/log/port67", unset: "no lease log",
			take: path(func(s *node.Settings) *string { return &s.LeaseLog })},
		{path: "lease-log.size", text: "maximum size of one file of the lease log", value: "from 8MiB to " +
			"1024GiB", example: "1GiB",
			preset: "100MiB", take: one(func(s *node.Settings, v string) (err error) {
				s.LeaseLogSize, err = sizeOf(v)
				return err
			})},
		{path: "lease-log.keep", text: "how long files of the lease log are kept", value: "number of " +
			"days", example: "180d",
			unset: "permanently", take: one(takeLeaseLogKeep)},
	}
}

// Value descriptions that several keys share.
const (
	absolutePath = "absolute path"
	listenValue  = "ADDRESS:PORT or :PORT"
	switchValue  = "on or off"
)

// Defaults that are used in more than one place.
const (
	defaultData   = "/var/lib/port67"
	defaultSocket = "/run/port67/admin.sock"
	defaultGroup  = "port67"

	sizeMin = 8 << 20
	sizeMax = 1 << 40
)

// defaultSettings returns the default settings: the defaults of the keys, and the name and group that depend
// on this host.
func defaultSettings() node.Settings {
	host, _ := os.Hostname() // Without a host name, the key name is required.
	name, _, _ := strings.Cut(host, ".")
	s := node.Settings{Name: name}
	for _, k := range settingKeys() {
		if k.preset != "" {
			_ = k.take(&s, rawValue{values: k.split(k.preset), list: k.list}) // A test checks every default.
		}
	}
	if _, err := user.LookupGroup(defaultGroup); err == nil {
		s.AdminGroup = defaultGroup
	}
	return s
}

func takeName(s *node.Settings, v string) error {
	if !cluster.ValidName(v) {
		return fmt.Errorf("%q: a name must consist of 1 to 63 letters, digits, hyphens and dots, as in n1", v)
	}
	s.Name = v
	return nil
}

func takePath(to *string, v string) error {
	if !filepath.IsAbs(v) {
		return fmt.Errorf("%q: not an absolute path, as in %s", v, defaultData)
	}
	*to = filepath.Clean(v)
	return nil
}

// interfaceNameMax is one less than IFNAMSIZ of Linux.
const interfaceNameMax = 15

func takeInterfaces(s *node.Settings, word rawValue) error {
	if len(word.values) == 0 {
		return errors.New("empty list; remove the key to serve all interfaces")
	}
	seen := map[string]bool{}
	for _, v := range word.values {
		if v == "" || len(v) > interfaceNameMax || strings.ContainsAny(v, "/ \t") {
			return fmt.Errorf("%q: not an interface name; see: ip link", v)
		}
		if seen[v] {
			return fmt.Errorf("%q: listed twice; remove one", v)
		}
		seen[v] = true
	}
	s.Interfaces = word.values
	return nil
}

func takePeerListen(s *node.Settings, v string) error {
	a, err := netip.ParseAddrPort(bracketed(v))
	if err != nil || a.Port() == 0 {
		return fmt.Errorf("%q: not an address with a port, as in 10.67.0.2:6701", v)
	}
	s.PeerListen = a
	return nil
}

func takePeerAdvertise(s *node.Settings, v string) error {
	v = bracketed(v)
	host, port, err := net.SplitHostPort(v)
	if err != nil || host == "" || !isPort(port) {
		return fmt.Errorf("%q: not a host with a port, as in n1.example.org:6701", v)
	}
	if a, err := netip.ParseAddr(host); err == nil && a.IsUnspecified() {
		return fmt.Errorf("%q: other nodes cannot reach an unspecified address; use an address of this host", v)
	}
	s.PeerAdvertise = v
	return nil
}

// listenAddress accepts an address with a port, or only a port, as in :6703, for all addresses.
func listenAddress(v string) (string, error) {
	v = bracketed(v)
	host, port, err := net.SplitHostPort(v)
	if err == nil && host != "" {
		_, err = netip.ParseAddr(host)
	}
	if err != nil || !isPort(port) {
		return "", fmt.Errorf("%q: not an address with a port, as in 127.0.0.1:6703", v)
	}
	return v, nil
}

func isPort(s string) bool {
	n, err := strconv.ParseUint(s, 10, 16)
	return err == nil && n > 0
}

// socketPathMax is the maximum length of a Unix socket path on Linux, without the terminating zero.
const socketPathMax = 107

func takeSocket(s *node.Settings, v string) error {
	if !filepath.IsAbs(v) {
		return fmt.Errorf("%q: not an absolute path, as in %s", v, defaultSocket)
	}
	if len(v) > socketPathMax {
		return fmt.Errorf("%q: %d bytes long; a socket path may have at most %d", v, len(v), socketPathMax)
	}
	s.AdminSocket = filepath.Clean(v)
	return nil
}

func takeGroup(s *node.Settings, v string) error {
	if _, err := user.LookupGroup(v); err != nil {
		return fmt.Errorf("%q: no such group; create it with: groupadd --system %s", v, v)
	}
	s.AdminGroup = v
	return nil
}

func takeHistorySize(s *node.Settings, v string) (err error) {
	if on, err := config.ParseBool(v); err == nil && !on {
		s.HistorySize = 0
		return nil
	}
	if s.HistorySize, err = sizeOf(v); err != nil {
		return fmt.Errorf("%w, or off", err)
	}
	return nil
}

// The limits of history.clients.
const clientsMin, clientsMax = 100, 1_000_000

func takeHistoryClients(s *node.Settings, v string) error {
	if on, err := config.ParseBool(v); err == nil && !on {
		s.LastMessages = 0
		return nil
	}
	n, err := strconv.Atoi(v)
	if err != nil || n < clientsMin || n > clientsMax {
		return fmt.Errorf("%q: must be a number of clients from %d to %d, or off", v, clientsMin, clientsMax)
	}
	s.LastMessages = n
	return nil
}

// sizeOf parses a disk size with a unit, and returns it in bytes.
func sizeOf(v string) (int64, error) {
	for _, unit := range []struct {
		name string
		size int64
	}{{"MiB", 1 << 20}, {"GiB", 1 << 30}} {
		number, ok := strings.CutSuffix(v, unit.name)
		if n, err := strconv.ParseInt(strings.TrimSpace(number), 10, 32); ok && err == nil {
			if size := n * unit.size; sizeMin <= size && size <= sizeMax {
				return size, nil
			}
			return 0, fmt.Errorf("%q: must be from 8MiB to 1024GiB", v)
		}
	}
	return 0, fmt.Errorf("%q: must be a size with a unit, as in 256MiB or 2GiB", v)
}

func takeLeaseLogKeep(s *node.Settings, v string) error {
	number, ok := strings.CutSuffix(v, "d")
	days, err := strconv.ParseUint(number, 10, 15)
	if !ok || err != nil || days == 0 {
		return fmt.Errorf("%q: must be a number of days, as in 180d", v)
	}
	s.LeaseLogDays = int(days)
	return nil
}

func takeTracesEndpoint(s *node.Settings, v string) error {
	u, err := url.Parse(v)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Port() == "" {
		return fmt.Errorf("%q: must be a URL with a port, as in https://otel.example.org:4317; "+
			"http means no TLS", v)
	}
	s.Traces = v
	return nil
}

func takeTracesShare(s *node.Settings, v string) error {
	number, ok := strings.CutSuffix(v, "%")
	share, err := strconv.ParseFloat(number, 64)
	if !ok || err != nil || !(share > 0 && share <= 100) {
		return fmt.Errorf("%q: must be a percentage above 0%% and at most 100%%, as in 0.1%%", v)
	}
	s.TracesShare = share / 100
	return nil
}

func takeSwitch(to *bool, v string) error {
	on, err := config.ParseBool(v)
	if err != nil {
		return fmt.Errorf("%q: must be on or off", v)
	}
	*to = on
	return nil
}

func takeLogLevel(s *node.Settings, v string) error {
	levels := map[string]slog.Level{
		"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError,
	}
	level, ok := levels[strings.ToLower(v)]
	if !ok {
		return fmt.Errorf("%q: must be debug, info, warn or error", v)
	}
	s.LogLevel = level
	return nil
}

func takeLogFormat(s *node.Settings, v string) error {
	s.LogJSON = strings.EqualFold(v, "json")
	if !s.LogJSON && !strings.EqualFold(v, "text") {
		return fmt.Errorf("%q: must be text or json", v)
	}
	return nil
}

// checkTogether validates the settings in combination, and fills in values that are derived from other settings.
func checkTogether(s *node.Settings, file string, words map[string]rawValue) settingProblems {
	var problems settingProblems
	wrong := func(key, text string) {
		origin := file
		if w, ok := words[key]; ok {
			origin = w.origin
		}
		problems = append(problems, settingProblem{origin, key, text})
	}
	if s.Name == "" {
		wrong("name", "required, because this host has no name")
	}
	if !s.PeerListen.IsValid() {
		wrong("peer.listen", "required: the address and port for the other nodes, as in 10.67.0.2:6701")
	} else if s.PeerAdvertise == "" {
		if s.PeerListen.Addr().IsUnspecified() {
			wrong("peer.listen", fmt.Sprintf("%v: other nodes cannot reach an unspecified address; use an address "+
				"of this host, or set peer.advertise", s.PeerListen))
		}
		s.PeerAdvertise = s.PeerListen.String()
	}
	if s.LeaseLog != "" && s.HistorySize == 0 {
		wrong("lease-log.folder", "the lease log is written from the node's history: remove history.size: off")
	}
	if s.Witness && s.ReadyFile != "" {
		wrong("ready-file", "a witness must not attract the messages of clients: remove this key, or witness: on")
	}
	if (s.SiteCertificate == "") != (s.SiteKey == "") {
		wrong("admin.tls-certificate", "set both admin.tls-certificate and admin.tls-key, or neither")
	}
	if text := missingForSignIn(s); text != "" {
		wrong("sign-in", text)
	}
	used := map[string]string{}
	for _, l := range []struct{ key, addr string }{
		{"peer.listen", s.PeerListen.String()}, {"admin.listen", s.AdminListen}, {"metrics.listen", s.MetricsListen},
		{"kea.listen", s.KeaListen},
	} {
		if other, taken := used[l.addr]; taken && l.addr != "" {
			wrong(l.key, fmt.Sprintf("%s: already used by %s", l.addr, other))
		}
		used[l.addr] = l.key
	}
	return problems
}

// certificateKeys returns the node file keys for the certificates of the admin port.
func certificateKeys(path func(func(*node.Settings) *string) func(*node.Settings, rawValue) error,
) []settingKey {
	return []settingKey{
		{path: "admin.tls-certificate", text: "PEM file with your site's certificate for the console and the " +
			"API, followed by its intermediate certificates", value: absolutePath,
			example: "/etc/port67/site.crt", unset: "only the node's certificate",
			take: path(func(s *node.Settings) *string { return &s.SiteCertificate })},
		{path: "admin.tls-key", text: "PEM file with the private key of admin.tls-certificate",
			value: absolutePath, example: "/etc/port67/site.key", unset: "none",
			take: path(func(s *node.Settings) *string { return &s.SiteKey })},
		{path: "admin.names", text: "further DNS names of this node, for its certificate from the cluster; " +
			"login links use the first name", value: "DNS names", example: "dhcp.example.org", unset: "none",
			list: true, mayBeEmpty: true, take: takeAdminNames},
	}
}

func takeAdminNames(s *node.Settings, word rawValue) error {
	for _, v := range word.values {
		bad := func(label string) bool { return !cluster.ValidName(label) }
		if len(v) > 253 || net.ParseIP(v) != nil || slices.ContainsFunc(strings.Split(v, "."), bad) {
			return fmt.Errorf("%q: not a DNS name, as in dhcp.example.org", v)
		}
	}
	s.AdminNames = word.values
	return nil
}

// bootKeys returns the node file keys for boot files.
func bootKeys(one func(func(*node.Settings, string) error) func(*node.Settings, rawValue) error,
	path func(func(*node.Settings) *string) func(*node.Settings, rawValue) error,
	onOff func(func(*node.Settings) *bool) func(*node.Settings, rawValue) error,
) []settingKey {
	return []settingKey{
		{path: "boot.folder", text: "folder whose files the node serves, together with boot-scripts, over TFTP " +
			"and on HTTP port 6780", value: absolutePath, example: "/usr/lib/ipxe", unset: "off",
			take: path(func(s *node.Settings) *string { return &s.BootFolder })},
		{path: "boot.rate", text: "maximum rate of all transfers of boot files together",
			value: "rate in Mbit/s, or off", example: "100Mbit/s", take: one(takeBootRate),
			unset: "half the speed of the interface of peer.listen, or 500Mbit/s if that is unknown"},
		{path: "boot.tftp-block-size", text: "maximum size of a TFTP block, for jumbo frames, or for a path " +
			"whose MTU is smaller than the node knows. Subtract 32 from the MTU, or 52 for IPv6", value: "octets, from 512 to 65464",
			example: "1368", unset: "what fits into the MTU of the route, up to an MTU of 1500", take: one(takeBootBlockSize)},
		{path: "boot.tftp-single-port", text: "whether TFTP uses only port 69, for firewalls and containers. " +
			"Transfers are then slower, because every block needs an acknowledgement",
			value: switchValue, example: "on",
			preset: "off", take: onOff(func(s *node.Settings) *bool { return &s.BootOnePort })},
	}
}

func takeBootBlockSize(s *node.Settings, v string) (err error) {
	if s.BootBlockSize, err = strconv.Atoi(v); err != nil || s.BootBlockSize < tftp.BlockDefault ||
		s.BootBlockSize > tftp.BlockMax {
		return fmt.Errorf("%q: must be a number from %d to %d, such as 1368", v, tftp.BlockDefault, tftp.BlockMax)
	}
	return nil
}

func takeBootRate(s *node.Settings, v string) error {
	if on, err := config.ParseBool(v); err == nil && !on {
		s.BootRate = -1
		return nil
	}
	number, unit := strings.CutSuffix(v, "Mbit/s")
	n, err := strconv.ParseUint(strings.TrimSpace(number), 10, 20)
	if !unit || err != nil || n == 0 {
		return fmt.Errorf("%q: must be a rate such as 100Mbit/s, or off", v)
	}
	s.BootRate = int64(n) * 1e6
	return nil
}

// keaKeys returns the node file keys for Kea's command API.
func keaKeys(listen func(func(*node.Settings) *string) func(*node.Settings, rawValue) error,
	onOff func(func(*node.Settings) *bool) func(*node.Settings, rawValue) error,
) []settingKey {
	return []settingKey{
		{path: "kea.listen", text: "address and port for Kea's commands, in addition to " + keaapi.Path +
			" at admin.listen", value: listenValue, example: "127.0.0.1:8000", unset: "off",
			take: listen(func(s *node.Settings) *string { return &s.KeaListen })},
		{path: "kea.tls", text: "whether kea.listen uses HTTPS (if off, passwords are sent unencrypted)",
			value: switchValue, example: "off", preset: "on",
			take: onOff(func(s *node.Settings) *bool { return &s.KeaTLS })},
	}
}

// roundTripMax is the largest value of peer.round-trip. A node counts as out of touch after 3 s.
const roundTripMax = 300 * time.Millisecond

// roomKeys returns the keys that say where a node is. one and onOff build parsers for single values.
func roomKeys(one func(func(*node.Settings, string) error) func(*node.Settings, rawValue) error,
	onOff func(func(*node.Settings) *bool) func(*node.Settings, rawValue) error,
) []settingKey {
	return []settingKey{
		{
			path: "room", text: "name of the room or site of this node; nodes in one room can fail together",
			value: "1 to 63 letters, digits, hyphens and dots", example: "east", unset: "none", take: one(takeRoom),
		},
		{
			path: "witness", text: "vote and store the leases, but serve no clients", value: switchValue,
			example: "off", preset: "off", take: onOff(func(s *node.Settings) *bool { return &s.Witness }),
		},
		{
			path: "peer.round-trip", text: "longest round trip between two nodes, which lengthens the timeouts",
			value: "duration of at most 300ms", example: "80ms", unset: "the nodes are on one site",
			take: one(takeRoundTrip),
		},
	}
}

// arbiterKeys returns the keys for the arbiter of two nodes. one and path build parsers for single values.
func arbiterKeys(one func(func(*node.Settings, string) error) func(*node.Settings, rawValue) error,
	path func(func(*node.Settings) *string) func(*node.Settings, rawValue) error,
) []settingKey {
	return []settingKey{
		{
			path: "arbiter.folder", text: "folder on a file share that decides which of two nodes takes over",
			value: absolutePath, example: "/mnt/port67/share/arbiter", unset: "none",
			take: path(func(s *node.Settings) *string { return &s.ArbiterFolder }),
		},
		{
			path: "arbiter.command", text: "program that decides which of two nodes takes over, instead of a folder",
			value: absolutePath + ", without arguments", example: "/usr/share/port67/arbiter-dns", unset: "none",
			take: one(takeArbiterCommand),
		},
	}
}

func takeArbiterCommand(s *node.Settings, v string) error {
	if s.ArbiterFolder != "" {
		return errors.New("arbiter.folder is set too, but a node has one arbiter: remove one of the keys")
	}
	return takePath(&s.ArbiterCommand, v)
}

func takeRoom(s *node.Settings, v string) error {
	if !cluster.ValidName(v) {
		return fmt.Errorf("%q: a room must consist of 1 to 63 letters, digits, hyphens and dots, as in east", v)
	}
	s.Room = v
	return nil
}

func takeRoundTrip(s *node.Settings, v string) (err error) {
	if s.RoundTrip, err = time.ParseDuration(v); err != nil || s.RoundTrip < 0 || s.RoundTrip > roundTripMax {
		return fmt.Errorf("%q: must be a duration of at most %v, as in 80ms; ping shows it", v, roundTripMax)
	}
	return nil
}

// signInKeys returns the node file keys for single sign-on.
func signInKeys() []settingKey {
	text := func(of func(*sso.Options) *string) func(*node.Settings, rawValue) error {
		return func(s *node.Settings, word rawValue) error {
			*of(&s.SignIn) = strings.Join(word.values, "")
			return nil
		}
	}
	return []settingKey{
		{path: "sign-in.issuer", text: "single sign-on: URL of the OpenID Connect provider", value: "https URL",
			example: "https://login.example.org", unset: "none", take: func(s *node.Settings, word rawValue) error {
				return takeHTTPS(&s.SignIn.Issuer, word)
			}},
		{path: "sign-in.client-id", text: "single sign-on: client ID of this cluster at the provider", value: "text", example: "port67",
			take: text(func(o *sso.Options) *string { return &o.ClientID })},
		{path: "sign-in.secret-file", text: "single sign-on: file with the client secret", value: absolutePath,
			example: "/etc/port67/sign-in.secret", take: func(s *node.Settings, word rawValue) error {
				return takePath(&s.SignIn.SecretFile, strings.Join(word.values, ""))
			}},
		{path: "sign-in.url", text: "single sign-on: URL of this node's web console",
			value: "https URL without a path", example: "https://n1.example.org:6702", take: takeConsole},
		{path: "sign-in.accounts", text: "single sign-on: VALUE=ACCOUNT pairs that map claim values to " +
			"accounts (the first match applies)", value: "pairs of a value and an account",
			example: "netops=operators", list: true, take: takeGrants},
		{path: "sign-in.claim", text: "single sign-on: claim to compare with sign-in.accounts", value: "text", example: "memberOf",
			preset: "groups", take: text(func(o *sso.Options) *string { return &o.Claim })},
		{path: "sign-in.person", text: "single sign-on: claim that names the person in audit records",
			value: "text", example: "preferred_username", preset: "email",
			take: text(func(o *sso.Options) *string { return &o.Person })},
		{path: "sign-in.scopes", text: "single sign-on: scopes to request besides openid",
			value: "list of scopes", example: "groups",
			preset: "profile,email", list: true, mayBeEmpty: true, take: func(s *node.Settings, word rawValue) error {
				s.SignIn.Scopes = word.values
				return nil
			}},
	}
}

// takeHTTPS parses an https URL without user, query or fragment.
func takeHTTPS(to *string, word rawValue) error {
	v := strings.Join(word.values, "")
	u, err := url.Parse(v)
	if err != nil || u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return fmt.Errorf("%q: must be an https URL, as in https://login.example.org", v)
	}
	*to = v
	return nil
}

// takeConsole parses the URL of the console, which must not have a path.
func takeConsole(s *node.Settings, word rawValue) error {
	err := takeHTTPS(&s.SignIn.URL, word)
	s.SignIn.URL = strings.TrimSuffix(s.SignIn.URL, "/")
	if err == nil && strings.Count(s.SignIn.URL, "/") > 2 {
		err = fmt.Errorf("%q: the console's URL must not have a path: give only its host and port", s.SignIn.URL)
	}
	return err
}

// takeGrants parses VALUE=ACCOUNT pairs. A value may contain =, but an account name cannot.
func takeGrants(s *node.Settings, word rawValue) error {
	for _, v := range word.values {
		value, account, found := strings.CutLast(v, "=")
		if !found || value == "" || !access.ValidName(account) {
			return fmt.Errorf("%q: must be a claim value from the provider and an account name, as in "+
				"netops=operators", v)
		}
		s.SignIn.Grants = append(s.SignIn.Grants, sso.Grant{Value: value, Account: account})
	}
	return nil
}

// missingForSignIn describes the settings that single sign-on still needs. It returns "" if the settings are
// complete or single sign-on is off.
func missingForSignIn(s *node.Settings) string {
	var missing []string
	needed := []struct {
		key   string
		there bool
	}{
		{"issuer", s.SignIn.Issuer != ""}, {"client-id", s.SignIn.ClientID != ""},
		{"secret-file", s.SignIn.SecretFile != ""}, {"url", s.SignIn.URL != ""}, {"accounts", len(s.SignIn.Grants) > 0},
	}
	for _, n := range needed {
		if !n.there {
			missing = append(missing, n.key)
		}
	}
	switch {
	case len(missing) == len(needed):
		return ""
	case len(missing) > 0:
		return "missing " + strings.Join(missing, ", ") + ": set all required sign-in keys, or none"
	case s.AdminListen == "":
		return "the console is off: set admin.listen"
	}
	return ""
}

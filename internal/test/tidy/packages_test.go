package tidy

// kind determines what a package is allowed to do. It is the last sentence of the package comment.
type kind string

const (
	pure      kind = "This package is pure."              // few imports; no clock, goroutines, randomness or files
	codec     kind = "This package is a codec."           // pure, plus one library for one format
	spine     kind = "This package is a spine."           // connects pure packages to ports; no goroutines, sockets or files
	shell     kind = "This package is a shell."           // does I/O; makes no decisions about addresses
	machinery kind = "This package is test machinery."    // unrestricted; not imported by the product
	former    kind = "Deprecated: Use"                    // an import path of an earlier release, with aliases only
	generated kind = "generated from the files in proto/" // has no handwritten package comment
)

// row gives the kind of a package and its allowed imports.
type row struct {
	dir     string
	kind    kind
	ours    []string // folders; /... means all below
	foreign []string // third-party modules and packages; /... means all below
	why     string   // the reason for a library, or for a deviation from the kind
}

// table lists every package of the repository.
var table = []row{
	{"proto/admin/v1", generated, nil, []string{"google.golang.org/..."}, "the admin API"},
	{
		"proto/admin/v1/rest", generated, []string{"proto/admin/v1"},
		[]string{"github.com/grpc-ecosystem/grpc-gateway/v2/...", "google.golang.org/..."}, "HTTP ⇄ calls of the API",
	},
	{"proto/peer/v1", generated, nil, []string{"google.golang.org/..."}, "node to node"},
	{"proto/raftlog/v1", generated, nil, []string{"google.golang.org/..."}, "the format of log entries"},

	{"storage/internal/tree", pure, nil, []string{"github.com/tidwall/btree"}, "tables that can be copied in O(1)"},
	{"internal/storage/clue", pure, nil, nil, ""},
	{"storage/lease", pure, []string{"internal/storage/clue", "storage/internal/tree"}, nil, ""},
	{"storage/option", pure, nil, nil, ""},
	{"storage/option6", pure, []string{"storage/option"}, nil, ""},
	{"storage/text", codec, nil, nil, "text files in the encodings that editors use"},
	{"internal/storage/cells", codec, []string{"storage/text"}, []string{"golang.org/x/text/encoding/charmap"}, "the code page of Windows"},
	{"storage/table", codec, []string{"internal/storage/cells", "storage/text"}, nil, "tables as spreadsheets save them"},
	{"internal/storage/naming", pure, nil, nil, ""},
	{"internal/storage/schema", codec, []string{"storage/config", "storage/option", "storage/option6"}, nil, "JSON Schema"},
	{"internal/memlimit", shell, []string{"internal/beat"}, nil, ""},
	{"internal/storage/placeholder", pure, []string{"storage/option"}, nil, ""},
	{"storage/config", pure, []string{"internal/storage/standing", "internal/storage/naming", "internal/storage/placeholder", "storage/lease", "storage/option", "storage/option6", "storage/reservation"}, nil, ""},
	{"storage/reservation", pure, []string{"storage/internal/tree", "storage/lease"}, nil, ""},
	{"storage/access", pure, []string{"storage/lease"}, nil, ""},
	{"storage/zone", pure, []string{"storage/internal/tree", "storage/lease"}, nil, ""},
	{"storage/receiver", pure, []string{"storage/lease"}, nil, ""},
	{"storage", pure, []string{"internal/storage/clue", "internal/storage/fit", "internal/storage/standing", "storage/access", "storage/config", "storage/lease", "storage/receiver", "storage/reservation", "storage/zone"}, nil, ""},
	{"storage/storagetest", machinery, []string{"storage", "storage/lease"}, nil, ""},
	{"storage/history", pure, []string{"storage", "storage/lease"}, nil, ""},
	{"storage/membership", pure, []string{"storage", "storage/lease"}, nil, ""},
	{"storage/shortage", pure, []string{"storage", "storage/config", "storage/lease"}, nil, ""},
	{
		"storage/configfile", codec,
		[]string{"internal/storage/placeholder", "storage/config", "storage/lease", "storage/option", "storage/option6", "storage/text"},
		[]string{"github.com/goccy/go-yaml/..."}, "YAML with positions",
	},
	{
		"storage/disk", shell, nil,
		[]string{
			"github.com/hashicorp/raft/...", "github.com/hashicorp/raft-boltdb/v2", "github.com/hashicorp/go-hclog",
			"github.com/hashicorp/raft-wal/...", "go.etcd.io/bbolt/...", "golang.org/x/sys/unix",
		}, "storage for the Raft log and snapshots that survives disk errors",
	},
	{"storage/backup", shell, []string{"internal/certs", "storage", "storage/text"}, []string{"filippo.io/age"}, "encryption"},

	{
		"cluster/logcodec", codec,
		[]string{"storage", "storage/access", "storage/config", "storage/lease", "storage/receiver", "storage/reservation", "storage/zone", "proto/raftlog/v1"},
		[]string{"google.golang.org/protobuf/..."}, "the log is protobuf",
	},
	{"cluster/ctime", spine, []string{"storage/lease"}, nil, ""},
	{"cluster/policy", pure, []string{"storage", "storage/lease", "storage/membership"}, nil, ""},
	{"internal/cluster/dial", shell, nil, nil, ""},
	{"cluster/trust", shell, []string{"internal/cluster/dial", "internal/beat", "internal/certs"}, []string{"golang.org/x/sys/unix"}, "certificates and tokens; independent of package cluster"},
	{"internal/storage/standing", pure, []string{"storage/lease", "storage/reservation"}, nil, ""},
	{"internal/storage/alone", pure, []string{"storage/config", "internal/storage/standing", "storage", "storage/lease"}, nil, ""},
	{"internal/storage/consent", spine, []string{"storage", "storage/lease"}, nil, ""},
	{"internal/storage/fit", pure, []string{"storage/config", "storage/reservation"}, nil, ""},
	{"internal/storage/diskspace", pure, nil, nil, ""},
	{"internal/cluster/leading", pure, []string{"storage"}, nil, ""},
	{"internal/cluster/gauge", spine, []string{"internal/cluster/leading"}, nil, "measurements under a mutex; times are arguments"},
	{"internal/storage/survival", pure, []string{"storage", "storage/membership"}, nil, ""},
	{"internal/harmless", pure, nil, nil, ""},
	{"internal/server/boot", pure, []string{"internal/storage/placeholder", "storage", "storage/config", "storage/lease", "storage/reservation"}, nil, ""},
	{
		"internal/server/bootserver", shell, []string{"internal/storage/alone", "internal/beat", "internal/server/boot", "internal/server/ports", "internal/server/tftp", "internal/warnings", "proto/admin/v1", "storage", "storage/config", "storage/lease", "storage/reservation"},
		[]string{"golang.org/x/sys/unix", "google.golang.org/protobuf/..."}, "TFTP and HTTP for boot files",
	},
	{"internal/server/ports", shell, []string{"internal/beat"}, []string{"golang.org/x/sys/unix"}, "options of sockets"},
	{"internal/server/tftp", shell, []string{"internal/server/hearing/routes", "internal/server/ports"}, []string{"golang.org/x/sys/unix"}, "the address that was asked, and the MTU"},
	{"internal/server/results", spine, []string{"internal/recent", "server/answering"}, nil, "a table under a mutex; times are arguments"},
	{"internal/server/waiting", spine, []string{"internal/server/results", "internal/server/turn", "server/answering", "server/dhcp4", "server/dhcp6", "server/outcome", "storage", "storage/config", "storage/lease", "storage/shortage"}, nil, "a table under a mutex"},
	{"internal/server/hearing", shell, []string{"internal/beat", "internal/server/results", "internal/storage/survival", "server/answering", "storage", "storage/config", "storage/membership"}, nil, ""},
	{"internal/server/hearing/routes", shell, nil, []string{"github.com/vishvananda/netlink/...", "golang.org/x/sys/unix"}, "reads routes and neighbours from the kernel"},
	{
		"cluster/internal/former", shell,
		[]string{"cluster/transport", "cluster/trust", "internal/cluster/dial", "internal/beat", "proto/peer/v1", "storage", "storage/disk"},
		[]string{"google.golang.org/grpc/..."}, "calls nodes of another cluster",
	},
	{
		"cluster/internal/takeover", shell,
		[]string{"cluster/transport", "internal/beat", "internal/storage/survival", "proto/peer/v1", "storage", "storage/membership"},
		[]string{"github.com/hashicorp/raft", "google.golang.org/protobuf/..."}, "answers Raft's calls for an absent voter",
	},
	{"cluster/health", spine, []string{"cluster/policy", "storage"}, nil, ""},
	{
		"cluster/members", shell, []string{"cluster/trust", "proto/peer/v1", "storage"},
		[]string{"github.com/hashicorp/raft", "google.golang.org/protobuf/..."}, "Raft's configuration is one of its sources",
	},
	{
		"cluster/internal/mesh", shell, []string{"internal/beat", "internal/cluster/...", "internal/warnings", "proto/peer/v1", "storage", "storage/membership"},
		[]string{"google.golang.org/..."}, "the measurements are protobuf",
	},
	{"cluster/fence", shell, []string{"cluster/policy", "proto/peer/v1", "storage"}, []string{"google.golang.org/protobuf/..."}, "high-water marks are protobuf"},
	{"cluster/transport", shell, []string{"cluster/trust", "internal/beat", "storage"}, []string{"github.com/hashicorp/raft", "github.com/hashicorp/go-hclog"}, "Raft's calls, with guards"},
	{
		"cluster/salvage", shell, []string{"cluster/logcodec", "storage", "storage/disk", "storage/lease"},
		[]string{"github.com/hashicorp/raft"}, "reads Raft's log",
	},
	{"cluster/feed", shell, nil, nil, "a ring buffer under a mutex; starts no goroutines and never blocks"},
	{"cluster/journal", shell, []string{"internal/beat", "storage", "storage/disk", "storage/history", "storage/lease"}, nil, ""},
	{
		"cluster/leaselog", shell,
		[]string{"cluster/journal", "storage/config", "storage/history", "storage/lease"}, nil, "",
	},
	{
		"cluster", shell,
		[]string{
			"internal/storage/alone", "cluster/ctime", "cluster/feed", "cluster/fence", "cluster/health", "cluster/internal/former", "cluster/internal/mesh", "cluster/internal/takeover", "internal/cluster/...", "internal/storage/diskspace", "internal/storage/survival", "cluster/journal", "cluster/logcodec",
			"cluster/members", "cluster/policy", "cluster/salvage", "cluster/transport", "cluster/trust", "internal/beat", "internal/storage/consent", "internal/warnings", "proto/peer/v1", "storage", "storage/config", "storage/disk", "storage/history", "storage/lease",
			"storage/access", "storage/membership",
		},
		[]string{
			"github.com/google/uuid", "github.com/hashicorp/raft", "github.com/hashicorp/go-hclog",
			"golang.org/x/sync/errgroup", "golang.org/x/sys/unix", "google.golang.org/...",
		}, "consensus",
	},

	{"server/forcerenew", pure, []string{"storage/lease"}, nil, ""},
	{"server/outcome", pure, nil, nil, ""},
	{"internal/server/turn", pure, []string{"server/answering", "storage", "storage/lease"}, nil, ""},
	{"server/answering", pure, []string{"storage", "storage/config", "storage/lease"}, nil, ""},
	{
		"server/lastseen", spine,
		[]string{"server/hostname", "internal/server/turn", "server/internal/search", "server/answering", "server/dhcp4", "server/dhcp6", "server/outcome", "server/wire4", "server/wire6", "storage/lease"},
		nil, "a table under a mutex; its owner opens the file",
	},
	{"server/exchange", spine, []string{"internal/recent", "internal/server/turn", "server/answering", "server/outcome", "storage", "storage/config", "storage/lease"}, nil, "tables under a mutex; time is a port"},
	{
		"server/dhcp4", pure, []string{"internal/storage/alone", "internal/server/turn", "server/answering", "server/forcerenew", "server/hostname", "server/names", "server/outcome", "server/timers", "storage", "storage/config", "storage/lease"}, nil, "",
	},
	{
		"server/rarp", pure, []string{"internal/recent", "server/answering", "server/outcome", "storage", "storage/config", "storage/lease"}, nil, "",
	},
	{
		"server/leasequery", pure, []string{"server/answering", "server/dhcp4", "server/outcome", "server/timers", "storage", "storage/config", "storage/lease"}, nil, "",
	},
	{"server/hostname", pure, nil, nil, ""},
	{"server/names", pure, []string{"storage", "storage/config", "storage/lease", "storage/reservation"}, nil, ""},
	{"server/names/zones", codec, []string{"server/names", "storage", "storage/config"}, []string{"golang.org/x/net/dns/dnsmessage"}, "DNS messages"},
	{"server/dnsupdate", pure, []string{"storage/config", "storage/lease", "storage/zone"}, nil, ""},
	{"server/dnsupdate/zonetest", machinery, []string{"server/dnsupdate"}, nil, ""},
	{
		"server/dnsupdate/client", shell, []string{"server/dnsupdate", "storage/config", "storage/zone"},
		[]string{"github.com/miekg/dns"}, "DNS messages and their signatures",
	},
	{
		"server/dnsupdate/writer", shell,
		[]string{
			"internal/beat", "server/dnsupdate", "server/dnsupdate/client", "server/names", "storage", "storage/config", "storage/lease",
			"storage/reservation", "storage/zone",
		}, nil, "",
	},
	{
		"server/notify", shell,
		[]string{"internal/apijson", "internal/beat", "proto/admin/v1", "server/internal/outbound", "storage", "storage/config", "storage/history", "storage/lease", "storage/receiver"},
		[]string{"golang.org/x/sys/unix", "google.golang.org/protobuf/..."}, "events are API messages; reads from the kernel which TCP data is acknowledged",
	},
	{"server/internal/touched", spine, []string{"storage/config"}, nil, ""},
	{"server/internal/hostsettings", codec, []string{"storage/config"}, nil, ""},
	{"server/internal/outbound", shell, []string{"storage/config"}, nil, ""},
	{"server/timers", pure, []string{"storage/config", "storage/lease"}, nil, ""},
	{
		"server/dhcp6", pure, []string{"internal/server/turn", "server/answering", "server/hostname", "server/names", "server/outcome", "server/timers", "storage", "storage/config", "storage/lease"}, nil, "",
	},
	{"server/wire6", codec, []string{"server/answering", "server/dhcp6"}, nil, "our own parser and encoder"},
	{"server/explanation", pure, []string{"internal/server/turn", "server/answering", "server/dhcp4", "server/dhcp6", "server/names", "server/outcome", "storage", "storage/config", "storage/lease", "storage/shortage"}, nil, ""},
	{"server/wire4", codec, []string{"server/answering", "server/dhcp4", "storage/lease"}, nil, "our own parser and encoder"},
	{
		"server/classify", codec, []string{"storage/config", "storage/option", "storage/option6"}, []string{"cel.dev/cel-go/..."},
		"expressions; reflect is used only to name a CEL type",
	},
	{
		"server", spine,
		[]string{
			"internal/storage/alone", "internal/recent", "internal/server/results", "internal/server/turn", "internal/server/waiting", "internal/warnings", "server/answering", "server/classify", "server/dhcp4", "server/dhcp6", "server/exchange", "server/explanation", "server/forcerenew",
			"server/lastseen", "server/leasequery", "server/outcome", "server/rarp", "server/wire4", "server/wire6", "storage", "storage/config", "storage/history", "storage/lease", "storage/shortage",
		}, nil,
		"keeps tables under a mutex; time is a port",
	},
	{"server/internal/search", codec, []string{"server/hostname", "storage/config", "storage/text"}, []string{"golang.org/x/text/unicode/norm"}, "composed and decomposed characters"},
	{"server/internal/ask", codec, []string{"server/dhcp4", "server/dhcp6", "server/wire6", "storage/lease"}, nil, ""},
	{
		"server/rehearsal", spine,
		[]string{
			"server/internal/ask", "internal/harmless",
			"internal/thousands", "server", "server/answering", "server/dhcp4", "server/dhcp6", "server/explanation", "server/outcome", "server/wire4",
			"server/wire6", "storage", "storage/config", "storage/lease", "storage/option", "storage/option6",
		}, nil, "",
	},
	{"server/rehearsal/change", spine, []string{"server/internal/touched", "server/classify", "server/wire4", "server/answering", "server/dhcp4", "server/dhcp6", "server/lastseen", "server/outcome", "server/rehearsal", "storage", "storage/config", "storage/lease", "storage/option"}, nil, ""},
	{
		"server/expectation", spine,
		[]string{
			"server/internal/search", "server/dhcp4", "server/dhcp6", "server/hostname", "server/rehearsal", "server/wire4", "server/wire6", "storage",
			"storage/config", "storage/configfile", "storage/lease", "storage/option", "storage/option6",
		}, nil, "",
	},
	{"server/clock", shell, nil, nil, "the real clock behind the spine's ports"},
	{"server/tap", shell, []string{"server/answering", "server/dhcp4", "server/dhcp6", "server/wire4", "server/wire6"}, nil, "a buffer for each capture; starts no goroutines and never blocks"},
	{"server/listen/quiet", shell, nil, []string{"golang.org/x/sys/unix"}, "sockets outside of Go's poller"},
	{"server/listen/internal/door", shell, []string{"server/listen/quiet"}, []string{"golang.org/x/net/bpf", "golang.org/x/sys/unix"}, "socket filters"},
	{"server/listen/holder", shell, nil, []string{"github.com/vishvananda/netlink", "golang.org/x/sys/unix"}, "reads process and socket data from the kernel"},
	{
		"server/listen", shell,
		[]string{"internal/beat", "internal/recent", "internal/server/hearing/routes", "internal/warnings", "server", "server/answering", "server/dhcp4", "server/dhcp6", "server/listen/holder", "server/listen/internal/door", "server/listen/quiet", "server/outcome", "server/rarp", "server/tap", "server/wire4", "server/wire6"},
		[]string{"github.com/vishvananda/netlink/...", "golang.org/x/sys/unix", "github.com/mdlayher/packet", "golang.org/x/net/..."},
		"sockets and interfaces",
	},
	{
		"server/listen/bulk", shell, []string{"internal/beat", "internal/warnings", "server", "server/dhcp4", "server/outcome", "server/wire4"},
		[]string{"golang.org/x/sys/unix"}, "connections for bulk and active leasequery",
	},
	{"server/listen/dns", shell, []string{"internal/beat", "internal/warnings"}, nil, "sockets for DNS queries"},
	{
		"server/dnsupdate/gss", shell, []string{"internal/shellword", "storage/config", "storage/zone"},
		[]string{"github.com/jcmturner/gokrb5/v8/...", "github.com/miekg/dns", "golang.org/x/sync/singleflight"}, "Kerberos",
	},
	{"internal/server/checkup", shell, []string{"proto/admin/v1"}, nil, ""},
	{"server/findings", shell, []string{"internal/server/checkup", "internal/feature", "internal/storage/diskspace", "proto/admin/v1"}, []string{"google.golang.org/protobuf/..."}, "evaluates the data that nodes report through the API"},
	{"server/admin/gate", shell, []string{"internal/recent", "internal/server/ports", "proto/admin/v1", "storage/access"}, []string{"golang.org/x/crypto/argon2"}, "password hashing"},
	{"server/admin", shell, []string{"internal/memlimit", "internal/server/waiting", "internal/beat", "internal/storage/survival", "internal/certs", "internal/server/ports", "server/reservationapi", "proto/admin/v1", "proto/peer/v1", "server", "server/admin/gate", "server/admin/inprocess", "server/admin/signin", "server/tap", "storage", "storage/access", "storage/config", "storage/history", "storage/lease", "storage/receiver", "storage/zone", "server/admin/internal/..."}, []string{"golang.org/x/sync/errgroup", "golang.org/x/sys/unix", "google.golang.org/..."}, "gRPC"},
	{"server/admin/internal/accounts", shell, []string{"server/admin/internal/lastmessage", "proto/admin/v1", "server/admin/gate", "server/admin/internal/api", "server/admin/internal/configs", "server/admin/internal/reservations", "server/admin/signin", "storage", "storage/access", "storage/history", "storage/lease"}, []string{"google.golang.org/..."}, "gRPC"},
	{"server/admin/internal/memory", shell, []string{"internal/beat", "proto/peer/v1", "storage", "storage/membership"}, []string{"google.golang.org/protobuf/..."}, "the notes are messages"},
	{"server/admin/internal/activity", shell, []string{"server/admin/internal/memory", "internal/beat", "proto/admin/v1", "proto/peer/v1", "storage", "storage/membership"}, []string{"google.golang.org/..."}, "gRPC"},
	{"server/admin/internal/api", shell, []string{"internal/memlimit", "internal/feature", "internal/server/boot", "storage/reservation", "internal/storage/alone", "server/internal/search", "client", "internal/certs", "internal/storage/consent", "proto/admin/v1", "server", "server/answering", "server/explanation", "server/lastseen", "server/reservationapi", "storage", "storage/access", "storage/config", "storage/configfile", "storage/history", "storage/lease", "storage/membership", "storage/reservation", "storage/text"}, []string{"google.golang.org/..."}, "gRPC"},
	{"server/admin/internal/backups", shell, []string{"internal/memlimit", "server/admin/internal/memory", "proto/admin/v1", "server/admin/internal/api", "server/admin/internal/problems", "storage", "storage/backup", "storage/lease"}, []string{"google.golang.org/..."}, "gRPC"},
	{"server/admin/internal/configs", shell, []string{"server/internal/touched", "internal/feature", "internal/storage/fit", "storage/reservation", "internal/memlimit", "storage/option", "storage/option6", "proto/admin/v1", "server/admin/internal/api", "server/admin/internal/lastmessage", "server/classify", "server/lastseen", "server/rehearsal", "server/rehearsal/change", "server/reservationapi", "storage", "storage/access", "storage/config", "storage/configfile", "storage/lease", "storage/text"}, []string{"google.golang.org/..."}, "gRPC"},
	{"server/admin/internal/devices", shell, []string{"internal/storage/clue", "internal/storage/fit", "internal/server/waiting", "internal/storage/standing", "server/internal/search", "internal/server/boot", "proto/peer/v1", "proto/admin/v1", "server", "server/admin/internal/api", "server/admin/internal/configs", "server/admin/internal/lastmessage", "server/admin/internal/leases", "server/admin/internal/problems", "server/admin/internal/reservations", "server/answering", "server/dhcp4", "server/dhcp6", "server/explanation", "server/hostname", "server/internal/ask", "server/lastseen", "server/outcome", "server/reservationapi", "server/tap", "server/wire4", "server/wire6", "storage", "storage/config", "storage/history", "storage/lease", "storage/option", "storage/reservation", "storage/text"}, []string{"github.com/gopacket/gopacket/macs", "google.golang.org/..."}, "gRPC; the manufacturers of network cards"},
	{"server/admin/internal/dnsnames", shell, []string{"server/admin/internal/lastmessage", "proto/admin/v1", "server/admin/internal/api", "server/dnsupdate", "server/names", "storage", "storage/config", "storage/lease", "storage/reservation", "storage/zone"}, nil, ""},
	{"server/admin/internal/events", shell, []string{"server/admin/internal/lastmessage", "server/lastseen", "proto/admin/v1", "server/admin/internal/api", "server/admin/internal/leases", "server/admin/internal/problems", "server/admin/internal/reservations", "server/notify", "storage", "storage/config", "storage/history", "storage/lease", "storage/receiver"}, []string{"google.golang.org/..."}, "gRPC"},
	{"server/admin/internal/lastmessage", shell, []string{"server/hostname", "proto/admin/v1", "server/admin/internal/api", "server/lastseen", "server/outcome", "storage/config", "storage/lease"}, []string{"google.golang.org/..."}, "gRPC"},
	{"server/admin/internal/leases", shell, []string{"internal/storage/consent", "proto/admin/v1", "server/admin/internal/api", "server/admin/internal/lastmessage", "server/hostname", "server/lastseen", "server/outcome", "storage", "storage/config", "storage/configfile", "storage/history", "storage/lease", "storage/reservation"}, []string{"google.golang.org/..."}, "gRPC"},
	{"server/admin/internal/members", shell, []string{"server/admin/internal/reservations", "internal/certs", "internal/server/hearing", "internal/storage/consent", "internal/storage/survival", "proto/admin/v1", "proto/peer/v1", "server", "server/admin/internal/activity", "server/admin/internal/api", "server/admin/internal/problems", "server/admin/internal/subnets", "server/findings", "storage", "storage/access", "storage/config", "storage/lease", "storage/membership"}, []string{"google.golang.org/..."}, "gRPC"},
	{"server/admin/internal/problems", shell, []string{"internal/server/waiting", "internal/server/boot", "storage/reservation", "internal/server/ports", "internal/server/results", "storage/access", "internal/feature", "internal/storage/diskspace", "proto/peer/v1", "server/admin/internal/memory", "internal/beat", "internal/server/hearing", "internal/storage/survival", "internal/thousands", "proto/admin/v1", "server", "server/admin/internal/api", "server/admin/internal/lastmessage", "internal/server/checkup", "server/outcome", "storage", "storage/config", "storage/lease", "storage/membership", "storage/receiver", "storage/shortage", "storage/zone"}, []string{"google.golang.org/..."}, "gRPC"},
	{"server/admin/internal/reservations", shell, []string{"server/internal/hostsettings", "internal/storage/fit", "internal/beat", "server/admin/internal/problems", "server/internal/outbound", "server/notify", "storage/receiver", "server/admin/internal/lastmessage", "proto/admin/v1", "server/admin/internal/api", "server/admin/internal/configs", "server/reservationapi", "internal/server/sheet", "internal/storage/naming", "internal/memlimit", "storage/lease", "storage", "storage/access", "storage/config", "storage/configfile", "storage/history", "storage/reservation", "storage/table", "storage/text"}, []string{"google.golang.org/..."}, "gRPC"},
	{"server/admin/internal/subnets", shell, []string{"proto/admin/v1", "server/admin/internal/api", "server/admin/internal/configs", "server/admin/internal/problems", "server/classify", "storage", "storage/config", "storage/configfile", "storage/option", "storage/option6", "storage/shortage", "storage/text"}, []string{"google.golang.org/..."}, "gRPC"},
	{
		"server/admin/signin", shell, []string{"internal/handback", "storage/text"}, []string{"github.com/coreos/go-oidc/v3/oidc", "golang.org/x/oauth2"},
		"OpenID Connect",
	},
	{"server/admin/inprocess", shell, nil, []string{"google.golang.org/..."}, "gRPC without a network"},
	{
		"server/console", shell,
		[]string{
			"internal/storage/schema", "docs", "internal/origin", "proto/admin/v1", "proto/admin/v1/rest", "server/admin",
			"server/console/internal/manual", "server/reservationapi",
		},
		[]string{"github.com/grpc-ecosystem/grpc-gateway/v2/runtime", "google.golang.org/..."}, "REST",
	},
	{"server/console/internal/manual", shell, nil, []string{"github.com/yuin/goldmark/..."}, "Markdown"},
	{"docs", shell, nil, nil, ""},
	{
		"server/keaapi", shell,
		[]string{
			"internal/memlimit", "server/reservationapi", "internal/recent", "storage/importer/kea", "proto/admin/v1", "server/outcome", "storage/config",
			"storage/configfile", "storage/option", "storage/reservation", "server/internal/hostsettings",
		},
		[]string{"google.golang.org/..."}, "gRPC; new reservations are parsed by the Kea importer",
	},
	{
		"server/admin/admintest", machinery,
		[]string{
			"proto/admin/v1", "server", "server/admin", "server/answering", "server/clock", "server/dhcp4", "server/lastseen", "server/outcome", "storage", "storage/config", "storage/configfile",
			"storage/history", "storage/lease", "storage/receiver", "storage/zone",
		}, nil, "",
	},
	{
		"server/metrics", shell, []string{"proto/admin/v1", "server", "server/answering", "server/dhcp4", "server/dhcp6", "server/outcome", "storage", "storage/config", "storage/lease", "storage/shortage"},
		[]string{"github.com/prometheus/client_golang/..."}, "metrics",
	},
	{
		"server/traces", shell, []string{"server", "server/answering", "server/dhcp4", "server/dhcp6", "server/outcome", "server/wire4", "server/wire6", "storage"},
		[]string{"go.opentelemetry.io/...", "google.golang.org/grpc/..."}, "wraps ports of the spine",
	},

	{"client/internal/dial", shell, nil, nil, ""},
	{"client", shell, []string{"client/internal/dial", "internal/certs"}, []string{"google.golang.org/..."}, "for third-party Go programs"},
	{"client/contexts", shell, []string{"storage/text"}, []string{"github.com/goccy/go-yaml"}, "contexts are YAML"},
	{"internal/cmd/wiring", shell, []string{"cluster", "server", "server/answering", "server/exchange", "storage"}, nil, ""},
	{"cmd/port67d/internal/front", shell, []string{"server/admin"}, nil, ""},
	{"cmd/port67d/internal/lines", shell, nil, nil, ""},
	{"cmd/port67d/internal/site", shell, []string{"internal/beat", "internal/thousands", "ops/load", "ops/sandbox", "server/listen"}, nil, ""},
	{
		"cmd/port67d", shell,
		[]string{"internal/memlimit", "internal/server/waiting", "internal/storage/alone", "client", "cluster/...", "internal/beat", "internal/server/bootserver", "internal/server/hearing/...", "internal/server/ports", "internal/server/tftp", "internal/origin", "internal/progress", "internal/shellword", "internal/synopsis", "storage/importer/...", "ops/sandbox", "proto/...", "server/...", "storage/...", "cmd/port67d/internal/...", "internal/cmd/wiring"},
		[]string{
			"github.com/goccy/go-yaml/...", "github.com/spf13/cobra/...", "github.com/spf13/pflag",
			"golang.org/x/sync/errgroup", "golang.org/x/sys/unix", "google.golang.org/...", "github.com/prometheus/client_golang/...",
			"github.com/go-logr/logr", "go.opentelemetry.io/otel",
		}, "connects all components, and the logs of their libraries; the node file is YAML, but is not replicated",
	},
	{
		"cmd/dhcpctl", shell,
		[]string{
			"internal/storage/schema", "client", "client/contexts", "cluster/logcodec", "internal/apijson", "internal/certs", "internal/handback", "internal/origin", "internal/progress", "internal/storage/survival", "internal/synopsis", "ops/capture", "ops/doctor", "storage/importer/...", "ops/load", "proto/admin/v1",
			"internal/thousands", "server/classify", "internal/server/checkup", "server/findings", "server/reservationapi", "server/spreadsheet", "internal/server/sheet",
			"ops/migration", "server/rehearsal",
			"storage/access",
			"storage/backup", "storage/config", "storage/configfile", "storage/lease", "storage/option", "storage/table", "storage/text",
			"server/expectation",
		},
		[]string{
			"github.com/goccy/go-yaml", "github.com/jedib0t/go-pretty/v6/...", "github.com/spf13/cobra/...",
			"github.com/spf13/pflag", "golang.org/x/sys/windows", "golang.org/x/term", "google.golang.org/...",
		}, "calls the admin API, prompts for passwords, and parses configuration files to locate their errors",
	},

	{"storage/importer", codec, []string{"internal/thousands", "storage/text"}, nil, "the report of every importer"},
	{
		"server/reservationapi", codec, []string{"proto/admin/v1", "storage/config", "storage/configfile", "storage/reservation", "storage/text"}, nil,
		"reflect finds a field by its name",
	},
	{"server/spreadsheet", codec, []string{"internal/server/sheet", "proto/admin/v1", "storage/config"}, nil, "tables of devices"},
	{
		"internal/server/sheet", codec,
		[]string{"internal/storage/cells", "internal/storage/naming", "storage/importer", "proto/admin/v1", "server/reservationapi", "storage/config", "storage/option", "storage/reservation", "storage/table", "storage/text"}, nil,
		"tables of devices",
	},
	{
		"storage/importer/kea", codec,
		[]string{
			"storage/importer", "storage/importer/kea/expression", "storage/config", "storage/lease", "storage/option",
			"storage/option6", "storage/text",
		}, nil,
		"Kea's JSON and CSV are read here: no library gives positions, comments and includes",
	},
	{"storage/importer/kea/expression", codec, nil, nil, "translates Kea's class expressions"},
	{
		"storage/importer/isc", codec,
		[]string{
			"storage/importer", "storage/importer/kea", "storage/config", "storage/lease", "storage/option", "storage/text",
		}, nil,
		"translates dhcpd's files into Kea's model, so that one converter produces the configuration",
	},
	{
		"storage/importer/dnsmasq", codec,
		[]string{"storage/importer", "storage/importer/kea", "storage/text"}, nil,
		"the same for dnsmasq",
	},
	{
		"storage/importer/microsoft", codec,
		[]string{"storage/importer", "storage/importer/kea", "storage/config", "storage/option", "storage/text"}, nil,
		"the same for Windows",
	},

	{"ops/importer", former, []string{"storage/importer"}, nil, ""},
	{"ops/importer/kea", former, []string{"storage/importer/kea"}, nil, ""},
	{"ops/importer/kea/expression", former, []string{"storage/importer/kea/expression"}, nil, ""},
	{"ops/importer/isc", former, []string{"storage/importer/isc"}, nil, ""},
	{"ops/importer/dnsmasq", former, []string{"storage/importer/dnsmasq"}, nil, ""},
	{"ops/importer/microsoft", former, []string{"storage/importer/microsoft"}, nil, ""},
	{"ops/importer/spreadsheet", former, []string{"server/spreadsheet"}, nil, ""},

	{
		"ops/doctor", shell, []string{"proto/admin/v1", "server/findings", "server/listen/holder"},
		[]string{"golang.org/x/net/...", "golang.org/x/sys/unix"}, "pings, and the state of the clock",
	},
	{
		"ops/capture", codec, []string{"internal/ippacket", "internal/recent", "proto/admin/v1"}, nil,
		"capture files, and the headers of the packets in them",
	},
	{"ops/migration", spine, []string{"internal/harmless", "ops/capture", "server/answering", "server/dhcp4", "server/dhcp6", "server/outcome", "server/rehearsal", "server/wire4", "server/wire6", "storage", "storage/config", "storage/importer", "storage/importer/kea", "storage/lease", "storage/option", "storage/text"}, nil, ""},
	{
		"ops/load", shell, []string{"internal/ippacket"},
		[]string{"github.com/mdlayher/packet", "golang.org/x/net/...", "golang.org/x/sys/unix", "github.com/insomniacslk/dhcp/..."},
		"simulates thousands of clients, with a different codec than the servers use",
	},
	{
		"ops/sandbox", shell, []string{"internal/beat", "ops/load", "server/..."},
		[]string{"github.com/vishvananda/netlink", "golang.org/x/sync/errgroup", "golang.org/x/sys/unix"},
		"the standard library does not report the carrier of an interface",
	},
	{
		"ops/lab", machinery, nil,
		[]string{"github.com/vishvananda/netns", "github.com/vishvananda/netlink", "golang.org/x/sys/unix"},
		"processes and network namespaces; sees the product from outside only",
	},
	{
		"ops/conformance", machinery,
		[]string{
			"internal/ippacket", "ops/lab", "server", "server/answering", "server/dhcp4", "server/explanation", "server/outcome", "storage", "storage/config", "storage/configfile", "storage/lease",
			"storage/storagetest",
		}, []string{"golang.org/x/sys/unix"}, "sends and receives frames, against the core and over the lab's network",
	},
	{"ops/conformance/table6", machinery, []string{"internal/test/clients", "ops/conformance", "ops/lab", "server", "server/answering", "storage/config", "storage/configfile"}, []string{"github.com/insomniacslk/dhcp/...", "github.com/gopacket/gopacket/..."}, "the same for DHCPv6, with a different codec than the servers use"},
	{
		"ops/takeover", machinery,
		[]string{
			"ops/conformance", "storage/importer/...", "ops/lab", "server/classify", "storage/config", "storage/configfile",
		}, nil, "",
	},
	{
		"ops/deploy", shell, nil,
		[]string{
			"github.com/compose-spec/compose-go/v2/cli", "github.com/google/go-containerregistry/...", "k8s.io/...",
			"sigs.k8s.io/kustomize/...",
		},
		"builds the image and validates the manifests, with the modules in .ci/deploy.mod",
	},
	{
		"ops/terraform", shell, []string{"client", "client/contexts", "proto/admin/v1", "server/reservationapi", "storage/config", "storage/text"},
		[]string{"github.com/hashicorp/terraform-plugin-framework/...", "google.golang.org/genproto/googleapis/rpc/errdetails", "google.golang.org/grpc/..."},
		"a program for users of Terraform; a module of its own, so that its libraries are not the product's",
	},
	{"ops/lab/demo", machinery, []string{"ops/lab"}, nil, "make run"},
	{
		"ops/bench", shell, []string{"internal/beat", "ops/lab", "ops/load"},
		[]string{"github.com/jedib0t/go-pretty/v6/...", "golang.org/x/net/bpf", "golang.org/x/sync/errgroup", "golang.org/x/sys/unix"},
		"measures in the lab; no product",
	},
	{
		"ops/chaos", machinery, []string{"internal/test/clients", "ops/lab", "ops/load", "proto/admin/v1"},
		[]string{"github.com/anishathalye/porcupine", "google.golang.org/...", "github.com/insomniacslk/dhcp/..."},
		"checks that admin API results are linearizable; calls the admin API; sends client messages",
	},
	{
		"internal/test/sim", machinery,
		[]string{
			"internal/storage/alone", "cluster/ctime", "cluster/health", "cluster/logcodec", "cluster/policy", "internal/cluster/...", "internal/test/clients", "internal/storage/survival", "storage/membership", "internal/storage/consent",
			"internal/test/sim/source", "server",
			"server/answering", "server/dhcp4", "server/outcome", "storage", "storage/config", "storage/lease", "storage/reservation",
		}, []string{"github.com/insomniacslk/dhcp/..."}, "runs the product in virtual time, with its own log",
	},
	{
		"internal/test/sim/source", machinery,
		[]string{"cluster/logcodec", "cluster/salvage", "storage", "storage/backup", "storage/lease"},
		[]string{"filippo.io/age", "github.com/hashicorp/raft"}, "writes backups and logs for the product to restore",
	},
	{"internal/test/clients", machinery, nil, []string{"github.com/insomniacslk/dhcp/..."}, "a different codec than the servers use"},
	{
		"internal/test/sites", machinery,
		[]string{
			"ops/capture", "ops/migration", "server", "server/answering", "server/classify", "server/lastseen", "server/outcome",
			"server/rehearsal", "server/rehearsal/change", "storage", "storage/config", "storage/configfile", "storage/importer/isc",
			"storage/importer/kea", "storage/lease", "storage/storagetest",
		}, []string{"github.com/insomniacslk/dhcp/..."}, "a different codec than the servers use",
	},
	{"internal/test/sim/play", machinery, []string{"internal/test/sim"}, nil, "make sim"},
	{
		"internal/test/book", machinery, nil, []string{"github.com/spf13/cobra", "mvdan.cc/sh/v3/syntax"},
		"checks the shell commands in the operator's pages against the command trees",
	},
	{"ops/deploy/internal/launcher", shell, nil, []string{"golang.org/x/sys/unix"}, "capabilities"},
	{"internal/handback", shell, nil, nil, "both ends of the single sign-on of dhcpctl"},
	{"internal/origin", codec, nil, nil, "build information for both programs"},
	{"internal/ippacket", codec, nil, nil, "IP packets for the tools that send or display them"},
	{"internal/synopsis", codec, nil, []string{"github.com/spf13/cobra", "github.com/spf13/pflag"}, "usage texts for both programs"},
	{"internal/apijson", codec, nil, []string{"google.golang.org/protobuf/..."}, "messages of the API as JSON"},
	{"internal/progress", shell, nil, []string{"golang.org/x/term"}, "progress display for both programs, on terminals only"},
	{"internal/certs", shell, nil, nil, "PEM and fingerprints, for both ends of a connection"},
	{"internal/beat", shell, nil, nil, "timers on the wall clock"},
	{"internal/shellword", shell, nil, nil, "quoting for printed commands"},
	{"internal/feature", pure, nil, nil, ""},
	{"internal/thousands", pure, nil, nil, ""},
	{"internal/condition", pure, nil, nil, ""},
	{"internal/prose", pure, nil, nil, ""},
	{"internal/recent", pure, nil, nil, ""},
	{"internal/warnings", spine, []string{"internal/recent"}, nil, "the time of each last warning, under a mutex"},
	{"internal/test/mutants", machinery, []string{"internal/test/sim"}, nil, ""},
	{
		"internal/test/compat", machinery, nil,
		[]string{"golang.org/x/exp/apidiff", "golang.org/x/tools/go/packages", "google.golang.org/protobuf/..."},
		"compares the types and the protocol of two commits",
	},
	{"internal/test/tftpclient", machinery, nil, []string{"golang.org/x/sys/unix"}, "delays of exactly a round trip"},
	{"internal/test/answers", machinery, nil, nil, ""},
	{"internal/test/inputs", machinery, nil, nil, ""},
	{"internal/test/privilege", machinery, nil, []string{"golang.org/x/sys/unix"}, "reads the capabilities of the process"},
	{"internal/test/suite", machinery, []string{"internal/test/bulk", "internal/test/privilege"}, []string{"golang.org/x/sync/semaphore"}, "limits the number of concurrent tests"},
	{"internal/test/bulk", machinery, nil, nil, ""},
	{"internal/test/promise", machinery, nil, nil, ""},
	{"internal/test/whole", machinery, nil, nil, ""},
	{"internal/test/bubble", machinery, nil, nil, ""},
	{"internal/test/tidy", machinery, nil, nil, ""},
}

package tidy

// toolRows lists the importers, the tools for operators, and the test machinery.
var toolRows = []row{
	{"storage/importer", codec, []string{"internal/thousands", "storage/text"}, nil, "the report of every importer"},
	{
		"server/reservationapi", codec, []string{"proto/admin/v1", "storage/config", "storage/configfile", "storage/reservation", "storage/text"}, nil,
		"reflect finds a field by its name",
	},
	{
		"internal/server/sheet", codec,
		[]string{"internal/storage/cells", "internal/storage/naming", "storage/importer", "proto/admin/v1", "server/reservationapi", "storage/config", "storage/option", "storage/reservation", "storage/table", "storage/text"}, nil,
		"tables of devices",
	},
	{
		"storage/importer/kea", codec,
		[]string{
			"storage/importer", "storage/importer/internal/unwritten", "storage/importer/kea/expression", "storage/config", "storage/lease", "storage/option",
			"storage/option6", "storage/text", "internal/storage/imported",
		}, nil,
		"Kea's JSON and CSV are read here: no library gives positions, comments and includes",
	},
	{"storage/importer/internal/unwritten", codec, []string{"storage/config", "storage/importer"}, nil, "the defaults of other servers"},
	{"storage/importer/kea/expression", codec, nil, nil, "translates Kea's class expressions"},
	{
		"storage/importer/isc", codec,
		[]string{
			"storage/importer", "storage/importer/internal/unwritten", "storage/importer/kea", "storage/config", "storage/lease", "storage/option", "storage/text",
			"internal/storage/imported",
		}, nil,
		"translates dhcpd's files into Kea's model, so that one converter produces the configuration",
	},
	{
		"storage/importer/dnsmasq", codec,
		[]string{"storage/importer", "storage/importer/internal/unwritten", "storage/importer/kea", "storage/config", "storage/text", "internal/storage/imported"}, nil,
		"the same for dnsmasq",
	},
	{
		"storage/importer/microsoft", codec,
		[]string{"storage/importer", "storage/importer/internal/unwritten", "storage/importer/kea", "storage/config", "storage/option", "storage/text"}, nil,
		"the same for Windows",
	},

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
		"ops/terraform", shell, []string{"client", "client/contexts", "internal/client/quorum", "proto/admin/v1", "server/reservationapi", "storage/config", "storage/text"},
		[]string{"github.com/hashicorp/terraform-plugin-framework/...", "google.golang.org/genproto/googleapis/rpc/errdetails", "google.golang.org/grpc/..."},
		"a program for users of Terraform; a module of its own, so that its libraries are not the product's",
	},
	{"ops/lab/demo", machinery, []string{"ops/lab"}, nil, "make run"},
	{
		"ops/bench", shell, []string{"internal/beat", "ops/lab", "ops/load"},
		[]string{"github.com/jedib0t/go-pretty/v6/...", "github.com/miekg/dns", "golang.org/x/net/bpf", "golang.org/x/sync/errgroup", "golang.org/x/sys/unix"},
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
			"internal/storage/alone", "cluster/ctime", "cluster/health", "cluster/logcodec", "cluster/policy", "internal/cluster/...", "internal/test/clients", "internal/storage/consent",
			"internal/test/promise", "internal/test/sim/source", "server",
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
	{"internal/chanlock", shell, nil, nil, "a mutex that works in virtual time"},
	{"internal/shellword", shell, nil, nil, "quoting for printed commands"},
	{"internal/feature", pure, nil, nil, ""},
	{"internal/thousands", pure, nil, nil, ""},
	{"internal/condition", pure, nil, nil, ""},
	{"internal/output", shell, nil, nil, ""},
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
	{"internal/test/ramdisk", machinery, nil, []string{"golang.org/x/sys/unix"}, "reads the free space"},
	{"internal/test/tidy", machinery, nil, nil, ""},
}

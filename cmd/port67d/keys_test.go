package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
)

// role names one of the nodes on which the keys are observed.
type role string

const (
	// everyNode stands for the nodes for which a row has no value of their own.
	everyNode role = "every"
	// serving leads a cluster, and serves simulated devices. It runs in the test's process.
	serving role = "serving"
	// witness has joined serving. It is a process of port67d run, and needs no privileges.
	witness role = "witness"
	// slowAllowed and slowRefused start on a disk that is too slow for their timeouts.
	slowAllowed role = "slow-allowed"
	slowRefused role = "slow-refused"
	// bootLimited and bootPlain are processes of port67d run with the ports of DHCP and TFTP, each in its own
	// network namespace. They exist only if the test has the privileges.
	bootLimited role = "boot-limited"
	bootPlain   role = "boot-plain"
)

// values holds the text of a key in the node file of each node. keyNode.variables has the variables.
type values map[role]string

// keyRow says how a key of the node file is written, and how its effect shows.
type keyRow struct {
	key     string
	values  values
	observe func(*testing.T, *keyNodes)
}

// keyRows returns a row for each key of the node file. The values differ from the defaults and from each
// other, so that a key cannot pass with the value of another. A switch is on at one node and off at another.
func keyRows() []keyRow {
	return []keyRow{
		{"name", values{everyNode: "$ROLE"}, observeName},
		{"data", values{everyNode: "$DIR/state"}, observeData},
		{"interfaces", values{serving: "[virtual0, virtual1]", bootPlain: "[lo]"}, observeInterfaces},
		{"room", values{serving: "east", witness: "west"}, observeRoom},
		{"witness", values{serving: "off", witness: "on"}, observeWitness},
		{"ready-file", values{serving: "$DIR/ready"}, observeReadyFile},
		{"allow-slow-disk", values{everyNode: "on", slowRefused: "off"}, observeAllowSlowDisk},
		{"arbiter.folder", values{serving: "$DIR"}, observeArbiterFolder},
		{"arbiter.command", values{witness: "$DIR/arbiter"}, observeArbiterCommand},

		{"peer.listen", values{everyNode: "127.0.0.1:$PEER"}, observePeerListen},
		{"peer.advertise", values{serving: "localhost:$PEER"}, observePeerAdvertise},
		{"peer.round-trip", values{serving: "300ms", witness: "300ms"}, observeRoundTrip},

		{"admin.listen", values{serving: "127.0.0.1:$ADMIN", witness: "127.0.0.1:$ADMIN"}, observeAdminListen},
		{"admin.socket", values{everyNode: "$DIR/ctl.sock"}, observeAdminSocket},
		{"admin.group", values{serving: "$GROUP"}, observeAdminGroup},
		{"admin.names", values{serving: "[dhcp.example.org, ipam.example.org]"}, observeAdminNames},
		{"admin.tls-certificate", values{witness: "$DIR/site.crt"}, observeSiteCertificate},
		{"admin.tls-key", values{witness: "$DIR/site.key"}, observeSiteCertificate},

		{"metrics.listen", values{serving: "127.0.0.1:$METRICS", witness: "127.0.0.1:$METRICS"}, observeMetrics},
		{"metrics.profiles", values{serving: "on", witness: "off"}, observeProfiles},
		{"kea.listen", values{serving: "127.0.0.1:$KEA", witness: "127.0.0.1:$KEA"}, observeKeaListen},
		{"kea.tls", values{serving: "off", witness: "on"}, observeKeaTLS},

		{"boot.folder", values{bootLimited: "$DIR/tftp", bootPlain: "$DIR/tftp"}, observeBootFolder},
		{"boot.rate", values{bootLimited: "1Mbit/s"}, observeBootRate},
		{"boot.tftp-block-size", values{bootLimited: "1000"}, observeBlockSize},
		{"boot.tftp-single-port", values{bootLimited: "on", bootPlain: "off"}, observeSinglePort},

		{"history.size", values{serving: "16MiB", witness: "off"}, observeHistorySize},
		{"history.clients", values{serving: "100"}, observeHistoryClients},
		{"lease-log.folder", values{serving: "$DIR/leases"}, observeLeaseLogFolder},
		{"lease-log.size", values{serving: "9MiB"}, observeLeaseLogSize},
		{"lease-log.keep", values{serving: "30d"}, observeLeaseLogKeep},

		{"traces.endpoint", values{serving: "$COLLECTOR"}, observeTracesEndpoint},
		{"traces.share", values{serving: "25%"}, observeTracesShare},
		{"log.level", values{serving: "info", witness: "warn"}, observeLogLevel},
		{"log.format", values{serving: "text", witness: "json"}, observeLogFormat},

		{"sign-in.issuer", values{witness: "$PROVIDER"}, observeIssuer},
		{"sign-in.client-id", values{witness: "dhcp-console"}, observeClientID},
		{"sign-in.secret-file", values{witness: "$DIR/client.secret"}, observeSecretFile},
		{"sign-in.url", values{witness: "https://127.0.0.1:$ADMIN"}, observeConsoleURL},
		{"sign-in.accounts", values{witness: "[staff=guests, netops=operators]"}, observeAccount},
		{"sign-in.claim", values{witness: "teams"}, observeAccount},
		{"sign-in.person", values{witness: "nickname"}, observePerson},
		{"sign-in.scopes", values{witness: "[teams, phone]"}, observeScopes},
	}
}

// Each key has one row, and each row has a key.
func TestNodeFile_EveryKeyHasARow(t *testing.T) {
	rows := map[string]int{}
	for _, row := range keyRows() {
		rows[row.key]++
		if len(row.values) == 0 {
			t.Errorf("%s: no node has the key in its file", row.key)
		}
	}
	for _, k := range settingKeys() {
		if rows[k.path] != 1 {
			t.Errorf("%s: got %d rows in keyRows, want one that observes the key on a node", k.path, rows[k.path])
		}
		delete(rows, k.path)
	}
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		t.Errorf("%s: keyRows has a row, but the node file has no such key", key)
	}
}

// Each key gets from the text of a node file to its effect on a running node. The rows share the nodes,
// because a start takes far longer than an observation.
func TestNodeFile_EveryKeyHasItsEffect(t *testing.T) {
	nodes := startKeyNodes(t, keyRows())
	for _, row := range keyRows() {
		t.Run(row.key, func(t *testing.T) { row.observe(t, nodes) })
	}
}

// wantLabTest names the test in a file of the lab that observes an effect which a quick test cannot. It fails
// unless that test exists, and gives a node the flag of the key.
func wantLabTest(t *testing.T, file, test, key string) {
	t.Helper()
	parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join("../../test/lab", file), nil, 0)
	must(t, err)
	unvisited := map[string]*ast.FuncDecl{}
	for _, d := range parsed.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && f.Recv == nil {
			unvisited[f.Name.Name] = f
		}
	}
	flag := settingKey{path: key}.flag()
	used := false
	var visit func(ast.Node) bool
	visit = func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BasicLit:
			used = used || n.Value == strconv.Quote(flag)
		case *ast.Ident:
			if f := unvisited[n.Name]; f != nil {
				delete(unvisited, n.Name)
				ast.Inspect(f.Body, visit)
			}
		}
		return true
	}
	visit(ast.NewIdent(test))
	if !used {
		t.Errorf("test/lab/%s has no test %s that uses %s", file, test, flag)
	}
}

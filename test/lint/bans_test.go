package lint

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// ban forbids a direct or indirect import, and gives the reason.
type ban struct{ from, to, why string }

const (
	seenFromOutside = "the tool sees the node as any client does, through the admin API"
	notItself       = "simulated clients share no code with the server, because a bug in shared code would go unnoticed"
)

var bans = []ban{
	{"server/dhcp/classify", "server/dhcp4", "the classifier reads fields of a message, but does not interpret DHCP"},
	{"server/dhcp4", "server/dhcp/classify", "decisions do not depend on a library for expressions; classes are a port"},
	{"storage/lease", "storage/config", "a lease does not depend on the configuration that granted it"},
	{"storage/config", "storage", "the configuration is part of the state, not the other way round"},
	{"storage/configfile", "storage", "a file becomes a Config and nothing more"},
	{"storage", "storage/history", "allocation does not depend on the history"},
	{"storage", "proto/...", "the format of the log can change without changing the state"},
	{"storage/disk", "storage", "it stores bytes without interpreting them"},
	{"server/...", "github.com/hashicorp/raft", "consensus is the port Proposer"},
	{"cluster/logcodec", "github.com/hashicorp/raft", "the codec is needed where Raft is not"},
	{"server/dhcp4", "server/dhcp4/wire4", "it works on parsed messages, not on the wire format"},
	{"server", "server/listen", "sockets are the port Sender4"},
	{"server/dhcp4/leasequery", "server/dhcp4/wire4", "it works on parsed messages, not on the wire format"},
	{"server", "server/metrics", "metrics are the port Observer"},
	{"server/admin/...", "server/listen", "the API does not touch sockets"},
	// dhcpctl may import cluster/logcodec, because it verifies backups without a node, and backups contain log
	// entries.
	{"cmd/dhcpctl/...", "cluster", seenFromOutside},
	{"cmd/dhcpctl/...", "cluster/journal", seenFromOutside},
	{"cmd/dhcpctl/...", "cluster/trust", seenFromOutside},
	// dhcpctl may import server/dhcp/classify, because it validates expressions without a node.
	{"cmd/dhcpctl/...", "server", seenFromOutside},
	{"cmd/dhcpctl/...", "server/admin", seenFromOutside},
	{"cmd/dhcpctl/...", "server/admin/api", seenFromOutside},
	{"cmd/dhcpctl/...", "server/listen", seenFromOutside},
	{"cmd/dhcpctl/...", "server/metrics", seenFromOutside},
	{"cmd/dhcpctl/...", "server/rarp", seenFromOutside},
	{"cmd/dhcpctl/...", "server/dhcp4", notItself},
	{"cmd/dhcpctl/...", "server/dhcp4/wire4", notItself},
	{"ops/load", "cluster/...", "the load generator sees the cluster as its clients do"},
	{"ops/load", "server/...", notItself},
	{"ops/load", "storage/...", notItself},
	{"test/chaos", "server/...", notItself},
	{"test/chaos", "storage/...", notItself},
	{"test/clients", "server/...", notItself},
	{"test/clients", "storage/...", notItself},
	{"test/bench", "server/...", notItself},
	{"server/...", "github.com/insomniacslk/dhcp/dhcpv4", notItself},
	{"storage/...", "github.com/insomniacslk/dhcp/dhcpv4", notItself},
}

// passages lists the packages through which a package may reach what it must not import otherwise. A rehearsal
// has to run the real server without a node.
var passages = map[string][]string{
	"cmd/dhcpctl":              {"ops/rehearse", "server/rehearsal/expectation", "server/rehearsal"},
	"cmd/dhcpctl/configchange": {"server/rehearsal"},
	"cmd/dhcpctl/migrate":      {"ops/rehearse", "server/rehearsal/expectation", "server/rehearsal"},
}

// reachable lists the packages that may be reached through a passage. All other bans also hold behind a passage.
var reachable = []string{"server", "server/dhcp4", "server/dhcp4/wire4", "server/rarp"}

func TestImports_BansHold(t *testing.T) {
	r := load(t)
	direct := make(map[string][]string)
	libraries := make(map[string][]string)
	for _, dir := range r.packages() {
		files := r.in(dir)
		direct[dir] = ours(files)
		for _, f := range files {
			libraries[dir] = append(libraries[dir], f.imports()...)
		}
	}
	for _, b := range bans {
		if !strings.Contains(b.to, ".com/") && !slices.ContainsFunc(r.packages(), func(d string) bool {
			return covered(d, []string{b.to})
		}) {
			t.Errorf("ban on %s: there is no such package", b.to)
		}
		for _, from := range r.packages() {
			if !covered(from, []string{b.from}) {
				continue
			}
			if way := wayTo(from, b.to, direct, libraries); way != nil {
				t.Errorf("%s: %s", strings.Join(way, " → "), b.why)
			}
		}
	}
}

// wayTo returns the chain of imports from one package to another, or nil.
func wayTo(from, to string, direct, libraries map[string][]string) []string {
	seen := map[string]bool{from: true}
	queue := [][]string{{from}}
	for len(queue) > 0 {
		way := queue[0]
		queue = queue[1:]
		last := way[len(way)-1]
		if covered(to, libraries[last]) {
			return append(way, to)
		}
		for _, next := range direct[last] {
			if covered(next, []string{to}) && !covered(from, []string{to}) {
				return append(way, next)
			}
			if !seen[next] && !(slices.Contains(passages[from], next) && slices.Contains(reachable, to)) {
				seen[next] = true
				queue = append(queue, append(slices.Clone(way), next))
			}
		}
	}
	return nil
}

// The transport sometimes answers for a follower, so the library's VerifyLeader proves nothing by itself. Only
// reporter.leads adds the missing check.
func TestCalls_VerifyLeaderHasOneCaller(t *testing.T) {
	r := load(t)
	var callers []string
	for _, dir := range r.packages() {
		for _, f := range r.in(dir) {
			for node := range ast.Preorder(f.ast) {
				if s, ok := node.(*ast.SelectorExpr); ok && s.Sel.Name == "VerifyLeader" && !f.test() {
					callers = append(callers, f.path)
				}
			}
		}
	}
	if !slices.Equal(callers, []string{"cluster/report.go"}) {
		t.Errorf("VerifyLeader is called in %v; use reporter.leads in cluster/report.go", callers)
	}
}

package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/hashicorp/raft"

	"port67/cluster/logcodec"
	"port67/cluster/members"
	"port67/cluster/salvage"
	"port67/cluster/splitbrain"
	"port67/cluster/trust"
	"port67/internal/feature"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/disk"
	"port67/storage/lease"
)

// FirstConfig is the configuration that a new cluster begins with.
type FirstConfig struct {
	Config *config.Config
	// Source and Parts are the texts as the administrator wrote them. With only Parts, a restored cluster keeps
	// its main text.
	Source string
	Parts  []storage.PartText
	Author string
}

// The first administrator's files, in the data folder of the node that founded the cluster.
const (
	AdminCertFile = "admin.crt"
	AdminKeyFile  = "admin.key"
)

// FoundResult describes a new single-node cluster, and holds the credentials for its operator.
type FoundResult struct {
	ClusterID string
	Node      storage.NodeID
	// The first administrator's certificate and key, and the cluster's CA certificate, as PEM. The first two are
	// also in the data folder, as AdminCertFile and AdminKeyFile. The key is stored nowhere else.
	AdminName string
	AdminCert []byte
	AdminKey  []byte
	CACert    []byte
}

// Found creates a new cluster of one node in the data folder dir: its ID, its certificate authority,
// certificates for this node and the first administrator, and the first entries of the log. first may be
// nil. If anything fails, dir is left as it was.
func Found(dir string, info NodeInfo, first *FirstConfig) (FoundResult, error) {
	return createCluster(dir, info, first, nil)
}

// Revive is like Found, but the new cluster continues with the state of a backup: see storage.State.Prepare.
// It modifies old. It returns ErrPredecessor if a member of the old cluster answers.
func Revive(dir string, info NodeInfo, first *FirstConfig, old *storage.State) (FoundResult, error) {
	return createCluster(dir, info, first, old)
}

// ReadFolder returns everything that the data folder of a stopped node contains, for Revive.
func ReadFolder(dir string) (salvage.Result, error) { return salvage.Read(dir, commitMax) }

func createCluster(dir string, info NodeInfo, first *FirstConfig, old *storage.State,
) (founded FoundResult, err error) {
	if err := info.check(); err != nil {
		return FoundResult{}, err
	}
	if info.Witness {
		return FoundResult{}, errors.New("a witness cannot be the first node of a cluster, because it serves no " +
			"clients: create the cluster on another node and let this one join, or set witness: off")
	}
	now := time.Now()
	founded.ClusterID = uuid.NewV4().String()
	founded.Node = storage.NodeID(uuid.NewV4().String())
	founded.AdminName = access.FirstAdministrator
	authority, err := trust.NewAuthority(founded.ClusterID, now)
	if err != nil {
		return FoundResult{}, err
	}
	node := info.node(founded.Node)
	entries, err := firstEntries(founded.ClusterID, authority, node, first, old, now)
	if err != nil {
		return FoundResult{}, err
	}
	if old != nil {
		if err := seekOld(context.Background(), storage.ViewOf(old).OldMembers()); err != nil {
			return FoundResult{}, fmt.Errorf("%w. Stop every node of the old cluster permanently, and restore again "+
				"from its newest data. To test a backup while the cluster serves, use dhcpctl backup verify --identity, "+
				"or a machine that reaches neither the cluster nor its clients", err)
		}
	}
	cert, key, err := newPair(authority, trust.Identity{
		Cluster: founded.ClusterID, Role: trust.RoleNode, Name: string(node.ID),
	}, hostsOf(node), now)
	if err != nil {
		return FoundResult{}, err
	}
	founded.AdminCert, founded.AdminKey, err = newPair(authority, trust.Identity{
		Cluster: founded.ClusterID, Role: trust.RoleAdmin, Name: founded.AdminName,
	}, nil, now)
	if err != nil {
		return FoundResult{}, err
	}
	founded.CACert = trust.CertPEM(authority.CertDER())
	return founded, createFolder(dir, info.level(), map[string][]byte{
		fileNodeID: []byte(node.ID), fileClusterID: []byte(founded.ClusterID),
		filePair: append(cert, key...), fileCA: founded.CACert,
		AdminCertFile: founded.AdminCert, AdminKeyFile: founded.AdminKey,
	}, func(f *disk.Folder) error { return bootstrap(f, node, old, entries) })
}

func (i *NodeInfo) check() error { return checkMember(i.Name, i.advertise()) }

// ValidName reports whether name is a valid node name.
func ValidName(name string) bool {
	bad := func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '-' && r != '.'
	}
	return name != "" && len(name) <= 63 && !strings.ContainsFunc(name, bad)
}

// checkMember returns an error if the name or the peer address of a node is invalid. The node itself calls
// it, and so does the cluster that the node wants to join.
func checkMember(name, peer string) error {
	if !ValidName(name) {
		return fmt.Errorf("node name %q: use 1 to 63 letters, digits, hyphens and dots, and a name that is "+
			"unique in the cluster", name)
	}
	host, port, err := net.SplitHostPort(peer)
	if err != nil {
		return fmt.Errorf("peer address %q: use the form HOST:PORT", peer)
	}
	number, err := strconv.ParseUint(port, 10, 16)
	ip := net.ParseIP(host)
	if err != nil || number == 0 || host == "" || len(host) > 255 || (ip != nil && ip.IsUnspecified()) {
		return fmt.Errorf("peer address %q: the other nodes cannot connect to it; use a specific address of "+
			"this machine",
			peer)
	}
	return nil
}

// firstEntries returns the first entries of a cluster's log, after applying them to a trial state. If old is
// not nil, it takes the place of the Found entry, and is modified to belong to the new cluster.
func firstEntries(id string, a *trust.Authority, node storage.Node, first *FirstConfig, old *storage.State,
	now time.Time,
) ([][]byte, error) {
	key, err := a.KeyDER()
	if err != nil {
		return nil, err
	}
	found := storage.Found{ClusterID: id, CACert: a.CertDER(), CAKey: key, Node: node}
	commands, revision := []storage.Command{found}, uint64(0)
	if old != nil {
		was, warrant := storage.ViewOf(old).ClusterID(), splitbrain.Warrant(storage.ViewOf(old), now)
		if r := old.Prepare(found, now.Unix()); r.Refusal != storage.Granted {
			return nil, fmt.Errorf("backup: refused (%d): %s", r.Refusal, r.Detail)
		}
		old.SetWarrant(was, warrant)
		old.AdvanceIndex()
		commands, revision = nil, storage.ViewOf(old).Revision()
	}
	if first != nil {
		if node.Level < feature.DefaultAsMax {
			first.Config.FillMaximums()
		}
		commands = append(commands, storage.SetConfig{
			Expected: revision, Config: first.Config, Source: first.Source, Author: first.Author,
			Parts: first.Parts, KeepsMain: first.Source == "" && len(first.Parts) > 0,
			Comment: "first configuration", Wall: now.Unix(),
		})
	}
	trial := storage.New()
	if old != nil && first != nil {
		if trial, err = copyOf(old); err != nil {
			return nil, err
		}
	}
	var entries [][]byte
	for i, c := range commands {
		entry := storage.Entry{At: lease.Genesis, Commands: []storage.Command{c}}
		if r := trial.Apply(firstIndex(old)+1+uint64(i), entry)[0]; r.Refusal != storage.Granted {
			return nil, fmt.Errorf("first configuration: refused (%d): %s", r.Refusal, r.Detail)
		}
		b, err := logcodec.Encode(entry)
		if err != nil {
			return nil, err
		}
		entries = append(entries, b)
	}
	return entries, nil
}

// firstIndex returns the index of Raft's initial configuration, which the first entries follow. old is the
// prepared state of a restore, or nil.
func firstIndex(old *storage.State) uint64 {
	if old == nil {
		return 1
	}
	return storage.ViewOf(old).Index()
}

// newPair generates a key and a certificate for it, both as PEM.
func newPair(a *trust.Authority, id trust.Identity, hosts []string, now time.Time,
) (cert, key []byte, err error) {
	csr, der, err := trust.NewRequest()
	if err != nil {
		return nil, nil, err
	}
	signed, err := a.Sign(csr, id, hosts, now)
	if err != nil {
		return nil, nil, err
	}
	return trust.CertPEM(signed), trust.KeyPEM(der), nil
}

// hostsOf returns the host names and addresses that a node's certificate lists in addition to its identity.
func hostsOf(n storage.Node) []string {
	hosts := []string{n.Name, "localhost", "127.0.0.1"}
	for _, addr := range []string{n.PeerAddr, n.AdminAddr} {
		if host, _, err := net.SplitHostPort(addr); err == nil {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// createFolder creates a data folder of the given format in dir, writes files to it, and calls more to write
// the rest. If anything fails, dir is left as it was.
func createFolder(dir string, format uint32, files map[string][]byte, more func(*disk.Folder) error) error {
	f, err := disk.Create(dir, format)
	if err != nil {
		return err
	}
	err = func() error {
		for name, content := range files {
			if err := f.WriteFile(name, content); err != nil {
				return err
			}
		}
		if err := more(f); err != nil {
			return err
		}
		return f.Seal()
	}()
	if err != nil {
		return errors.Join(err, f.Discard())
	}
	return f.Close()
}

// copyOf returns an independent copy of a state.
func copyOf(s *storage.State) (*storage.State, error) {
	var b bytes.Buffer
	if _, err := s.Freeze().WriteTo(&b); err != nil {
		return nil, err
	}
	return storage.Restore(&b)
}

// bootstrap writes Raft's initial configuration, followed by the first entries. The node commits them when it
// elects itself at its first start. If old is not nil, it becomes a snapshot at its index. The log has no
// entry at that index, so nodes that join receive the snapshot.
func bootstrap(f *disk.Folder, node storage.Node, old *storage.State, entries [][]byte) error {
	logger := raftLogger(slog.New(slog.DiscardHandler))
	log, err := f.Log(nil, logger)
	if err != nil {
		return err
	}
	defer log.Close()
	snapshots, err := f.Snapshots(logger)
	if err != nil {
		return err
	}
	addr, transport := raft.NewInmemTransport(members.RaftAddr(node.ID, node.PeerAddr))
	founder := raft.Configuration{Servers: []raft.Server{{
		Suffrage: raft.Voter, ID: raft.ServerID(node.ID), Address: addr,
	}}}
	settings := raftConfig(string(node.ID), Timing{}.withDefaults(), logger, nil)
	if old == nil {
		err = raft.BootstrapCluster(settings, log, log, snapshots, transport, founder)
	} else {
		err = writeFirst(snapshots, log, transport, founder, old)
	}
	if err != nil {
		return fmt.Errorf("data folder %s: %w", f.Dir(), err)
	}
	for i, b := range entries {
		entry := &raft.Log{Index: firstIndex(old) + 1 + uint64(i), Term: 1, Type: raft.LogCommand, Data: b}
		if err := log.StoreLog(entry); err != nil {
			return fmt.Errorf("data folder %s: %w", f.Dir(), err)
		}
	}
	return nil
}

// writeFirst writes old as the first snapshot, in term 1.
func writeFirst(snapshots *disk.Snapshots, terms raft.StableStore, transport raft.Transport,
	founder raft.Configuration, old *storage.State,
) error {
	if err := terms.SetUint64([]byte("CurrentTerm"), 1); err != nil { // The Raft library's key.
		return err
	}
	index := firstIndex(old)
	sink, err := snapshots.Create(raft.SnapshotVersionMax, index, 1, founder, index, transport)
	if err != nil {
		return err
	}
	return fsmSnapshot{state: old.Freeze()}.Persist(sink)
}

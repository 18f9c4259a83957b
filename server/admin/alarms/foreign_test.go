package alarms

import (
	"testing"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/storagetest"
)

// stateOnly is a cluster that can only be read.
type stateOnly struct {
	api.Cluster
	state *storagetest.NoQuorum
}

func (c stateOnly) Read(f func(storage.View)) { c.state.Read(f) }

// overhearing is a node with one interface, on which it has noticed another server.
type overhearing struct {
	DHCP
	Describer
	on   *adminv1.ServedInterface
	last time.Time
}

func (n overhearing) ForeignServers() []server.ForeignServer {
	return []server.ForeignServer{{Interface: n.on.GetName(), Last: n.last}}
}

func (n overhearing) Describe() *adminv1.ExamineNodeResponse {
	return &adminv1.ExamineNodeResponse{Interfaces: []*adminv1.ServedInterface{n.on}}
}

func TestRivals(t *testing.T) {
	const pool = "{prefix: 10.5.0.0/24, pools: [10.5.0.10-10.5.0.20]}"
	for _, tt := range []struct {
		name, subnets string
		silent        time.Duration
		want          int
	}{
		{"a pool", pool, 59 * time.Minute, 1},
		{"the server has gone", pool, time.Hour, 0},
		{"no subnet", "{prefix: 10.6.0.0/24, pools: [10.6.0.10-10.6.0.20]}", 0, 0},
		{"a subnet for the interface", "{prefix: 10.6.0.0/24, interfaces: [lan], pools: [10.6.0.10-10.6.0.20]}", 0, 1},
		{"no addresses", "{prefix: 10.5.0.0/24}", 0, 0},
		{"a reservation", `{prefix: 10.5.0.0/24, reservations: [{hardware: "02:67:00:00:00:01", address: 10.5.0.7}]}`, 0, 1},
		{"only IPv6", `{prefix: "2001:db8:5::/64", pools: ["2001:db8:5::/64"]}`, 0, 0},
	} {
		conf, problems := configfile.Decode("site.yaml", []byte("subnets: ["+tt.subnets+"]"))
		state := storagetest.New()
		if err := state.Found("c", storagetest.Member("n1", "10.5.0.2")); err != nil {
			t.Fatal(err)
		}
		if err := state.Must(storage.SetConfig{Config: conf}); err != nil {
			t.Fatal(tt.name, err, problems)
		}
		lan := &adminv1.ServedInterface{Name: "lan", Prefixes: []string{"10.5.0.2/24", "2001:db8:5::2/64"}}
		node := overhearing{on: lan, last: time.Now().Add(-tt.silent)}
		ev := &Evaluator{
			Backend:   api.Backend{Cluster: api.AuditedCluster{Cluster: stateOnly{state: state}}},
			DHCP:      node,
			Describer: node,
		}
		if got := ev.foreignServers(); len(got) != tt.want {
			t.Errorf("%s: got %v, want %d servers", tt.name, got, tt.want)
		}
	}
}

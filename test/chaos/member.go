package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	adminv1 "port67/proto/admin/v1"
	"port67/test/lab"
)

// faultSettings holds the faults that a port67d with the build tag faults reads from the file faults, next to
// its data folder.
type faultSettings struct {
	Wall, Raw, Boot time.Duration // added to its clocks
	PerMillion      time.Duration // their rate error, in parts per million
	SyncDelay       time.Duration
	SyncFails       bool
}

// member is a node of the cluster, with its current faults.
type member struct {
	*lab.Node
	conn  *grpc.ClientConn
	wrong faultSettings

	away    bool   // stopped by the experiment
	stopped bool   // paused by SIGSTOP
	cut     bool   // loses packets
	slow    bool   // has a queueing discipline
	excuse  string // the reason that its log may give if it exits by itself
	drained bool   // drained through the API
	setBack bool   // has become a new member once
	read    int64  // the number of log bytes that were checked

	relieve func() error // gives it file descriptors again; nil if it has them
}

// rateMax is the maximum rate error of the nodes' clocks in parts per million, slightly below the limit
// (safety.md, ρ).
const rateMax = 4000

func newMember(n *lab.Node, dice *rand.Rand) (*member, error) {
	conn, err := grpc.NewClient("unix://"+n.Socket(), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(32<<20)))
	if err != nil {
		return nil, err
	}
	wrong := faultSettings{PerMillion: time.Duration(dice.IntN(2*rateMax+1) - rateMax)}
	m := &member{Node: n, conn: conn, wrong: wrong}
	return m, m.tell()
}

// tell writes the node's faults to its faults file.
func (m *member) tell() error {
	b, err := json.Marshal(m.wrong)
	if err != nil {
		return err
	}
	return m.Break(string(b))
}

// start starts the node as if its machine had rebooted, so its monotonic clocks restart.
func (m *member) start(dice *rand.Rand) error {
	m.wrong.Raw = time.Duration(dice.Int64N(int64(time.Hour)))
	m.wrong.Boot = m.wrong.Raw + time.Duration(dice.Int64N(int64(time.Hour)))
	if err := m.tell(); err != nil {
		return err
	}
	m.away, m.excuse = false, ""
	return m.Start()
}

// kill kills the node with SIGKILL.
func (m *member) kill() error {
	m.away, m.stopped = true, false
	return m.Kill()
}

// fit reports whether the node is running and not paused.
func (m *member) fit() bool { return m.Running() && !m.stopped }

// status requests the node's status.
func (m *member) status(ctx context.Context) (*adminv1.GetStatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	s, err := adminv1.NewClusterServiceClient(m.conn).GetStatus(ctx, &adminv1.GetStatusRequest{})
	if err != nil {
		return nil, fmt.Errorf("%s: status: %w", m.Name, err)
	}
	return s, nil
}
